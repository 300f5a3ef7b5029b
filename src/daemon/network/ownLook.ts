/**
 * When another node gets no answer from an address that is served here, this node looks at the wire: do the requests arrive, and do
 * answers leave? A packet socket sees both outside the firewall, so this finds every cause on this host alike.
 */

import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { ipv4Number, ipv6Words } from '../../common/addresses.ts'
import type { Group, GroupName } from '../../common/types.ts'
import type { Event } from '../../core/events.ts'
import { unansweredOn } from '../../core/silentAddresses.ts'
import type { Cluster } from '../../core/state.ts'
import type { Clock } from '../../system/clock.ts'
import type { Probe, StartProbe } from '../../system/probe.ts'
import { ownProgram } from '../../system/program.ts'

type Found = Extract<Event, { type: 'looked' }>['found']

/** A request that has arrived for an address, or an answer that has left from it. `address` is in hex. */
interface Seen {
  readonly way: 'link' | 'ping'
  readonly isAnswer: boolean
  readonly address: string
}

const outgoing = 4
const toOtherHost = 3

function seenIn(line: string): Seen | undefined {
  const [kind, protocol, hex = ''] = line.split(' ')
  const bytes = (from: number, count: number): string => hex.slice(2 * from, 2 * (from + count))
  const number = (at: number): number => Number.parseInt(bytes(at, 1), 16)
  const isAnswer = Number(kind) === outgoing
  const seen = (way: Seen['way'], address: string): Seen => ({ way, isAnswer, address })
  if (Number(kind) === toOtherHost) return undefined
  if (protocol === '806') {
    // An announcement has the address as both sender and target.
    if (number(7) !== (isAnswer ? 2 : 1) || bytes(14, 4) === bytes(24, 4)) return undefined
    return seen('link', bytes(isAnswer ? 14 : 24, 4))
  }
  if (protocol === '800')
    return number(4 * (number(0) % 16)) === (isAnswer ? 0 : 8) ? seen('ping', bytes(isAnswer ? 12 : 16, 4)) : undefined
  if (number(40) === (isAnswer ? 129 : 128)) return seen('ping', bytes(isAnswer ? 8 : 24, 16))
  const isSolicited = isAnswer ? number(40) === 136 && (number(44) & 0x40) !== 0 : number(40) === 135
  return isSolicited ? seen('link', bytes(48, 16)) : undefined
}

const hexOf = (address: string): string =>
  address.includes(':')
    ? (ipv6Words(address) ?? []).map(word => word.toString(16).padStart(4, '0')).join('')
    : (ipv4Number(address) ?? 0).toString(16).padStart(8, '0')

/** The other node asks five times while this one looks. */
const leastRequests = 3

/** What the output of `bin/probe listen` shows of these addresses; undefined: it is not complete. Pure. */
export function foundIn(output: string, addresses: readonly string[]): Found | undefined {
  const lines = output.trimEnd().split('\n')
  if (lines.pop() !== 'end 0') return undefined
  const all = lines.flatMap(line => seenIn(line) ?? [])
  const ours = addresses.map(hexOf)
  const count = (address: string, way: Seen['way'], isAnswer: boolean): number =>
    all.filter(one => one.address === address && one.way === way && one.isAnswer === isAnswer).length
  const ignores = (address: string, way: Seen['way']): boolean =>
    count(address, way, false) >= leastRequests && count(address, way, true) === 0
  // A host that answers no pings at all has a firewall that is meant so.
  const answersPings = all.some(({ way, isAnswer, address }) => way === 'ping' && isAnswer && !ours.includes(address))
  if (ours.some(one => ignores(one, 'link') || (answersPings && ignores(one, 'ping')))) return 'ignored'
  return ours.some(one => count(one, 'link', false) > 0) ? 'answered' : 'unasked'
}

export interface LookOptions {
  readonly groups: readonly Group[]
  readonly clock: Clock
  readonly startProbe: StartProbe
  /** The interface on which this host serves the address, or should. */
  readonly deviceOf: (address: ReturnType<typeof serviceAddresses>[number]) => string | undefined
  readonly post: (event: Extract<Event, { type: 'looked' }>) => void
  readonly announce: (group: GroupName) => void
}

export interface OwnLook {
  /** Called each time the core has processed all waiting events. */
  look(c: Cluster): void
  close(): void
}

/** After the first looks, because the silence may last for days. */
const laterEveryMs = 10_000
const quickLooks = 5
const worstFirst: readonly Found[] = ['ignored', 'unasked', 'answered']

export function lookAtOwnAddresses({ groups, clock, startProbe, deviceOf, post, announce }: LookOptions): OwnLook {
  const probes = new Set<Probe>()
  /** The groups that another node reports as silent: how often this node has looked, and what it found the last time. */
  const looks = new Map<GroupName, { count: number; last: Found | undefined }>()
  let nextAtMs = Number.NEGATIVE_INFINITY

  const listen = (device: string): Promise<string> =>
    new Promise(resolve => {
      const probe = startProbe('perl', [ownProgram('probe'), 'listen', device], {
        ended(output) {
          if (probes.delete(probe)) resolve(output)
        },
      })
      probes.add(probe)
    })

  async function lookAt(silent: readonly Group[], maintained: ReadonlySet<GroupName>): Promise<void> {
    nextAtMs = Number.POSITIVE_INFINITY
    const places = silent.map(group =>
      serviceAddresses(group).flatMap(one => {
        const device = deviceOf(one)
        return device === undefined ? [] : { address: one.address, device }
      }),
    )
    const devices = [...new Set(places.flat().map(({ device }) => device))]
    // A switch or a router may only have forgotten where the address is.
    for (const { name } of silent) announce(name)
    const outputs = await Promise.all(devices.map(listen))
    for (const [at, { name }] of silent.entries()) {
      const each = devices.map((device, nth) => {
        const addresses = places[at]!.filter(one => one.device === device).map(({ address }) => address)
        return addresses.length === 0 ? undefined : foundIn(outputs[nth]!, addresses)
      })
      // In maintenance an operator may have removed the address. It is added again at the end, which this look may outlast.
      const found = maintained.has(name) ? undefined : worstFirst.find(one => each.includes(one))
      const before = looks.get(name)
      if (before === undefined) continue
      // A short fault, such as a reload of the firewall, must move nothing.
      if (found !== undefined && found === before.last) post({ type: 'looked', group: name, found })
      looks.set(name, { count: before.count + 1, last: found })
    }
    const isQuick = [...looks.values()].some(({ count }) => count < quickLooks)
    nextAtMs = clock.nowMs() + (isQuick ? 0 : laterEveryMs)
  }

  let last: Pick<Cluster, 'groups'> & { readonly peers: unknown } = { groups: new Map(), peers: undefined }
  let silent: readonly Group[] = []
  return {
    look(c) {
      if (c.groups !== last.groups || c.members.peers !== last.peers) {
        last = { groups: c.groups, peers: c.members.peers }
        const isOurs = ({ name }: Group): boolean => c.groups.get(name)!.assignment.owner === c.config.self
        silent = groups.filter(group => isOurs(group) && unansweredOn(c, group).length > 0)
        for (const name of looks.keys()) if (!silent.some(group => group.name === name)) looks.delete(name)
        for (const { name } of silent) {
          if (!looks.has(name) && Number.isFinite(nextAtMs)) nextAtMs = Number.NEGATIVE_INFINITY
          if (!looks.has(name)) looks.set(name, { count: 0, last: undefined })
        }
      }
      if (silent.length > 0 && clock.nowMs() >= nextAtMs) void lookAt(silent, c.standing.maintained)
    },
    close() {
      for (const probe of probes) probe.kill()
      probes.clear()
    },
  }
}
