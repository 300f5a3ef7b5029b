/** The sentences of `tandem status` about nodes and groups. statusCommand.ts lays them out. */
import { span } from '../../common/duration.ts'
import { leaseFor } from '../../common/lease.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed, listedAre, someOf } from '../../common/words.ts'
import type {
  GroupStateWord,
  GroupStatus,
  LinkStatus,
  NodeState,
  NodeStatus,
  PingStatus,
  ResourceStatus,
  Status,
} from '../../protocol/status.ts'
import type { Tone, Toned } from '../../system/terminal.ts'
import { isFailed, runsSick } from '../../views/groupStates.ts'
import { clockOf, dayOf } from '../../views/localTime.ts'

/** Which resources of a group to show: all, those with a problem, or none. */
export type Detail = 'all' | 'troubled' | 'none'

export interface NodeRow {
  readonly name: string
  readonly state: string
  readonly tone: Tone
  readonly sentences: readonly Toned[]
}

export interface GroupRow extends NodeRow {
  readonly place: string
  readonly since: string
}

/**
 * How each state of a node is shown. Nodes are sorted by `rank`, worst first. `means` explains the state if the daemon does not.
 */
const nodeStates: Readonly<Record<NodeState, { rank: number; tone: Tone; means: string }>> = {
  dead: { rank: 0, tone: 'bad', means: 'no heartbeat for longer than deadtime' },
  sick: { rank: 1, tone: 'bad', means: 'its heartbeats arrive, but its tandemd does not respond' },
  unseen: { rank: 2, tone: 'warn', means: 'not heard since this daemon started' },
  late: { rank: 3, tone: 'warn', means: 'no heartbeat for longer than warntime' },
  up: { rank: 4, tone: 'good', means: '' },
}

const groupStates: Readonly<Record<GroupStateWord, { rank: number; tone: Tone; means: string }>> = {
  failed: { rank: 0, tone: 'bad', means: 'it runs on no node' },
  blocked: { rank: 1, tone: 'bad', means: 'a resource could not be stopped, so no other node starts the group' },
  stuck: { rank: 2, tone: 'bad', means: 'a resource keeps failing; only the resources before it in haresources run' },
  unknown: { rank: 3, tone: 'bad', means: 'its state is unknown, so it counts as running' },
  stopped: { rank: 4, tone: 'bad', means: 'it runs on no node' },
  stopping: { rank: 5, tone: 'warn', means: 'its resources are being stopped' },
  starting: { rank: 6, tone: 'warn', means: 'its resources are being started' },
  halted: { rank: 7, tone: 'warn', means: 'stopped by an operator' },
  alone: { rank: 8, tone: 'warn', means: 'it runs, but no other node can take it over' },
  running: { rank: 9, tone: 'good', means: '' },
}

/** People read "sick" also for a node that is up, if a `healthy::` check fails there. */
const shownState = ({ state, sickFor }: NodeStatus): NodeState => (state === 'up' && sickFor ? 'sick' : state)

export function nodeRows(status: Status): NodeRow[] {
  const worstFirst = [...status.nodes].sort((a, b) => nodeStates[shownState(a)].rank - nodeStates[shownState(b)].rank)
  const nodes = worstFirst.map(node => ({
    name: clean(node.name),
    state: shownState(node),
    tone: nodeStates[shownState(node)].tone,
    sentences: nodeSentences(status, node),
  }))
  return [...nodes, ...(status.pings ?? []).map(pingRow)]
}

/** Such as `nodes: alpha up (you are here), beta dead`. A ping node is named only if it is silent. */
export function nodesSentence({ nodes, pings = [] }: Status): string {
  const words = nodes.map(node => {
    const remarks = [node.here && 'you are here', node.witness && 'witness', node.standby && 'standby'].filter(Boolean)
    return `${node.name} ${node.death === 'left' ? 'shut down' : shownState(node)}${remarks.length > 0 ? ` (${remarks.join(', ')})` : ''}`
  })
  const silent = pings.filter(({ state }) => state !== 'up').map(({ name, state }) => `ping node ${name} ${state}`)
  return `nodes: ${[...words, ...silent].join(', ')}`
}

/** The row for a ping node: a host, such as a router, that the nodes ping to test their own network connection. */
const pingRow = ({ name, state, lastS }: PingStatus): NodeRow => ({
  name: clean(name),
  state,
  tone: state === 'up' ? 'good' : 'bad',
  sentences: [{ text: lastS === undefined ? 'ping node' : `ping node, answered ${lastS} s ago`, tone: 'plain' }],
})

function nodeSentences(status: Status, node: NodeStatus): Toned[] {
  const { tone } = nodeStates[shownState(node)]
  const troubles = [
    node.why ?? nodeStates[node.state].means,
    node.sickFor ? `a health check of ${someOf(node.sickFor)} fails` : '',
    node.standby ? 'standby: starts no groups until "tandem unstandby" is typed there' : '',
    node.leaving ? 'leaving: hands over its groups and shuts down' : '',
    node.here ? hereTroubles(status) : '',
  ].filter(text => text !== '')
  const links = node.links.map(link => linkWords(status, node, link)).join('; ')
  const witness = node.witness ? 'witness: votes, runs no groups' : ''
  const facts = node.here
    ? [witness, ...hereFacts(status)]
    : [witness, links, node.state === 'up' ? fenceWords(node) : '']
  const bad: Toned[] = troubles.length > 0 ? [{ text: troubles.join('; '), tone: tone === 'good' ? 'warn' : tone }] : []
  const good = facts.filter(text => text !== '').join('; ')
  return good === '' ? bad : [...bad, { text: good, tone: 'plain' }]
}

export function fenceWords({ name, fenceTestedS, fence }: NodeStatus): string {
  const tested = fenceTestedS === undefined ? [] : [`power switch tested ${span(fenceTestedS)} ago`]
  if (fence === undefined) return tested.join()
  const { proven } = fence
  const proof = proven
    ? `proven ${dayOf(proven.time)} ${clockOf(proven.time).slice(0, 5)} (off after ${span(proven.tookS)})`
    : `never proven; type: tandem fence prove ${name}`
  return [...tested, `fencing ${proof}`].join(', ')
}

/** Less is left of a lease than its regular renewals leave. An exact one swings more, because it is so short. */
const isLow = ({ seconds, exactMs }: Status['lease'], leftS: number): boolean =>
  exactMs === undefined ? seconds > 0 && leftS < seconds / 2 : leftS * 1_000 < exactMs / 3

function hereTroubles({ beat, lease }: Status): string {
  const left = lease.remainingS
  const texts = [
    beat.state === 'down' ? 'its heartbeat process is down: the other nodes will treat this node as dead' : '',
    left !== undefined && isLow(lease, left)
      ? `its service addresses are renewed late: without renewal, ${lease.kind === 'exact' ? 'they stop answering' : 'the kernel removes them'} in ${span(left)}`
      : '',
  ]
  return texts.filter(text => text !== '').join('; ')
}

/** Reasons for a refused datagram that need more than their name. */
const refusalWords: Readonly<Record<string, string>> = {
  gen: 'from an earlier start',
  sameName: 'from a second process with the name of a peer',
  ownName: 'with the name of this node',
  unknownNode: 'unknown node',
  short: 'too short',
  long: 'too long',
  stale: 'too old',
}
const refusalText = (why: string): string => refusalWords[why] ?? clean(why).replaceAll('-', ' ')

function hereFacts(status: Status): string[] {
  const { beat, groups, node } = status
  const refused = Object.entries(beat.refused).filter(([, count]) => count > 0)
  const holds = groups.some(group => group.on.includes(node))
  return [
    'you are here',
    beat.realtime ? '' : 'heartbeats have no real-time priority',
    beat.pauses > 0 ? `heartbeats paused ${times(beat.pauses)}, for up to ${span(beat.lateMaxMs / 1000)}` : '',
    leaseWords(status, holds),
    refused.length > 0
      ? `datagrams refused: ${refused.map(([why, count]) => `${count} ${refusalText(why)}`).join(', ')}`
      : '',
  ]
}

function whyNoLease({ timing, problems }: Status): string {
  if (problems.some(({ code }) => code === 'LEASE')) return 'the exact lease has stopped working'
  const times = { keepaliveMs: 1_000 * timing.keepaliveS, deadtimeMs: 1_000 * timing.deadtimeS }
  return leaseFor(times, true) === 'none' ? 'deadtime is too short' : 'the exact lease is not in use'
}

function leaseWords(status: Status, holds: boolean): string {
  const { lease } = status
  if (lease.seconds === 0) return `service addresses have no lease, because ${whyNoLease(status)}`
  if (lease.exactMs !== undefined) return `exact address lease of ${lease.exactMs} ms (nftables)`
  if (lease.remainingS === undefined) return holds ? '' : `address lease ${lease.seconds} s`
  return isLow(lease, lease.remainingS) ? '' : `address lease ${span(lease.remainingS)} of ${lease.seconds} s left`
}

function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`
}

function linkWords(status: Status, node: NodeStatus, link: LinkStatus): string {
  const name = clean(link.name)
  if (link.state === 'unseen') return `${name} never heard`
  if (link.state === 'dead') {
    const silent = node.state === 'dead' || link.lastS === undefined ? '' : `, silent for ${span(link.lastS)}`
    return `${name} DEAD${silent}`
  }
  const lost = link.lost > 0 ? `, lost ${link.lost} of ${link.received + link.lost}` : ''
  const gap = link.longestGapS > status.timing.warntimeS / 2 ? `, longest gap ${span(link.longestGapS)}` : ''
  return `${name} up${lost}${gap}`
}

/** The group is worse off than its state says. */
const isBad = (group: GroupStatus): boolean => group.on.length > 1 || runsSick(group)

export function groupRows(status: Status, level: Detail): GroupRow[] {
  const rank = (group: GroupStatus): number =>
    group.on.length > 1 ? -1 : groupStates[runsSick(group) ? 'stuck' : group.state].rank
  const worstFirst = [...status.groups].sort((a, b) => rank(a) - rank(b))
  return worstFirst.map(group => ({
    name: clean(group.name),
    state: group.state,
    tone: isBad(group) ? 'bad' : groupStates[group.state].tone,
    place: group.on.length === 0 ? '-' : group.on.map(clean).join('+'),
    since: group.sinceS === undefined ? '-' : span(group.sinceS),
    sentences: groupSentences(status, group, level),
  }))
}

function groupSentences(status: Status, group: GroupStatus, level: Detail): Toned[] {
  const { tone, means } = groupStates[group.state]
  const isMaintained = status.suspended?.maintenance?.groups.includes(group.name) === true
  const troubles = [
    group.on.length > 1 ? `RUNS ON ${listed(group.on)}` : '',
    group.why ?? means,
    group.failedOn.length > 0 && !(isFailed(group) && group.why !== undefined && group.failedOn.join() === status.node)
      ? `it has failed on ${listed(group.failedOn)}`
      : '',
    group.on.length > 0 && group.state !== 'blocked' && !group.on.includes(group.owner) && !isMaintained
      ? `moving to ${group.owner}`
      : '',
    attemptWords(group),
  ].filter(text => text !== '')
  const bad = isBad(group) ? 'bad' : tone === 'good' ? 'warn' : tone
  const resources = resourceWords(status, group, level)
  const facts = [
    ...addressWords(group),
    ...(group.healthyOn?.length ? [`health checks pass on ${listed(group.healthyOn)}`] : []),
    ...(group.dataNone ? [dataNoneWords[group.dataNone]] : []),
  ]
  const usual = group.owner === group.home && group.by === 'policy'
  const moved: Toned = { text: policy(status, group), tone: 'plain' }
  const sentences: (Toned | undefined)[] = [
    troubles.length > 0 ? { text: troubles.join('; '), tone: bad } : undefined,
    group.fix !== undefined ? { text: `fix: ${group.fix}`, tone: 'plain' } : undefined,
    troubles.length === 0 || (!usual && level !== 'none') ? moved : undefined,
    resources,
    level === 'all' && facts.length > 0 ? { text: facts.join('; '), tone: 'dim' } : undefined,
    group.data && level !== 'none' ? { text: group.data.join('; '), tone: 'dim' } : undefined,
  ]
  return sentences.filter(sentence => sentence !== undefined)
}

/** Addresses with the same answer share a sentence. */
function addressWords({ addresses = [] }: GroupStatus): string[] {
  const same = Map.groupBy(addresses, ({ answer, by = [], why }) =>
    answer === 'confirmed' ? `confirmed by ${listed(by)}` : `${answer === 'wrong' ? 'WRONG' : 'not confirmed'}: ${why}`,
  )
  return [...same].map(
    ([key, all]) => `${all.length > 3 ? `${all.length} addresses are` : listedAre(all.map(one => one.address))} ${key}`,
  )
}

const dataNoneWords: Readonly<Record<NonNullable<GroupStatus['dataNone']>, string>> = {
  counts: 'data=none: a node that boots alone starts it',
  unconfirmed: 'data=none does not count until all nodes have it',
}

const attemptWords = ({ nextAttempt: next }: GroupStatus): string =>
  next === undefined ? '' : `next attempt: ${clean(next.node)} tries to ${next.action} it again in ${span(next.inS)}`

/** Says why the group is on its node and, if it normally runs on another node, whether it will return there by itself. */
function policy(status: Status, group: GroupStatus): string {
  const settled = group.on.length === 1 && group.on[0] === group.owner
  if (group.owner === group.home || !settled) return group.because
  if (group.by === 'operator') return `${group.because}; stays on ${group.owner} until moved`
  if (group.failback) return `${group.because}; ${group.failback.why}`
  if (status.autoFailback) return `${group.because}; goes back to ${group.home} when ${group.home} can run it`
  return `${group.because}; stays on ${group.owner} (auto_failback off)`
}

function resourceWords({ lease }: Status, group: GroupStatus, level: Detail): Toned | undefined {
  const low = (resource: ResourceStatus): boolean => resource.leaseS !== undefined && isLow(lease, resource.leaseS)
  const troubled = group.resources.filter(resource => resource.state !== 'running' || low(resource))
  const shown = { all: group.resources, troubled, none: [] }[level]
  if (shown.length === 0) return undefined
  const words = shown.map(resource => {
    const state = resource.state === 'running' ? '' : ` ${resource.state.toUpperCase()}`
    const note = resource.note ? (state ? `: ${resource.note}` : ` (${resource.note})`) : ''
    const left = resource.leaseS === undefined ? '' : ` (lease ${span(resource.leaseS)}${low(resource) ? ', LOW' : ''})`
    const name = group.shortLine?.[group.resources.indexOf(resource)] ?? resource.name
    return `${name}${state}${left}${note}`
  })
  return { text: words.join(', '), tone: troubled.length > 0 ? 'warn' : 'dim' }
}
