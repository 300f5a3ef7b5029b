/** `failed_stop fence`, with the real core on alpha. beta reports that it could not stop db. */
import { expect, test } from 'vitest'
import type { Report } from '../../../src/common/types.ts'
import type { ClusterConfig, Order } from '../../../src/core/events.ts'
import { type FailedStopOptions, watchFailedStops } from '../../../src/daemon/fencing/failedStops.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { beta, type Core, db, groups, newCore, web } from '../cores.ts'

interface Scene extends Partial<Pick<FailedStopOptions, 'lacking' | 'underWay'>> {
  readonly config?: Partial<ClusterConfig>
  readonly report?: Partial<Report>
  readonly problems?: FailedStopOptions['fencer']['problems']
  readonly before?: (core: Core) => void
}

function play({ config, report, before, problems = () => [], ...options }: Scene = {}) {
  const core = newCore([], { fencing: true, ...config })
  for (let round = 0; round < 2; round++) {
    core.obey()
    core.hear()
  }
  before?.(core)
  const orders: AbortSignal[] = []
  const look = watchFailedStops({
    fencer: { problems, switchOff: (_, cancel) => new Promise(() => orders.push(cancel!)) },
    lacking: () => undefined,
    underWay: () => undefined,
    noted() {},
    say() {},
    clock: { ...fakeClock(0), nowMs: core.nowMs },
    ...options,
  })
  /** Returns the number of orders so far. */
  function pass(seconds: number, act = () => core.hear({ db: { state: 'blocked' } }, report)): number {
    for (let second = 0; second < seconds; second++) {
      act()
      look(core.cluster())
    }
    return orders.length
  }
  return { core, orders, pass }
}

test('alpha gives the order after a deadtime, and again after 5 minutes', () => {
  const { pass } = play()
  expect([pass(10), pass(1), pass(299), pass(1)]).toEqual([0, 1, 1, 2])
})

test.each<[string, (core: Core) => void]>([
  ['beta is late', core => core.silence(1_000)],
  ['an operator has cleared the group', core => core.hear()],
])('the order is withdrawn when %s', (_, act) => {
  const { core, orders, pass } = play()
  pass(11)
  expect(orders[0]!.aborted).toBe(false)
  pass(7, () => act(core))
  expect(orders[0]!.aborted).toBe(true)
})

const withDisk = {
  ...groups[1]!,
  resources: [
    { name: 'r0', agent: 'drbddisk', args: [], address: false, facts: { holdsData: true, replicates: true } },
  ],
} as const
const after = (order: Order): Scene => ({ before: core => core.order(order) })
function failToStopWeb(core: Core): void {
  core.order({ verb: 'move', group: web, to: beta })
  for (let tries = 0; tries < 5 && core.cluster().groups.get(web)!.run.blocked === undefined; tries++)
    core.finish(web, { ok: false, why: 'busy' })
}

test.each<[string, Scene]>([
  ['fail-over is disarmed', after({ verb: 'disarm', forMs: 600_000 })],
  ['a group is in maintenance', after({ verb: 'maintenance-on', group: db, forMs: 600_000 })],
  ['an operator has stopped the group', after({ verb: 'stop', group: db })],
  ['alpha is in standby', after({ verb: 'standby' })],
  ['a stop has failed on alpha too', { before: failToStopWeb }],
  ['beta has another ha.cf', { report: { configDigest: 77 } }],
  ['the data on alpha are not current', { lacking: () => 'r0 is Inconsistent' }],
  ['the copy on alpha is outdated', { before: core => core.post({ type: 'outdated', group: db, is: true }) }],
  ['alpha has not checked its copy yet', { config: { groups: [groups[0]!, withDisk] } }],
  ['another group can run only on beta', { config: { groups: [{ ...groups[0]!, homes: [beta] }, groups[1]!] } }],
  ['a power switch is faulty', { problems: () => [{ level: 'error', code: 'FENCE', text: 'wrong plug' }] }],
  ['an operator proves fencing', { underWay: () => 'a proof' }],
])('beta stays on if %s', (_, scene) => expect(play(scene).pass(60)).toBe(0))
