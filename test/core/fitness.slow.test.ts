/** For each combination of faults on beta and gamma, all who ask about a node must agree: the move, status, explain and the orders. */

import { describe, expect, onTestFinished, test } from 'vitest'
import { fitnessFlags, type NodeId } from '../../src/common/types.ts'
import type { Event, Order } from '../../src/core/events.ts'
import { isHard, type Unfitness, unfit } from '../../src/core/fitness.ts'
import { reasonsAgainst } from '../../src/core/hosting.ts'
import { release06 } from '../../src/core/releases.ts'
import { groupState, withGroup } from '../../src/core/state.ts'
import { groupStatus } from '../../src/views/groupStatus.ts'
import { isLong } from '../size.ts'
import { alpha, beta } from './config.ts'
import { crash, gamma, line, nodes, pass, post, startedTrio, type Trio, web } from './threeCores.ts'

type Befall = (trio: Trio, node: NodeId) => Trio

const by =
  (event: Event): Befall =>
  (trio, node) =>
    post(trio, node, event)

const withFacts =
  (facts: Parameters<typeof withGroup>[2]): Befall =>
  (trio, node) => {
    const before = trio.cores[node]!
    const changed = { ...withGroup(before, web, facts), lastReport: undefined }
    return post({ ...trio, cores: { ...trio.cores, [node]: changed } }, node, { type: 'tick' })
  }

/** How a node gets each fault, by the name of its row. A flag of `fitnessFlags` needs no entry. */
const faults: Record<string, Befall> = {
  ...Object.fromEntries(fitnessFlags.map(type => [type, by({ type, group: web, is: true })])),
  noVerdict: withFacts({ verdict: undefined }),
  sick: by({ type: 'health', group: web, why: 'healthy::web: refused' }),
  noCarrier: by({ type: 'carrier', device: 'eth0', up: false, groups: [web] }),
  unableToServe: withFacts({ inability: { cause: 'ignores', untilMs: 1e9, moves: 1, lapsesMs: [] } }),
  noReadinessCheck: withFacts({ lacksReadinessCheck: true }),
  lowDisk: by({ type: 'flags', flags: ['lowDisk'] }),
}
const rowOf = (fault: string): Unfitness => unfit[fault as keyof typeof unfit]

/** What a user expects, apart from the table: a node with only these faults serves as well as any. */
const harmless = ['lowDisk', 'noReadinessCheck', 'lacksParts']
const serves = (has: readonly string[]) => has.every(fault => harmless.includes(fault))

const subsets = ([first, ...rest]: readonly string[]): string[][] =>
  first === undefined ? [[]] : subsets(rest).flatMap(some => [some, [first, ...some]])

/** The short form gives a node at most two faults. A node with a hard one is no candidate at all; stories show that. */
const combinations = subsets(Object.keys(faults).filter(fault => !isHard(rowOf(fault)))).filter(
  has => !(has.includes('sick') && has.includes('noVerdict')) && (isLong || has.length <= 2),
)

const well = [beta, gamma].reduce(
  (trio, node) => post(trio, node, { type: 'health', group: web, why: undefined }),
  startedTrio(),
)

function withFaults(has: Record<string, readonly string[]>, from = well): Trio {
  let trio = from
  for (const node of [beta, gamma]) for (const fault of has[node] ?? []) trio = faults[fault]!(trio, node)
  return pass(trio, 2)
}

const statusOn = ({ cores, nowMs }: Trio, node: NodeId) =>
  groupStatus(cores[node]!, line, {
    nowMs,
    leaseS: () => undefined,
    sinceMs: () => undefined,
    formerOwner: () => undefined,
  })

/** The moves that the nodes decide themselves. */
const movesIn = ({ effects }: Trio) =>
  effects.flatMap(one => (one.type === 'note' && one.note.code === 'assigned' && one.note.mintedHere ? one.note : []))

const takeOvers = (trio: Trio) => movesIn(pass(crash(trio, alpha), 6)).filter(({ now }) => now.because === 'owner-dead')

function answerTo(trio: Trio, order: Order) {
  const after = post(trio, alpha, { type: 'order', id: 1, order })
  const { answer } = after.effects.find(one => one.type === 'answer')!
  return { why: answer.ok ? undefined : answer.why, owner: groupState(after.cores[alpha]!, web).assignment.owner }
}

/** Calls the check for each pair of combinations, and returns the first complaints. */
function complaints(check: (trio: Trio, has: Record<string, string[]>) => string | undefined | false): string[] {
  const found: string[] = []
  for (const onBeta of combinations)
    for (const onGamma of combinations) {
      const has = { beta: onBeta, gamma: onGamma }
      const why = check(withFaults(has), has)
      if (why && found.push(`beta [${onBeta}], gamma [${onGamma}]: ${why}`) === 3) return found
    }
  return found
}

const names = (text: string | undefined, node: NodeId, has: readonly string[]): boolean =>
  text?.includes(node) === true && has.some(fault => text.includes(rowOf(fault).says))

const otherThan = (node: NodeId) => (node === beta ? gamma : beta)

describe('on three nodes with each combination of faults', () => {
  test('explain names a fault of the node that was passed over, or a true order', () => {
    const found = complaints((trio, has) => {
      const moves = takeOvers(trio)
      if (moves.length !== 1) return `${moves.length} nodes take over`
      const other = otherThan(moves[0]!.now.owner)
      const { why } = moves[0]!.decision.rejected.find(({ node }) => node === other)!
      const isTrue = why.includes('comes after beta in haresources') ? other === gamma : names(why, other, has[other]!)
      return !isTrue && why
    })
    expect(found).toEqual([])
  })

  test('the group goes to a node that serves if there is one, and the status of each node promises just that', () => {
    const found = complaints((trio, has) => {
      const taker = takeOvers(trio)[0]!.now.owner
      if (!serves(has[taker]!) && serves(has[otherThan(taker)]!)) return `goes to ${taker}`
      const isTrue = (node: NodeId): boolean => {
        const takeover = statusOn(trio, node).takeover!
        if (serves(has[taker]!)) return takeover.promised && takeover.node === taker
        return !takeover.promised && names(takeover.why, taker, has[taker]!)
      }
      const wrong = nodes.find(node => !isTrue(node))
      return wrong && `goes to ${taker}, but ${wrong} says: ${statusOn(trio, wrong).ifDies}`
    })
    expect(found).toEqual([])
  })

  test('an order goes where a take-over would, and is refused only for a fault that status knows', () => {
    const found = complaints((trio, has) => {
      const taker = takeOvers(trio)[0]!.now.owner
      const moveTo = (to: NodeId) => answerTo(trio, { verb: 'move', group: web, to })
      for (const order of [{ verb: 'standby' }, { verb: 'give-away', scope: 'all' }] as const) {
        const { why, owner } = answerTo(trio, order)
        if (why !== moveTo(taker).why) return `${order.verb} and the move to ${taker} differ: ${why}`
        if (why === undefined && owner !== taker) return `${order.verb} goes to ${owner}`
      }
      for (const node of [beta, gamma]) {
        const { why } = moveTo(node)
        if (why !== undefined && !names(why, node, has[node]!)) return why
        const takeover = statusOn(trio, alpha).takeover!
        // A take-over tries a node that lacks parts, but an order would give up a whole service for that.
        const isPromised = statusOn(trio, alpha).couldStartOn.includes(node) && !has[node]!.includes('lacksParts')
        if (why !== undefined && isPromised && !why.endsWith('try again in a few seconds')) return why
        if (
          why === undefined &&
          node === taker &&
          !takeover.promised &&
          statusOn(trio, alpha).ifDies.includes('would NOT')
        )
          return `the move to ${node} is accepted, but: ${statusOn(trio, alpha).ifDies}`
      }
      return undefined
    })
    expect(found).toEqual([])
  })
})

describe('the table', () => {
  const soft = Object.entries(unfit).filter(([, row]) => !isHard(row))

  test.each(Object.keys(faults))('has a row for the fault %s, which the other nodes see', fault => {
    expect(rowOf(fault), `give src/core/fitness.ts a row with the name ${fault}`).toBeDefined()
    const c = withFaults({ beta: [fault] }).cores[gamma]!
    expect(reasonsAgainst(c, line, beta, rowOf(fault).forbids[0]!)).toContain(rowOf(fault))
  })

  test('has no row for a promise or a rank that the combinations leave out', () => {
    const untried = soft.filter(([name, row]) => (row.rank || row.forbids.includes('promise')) && !(name in faults))
    // The first needs a manager that hangs, and the second is like lowDisk.
    expect(
      untried.map(([name]) => name),
      'add the flag to fitnessFlags, or the row to faults in this file',
    ).toEqual(['oldVerdict', 'lowMemory'])
  })
})

describe('all nodes must rank alike, or each may leave a group to the other', () => {
  test('so these ranks stay, and a new one names its release in rankNeeds', () => {
    const ranks = Object.entries(unfit).flatMap(([name, { rank, rankNeeds }]) =>
      rank && !rankNeeds ? `${rank} ${name}` : [],
    )
    expect(ranks.sort()).toEqual([
      '1 lowDisk',
      '1 lowMemory',
      '2 noVerdict',
      '3 noCarrier',
      '3 unableToServe',
      '4 unready',
      '5 sick',
      '6 outdated',
    ])
  })

  test('so a node reports each release that a rank needs', () => {
    const later = Object.values(unfit).filter(({ rankNeeds = 0 }) => rankNeeds > well.cores[beta]!.lastReport!.release!)
    expect(later, 'raise ownRelease in src/common/release.ts').toEqual([])
  })

  test('so a rank counts only while the nodes have the release that it needs', () => {
    const takerWith = (release: number | undefined) =>
      takeOvers({ ...withFaults({ beta: ['outdated'] }), onWire: report => ({ ...report, release }) }).map(
        ({ now }) => now.owner,
      )
    Object.assign(unfit.outdated, { rankNeeds: release06 })
    onTestFinished(() => void Object.assign(unfit.outdated, { rankNeeds: undefined }))
    expect([takerWith(release06), takerWith(undefined)]).toEqual([[gamma], [beta]])
  })
})
