/** Finds and starts programs. No file outside this folder starts one itself. `runner.ts` runs those of agents. */

import {
  ChildProcess,
  execFile,
  type SpawnOptions,
  type SpawnSyncOptions,
  type SpawnSyncReturns,
  spawn,
  spawnSync,
} from 'node:child_process'
import { accessSync, constants, existsSync, readSync, statSync } from 'node:fs'
import { getPriority, setPriority } from 'node:os'
import { dirname, join } from 'node:path'
import { exactSpan } from '../common/duration.ts'
import { withoutSecrets } from '../common/secretText.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import { monotonicClock, ownTime } from './clock.ts'
import { readIfThere, readOpened } from './optionalFiles.ts'
import { processStat } from './processes.ts'

export const fixedPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/**
 * The whole environment of a started program. Variables of the manager (NODE_*, NOTIFY_SOCKET, LISTEN_*, ...) are not passed on.
 */
export function fixedEnvironment(more: Readonly<Record<string, string>> = {}): Record<string, string> {
  return { PATH: fixedPath, LC_ALL: 'C', ...more }
}

/**
 * Like `spawn`, but never throws: each failure arrives as the event `error`. After a failure the child may have no streams,
 * whatever `stdio` says.
 */
export function startProcess(file: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  try {
    return spawn(file, args, options)
  } catch (error) {
    // Too little memory, for example.
    const notStarted = new ChildProcess()
    notStarted.kill = () => false // the child has no pid, so the real `kill` could signal an unrelated process
    process.nextTick(() => notStarted.emit('error', error))
    return notStarted
  }
}

export interface Brief {
  readonly limitMs: number
  readonly input?: string
  /** Default: `fixedEnvironment()`. */
  readonly env?: NodeJS.ProcessEnv
}

/** Runs a short program to its end. Never rejects. `failure` is what it said on stderr, or else how it ended. */
export function runBriefly(
  file: string,
  args: readonly string[],
  { limitMs, input = '', env = fixedEnvironment() }: Brief,
): Promise<{ readonly output: string; readonly failure?: string }> {
  const late = new AbortController()
  const { signal } = late
  const cancel = ownTime(monotonicClock).after(limitMs, () => late.abort())
  return new Promise<{ output: string; failure?: string }>(resolve => {
    const child = execFile(file, args, { env, signal }, (error, output, said) => {
      if (error === null) return resolve({ output })
      child.kill('SIGKILL')
      child.unref() // a process that hangs in the kernel cannot be killed, and must not delay the answer
      const end = signal.aborted ? `${file} did not end within ${exactSpan(limitMs)}` : error.message.trim()
      resolve({ output: '', failure: withoutSecrets(said.trim() || end) })
    })
    child.stdin?.on('error', () => undefined).end(input) // the program may end without reading
  })
    .catch((error: Error) => ({ output: '', failure: error.message }))
    .finally(cancel)
}

/** Blocks this process until the program has ended, so it suits only a start or a command. */
export const resultNow = (file: string, args: readonly string[], options: SpawnSyncOptions): SpawnSyncReturns<string> =>
  spawnSync(file, args, { killSignal: 'SIGKILL', ...options, encoding: 'utf8' })

/** Like `resultNow`, but returns only the output. Undefined: the program has failed. */
export function outputNow(file: string, args: readonly string[], options: SpawnSyncOptions = {}): string | undefined {
  const { status, stdout } = resultNow(file, args, options)
  return status === 0 ? (stdout ?? '') : undefined
}

/** Searches `fixedPath` as execvp(3) would. */
export function findProgram(file: string): string | undefined {
  const candidates = file.startsWith('/') ? [file] : fixedPath.split(':').map(folder => join(folder, file))
  return candidates.find(isExecutable)
}

/** For a program that the administrator names: `runner` judges the owners only of a path. */
export const pathOf = (program: string): string => (program.includes('/') ? program : (findProgram(program) ?? program))

export function isExecutable(path: string): boolean {
  try {
    // Most paths do not exist, and an exception is slow.
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

const beginningBytes = 65_536

/** The first 64 KiB of a file as text; empty if it cannot be read. */
export const beginningOf = (path: string): string => beginningBytesOf(path).toString()

export function beginningBytesOf(path: string): Buffer {
  const buffer = Buffer.alloc(beginningBytes)
  return buffer.subarray(0, readOpened(path, file => readSync(file, buffer, 0, beginningBytes, 0)) ?? 0)
}

/** The file checks with which resolve.ts looks for scripts and systemd units on this host. */
export const filesHere = { isExecutable, exists: existsSync }

/**
 * The command that starts a program with the default umask, priority and limits. The manager runs with different ones, which its
 * children would otherwise inherit.
 *
 * @param keepsNice the priority stays, or the caller uses `resetNice`, which saves a process.
 */
export function withDefaultLimits(
  file: string,
  args: readonly string[],
  keepsNice = false,
): readonly [string, readonly string[]] {
  const reset = [...resets(keepsNice)]
  if (reset.length === 0) return [file, args]
  return ['/bin/sh', ['-c', `${reset.join('; ')}; exec "$@"`, 'sh', file, ...args]]
}

/** Gives a child the default priority. What it has started by now keeps that of the manager, so this suits only short checks. */
export function resetNice(pid: number): void {
  // Fails if the child has ended, or if the manager has a lower priority and no right to raise it.
  unlessThrows(() => setPriority(pid, 0))
}

function* resets(keepsNice: boolean): Generator<string> {
  if (!/^Umask:\s*0022$/m.test(readSelf('status'))) yield 'umask 022'
  // bin/tandemd turns core dumps off for the manager, and saves the original limit (blocks, or `unlimited`) in this variable.
  const core = process.env['TANDEM_CORE_LIMIT'] ?? '0'
  if (/^(unlimited|[1-9]\d*)$/.test(core)) yield `ulimit -S -c ${core}`
  // Node.js raises its limit of open files, but a program that uses select(2) breaks above 1024. The launchers in bin/ save the limit
  // that they were given.
  const files = /^[1-9]\d*$/.exec(process.env['TANDEM_FILE_LIMIT'] ?? '')?.[0] ?? '1024'
  const raised = /^Max open files +(\d+)/m.exec(readSelf('limits'))?.[1]
  if (Number(raised) > Number(files)) yield `ulimit -S -n ${files}`
  if (readSelf('oom_score_adj') !== '0') yield 'echo 0 2>/dev/null >/proc/self/oom_score_adj'
  if (processStat(readSelf('stat')).policy !== '0') yield 'chrt -o -p 0 $$ >/dev/null 2>&1'
  if (!keepsNice && getPriority() !== 0) yield 'renice -n 0 -p $$ >/dev/null 2>&1'
}

const readSelf = (name: string): string => readIfThere(`/proc/self/${name}`)?.trim() ?? '0'

/** The path of a program in the folder `bin` of Tandem, which is beside the folder of the bundles or above that of the source. */
export function ownProgram(name: string): string {
  let folder = __dirname
  while (folder !== '/' && !existsSync(join(folder, 'bin', name))) folder = dirname(folder)
  return join(folder, 'bin', name)
}
