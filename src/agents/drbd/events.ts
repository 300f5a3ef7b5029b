/** Follows the state of all DRBD resources: one child, `drbdsetup events2`, prints each change. */
import type { Clock } from '../../system/clock.ts'
import { longLived, type SpawnChild } from '../../system/longLived.ts'
import type { Tool } from '../base/host.ts'
import { absorbLine, type DrbdState, type DrbdStates, isSnapshotEnd, reachesAllCopies, withSplits } from './state.ts'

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
  /** Returns the kernel log. A split brain from before the start of `drbdsetup events2` is recorded only there. */
  readonly readLog: () => Promise<string>
}

/** Delay before `drbdsetup` is started again, or before the next check whether the kernel module is loaded. */
const retryMs = 2_000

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
      return
    }
    snapshot = absorbLine(snapshot ?? new Map(), line)[0]
    if (!isSnapshotEnd(line)) return
    const before = states
    states = keepSplits(before, snapshot)
    snapshot = undefined
    following = true
    notify(new Set([...before.keys(), ...states.keys()]))
    if ([...states.values()].some(state => !reachesAllCopies(state))) void findOldSplits()
  }

  /** Looks in the kernel log for older split brains: `drbdsetup events2` reports only those that happen while it runs. */
  async function findOldSplits(): Promise<void> {
    const log = await readLog()
    for (const [name, state] of states) {
      const found = splitsInLog(log, name, state).filter(id => !state.splitFrom.includes(id))
      if (closed || found.length === 0) continue
      states = new Map(states).set(name, withSplits(state, [...state.splitFrom, ...found]))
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
      child.close()
    },
  }
}

/** A restarted `drbdsetup events2` does not report earlier split brains. So keep those with peers that are not connected. */
function keepSplits(before: DrbdStates, now: DrbdStates): DrbdStates {
  const kept = (name: string, state: DrbdState): readonly string[] =>
    (before.get(name)?.splitFrom ?? []).filter(id => isApart(state, id))
  return new Map([...now].map(([name, state]) => [name, withSplits(state, kept(name, state))]))
}

export const isApart = ({ connections }: DrbdState, id: string): boolean => connections.get(id)?.state !== 'Connected'

/** The node ids of the peers that are not connected, and with which the kernel log shows an unresolved split brain. */
export function splitsInLog(log: string, name: string, state: DrbdState): readonly string[] {
  const ids = state.connections.size === 0 ? ['0'] : [...state.connections.keys()]
  return ids.filter(id => isApart(state, id) && logSaysSplit(log, name, state, state.connections.get(id)?.peer))
}

/**
 * Whether the kernel log shows a split brain of the DRBD resource `name`, and no later line says that it was resolved or that the
 * nodes have connected. DRBD 8.4 logs `block drbd0: Split-Brain detected but unresolved, dropping connection!`. DRBD 9 logs the
 * same text after a prefix such as `drbd r0/0 drbd0 beta:`.
 * @param peer lines about other peers than this one do not count.
 */
export function logSaysSplit(
  log: string,
  name: string,
  { volumes }: Pick<DrbdState, 'volumes'>,
  peer = 'peer',
): boolean {
  const minors = [...volumes.values()].flatMap(({ minor }) => minor ?? [])
  const own = new RegExp(`\\b(drbd ${escaped(name)}[/ :]|drbd(${minors.join('|') || '-'})[: ])`)
  const isOfPeer = (line: string): boolean => peer === 'peer' || (/ drbd\d+ (\S+): /.exec(line)?.[1] ?? peer) === peer
  const solved =
    /Split-Brain detected, (manually|automatically) solved|-> (WFBitMap[ST]|Established|SyncSource|SyncTarget)\b/
  const lines = log.split('\n').filter(line => own.test(line) && isOfPeer(line))
  const split = lines.findLastIndex(line => /Split-Brain detected (during attach )?but unresolved/i.test(line))
  return split >= 0 && !lines.slice(split).some(line => solved.test(line))
}

const escaped = (text: string): string => text.replace(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)
