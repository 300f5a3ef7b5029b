/** Checks the groups of haresources against each other: no two are allowed to have the same name, address or service. */
import { comparable } from '../common/addresses.ts'
import { fnv1a } from '../common/digest.ts'
import { isLinkLocal, unscoped } from '../common/hostNetwork.ts'
import { holdsNothing, mostGroups, type NodeId, type Resource } from '../common/types.ts'
import type { Word } from './lines.ts'
import { type Diagnostics, type TextRange, wholeFile } from './problem.ts'
import type { ResourceWord } from './resourceWord.ts'
import { type AddressFacts, checkOwner } from './serviceAddress.ts'

/** A resource and its place in haresources. */
export interface PlacedResource extends ResourceWord {
  readonly resource: Resource
  /** The service address, normalized by `comparable`. */
  readonly address: string | undefined
  /** The interface that haresources names for the address. */
  readonly device: Word | undefined
}

export interface GroupLine {
  readonly node: Word
  readonly home: NodeId
  /** The name of the group: `web` if the line has `name=web`, otherwise the first resource. */
  readonly name: Word
  /** Never empty. */
  readonly placed: readonly PlacedResource[]
  /** False if `placed` lacks a resource, because its text in haresources has an error. */
  readonly complete: boolean
  /** The line has the word `data=none`. */
  readonly noData: boolean
}

/** What ha.cf says about addresses that cannot be service addresses. All addresses are normalized by `comparable`. */
export interface TakenAddresses {
  /** The addresses of nodes in ucast lines. */
  readonly peers: ReadonlySet<string>
  readonly pings: ReadonlySet<string>
  /** Interfaces of this host that have heartbeat links. */
  readonly heartbeats: ReadonlySet<string>
  /** What this host knows about an address, such as the node that has it. */
  factsOf?(address: string): AddressFacts
}

/** @param unread the number of groups in the file after `rows`. */
export function checkConflicts(
  rows: readonly GroupLine[],
  unread: number,
  taken: TakenAddresses,
  diagnostics: Diagnostics,
): void {
  checkCount(rows, unread, diagnostics)
  checkNames(
    rows.filter(row => row.complete),
    diagnostics,
  )
  checkAddresses(rows, taken, diagnostics)
  checkSharedResources(rows, diagnostics)
}

/** Checks that no two groups have the same name, or names with the same checksum: heartbeats identify a group by that checksum. */
function checkNames(rows: readonly GroupLine[], diagnostics: Diagnostics): void {
  const seen = new Map<string, TextRange>()
  const hashes = new Map<number, string>()
  const fix = 'give this group another name: after the node, write for example "name=web"'
  for (const { name } of rows) {
    const first = seen.get(name.text)
    const alike = hashes.get(fnv1a(name.text))
    if (first) {
      const text = `two groups have the name "${name.text}"`
      diagnostics.error('HA203', name, { text, why: `the group in line ${first.line} has it too`, fix })
    } else if (alike !== undefined) {
      const text = `heartbeats cannot distinguish "${name.text}" from "${alike}"`
      diagnostics.error('HA217', name, { text, why: 'both names have the same checksum', fix })
    }
    seen.set(name.text, first ?? name)
    hashes.set(fnv1a(name.text), name.text)
  }
}

function checkAddresses(
  rows: readonly GroupLine[],
  { peers, pings, heartbeats, factsOf }: TakenAddresses,
  diagnostics: Diagnostics,
): void {
  const seen = new Map<string, { readonly word: Word; readonly scope: string | undefined }[]>()
  for (const { args, address, device } of rows.flatMap(row => row.placed)) {
    if (address === undefined) continue
    const word = args[0]!
    // A link-local address is one address only together with its interface.
    const scope = isLinkLocal(address) ? device?.text : undefined
    const isHere = (other: string | undefined): boolean => scope === undefined || other === undefined || other === scope
    const first = seen.get(address)?.find(one => isHere(one.scope))
    if (first) {
      const why = `line ${first.word.line} has it too`
      diagnostics.error('HA209', word, {
        text: `the address of "${word.text}" is written twice`,
        why,
        fix: isLinkLocal(address) ? 'remove one of them, or write another interface after each' : 'remove one of them',
      })
    } else if (isAmong(peers, address, isHere)) {
      const why = 'a ucast line in ha.cf sends heartbeats to it'
      diagnostics.error('HA209', word, {
        text: `"${word.text}" is the address of a node`,
        why,
        fix: 'write an address that no host has',
      })
    } else if (isAmong(pings, address, isHere)) {
      const why = 'the node that has the address would answer its own pings'
      diagnostics.error('HA219', word, {
        text: `"${word.text}" is also a ping node in ha.cf`,
        why,
        fix: 'in the ping line of ha.cf, write the address of a router instead',
      })
    } else if (factsOf) {
      const facts = factsOf(address)
      if (scope === undefined || facts.device === scope) checkOwner(word, facts, heartbeats, diagnostics)
    }
    if (!first) seen.set(address, [...(seen.get(address) ?? []), { word, scope }])
  }
}

/** @param written may have scopes, as in `fe80::1%eth0`. */
function isAmong(
  written: ReadonlySet<string>,
  address: string,
  isHere: (scope: string | undefined) => boolean,
): boolean {
  if (!isLinkLocal(address)) return written.has(address)
  return [...written].some(one => comparable(unscoped(one)) === address && isHere(one.split('%')[1]))
}

/**
 * Warns if haresources has the same resource twice. If it is in two groups, moving one group stops it for the other too. If it is
 * twice in one group, its later entry stops it while the resources between the two entries still need it.
 */
function checkSharedResources(rows: readonly GroupLine[], diagnostics: Diagnostics): void {
  const seen = new Map<string, { readonly row: GroupLine; readonly line: number }>()
  for (const row of rows) {
    for (const { word, address, resource } of row.placed) {
      const first = seen.get(word.text)
      if (holdsNothing(resource) && first?.row !== row) {
        seen.set(word.text, { row, line: word.line }) // several groups may share one check or hook
        continue
      }
      if (first && address === undefined && word !== row.name) {
        const advice =
          first.row === row
            ? { why: 'this group has it already', fix: 'remove one of them' }
            : {
                why: `line ${first.line} has it too; when one of the groups moves, the resource stops for both`,
                fix: 'keep it in one group, or write both groups on one line',
              }
        diagnostics.warning('HA213', word, { text: `the resource "${word.text}" is written twice`, ...advice })
      }
      seen.set(word.text, first ?? { row, line: word.line })
    }
  }
}

function checkCount(rows: readonly GroupLine[], unread: number, diagnostics: Diagnostics): void {
  const surplus = rows[mostGroups]
  if (surplus) {
    const text = `${rows.length + unread} groups are too many: the limit is ${mostGroups}`
    diagnostics.error('HA212', surplus.node, {
      text,
      why: 'a heartbeat has no room for more',
      fix: 'join groups: write the resources of several groups on one line',
    })
  }
  if (rows.length === 0 && diagnostics.problems.length === 0) {
    const fix = 'write a line with a node and resources, such as: alpha 10.0.0.100/24/eth0 apache2'
    diagnostics.warning('HA216', wholeFile, {
      text: 'haresources has no groups',
      why: 'the cluster has nothing to run',
      fix,
    })
  }
}
