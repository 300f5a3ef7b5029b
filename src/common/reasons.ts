/**
 * Sentences for operators: why a group was given to a node, and why a node stops all its groups. The log, `tandem status`,
 * `tandem explain` and `--dry-run` use them. This file imports nothing, because `types.ts` imports it.
 */
import { type Advised, advise, toType } from './advice.ts'
import { seconds } from './duration.ts'

interface Text {
  /** The general rule. */
  readonly rule: string
  /** What happened, as a clause. `owner`: the node that has the group since then; `former`: the one before it. */
  readonly because: (owner: string, former: string) => string
}

/** Who confirmed that a dead node is off: its power switch or an operator. `afterMs`: how long the switch took to confirm it. */
export type Fenced =
  { readonly by: 'switch'; readonly afterMs: number } | { readonly by: 'operator'; readonly reason: string }

/** Says how a node was fenced, in words that can follow "NODE was" or stand alone. */
export const fencedText = (how: Fenced): string =>
  how.by === 'switch' ? `fenced after ${seconds(how.afterMs)}` : `declared off by an operator (${how.reason})`

/** Heartbeats contain the position of a reason in this list, so add new ones only at the end. */
const texts = {
  home: {
    rule: 'A group that was never moved belongs to its home, the first node of its line in haresources.',
    because: owner => `${owner} is its home in haresources`,
  },
  adopted: {
    rule: 'A group that runs already, and was never moved, stays where it runs.',
    because: owner => `it was running on ${owner} already`,
  },
  'owner-dead': {
    rule: 'When the node of a group is dead, and fenced if fencing is configured, the group goes to the first node of its line in haresources that can run it.',
    because: (_, former) => `${former} died`,
  },
  'owner-left': {
    rule: 'When the node of a group was shut down, the group goes to the first node of its line in haresources that can run it.',
    because: (_, former) => `${former} was shut down`,
  },
  takeover: {
    rule: 'An operator may order a node to take a group. The group then stays there until that node dies or an operator moves it.',
    because: owner => `an operator ordered a takeover on ${owner}`,
  },
  standby: {
    rule: 'A node in standby gives each group to the first other node of its line in haresources that can run it.',
    because: (_, former) => `${former} went into standby`,
  },
  'give-away': {
    rule: 'An operator may order a node to give a group away, once, to the first other node of its line in haresources that can run it.',
    because: (_, former) => `an operator ordered ${former} to give it away`,
  },
  leaving: {
    rule: 'A node that shuts down gives each group to the first other node of its line in haresources that can run it.',
    because: (_, former) => `${former} was shutting down`,
  },
  'start-failed': {
    rule: 'When a group fails to start, it goes to the first other node of its line in haresources that can run it.',
    because: (_, former) => `${former} failed to start it`,
  },
  failback: {
    rule: 'With auto_failback on, a group returns to its home, the first node of its line in haresources, once that node has been up and healthy for a deadtime, or for failback_delay, and is no worse connected than the present node. After each short stay at home it waits longer. A group that an operator moved stays.',
    because: owner => `${owner} is its home and came back (auto_failback)`,
  },
  'failback-order': {
    rule: 'An operator may send a group back to its home, the first node of its line in haresources. From then on auto_failback applies to the group again.',
    because: () => 'an operator ordered a failback',
  },
  'duplicate-address': {
    rule: 'Two nodes that do not hear each other might both have the address of a group. When they detect this on the service network, the home of the group (the first node of its line in haresources) keeps it, and the other node stops it.',
    because: owner => `${owner} is its home, and both nodes had its address`,
  },
  moved: {
    rule: 'An operator may move a group to any node of its line in haresources. The group then stays there until that node dies or an operator moves it.',
    because: owner => `an operator moved it to ${owner}`,
  },
  'newest-data': {
    rule: 'When both nodes were off, a group with data starts first on the node that ran last: no other node has newer data.',
    because: owner => `${owner} ran last and has the newest data`,
  },
  'ping-lost': {
    rule: 'With ipfail, a node that reaches fewer ping nodes than another one gives its groups to the node that reaches most of them.',
    because: (owner, former) => `${former} reached fewer ping nodes than ${owner}`,
  },
  'carrier-lost': {
    rule: 'When the network interface of a service address has no carrier, the group moves to a node where this interface has a carrier. A lost route or a lost address of the host counts as no carrier.',
    because: (_, former) => `${former} had no carrier for its addresses`,
  },
  'resource-failed': {
    rule: 'When a resource fails more often than agents.ini allows, its group goes to the first other node of its line in haresources that can run it.',
    because: (_, former) => `one of its resources failed too often on ${former}`,
  },
  'owner-isolated': {
    rule: 'When the node of a group is cut off and has stopped the group, the group goes to the first node of its line in haresources that can run it.',
    because: (_, former) => `${former} was isolated and had stopped it`,
  },
  'old-files': {
    rule: 'If the configuration files of a node have errors, it uses an older copy of them. A group that does not run there yet goes to the first other node of its line in haresources that can run it.',
    because: (_, former) => `${former} used an older copy of its configuration files`,
  },
  'other-files': {
    rule: 'While haresources differs between two nodes, all groups that the two files define differently must run on the same node, because they might share resources.',
    because: (owner, former) => `${former} could not start it, because haresources on ${owner} is different`,
  },
  unknown: {
    rule: 'During an upgrade, a node with a later version of tandem may move a group for a reason that this version does not know.',
    because: () => 'a later version of tandem decided this, for a reason that this version does not know',
  },
  'ran-last': {
    rule: 'A group with storage that has failed on all nodes is tried again only on the node that had its storage last.',
    because: (owner, former) => `it failed on ${former}, and ${owner} had its storage last`,
  },
  unhealthy: {
    rule: 'When a healthy:: check of a group fails on its node, the group goes to the first other node of its line in haresources where the checks pass, or else to one where only a part of the same checks fails. If there is none, it stays.',
    because: (owner, former) => `a health check failed on ${former}, and passed on ${owner}`,
  },
  'same-device': {
    rule: 'Groups that mount the same device must run on the same node. One of them moves as any group does, and the others follow it.',
    because: owner => `a group that mounts the same device belongs to ${owner}`,
  },
  'silent-address': {
    rule: 'When a node finds that it cannot keep an address of a group answering, it gives the group to the first other node of its line in haresources that can do better.',
    because: (_, former) => `${former} could not keep its address answering`,
  },
  'invalid-copy': {
    rule: 'When the copy of the data on the node of a group is invalid, as after a restore from a backup, the group goes to the other node.',
    because: (_, former) => `the copy of the data on ${former} was invalid`,
  },
} as const satisfies Readonly<Record<string, Text>>

export type Reason = keyof typeof texts
export const reasons = Object.keys(texts) as Reason[]

/** The reasons for moves after a failure. Moves for other reasons are planned, or return a group to where it belongs. */
const failures: ReadonlySet<Reason> = new Set<Reason>([
  'owner-dead',
  'owner-isolated',
  'start-failed',
  'resource-failed',
  'ping-lost',
  'carrier-lost',
  'duplicate-address',
  'old-files',
  'unhealthy',
  'silent-address',
])
export const isFailure = (reason: Reason): boolean => failures.has(reason)

/** A heartbeat process of a later version may pass on a reason for a move that `texts` lacks. It gets the text of `unknown`. */
const textFor = (reason: Reason): Text => texts[Object.hasOwn(texts, reason) ? reason : 'unknown']

export const ruleOf = (reason: Reason): string => textFor(reason).rule

/** Why a group moved to `owner`, as a clause. It says "the previous node" if `former` is missing or equals `owner`. */
export function becauseOf(reason: Reason, owner: string, former?: string): string {
  return textFor(reason).because(owner, former === undefined || former === owner ? 'the previous node' : former)
}

/** Why a node is isolated. An isolated node stops all its groups, without an order of an operator. */
export const isolations = {
  /** In a cluster of three or more nodes. */
  outvoted: {
    what: 'most of the other nodes do not hear this node, and may take over from it',
    fix: 'repair the network of this node',
  },
  /** In a cluster of two nodes with ping nodes. */
  alone: {
    what: 'this node reaches neither its peer nor a ping node',
    fix: 'repair the network of this node',
  },
  /** In a cluster of two nodes. */
  unheard: {
    what: 'the other node does not hear this node, and takes over',
    fix: 'check whether a firewall on the other node drops the heartbeats of this node',
  },
  copy: {
    what: 'another machine has the name and the keys of this node, and has run for longer',
    fix: 'give one of the two machines another host name',
  },
  version: {
    what: 'the versions of Tandem differ so much that the nodes cannot read the heartbeats of each other',
    ...advise(
      {
        text: 'install the newer package on the older node too; type there',
        command: 'apt install ./tandem_*.deb',
        on: 'the older node',
      },
      { text: 'on RHEL', command: 'dnf install ./tandem-[0-9]*.rpm', on: 'the older node' },
    ),
  },
} as const
export type Isolation = keyof typeof isolations

export const isolatedText = (why: Isolation): string => `${isolations[why].what}; ${isolations[why].fix}`

/** How a node knows that it cannot keep the addresses of a group answering. */
export const inabilityCauses = {
  ignores: {
    what: 'requests for its address arrive, but this host sends no answer',
    ...advise(
      { text: 'look for a rule of the firewall that drops them, with', command: 'nft list ruleset' },
      'and check the sysctl arp_ignore',
    ),
  },
  unasked: {
    what: 'requests for its address do not arrive, and this host reaches fewer ping nodes than the one that asks',
    ...advise('check the switch port and the VLAN of this host'),
  },
  lapses: {
    what: 'the lease of its address keeps ending before Tandem renews it',
    ...advise({
      text: 'find out what holds up this host, or choose longer times with',
      command: 'tandem timing',
    }),
  },
} as const
export type InabilityCause = keyof typeof inabilityCauses

/** What to do if the files of two nodes differ. */
export const pushAdvice = advise(toType('to do that in one step', 'tandem push', 'the node with the right files'))

/** What to do if no power switch confirms that a dead node is off. */
export const confirmAdvice = (node: string): Advised =>
  advise(toType(`once you have checked that ${node} is off`, `tandem fence confirm ${node} --reason WHY`))

/** A witness must not get that file. */
export const sameKeys = 'authkeys is the same on all nodes but a witness, which gets its own key from "tandem push"'

/** What an operator should check if a node is alive but sends no heartbeats. */
export const silentAlive =
  'check the heartbeat links, whether tandemd runs on that node, and whether it has the same authkeys as this one'
