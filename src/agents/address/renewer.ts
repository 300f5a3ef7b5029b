/** Finds or starts `bin/lease`, talks to it, and replaces it if it hangs. The program outlives this process. */
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { type Clock, ownTime } from '../../system/clock.ts'
import {
  longLived,
  type NoAnswer,
  patiently,
  type SpawnChild,
  splitLines,
  usualAnswerMs,
} from '../../system/longLived.ts'
import { readIfThere } from '../../system/optionalFiles.ts'
import { signalGroup } from '../../system/processes.ts'
import { ownProgram } from '../../system/program.ts'

/** What the renewer says about itself. It names an address `ADDRESS@INTERFACE-INDEX`. A time that it does not know is 0. */
export interface RenewerState {
  /** False: it has just started. `untilMs` and `isGuarded` then say what the kernel shows of an earlier lease. */
  readonly hasOrder: boolean
  readonly untilMs: number
  /** Until when the addresses of each class surely answer. */
  readonly leasedMs: number
  readonly maintainedMs: number
  /** Why the latest renewal did not set the timers; `missing`: there are no tables. Empty: it did. */
  readonly gateTrouble: string
  /** Changes with each transaction of nftables, by any program. */
  readonly generation: number
  /** The tables drop the packets of an address whose lease is over. */
  readonly isGuarded: boolean
  /** It may still renew the lifetime of an address that it was told to leave alone. */
  readonly isRenewing: boolean
  readonly isRemoving: boolean
  /** The addresses whose lease has ended since its last answer. */
  readonly ended: readonly string[]
  readonly endedAtMs: number
  /** When a timer of the kernel ran out before it was renewed, if that has happened since its last answer. */
  readonly silentAtMs: number
  readonly reopenedAtMs: number
  /** The classes of the addresses whose packets the gate has dropped meanwhile. */
  readonly silentClasses: readonly string[]
  readonly lockedKiB: number
  readonly whyUnlocked: string
  /** Only in the answer to `hello`. */
  readonly kept: readonly string[]
  /** Those of `kept` that have the longer lease. */
  readonly maintained: readonly string[]
}

export interface Renewer {
  /** Sends lines of `%orders` in bin/modules/Lease/Renewer.pm. The last one must be `look` or `hello`. */
  ask(lines: string): Promise<RenewerState | NoAnswer>
  /** Disconnects. */
  close(): void
}

export interface RenewerOptions {
  readonly runDir: string
  /** The folder with the sockets of the heartbeat process. */
  readonly beatDir: string
  /** systemd starts the program, so this process does that only if systemd is late. */
  readonly isUnit: boolean
  /** How long an address answers without the program. */
  readonly leaseMs: number
  readonly realtime: boolean
  readonly clock: Clock
  readonly spawnChild: SpawnChild
  onLost(why: string): void
}

const title = 'tandem-lease'
const protocol = 1
const retryMs = 5
const unitStartMs = 300
/** What a start of the program may take on a busy host. */
const startMs = 1_000

export function openRenewer(options: RenewerOptions): Renewer {
  const { runDir, beatDir, isUnit, leaseMs, realtime, clock, spawnChild, onLost } = options
  // A program that is only slow does less harm than its replacement, as long as the lease leaves time for that.
  const moreMs = Math.max(0, Math.min(leaseMs / 4, startMs) - usualAnswerMs)
  let isClosed = false
  let isConnected = false

  function killRenewer(): boolean {
    const pid = Number(readIfThere(join(runDir, 'lease.pid')))
    if (!readIfThere(`/proc/${pid}/cmdline`)?.startsWith(title)) return false
    return signalGroup(pid, 'SIGKILL')
  }

  const link: SpawnChild = (_file, _args, events) => {
    const startsAtMs = clock.nowMs() + (isUnit ? unitStartMs : 0)
    let socket: Socket | undefined
    let unsent = ''
    let isStarting = false
    let isOver = false

    function end(why: string): void {
      if (isOver) return
      isOver = true
      socket?.destroy()
      events.ended(why, false)
    }

    function start(): void {
      let complaint: string | undefined
      isStarting = true
      spawnChild(
        ownProgram('lease'),
        ['--run-dir', runDir, '--beat-dir', beatDir, '--hurry', realtime ? 'yes' : 'no'],
        {
          line: () => {},
          complaint: text => (complaint ??= text),
          ended(why) {
            // Exit code 0: an earlier process still has the lock.
            if (why.endsWith('code 0')) isStarting = false
            else if (socket === undefined) clock.after(20, () => socket ?? end(`does not start (${complaint ?? why})`))
          },
        },
      )
    }

    function attach(): void {
      if (isOver) return
      const candidate = connect(join(runDir, 'lease.sock'))
      splitLines(candidate, events.line, () => end('has sent a line that is too long'))
      candidate.on('connect', () => {
        if (isOver) return void candidate.destroy()
        socket = candidate
        isConnected = true
        if (unsent !== '') socket.write(unsent)
      })
      candidate.on('close', () => {
        if (socket === candidate) return end('has ended')
        if (!isOver && !isStarting && clock.nowMs() >= startsAtMs) start()
        clock.after(retryMs, attach)
      })
    }

    isConnected = false
    attach()
    return {
      write(text) {
        if (socket === undefined) unsent += text
        else socket.write(text)
      },
      kill() {
        // Its end closes the socket.
        if (isClosed || !killRenewer() || socket === undefined) end('was given up')
      },
    }
  }

  function onEnd(why: string): void {
    isConnected = false
    onLost(why)
  }
  const child = longLived({ file: title, args: [], clock: ownTime(clock), spawnChild: link, onEnd })
  const ask = patiently(child, clock, () => true)

  return {
    async ask(lines) {
      const answer = await ask(lines, isConnected ? moreMs : startMs)
      if ('noAnswer' in answer) return answer
      const state = JSON.parse(answer.lines[0]!) as RenewerState & { readonly protocol: number }
      if (state.protocol === protocol) return state
      killRenewer()
      return { noAnswer: `${title} is of another release` }
    },
    close() {
      isClosed = true
      child.close()
    },
  }
}
