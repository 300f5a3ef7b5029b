/** Logs in with the ssh program, for what node-ssh cannot do. One ssh process keeps the connection, and each command shares it. */

import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { startProcess } from '../system/program.ts'
import { runProgram } from '../system/runProgram.ts'
import { openAskpass, type Question } from './askpass.ts'
import { changedKey, type ShownKey } from './hostKeys.ts'
import { type Attempt, type Link, type Login, loginLimitMs, passwordTries, unreachable } from './link.ts'
import { askPassword, askText } from './questions.ts'
import { defaultTimeoutMs, notFinished } from './remote.ts'
import type { Account, SshSettings } from './sshSettings.ts'

const asOptions = (options: readonly string[]): string[] => options.flatMap(option => ['-o', option])

/** The administrator's own program for passwords, if ssh would use it without a terminal. */
export const ownAskpass = ({ env }: Account): string | undefined =>
  env['SSH_ASKPASS_REQUIRE'] === 'force' || (env['DISPLAY'] && env['SSH_ASKPASS_REQUIRE'] !== 'never')
    ? env['SSH_ASKPASS']
    : undefined

/** The options that replace those of the administrator. */
function optionsOf({ settings, known, mayAsk, silenceMs }: Attempt, folder: string): string[] {
  const files = [join(folder, 'known_hosts'), ...settings.userKnownHostsFiles.filter(file => existsSync(file))]
  const quoted = (file: string): string => `"${file.replaceAll('%', '%%').replace(/["\\]/g, '\\$&')}"`
  return asOptions([
    // ssh refuses a changed or revoked key, and asks us about an unknown one. It writes only to the first file.
    ...['StrictHostKeyChecking=ask', 'BatchMode=no', 'FingerprintHash=sha256', 'NoHostAuthenticationForLocalhost=no'],
    ...['UpdateHostKeys=no', `UserKnownHostsFile=${files.map(quoted).join(' ')}`],
    ...(known.length > 0 ? ['VerifyHostKeyDNS=no'] : []),
    `NumberOfPasswordPrompts=${mayAsk ? passwordTries : 0}`,
    ...[`ServerAliveInterval=${Math.ceil(silenceMs / 5000)}`, 'ServerAliveCountMax=5'],
    ...['ControlMaster=yes', `ControlPath=${join(folder, 'master')}`, 'ControlPersist=no', 'LogLevel=ERROR'],
    ...['RemoteCommand=none', 'RequestTTY=no', 'ClearAllForwardings=yes', 'Tunnel=no', 'PermitLocalCommand=no'],
    ...['ForwardAgent=no', 'ForwardX11=no'],
  ])
}

/**
 * Runs ssh until our end of its input closes, which also happens if this process is killed. Then it removes the folder, and ends
 * ssh and its proxy. They have a process group of their own, so that a command can still undo its steps after Ctrl-C.
 */
const untilWeEnd = `exec 3<&0 </dev/null; { read -r _; rm -rf "$0"; kill 0; } <&3 >/dev/null 2>&1 & exec "$@" 3<&-`

/** Reads the key from a question or a warning of ssh. */
function shownIn(text: string): ShownKey | undefined {
  const [, kind, fingerprint] =
    /(\S+) key (?:fingerprint is|sent by the remote host is):?\s+(SHA256:[\w+/]+)/.exec(text) ?? []
  return kind === undefined || fingerprint === undefined ? undefined : { kind, fingerprint }
}

export async function logInByProgram(attempt: Attempt): Promise<Login> {
  const { node, settings, known, terminal } = attempt
  const { account, user } = settings
  const seen: { end?: Login; password?: string | undefined; isAsking?: boolean } = {}
  let deadlineMs = performance.now() + loginLimitMs(attempt)

  async function answer({ pid, isNotice, text }: Question): Promise<string | undefined> {
    if (isNotice) return void terminal.err(`${text}\n`)
    const isOfNode = pid === ssh.pid
    const key = isOfNode && text.startsWith('The authenticity of host') ? shownIn(text) : undefined
    if (key !== undefined) {
      const why = await attempt.refusalOf(key)
      if (why !== undefined) seen.end = { is: 'refused', why }
      return why === undefined ? key.fingerprint : 'no' // ssh compares the fingerprint once more
    }
    const line = isOfNode && !attempt.mayAsk ? undefined : await ask(attempt, text, isOfNode)
    if (isOfNode && /password/i.test(text)) seen.password = line
    // Without an answer ssh would send empty passwords, which can lock the account. It only skips a key.
    if (line === undefined && !/^Enter (passphrase|PIN)/.test(text))
      seen.end = isOfNode
        ? { is: 'denied', isCertain: true }
        : {
            is: 'failed',
            why: `the jump host of ${node} asks "${text.split('\n')[0]?.trim()}"; type this command on a terminal`,
          }
    return seen.end === undefined ? line : new Promise(() => {})
  }

  // Under sudo, the keys that root knows count for the other user too.
  const lines = known.map(({ marker, type, base64 }) => `${marker} * ${type} ${base64}\n`.trimStart())
  const askpass = await openAskpass(account, { known_hosts: lines.join('') }, async question => {
    seen.isAsking = true
    const line = await answer(question)
    seen.isAsking = false
    deadlineMs = performance.now() + loginLimitMs(attempt)
    return line
  })
  if (askpass === undefined)
    return {
      is: 'failed',
      why: `the login on ${node} needs a temporary folder in which programs can run; name one in TMPDIR`,
    }
  const { folder } = askpass
  const words = [...settings.ssh, '-N', ...optionsOf(attempt, folder), '-l', user, '--', settings.alias]
  const ssh = startProcess('/bin/sh', ['-c', untilWeEnd, folder, ...words], {
    ...account,
    env: { ...account.env, ...askpass.env },
    detached: true,
    stdio: ['pipe', 'ignore', 'pipe'],
  })
  let [errors, hasEnded] = ['', false]
  ssh.stderr?.setEncoding('utf8').on('data', data => (errors = `${errors}${data}`.slice(-16_000)))
  ssh.on('close', () => (hasEnded = true))
  ssh.on('error', error => {
    seen.end = unreachable(attempt, error.message)
    rmSync(folder, { recursive: true, force: true })
  })
  const close = (): void => void ssh.stdin?.destroy()
  // ssh creates the socket after the login.
  const socket = join(folder, 'master')
  while (!existsSync(socket) && !hasEnded && seen.end === undefined) {
    if (!seen.isAsking && performance.now() > deadlineMs) seen.end = unreachable(attempt, 'ETIMEDOUT')
    await sleep(20)
  }
  askpass.close()
  if (seen.end === undefined && !hasEnded)
    return { is: 'in', link: { start: startThrough(socket, account), close }, password: seen.password }
  close()
  return seen.end ?? explain(attempt, errors)
}

/** Asks with the same words as the login by node-ssh. */
async function ask(
  { node, settings, terminal }: Attempt,
  text: string,
  isOfNode: boolean,
): Promise<string | undefined> {
  const { account, user } = settings
  if (terminal.question === undefined) {
    const program = ownAskpass(account)
    if (program === undefined) return undefined
    const limit = ['timeout', '-k', '3', `${defaultTimeoutMs / 1000}`]
    const { code, stdout } = await runProgram([...limit, program, text], '', account)
    return code === 0 ? stdout.split('\n')[0] : undefined
  }
  const question = text
    .replace(/:?\s*$/, '')
    .replace(/^Enter passphrase for key '(.*)'$/, 'Passphrase of $1 (Enter skips this key)')
  if (!isOfNode)
    return /\(yes\/no|^Please type 'yes'/.test(text) ? askText(terminal, question) : askPassword(terminal, question)
  return askPassword(
    terminal,
    /^\S+'s password$/.test(question)
      ? `Password of ${user} on ${node}`
      : question.replace(/^\(\S+\)/, `(${user}@${node})`),
  )
}

/** Says why ssh has ended without a login. */
function explain(attempt: Attempt, errors: string): Login {
  const { node, settings, known } = attempt
  const lines = errors.split(/[\r\n]+/).filter(line => line.trim() !== '')
  const last = lines.at(-1) ?? 'ssh has ended'
  const refused = (why: string): Login => ({ is: 'refused', why })
  if (/REVOKED HOST KEY|revoked by file/.test(errors))
    return refused(
      `ssh refuses the host key of ${node}${settings.proxy ? ' or of its jump host' : ''}, because it is marked as revoked; give that host a new key`,
    )
  // If the key of a jump host is refused, the last line is about the closed connection.
  if (last === 'Host key verification failed.') {
    const key = shownIn(errors)
    const other = known.find(one => one.marker === '')
    const file = /^Offending \S+ key in (.*):\d+/m.exec(errors)?.[1] ?? 'known_hosts'
    return refused(
      key === undefined
        ? `ssh refuses the host key of ${node} (${lines.at(-2) ?? last}); to see why, type: ssh -v ${node}`
        : changedKey(node, key, other ?? { file, knownAs: settings.knownAs }),
    )
  }
  if (/Permission denied \(/.test(last) || /Too many authentication failures/.test(errors))
    return { is: 'denied', isCertain: true }
  return unreachable(
    attempt,
    settings.proxy ? (lines.findLast(line => !/^kex_exchange|UNKNOWN port/.test(line)) ?? last) : last,
  )
}

/** The words that use an open connection. The ProxyCommand keeps ssh from making a new one if that has ended. */
const sharing = (socket: string): string[] => [
  ...['-F', '/dev/null', '-T', '-S', socket.replaceAll('%', '%%')],
  ...asOptions(['ProxyCommand=false', 'LogLevel=QUIET']),
]

const startThrough =
  (socket: string, account: Account): Link['start'] =>
  (command, { stdout, stderr, ended }) => {
    const child = startProcess('ssh', [...sharing(socket), 'node', command], { ...account, detached: true })
    child.stdout?.on('data', stdout)
    child.stderr?.on('data', stderr)
    child.stdin?.on('error', () => {}) // a program need not read its input
    child.on('error', () => ended(undefined))
    child.on('close', code => ended(code === null || code === notFinished.lost ? undefined : code))
    return {
      write: text => child.stdin?.write(text),
      end: data => child.stdin?.end(data),
      input: child.stdin ?? new PassThrough(),
      hold: isHeld => void child.stdout?.[isHeld ? 'pause' : 'resume'](),
      stop: () => child.kill(),
    }
  }

/** The connection that the administrator has opened with ControlMaster, if there is one. It stays open. */
export async function sharedLogin({ controlPath, account }: SshSettings): Promise<Login | undefined> {
  if (controlPath === undefined) return undefined
  const { code } = await runProgram(
    ['timeout', '20', 'ssh', ...sharing(controlPath), '-O', 'check', 'node'],
    '',
    account,
  )
  if (code !== 0) return undefined
  return { is: 'in', link: { start: startThrough(controlPath, account), close: () => {} }, password: undefined }
}
