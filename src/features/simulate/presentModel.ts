/** The answer to the request `model`: the settings, the measured times and the present state, for the simulator. Pure. */

import type { FlaggedNodes, Model, PresentGroup, PresentState } from '../../common/model.ts'
import { type Claim, fitnessFlags, type Group, type NodeFlag, type NodeId } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { type Measurements, toModel } from '../../config/toModel.ts'
import { claimOf } from '../../core/claims.ts'
import { turnInForce } from '../../core/fenceTurn.ts'
import { countsAsNoData } from '../../core/newestData.ts'
import { isBehind } from '../../core/records.ts'
import { isUnprotectedOn } from '../../core/silence.ts'
import type { Cluster } from '../../core/state.ts'
import { flagsOf } from '../../core/takeover.ts'
import type { NodeStatus, Status } from '../../protocol/status.ts'
import { isHeard, isServing } from '../../views/groupStates.ts'

/** Reasons against a take-over that show that the silent node is alive. */
const signsOfLife: readonly (string | undefined)[] = ['answers', 'unproven']

export function presentModel(settings: Settings, c: Cluster, status: Status, measured: Measurements): Model {
  /** The states of the links to that node on one interface. */
  const statesOn = ({ links }: NodeStatus, device: string): readonly string[] =>
    links
      .filter(({ name }) => settings.links.some(link => link.name === name && link.device === device))
      .map(({ state }) => state)
  const isOnNetwork = (node: string, device: string): boolean | undefined => {
    const peer = status.nodes.find(({ name }) => name === node)
    const states = peer?.state === 'up' ? statesOn(peer, device) : []
    return states.length === 0 ? undefined : states.some(state => state !== 'unseen')
  }
  // The model has the same groups on all nodes. It must not foretell a take-over that one of them leaves to an operator.
  const groups = settings.groups.map(
    (group): Group =>
      group.homes.some(node => isUnprotectedOn(c, group, node)) ? { ...group, unprotected: true } : group,
  )
  const stated = toModel({ ...settings, groups }, { ...measured, isOnNetwork })
  const { fenceTurnMs: _, ...withUsualTurn } = stated
  const model: Model = turnInForce(c).why === undefined ? stated : withUsualTurn
  const names = (which: (node: NodeStatus) => boolean | undefined): string[] =>
    status.nodes.filter(which).map(({ name }) => name)
  const isAlive = ({ name }: NodeStatus): boolean => signsOfLife.includes(c.standing.silences.get(name as NodeId))
  const silentLinks = status.nodes.filter(isHeard).flatMap(peer =>
    model.networks.flatMap(({ name: network, nodes }) => {
      const states = nodes.includes(peer.name) ? statesOn(peer, network) : []
      return states.length > 0 && !states.includes('up') ? { node: peer.name, network } : []
    }),
  )
  const { disarmed } = status.suspended ?? {}
  const flagged = (flag: NodeFlag): string[] => names(node => isHeard(node) && flagsOf(c, node.name as NodeId)[flag])
  const rehearsed = {
    noTakeover: flagged('noTakeover'),
    takesOnlyAddresses: flagged('takesOnlyAddresses'),
    missesPeer: flagged('missesPeer'),
  }
  const isTroubled = !c.config.fencing && Object.values(rehearsed).some(({ length }) => length > 0)
  // This node cannot test its own power switch, but the other node of a pair tells whether it works.
  const isOwnFenceBroken = c.config.fencing && rehearsed.noTakeover.some(node => node !== status.node)
  const present: PresentState = {
    seenBy: status.node,
    dead: names(node => !isHeard(node) && node.death !== 'left' && !isAlive(node)),
    shutDown: names(node => node.death === 'left'),
    standby: names(node => node.standby),
    ...(status.nodes.some(isAlive) && { heartbeatsBlocked: true }),
    ...(isTroubled && { rehearsed }),
    ...(c.flags.has('takesOnlyAddresses') && { withoutAddress: names(({ here }) => !here) }),
    silentLinks,
    deadPings: (status.pings ?? []).filter(({ state }) => state !== 'up').map(({ name }) => name),
    brokenFences: names(
      node => (node.here && isOwnFenceBroken) || node.fence?.problems.some(({ level }) => level === 'error'),
    ),
    ...(disarmed && { disarmedMs: disarmed.remainingS * 1000 }),
    // The names come from the model, because it hides the passwords in them.
    groups: settings.groups.map((group, at) => ({ name: model.groups[at]!.name, ...stateOf(c, status, group) })),
  }
  return { ...model, present }
}

function stateOf(c: Cluster, { groups, suspended }: Status, group: Group): Omit<PresentGroup, 'name'> {
  const status = groups.find(({ name }) => name === group.name)!
  const maintenance = suspended?.maintenance?.orders?.find(order => order.groups.includes(group.name))
  const where = (holds: (claim: Claim) => boolean): readonly string[] =>
    group.homes.filter(node => {
      const claim = claimOf(c, group, node)
      return claim !== undefined && holds(claim)
    })
  const flagged = fitnessFlags.map(flag => [`${flag}On`, where(claim => claim[flag])])
  const sickOn = where(({ sick }) => sick)
  const isOnSilentNode = signsOfLife.includes(c.standing.silences.get(status.owner as NodeId))
  return {
    owner: status.owner,
    byOperator: status.by === 'operator',
    runs: isServing(status) || isOnSilentNode,
    halted: status.state === 'halted',
    ...(maintenance && { maintenanceMs: maintenance.remainingS * 1000 }),
    failedOn: status.failedOn,
    blockedOn: where(({ state }) => state === 'blocked'),
    ...(Object.fromEntries(flagged) as Required<FlaggedNodes>),
    outdatedOn: group.homes.filter(node => status.outdatedOn.includes(node) || isBehind(c, group, node)),
    noCarrierOn: where(({ noCarrier }) => noCarrier),
    ...(sickOn.length > 0 && { sickOn }),
    ...(group.noData && !countsAsNoData(c, group) && { mayHaveData: true }),
  }
}
