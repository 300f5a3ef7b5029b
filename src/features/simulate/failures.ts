/** Turns the options of `tandem simulate` into actions, and says what is wrong with a name that the cluster does not have. */
import { isCheck, type Model } from '../../common/model.ts'
import { listed } from '../../common/words.ts'
import { groupsMeant, wordsOf } from '../../config/groupNames.ts'
import { withoutNumber } from '../../config/hider.ts'
import { closestWord } from '../../config/problem.ts'
import { shownName } from '../../config/secretParts.ts'
import { groupWith, isDirectCable } from '../../forecast/parts.ts'
import type { Action } from '../../forecast/types.ts'

/** The values of `--how`, with their actions. */
export const ways = { once: 'fail', 'for-good': 'break', hangs: 'hang' } as const

export interface FailureFlags {
  readonly kill?: readonly string[]
  readonly freeze?: readonly string[]
  /** An empty word stands for `--cut` without a value. */
  readonly cut?: readonly string[]
  readonly fail?: readonly string[]
  readonly sick?: readonly string[]
  readonly how?: keyof typeof ways
  readonly breakFence?: readonly string[]
}

/** An action, or a message about a mistake. */
type Read = Action | string

/** Returns the actions, or the message about the first mistake. */
export function failuresOf(model: Model, flags: FailureFlags): readonly Action[] | string {
  const { kill = [], freeze = [], cut = [], fail = [], sick = [], breakFence = [], how = 'once' } = flags
  const all = [
    ...breakFence.map(word => fenceOf(model, word)),
    ...cut.map(word => cutOf(model, word)),
    ...fail.map(word => resourceOf(model, word, ways[how])),
    ...sick.flatMap(word => sicknessOf(model, word)),
    ...freeze.map(word => onNode(model, word, node => ({ verb: 'freeze', node }))),
    ...kill.map(word => onNode(model, word, node => ({ verb: 'off', node }))),
  ]
  return all.find(one => typeof one === 'string') ?? all.filter(one => typeof one !== 'string')
}

function unknown(what: string, word: string, known: readonly string[], others: string): string {
  const meant = closestWord(word, known)
  return `there is no ${what} "${shownName(word)}"; ${meant === undefined ? others : `did you mean "${meant}"?`}`
}

/** As in ha.cf, upper case does not matter, and a node with a domain can be named without it. */
const nodeCalled = ({ nodes }: Model, word: string): string | undefined =>
  nodes.find(node => node === word.toLowerCase()) ?? nodes.find(node => node.split('.')[0] === word.toLowerCase())

function onNode(model: Model, word: string, read: (node: string) => Read): Read {
  const node = nodeCalled(model, word)
  return node === undefined ? noNode(model, word) : read(node)
}

const noNode = ({ nodes }: Model, word: string): string =>
  unknown('node', word, nodes, `the nodes are ${listed(nodes)}`)

const fenceOf = (model: Model, word: string): Read =>
  onNode(model, word, node =>
    model.fences.some(fence => fence.node === node)
      ? { verb: 'break-fence', node }
      : `ha.cf has no fence line for ${node}`,
  )

/** All `healthy::` checks of that node fail. */
function sicknessOf(model: Model, word: string): readonly Read[] {
  const node = nodeCalled(model, word)
  if (node === undefined) return [noNode(model, word)]
  const checks = model.groups.flatMap(({ homes, resources }) => (homes.includes(node) ? resources.filter(isCheck) : []))
  if (checks.length === 0) return [`no group that ${node} may run has a healthy:: check in haresources`]
  return [...new Set(checks.map(({ name }) => name))].map(resource => ({ verb: 'sicken', resource, node }))
}

function cutOf(model: Model, word: string): Read {
  const { nodes, networks, pings } = model
  const devices = networks.map(({ name }) => name)
  const whole = nodeCalled(model, word)
  if (word === '') return { verb: 'cut-heartbeats' }
  if (whole !== undefined) return { verb: 'isolate', node: whole }
  if (devices.includes(word)) return { verb: 'cut', network: word }
  if (pings.includes(word)) return { verb: 'ping-off', ping: word }
  const [, name, device] = /^([^:]+):([^:]+)$/.exec(word) ?? []
  if (name === undefined || device === undefined) {
    const known = [...nodes, ...devices, ...pings]
    return unknown(
      'node, interface or ping node',
      word,
      known,
      `write one of ${known.join(', ')}, or ${nodes[0]}:${devices[0]}`,
    )
  }
  return onNode(model, name, node => {
    const own = networks.filter(one => one.nodes.includes(node))
    const network = own.find(one => one.name === device)
    const names = own.map(one => one.name)
    if (network === undefined) return unknown('interface', device, [], `the cluster uses ${listed(names)} of ${node}`)
    return { verb: 'cut', network: device, ...(!isDirectCable(network) && { node }) }
  })
}

/** Accepts the name of a resource, a word of it that no other resource has, or a group with only one resource besides addresses. */
function resourceOf(model: Model, typed: string, verb: (typeof ways)[keyof typeof ways]): Read {
  const { groups, present } = model
  const word = withoutNumber(typed) === typed ? shownName(typed) : typed
  const all = [...new Map(groups.flatMap(({ resources }) => resources.map(one => [one.name, one]))).values()]
  const ofGroup = groupsMeant(word, groups).flatMap(({ resources }) => resources)
  const meant = [
    all.filter(({ name }) => name === word),
    all.filter(({ name }) => wordsOf(name).includes(word)),
    ofGroup.filter(one => one.network === undefined && !isCheck(one)),
    ofGroup.filter(isCheck),
    ofGroup,
  ].find(found => found.length > 0)
  const names = (meant ?? all).map(({ name }) => name)
  if (meant === undefined)
    return unknown('resource', word, names.flatMap(wordsOf), `the resources are ${listed(names)}`)
  if (meant.length > 1) return `"${word}" can mean several resources; write one of ${names.join(', ')}`
  if (meant[0]!.network !== undefined && verb !== 'fail')
    return `${names[0]} is an address, which can only be removed once; leave out --how`
  if (!isCheck(meant[0]!)) return { verb, resource: names[0]! }
  if (verb !== 'fail') return `${names[0]} is a check, which only passes or fails; leave out --how`
  const { name, homes } = groupWith(model, names[0]!)!
  return {
    verb: 'sicken',
    resource: names[0]!,
    node: present?.groups.find(one => one.name === name)?.owner ?? homes[0]!,
  }
}
