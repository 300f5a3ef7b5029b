/** Puts the status together: from the state of the core, the facts of the parts around it, and the fields of the features. */

import { serviceAddresses } from '../agents/address/serviceAddress.ts'
import type { NodeId } from '../common/types.ts'
import { isForBoard } from '../config/fencePrograms.ts'
import { outlookOf } from '../core/takeover.ts'
import type { CheckStatus, Status } from '../protocol/status.ts'
import { nowMs } from '../system/clock.ts'
import { watchdogProblems } from './heartbeat/linkStatus.ts'
import { version } from './host/options.ts'
import { deviceFinder } from './network/interfaces.ts'
import type { NodeOptions, NodeParts } from './nodeParts.ts'
import type { CheckState } from './resources/checks.ts'
import { stepsAfter } from './resources/failureAdvice.ts'
import type { PeriodicChecks } from './resources/periodicChecks.ts'
import { cableProblems } from './status/cables.ts'
import { statusOf } from './status/status.ts'

/** @param unwritable the error of a test write to the state folder just now. */
export function nodeStatus(
  { settings, groupHistory, otherProblems, notInForce }: NodeOptions,
  { core, resources, heartbeat, network, fencer, fenceFacts, disk, hooks }: NodeParts,
  checks: PeriodicChecks,
  unwritable?: string,
): Status {
  const state = core.state()
  const isBoard = (node: NodeId): boolean =>
    settings.fences.get(node)?.some(way => way.every(({ program }) => isForBoard(program))) === true
  const results = checks.results()
  const status = statusOf(state, {
    version,
    clusterName: settings.clusterName,
    time: new Date(),
    nowMs: nowMs(),
    beat: heartbeat.status(),
    links: heartbeat.links,
    hearing: heartbeat.hearing(),
    closedLinks: heartbeat.closedLinks(),
    ears: heartbeat.listening(),
    troubles: heartbeat.troubles(),
    outside: network.troubles(),
    addressesOf: group => ({
      all: serviceAddresses(group),
      asked: network.client.asked(group.name),
      strangers: network.strangers(group.name),
      repair: resources.repairs.of(group.name),
    }),
    copies: resources.copies.status(),
    agentProblems: [...resources.copies.problems(), ...resources.troubles()],
    newCopyCommand: resources.newCopyCommand,
    lacking: core.lacking,
    outlook: (group, from, to) => outlookOf(state, group, from, to, { ...fenceFacts, isBoard }),
    rehearsed: network.verdict(),
    shortNames: settings.logging.shortNames,
    noteOf: resources.copies.noteOf,
    checksOf: group => results.filter(one => one.group === group).map(checkStatus),
    stepsAfter,
    leaseS: resources.leaseS,
    lowestLeaseS: resources.lowestLeaseS(),
    lockedKiB: resources.leases.lockedMemory()?.lockedKiB,
    sinceMs: groupHistory.sinceMs,
    formerOwner: groupHistory.formerOwner,
    takeovers: groupHistory.takeovers,
    standing: [
      ...watchdogProblems(settings, heartbeat.status()),
      ...cableProblems(settings, deviceFinder(), network.serviceInterfaces()),
      ...fencer.problems(),
      ...resources.missingAgents(),
      ...checks.problems(resources.copies.isTold),
      ...otherProblems(),
    ],
    told: checks.reports(),
    diskWhy: disk.lastError(),
    unwritable,
    notInForce: notInForce(),
  })
  const own: Status = { ...status, nodes: status.nodes.map(fencer.withTest) }
  return hooks.reduce((soFar, one) => one.status?.(soFar) ?? soFar, own)
}

const checkStatus = ({ resource, check, passes, why }: CheckState): CheckStatus => ({
  resource,
  check,
  ...(passes !== undefined && { passes }),
  ...(why !== undefined && { why }),
})
