/**
 * Computes a hash of a state. States that will behave the same have the same hash, so that the search visits only one of them.
 *
 * The hash covers all fields that can be reached. It does not depend on the types of the product, so new fields there are covered
 * automatically. The name of a field determines how its value is simplified:
 *
 *     ...Ms                   an instant: its age; all ages beyond the longest deadline are equal
 *     seq, newest, ...        the number of a datagram: its position among the datagrams, and when each was sent
 *     fields in `ignored`     left out, for the reason given there
 *
 * If this simplifies too much, the search misses states. `hashCheck.ts` therefore looks for states that have the same hash and
 * behave differently.
 */

import type { NodeId } from '../../src/common/types.ts'
import type { Saved } from '../../src/core/events.ts'
import { type Cluster, nextSaveMs } from '../../src/core/state.ts'
import { voteAgeMs } from '../../src/core/votes.ts'
import type { BeatState } from '../../src/membership/beatState.ts'
import { bootTag } from '../../src/membership/datagram.ts'
import { provedAtMs, sentAtMs } from '../../src/membership/path.ts'
import { type At, groupName, hostNamed, hostsOf, nodes, type Setting } from './setting.ts'
import type { Flight, Side, World } from './world.ts'

const ignored = new Set([
  'config', // the same in all states of a setting
  'timing',
  'paths', // only reported, not used for decisions
  'counts',
  'lastEchoes',
  'ageMs', // of an echo: added in `flight`
  'complainedAtMs',
  'answers', // limited to ten per second, and no quantum has that many
  'news', // never holds a heartbeat back here
  'id', // there is never more than one job; the id of a record is hashed with its content
  'nextJob',
  'bornAtMs', // added in `votes`; in a pair it matters only for messages at that instant
  'holdUntilMs', // used when the job began
  'decidedAtMs', // determines the next tick, but here every timer that can matter causes a tick
  'askedAtMs', // of the disk: repeats the same request
  'firstAskedAtMs', // only shown, like `afterMs`
  'afterMs',
  'sent', // added in `collectSeqs`, for the datagrams that are still known
  'nowMs',
  'saidAtMs', // added in `side` if it matters
  'lastSeq', // detects a copy of a node, and here no node is copied
  'movedAtMs', // only shown
  'arrivedAtMs', // added in `votes`; only shown in a pair
  'returnedAtMs', // these two only put off a failback further
  'shortStays',
  'hereSinceMs', // compares orders with lost carriers, and no setting has both
])
/** Durations, not instants. */
const lengths = new Set(['deadtimeMs', 'tookMs'])
const ownSeqs = new Set(['receivedSeq', 'countedSeq', 'freshSeq', 'nextSeq'])
const otherSeqs = new Set(['seq', 'newest'])
/** Objects without instants and datagram numbers: hashed by their content. */
const hashedByContent = new Set(['report', 'lastReport', 'assignment', 'saved', 'asked', 'records'])
/** These name the host whose datagrams the later fields of the object number. */
const hostNames = new Set(['name', 'from', 'peer'])

type Kind = 'plain' | 'skip' | 'instant' | 'own' | 'other' | 'text' | 'host'

const kindsByKey = new Map<string, Kind>()
function kindOf(key: string): Kind {
  let kind = kindsByKey.get(key)
  if (kind !== undefined) return kind
  if (ignored.has(key)) kind = 'skip'
  else if (ownSeqs.has(key)) kind = 'own'
  else if (otherSeqs.has(key)) kind = 'other'
  else if (hashedByContent.has(key)) kind = 'text'
  else if (hostNames.has(key)) kind = 'host'
  else kind = key.endsWith('Ms') && !lengths.has(key) ? 'instant' : 'plain'
  kindsByKey.set(key, kind)
  return kind
}

const codeOfUndefined = -0x7fffffff
const codeOfObject = -0x7ffffffe
const codeOfList = -0x7ffffffd

const words = new Map<string, number>()
function wordOf(text: string): number {
  const number = words.get(text) ?? words.size + 1
  words.set(text, number)
  return number
}

const known = new WeakMap<object, number>()
function textOf(value: object): number {
  const before = known.get(value)
  if (before !== undefined) return before
  const number = wordOf(
    JSON.stringify(value, (_key, inner: unknown) =>
      inner instanceof Map || inner instanceof Set ? ['many', ...inner] : inner,
    ),
  )
  known.set(value, number)
  return number
}

/** Computes 64-bit hashes for the worlds of one setting. */
export class StateHash {
  /** The hash of the last world. */
  high = 0
  low = 0
  /** All ages above this are equal. */
  private readonly longestMs: number
  /** Shorter limits for some fields. */
  private readonly limits = new Map<string, number>()
  private numbers = new Int32Array(4096)
  private count = 0
  private nowMs = 0
  private world: World | undefined
  /** For each node, the sorted numbers of its datagrams that are still stored anywhere. */
  private readonly knownSeqs: [number[], number[], number[]] = [[], [], []]
  private readonly hosts: readonly At[]
  private readonly voteAgeMs: number

  constructor(setting: Setting) {
    const { keepaliveMs, deadtimeMs, initdeadMs } = setting.timing
    this.hosts = hostsOf(setting)
    this.voteAgeMs = voteAgeMs(setting.timing)
    this.longestMs = Math.max(deadtimeMs, initdeadMs)
    this.limits.set('heldAtMs', keepaliveMs) // then the next renewal is due
    this.limits.set('downAtMs', keepaliveMs)
    this.limits.set('changedAtMs', 3 * this.longestMs) // compared with reports that can be that old
    this.limits.set('wellSinceMs', deadtimeMs)
    this.limits.set('upSinceMs', setting.autoFailback ? deadtimeMs : 0) // for the wait before a failback
    if (!setting.witness) return
    // A node waits so long for the votes of the others; see `isHeardByMost`.
    for (const key of ['heardAtMs', 'upSinceMs']) this.limits.set(key, this.longestMs + this.voteAgeMs)
  }

  hash(world: World): void {
    this.write(world)
    const { numbers, count } = this
    let high = 0x9747b28c
    let low = 0x2f0b4c47
    for (let index = 0; index < count; index++) {
      const value = numbers[index]!
      high = Math.imul(high ^ value, 0x85ebca6b)
      high ^= high >>> 15
      low = Math.imul(low + value, 0xc2b2ae35)
      low = ((low << 13) | (low >>> 19)) ^ high
    }
    this.high = (high ^ (low >>> 16)) >>> 0
    this.low = (low ^ Math.imul(high, 0x27d4eb2f)) >>> 0
  }

  /** The numbers behind the hash, to find out how two states differ. */
  numbersOf(world: World): readonly number[] {
    this.write(world)
    return [...this.numbers.subarray(0, this.count)]
  }

  private write(world: World): void {
    this.count = 0
    this.nowMs = world.nowMs
    this.world = world
    for (const at of this.hosts) this.collectSeqs(world, at)
    for (const at of this.hosts) {
      this.side(world.sides[at], at)
      for (const flight of world.flights[at]) this.flight(flight, world.sides[at], at)
      this.put(world.flights[at].length)
    }
    this.put(textOf(world.cut))
    this.put(world.stall === undefined ? codeOfUndefined : textOf(world.stall))
    this.put(world.isLinked ? 1 : 0)
    this.put(textOf(world.faultsLeft))
    this.put(world.failing === undefined ? codeOfUndefined : textOf(world.failing))
    this.put(textOf(world.activations))
  }

  /** The age in an echo grows without end while its receiver is paused. What counts is the round trip that it shows. */
  private flight(flight: Flight, { beat }: Side, at: At): void {
    this.object(flight, at, at)
    const echo = flight.datagram.echoes.find(({ peer }) => peer === nodes[at])
    if (echo?.boot === bootTag(beat!.boot)) this.instant((sentAtMs(beat!.sent, echo.seq) ?? 0) + echo.ageMs)
  }

  private side(side: Side, at: At): void {
    this.object(side, at, at)
    for (const { againAtMs } of side.cluster?.fencing.values() ?? []) this.put(Math.round(againAtMs - this.nowMs)) // may be beyond `longestMs`
    const { connectivity, members } = side.cluster ?? {}
    if (connectivity?.differences.size) for (const trace of members!.traces.values()) this.instant(trace.saidAtMs)
    if (side.cluster !== undefined) this.votes(side.cluster)
    // A stalled disk can outlast the time after which the manager asks again.
    if (side.saving !== undefined && this.hosts.length > 2)
      this.put(Math.max(0, nextSaveMs(side.cluster!) - this.nowMs))
    // Both may be older than `longestMs`.
    if (side.syncCheck !== undefined)
      this.put(side.syncCheck.atMs <= (side.cluster!.groups.get(groupName)!.syncReport?.atMs ?? 0) ? 1 : 0)
  }

  /** The instants that votes and pledges depend on. */
  private votes({ pledges, members, config }: Cluster): void {
    for (const [node, pledge] of pledges) {
      const endedAtMs = pledge.is === 'withdrawn' ? pledge.atMs : Number.POSITIVE_INFINITY
      this.put(wordOf(node))
      this.instant(Math.max(endedAtMs, members.wokeAtMs), this.longestMs + this.voteAgeMs)
    }
    if (config.witness === undefined) return
    this.instant(members.bornAtMs, this.longestMs + this.voteAgeMs)
    for (const { saidAtMs, arrivedAtMs } of members.traces.values()) {
      this.instant(saidAtMs, this.voteAgeMs)
      this.put(arrivedAtMs < members.wokeAtMs ? 1 : 0)
    }
  }

  private put(value: number): void {
    if (this.count === this.numbers.length) {
      const more = new Int32Array(2 * this.count)
      more.set(this.numbers)
      this.numbers = more
    }
    this.numbers[this.count++] = value
  }

  private instant(atMs: number, limitMs = this.longestMs): void {
    const ageMs = this.nowMs - atMs
    this.put(ageMs > limitMs ? limitMs : ageMs < -this.longestMs ? -this.longestMs : Math.round(ageMs))
  }

  /** `at` is the node that has this state, or that receives this datagram. `sender` has sent the datagrams that it numbers. */
  private object(value: object, at: At, sender: At): void {
    let from = sender
    this.put(codeOfObject)
    for (const key in value) {
      const kind = kindOf(key)
      if (kind === 'skip') continue
      const field = (value as Record<string, unknown>)[key]
      if (kind === 'host' && nodes.includes(field as NodeId)) from = hostNamed(field as NodeId)
      // The pause before an attempt may be longer than `longestMs`, and its end is saved too.
      if (key === 'dueAtMs' && field !== undefined) this.put(Math.max(0, Math.round((field as number) - this.nowMs)))
      else if (key === 'pledges' && field instanceof Map)
        continue // added in `votes`
      else if ((key === 'saved' || key === 'asked') && hasInstants(field as Saved | undefined))
        this.any(field, at, from)
      else if (key === 'managerAgeMs') this.put(Math.min(field as number, this.longestMs))
      else if (kind === 'instant' && field !== undefined) this.instant(field as number, this.limits.get(key))
      else if (kind === 'other' && typeof field === 'number') {
        // A trace has no boot of its own.
        const boot = (value as { boot?: string }).boot ?? this.peerOf(at, from)?.boot
        this.put(this.knownSeqs[from].indexOf(this.numbered(from, boot, field)!))
      } else this.field(kind, field, at, from)
    }
  }

  private field(kind: Kind, value: unknown, at: At, from: At): void {
    if (value === undefined) return this.put(codeOfUndefined)
    switch (kind) {
      case 'own':
        return this.put(this.knownSeqs[at].indexOf(value as number))
      case 'text':
        return this.put(textOf(value as object))
      default:
        return this.any(value, at, from)
    }
  }

  private any(value: unknown, at: At, from: At): void {
    switch (typeof value) {
      case 'boolean':
        return this.put(value ? 1 : 0)
      case 'string':
        return this.put(wordOf(value))
      case 'number':
        return this.put(Number.isInteger(value) && Math.abs(value) < 0x7fffff00 ? value : wordOf(String(value)))
      case 'undefined':
        return this.put(codeOfUndefined)
    }
    if (Array.isArray(value)) this.list(value, value.length, at, from)
    else if (value instanceof Map) this.map(value, at, from)
    else if (value instanceof Set) this.list([...value], value.size, at, from)
    else this.object(value as object, at, from)
  }

  private map(map: ReadonlyMap<NodeId, unknown>, at: At, from: At): void {
    this.put(codeOfList)
    this.put(map.size)
    for (const [key, value] of map) {
      this.any(key, at, from)
      this.any(value, at, nodes.includes(key) ? hostNamed(key) : from)
    }
  }

  private list(items: readonly unknown[], size: number, at: At, from: At): void {
    this.put(codeOfList)
    this.put(size)
    for (const item of items) this.any(item, at, from)
  }

  // --- numbers of datagrams ---------------------------------------------------------------------------------------------

  /** Collects the numbers of the datagrams of a node that are still stored anywhere, and replaces them by their positions. */
  private collectSeqs(world: World, at: At): void {
    const list = this.knownSeqs[at]
    list.length = 0
    const { beat } = world.sides[at]
    const self = nodes[at]
    add(list, beat?.pause?.freshSeq)
    for (const peer of beat?.peers ?? []) {
      add(list, peer.trip.receivedSeq)
      add(list, peer.countedSeq)
      add(list, peer.former?.nextSeq)
    }
    for (const to of this.hosts) {
      const there = world.sides[to]
      const peer = there.beat?.peers.find(({ name }) => name === self)
      add(list, this.numbered(at, peer?.session?.boot, peer?.session?.newest))
      for (const heard of [peer?.candidate, peer?.lastHeard]) add(list, this.numbered(at, heard?.boot, heard?.seq))
      add(list, this.numbered(at, this.peerOf(to, at)?.boot, there.cluster?.members.traces.get(self)?.seq))
      for (const { datagram } of world.flights[to])
        if (datagram.from === self) add(list, this.numbered(at, datagram.boot, datagram.seq))
    }
    for (const { datagram } of world.flights[at])
      for (const echo of datagram.echoes) if (echo.peer === self) add(list, this.numbered(at, echo.boot, echo.seq))
    list.sort((a, b) => a - b)
    for (const seq of list) this.whenSent(beat, seq)
    this.put(codeOfList)
  }

  /** A new heartbeat process counts from 1 again. The numbers of its predecessors are moved below 0, so that the two never meet. */
  private numbered(sender: At, boot: string | undefined, seq: number | undefined): number | undefined {
    if (!boot || seq === undefined || this.world!.sides[sender].beat?.boot.startsWith(boot)) return seq
    return seq - wordOf(bootTag(boot)) * 1e6
  }

  private peerOf(at: At, peer: At) {
    return this.world!.sides[at].cluster?.members.peers.get(nodes[peer])
  }

  private whenSent(beat: BeatState | undefined, seq: number): void {
    const atMs = beat && sentAtMs(beat.sent, seq)
    if (beat === undefined || seq < 1 || seq > beat.sent.seq) return this.put(codeOfUndefined)
    // The process forgets the times of old datagrams. They are like other old ones.
    this.instant(atMs ?? Number.NEGATIVE_INFINITY)
    this.put(atMs !== undefined && provedAtMs(beat.sent, seq) === undefined ? 0 : 1)
  }
}

const hasInstants = (saved: Saved | undefined): boolean => Boolean(saved?.failures.size || saved?.lost?.size)

function add(list: number[], seq: number | undefined): void {
  if (seq !== undefined && !list.includes(seq)) list.push(seq)
}
