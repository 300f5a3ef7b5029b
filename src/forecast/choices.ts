/** The actions that are possible in a cluster, and their names. This file does not load the core, so a page can use it. */
import { isCheck, type Model } from '../common/model.ts'
import { groupWith, networkLabel, partId, partsOf } from './parts.ts'
import type { Action, Choice, Frame, Part } from './types.ts'

/** For each verb: its kind, the text of its button, and its title. In the texts, `%` is the part and `@` is the node of a move or check. */
const words: Readonly<Record<Action['verb'], readonly [Choice['kind'], label: string, title: string]>> = {
  off: ['failure', 'Cut the power', '% loses power'],
  on: ['repair', 'Switch it on', '% is switched on'],
  freeze: ['failure', 'Freeze it', '% freezes'],
  thaw: ['repair', 'Let it continue', '% continues'],
  'kill-daemon': ['failure', 'Kill tandemd', 'tandemd on % crashes, restarts'],
  isolate: ['failure', 'Pull all its cables', '% loses all its cables'],
  reconnect: ['repair', 'Plug in all its cables', '% has its cables again'],
  shutdown: ['order', 'Shut it down', 'you shut % down'],
  standby: ['order', 'tandem standby', 'you put % in standby'],
  unstandby: ['order', 'tandem unstandby', 'you end the standby of %'],
  'fence-confirm': ['order', 'tandem fence confirm', 'you confirm that % is off'],
  'break-fence': ['failure', 'Let it fail', '% fails'],
  'repair-fence': ['repair', 'Repair it', '% works again'],
  cut: ['failure', 'Let it fail', '% fails'],
  heal: ['repair', 'Repair it', '% works again'],
  'cut-heartbeats': ['failure', 'Block all heartbeats', 'no heartbeats pass'],
  'heal-heartbeats': ['repair', 'Let heartbeats pass', 'heartbeats pass again'],
  'ping-off': ['failure', 'Let it fail', '% fails'],
  'ping-on': ['repair', 'Repair it', '% answers again'],
  fail: ['failure', 'Let it fail once', '% fails once'],
  break: ['failure', 'Let it fail for good', '% fails for good'],
  hang: ['failure', 'Let it hang', '% fails and does not stop'],
  'stop-fails': ['failure', 'Let its next stop fail', '% can no longer be stopped'],
  repair: ['repair', 'Repair it', 'you repair %'],
  sicken: ['failure', 'Let it fail on @', '% fails on @'],
  recover: ['repair', 'Let it pass on @', '% passes on @ again'],
  move: ['order', 'Move it to @', 'you move % to @'],
  clear: ['order', 'tandem clear', 'you clear the failures of %'],
  'maintenance-on': ['order', 'tandem maintenance on', 'you begin maintenance of %'],
  'maintenance-off': ['order', 'tandem maintenance off', 'you end the maintenance of %'],
}

/** The identifier and the name of the part that an action is done to. */
function targetOf(model: Model, action: Action): readonly [id: string, name: string] {
  if ('group' in action) return [partId.group(action.group), action.group]
  if ('resource' in action) return [partId.resource(action.resource), action.resource]
  if ('ping' in action) return [partId.ping(action.ping), `the ping node ${action.ping}`]
  if ('network' in action)
    return [partId.network(action.network, action.node), networkLabel(model, action.network, action.node)]
  if (!('node' in action)) return [partId.heartbeats, '']
  const { verb, node } = action
  return verb.endsWith('-fence') ? [partId.fence(node), `the power switch of ${node}`] : [partId.node(node), node]
}

/** Gives an action its identifier and its names. */
export function choiceOf(model: Model, action: Action): Choice {
  const [kind, label, title] = words[action.verb]
  const [part, name] = targetOf(model, action)
  const { verb, network, group, resource, ping, node } = action as Partial<Record<string, string>>
  const fill = (text: string): string => text.replace(/[%@]/g, sign => (sign === '%' ? name : node!))
  // Other signs are replaced by their number, so that two different names never get the same identifier.
  const id = [verb, network, group, resource, ping, node]
    .flatMap(word => word?.replace(/[^\w.:/-]/g, sign => `~${sign.charCodeAt(0).toString(16)}`) ?? [])
    .join('-')
  return { id, action, part, label: fill(label), title: fill(title), kind }
}

/**
 * The actions that can be done to the cluster, in the order of `partsOf`.
 *
 * @param frame if given, only the actions that make sense in that state are listed.
 */
export const choicesOf = (model: Model, frame?: Frame): readonly Choice[] =>
  partsOf(model)
    .flatMap(part => offersOf(model, part, frame))
    .flatMap(([action, isPossible]) => (frame === undefined || isPossible ? choiceOf(model, action) : []))

type Offer = readonly [Action, isPossible: boolean | undefined]

function offersOf(model: Model, part: Part, frame: Frame | undefined): readonly Offer[] {
  const isBroken = frame?.broken.includes(part.id)
  const pair = (failure: Action, repair: Action): readonly Offer[] => [
    [failure, !isBroken],
    [repair, isBroken],
  ]
  switch (part.kind) {
    case 'node':
      return nodeOffers(model, part.node, frame)
    case 'fence':
      return pair({ verb: 'break-fence', node: part.node }, { verb: 'repair-fence', node: part.node })
    case 'heartbeats':
      return pair({ verb: 'cut-heartbeats' }, { verb: 'heal-heartbeats' })
    case 'ping':
      return pair({ verb: 'ping-off', ping: part.ping }, { verb: 'ping-on', ping: part.ping })
    case 'group':
      return groupOffers(model, part.group, frame)
    case 'resource':
      return resourceOffers(model, part.resource, isBroken, frame)
    default: {
      const place = { network: part.network, ...(part.kind === 'cable' && { node: part.node }) }
      return pair({ verb: 'cut', ...place }, { verb: 'heal', ...place })
    }
  }
}

function nodeOffers({ networks, fences, witness }: Model, node: string, frame: Frame | undefined): readonly Offer[] {
  const { state, standby } = frame?.nodes.find(({ name }) => name === node) ?? {}
  const isUp = state === 'up'
  const isUnplugged = networks.every(
    ({ name, nodes }) =>
      !nodes.includes(node) ||
      frame?.broken.some(id => id === partId.network(name) || id === partId.network(name, node)),
  )
  const isAwaited = frame?.fencing.some(
    one => one.node === node && (one.state === 'failing' || one.state === 'waiting'),
  )
  const orders: readonly Offer[] = [
    [{ verb: 'standby', node }, isUp && !standby],
    [{ verb: 'unstandby', node }, isUp && standby],
    ...(fences.length > 0 ? [[{ verb: 'fence-confirm', node }, isAwaited] as const] : []),
  ]
  return [
    [{ verb: 'off', node }, state !== 'off'],
    [{ verb: 'on', node }, state === 'off'],
    [{ verb: 'freeze', node }, isUp],
    [{ verb: 'thaw', node }, state === 'frozen'],
    [{ verb: 'isolate', node }, state !== 'off' && !isUnplugged],
    [{ verb: 'reconnect', node }, isUnplugged],
    [{ verb: 'kill-daemon', node }, isUp],
    [{ verb: 'shutdown', node }, isUp],
    ...(node === witness ? [] : orders),
  ]
}

function groupOffers({ groups }: Model, group: string, frame: Frame | undefined): readonly Offer[] {
  const now = frame?.groups.find(({ name }) => name === group)
  const isUp = (node: string): boolean | undefined => frame?.nodes.some(one => one.name === node && one.state === 'up')
  const { homes } = groups.find(({ name }) => name === group)!
  return [
    ...homes.map((node): Offer => [{ verb: 'move', group, node }, now?.owner !== node && isUp(node)]),
    [{ verb: 'clear', group }, now?.on.some(({ state, failed }) => failed || state === 'blocked')],
    [{ verb: 'maintenance-on', group }, !now?.maintenance],
    [{ verb: 'maintenance-off', group }, now?.maintenance],
  ]
}

function resourceOffers(
  model: Model,
  resource: string,
  isBroken: boolean | undefined,
  frame: Frame | undefined,
): readonly Offer[] {
  const { name, resources } = groupWith(model, resource)!
  const at = resources.findIndex(one => one.name === resource)
  if (isCheck(resources[at]!)) return checkOffers(model, resource, frame)
  const runs = frame?.groups.find(one => one.name === name)?.on.some(one => one.resources[at] === 'running')
  if (resources[at]!.network !== undefined) return [[{ verb: 'fail', resource }, runs]] // an address can only be removed
  return [
    ...(['fail', 'break', 'hang', 'stop-fails'] as const).map((verb): Offer => [{ verb, resource }, runs]),
    [{ verb: 'repair', resource }, isBroken],
  ]
}

function checkOffers({ groups }: Model, resource: string, frame: Frame | undefined): readonly Offer[] {
  const places = groups.flatMap(({ homes, resources }, nth) => {
    const at = resources.findIndex(({ name }) => name === resource)
    return at < 0 ? [] : homes.map((node, place) => [node, frame?.groups[nth]?.on[place]?.resources[at]] as const)
  })
  return [...new Map(places)].flatMap(([node, state]): readonly Offer[] => {
    const isOn = frame?.nodes.some(one => one.name === node && one.state !== 'off' && one.state !== 'booting')
    return [
      [{ verb: 'sicken', resource, node }, isOn && state !== 'failed'],
      [{ verb: 'recover', resource, node }, state === 'failed'],
    ]
  })
}
