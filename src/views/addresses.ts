/** What `tandem status` says about each service address: confirmed, wrong, or not confirmed, and why. Pure. */
import { advise, toType } from '../common/advice.ts'
import { scoped, unscoped, type WrittenAddress } from '../common/hostNetwork.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Group, NodeId } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { claimOf } from '../core/claims.ts'
import { isUp, neverAnsweredOn, nodesThatFound, unansweredOn } from '../core/silentAddresses.ts'
import { type Cluster, ownerOf } from '../core/state.ts'
import type { Finding, GroupStatus } from '../protocol/status.ts'

/** Why a node that asks an address cannot confirm it. */
const doubts = {
  new: 'it has only just been asked',
  never: 'it has never answered',
  'no-pings': 'it answers on the link, but its node answers no pings at all',
  'not-routed':
    'it answers on the link, but not through the router; unless its clients are in its own subnet, it may be mistyped',
  'not-pinged': 'it answers on the link, but this node sends it no pings: it has no route to it, or too many addresses',
} as const

export type AddressState = 'answers' | 'silent' | keyof typeof doubts

export interface AskedAddress {
  readonly address: string
  readonly finding: AddressState
  /** The hardware addresses that answer for it, except those that its node is known to have. */
  readonly others: readonly string[]
}

export interface Stranger {
  readonly address: string
  readonly device: string
  readonly hardware: string
}

/** What this node knows of the addresses of a group. Of the other nodes it knows only the flags for the whole group. */
export interface AddressKnowledge {
  readonly all: readonly WrittenAddress[]
  readonly asked: readonly AskedAddress[]
  readonly strangers: readonly Stranger[]
  /** What another program keeps doing here, such as "adds 10.0.0.9". */
  readonly repair?: string | undefined
}

export const noFacts: AddressKnowledge = { all: [], asked: [], strangers: [] }

type AddressAnswer = Omit<NonNullable<GroupStatus['addresses']>[number], 'address'>

const wrong = (why: string): AddressAnswer => ({ answer: 'wrong', why })
const unconfirmed = (why: string): AddressAnswer => ({ answer: 'unconfirmed', why })

/** The node that runs the group, if it is heard. */
function runnerOf(c: Cluster, group: Group): NodeId | undefined {
  const { owner } = c.groups.get(group.name)!.assignment
  return isUp(c, owner) && claimOf(c, group, owner)?.state === 'running' ? owner : undefined
}

export function addressStatus(c: Cluster, group: Group, facts: AddressKnowledge): Pick<GroupStatus, 'addresses'> {
  const owner = facts.all.length > 0 ? runnerOf(c, group) : undefined
  if (owner === undefined) return {}
  const { self } = c.config
  const asked = new Map(facts.asked.map(one => [one.address, one]))
  const isUsedTwice = nodesThatFound(c, group, 'stranger').includes(owner)
  const confirming = nodesThatFound(c, group, 'confirmed').filter(node => node !== owner)
  const ofGroup = answerOfGroup(c, group, owner, confirming, facts.all.length === 1)

  function answerOf(wanted: WrittenAddress): AddressAnswer {
    const address = scoped(wanted)
    const { finding } = asked.get(address) ?? {}
    if (wanted.device === 'lo') return unconfirmed('it is on lo, where no other node can ask it')
    if (facts.strangers.some(one => one.address === address) || (isUsedTwice && facts.all.length === 1))
      return wrong('another host answers for it too')
    if (isUsedTwice && owner !== self) return unconfirmed(`another host has one of these addresses; ${seeOn(owner!)}`)
    if (finding === undefined) return ofGroup
    if (finding === 'silent') return wrong(`it does not answer ${self}`)
    if (finding !== 'answers') return unconfirmed(doubts[finding])
    return { answer: 'confirmed', by: group.homes.filter(node => node === self || confirming.includes(node)) }
  }
  return { addresses: facts.all.map(one => ({ address: scoped(one), ...answerOf(one) })) }
}

const seeOn = (node: NodeId): string => `the status on ${node} says more`

/** For a node that does not ask the address itself. */
function answerOfGroup(
  c: Cluster,
  group: Group,
  owner: NodeId,
  confirming: readonly NodeId[],
  isOnly: boolean,
): AddressAnswer {
  const [missing] = unansweredOn(c, group)
  if (missing !== undefined)
    return isOnly
      ? wrong(`it does not answer ${missing}`)
      : unconfirmed(`one of these addresses does not answer ${missing}; ${seeOn(missing)}`)
  if (confirming.length > 0) return { answer: 'confirmed', by: [...confirming] }
  const [asking] = group.homes.filter(node => node !== owner && isUp(c, node))
  if (asking === undefined) return unconfirmed('no other node is there to ask it')
  if (asking === c.config.self)
    return unconfirmed('this node cannot ask it: its interface is down here, or it is on lo too')
  const hasNever = isOnly && nodesThatFound(c, group, 'neverAnswered').includes(asking)
  return unconfirmed(hasNever ? `${doubts.never} ${asking}` : seeOn(asking))
}

export const strangerText = ({ address, hardware, device }: Stranger): string =>
  `${address} is also used by a host that is not a node of this cluster (hardware address ${hardware}, on ${device})`

function strangerProblems(c: Cluster, group: Group, { strangers, asked }: AddressKnowledge): Finding[] {
  const error = {
    level: 'error',
    code: 'STRANGER',
    group: group.name,
    about: ownerOf(c, group),
    ...advise('remove the address from that host'),
  } as const
  if (strangers.length > 0) return strangers.slice(0, mostNamed).map(one => ({ ...error, text: strangerText(one) }))
  return nodesThatFound(c, group, 'stranger').map(node => {
    const [twice] = asked.filter(({ others }) => others.length > 0).sort((a, b) => b.others.length - a.others.length)
    const which =
      twice?.others.length === 1 ? 'hardware address' : `besides that of ${node}, one of the hardware addresses`
    const who = twice === undefined ? seeOn(node) : `${which} ${twice.others.join(', ')}`
    const address = twice?.address ?? `an address of ${group.name}`
    return { ...error, text: `${address} is also used by a host that is not a node of this cluster (${who})` }
  })
}

const mostNamed = 3

function neverProblems(c: Cluster, group: Group, { all, asked }: AddressKnowledge): Finding[] {
  const asking = neverAnsweredOn(c, group)
  // In maintenance, an operator may have removed the address.
  if (asking.length === 0 || c.standing.maintained.has(group.name)) return []
  const known = all.length === 1 ? all.map(scoped) : asked.flatMap(one => (one.finding === 'never' ? one.address : []))
  const address = known.length > 0 && known.length <= mostNamed ? listed(known.map(unscoped)) : 'an address'
  const text = `${group.name} runs on ${runnerOf(c, group)}, but ${address} has never answered ${listed(asking)}, so clients may not reach it`
  const advice = advise(
    'ask the address from a client. If that fails, a firewall may drop it, or the switch or the cloud provider may allow only the own address of the host',
    toType('if clients reach it, end this warning for good', `tandem clear ${shellWord(group.name)}`),
  )
  return [{ level: 'warning', code: 'UNCONFIRMED', text, ...advice }]
}

const repairProblems = (c: Cluster, group: Group, { repair }: AddressKnowledge): Finding[] =>
  nodesThatFound(c, group, 'repairs').map(node => ({
    level: 'warning',
    code: 'REPAIRS',
    text: `another program on ${node} ${(node === c.config.self && repair) || `changes an address of ${group.name}`} again and again, and Tandem undoes that each time`,
    ...advise(`stop a former keepalived on ${node}, or take the address out of the settings of its network manager`),
  }))

function filterProblems(c: Cluster, group: Group): Finding[] {
  const strict = nodesThatFound(c, group, 'strictFilter')
  const { owner } = c.groups.get(group.name)!.assignment
  const loose = strict.length === 0 ? [] : nodesThatFound(c, group, 'looseFilter').filter(one => !strict.includes(one))
  return (loose.length === 0 ? [] : strict).map(node => ({
    level: 'warning',
    code: 'RP-FILTER',
    text: `${node === owner ? `on ${node}` : `after a take-over by ${node}`}, clients behind a router may not reach ${group.name}: its default route uses another interface, and rp_filter is 1 there, unlike on ${listed(loose)}`,
    ...advise(toType('to allow that', 'sysctl -w net.ipv4.conf.all.rp_filter=2', node), 'and add it to /etc/sysctl.d'),
  }))
}

export const addressProblems = (c: Cluster, group: Group, facts: AddressKnowledge): readonly Finding[] =>
  [strangerProblems, neverProblems, repairProblems, filterProblems].flatMap(find => find(c, group, facts))
