/** Follows the state of all DRBD resources: one child, `drbdsetup events2`, prints each change. */
import type { Clock } from '../../system/clock.ts'
import { longLived, type SpawnChild } from '../../system/longLived.ts'
import type { Tool } from '../base/host.ts'
import { refusalsInLog } from './refusals.ts'
import {
  absorbLine,
  type DrbdState,
  type DrbdStates,
  isApart,
  isSnapshotEnd,
  reachesAllCopies,
  withRefusals,
} from './state.ts'

export interface DrbdFollower {
  /** The states after the most recent event. A resource that is missing is down, or was not reported yet. */
  states(): DrbdStates
  /** Whether `states` is up to date: `drbdsetup events2` is running and has printed its first snapshot. */
  readonly following: boolean
  /** Calls `changed` at each change of the resource `name` (or of `everything`) until the returned function is called. */
  follow(name: string, changed: (name: string) => void): () => void
  close(): void
}

/** Undefined also while `drbdsetup events2` does not run: an old state proves nothing. */
export const currentState = (events: DrbdFollower, name: string): DrbdState | undefined =>
  events.following ? events.states().get(name) : undefined

/** Stands for all resources if it is passed to `follow` as the name. No resource can have this name. */
export const everything = '*'

export interface FollowerOptions {
  readonly clock: Clock
  readonly spawnChild: SpawnChild
  /** Whether the kernel module of DRBD is loaded. Without the module, `drbdsetup events2` ends at once. */
  readonly isLoaded: () => boolean
  /** Returns the kernel log. Only that says why DRBD has refused a connection. */
  readonly readLog: () => Promise<string>
}

/** Delay before `drbdsetup` is started again, or before the next check whether the kernel module is loaded. */
const retryMs = 2_000
/** The log is read this long after a connection has changed. So DRBD has finished its handshake, and a take-over is not held up. */
const logAfterMs = 2_000

/** For `Host.use`: the one follower of a host. */
export const drbdEvents: Tool<DrbdFollower> = ({ clock, spawnChild, exists, run }) =>
  drbdFollower({
    clock,
    spawnChild,
    isLoaded: () => exists('/proc/drbd'),
    async readLog() {
      const ran = await run({ resource: 'drbd', action: 'log', file: 'dmesg', args: [], timeoutMs: 10_000 })
      return ran.ok ? ran.output : ''
    },
  })

export function drbdFollower({ clock, spawnChild, isLoaded, readLog }: FollowerOptions): DrbdFollower {
  let states: DrbdStates = new Map()
  let snapshot: DrbdStates | undefined
  let following = false
  let closed = false
  let begun = false
  let cancel = (): void => {}
  let cancelLog: (() => void) | undefined
  const followers = new Map<string, Set<(name: string) => void>>()

  const child = longLived({
    file: 'drbdsetup',
    args: ['events2'],
    clock,
    spawnChild,
    onLine: line => onLine(line),
    onEnd() {
      following = false
      snapshot = undefined
      notify(states.keys()) // the subscribers then run commands to check their resources
      cancel = clock.after(retryMs, begin)
    },
  })

  function begin(): void {
    if (closed) return
    begun = true
    cancel()
    if (!isLoaded()) {
      cancel = clock.after(retryMs, begin)
      return
    }
    child.wake()
  }

  function onLine(line: string): void {
    if (following) {
      const [next, name] = absorbLine(states, line)
      states = next
      if (name !== undefined) notify([name])
      if (/^\w+ connection | helper:split-brain/.test(line)) cancelLog ??= clock.after(logAfterMs, findRefusals)
      return
    }
    snapshot = absorbLine(snapshot ?? new Map(), line)[0]
    if (!isSnapshotEnd(line)) return
    const before = states
    states = keepRefusals(before, snapshot)
    snapshot = undefined
    following = true
    notify(new Set([...before.keys(), ...states.keys()]))
    void findRefusals()
  }

  async function findRefusals(): Promise<void> {
    cancelLog?.()
    cancelLog = undefined
    const earlier = [...states.values()].flatMap(({ refusals }) => refusals)
    if (earlier.length === 0 && [...states.values()].every(reachesAllCopies)) return
    const log = await readLog()
    for (const [name, state] of states) {
      const read = state.refusals.map(one => (earlier.includes(one) ? { id: one.id, cause: one.cause } : one))
      const next = withRefusals(state, [...read, ...refusalsInLog(log, name, state)])
      if (closed || JSON.stringify(next.refusals) === JSON.stringify(state.refusals)) continue
      states = new Map(states).set(name, next)
      notify([name])
    }
  }

  function notify(names: Iterable<string>): void {
    for (const name of names)
      for (const key of [name, everything]) for (const changed of [...(followers.get(key) ?? [])]) changed(name)
  }

  return {
    states: () => states,
    get following() {
      return following
    },
    follow(name, changed) {
      const set = followers.get(name) ?? new Set()
      followers.set(name, set.add(changed))
      if (!begun) begin()
      return () => {
        set.delete(changed)
      }
    },
    close() {
      closed = true
      cancel()
      cancelLog?.()
      child.close()
    },
  }
}

/** The kernel log may have lost its older lines. So keep the refusals of the peers that are not connected. */
function keepRefusals(before: DrbdStates, now: DrbdStates): DrbdStates {
  const kept = (name: string, state: DrbdState) =>
    (before.get(name)?.refusals ?? []).filter(({ id }) => isApart(state, id))
  return new Map([...now].map(([name, state]) => [name, withRefusals(state, kept(name, state))]))
}
