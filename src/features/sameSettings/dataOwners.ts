/**
 * A disk stores owners as numbers. So a node cannot take over if the account of a service has another uid there than the one that owns
 * the data. The nodes tell each other their uids; only if one differs does the node that serves look at its disk.
 */
import { existsSync } from 'node:fs'
import { serviceAccounts } from '../../agents/builtins.ts'
import { mountOf } from '../../agents/filesystem/line.ts'
import { advise, replaceCommand, toType } from '../../common/advice.ts'
import type { Group, NodeId } from '../../common/types.ts'
import { isShellSafe } from '../../common/untrustedText.ts'
import { claimOf } from '../../core/claims.ts'
import { type Cluster, ownerOf } from '../../core/state.ts'
import type { FactValues } from '../../daemon/control/sharedFacts.ts'
import type { NodeTools } from '../../daemon/feature.ts'
import { otherData, type WrongOwner } from '../../daemon/resources/otherData.ts'
import { type Inventory, stampOf, unitsFor } from '../../files/inventory.ts'

export interface DataOwners {
  /** Reads the accounts if they may have changed, and looks at the disks where that is needed. Returns the facts for the other nodes. */
  look(c: Cluster, inventory: Inventory): Promise<FactValues>
  /** Tells the status what the facts of the nodes show now. */
  compare(c: Cluster): void
}

/** A node of a release without this fact tells no uids, so nothing is known of it. */
const tellsUids = 'uids'
const uidKey = (account: string): string => `uid ${account}`
const ownerKey = ({ name }: Group): string => `owner ${name}`

/** The folder of a PostgreSQL cluster lies three levels below that of its account. */
const deepest = 5
/** A search that has found nothing may have read many folders. */
const searchAgainMs = 600_000

export function dataOwners(tools: NodeTools, groups: readonly Group[], nowMs: () => number): DataOwners {
  const { settings, facts, host } = tools
  const withDisks = groups.filter(({ resources }) => resources.some(mountOf))
  const units = withDisks.flatMap(({ resources }) => resources.flatMap(resource => unitsFor(resource)))
  let uids = { stamp: '', byName: new Map<string, string>() }
  let own: FactValues = new Map()
  const searched = new Map<string, { readonly owns: boolean; readonly atMs: number }>()

  const run = (file: string, ...args: readonly string[]) =>
    host.run({ resource: 'accounts', action: 'ready', file, args, timeoutMs: 10_000 })

  /** systemd gives a dynamic user its files at each start, and a number is the same everywhere. */
  async function accountsOfUnits(): Promise<readonly string[]> {
    if (units.length === 0 || !existsSync('/run/systemd/system')) return []
    const { output } = await run('systemctl', 'show', '--property=User,DynamicUser', '--', ...units)
    const fixed = output.split('\n\n').filter(unit => !/^DynamicUser=yes$/m.test(unit))
    return fixed.flatMap(unit => /^User=(\D.*)$/m.exec(unit)?.[1] ?? [])
  }

  async function readUids(inventory: Inventory): Promise<void> {
    // The inventory has the files of the units.
    const stamp = `${await stampOf('/etc/passwd')} ${[...inventory.values()]}`
    if (stamp === uids.stamp) return
    const names = [...new Set([...serviceAccounts, ...units, ...(await accountsOfUnits())])].filter(isShellSafe)
    const { end, output } = await run('getent', 'passwd', ...names)
    // getent ends with 2 if it does not know a name.
    if (end.by !== 'exit' || (end.code !== 0 && end.code !== 2)) return
    const entries = [...output.matchAll(/^([^:\n]+):[^:\n]*:([1-9]\d*):/gm)]
    uids = { stamp, byName: new Map(entries.map(([, name, uid]) => [name!, uid!])) }
  }

  /** A search that does not end proves nothing, and so counts as a find. */
  async function ownsData(group: Group, uid: string): Promise<boolean> {
    const key = `${group.name} ${uid}`
    const known = searched.get(key)
    if (known && nowMs() - known.atMs < searchAgainMs) return known.owns
    const folders = group.resources.flatMap(resource => mountOf(resource)?.directory ?? [])
    const search = ['-xdev', '-maxdepth', `${deepest}`, '-uid', uid, '-printf', 'found\\n', '-quit']
    const { end, output } = await run('find', ...folders, ...search)
    const owns = end.by === 'timeout' || /^found$/m.test(output)
    searched.set(key, { owns, atMs: nowMs() })
    return owns
  }

  const factsOn = (node: NodeId): FactValues | undefined => (node === settings.self ? own : facts.of(node))

  const lacksUid = (node: NodeId, account: string, uid: string | undefined): boolean =>
    factsOn(node)?.has(tellsUids) === true && factsOn(node)!.get(uidKey(account)) !== uid

  const serverOf = (c: Cluster, group: Group): NodeId | undefined =>
    [ownerOf(c, group)].find(owner => claimOf(c, group, owner)?.state === 'running')

  /** The accounts that own data of the group here, and have another uid on another node. */
  async function ownersAtRisk(group: Group): Promise<readonly string[]> {
    const others = group.homes.filter(node => node !== settings.self)
    const found: string[] = []
    for (const [account, uid] of uids.byName)
      if (others.some(node => lacksUid(node, account, uid)) && (await ownsData(group, uid))) found.push(account)
    return found
  }

  function wrongOwner(c: Cluster, group: Group): WrongOwner | undefined {
    const server = serverOf(c, group)
    const told = server && factsOn(server)
    for (const account of told?.get(ownerKey(group))?.split(' ') ?? []) {
      const uid = told!.get(uidKey(account))
      const node = group.homes.find(one => lacksUid(one, account, uid))
      if (node === undefined) continue
      const other = factsOn(node)!.get(uidKey(account))
      const has = other === undefined ? 'has no such account' : `gives it the uid ${other}`
      const text = `${node} could not use the data of ${group.name}: they belong to ${account} with the uid ${uid}, and ${node} ${has}`
      const purpose = `to give ${node} the accounts and settings of ${server}`
      return { node, text, ...advise(toType(purpose, replaceCommand(node), server)) }
    }
    return undefined
  }

  return {
    async look(c, inventory) {
      if (withDisks.length === 0) return own
      await readUids(inventory)
      const found = new Map([...uids.byName].map(([account, uid]) => [uidKey(account), uid]))
      if (uids.stamp !== '') found.set(tellsUids, '')
      for (const group of withDisks) {
        const owners = serverOf(c, group) === settings.self ? await ownersAtRisk(group) : []
        if (owners.length > 0) found.set(ownerKey(group), owners.join(' '))
      }
      own = found
      return own
    },
    compare(c) {
      for (const group of withDisks) host.use(otherData).tellOwner(group.name, wrongOwner(c, group))
    },
  }
}
