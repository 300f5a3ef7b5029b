/** Says in one sentence what becomes of each group, and what the operator should then do. */
import { seconds } from '../common/duration.ts'
import { isCheck, type ModelGroup } from '../common/model.ts'
import { becauseOf } from '../common/reasons.ts'
import type { GroupName } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { whyStaysSick } from '../core/moves.ts'
import { groupStatus } from '../views/groupStatus.ts'
import { failingCheck } from './hosts/checks.ts'
import { isStarted } from './parts.ts'
import type { Recording } from './recording.ts'
import { standbyOf } from './standby.ts'
import type { ForecastAnswer, Frame } from './types.ts'
import type { ForecastWorld } from './world.ts'

/** An outage as text. One below a tenth of a second is still an outage, so it is rounded up. */
export const outageText = (ms: number): string => seconds(Math.max(ms, 100))

/** The answers about the time from `sinceMs` on. The world must be at the end of the forecast. */
export function answersOf(
  world: ForecastWorld,
  { frames, moves }: Recording,
  sinceMs: number,
): readonly ForecastAnswer[] {
  const first = Math.max(
    0,
    frames.findLastIndex(({ atMs }) => atMs < sinceMs),
  )
  /** How long the condition held. The last frame lasts for ever, and is not counted. */
  const totalMs = (holds: (frame: Frame) => boolean): number =>
    frames
      .slice(first, -1)
      .reduce(
        (sum, frame, at) => sum + (holds(frame) ? frames[first + at + 1]!.atMs - Math.max(frame.atMs, sinceMs) : 0),
        0,
      )
  return world.model.groups.map((group, at) => {
    const [before, last] = [frames[first]!.groups[at]!, frames.at(-1)!.groups[at]!]
    const nodes = last.on
      .filter(one => isStarted(group, one) && !world.wiring.isFrozen(one.node))
      .map(({ node }) => node)
    const isServed = last.servedBy.length > 0
    const statuses = statusesOf(world, group)
    const outcome = outcomeOf(
      nodes,
      before.servedBy,
      isServed,
      statuses.some(({ state }) => state === 'halted'),
    )
    const move = moves.findLast(one => one.group === group.name && one.atMs >= sinceMs && one.now.because !== 'adopted')
    const facts = {
      group: group.name,
      outcome,
      nodes,
      ...(isServed && { outageMs: totalMs(({ groups }) => groups[at]!.servedBy.length === 0) }),
      twiceMs: outcome === 'both' ? 0 : totalMs(frame => runsTwice(frame, group, at)),
      ...(last.standby !== undefined && outcome !== 'both' && { standby: last.standby }),
      ...(move && {
        because: move.now.because,
        becauseText: becauseOf(move.now.because, move.now.owner, move.was.owner),
      }),
    }
    const advice = adviceOf(world, group, facts, statuses)
    return { ...facts, ...wordsOf(facts, group.homes.length > 1), ...(advice && { advice }) }
  })
}

type Facts = Omit<ForecastAnswer, 'sentence' | 'short' | 'advice'>

function outcomeOf(
  nodes: readonly string[],
  before: readonly string[],
  isServed: boolean,
  isStopped: boolean,
): ForecastAnswer['outcome'] {
  if (nodes.length > 1) return 'both'
  if (!isServed) return isStopped && nodes.length === 0 ? 'stopped' : 'out'
  return before.includes(nodes[0]!) ? 'stays' : 'moves'
}

/** True if a resource that is not an address is active on two hosts that are not frozen. */
function runsTwice({ nodes, groups }: Frame, { resources }: ModelGroup, at: number): boolean {
  const awake = groups[at]!.on.filter(({ node }) =>
    nodes.some(({ name, state }) => name === node && state !== 'frozen'),
  )
  return resources.some(
    (resource, nth) =>
      resource.network === undefined &&
      !isCheck(resource) &&
      awake.filter(one => one.resources[nth] !== 'stopped').length > 1,
  )
}

function wordsOf(facts: Facts, mayHaveStandby: boolean): Pick<ForecastAnswer, 'sentence' | 'short'> {
  const { group, outcome, nodes, outageMs, twiceMs, standby } = facts
  if (outcome === 'stopped') return { short: 'stays stopped', sentence: `${group} stays stopped.` }
  if (outcome === 'out')
    return { short: 'is out until this is repaired', sentence: `${group} is out until this is repaired.` }
  const alone = outcome !== 'both' && mayHaveStandby && standby === undefined ? ', with no node to take over' : ''
  const twice = twiceMs > 0 ? `; for ${outageText(twiceMs)} it runs on two nodes` : ''
  const stays = outageMs ? `runs again on ${nodes[0]}` : `stays on ${nodes[0]}`
  const both = `runs on ${nodes.length === 2 ? 'both ' : ''}${listed(nodes)}`
  const short = `${{ stays, moves: `runs on ${nodes[0]}`, both }[outcome]}${alone}${twice}`
  if (outageMs === undefined)
    return { short: `${short}, but no client reaches it`, sentence: `${group} ${short}, but no client reaches it.` }
  if (outageMs > 0) return { short, sentence: `${group} is out for ${outageText(outageMs)}, then ${short}.` }
  return { short, sentence: outcome === 'both' ? `${group} ${short}.` : `No outage: ${group} ${short}.` }
}

/** What `tandem status` shows about the group on each working node that may run it. */
function statusesOf(world: ForecastWorld, { name, homes }: ModelGroup) {
  return world.working
    .filter(({ node }) => homes.includes(node))
    .map(({ node, manager, localMs }) => {
      const unknown = (): undefined => undefined
      const around = { nowMs: localMs, leaseS: unknown, sinceMs: unknown, formerOwner: unknown }
      return { node, ...groupStatus(manager!.cluster, world.groupOf(name as GroupName), around) }
    })
}

function adviceOf(
  world: ForecastWorld,
  group: ModelGroup,
  facts: Facts,
  statuses: ReturnType<typeof statusesOf>,
): string | undefined {
  const { outcome, nodes, standby } = facts
  const [active] = nodes
  if (outcome === 'both') {
    const cure =
      world.model.pings.length === 0 ? 'A ping line or fence lines in ha.cf protect' : 'Fence lines in ha.cf protect'
    return `Type on one of the nodes: systemctl stop tandemd; then repair the heartbeat links. ${cure} against this.`
  }
  if (outcome === 'out' && active !== undefined)
    return sickHolderText(world, group, active) ?? `It runs on ${active}, but clients cannot reach ${active}.`
  if (statuses.length === 0) return outcome === 'out' ? 'No node that may run it is up.' : undefined
  const fix = statuses.find(one => one.fix !== undefined)?.fix
  if (active !== undefined && (standby !== undefined || group.homes.length === 1)) return fix && sentence(fix)
  const found = active === undefined ? {} : standbyOf(world, group, active)
  if ('why' in found) return `No node to take over: ${found.why}.${fix === undefined ? '' : ` ${sentence(fix)}`}`
  // The node that holds a part of the group knows most about it, and after it the node that should run it.
  const rank = ({ node, on, owner }: (typeof statuses)[number]): number =>
    on.includes(node) ? 0 : owner === node ? 1 : 2
  const [teller] = statuses.filter(({ why }) => why).sort((a, b) => rank(a) - rank(b))
  if (teller !== undefined) return `${teller.node} says: ${teller.why}${fix === undefined ? '' : `; ${fix}`}`
  if (outcome !== 'out') return undefined
  return fix ? sentence(fix) : 'Tandem does not notice this, because no check finds the failure.'
}

/** Says why the group stays on that node although it is sick; undefined: it is not sick. */
function sickHolderText(world: ForecastWorld, { name }: ModelGroup, node: string): string | undefined {
  const [group, host] = [world.groupOf(name), world.host(node)]
  const check = failingCheck(host, group)
  const why = host.manager && whyStaysSick(host.manager.cluster, group)
  return check && `It is on ${node}, where ${check} fails.${why ? ` It stays there, because ${why}.` : ''}`
}

/** Begins a piece of advice with a capital letter. It gets no full stop, because it ends with a command. */
const sentence = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
