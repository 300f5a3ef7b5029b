/** What a forecast assumes, because neither the files nor the records of the daemon say it. */
import type { Model, ModelResource } from '../../model.ts'
import { listed, seconds } from '../../note.ts'
import type { Action, Frame } from './types.ts'

/** From the moment at which a host is switched on until Tandem starts there. */
export const bootMs = 20_000

/** Lists at most three names. */
const some = (names: readonly string[]): string =>
  listed(names.length > 3 ? [...names.slice(0, 2), `${names.length - 2} more`] : names)

/** One sentence for each assumption that can affect a forecast with these actions. */
export function assumptionsOf(model: Model, actions: readonly Action[], first: Frame): readonly string[] {
  const { groups, fences, networks, present, watchdog } = model
  const resources = groups.flatMap(group => group.resources)
  const does = (...verbs: Action['verb'][]): boolean => actions.some(({ verb }) => verbs.includes(verb))
  const [fence] = fences.filter(({ off }) => !off.measured)
  const sentences = [
    ...differencesOf(model, first),
    ...timesOf(resources, 'start'),
    ...timesOf(resources, 'stop'),
    does('fail', 'break', 'hang') &&
      'The next check finds a failed resource after half its monitor_interval, on average.',
    fence &&
      `Fencing was never timed here: assumed ${seconds(fence.ask.ms + fence.off.ms)}. To measure it, type: tandem fence prove ${fence.node}`,
    fences.length > 0 &&
      `The fence devices are reached over ${networks[0]!.name}, and still answer when their node has no power.`,
    resources.some(({ drbd }) => drbd) &&
      'DRBD is in step whenever the nodes reach each other. Its own refusals are not simulated.',
    watchdog && 'The reset of a host by its watchdog is not simulated.',
    does('on') && `A host boots in ${seconds(bootMs)}.`,
    present?.dead.length &&
      `${listed(present.dead)} ${present.dead.length === 1 ? 'is' : 'are'} off, and not merely unreachable.`,
  ]
  return sentences.filter(text => typeof text === 'string')
}

/** Says where the first frame differs from the present state. That happens if the cluster is just changing. */
function differencesOf({ present }: Model, { groups }: Frame): readonly string[] {
  return (present?.groups ?? []).flatMap(({ name, owner, runs }) => {
    const { on } = groups.find(group => group.name === name)!
    const nodes = on.filter(({ resources }) => resources.every(state => state === 'running')).map(({ node }) => node)
    if (runs ? nodes.includes(owner) : nodes.length === 0) return []
    const [now, here] = [
      runs ? `runs on ${owner}` : 'does not run',
      nodes.length > 0 ? `on ${listed(nodes)}` : 'stopped',
    ]
    return `${name} ${now} now, but the forecast begins with ${name} ${here}.`
  })
}

/** Addresses are left out: they take a few milliseconds. */
function timesOf(resources: readonly ModelResource[], op: 'start' | 'stop'): readonly string[] {
  const assumed = resources.filter(one => !one[op].measured && one.network === undefined)
  return [...new Set(assumed.map(one => one[op].ms))].map(ms => {
    const names = assumed.filter(one => one[op].ms === ms).map(({ name }) => name)
    return `No ${op} of ${some(names)} is on record: assumed ${seconds(ms)}${names.length > 1 ? ' each' : ''}.`
  })
}
