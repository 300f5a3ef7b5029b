/** A node on which a command of `tandem` runs programs as root: another node over ssh (connect.ts), or this host. */
import { hostname } from 'node:os'
import { printable } from '../common/untrustedText.ts'
import { fixedPath, startProcess } from '../system/program.ts'
import { type Streaming, streamProgram } from '../system/streaming.ts'

export interface RunOptions {
  /** The standard input of the program. Secrets belong here, because every user of the node can read a command line. */
  readonly input?: string | Buffer
  /** The program is ended after this time. Default: one minute. */
  readonly timeoutMs?: number
}

export interface Result {
  /** The exit code of the program, or one of `notFinished`. 127: the program is not installed. */
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** Exit codes that do not come from the program, as timeout(1) and ssh(1) use them. After `lost`, the program may still run. */
export const notFinished = { timedOut: 124, lost: 255 } as const

export interface Remote {
  readonly name: string
  /** Runs a program as root, without a shell, with the usual PATH of root. Never throws, and always returns. */
  readonly run: (argv: readonly string[], options?: RunOptions) => Promise<Result>
  /** As `run`, for a program that copies much, and may take days. */
  readonly stream?: (argv: readonly string[]) => Streaming
  readonly close: () => void
}

export const defaultTimeoutMs = 60_000

export const streamLimitMs = 14 * 24 * 3_600_000

/** How long a program may take to end after its time limit, before it is killed. */
export const killAfterMs = 3000

/** The words that run `argv` with a known environment, and end it on its node when its time is over. */
export const limited = (argv: readonly string[], timeoutMs: number): string[] => [
  ...['/usr/bin/env', `PATH=${fixedPath}`, 'LC_ALL=C'],
  ...['timeout', '-k', `${killAfterMs / 1000}`, `${timeoutMs / 1000}`],
  ...argv,
]

/** Says in one line why a program has failed: the last line that it printed, or its exit code. */
export function failureOf({ code, stdout, stderr }: Result): string {
  if (code === notFinished.timedOut) return 'it did not finish in time, or was killed'
  return printable((stderr.trim() || stdout.trim()).split('\n').at(-1)!) || `exit code ${code}`
}

/** This host. The caller must be root. */
export function thisHost(name: string = hostname().toLowerCase()): Remote {
  return {
    name,
    run: (argv, { input, timeoutMs = defaultTimeoutMs } = {}) => runProgram(limited(argv, timeoutMs), input),
    stream: argv => streamProgram(limited(argv, streamLimitMs)),
    close: () => {},
  }
}

/** Runs a program on this host. `as` gives it another user and environment. */
export function runProgram(
  [file = '', ...args]: readonly string[],
  input: string | Buffer = '',
  as: { readonly uid?: number; readonly gid?: number; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<Result> {
  return new Promise(resolve => {
    const child = startProcess(file, args, { stdio: 'pipe', ...as })
    const [stdout, stderr]: [Buffer[], Buffer[]] = [[], []]
    child.stdout?.on('data', (data: Buffer) => stdout.push(data))
    child.stderr?.on('data', (data: Buffer) => stderr.push(data))
    child.stdin?.on('error', () => {}).end(input) // a program need not read its input
    child.on('error', error => resolve({ code: 127, stdout: '', stderr: error.message }))
    child.on('close', code =>
      resolve({
        code: code ?? notFinished.timedOut,
        stdout: Buffer.concat(stdout).toString(),
        stderr: Buffer.concat(stderr).toString(),
      }),
    )
  })
}
