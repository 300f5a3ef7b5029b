/** One attempt to log in to a node with node-ssh: the connection, the check of its host key, and the keys or passwords. */
import { existsSync } from 'node:fs'
import { createConnection } from 'node:net'
import { dirname, join } from 'node:path'
import { Duplex, PassThrough } from 'node:stream'
import type { NodeSSH } from 'node-ssh'
import type { AnyAuthMethod, AuthHandlerMiddleware, ClientChannel, ServerHostKeyAlgorithm } from 'ssh2'
import { readText } from '../system/optionalFiles.ts'
import { startProcess } from '../system/program.ts'
import { runProgram } from '../system/runProgram.ts'
import { fingerprintOf, knownKeys } from './hostKeys.ts'
import { type Attempt, type Link, type Login, loginLimitMs, passwordTries, unreachable } from './link.ts'
import { askPassword, askText } from './questions.ts'
import { notFinished } from './remote.ts'

type Library = typeof import('./sshLibrary.ts')

/** Loads the ssh library on first use, so that other commands start faster. The package has it as a file beside the programs. */
async function loadLibrary(): Promise<Library> {
  const beside = join(dirname(process.argv[1] ?? ''), 'tandem-ssh.cjs')
  const name = existsSync(beside) ? beside : './sshLibrary.ts'
  const loaded = (await import(/* @vite-ignore */ name)) as Library & { readonly default?: Library }
  return loaded.default ?? loaded
}

/** The public keys in the agent, one in each line. */
async function agentKeys({ settings: { agent, account } }: Attempt): Promise<string[]> {
  if (agent === undefined) return []
  const env = { ...account.env, SSH_AUTH_SOCK: agent }
  const { code, stdout } = await runProgram(['timeout', '20', 'ssh-add', '-L'], '', { ...account, env })
  return code === 0 ? stdout.trim().split('\n') : []
}

/**
 * False if node-ssh would leave out a key or a check that the ssh program uses. It does not try then, because sshd shuts out an
 * address after a few logins that have failed.
 */
export async function suitsLibrary(attempt: Attempt): Promise<boolean> {
  const { settings, known, terminal } = attempt
  // A jump host may ask for a password, and its connection must outlast Ctrl-C.
  if (settings.needsProgram || (settings.hasJumpHost && terminal.question !== undefined)) return false
  if (known.some(key => key.marker === '@cert-authority')) return false
  // ssh also looks for the name without the port.
  const isUnknown = known.every(key => key.marker !== '') && settings.knownAs.startsWith('[')
  if (isUnknown && (await knownKeys([{ ...settings, knownAs: settings.host }])).length > 0) return false
  const inAgent = await agentKeys(attempt)
  // The ssh program offers the keys of IdentityFile first, and a server takes only a few keys.
  if (inAgent.length > (settings.identitiesOnly ? 0 : 3) || inAgent.some(key => /^(sk-|\S+-cert-)/.test(key)))
    return false
  const { parseKey } = await loadLibrary()
  return settings.keyFiles.every(file => {
    if (existsSync(`${file}-cert.pub`)) return false
    if (!existsSync(file)) return true
    const text = readText(file)
    const key = parseKey(text)
    // The type of a key can be read without its passphrase.
    const isFido = /sk-[\w-]+@openssh/.test(Buffer.from(text.replace(/-----.*/g, ''), 'base64').toString('latin1'))
    return !(key instanceof Error) || (/passphrase/i.test(key.message) && !isFido)
  })
}

interface Seen {
  refusal?: string | undefined
  password?: string | undefined
  /** A key was not enough, or the server offers Kerberos. */
  mayNeedProgram?: boolean
}

export async function logIn(attempt: Attempt): Promise<Login> {
  const library = await loadLibrary()
  const ssh = new library.NodeSSH()
  const sock = open(attempt)
  const seen: Seen = {}
  // The limit ends when the node shows its key, because from then on the administrator may need time to answer.
  const limit = setTimeout(() => sock.destroy(new Error('ETIMEDOUT')), loginLimitMs(attempt))
  try {
    await ssh.connect({
      sock,
      username: attempt.settings.user,
      readyTimeout: 0,
      keepaliveInterval: attempt.silenceMs / 5,
      keepaliveCountMax: 5,
      algorithms: {
        serverHostKey: hostKeyAlgorithms(attempt.known.filter(key => key.marker === '').map(key => key.type)),
      },
      hostVerifier: (key: Buffer, decide: (accepted: boolean) => void) => {
        clearTimeout(limit)
        void attempt
          .refusalOf({ kind: key.toString('latin1', 4, 24), fingerprint: fingerprintOf(key) })
          .then(refusal => {
            seen.refusal = refusal
            decide(refusal === undefined)
          })
      },
      authHandler: authHandler(attempt, library, seen),
    })
    // Without a listener, an error on the connection would end this process. The running commands notice it by themselves.
    ssh.connection?.on('error', () => sock.destroy()).on('end', () => sock.destroy())
    return { is: 'in', link: linkOf(ssh), password: seen.password }
  } catch (error) {
    sock.destroy()
    const { level, message } = error as Error & { level?: string }
    if (seen.refusal !== undefined) return { is: 'refused', why: seen.refusal }
    if (level === 'client-authentication' || /too many authentication/i.test(message))
      return { is: 'denied', isCertain: !seen.mayNeedProgram }
    return unreachable(attempt, message)
  } finally {
    clearTimeout(limit)
  }
}

function open({ settings: { host, port, proxy, account }, terminal }: Attempt): Duplex {
  if (proxy === undefined) return createConnection({ host, port, noDelay: true })
  // A detached proxy cannot ask questions on /dev/tty, where nobody would answer.
  const detached = terminal.question === undefined
  const child = startProcess('/bin/sh', ['-c', `exec ${proxy}`], {
    ...account,
    detached,
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  // @ts-expect-error Node.js takes a pair of its own streams too, but its types name only web streams.
  const stream = Duplex.from({ readable: child.stdout!, writable: child.stdin! })
  child.on('error', error => stream.destroy(error))
  return stream.on('close', () => child.kill())
}

function linkOf(ssh: NodeSSH): Link {
  const start: Link['start'] = (command, { stdout, stderr, ended }) => {
    const { connection } = ssh
    const input = new PassThrough()
    let opened: ClientChannel | undefined
    let isEnded = false
    const lost = (): void => ended(undefined)
    connection?.on('close', lost).on('error', lost)
    try {
      if (connection === null) process.nextTick(lost)
      connection?.exec(command, (error, channel) => {
        if (error) return process.nextTick(lost)
        opened = channel
        channel.once('close', () => (isEnded = true))
        channel.on('data', stdout).on('error', lost)
        channel.stderr.on('data', stderr)
        // The code is null if a signal has ended the program, and undefined if the connection has ended.
        channel.on('close', (code?: number | null) => ended(code === null ? notFinished.timedOut : code))
        input.pipe(channel)
      })
    } catch {
      process.nextTick(lost) // ssh2 throws if the connection is already closed
    }
    return {
      write: text => input.write(text),
      end: data => input.end(data),
      input,
      hold: isHeld => void opened?.[isHeld ? 'pause' : 'resume'](),
      stop() {
        connection?.off('close', lost).off('error', lost)
        if (!isEnded) opened?.resume().close()
      },
    }
  }
  return { start, close: () => ssh.dispose() }
}

/** The algorithms for each type of host key, the best first. */
const algorithms: Readonly<Record<string, readonly ServerHostKeyAlgorithm[]>> = {
  'ssh-ed25519': ['ssh-ed25519'],
  'ecdsa-sha2-nistp256': ['ecdsa-sha2-nistp256'],
  'ecdsa-sha2-nistp384': ['ecdsa-sha2-nistp384'],
  'ecdsa-sha2-nistp521': ['ecdsa-sha2-nistp521'],
  'ssh-rsa': ['rsa-sha2-512', 'rsa-sha2-256'],
}

const hostKeyAlgorithms = (knownTypes: readonly string[]): ServerHostKeyAlgorithm[] =>
  Object.entries(algorithms)
    .toSorted(([a], [b]) => Number(knownTypes.includes(b)) - Number(knownTypes.includes(a)))
    .flatMap(([, names]) => names)

/** Gives ssh2 the next way to log in, each time the last one was refused. */
function authHandler(attempt: Attempt, library: Library, seen: Seen): AuthHandlerMiddleware {
  let offered: readonly string[] = []
  const methods = (async function* (): AsyncGenerator<AnyAuthMethod> {
    // The answer to "none" lists the methods that the server offers.
    yield { type: 'none', username: attempt.settings.user }
    const areKeysFirst = offered.includes('publickey')
    if (areKeysFirst) yield* keys(attempt, library)
    if (attempt.mayAsk) yield* passwords(attempt, () => offered, seen)
    if (!areKeysFirst && offered.includes('publickey')) yield* keys(attempt, library)
  })()
  return (left, _partial, next) => {
    offered = left ?? offered
    void methods.next().then(({ value }) => {
      seen.mayNeedProgram ||= ['agent', 'publickey'].includes(value?.type) || offered.includes('gssapi-with-mic')
      next(value ?? false)
    })
  }
}

async function* keys(attempt: Attempt, { parseKey }: Library): AsyncGenerator<AnyAuthMethod> {
  const { settings, mayAsk, terminal } = attempt
  const { user: username, agent } = settings
  // A socket that an ended agent has left behind would make ssh2 give up the whole login.
  if (agent !== undefined && (await agentKeys(attempt)).length > 0) yield { type: 'agent', username, agent }
  for (const file of settings.keyFiles) {
    const text = readText(file) // `ssh -G` also lists the default files that do not exist
    let key = parseKey(text)
    if (key instanceof Error && /passphrase/i.test(key.message) && mayAsk)
      key = parseKey(text, await askPassword(terminal, `Passphrase of ${file} (Enter skips this key)`))
    if (!(key instanceof Error) && key.isPrivateKey()) yield { type: 'publickey', username, key }
  }
}

async function* passwords(
  { node, settings: { user: username }, terminal }: Attempt,
  offered: () => readonly string[],
  seen: Seen,
): AsyncGenerator<AnyAuthMethod> {
  let [methods, questions] = [['keyboard-interactive', 'password'], 0]
  const secret = async (question: string): Promise<string> => {
    const answer = (await askPassword(terminal, question)) ?? ''
    if (/password/i.test(question)) seen.password = answer
    return answer
  }
  const answerAll = async (prompts: readonly { prompt: string; echo?: boolean }[]): Promise<string[]> => {
    const lines: string[] = []
    questions += prompts.length
    for (const { prompt, echo } of prompts) {
      const question = `(${username}@${node}) ${prompt.replace(/:?\s*$/, '')}`
      lines.push(echo ? ((await askText(terminal, question)) ?? '') : await secret(question))
    }
    return lines
  }
  for (let tries = 0; tries < passwordTries; tries++) {
    const method = methods.find(one => offered().includes(one))
    if (method === undefined) return
    if (tries > 0) terminal.err(`${node} did not accept that.\n`)
    yield method === 'password'
      ? { type: 'password', username, password: await secret(`Password of ${username} on ${node}`) }
      : {
          type: 'keyboard-interactive',
          username,
          prompt: (_name, _about, _language, prompts, finish) => void answerAll(prompts).then(finish),
        }
    // A server without PAM may offer keyboard-interactive, and ask nothing.
    if (method !== 'password' && questions === 0) [methods, tries] = [['password'], -1]
  }
}
