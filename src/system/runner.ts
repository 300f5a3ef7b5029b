/** Runs a program to its end, within a time limit and with limited output. */

import { randomUUID } from 'node:crypto'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { Package } from '../common/packages.ts'
import { withoutSecrets } from '../common/secretText.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import { atDeadline, type Clock, ownRound, ownTime, pause } from './clock.ts'
import { fileName, logName, type OutputLog, openLog } from './logs.ts'
import { readText } from './optionalFiles.ts'
import { descendantsOf, readProcessStat, signalGroup } from './processes.ts'
import { findProgram, fixedEnvironment, ownProgram, resetNice, withDefaultLimits } from './program.ts'
import { programFault, sayFault } from './programFault.ts'
import type { End, Ran } from './ran.ts'
import { whyNotAsRoot } from './rootPrograms.ts'
import { inStartGroup, startGroups, watchSessions } from './startGroups.ts'

const defaultGraceMs = 5_000
/** Wait this long for a killed process: one in an uninterruptible sleep may never end. */
const killedMs = 2_000
/** After SIGKILL, wait at most this long until all child processes of the program are gone. */
const orphansMs = 500
const pollMs = 50

export type RunProgram = (request: RunRequest) => Promise<Ran>

/**
 * Returns a function that runs programs. Their output goes to a file in `logDir`, not to a pipe. A service that a script starts in
 * the background would inherit the pipe, and would die of SIGPIPE when the manager ends.
 *
 * @param isCommand the manager or another command may check the same resource at the same time. So that neither reads the output
 * of the other, the checks of a command get files of their own.
 */
export function runner(logDir: string, clock: Clock, isCommand = false): RunProgram {
  mkdirSync(logDir, { recursive: true, mode: 0o700 })
  /**
   * While a start or stop runs, a file `RESOURCE.running` holds its pid. This set has the files that this process has written. Any
   * other such file was left by the previous manager, and a new request must wait until that start or stop has ended.
   */
  const running = new Set<string>()
  /** The log files to which a program writes now. Another one gets a file of its own, or each would be judged by the output of both. */
  const inUse = new Set<string>()
  return async request => {
    await ownRound() // to start a process takes milliseconds, and a reload checks all resources at once
    const command = [request.file, ...request.args].join(' ')
    const refused = (why: string): Ran => ({ command, ok: false, end: { by: 'refused', why }, output: '' })
    const file = findProgram(request.file)
    const isTool = !request.file.includes('/')
    const faultOf = () => (isTool ? undefined : programFault(request.file))
    if (!file) {
      const fault = faultOf()
      if (fault) return refused(sayFault(fault))
      const { from } = request
      return { command, ok: false, end: { by: 'missing', file: request.file, ...(from && { from }) }, output: '' }
    }
    const unsafe = isTool || request.ownerOf?.[0] === file ? undefined : whyNotAsRoot(file)
    if (unsafe) return refused(unsafe)
    const runningFile = join(logDir, `${fileName(request.resource)}.running`)
    const busy = running.has(runningFile)
      ? undefined
      : await waitForEarlier(runningFile, request, clock, pid => endGroup(pid, request, clock))
    if (busy) return refused(busy)
    if (request.cancel?.aborted) return refused(cancelled)
    const usual = join(logDir, logName(request.resource, request.action))
    const isPrivate = (isCommand && onlyLook.has(request.action)) || (inUse.has(usual) && !request.mayStay)
    const path = isPrivate ? join(logDir, logName(request.resource, randomUUID())) : usual
    const log = tryToOpen(path, request.mayStay === true)
    if (log instanceof Error) return refused(log.message)
    // Only a start or stop writes the `.running` file. A status check can run at the same time, and must not overwrite that file.
    const changes = !onlyLook.has(request.action)
    const record = (pid: number) => (changes ? recordRunning(runningFile, pid, request.action) : () => {})
    if (changes) running.add(runningFile)
    inUse.add(path)
    try {
      const end = await untilEnd(file, request, log, clock, record)
      const ok = end.by === 'exit' && end.code === 0
      const fault = ok || end.by === 'timeout' ? undefined : faultOf()
      // Such an exit code comes from a shell or from `env`, and says nothing about the resource.
      if (fault?.isFatal) return refused(sayFault(fault))
      // What Tandem parses stays exact. People see it only through `lastLine`.
      const isParsed = request.isParsed ?? (isTool && request.action !== 'log')
      const output = isParsed ? log.read() : withoutSecrets(log.read())
      return { command, ok, end, output, ...(fault && { fault: sayFault(fault) }) }
    } finally {
      if (changes) running.delete(runningFile)
      inUse.delete(path)
      log.close()
      if (isPrivate) rmSync(path, { force: true })
    }
  }
}

/** Returns an error instead of throwing it, for example if the run folder is full. */
function tryToOpen(path: string, mayStay: boolean): OutputLog | Error {
  try {
    return openLog(path, mayStay)
  } catch (error) {
    return error as Error
  }
}

async function untilEnd(
  file: string,
  request: RunRequest,
  log: OutputLog,
  clock: Clock,
  began: (pid: number) => () => void,
): Promise<End> {
  const isCheck = onlyLook.has(request.action)
  const keepsNice = request.keeps !== undefined
  const own = asAccount(request, file)
  const group = request.hasStartGroup ? startGroups(readText)?.(request.resource) : undefined
  const takeSessions = group === undefined ? undefined : watchSessions(group)
  const plain = group === undefined ? own : inStartGroup(group, [own[0], ...own[1]])
  const [program, args] = request.keeps === 'all limits' ? plain : withDefaultLimits(...plain, isCheck || keepsNice)
  // A node with only addresses never needs it, and its restart costs clients time.
  const { execa } = await import('execa')
  const child = execa(program, args, {
    detached: true,
    cwd: '/',
    env: fixedEnvironment(request.env),
    extendEnv: false,
    ...(request.input === undefined ? { stdin: 'ignore' } : { input: request.input }),
    // execa accepts any file descriptor here, but its type declarations allow only 1 and 2.
    stdout: log.fd as 1,
    stderr: log.fd as 1,
    reject: false,
    cleanup: false,
  })
  const { pid } = child
  if (pid === undefined) {
    const { shortMessage, code } = (await child) as unknown as { shortMessage?: string; code?: string }
    return { by: 'refused', why: code ?? shortMessage ?? 'no reason given' }
  }
  if (isCheck && !keepsNice) resetNice(pid)
  void child.catch(() => {})
  const exited = new Promise<End>(resolve => {
    child.nodeChildProcess.once('exit', (code, signal) =>
      resolve(signal ? { by: 'signal', signal } : { by: 'exit', code: code ?? -1 }),
    )
  })
  const ended = began(pid)
  const stopWatching = log.keepShort(clock, pollMs)
  try {
    return await withLimit(pid, exited, request, clock)
  } finally {
    if (request.leavesNothing) signalGroup(pid, 'SIGKILL')
    stopWatching()
    await takeSessions?.()
    ended()
  }
}

/** The words that begin a command of another account; none for root. The child looks that account up, within the time limit. */
export function accountWords({ user, ownerOf }: Pick<RunRequest, 'user' | 'ownerOf'>): readonly string[] {
  const how =
    user !== undefined ? ['--user', user] : ownerOf && ['--owner-of', ...ownerOf.filter(one => one.startsWith('/'))]
  return how ? ['perl', ownProgram('as-account'), ...how, '--'] : []
}

function asAccount(request: RunRequest, file: string): readonly [string, readonly string[]] {
  const [first, ...rest] = [...accountWords(request), file, ...request.args]
  return [first!, rest]
}

/** Waits until the program exits, but not for its background processes. After a timeout or cancellation, kills them all. */
async function withLimit(pid: number, exited: Promise<End>, request: RunRequest, clock: Clock): Promise<End> {
  const limits = [late(request, clock, exited), aborted(request.cancel, exited)]
  const end = await Promise.race([exited, ...limits])
  if (end !== 'late' && end !== 'aborted') return end
  // `timeout`, `su` and `setsid` take their children out of the process group.
  if (request.leavesNothing) for (const child of descendantsOf(pid)) signalGroup(child, 'SIGKILL')
  await endGroup(pid, request, clock)
  await Promise.race([exited, late({ timeoutMs: killedMs, isDeadline: true }, clock, exited)])
  return end === 'late' ? { by: 'timeout', afterMs: request.timeoutMs } : { by: 'refused', why: cancelled }
}

const cancelled = 'because it is no longer needed'

function aborted(cancel: AbortSignal | undefined, unless: Promise<unknown>): Promise<'aborted'> {
  return new Promise(resolve => {
    const end = (): void => resolve('aborted')
    cancel?.addEventListener('abort', end)
    void unless.then(() => cancel?.removeEventListener('abort', end))
  })
}

async function endGroup(
  pid: number,
  { graceMs = defaultGraceMs }: Pick<RunRequest, 'graceMs'>,
  clock: Clock,
): Promise<void> {
  signalGroup(pid, 'SIGTERM')
  await groupGone(pid, graceMs, clock)
  if (signalGroup(pid, 'SIGKILL')) await groupGone(pid, orphansMs, clock)
}

function late(
  { timeoutMs, isDeadline }: Pick<RunRequest, 'timeoutMs' | 'isDeadline'>,
  clock: Clock,
  unless: Promise<unknown>,
): Promise<'late'> {
  return new Promise(resolve => {
    const end = (): void => resolve('late')
    const cancel = isDeadline ? atDeadline(clock, timeoutMs, end) : ownTime(clock).after(timeoutMs, end)
    void unless.then(cancel)
  })
}

async function groupGone(pid: number, withinMs: number, clock: Clock): Promise<void> {
  const untilMs = clock.nowMs() + withinMs
  while (clock.nowMs() < untilMs && signalGroup(pid, 0)) {
    await pause(clock, pollMs)
  }
}

// A running start or stop goes on if the manager dies. The next manager must not start or stop that resource before the earlier
// operation has ended.

const earlierPollMs = 100
/** The actions that change nothing. Commands such as `tandem check --live` use them while the manager works. */
const onlyLook: ReadonlySet<string> = new Set(['monitor', 'ready', 'log'])

/** Kills the starts and stops that an earlier manager has left running. The `.running` files in `logDir` name their processes. */
export async function endEarlier(logDir: string, clock: Clock): Promise<void> {
  const names = await readdir(logDir).catch(() => [])
  const left = names.filter(name => name.endsWith('.running')).map(name => readRunning(join(logDir, name)))
  await Promise.all(
    left.map(earlier => earlier && startTime(earlier.pid) === earlier.startTime && endGroup(earlier.pid, {}, clock)),
  )
}

/** Records a running start or stop, so that a new manager finds it. Call the returned function when the operation has ended. */
function recordRunning(path: string, pid: number, action: string): () => void {
  // If the folder is full, continue without the file: it is needed only if the manager restarts during this operation.
  unlessThrows(() => writeFileSync(path, `${pid} ${startTime(pid)} ${action}\n`, { mode: 0o600 }))
  return () => rmSync(path, { force: true })
}

/**
 * Waits for a start or stop that an earlier manager has left running, up to the time limit of the new request. If the old operation
 * is still running then, a new start or stop kills it. A new status check gives up instead, and this function returns the reason.
 */
async function waitForEarlier(
  path: string,
  request: RunRequest,
  clock: Clock,
  end: (pid: number) => Promise<void>,
): Promise<string | undefined> {
  const earlier = readRunning(path)
  if (!earlier) return undefined
  const untilMs = clock.nowMs() + request.timeoutMs
  while (startTime(earlier.pid) === earlier.startTime) {
    if (clock.nowMs() >= untilMs) {
      if (onlyLook.has(request.action)) return `an earlier ${earlier.action} (process ${earlier.pid}) is still running`
      await end(earlier.pid)
      break
    }
    await pause(clock, earlierPollMs)
  }
  // Do not delete the `.running` file: a newer start or stop might have rewritten it while we waited.
  return undefined
}

function readRunning(
  path: string,
): { readonly pid: number; readonly startTime: string; readonly action: string } | undefined {
  const [pid = '', time = '', action = ''] = readText(path).trim().split(' ')
  return Number(pid) > 1 && time !== '' ? { pid: Number(pid), startTime: time, action } : undefined
}

/** The start time of a process; empty if it has ended. */
function startTime(pid: number): string {
  const stat = readProcessStat(pid)
  return stat === undefined || stat.state === 'Z' ? '' : stat.startTime
}

export interface RunRequest {
  /** The resource as written in haresources. The file with the output of the program is named after `resource` and `action`. */
  readonly resource: string
  readonly action: string
  /**
   * An absolute path, or the name of a tool of the system in `fixedPath`. A path is refused if another user than root can change or
   * replace its file. No service could run without the tools, so `tandem status` only reports if their folders are not safe.
   */
  readonly file: string
  /** The package that has the program, for the message that it is missing. Common programs need none. */
  readonly from?: Package | undefined
  readonly args: readonly string[]
  /** Environment variables besides PATH and LC_ALL=C. The program inherits no others. */
  readonly env?: Readonly<Record<string, string>>
  /** Its output keeps what looks like a secret. Default: only that of a tool of the system, unless it prints a log. */
  readonly isParsed?: boolean
  /** Text for the standard input of the program. Without it, the input is empty. */
  readonly input?: string
  /** The time in which this process stands still is not counted. */
  readonly timeoutMs: number
  /** That time is counted all the same, because the program would do harm if it ran on. */
  readonly isDeadline?: boolean | undefined
  /**
   * What it inherits from the manager. Clients wait for each process that resets something. `priority` is only for a program that
   * leaves no service behind. `all limits`, with the priority and the umask, is for one that also makes no file and needs little memory.
   */
  readonly keeps?: 'priority' | 'all limits' | undefined
  /** Time from SIGTERM to SIGKILL if the program exceeds its time limit. Default 5 s. */
  readonly graceMs?: number
  /** When this signal is aborted, a running program is killed, and a program that has not started yet is not started. */
  readonly cancel?: AbortSignal
  /** True if the program might start background processes that keep writing to its output after it has ended. */
  readonly mayStay?: boolean
  /** It and its background processes get a control group of their own: see startGroups.ts. */
  readonly hasStartGroup?: true
  /** Its background processes are killed when it ends, even if it succeeds. */
  readonly leavesNothing?: true
  /** It runs as this user, with the groups of that user and with HOME, USER and LOGNAME. */
  readonly user?: string | undefined
  /**
   * It runs as the account that can change these paths, and as root only if there is none: see bin/modules/Account.pm. If the
   * first path is the program itself, that may belong to the account.
   */
  readonly ownerOf?: readonly string[] | undefined
}
