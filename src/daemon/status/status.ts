/** Builds the answer of `tandem status` from the state of the core and other facts of the daemon. Pure. */

import { type DataReport, wholeProblem } from '../../agents/base/agent.ts'
import { advise } from '../../common/advice.ts'
import { exactSpan } from '../../common/duration.ts'
import { leaseKind, leaseMs, leaseSeconds } from '../../common/lease.ts'
import { fencedText, pushAdvice } from '../../common/reasons.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { type ShortNames, withShortNames } from '../../config/shortNames.ts'
import { deadtimeForDelay } from '../../config/timing.ts'
import { otherLines } from '../../core/changedFiles.ts'
import { turnInForce } from '../../core/fenceTurn.ts'
import { unfit } from '../../core/fitness.ts'
import { differing } from '../../core/learn.ts'
import { firstWaitText } from '../../core/loneStart.ts'
import { differsText } from '../../core/noteText.ts'
import { hasPledge } from '../../core/pledges.ts'
import { type Cluster, groupOf, groupState, isLongSilent } from '../../core/state.ts'
import { byQuorum } from '../../core/votes.ts'
import type { Hearing } from '../../membership/beatStats.ts'
import type { Peer } from '../../membership/membership.ts'
import type { Finding, GroupStatus, HearingStatus, LinkStatus, NodeStatus, Status } from '../../protocol/status.ts'
import { type AddressKnowledge, addressProblems, addressStatus, noFacts } from '../../views/addresses.ts'
import { oldFilesText, withVerdict } from '../../views/causes.ts'
import { copyProblems, type NewCopyCommand } from '../../views/copies.ts'
import { withRemark } from '../../views/fates.ts'
import { type GroupSurroundings, groupStatus, whyItWaits } from '../../views/groupStatus.ts'
import { restlessProblems } from '../../views/moveHistory.ts'
import { recordProblems } from '../../views/records.ts'
import { groupsSickOn, sickProblems } from '../../views/sickness.ts'
import { silenceProblems } from '../../views/silentAddresses.ts'
import { suspendedStatus, suspensionProblems } from '../../views/suspended.ts'
import type { ClosedLink, Listening } from '../heartbeat/linkStatus.ts'
import type { RehearsalFaults } from '../network/rehearse.ts'
import { hearingOf, noPeerHeard } from './hearing.ts'
import { cutWarningOf, rehearsalProblems } from './outlook.ts'
import { pingStatus, standingProblems } from './standing.ts'

/** The facts for `tandem status` that are not part of the state of the core. */
export interface StatusFacts extends GroupSurroundings {
  readonly version: string
  readonly shortNames?: ShortNames | undefined
  readonly clusterName: string
  readonly time: Date
  readonly beat: Status['beat']
  readonly links: (peer: NodeId) => readonly LinkStatus[]
  /** Which nodes the peers hear; undefined: the heartbeat process gave no answer. */
  readonly hearing: Hearing | undefined
  readonly closedLinks: readonly ClosedLink[]
  readonly ears: Listening
  /** Reports of heartbeats that arrive, but that this node refuses because of a mistake in a configuration file. */
  readonly troubles: readonly Finding[]
  /** Problems of the network that clients use, for example a ping that cannot be sent, or an interface without carrier. */
  readonly outside: readonly string[]
  /** What this node knows of the addresses of a group. */
  readonly addressesOf?: (group: Group) => AddressKnowledge
  /** What the last rehearsal of a take-over has found on this node. */
  readonly rehearsed?: RehearsalFaults | undefined
  readonly lowestLeaseS: number | undefined
  readonly lockedKiB?: number | undefined
  /** The fields that describe this node's copies of replicated devices. */
  readonly copies?: Partial<Status>
  readonly newCopyCommand?: NewCopyCommand
  readonly agentProblems?: readonly Finding[]
  /** Other problems, for example in the configuration files, or reasons why a group could not start here. Listed last. */
  readonly standing: readonly Finding[]
  /** Why the last write to the state folder failed. */
  readonly diskWhy: string | undefined
  /** The error of a test write to the state folder just now. The core itself notices the fault only when it next saves. */
  readonly unwritable?: string | undefined
  /** Why tandemd does not use the present configuration files; undefined: it uses them. */
  readonly notInForce?: Finding | undefined
  /** The last reports of resources with data of their own, such as a replicated database. The key is the name of the resource. */
  readonly told?: ReadonlyMap<string, DataReport & { readonly group: GroupName }>
}

export function statusOf(c: Cluster, around: StatusFacts): Status {
  const all = [selfStatus(c, around), ...[...c.members.peers.values()].map(peer => peerStatus(c, peer, around))]
  const nodes = all.map(node =>
    node.name === c.config.witness ? { ...node, witness: true as const } : withSickness(c, node),
  )
  nodes.sort((a, b) => (a.name < b.name ? -1 : 1))
  const facts = new Map(c.config.groups.map(group => [group.name, around.addressesOf?.(group) ?? noFacts]))
  const groups = c.config.groups.map(group => ({
    ...withNames(withCutWarning(c, group, withData(groupStatus(c, group, around), around)), around),
    ...addressStatus(c, group, facts.get(group.name)!),
  }))
  const silent = (group: GroupName): readonly string[] =>
    facts.get(group)!.asked.flatMap(({ address, finding }) => (finding === 'silent' ? address : []))
  const hearing = around.hearing && heard(c, around, around.hearing)
  const problems = [
    ...(around.notInForce ? [around.notInForce] : []),
    ...suspensionProblems(c),
    ...standingProblems(c, around.nowMs),
    ...silenceProblems(c, silent),
    ...c.config.groups.flatMap(group => addressProblems(c, group, facts.get(group.name)!)),
    ...liveProblems(c, around),
    ...recordProblems(c),
    ...copyProblems(c, around.newCopyCommand),
    ...sickProblems(c),
    ...restlessProblems(c, around.nowMs),
    ...cutProblems(hearing),
    ...rehearsalProblems(c, around.rehearsed),
    ...(around.agentProblems ?? []),
    ...dataProblems(c, around),
    ...around.standing,
  ].map(one => (around.shortNames ? { ...one, text: withShortNames(one.text, around.shortNames) } : one))
  const { keepaliveMs, warntimeMs, deadtimeMs, initdeadMs } = c.config.timing
  const s = (ms: number): number => ms / 1000
  const suspended = suspendedStatus(c, around.nowMs, around.time)
  const seen = {
    schema: 'tandem/status/v1' as const,
    version: around.version,
    cluster: around.clusterName,
    node: c.config.self,
    time: around.time.toISOString(),
    problems,
    timing: {
      keepaliveS: s(keepaliveMs),
      warntimeS: s(warntimeMs),
      deadtimeS: s(deadtimeMs),
      initdeadS: s(initdeadMs),
    },
    autoFailback: c.config.autoFailback,
    ...(c.config.fencing && !byQuorum(c) && { fenceTurn: fenceTurnOf(c) }),
    nodes,
    groups,
    ...(suspended && { suspended }),
    pings: pingStatus(c, around.nowMs),
    ...(hearing && { hearing }),
    ...around.copies,
    beat: around.beat,
    lease: {
      seconds: leaseSeconds(c.config.timing),
      kind: leaseKind(c.config.timing),
      ...(leaseKind(c.config.timing) === 'exact' && { exactMs: leaseMs(c.config.timing) }),
      ...(around.lowestLeaseS === undefined ? {} : { remainingS: around.lowestLeaseS }),
      ...(around.lockedKiB ? { lockedMiB: Math.ceil(around.lockedKiB / 1024) } : {}),
    },
  }
  const short = (text: string | undefined) =>
    text && around.shortNames ? withShortNames(text, around.shortNames) : text
  return withVerdict(seen, {
    wrongKey: c.outside.wrongKey,
    runOf(name) {
      const { failed, blocked } = groupState(c, name as GroupName).run
      return {
        failed: short(failed),
        blocked: short(blocked),
        waits: failed ? whyItWaits(c, groupOf(c, name as GroupName)) : '',
      }
    },
  })
}

function fenceTurnOf(c: Cluster): NonNullable<Status['fenceTurn']> {
  const { ms, statedMs, why } = turnInForce(c)
  return { seconds: ms / 1000, ...(statedMs && { statedS: statedMs / 1000 }), ...(why && { why }) }
}

function withSickness(c: Cluster, node: NodeStatus): NodeStatus {
  const sickFor = groupsSickOn(c, node.name as NodeId).map(({ name }) => name)
  return sickFor.length === 0 ? node : { ...node, sickFor }
}

function withNames(status: GroupStatus, { shortNames }: StatusFacts): GroupStatus {
  if (!shortNames || !status.line.some(resource => shortNames.has(resource))) return status
  const shortLine = status.line.map(resource => shortNames.get(resource) ?? resource)
  return { ...status, shortLine, ...(status.why !== undefined && { why: withShortNames(status.why, shortNames) }) }
}

function withCutWarning(c: Cluster, group: Group, status: GroupStatus): GroupStatus {
  const cutWarning = cutWarningOf(c, group, status.on)
  return cutWarning === undefined ? status : { ...status, cutWarning }
}

function withData(status: GroupStatus, { told = new Map() }: StatusFacts): GroupStatus {
  const own = [...told.values()].filter(({ group }) => group === status.name)
  if (own.length === 0) return status
  const late = own.flatMap(({ copiedLate }) => copiedLate ?? [])
  const losses = late.length === 0 ? [] : [`changes in ${listed(late)} of the last seconds may be lost`]
  const fates = status.on.length === 0 ? [] : [...own.flatMap(({ ifDies }) => ifDies ?? []), ...losses]
  const ofData = fates.map(text => `; data: ${text}`).join('')
  const waits = own.flatMap(one => one.waits ?? [])
  return { ...withRemark(status, ofData), data: own.flatMap(({ lines }) => lines), ...(waits.length > 0 && { waits }) }
}

const dataProblems = ({ config: { self } }: Cluster, { told = new Map() }: StatusFacts): Finding[] =>
  [...told].flatMap(([subject, { group, problems }]) =>
    problems
      .map(wholeProblem)
      .map((one: Finding) => ({ group, about: self, subject, ...one, text: `${subject}: ${one.text}` })),
  )

/** A new heartbeat process, or one with new links, has not had the time to hear anybody. */
const listenedMs = ({ nowMs, ears }: StatusFacts, sinceMs: number): number =>
  Math.min(nowMs - sinceMs, ears.forMs ?? Number.POSITIVE_INFINITY)

function heard({ config, members }: Cluster, around: StatusFacts, hearing: Hearing): HearingStatus {
  const { self, nodes, timing } = config
  return hearingOf({ self, nodes, timing, forMs: listenedMs(around, members.bornAtMs), hearing, ears: around.ears })
}

const cutProblems = (hearing: HearingStatus | undefined): readonly Finding[] =>
  (hearing?.cuts ?? []).map(({ kind, text, fix, commands }) => ({
    level: 'error',
    code: kind === 'one-way' ? 'ONE-WAY' : 'CUT',
    text,
    fix,
    ...(commands && { commands }),
  }))

function selfStatus(c: Cluster, around: StatusFacts): NodeStatus {
  const why = c.disk.writable
    ? c.config.oldFiles && oldFilesText
    : `the state folder cannot be written (${around.diskWhy ?? 'unknown'}): until that is repaired, this node takes over no groups from a node that may be alive`
  return {
    name: c.config.self,
    state: why ? 'sick' : 'up',
    here: true,
    ...(why && { why, fault: c.disk.writable ? 'old-files' : 'unwritable' }),
    standby: c.standby,
    leaving: c.leaving !== undefined,
    realtime: around.beat.realtime,
    links: [],
  }
}

function peerStatus(c: Cluster, peer: Peer, around: StatusFacts): NodeStatus {
  const trace = c.members.traces.get(peer.node)!
  const silentS = round((around.nowMs - trace.arrivedAtMs) / 1000)
  const { unwritable, oldFiles } = peer.report ?? {}
  const fault =
    peer.health === 'up' && (peer.unresponsive ? 'unresponsive' : unwritable ? 'unwritable' : oldFiles && 'old-files')
  const why = whyOf(c, peer, silentS)
  return {
    name: peer.node,
    state: fault ? 'sick' : peer.health,
    here: false,
    ...(why === undefined ? {} : { why }),
    ...(fault && { fault }),
    ...(peer.health === 'dead' && { death: deathOf(c, peer) }),
    ...(c.lost.has(peer.node) && { lost: true as const }),
    standby: peer.report?.standby ?? false,
    leaving: peer.health !== 'dead' && (peer.report?.leaving ?? false),
    ...(peer.gen > 0 ? { generation: peer.gen } : {}),
    silentS,
    managerAgeS: round((around.nowMs - trace.saidAtMs) / 1000),
    realtime: peer.realtime,
    links: peer.left ? [] : around.links(peer.node),
  }
}

function deathOf(c: Cluster, peer: Peer): NonNullable<NodeStatus['death']> {
  if (peer.fenced) return 'fenced'
  if (peer.left) return 'left'
  if ((c.standing.silences.get(peer.node) ?? 'free') === 'free') return 'believed'
  return hasPledge(c, c.config.self) ? 'barred' : 'doubted'
}

function whyOf(c: Cluster, peer: Peer, silentS: number): string | undefined {
  const { timing } = c.config
  if (peer.left) return 'was shut down, and had stopped its groups before'
  if (peer.health === 'dead' && peer.gen === 0)
    return `no heartbeat since tandemd started on this node, for longer than ${firstWaitText(c.config)}`
  if (peer.health === 'dead')
    return `no heartbeat for ${silentS} s, longer than deadtime (${exactSpan(timing.deadtimeMs)})${peer.fenced ? `; ${fencedText(peer.fenced)}` : ''}`
  if (isLongSilent(c, peer.node))
    return `no heartbeat for ${silentS} s; this node was cut off or paused meanwhile, so it listens for another deadtime`
  if (peer.health === 'late')
    return `no heartbeat for ${silentS} s, longer than warntime; it counts as dead after ${exactSpan(timing.deadtimeMs)}`
  if (peer.health === 'unseen')
    return `no heartbeat since tandemd started on this node; it counts as dead after ${firstWaitText(c.config)}`
  if (peer.unresponsive) return 'its heartbeats arrive, but its tandemd does not respond'
  if (peer.report?.unwritable === true)
    return 'cannot write its state folder, and takes over no groups from a node that may be alive'
  if (peer.report?.oldFiles === true) return `${oldFilesText}; to see the errors, type there: tandem check`
  return undefined
}

const round = (value: number): number => Math.round(value * 10) / 10

/**
 * Warns if the heartbeat process was recently delayed so much that a somewhat longer delay would make the peers declare this node
 * dead. To be safe, deadtime must be at least five times the longest delay, plus one keepalive.
 */
function delayProblem(c: Cluster, { lateMaxMs, realtime }: Status['beat']): Finding | undefined {
  const { keepaliveMs, deadtimeMs } = c.config.timing
  const needMs = deadtimeForDelay(keepaliveMs, lateMaxMs)
  if (needMs <= deadtimeMs) return undefined
  const text = `in the last hour, the heartbeat process of this node was delayed by up to ${lateMaxMs} ms: with a deadtime of ${exactSpan(deadtimeMs)} the other nodes might consider this node dead although it runs`
  const fix = `write deadtime ${Math.ceil(needMs / 1000)} or more in ha.cf${realtime ? '' : ', or allow the heartbeat process to use real-time priority'}`
  return { level: 'warning', code: 'LATE', text, fix }
}

function liveProblems(c: Cluster, around: StatusFacts): Finding[] {
  const found: Finding[] = []
  if (around.beat.state === 'down')
    found.push({
      level: 'error',
      code: 'BEAT',
      text: 'the heartbeat process of this node does not answer: after deadtime the other nodes consider this node dead',
      ...advise(
        { text: 'type', command: 'systemctl restart tandem-beat' },
        { text: 'if that does not help, see', command: 'journalctl -u tandem-beat' },
      ),
    })
  for (const { node, health, report } of c.members.peers.values()) {
    if (health !== 'up' || report === undefined) continue
    for (const { says } of (['lowDisk', 'lowMemory'] as const).filter(flag => report[flag]).map(flag => unfit[flag]))
      found.push({
        level: 'warning',
        code: 'ROOM',
        text: `${node} ${says}, so it comes after the nodes without a fault, and auto_failback returns no group to it`,
      })
  }
  for (const peer of c.members.peers.values()) {
    const what = peer.health === 'up' || peer.health === 'late' ? differing(c, peer.report) : undefined
    if (what === undefined) continue
    const text = differsText(peer.node, what, otherLines(c, peer))
    const [about = '', subject = ''] = [c.config.self, peer.node].sort()
    found.push({ level: 'error', code: 'DIFFERS', about, subject, text, ...(what !== 'nodes' && pushAdvice) })
  }
  const silence = around.beat.state === 'up' ? noPeerHeard(c, around.nowMs, around.ears) : undefined
  if (silence !== undefined) found.push({ level: 'error', code: 'SILENCE', ...silence })
  if (c.disk.writable && around.unwritable !== undefined)
    found.push({
      level: 'error',
      code: 'DISK',
      text: `the state folder cannot be written (${around.unwritable}): this node takes over no groups from a node that may be alive`,
      fix: 'make room on that disk, or repair it',
    })
  const late = delayProblem(c, around.beat)
  if (late !== undefined) found.push(late)
  found.push(...around.troubles)
  for (const text of around.outside) found.push({ level: 'warning', code: 'NETWORK', text })
  for (const { name, why } of around.closedLinks)
    found.push({ level: 'error', code: 'LINK', text: `no heartbeats over ${name}: ${why}` })
  for (const peer of c.members.peers.values()) {
    if (peer.health !== 'up') continue
    // The witness (a third node that only votes) need not be on every link: often one is a cable between the two other nodes.
    const hasAllLinks = peer.node !== c.config.witness && c.config.self !== c.config.witness
    const settled = hasAllLinks && listenedMs(around, peer.upSinceMs) > c.config.timing.deadtimeMs
    for (const { name, state } of around.links(peer.node)) {
      if (state === 'up' || (state === 'unseen' && !settled)) continue
      if (around.closedLinks.some(closed => closed.name === name)) continue
      found.push({
        level: 'error',
        code: 'LINK',
        text: `no heartbeats from ${peer.node} over ${name}`,
        fix: 'check the cable, the switch and the firewall',
      })
    }
  }
  return found
}
