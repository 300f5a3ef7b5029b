/** Describes suspensions of fail-over (`tandem disarm`, `tandem maintenance`) in the status and in command output. Pure. */

import { type Advised, advise, adviseIn, toType, typed } from '../common/advice.ts'
import { shellWord } from '../common/shellWord.ts'
import { disarmOf, lastOf, maintenancesOf } from '../common/suspension.ts'
import type { GroupName, NodeId, SuspendingOrder } from '../common/types.ts'
import { listedAre } from '../common/words.ts'
import type { SuspensionOrder } from '../core/events.ts'
import type { Cluster } from '../core/state.ts'
import { unconfirmed } from '../core/suspension.ts'
import { disarmText, maintenanceText } from '../core/suspensionOrders.ts'
import type { Finding, SuspendedStatus, SuspensionStatus } from '../protocol/status.ts'

/** What `tandem disarm` and `tandem maintenance` have suspended; undefined if nothing is. */
export function suspendedStatus(c: Cluster, nowMs: number, time: Date): SuspendedStatus | undefined {
  const { suspension, standing } = c
  if (suspension === undefined || (!standing.disarmed && standing.maintained.size === 0)) return undefined
  const statusUntil = ({ epoch, endMs, why: reason }: SuspendingOrder): SuspensionStatus => ({
    until: new Date(time.getTime() + endMs - nowMs).toISOString(),
    remainingS: Math.max(0, Math.round((endMs - nowMs) / 1000)),
    by: epoch.minter,
    ...(reason === undefined ? {} : { reason }),
  })
  const orders = maintenancesOf(suspension, c.members.readMarkAtMs)
  const last = lastOf(orders)
  const each = orders.map(order => ({ ...statusUntil(order), groups: order.groups }))
  return {
    ...(standing.disarmed ? { disarmed: statusUntil(disarmOf(suspension)!) } : {}),
    ...(last && { maintenance: { ...statusUntil(last), groups: [...standing.maintained], orders: each } }),
    unconfirmed: unconfirmed(c),
  }
}

export function suspensionProblems(c: Cluster): readonly Finding[] {
  const { disarmed, maintained } = c.standing
  const problem = (code: Finding['code'], text: string, advice: Advised): Finding => ({
    level: 'error',
    code,
    text,
    ...advice,
  })
  const open = disarmed || maintained.size > 0 ? unconfirmed(c) : []
  return [
    ...(disarmed
      ? [
          {
            ...problem('DISARMED', disarmedMeaning(c), advise(toType('to allow fail-over again', 'tandem arm'))),
            // Only the node where an order was typed knows its reason.
            about: disarmOf(c.suspension!)!.epoch.minter,
            summary: 'fail-over is disarmed',
          },
        ]
      : []),
    ...maintenancesOf(c.suspension, c.members.readMarkAtMs).map(({ groups, epoch }) => ({
      ...problem(
        'MAINTENANCE',
        maintenanceMeaning(c, groups),
        advise(...maintenanceCommands(c, 'off', groups).map(command => toType('to end the maintenance', command))),
      ),
      about: epoch.minter,
      subject: groups.join(),
      summary: `${groups.length > 4 ? `${groups.length} groups are` : listedAre(groups)} in maintenance`,
    })),
    ...(open.length === 0
      ? []
      : [
          problem(
            'UNCONFIRMED',
            unconfirmedText(c),
            adviseIn`check those nodes; or, to cancel the order, type "${typed('tandem arm')}" or "${typed('tandem maintenance off')}"`,
          ),
        ]),
  ]
}

export const disarmedMeaning = (c: Cluster): string =>
  `fail-over ${disarmText(c)}: no node takes over from a silent one`

export const maintenanceMeaning = (c: Cluster, groups: readonly GroupName[]): string =>
  `${maintenanceText(c, groups)}: Tandem does not start, stop or move ${groups.length > 1 ? 'them' : 'it'}`

/** The commands that change the maintenance of these groups, and of no other. */
export function maintenanceCommands(c: Cluster, verb: 'on' | 'off', groups: readonly GroupName[]): readonly string[] {
  const concerned = verb === 'on' ? c.groups.size : c.standing.maintained.size
  const names = groups.length === concerned ? [''] : groups.map(group => ` ${shellWord(group)}`)
  return names.map(name => `tandem maintenance ${verb}${name}${verb === 'on' ? ' --for 1h' : ''}`)
}

/** A message that names the nodes that have not confirmed saving the last `tandem disarm` or `tandem maintenance`. */
function unconfirmedText(c: Cluster): string {
  const open = unconfirmed(c).map(node => `${node} (${conditionOf(c, node)})`)
  return `the last order "tandem disarm" or "tandem maintenance" is not confirmed by ${open.join(', ')}. Such a node might still take over groups. So despite the order, a node that is cut off from the others still stops its groups`
}

function conditionOf(c: Cluster, node: NodeId): string {
  const peer = c.members.peers.get(node)
  if (peer === undefined)
    return c.disk.writable ? 'this node, not saved on disk yet' : 'this node, its state folder cannot be written'
  if (peer.left) return 'shut down'
  if (peer.health === 'dead' || peer.health === 'unseen') return peer.health === 'dead' ? 'dead' : 'not heard yet'
  if (peer.report === undefined) return 'its ha.cf lists other nodes'
  return peer.report.unwritable ? 'cannot write its state folder' : 'has not answered yet'
}

/**
 * The reachable nodes that have not yet confirmed saving the last suspension of fail-over, or its end. Commands such as `tandem
 * disarm` wait for these nodes.
 */
export const unconfirmedReachable = (c: Cluster): readonly NodeId[] =>
  unconfirmed(c).filter(node => {
    const health = c.members.peers.get(node)?.health
    return health === undefined || health === 'up' || health === 'late'
  })

/** The result of `tandem disarm`, `tandem arm` and `tandem maintenance`, for the operator. */
export function suspensionSummary(c: Cluster, order: SuspensionOrder): string {
  const isConfirmed = unconfirmed(c).length === 0
  const suspends = order.verb === 'disarm' || order.verb === 'maintenance-on'
  return [...presentLines(c, order), ...(isConfirmed ? [] : [suspends ? unconfirmedText(c) : uninformedText(c)])].join(
    '\n',
  )
}

function presentLines(c: Cluster, { verb }: SuspensionOrder): readonly string[] {
  const { disarmed, maintained } = c.standing
  if (verb === 'disarm' || verb === 'arm') return [disarmed ? `fail-over ${disarmText(c)}` : 'fail-over is armed']
  return [maintained.size === 0 ? 'no group is in maintenance' : maintenanceText(c)]
}

/**
 * The message after `tandem arm` or `tandem maintenance off` if some nodes have not received that order. Such a node believes that
 * fail-over is still suspended, so it might keep its groups running until the planned end of the suspension.
 */
function uninformedText(c: Cluster): string {
  const leftMs = (c.suspension?.boundEndMs ?? 0) - c.members.readMarkAtMs
  const nodes = unconfirmed(c).join(', ')
  return leftMs <= 0
    ? `${nodes} has not received this change yet; the next heartbeat brings it`
    : `${nodes} has not received this change yet, and might keep running its groups until the planned end of disarm or maintenance: until then, no node takes them over. If you have made sure that ${nodes} is off, type: tandem arm --accept-two-holders --reason WHY`
}

/** For `--dry-run`: sentences that say how an order would begin or end a `tandem disarm` or a `tandem maintenance`. */
export function suspensionChanges(before: Cluster, after: Cluster): readonly string[] {
  if (before.suspension === after.suspension) return []
  const [was, now] = [before.standing, after.standing]
  const ended = [...was.maintained].filter(group => !now.maintained.has(group))
  const peers = [...after.members.peers.keys()].join(', ')
  const disarms = now.disarmed && before.suspension?.disarmedEndMs !== after.suspension?.disarmedEndMs
  const begun = maintenancesOf(after.suspension, 0).filter(({ epoch }) => epoch === after.suspension?.epoch)
  return [
    ...(disarms ? [disarmedMeaning(after)] : []),
    ...(was.disarmed && !now.disarmed ? ['fail-over is armed again'] : []),
    ...begun.map(({ groups }) => maintenanceMeaning(after, groups)),
    ...(ended.length > 0 ? [`${listedAre(ended)} no longer in maintenance`] : []),
    `the order takes full effect when these nodes have saved it too: ${peers}`,
  ]
}
