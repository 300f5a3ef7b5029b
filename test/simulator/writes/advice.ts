/**
 * An operator who types what `tandem status` says about invalid copies, and the laws about that advice.
 *
 * - R4: the nodes never name different orders.
 * - R5: no order is needed if the other node had every write, and nothing but the restore has gone wrong.
 * - R6: a copy is replaced only if the other one has every confirmed write that it has, or the status says what is to be saved first.
 */
import type { NodeId } from '../../../src/common/types.ts'
import { act } from '../faults.ts'
import type { SimulatedWorld } from '../world.ts'
import { fullStatus } from './daemon.ts'
import { contains } from './ledger.ts'
import type { Replication } from './replication.ts'

const statusesOf = ({ copies }: Replication) =>
  copies.flatMap(({ host }) => (host.manager?.paused === false ? fullStatus(host) : []))

/** The orders that the nodes name for the group, in the words of `faults.ts`. */
function namedOrders(data: Replication): ReadonlySet<string> {
  const steps = statusesOf(data).flatMap(({ groups }) => {
    const group = groups.find(({ name }) => name === data.group.name)!
    return group.invalidOn === undefined ? [] : (group.commands ?? [])
  })
  const orders = steps.flatMap(({ command = '', on }) => {
    const [, words] = /^tandem (takeover all|move \S+ --to \S+) --accept-stale-disk/.exec(command) ?? []
    return words === undefined ? [] : `order ${on} ${words.replace('--to ', '')} stale-disk`
  })
  return new Set(orders)
}

const lastingMs = 10_000
const seen = new WeakMap<Replication, { readonly orders: string; readonly sinceMs: number; readonly actions: number }>()

/** An operator needs some seconds to read, so only advice that lasts counts. Returns true if a command was typed. */
function typeOrder(data: Replication): boolean {
  const { world } = data
  const [first, second] = namedOrders(data)
  const [orders, last] = [`${first} ${second}`, seen.get(data)]
  if (last?.orders !== orders || last.actions !== world.actions)
    seen.set(data, { orders, sinceMs: world.nowMs, actions: world.actions })
  if (first === undefined || world.nowMs - seen.get(data)!.sinceMs < lastingMs) return false
  if (second !== undefined) world.rules.violated('R4', `the status names "${first}" and "${second}"`)
  if (world.restores.needsNoOrder)
    world.rules.violated('R5', `the status names "${first}", although no write is missing`)
  world.rules.count('order after restore')
  return act(world, first)
}

function replaceCopy(data: Replication): boolean {
  const { world } = data
  const problems = statusesOf(data).flatMap(({ problems }) => problems.filter(({ code }) => code === 'INVALID-COPY'))
  for (const { commands = [], fix = '' } of problems) {
    const node = commands.find(({ command }) => command === `erase ${data.resource.name}`)?.on
    const copy = node === undefined ? undefined : data.copyOn(world.host(node as NodeId))
    if (copy === undefined || copy.isPrimary || copy.isEmpty || !copy.host.powered || !data.other(copy).isPrimary)
      continue
    const { history } = data.other(copy)
    const { branch } = world.restores.forkOf(data)
    const hasMore = !contains(history, data.ledger.owed) && !contains(history, copy.history)
    if (hasMore || (!contains(history, branch) && branch && !fix.includes('first save')))
      world.rules.violated('R6', `the status advises to erase writes of ${data.resource.name} that only ${node} has`)
    world.log(`${node} gets a new copy of ${data.resource.name}`)
    world.rules.count('new copy')
    data.rebuild(copy.host)
    return true
  }
  return false
}

/** Returns true if a command was typed. */
export const followAdvice = (world: SimulatedWorld): boolean =>
  world.data.map(data => data.isCounted && (replaceCopy(data) || typeOrder(data))).includes(true)
