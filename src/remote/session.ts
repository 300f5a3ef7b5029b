/** Runs programs as root over an open ssh connection: directly, with sudo, or with su. */
import { PassThrough, Readable } from 'node:stream'
import { Failure, failure } from '../common/failure.ts'
import { shellWord } from '../common/shellWord.ts'
import { ownInstaller, toInstall } from '../system/installAdvice.ts'
import { mostErrorLength, type Streaming } from '../system/streaming.ts'
import type { Terminal } from '../system/terminal.ts'
import { type Link, passwordTries } from './link.ts'
import { forAnyShell } from './plainSsh.ts'
import { askPassword } from './questions.ts'
import {
  defaultTimeoutMs,
  failureOf,
  killAfterMs,
  limited,
  notFinished,
  type Remote,
  type Result,
  type RunOptions,
  streamLimitMs,
} from './remote.ts'

interface Session {
  readonly node: string
  readonly user: string
  readonly link: Link
  /** The password of the login, if there was one. */
  readonly password: string | undefined
}

/** Makes a shell command run as root. With `-k`, sudo neither uses nor leaves a record that the password was typed. */
const ways = {
  direct: (command: string) => command,
  sudo: (command: string) => `sudo -k -n -- ${command}`,
  sudoWithPassword: (command: string) => `env LC_ALL=C sudo -k -S -- ${command}`,
  su: (command: string) => `env LC_ALL=C su root -c ${shellWord(forAnyShell(command))}`,
}

/** The node probably runs the same system as this host. */
const toAllowSudo = (user: string): string =>
  `${toInstall('sudo')} && ${ownInstaller() === 'dnf' ? `usermod -aG wheel ${shellWord(user)}` : `adduser ${shellWord(user)} sudo`}`

/** Finds out how the user can become root, and asks for a password if that needs one. */
export async function asRoot(session: Session, terminal: Terminal): Promise<Remote> {
  const { node, user } = session
  const tryWay = async (way: keyof typeof ways, password?: string): Promise<Remote | undefined> => {
    const remote = remoteOf(session, ways[way], password)
    return (await remote.run(['id', '-u'])).stdout.trim() === '0' ? remote : undefined
  }
  const tryPasswords = async (way: keyof typeof ways, question: string): Promise<Remote | undefined> => {
    for (let tries = 0; tries < passwordTries; tries++) {
      const password = await askPassword(terminal, question)
      if (!password) return undefined
      const remote = await tryWay(way, password)
      if (remote) return remote
      terminal.err(`${node} did not accept that.\n`)
    }
    return undefined
  }
  const direct = remoteOf(session, ways.direct, undefined)
  const own = await direct.run(['id', '-u'])
  if (own.code === notFinished.lost) throw new Failure(failureOf(own))
  if (own.code !== 0 || !/^\d+\n$/.test(own.stdout))
    throw failure`${user} can log in to ${node}, but cannot run commands there: ${failureOf(own)}\nName another user with --user.`
  const free = own.stdout === '0\n' ? direct : await tryWay('sudo')
  if (free) return free
  // `sudo -v` asks for a password only of users whom sudoers lists. sudo-rs has other words, which depend on PAM.
  const { stderr } = await execute(session, 'env LC_ALL=C sudo -k -n -v', { timeoutMs: defaultTimeoutMs })
  if (!/(password|authentication) is required|PAM error/.test(stderr)) {
    const bySu = await tryPasswords('su', `${user} cannot use sudo on ${node}. Password of root on ${node}`)
    if (bySu) return bySu
    throw failure`${user} cannot become root on ${node}; name another user with --user, or type there as root: ${toAllowSudo(user)}`
  }
  const bySudo =
    (session.password === undefined ? undefined : await tryWay('sudoWithPassword', session.password)) ??
    (await tryPasswords('sudoWithPassword', `Password of ${user} for sudo on ${node}`))
  if (bySudo) return bySudo
  throw failure`sudo on ${node} needs the password of ${user}; type this command on a terminal, or name another user with --user`
}

/**
 * These lines separate the output of a program from what .bashrc, sudo or su print, and its input from the password. The last one
 * has the exit code, because ssh uses 255 for itself.
 */
const [begins, ends] = ['tandem-output-begins', 'tandem-output-ends']

/** The script that runs as root. It drops a password that sudo has not read, and runs nothing if the input breaks off before. */
const framed = (hasInput: boolean, endsOutput = true): string =>
  [
    `echo ${begins}; echo ${begins} >&2`,
    hasInput ? `until [ "$line" = ${begins} ]; do read -r line || exit 1; done` : 'exec </dev/null',
    `"$@"; code=$?; ${endsOutput ? `echo "${ends} $code"; ` : ''}echo "${ends} $code" >&2`,
  ].join('; ')

function unframed(text: string): { readonly text: string; readonly code?: number } {
  const rest = text.replace(new RegExp(`^.*?${begins}\n`, 's'), '')
  const end = [...rest.matchAll(new RegExp(`${ends} (\\d+)\n`, 'g'))].at(-1)
  return end === undefined ? { text: rest } : { text: rest.slice(0, end.index), code: Number(end[1]) }
}

/** The exit code after timeout(1) has had to kill the program. */
const killed = 137

function remoteOf(session: Session, asRoot: (command: string) => string, password: string | undefined): Remote {
  return {
    name: session.node,
    run: async (argv, { input = '', timeoutMs = defaultTimeoutMs } = {}) => {
      const lines = input instanceof Readable || input.length > 0 ? input : undefined
      const words = ['/bin/sh', '-c', framed(lines !== undefined), 'sh', ...limited(argv, timeoutMs)]
      const result = await execute(session, asRoot(words.map(shellWord).join(' ')), { password, lines, timeoutMs })
      const [stdout, stderr] = [unframed(result.stdout), unframed(result.stderr)]
      const code = stdout.code ?? result.code
      return { code: code === killed ? notFinished.timedOut : code, stdout: stdout.text, stderr: stderr.text }
    },
    stream(argv) {
      const words = ['/bin/sh', '-c', framed(true, false), 'sh', ...limited(argv, streamLimitMs)]
      return stream(session, asRoot(words.map(shellWord).join(' ')), password)
    },
    close: session.link.close,
  }
}

function stream({ node, link }: Session, script: string, password: string | undefined): Streaming {
  const [stdin, stdout] = [new PassThrough(), new PassThrough({ highWaterMark: 2 ** 20 })]
  const mark = `${begins}\n`
  /** What has come before the output of the program; undefined once that has begun. */
  let before: Buffer | undefined = Buffer.alloc(0)
  let errors = ''
  let resolve: (result: Awaited<Streaming['ended']>) => void
  const ended: Streaming['ended'] = new Promise(one => (resolve = one))
  function end(code: number | undefined): void {
    running.stop()
    stdin.unpipe().resume()
    stdout.end()
    const said = unframed(errors)
    const isLost = said.code === undefined && code === undefined
    // Without the last line, even the code 0 does not come from the program.
    resolve({
      code: said.code ?? (code || notFinished.lost),
      stderr: isLost ? `the connection to ${node} is lost` : said.text,
    })
  }
  function pass(data: Buffer): void {
    if (!stdout.writableEnded && !stdout.write(data)) running.hold(true)
  }
  const running = link.start(forAnyShell(script), {
    stdout(data) {
      if (before === undefined) return pass(data)
      before = Buffer.concat([before, data])
      const at = before.indexOf(mark)
      if (at < 0) return
      pass(before.subarray(at + mark.length))
      before = undefined
      running.write(mark)
      stdin.pipe(running.input)
    },
    stderr(data) {
      errors = (errors + data).slice(-mostErrorLength)
    },
    ended: end,
  })
  stdout.on('drain', () => running.hold(false))
  if (password !== undefined) running.write(`${password}\n`)
  return { stdin, stdout, ended, stop: () => end(notFinished.lost) }
}

interface Execution {
  /** sudo and su read it as the first line of the input. */
  readonly password?: string | undefined
  /** The rest of the input. After a password it is sent only when the script runs, because sudo-rs 0.2.5 would swallow it. */
  readonly lines?: RunOptions['input'] | undefined
  readonly timeoutMs: number
}

function execute({ node, link }: Session, script: string, { password, lines, timeoutMs }: Execution): Promise<Result> {
  return new Promise(resolve => {
    const [stdout, stderr]: [Buffer[], Buffer[]] = [[], []]
    let isInputOpen = true
    const endInput = (data?: RunOptions['input']): void => {
      if (!isInputOpen) return
      isInputOpen = false
      if (data !== undefined) running.write(`${begins}\n`)
      if (data instanceof Readable) data.on('error', () => ended(undefined)).pipe(running.input)
      else running.end(Buffer.isBuffer(data) ? data : Buffer.from(data ?? ''))
    }
    const ended = (code: number | undefined): void => {
      clearTimeout(limit)
      endInput()
      running.stop()
      resolve({
        code: code ?? notFinished.lost,
        stdout: Buffer.concat(stdout).toString(),
        stderr: code === undefined ? `the connection to ${node} is lost` : Buffer.concat(stderr).toString(),
      })
    }
    const limit = setTimeout(() => ended(notFinished.timedOut), timeoutMs + 2 * killAfterMs)
    const running = link.start(forAnyShell(script), {
      stdout: data => {
        stdout.push(data)
        if (isInputOpen && Buffer.concat(stdout).includes(`${begins}\n`)) endInput(lines)
      },
      stderr: data => {
        stderr.push(data)
        // sudo has refused the password, and waits for another one.
        if (isInputOpen && /(Sorry|failed), try again/.test(Buffer.concat(stderr).toString())) endInput()
      },
      ended,
    })
    if (password !== undefined) running.write(`${password}\n`)
    if (password === undefined || lines === undefined) endInput(lines)
  })
}
