/** What a forecast assumes, because neither the files nor the records of the daemon say it. */
import { seconds } from '../common/duration.ts'
import type { Model, ModelResource } from '../common/model.ts'
import { listed } from '../common/words.ts'
import { isStarted } from './parts.ts'
import type { Action, Frame } from './types.ts'

/** From the moment at which a host is switched on until Tandem starts there. */
export const bootMs = 20_000

/** One sentence for each assumption that can affect a forecast with these actions. */
export function assumptionsOf(model: Model, actions: readonly Action[], first: Frame): readonly string[] {
  const { groups, fences, networks, present, watchdog } = model
  const resources = groups.flatMap(group => group.resources)
  const does = (...verbs: Action['verb'][]): boolean => actions.some(({ verb }) => verbs.includes(verb))
  const untimed = fences.filter(({ off }) => !off.measured)
  const unasked = fences.find(({ ask }) => !ask.measured)
  const sentences = [
    ...differencesOf(model, first),
    ...timesOf(resources),
    does('fail', 'break', 'hang') && 'A check finds a failed resource after half its monitor_interval, the average.',
    does('sicken') &&
      'A health check fails at once, and not at its time limit; the first one comes after half its monitor_interval.',
    does('break', 'hang', 'stop-fails') && 'A start or stop that fails takes as long as one that succeeds.',
    untimed.length > 0 &&
      `No switch-off of ${listed(untimed.map(({ node }) => node))} is on record here, so each counts as ${seconds(untimed[0]!.off.ms)}.`,
    unasked && `A power switch answers in ${seconds(unasked.ask.ms)}.`,
    fences.length > 0 &&
      `The power switches are reached over ${networks[0]!.name}, and still answer when their node has no power.`,
    resources.some(({ drbd }) => drbd) &&
      'DRBD is in sync whenever the nodes reach each other. Its own refusals are not simulated.',
    watchdog && 'The reset of a host by its watchdog is not simulated.',
    does('on') && `A host boots in ${seconds(bootMs)}.`,
    present?.dead.length &&
      `${listed(present.dead)} ${present.dead.length === 1 ? 'is' : 'are'} off, and not merely unreachable.`,
  ]
  return sentences.filter(text => typeof text === 'string')
}

/** Says where the first frame differs from the present state. That happens if the cluster is just changing. */
function differencesOf({ present, groups: lines }: Model, { groups }: Frame): readonly string[] {
  return (present?.groups ?? []).flatMap(({ name, owner, runs }) => {
    const line = lines.find(group => group.name === name)!
    const { on } = groups.find(group => group.name === name)!
    const nodes = on.filter(one => isStarted(line, one)).map(({ node }) => node)
    if (runs ? nodes.includes(owner) : nodes.length === 0) return []
    const [now, here] = [
      runs ? `runs on ${owner}` : 'does not run',
      nodes.length > 0 ? `on ${listed(nodes)}` : 'stopped',
    ]
    return `${name} ${now} now, but the forecast begins with ${name} ${here}.`
  })
}

/** Addresses are left out: they take a few milliseconds. */
function timesOf(resources: readonly ModelResource[]): readonly string[] {
  const services = resources.filter(({ network }) => network === undefined)
  const lacking = (op: 'start' | 'stop'): readonly ModelResource[] => services.filter(one => !one[op].measured)
  const [starts, stops] = [lacking('start'), lacking('stop')]
  const sentence = (ops: string, op: 'start' | 'stop', which: readonly ModelResource[]): readonly string[] => {
    if (which.length === 0) return []
    const names = which.length > 2 ? `${which.length} resources` : listed(which.map(({ name }) => name))
    const times = listed([...new Set(which.map(one => seconds(one[op].ms)))])
    return [`No ${ops} of ${names} is on record here, so each counts as ${times}.`]
  }
  const isSame =
    starts.length === stops.length && starts.every((one, at) => one === stops[at] && one.start.ms === one.stop.ms)
  return isSame
    ? sentence('start or stop', 'start', starts)
    : [...sentence('start', 'start', starts), ...sentence('stop', 'stop', stops)]
}
