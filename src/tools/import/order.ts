/** Works out from priorities and weights where a group is at home, whether it returns, and which checks can move it. */
import { sayDuration } from '../../common/duration.ts'
import { type Findings, shown } from './findings.ts'
import { owner } from './instance.ts'
import type { Check, Instance, Pair, Place, Setting, Tracked } from './model.ts'
import { both, headOf, type Side, trackersOf, type Unit } from './units.ts'

/** A check that becomes `healthy::`. */
export interface Mover {
  readonly check: Check
  /** keepalived goes to BACKUP when it fails, not to FAULT. */
  readonly isWeighted: boolean
}

export interface Order {
  readonly home: 0 | 1
  readonly returns: Required<Setting<boolean>>
  readonly delayMs: Setting<number>
  readonly movers: readonly Mover[]
}

const devicesOf = ({ instances }: Side): readonly string[] =>
  instances.flatMap(one => [one.interface.value, ...one.addresses.map(({ device }) => device)])

/** keepalived watches these interfaces anyway, and ignores the entry. */
const isBuiltIn = ({ check }: Tracked, side: Side): boolean =>
  check.source === 'interface' && devicesOf(side).includes(check.name)

/** The priority of an instance while these checks fail. */
export function priorityOf(instance: Instance, side: Side, fails: (check: Check) => boolean = () => false): number {
  if (instance.priority.value === owner) return owner
  const changes = [...instance.tracked, ...(side.syncGroup?.tracked ?? [])]
    .filter(one => one.ignored === undefined && !isBuiltIn(one, side))
    .map(({ check, weight }) => (fails(check) ? Math.min : Math.max)(0, weight.value))
  return Math.max(
    1,
    Math.min(
      owner - 1,
      changes.reduce((sum, one) => sum + one, instance.priority.value),
    ),
  )
}

export function orderOf(unit: Unit, findings: Findings): Order {
  const pairs = unit[0].instances.map((_, nth) => both(unit, ({ instances }) => instances[nth]!))
  const priorityLines = (pair: Pair<Instance>): Pair<Place> => both(pair, ({ priority, at }) => priority.at ?? at)
  const leads = pairs.map(([first, second]) => Math.sign(priorityOf(first, unit[0]) - priorityOf(second, unit[1])))
  if (leads.includes(1) && leads.includes(-1)) {
    const text = 'the instances of one sync group prefer different nodes'
    findings.refusal('priority', pairs.flatMap(priorityLines), text, 'give one node the higher priority in all of them')
  }
  const decisive =
    pairs[
      Math.max(
        0,
        leads.findIndex(lead => lead !== 0),
      )
    ]!
  const isEqual = leads.every(lead => lead === 0)
  const isSecond = isEqual
    ? decisive[1].state.value === 'MASTER' && decisive[0].state.value !== 'MASTER'
    : leads.includes(-1)
  const home = isSecond ? 1 : 0
  const [high, low] = [decisive[home], decisive[1 - home]!]
  const { node } = unit[home]
  if (isEqual) {
    const text = `the priorities are equal, so keepalived prefers no node. In Tandem, ${node} is the home: it gets the group when both start`
    findings.difference('equal', priorityLines(decisive), text)
  } else if (high.priority.value <= low.priority.value)
    findings.fault(
      'priority',
      priorityLines(decisive),
      `with the weights added, ${node} has the higher priority, so it is the home`,
    )
  else if (low.state.value === 'MASTER' && high.state.value !== 'MASTER')
    findings.fault(
      'state',
      low.state.at ?? low.at,
      `MASTER counts only at the start: ${node} has the higher priority, so it is the home`,
    )
  const stays = unit[home].instances.find(({ preempt }) => !preempt.value)
  if (!isEqual && stays === undefined && !low.preempt.value)
    findings.fault(
      'void',
      low.preempt.at!,
      `only the node of the lower priority has it, so ${node} still takes the address back`,
      `write it for ${node} too, with state BACKUP`,
    )
  const returns = { value: !isEqual && stays === undefined, at: stays?.preempt.at ?? priorityLines(decisive)[home] }
  const delays = unit[home].instances.map(({ preemptDelayMs }) => preemptDelayMs)
  const delayMs = returns.value ? delays.reduce((most, one) => (one.value > most.value ? one : most)) : { value: 0 }
  for (const { preemptDelayMs: other } of unit.flatMap(({ instances }) => instances))
    if (other.at && other.value !== delayMs.value)
      findings.difference(
        'delay',
        other.at,
        `this node does not take the address back, and Tandem moves it from a sick node without a wait of ${sayDuration(other.value)}`,
      )
  return { home, returns, delayMs, movers: moversOf(unit, home, isEqual, findings) }
}

/** The entries of each node for one check. */
type Uses = Pair<readonly Tracked[]>

const wordsOf = ({ command }: Check): string => command.words.join('\n')

/** The same check may have another name in the other file. */
function usesOf(unit: Unit, findings: Findings): readonly Uses[] {
  const [first, second] = both(unit, side => {
    const byCheck = new Map<string, Tracked[]>()
    for (const one of trackersOf(side).flatMap(({ tracked }) => tracked)) {
      const key = `${one.check.source} ${one.check.name}`
      if (isBuiltIn(one, side))
        findings.idle('carrier', one.at, 'Tandem watches the carrier of the interfaces with addresses by itself')
      else byCheck.set(key, [...(byCheck.get(key) ?? []), one])
    }
    return byCheck
  })
  const uses = [...first].map(([key, entries]): Uses => {
    const [same = key] = second.has(key)
      ? []
      : ([...second].find(
          ([other, [one]]) => !first.has(other) && wordsOf(one!.check) === wordsOf(entries[0]!.check),
        ) ?? [])
    const others = second.get(same) ?? []
    second.delete(same)
    return [entries, others]
  })
  return [...uses, ...[...second.values()].map((entries): Uses => [[], entries])]
}

function moversOf(unit: Unit, home: 0 | 1, isEqual: boolean, findings: Findings): readonly Mover[] {
  const all = usesOf(unit, findings)
  /** Whether the other node takes the group from this one, while these checks fail here and none there. */
  const loses = (nth: 0 | 1, fails: (check: Check) => boolean, asIfPreempting = false): boolean => {
    const [side, other] = [unit[nth], unit[1 - nth]!]
    return side.instances.some((one, at) => {
      const rival = other.instances[at]!
      return (asIfPreempting || rival.preempt.value) && priorityOf(one, side, fails) < priorityOf(rival, other)
    })
  }
  const holders = isEqual ? ([0, 1] as const) : [home]
  const movers = all.flatMap((uses): Mover[] => {
    const entries = [...uses[home], ...uses[1 - home]!]
    const { check } = entries[0]!
    const name = shown(check.name)
    const isIt = (one: Check): boolean => entries.some(entry => entry.check === one)
    const isHard = both(uses, some => some.some(({ weight }) => weight.value === 0))
    const weights = entries.flatMap(({ weight }) => (weight.value === 0 ? [] : (weight.at ?? [])))
    if (!isHard.includes(true) && !holders.some(nth => loses(nth, isIt))) {
      const ignored = entries.find(one => one.ignored !== undefined)?.ignored
      const gap = Math.abs(priorityOf(unit[0].instances[0]!, unit[0]) - priorityOf(unit[1].instances[0]!, unit[1]))
      const isInCompany = holders.some(nth =>
        loses(nth, one =>
          all
            .flat(2)
            .some(({ check, weight }) => check === one && !loses(nth, other => other === one) && weight.value !== 0),
        ),
      )
      const why = ignored
        ? `keepalived ignores a check with a weight ${ignored}`
        : holders.every(nth => uses[nth].length === 0)
          ? `${unit[home].node} has the higher priority, and does not track it`
          : holders.some(nth => loses(nth, isIt, true))
            ? 'the other node has nopreempt'
            : `the weight does not outweigh the difference of the priorities, ${gap}${isInCompany ? '; only several checks together do' : ''}`
      const text = `a failure of ${name} alone never moves the address, because ${why}. So the check is not carried over`
      findings.fault(
        'weight',
        weights,
        text,
        'if it should move the address, see that it passes today, remove the weight in both files, and import again',
      )
      return []
    }
    compareChecks(uses, unit, home, findings)
    const at = entries.map(entry => entry.at)
    if (isHard.includes(true))
      findings.difference(
        'all-sick',
        at,
        'if a check fails on both nodes, keepalived withdraws the address. Tandem keeps it where it is',
      )
    if (isHard[0] !== isHard[1] && uses.every(some => some.length > 0))
      findings.fault(
        'differs',
        weights,
        `${name} has a weight on only one node. Tandem moves the group from either node when it fails`,
      )
    if (isHard.includes(false) && weights.length > 0)
      findings.difference(
        'no-weights',
        at,
        'Tandem has no weights: a group leaves a node whose check fails for one where fewer fail, and otherwise stays. keepalived compares the priorities, also if both nodes fail, and moves nothing to a node with nopreempt',
      )
    return [{ check, isWeighted: !isHard.includes(true) }]
  })
  reportUnwatched(unit, findings)
  return movers
}

function compareChecks(uses: Uses, unit: Unit, home: 0 | 1, findings: Findings): void {
  const [mine, other] = [uses[home][0], uses[1 - home]![0]]
  if (mine === undefined || other === undefined) {
    const { at, check } = (mine ?? other)!
    const [has, lacks] = mine ? [home, 1 - home] : [1 - home, home]
    const text = `the files differ: only ${unit[has]!.node} tracks ${shown(check.name)}. Tandem runs the check on both nodes`
    const without = headOf(unit[lacks]!).at
    return findings.task(
      'one-sided',
      [at, check.command.at, without],
      text,
      `see that it passes on ${unit[lacks]!.node}`,
    )
  }
  const checks = [mine.check, other.check] as const
  const name = shown(mine.check.name)
  if (wordsOf(mine.check) !== wordsOf(other.check) || mine.check.command.user !== other.check.command.user) {
    const text = `the command of ${name}, or its user, differs between the files, and Tandem's files are the same on both nodes`
    const fix = 'write the same in both: ask 127.0.0.1, or put what differs into a script with the same path'
    findings.refusal(
      'differs',
      both(checks, ({ command }) => command.at),
      text,
      fix,
    )
  }
  for (const [key, word] of [
    ['intervalMs', 'interval'],
    ['timeoutMs', 'timeout'],
    ['rise', 'rise'],
    ['fall', 'fall'],
  ] as const) {
    const settings = both(checks, check => check[key])
    if (settings[0].value === settings[1].value || settings.every(({ at }) => at === undefined)) continue
    const text = `the ${word} of ${name} differs between the files. The import takes that of ${unit[home].node}`
    findings.fault(
      'differs',
      both(settings, ({ at }, nth) => at ?? checks[nth].at),
      text,
      'for another value, edit agents.ini',
    )
  }
}

function reportUnwatched(unit: Unit, findings: Findings): void {
  for (const side of unit) {
    const watched = side.instances.flatMap(({ addresses }) => addresses.map(({ device }) => device))
    for (const {
      interface: { value, at },
    } of side.instances)
      if (at && !watched.includes(value))
        findings.difference(
          'carrier',
          at,
          `${value} has no service address, so Tandem does not move the group when it loses its carrier, but the nodes lose this heartbeat link`,
          'write a second link in ha.cf',
        )
  }
}
