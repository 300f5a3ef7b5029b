/** Suspensions: when they end, and until when a node may rely on the pledges of its peers. */

import { describe, expect, test } from 'vitest'
import { maintenancesOf, sharedPart, withEnds } from '../../src/common/suspension.ts'
import type { Claim, Group, GroupName, LinkName, Report, Suspension } from '../../src/common/types.ts'
import type { ClusterConfig, Effect, Event, Order, OwnSuspension } from '../../src/core/events.ts'
import { heldLonger, heldUntilMs, takenAtMs } from '../../src/core/heldAddresses.ts'
import { type Cluster, nothingSaved } from '../../src/core/state.ts'
import { boot, step } from '../../src/core/step.ts'
import {
  isInMaintenance,
  isProtected,
  mayHoldOnUntilMs,
  mayKeepUntilMs,
  unconfirmed,
} from '../../src/core/suspension.ts'
import { outlookOf } from '../../src/core/takeover.ts'
import { holdLimit } from '../../src/daemon/host/held.ts'
import { plainClaim, quiet } from '../membership/beat-world.ts'
import { alpha, beta, pair } from './config.ts'

const [web, db] = ['web', 'db'] as [string, string] as [GroupName, GroupName]
const address = (name: string) => ({ name, agent: 'IPaddr2', args: [], address: true })
const groups: readonly Group[] = [web, db].map(name => ({ name, homes: [alpha, beta], resources: [address(name)] }))
/** The deadtime of 10 s, plus the longest delay of the kernel for a lease of 7 s: 1250 + 875 + 100 ms. */
const addressReleaseMs = 10_000 + 2_225

interface Heartbeat {
  readonly suspension?: Suspension
  readonly boot?: string
  /** The age of the newest heartbeat of this node that it has received. */
  readonly echoMs?: number
}

function node(saved: { suspension?: OwnSuspension } = {}, config: Partial<ClusterConfig> = {}) {
  let nowMs = 100_000
  let seq = 0
  let cluster = boot({ ...pair, groups, ...config }, { ...nothingSaved, epochCeiling: 16, ...saved }, nowMs)
  const effects: Effect[] = []
  const post = (event: Event): void => {
    const [after, asked] = step(cluster, event, nowMs)
    cluster = after
    effects.push(...asked)
    for (const effect of asked) if (effect.type === 'save') post({ type: 'saved', saved: effect.saved })
  }
  const self = {
    cluster: (): Cluster => cluster,
    nowMs: () => nowMs,
    effects,
    post,
    order: (order: Order) => post({ type: 'order', id: 1, order }),
    wait(ms: number) {
      for (const endMs = nowMs + ms; nowMs < endMs;) {
        nowMs += 500
        post({ type: 'readMark', atMs: nowMs, lateMs: 0 })
      }
    },
    /** What beta would report in its next heartbeat if it had the suspension of this node. */
    confirmation: (hasDetails = true): Suspension =>
      withEnds(sharedPart(hasDetails ? cluster.suspension! : { ...cluster.suspension!, details: undefined }), endMs =>
        Math.max(0, endMs - nowMs - 1_000),
      ),
    /** The minutes that are left of the maintenance of each group. */
    minutes: () =>
      Object.fromEntries(
        maintenancesOf(cluster.suspension, nowMs).flatMap(({ groups, endMs }) =>
          groups.map(group => [group, Math.round((endMs - nowMs) / 60_000)]),
        ),
      ),
    /** beta sends a heartbeat. `suspension` has the remaining times. */
    hear({ suspension, boot: start = 'b', echoMs = 10 }: Heartbeat = {}) {
      nowMs += 1_000
      seq++
      const stopped = (group: Group): [GroupName, Claim] => [
        group.name,
        {
          assignment: cluster.groups.get(group.name)!.assignment,
          state: 'stopped',
          ...plainClaim,
        },
      ]
      const report: Report = { ...quiet, claims: new Map(groups.map(stopped)), ...(suspension && { suspension }) }
      const heard = { from: beta, gen: 3, boot: start, seq, atMs: nowMs, link: 'eth0' as LinkName, report }
      post({
        type: 'heard',
        heard: {
          ...heard,
          echoedSentAtMs: nowMs - echoMs,
          managerAgeMs: 0,
          saidAtMs: nowMs,
          deadtimeMs: 0,
          keepaliveMs: 0,
          realtime: true,
        },
      })
      post({ type: 'readMark', atMs: nowMs, lateMs: 0 })
    },
  }
  post({ type: 'tick' })
  return self
}

const suspensionOf = (counter: number, disarmedEndMs: number, more: Partial<Suspension> = {}): Suspension => ({
  epoch: { counter, minter: beta },
  disarmedEndMs,
  maintainedEndMs: 0,
  groups: [],
  ...more,
})

describe('the end of a suspension that a peer reports', () => {
  test('counts from the last heartbeat that the peer had received, so it is never later than on the peer', () => {
    const one = node()
    one.hear({ suspension: suspensionOf(1, 60_000), echoMs: 700 })
    expect(one.cluster().suspension).toMatchObject({ disarmedEndMs: one.nowMs() - 700 + 60_000 })
    expect(one.cluster().standing.disarmed).toBe(true)
  })

  test('is ignored if the epoch is the same, because other nodes may rely on the known end', () => {
    const one = node()
    one.hear({ suspension: suspensionOf(1, 60_000), echoMs: 700 })
    const endMs = one.cluster().suspension!.disarmedEndMs
    one.hear({ suspension: suspensionOf(1, 70_000) })
    expect(one.cluster().suspension!.disarmedEndMs).toBe(endMs)
    one.hear({ suspension: suspensionOf(1, 20_000) })
    expect(one.cluster().suspension!.disarmedEndMs).toBe(endMs)
  })

  test('is ignored if the epoch is older, or if the age of the report is unknown', () => {
    const one = node()
    one.hear({ suspension: suspensionOf(3, 60_000) })
    const { epoch, disarmedEndMs } = one.cluster().suspension!
    one.hear({ suspension: suspensionOf(2, 10_000) })
    expect(one.cluster().suspension).toMatchObject({ epoch, disarmedEndMs })
    const other = node()
    other.hear({ suspension: suspensionOf(1, 60_000), echoMs: 5_000 }) // this echoes the previous manager
    expect(other.cluster().suspension).toBeUndefined()
  })
})

describe('a node without contact', () => {
  test('tells the watchdog when another node may take over, as long as that node may be alive', () => {
    const one = node({}, { pings: ['router'] })
    const pingedAtMs = one.nowMs()
    one.post({ type: 'ping', name: 'router', atMs: pingedAtMs })
    one.hear()
    expect([one.cluster().standing.isolated, takenAtMs(one.cluster())]).toEqual([false, undefined])
    one.wait(4_000)
    // A deadtime after the newest heartbeat that the other node has counted.
    expect([one.cluster().standing.isolated, takenAtMs(one.cluster())]).toEqual(['alone', pingedAtMs + 10_990])
    one.wait(6_000)
    expect([one.cluster().standing.isolated, takenAtMs(one.cluster())]).toEqual(['alone', undefined])
  })

  test('with three nodes, the watchdog knows its limit before the contact is lost, and also when all others seem dead', () => {
    const one = node({}, { nodes: [alpha, beta, 'gamma' as typeof beta] })
    one.hear()
    const limit = { takenAtMs: one.nowMs() - 10 + 10_000, supportMs: 10_000 }
    expect(holdLimit(one.cluster())).toEqual(limit)
    one.wait(200_000)
    expect(holdLimit(one.cluster())).toEqual(limit)
  })

  test('keeps its groups until a deadtime and a lease before the earliest pledged end', () => {
    const one = node()
    one.hear()
    one.order({ verb: 'disarm', forMs: 60_000 })
    const endMs = one.nowMs() + 60_000
    expect(mayHoldOnUntilMs(one.cluster())).toBe(Number.NEGATIVE_INFINITY) // beta has not confirmed
    one.hear({ suspension: { ...one.cluster().suspension!, disarmedEndMs: 57_000 } })
    // The earlier end counts. For beta that is 57 s after the echoed heartbeat, which was sent 10 ms ago.
    expect(mayHoldOnUntilMs(one.cluster())).toBe(one.nowMs() - 10 + 57_000 - addressReleaseMs)
    expect(one.cluster().suspension!.disarmedEndMs).toBe(endMs)
  })

  test('renews its leases without echoes, but only for the usual time', () => {
    const one = node()
    one.order({ verb: 'disarm', forMs: 600_000 })
    one.hear({ suspension: { ...one.cluster().suspension!, disarmedEndMs: 599_000 } })
    one.wait(5_000)
    expect(heldUntilMs(one.cluster()) - one.nowMs()).toBe(10_000 - 1_000 - 2_225)
  })

  test('cannot rely on a restarted peer until that has confirmed the suspension again', () => {
    const one = node()
    one.order({ verb: 'disarm', forMs: 60_000 })
    one.hear({ suspension: { ...one.cluster().suspension!, disarmedEndMs: 59_000 } })
    expect(unconfirmed(one.cluster())).toEqual([])
    one.hear({ boot: 'c' })
    expect(unconfirmed(one.cluster())).toEqual([beta])
    expect(mayHoldOnUntilMs(one.cluster())).toBe(Number.NEGATIVE_INFINITY)
    one.hear({ boot: 'c', suspension: { ...one.cluster().suspension!, disarmedEndMs: 56_000 } })
    expect(mayHoldOnUntilMs(one.cluster())).toBeGreaterThan(one.nowMs())
  })

  test('still relies on the pledge after another order, but not after `arm`', () => {
    const one = node()
    one.order({ verb: 'disarm', forMs: 60_000 })
    one.hear({ suspension: { ...one.cluster().suspension!, disarmedEndMs: 59_000 } })
    const untilMs = mayHoldOnUntilMs(one.cluster())
    one.order({ verb: 'maintenance-on', forMs: 60_000 })
    expect(mayHoldOnUntilMs(one.cluster())).toBe(untilMs)
    one.order({ verb: 'arm' })
    expect(mayHoldOnUntilMs(one.cluster())).toBeLessThan(one.nowMs())
  })
})

describe('a take-over', () => {
  test('waits for the end of the suspension, or until the peer has confirmed an earlier end', () => {
    const one = node()
    one.hear()
    const peer = () => one.cluster().members.peers.get(beta)!
    one.order({ verb: 'disarm', forMs: 60_000 })
    expect(isProtected(one.cluster(), peer())).toBe(true)
    one.order({ verb: 'arm' })
    expect(one.cluster().standing.disarmed).toBe(false)
    expect(isProtected(one.cluster(), peer())).toBe(true)
    one.hear({ suspension: { ...one.cluster().suspension!, disarmedEndMs: 0 } })
    expect(isProtected(one.cluster(), peer())).toBe(false)
    one.hear({ boot: 'c' })
    expect(isProtected(one.cluster(), peer())).toBe(true)
    one.wait(60_000)
    expect(isProtected(one.cluster(), peer())).toBe(false)
  })

  test('is allowed at once if an operator confirms that the silent node is off', () => {
    const one = node()
    one.hear()
    one.order({ verb: 'disarm', forMs: 60_000 })
    one.order({ verb: 'arm', accept: 'two-holders' })
    expect(isProtected(one.cluster(), one.cluster().members.peers.get(beta)!)).toBe(false)
  })

  test('is still suspended after a restart of this node', () => {
    const suspension = { ...suspensionOf(1, 130_000), boundEndMs: 0, peerPledges: [] }
    const one = node({ suspension })
    expect(one.cluster().standing.disarmed).toBe(true)
    one.wait(25_000) // initdead is over
    expect(one.cluster().standing.silences.get(beta)).toBe('disarmed')
    one.wait(10_000)
    expect(one.cluster().standing.silences.get(beta)).toBe('free')
  })
})

describe('beside a release with one end for all groups', () => {
  const minuteMs = 60_000
  const plain = (counter: number, minutes: number, its: readonly GroupName[], minter = beta): Suspension => ({
    epoch: { counter, minter },
    disarmedEndMs: 0,
    maintainedEndMs: minutes * minuteMs,
    groups: its,
  })
  function withDb() {
    const one = node()
    one.order({ verb: 'maintenance-on', group: db, forMs: 120 * minuteMs })
    one.hear({ suspension: one.confirmation(false) })
    return one
  }

  test('a short order there for web leaves the end of db, and is answered with a new epoch', () => {
    const one = withDb()
    one.hear({ suspension: plain(2, 5, [db, web]) })
    expect(one.minutes()).toEqual({ db: 120, web: 5 })
    expect(one.confirmation(false)).toMatchObject({ epoch: { counter: 3, minter: alpha }, groups: [db, web] })
    expect(one.confirmation(false).maintainedEndMs).toBeGreaterThan(119 * minuteMs)
  })

  test.each([
    ['shortens the only group', plain(2, 5, [db]), { db: 5 }],
    ['ends a maintenance', plain(2, 0, []), {}],
    ['at the same time cancels nothing', plain(1, 5, [web]), { db: 120, web: 5 }],
    ['at the same time is not lost to a higher name', plain(1, 5, [web], 'aaa' as typeof beta), { db: 120, web: 5 }],
  ])('an order there %s', (_, suspension, minutes) => {
    const one = withDb()
    one.hear({ suspension })
    expect(one.minutes()).toEqual(minutes)
  })

  test.each([
    [false, true],
    [true, false],
  ])('at the earlier end, a silent peer that has the details (%s) is protected (%s)', (hasDetails, is) => {
    const one = node()
    one.order({ verb: 'maintenance-on', group: web, forMs: minuteMs })
    one.order({ verb: 'maintenance-on', group: db, forMs: 120 * minuteMs })
    one.hear({ suspension: one.confirmation(hasDetails) })
    one.wait(minuteMs)
    expect([...one.cluster().standing.maintained]).toEqual([db])
    expect(isProtected(one.cluster(), one.cluster().members.peers.get(beta)!)).toBe(is)
  })

  test('an ended disarm that its old clock has revived is ended again, and until then no take-over is promised', () => {
    const one = node()
    one.order({ verb: 'disarm', forMs: minuteMs })
    const revived = one.confirmation(false)
    one.wait(2 * minuteMs)
    const fences = { works: () => undefined, tookMs: () => undefined }
    const outlook = () => outlookOf(one.cluster(), groups[0]!, alpha, beta, fences)
    one.hear({ suspension: revived, boot: 'c' })
    expect(one.cluster().suspension).toMatchObject({ epoch: { counter: 2 }, disarmedEndMs: 0 })
    expect(outlook().why).toBe('beta is still bound by "tandem disarm" or "tandem maintenance"')
    one.hear({ suspension: one.confirmation(false), boot: 'c' })
    expect(outlook().afterS).toBe(10)
  })
})

describe('a node that has booted', () => {
  test.each([
    ['behind', 3_600_000, false, 0, {}],
    ['ahead', 0, false, 600_000, { db: 10 }],
    ['behind, and its peer has booted too', 3_600_000, true, 0, {}],
    ['right, and that of its peer is behind', 0, true, 600_000, {}],
  ])('with a clock that is %s', (_, ownMs, isGuess, leftMs, minutes) => {
    const first = node()
    first.order({ verb: 'maintenance-on', group: db, forMs: 60_000 })
    const ordered = first.cluster().suspension!
    const one = node({ suspension: { ...withEnds(ordered, () => ownMs), isGuess: true } })
    one.hear({ suspension: { ...withEnds(sharedPart(ordered), () => leftMs), isGuess } })
    expect(one.minutes()).toEqual(minutes)
  })
})

describe('maintenance', () => {
  test('extends only the leases of its own groups', () => {
    const one = node()
    one.order({ verb: 'maintenance-on', group: web, forMs: 60_000 })
    const groupsNow = one.cluster().suspension!.groups
    expect(groupsNow).toEqual([web])
    one.hear({ suspension: one.confirmation() })
    expect(mayKeepUntilMs(one.cluster(), web)).toBeGreaterThan(one.nowMs())
    expect(mayKeepUntilMs(one.cluster(), db)).toBeLessThan(one.nowMs())
    expect(heldLonger(one.cluster())).toBeUndefined() // while beta is heard, the usual leases are long enough
    // A one-way cut: beta still sends heartbeats, but its echoes get older.
    for (let times = 1; times <= 8; times++)
      one.hear({
        suspension: { ...one.cluster().suspension!, maintainedEndMs: 59_000 - 1_000 * times },
        echoMs: 10 + 1_000 * times,
      })
    expect(heldUntilMs(one.cluster()) - one.nowMs()).toBeLessThan(1_000)
    expect(heldLonger(one.cluster())).toEqual({ untilMs: one.nowMs() + 10_000 - 1_000 - 2_225, groups: [web] })
  })

  test('of one group ends without shortening the lease of another', () => {
    const one = node()
    one.order({ verb: 'maintenance-on', group: db, forMs: 600_000 })
    one.order({ verb: 'maintenance-on', group: web, forMs: 25_000 })
    // A one-way cut: beta still sends heartbeats, but its echoes get older.
    for (let times = 0; times <= 8; times++) one.hear({ suspension: one.confirmation(), echoMs: 10 + 1_000 * times })
    expect(heldLonger(one.cluster())).toEqual({ untilMs: one.nowMs() + 10_000 - 1_000 - 2_225, groups: [db] })
  })

  test('ends on an isolated node, unless all nodes have confirmed it', () => {
    const one = node()
    one.hear()
    one.order({ verb: 'maintenance-on', group: web, forMs: 60_000 })
    const cutOff = (): Cluster => {
      const c = one.cluster()
      return { ...c, standing: { ...c.standing, isolated: 'alone' } }
    }
    expect([isInMaintenance(one.cluster(), web), isInMaintenance(one.cluster(), db)]).toEqual([true, false])
    expect(isInMaintenance(cutOff(), web)).toBe(false)
    one.hear({ suspension: { ...one.cluster().suspension!, maintainedEndMs: 59_000 } })
    expect(isInMaintenance(cutOff(), web)).toBe(true)
  })

  test('restores an address only if its lease has ended', () => {
    const one = node()
    one.post({ type: 'done', job: 1, outcome: { ok: true, statuses: ['running'] } })
    one.post({ type: 'done', job: 2, outcome: { ok: true, statuses: ['running'] } })
    one.hear()
    const hold = () => one.effects.findLast(effect => effect.type === 'hold')
    one.hear()
    expect(hold()).toMatchObject({ restore: [web, db], untouched: [] })
    one.order({ verb: 'maintenance-on', group: web, forMs: 60_000 })
    one.hear()
    expect(hold()).toMatchObject({ restore: [web, db], untouched: [web] })
  })
})
