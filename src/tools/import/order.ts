/** Works out from the priorities where a group is at home, and whether it returns there. */
import type { Findings } from './findings.ts'
import type { Both, Instance, Place, Setting } from './model.ts'
import { type Mover, moversOf } from './movers.ts'
import { priorityOf } from './priority.ts'
import { both, type Unit } from './units.ts'

export interface HomeRule {
  readonly home: 0 | 1
  readonly returns: Required<Setting<boolean>>
  readonly delayMs: Setting<number>
  readonly movers: readonly Mover[]
}

const priorityLines = (pair: Both<Instance>): Both<Place> => both(pair, ({ priority, at }) => priority.at ?? at)
const startsAsMaster = ({ state }: Instance): boolean => state.value === 'MASTER'

export function orderOf(unit: Unit, findings: Findings): HomeRule {
  const pairs = unit[0].instances.map((_, nth) => both(unit, ({ instances }) => instances[nth]!))
  const leads = pairs.map(([first, second]) => Math.sign(priorityOf(first, unit[0]) - priorityOf(second, unit[1])))
  if (leads.includes(1) && leads.includes(-1)) {
    const text = 'the instances of one sync group prefer different nodes'
    findings.refusal('priority', pairs.flatMap(priorityLines), text, 'give one node the higher priority in all of them')
  }
  const decisive = pairs.find((_, nth) => leads[nth] !== 0) ?? pairs[0]!
  const isEqual = leads.every(lead => lead === 0)
  const home = (isEqual ? startsAsMaster(decisive[1]) && !startsAsMaster(decisive[0]) : leads.includes(-1)) ? 1 : 0
  const [high, low, lines] = [decisive[home], decisive[1 - home]!, priorityLines(decisive)]
  const { node, instances } = unit[home]
  const leader = `${node} has the higher priority, so it is the home`
  if (isEqual) {
    const text = `the priorities are equal, so keepalived prefers no node. In Tandem, ${node} is the home: it gets the group when both start`
    findings.difference('equal', lines, text)
  } else if (high.priority.value <= low.priority.value)
    findings.fault('priority', lines, `with the weights added, ${leader}`)
  else if (startsAsMaster(low) && !startsAsMaster(high))
    findings.fault('state', low.state.at ?? low.at, `MASTER counts only at the start: ${leader}`)

  const stays = instances.find(({ preempt }) => !preempt.value)
  const returns = { value: !isEqual && stays === undefined, at: stays?.preempt.at ?? lines[home] }
  if (returns.value && !low.preempt.value) {
    const text = `it counts only on the node of the lower priority, so ${node} still takes the address back`
    findings.fault('void', low.preempt.at!, text, `if it should not, write nopreempt and state BACKUP for ${node}`)
  }
  const delays = returns.value ? instances.map(({ preemptDelayMs }) => preemptDelayMs) : []
  const delayMs = delays.reduce((most, one) => (one.value > most.value ? one : most), { value: 0 })
  for (const { preemptDelayMs: other } of unit.flatMap(side => side.instances))
    if (other.at && other !== delayMs)
      findings.difference(
        'delay',
        other.at,
        'only the longest delay of the home is carried over. From a sick node Tandem moves a group at once',
      )
  reportUnwatched(unit, findings)
  return { home, returns, delayMs, movers: moversOf(unit, home, isEqual, findings) }
}

function reportUnwatched(unit: Unit, findings: Findings): void {
  for (const { instances } of unit) {
    const watched = new Set(instances.flatMap(({ addresses }) => addresses.map(({ device }) => device)))
    for (const { value, at } of instances.map(one => one.interface)) {
      const text = `${value} has no service address. If it loses its carrier, keepalived goes to FAULT; Tandem only loses this heartbeat link`
      if (at && !watched.has(value)) findings.difference('carrier', at, text, 'write a second link in ha.cf')
    }
  }
}
