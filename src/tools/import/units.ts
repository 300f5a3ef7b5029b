/** Finds what moves together, on both nodes: each sync group, and each other instance. Compares the two files. */
import { type Findings, shown } from './findings.ts'
import type { Address, Both, Instance, NodeModel, Place, SyncGroup, Tracker } from './model.ts'
import type { NodeReading } from './node.ts'

/** One node's part of a group. */
export interface Side {
  readonly node: string
  /** In the same order on both nodes. */
  readonly instances: readonly Instance[]
  readonly syncGroup: SyncGroup | undefined
}

export type Unit = Both<Side>

export const both = <T, U>([first, second]: Both<T>, make: (one: T, nth: 0 | 1) => U): Both<U> => [
  make(first, 0),
  make(second, 1),
]

/** In the order in which keepalived calls their scripts. */
export const trackersOf = ({ instances, syncGroup }: Side): readonly Tracker[] => [
  ...instances,
  ...(syncGroup ? [syncGroup] : []),
]

export const headOf = ({ instances, syncGroup }: Side): Tracker => syncGroup ?? instances[0]!

export function unitsOf(readings: Both<NodeReading>, findings: Findings): readonly Unit[] {
  const nodes = both(readings, ({ model }) => model)
  const partners = matchInstances(nodes, findings)
  for (const pair of partners) {
    compareAddresses(pair, nodes, findings)
    compareProtocol(pair, readings, findings)
  }
  const groupOf = (pair: Both<Instance>): Both<SyncGroup | undefined> =>
    both(nodes, ({ syncGroups }, nth) => syncGroups.find(({ members }) => members.includes(pair[nth].name)))
  const units: Unit[] = []
  const done = new Set<Both<Instance>>()
  for (const pair of partners) {
    if (done.has(pair)) continue
    const groups = groupOf(pair)
    const fellows = both(groups, (group, nth) =>
      partners.filter(one => one === pair || group?.members.includes(one[nth].name)),
    )
    const [members, others] = fellows
    for (const one of fellows.flat()) done.add(one)
    if (members.length !== others.length || members.some(one => !others.includes(one))) {
      const at = both(groups, (group, nth) => (group ?? pair[nth]).at)
      findings.refusal(
        'differs',
        at,
        'the files do not put the same instances into a sync group',
        'write the same groups in both',
      )
      continue
    }
    const unit = both(nodes, ({ name }, nth) => ({
      node: name,
      instances: members.map(one => one[nth]),
      syncGroup: groups[nth],
    }))
    if (members.some(([{ addresses }]) => addresses.length > 0)) units.push(unit)
    else {
      const text = `${shown(headOf(unit[0]).name)} has no address, and Tandem's checks and hooks belong to one`
      const fix =
        'write its address in virtual_ipaddress; if a script moves the address, write that script as a resource of Tandem'
      findings.refusal(
        'no-address',
        both(unit, side => headOf(side).at),
        text,
        fix,
      )
    }
  }
  return units
}

/** keepalived pairs instances by virtual_router_id, and their names may differ. The addresses say most surely what is meant. */
function matchInstances(nodes: Both<NodeModel>, findings: Findings): readonly Both<Instance>[] {
  const [first, second] = both(nodes, ({ instances }) => instances)
  const addresses = new Map(
    [...first, ...second].map(one => [one, new Set(one.addresses.map(({ address }) => address))]),
  )
  const share = (a: Instance, b: Instance): boolean => a.addresses.some(({ address }) => addresses.get(b)!.has(address))
  const sameId = (a: Instance, b: Instance): boolean => a.routerId.value === b.routerId.value
  const likenesses: readonly (typeof share)[] = [
    (a, b) => sameId(a, b) && share(a, b),
    share,
    sameId,
    (a, b) => a.name === b.name,
  ]
  const partner = new Map<Instance, Instance>()
  const free = new Set(second)
  for (const isAlike of likenesses)
    for (const one of first.filter(one => !partner.has(one))) {
      const other = [...free].find(other => isAlike(one, other))
      if (other !== undefined && free.delete(other)) partner.set(one, other)
    }
  const alone = [first.filter(one => !partner.has(one)), [...free]] as const
  both(alone, (instances, nth) => {
    for (const { at, name, addresses } of instances) {
      const text = `${nodes[1 - nth]!.name} has no instance like ${shown(name)}, so its addresses cannot move`
      findings.refusal('differs', [at, addresses[0]?.at], text, 'write it in both files, or in none')
    }
  })
  return first.flatMap(one => (partner.has(one) ? [[one, partner.get(one)!] as const] : []))
}

const withMask = ({ address, mask }: Address): string => `${address}/${mask}`

function compareAddresses(pair: Both<Instance>, nodes: Both<NodeModel>, findings: Findings): void {
  both(pair, ({ addresses }, nth) => {
    const others = new Set(pair[1 - nth]!.addresses.map(withMask))
    for (const one of addresses.filter(one => !others.has(withMask(one)))) {
      const text = `the addresses differ: ${nodes[nth].name} has ${withMask(one)}, and ${nodes[1 - nth]!.name} has not`
      findings.refusal('differs', [one.at, one.listAt], text, 'write the same addresses and masks in both files')
    }
  })
}

/** With these differences each node drops the packets of the other. */
function compareProtocol(pair: Both<Instance>, readings: Both<NodeReading>, findings: Findings): void {
  const compare = (
    what: string,
    of: (one: Instance, nth: 0 | 1) => { readonly value: unknown; readonly at?: Place | undefined },
  ): void => {
    const settings = both(pair, of)
    if (settings[0].value === settings[1].value) return
    const text = `${what} differs between the files, so the nodes may not hear each other, and both hold the address`
    findings.fault(
      'deaf',
      both(settings, ({ at }, nth) => at ?? pair[nth].at),
      text,
      'look with "ip address" on both, and write the same',
    )
  }
  compare('virtual_router_id', ({ routerId }) => routerId)
  compare('advert_int', ({ advertMs }) => advertMs)
  compare('the password', ({ name, authenticationAt }, nth) => ({
    value: readings[nth].passwords.get(name),
    at: authenticationAt,
  }))
}
