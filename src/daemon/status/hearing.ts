/**
 * For `tandem status`: which node receives the heartbeats of which ("hears" it), and which connections between live nodes are
 * broken. Pure.
 *
 * A node that is not heard might be dead, and a death must not be shown as a network fault. So a fault is shown only if one node
 * has not heard it for a deadtime, while another node has heard it recently.
 */

import { type Advised, advise, adviseIn, onEach, typed } from '../../common/advice.ts'
import { sameKeys } from '../../common/reasons.ts'
import type { NodeId, Timing } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Cluster } from '../../core/state.ts'
import type { Hearing } from '../../membership/beatStats.ts'
import { hasOtherVersion } from '../../membership/membership.ts'
import type { CutStatus, HearingStatus, HearState } from '../../protocol/status.ts'
import type { Listening } from '../heartbeat/linkStatus.ts'

export interface HearingFacts {
  readonly self: NodeId
  readonly nodes: readonly NodeId[]
  readonly timing: Timing
  /** How long this tandemd has been listening for heartbeats. */
  readonly forMs: number
  readonly hearing: Hearing
  readonly ears: Pick<Listening, 'device' | 'port'>
}

/** The report of one node (`listener`) on when it last received a heartbeat from each other node. */
interface Row {
  readonly listener: NodeId
  /** Age of the report. */
  readonly toldMs: number
  /** How long `listener` had been listening for heartbeats when it sent the report. */
  readonly forMs: number
  /** Age of the newest heartbeat of each node, at the time of the report. */
  readonly ages: ReadonlyMap<NodeId, number>
}

type Rows = ReadonlyMap<NodeId, Row>
type StateOf = (listener: NodeId, node: NodeId) => HearState

export function hearingOf(about: HearingFacts): HearingStatus {
  const rows = rowsOf(about)
  const nodes = [...about.nodes].sort()
  const state: StateOf = (listener, node) => stateOf(about, rows, listener, node)
  return {
    rows: nodes.map(listener => {
      const row = rows.get(listener)
      if (row === undefined) return { listener, known: false, hears: [] }
      const hears = nodes.flatMap(node => {
        if (node === listener) return []
        const ageMs = row.ages.get(node)
        return { node, state: state(listener, node), ...(ageMs === undefined ? {} : { lastS: round(ageMs / 1000) }) }
      })
      return { listener, known: true, hears }
    }),
    cuts: cutsOf([...rows.keys()].sort(), nodes, state, about.ears),
  }
}

/** Collects which nodes each node hears. Peers whose heartbeats do not arrive here are left out: their reports are outdated. */
function rowsOf({ self, timing, forMs, hearing }: HearingFacts): Rows {
  const { words, awakeMs } = hearing
  const ages = new Map(words.map(({ node, ageMs }) => [node, ageMs]))
  const own: Row = { listener: self, toldMs: 0, forMs: Math.min(forMs, awakeMs ?? Infinity), ages }
  const rows = new Map<NodeId, Row>([[self, own]])
  for (const { node, ageMs, forMs, hears } of words) {
    if (ageMs >= freshMs(timing)) continue
    rows.set(node, { listener: node, toldMs: ageMs, forMs, ages: new Map(hears.map(one => [one.node, one.ageMs])) })
  }
  return rows
}

function stateOf({ timing }: HearingFacts, rows: Rows, listener: NodeId, node: NodeId): HearState {
  const hears = (row: Row): boolean => (row.ages.get(node) ?? Infinity) + row.toldMs < freshMs(timing)
  const row = rows.get(listener)!
  if (hears(row)) return 'hears'
  const deafMs = timing.deadtimeMs
  const haveListened = row.forMs >= deafMs && (rows.get(node)?.forMs ?? Infinity) >= deafMs
  if ((row.ages.get(node) ?? Infinity) < deafMs || !haveListened) return row.ages.has(node) ? 'late' : 'silent'
  const isAlive = rows.has(node) || [...rows.values()].some(hears)
  return isAlive ? 'deaf' : 'silent'
}

/**
 * In this file, a node counts as alive if its last heartbeat is younger than this limit. The limit is warntime, or less if warntime
 * is close to deadtime. Otherwise a node that has just died could count as alive, and its silence as a network fault.
 */
const freshMs = ({ keepaliveMs, warntimeMs, deadtimeMs }: Timing): number =>
  Math.min(warntimeMs, Math.max(2 * keepaliveMs, deadtimeMs - 2 * keepaliveMs))

const round = (value: number): number => Math.round(value * 10) / 10

/** `deaf` does not hear `unheard`, and both are alive. */
interface Pair {
  readonly deaf: NodeId
  readonly unheard: NodeId
}

/** Broken connections that one message describes: no `deaf` node hears an `unheard` node. Usually one list has a single node. */
interface Cut {
  readonly deaf: readonly NodeId[]
  readonly unheard: readonly NodeId[]
}

/**
 * Finds the broken connections between live nodes.
 * @param listeners the nodes for which this node knows what they hear. `state` works only for these listeners.
 */
function cutsOf(
  listeners: readonly NodeId[],
  nodes: readonly NodeId[],
  state: StateOf,
  { device, port }: HearingFacts['ears'],
): readonly CutStatus[] {
  const pairs = listeners.flatMap(deaf =>
    nodes
      .filter(unheard => unheard !== deaf && state(deaf, unheard) === 'deaf')
      .map((unheard): Pair => ({ deaf, unheard })),
  )
  const reverse = ({ deaf, unheard }: Pair): HearState | undefined =>
    listeners.includes(unheard) ? state(unheard, deaf) : undefined
  const oneWay = pairs.filter(pair => reverse(pair) === 'hears')
  const bothWays = pairs.filter(pair => reverse(pair) === 'deaf' && pair.deaf < pair.unheard)
  const untold = pairs.filter(pair => reverse(pair) === undefined)
  const commands = `nft list ruleset; tcpdump -ni ${device} udp port ${port}`
  return [
    ...combined(oneWay).map(cut => oneWayCut(cut, commands)),
    ...combined(bothWays).map(cut => bothWaysCut(cut, commands)),
    ...[...new Set(untold.map(({ unheard }) => unheard))].map(node => {
      const witnesses = listeners.filter(listener => listener !== node && state(listener, node) === 'hears')
      return untoldCut(cutOf(untold.filter(pair => pair.unheard === node)), node, witnesses)
    }),
  ]
}

function oneWayCut({ deaf, unheard }: Cut, commands: string): CutStatus {
  const [from, to] = [listed(unheard), listed(deaf)]
  const [they, them] = [unheard.length > 1 ? 'they' : from, deaf.length > 1 ? 'them' : to]
  const text = `${to} ${verb(deaf, 'does', 'do')} not hear ${from}, but ${they} ${verb(unheard, 'hears', 'hear')} ${them}: heartbeats pass in one direction only`
  const incoming = adviseIn`what arrives at ${to} (there, "tandem status" counts the refused datagrams; also type there: ${typed(commands, ...deaf)})`
  const outgoing = adviseIn`what leaves ${from} (type there: ${typed(commands, ...unheard)})`
  // If one node hears none of several others, suspect its input. If several nodes do not hear one node, suspect its output.
  const advice =
    deaf.length > unheard.length
      ? adviseIn`check ${outgoing}`
      : unheard.length > deaf.length
        ? adviseIn`check ${incoming}`
        : adviseIn`check ${outgoing}, and ${incoming}`
  return { kind: 'one-way', deaf, unheard, text, ...advice }
}

function bothWaysCut({ deaf, unheard }: Cut, commands: string): CutStatus {
  const [one, others] = deaf.length === 1 ? [listed(deaf), unheard] : [listed(unheard), deaf]
  const text =
    others.length === 1
      ? `${one} and ${listed(others)} do not hear each other, but both are alive`
      : `${one} does not hear ${listed(others)}, and they do not hear ${one}, but all are alive`
  return {
    kind: 'both-ways',
    deaf,
    unheard,
    text: `${text}: no heartbeats pass between them`,
    ...advise(
      'check the network between them, and compare the ucast lines in their ha.cf',
      ...onEach('to see which heartbeats pass, type on these nodes', commands, [...deaf, ...unheard]),
    ),
  }
}

function untoldCut({ deaf, unheard }: Cut, node: NodeId, witnesses: readonly NodeId[]): CutStatus {
  const text = `${listed(deaf)} ${verb(deaf, 'does', 'do')} not hear ${node}, but ${node} is alive: ${listed(witnesses)} ${verb(witnesses, 'hears', 'hear')} it`
  return {
    kind: 'untold',
    deaf,
    unheard,
    text,
    ...advise({ text: `to see what ${node} hears, type there`, command: 'tandem status --links', on: node }),
  }
}

/**
 * Combines broken connections that have a node in common. So one unplugged cable leads to one message, not to one for each peer.
 */
function combined(pairs: readonly Pair[]): readonly Cut[] {
  const cuts: Cut[] = []
  let rest = pairs
  while (rest.length > 0) {
    const sets = rest.flatMap(({ deaf, unheard }) => [
      rest.filter(pair => pair.deaf === deaf),
      rest.filter(pair => pair.unheard === unheard),
    ])
    const largest = sets.reduce((best, set) => (set.length > best.length ? set : best))
    cuts.push(cutOf(largest))
    rest = rest.filter(pair => !largest.includes(pair))
  }
  return cuts
}

const cutOf = (pairs: readonly Pair[]): Cut => ({
  deaf: [...new Set(pairs.map(pair => pair.deaf))].sort(),
  unheard: [...new Set(pairs.map(pair => pair.unheard))].sort(),
})

const verb = (nodes: readonly NodeId[], one: string, many: string): string => (nodes.length === 1 ? one : many)

/**
 * A message for the operator if this node has received no heartbeat from any peer since tandemd started. Returns undefined during
 * the first three keepalive intervals, when that is still normal, and after a pause of tandemd, when heartbeats may wait unread.
 */
export function noPeerHeard(
  c: Cluster,
  nowMs: number,
  { listening, refused, device, port, isBehind }: Listening,
): (Advised & { readonly text: string }) | undefined {
  const peers = [...c.members.peers.values()]
  const waitMs = 3 * c.config.timing.keepaliveMs
  const isUnheard = ({ node, boot }: (typeof peers)[number]): boolean =>
    boot === '' && nowMs - c.members.traces.get(node)!.heardAtMs > waitMs
  if (peers.length === 0 || isBehind || !peers.every(isUnheard)) return undefined
  if (peers.some(peer => hasOtherVersion(c.members, peer))) return undefined // the cause is known, and has its own message
  const where = listening.length > 0 ? `this node listens on ${listening.join(', ')}` : 'no link is open'
  const reasons = Object.entries(refused).map(([why, count]) => `${count} ${why}`)
  const received = reasons.length > 0 ? `refused datagrams: ${reasons.join(', ')}` : 'no datagram has arrived'
  const names = peers.map(({ node }) => node).join(', ')
  return {
    text: `no heartbeat from ${names} has arrived since tandemd started; ${where}; ${received}`,
    ...advise(
      ...(reasons.length > 0
        ? [`check that ${sameKeys}`]
        : [
            `switch ${names} on`,
            ...onEach(
              'or, if it runs, type there',
              'systemctl start tandemd',
              peers.map(({ node }) => node),
            ),
          ]),
      ...onEach(
        `${reasons.length > 0 ? '' : 'if that runs too, '}to see whether heartbeats pass, type on both nodes`,
        `nft list ruleset; tcpdump -ni ${device} udp port ${port}`,
        c.config.nodes,
      ),
    ),
  }
}
