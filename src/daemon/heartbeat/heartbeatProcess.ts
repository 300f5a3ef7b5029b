/** Finds or starts the heartbeat process, connects to it, and starts it again when it ends. */
import type { ChildProcess } from 'node:child_process'
import { closeSync, constants, existsSync, mkdirSync, openSync } from 'node:fs'
import type { Socket } from 'node:net'
import { dirname, join } from 'node:path'
import { formatLine, parseLine } from '../../beat/wireNames.ts'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { highestGen } from '../../membership/packet.ts'
import { nowMs } from '../../system/clock.ts'
import { connectForJsonLines } from '../../system/jsonLines.ts'
import { outputNow, startProcess } from '../../system/program.ts'

/** Only names the file; Node.js has no constant for it. */
const O_PATH = 0o10000000

/** Follows no link: the folder belongs to the account of tandem-beat, which could lead root to any socket. */
const holdName = (path: string): number | undefined => unlessThrows(() => openSync(path, O_PATH | constants.O_NOFOLLOW))

export interface HeartbeatProcess {
  send(line: object): void
  connected(): boolean
  /** Sends SIGTERM to a heartbeat process that tandemd has started, but that is not connected yet and so gets no messages. */
  endUnconnected(): void
  /** Disconnects. The heartbeat process goes on unless it was told to end. */
  close(): void
}

export interface HeartbeatProcessListener {
  /** The first line of each connection is `hello`. The process may have outlived the previous manager. */
  onLine(line: unknown): void
  onLost(why: string): void
  say(level: 'info' | 'WARN' | 'ERROR', text: string): void
}

const retryMs = 10
const lineBytesMax = 1 << 20
/** A heartbeat process that does not answer after this time is killed. The next one gets more time: the host may be slow. */
const startLimitMs = 5_000
const longestStartMs = 60_000
const longestPauseMs = 5_000

/**
 * Keeps one heartbeat process running and connected as long as tandemd runs. Without `program`, the service manager (systemd)
 * starts and restarts the heartbeat process, and this function only connects to it.
 */
export function keepHeartbeatProcess(
  runDir: string,
  program: string | undefined,
  wantsRealtime: boolean,
  listener: HeartbeatProcessListener,
): HeartbeatProcess {
  const path = join(runDir, 'beat.sock')
  let socket: Socket | undefined
  let child: ChildProcess | undefined
  let startedAtMs = Number.NEGATIVE_INFINITY
  /** Consecutive starts that led to no connection. */
  let failedStarts = 0
  let complained = false
  let closed = false
  let timer: NodeJS.Timeout | undefined

  const later = (call: () => void, ms: number): void => {
    if (!closed) timer = setTimeout(call, ms)
  }

  /** Connects to the heartbeat process. One may be running already, because it outlives its manager. */
  function attach(): void {
    if (closed) return
    const name = holdName(path)
    if (name === undefined) return process.nextTick(absent)
    const complain = (what: string): void =>
      listener.say('ERROR', `ignored an invalid message of the heartbeat process: ${what}`)
    const candidate = connectForJsonLines(`/proc/self/fd/${name}`, lineBytesMax, listener.onLine, complain, parseLine)
    candidate.on('close', () => closeSync(name))
    candidate.on('connect', () => {
      socket = candidate
      failedStarts = 0
    })
    candidate.on('error', () => undefined) // the event 'close' follows, and is handled below
    candidate.on('close', () => {
      if (socket !== candidate) return absent()
      socket = undefined
      if (closed) return
      listener.onLost('the connection to the heartbeat process ended')
      later(attach, retryMs) // wait, so that the exit event of a child process is handled before a new one is started
    })
  }

  /** Called if no heartbeat process answers on the socket. Waits for the one that is starting, or starts one. */
  function absent(): void {
    if (closed) return
    if (program === undefined) return awaited()
    const sinceMs = nowMs() - startedAtMs
    const limitMs = Math.min(longestStartMs, startLimitMs * 2 ** (failedStarts - 1))
    if (child !== undefined && sinceMs < Math.max(startLimitMs, limitMs)) return later(attach, retryMs)
    const pauseMs = failedStarts === 0 ? 0 : Math.min(longestPauseMs, 100 * 2 ** failedStarts)
    if (sinceMs < pauseMs) return later(attach, Math.min(100, pauseMs - sinceMs))
    child?.kill('SIGKILL')
    startedAtMs = nowMs()
    failedStarts++
    const started = launch(runDir, program, wantsRealtime, listener, () => {
      if (child === started) child = undefined
    })
    child = started
    later(attach, retryMs)
  }

  /** Waits until the service manager has started the heartbeat process, and reports if that takes too long. */
  function awaited(): void {
    if (failedStarts++ === 0) startedAtMs = nowMs()
    const isLate = nowMs() - startedAtMs > startLimitMs
    if (isLate && !complained)
      listener.say('ERROR', `no heartbeat process answers on ${path}; type: systemctl status tandem-beat`)
    complained = isLate
    later(attach, isLate ? 100 : retryMs)
  }

  attach()
  return {
    send: line => {
      if (socket?.writable) socket.write(formatLine(line))
    },
    connected: () => socket !== undefined,
    endUnconnected() {
      if (socket === undefined) child?.kill('SIGTERM')
    },
    close() {
      closed = true
      clearTimeout(timer)
      socket?.end()
    },
  }
}

/**
 * Starts the heartbeat process, detached, so that it outlives tandemd. It gets real-time priority if the host allows that, unless
 * ha.cf says `realtime off`.
 */
function launch(
  runDir: string,
  program: string,
  wantsRealtime: boolean,
  listener: HeartbeatProcessListener,
  ended: () => void,
): ChildProcess {
  const realtime = wantsRealtime && realtimeAllowed()
  const limits = ['--max-old-space-size=32', '--max-semi-space-size=1', '--heap-growing-percent=20']
  const noOptimizer = ['--no-opt', '--no-maglev', '--regexp-interpret-all', '--optimize-for-size']
  const memory = [...limits, '--v8-pool-size=1', '--single-threaded-gc', ...noOptimizer, '--expose-gc']
  const words = [process.execPath, ...memory, program, '--run-dir', runDir, ...(realtime ? ['--realtime'] : [])]
  const [file, ...args] = realtime ? ['chrt', '-R', '-r', '20', ...words] : words
  const log = openLog(runDir)
  const env = { PATH: process.env['PATH'] ?? '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C', MALLOC_ARENA_MAX: '1' }
  const child = startProcess(file!, args, {
    detached: true,
    stdio: ['ignore', log ?? 'ignore', log ?? 'ignore'],
    cwd: '/',
    env,
  })
  if (log !== undefined) closeSync(log)
  child.on('error', error => {
    ended()
    listener.say('ERROR', `the heartbeat process could not be started: ${error.message}`)
  })
  child.on('exit', (code, signal) => {
    ended()
    listener.say(
      'ERROR',
      `the heartbeat process ended (${signal ?? `exit ${code}`}): tandemd starts it again; for the cause see ${join(runDir, 'beat.log')}`,
    )
  })
  child.unref()
  return child
}

/**
 * Opens the log of the heartbeat process. Returns undefined if that fails, for example because the run folder is full: a
 * heartbeat process without a log is better than none.
 */
function openLog(runDir: string): number | undefined {
  unlessThrows(() => mkdirSync(runDir, { recursive: true, mode: 0o755 }))
  return unlessThrows(() => openSync(join(runDir, 'beat.log'), 'a', 0o640))
}

let allowed: boolean | undefined
/** Whether real-time priority (SCHED_RR) is allowed; tested once. Containers and cgroups without a real-time budget refuse it. */
export function realtimeAllowed(): boolean {
  allowed ??= outputNow('chrt', ['-R', '-r', '20', 'true'], { stdio: 'ignore' }) !== undefined
  return allowed
}

/** The path of the heartbeat program. It is in the same folder as the program of the manager. */
export function heartbeatProgram(): string {
  const path = join(dirname(process.argv[1] ?? '.'), 'tandem-beat.cjs')
  if (!existsSync(path)) throw new Error(`${path} is missing; run: npm run build`)
  return path
}

/**
 * The generation counts the starts of the heartbeat process. After the highest number the count starts again at 1. Peers accept a
 * lower generation from a node that was silent for a deadtime.
 */
export const generationAfter = (last: number): number => (last < highestGen ? last + 1 : 1)
