/**
 * What speaks against a take-over of a group: the other node lacks a part of it, has other settings, or has never served it. A missing
 * part forbids the moves that can wait. Only settings that choose other data prevent a take-over (dataChoices.ts), and other uids end
 * its promise (dataOwners.ts).
 */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import * as v from 'valibot'
import { advise, toType } from '../../common/advice.ts'
import { jsonText } from '../../common/jsonText.ts'
import { alikeName } from '../../common/serviceFiles.ts'
import type { NodeId } from '../../common/types.ts'
import { claimHere } from '../../core/claims.ts'
import type { Cluster } from '../../core/state.ts'
import { ownerOf } from '../../core/state.ts'
import { isInMaintenance } from '../../core/suspension.ts'
import type { FactValues } from '../../daemon/control/sharedFacts.ts'
import type { Daemon, Feature, NodeTools } from '../../daemon/feature.ts'
import { ending, type LookNow, repeat } from '../../daemon/resources/repeat.ts'
import { differencesOf, type HostDifference } from '../../files/differences.ts'
import { groupsWithoutData, hasServicesToCompare, type Inventory, inventoryReader } from '../../files/inventory.ts'
import { partsScopeOf } from '../../files/parts.ts'
import type { Finding, GroupStatus, Wording } from '../../protocol/status.ts'
import { hasData } from '../../resources/safetyClass.ts'
import { monotonicClock } from '../../system/clock.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { readStoredNow } from '../../system/storedFile.ts'
import { withRemark } from '../../views/fates.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import { compareChoices } from './dataChoices.ts'
import { dataOwners } from './dataOwners.ts'
import { forbidsMove, type GroupParts, groupParts, StoredParts } from './groupParts.ts'

const everyMs = 5_000
/** No decision depends on these differences. */
const withoutDataMs = 10_000
/** Data are converted during a maintenance, and the other node should know of that before it ends. */
const inMaintenanceMs = 1_000
/** The nodes do not look at the same time, and a change reaches one after the other. */
const leastAgeMs = 2.5 * everyMs
const mostWarnings = 5

const Served = v.object({ version: v.literal(1), groups: v.array(v.string()) })

const Parts = v.object({ version: v.literal(1), groups: v.record(v.string(), StoredParts) })

const untried = (group: string): string => `untried ${group}`

export function sameSettingsFeature({ dirs, node, say }: Daemon, history: HistoryFeature): Feature {
  const path = join(dirs.stateDir, 'served.json')
  const loss = 'this node no longer knows which groups it has run'
  const served = new Set(readStoredNow(path, Served, loss, text => say('WARN', text))?.groups)
  const partsPath = join(dirs.stateDir, 'parts.json')
  const partsLoss = 'this node learns anew what its groups need'
  let stored = readStoredNow(partsPath, Parts, partsLoss, text => say('WARN', text))?.groups ?? {}
  let allParts: readonly GroupParts[] = []
  let ofParts: FactValues = new Map()
  /** What this node had when it was last found to be like the others. */
  let alike = ''
  let saving: Promise<unknown> = Promise.resolve()
  let tools: NodeTools | undefined
  let inventory: Inventory | undefined
  let ofOwners: FactValues = new Map()
  /** For each difference: since when each look has found it. */
  let since = new Map<string, number>()
  let end = (): void => {}

  const ownGroups = ({ settings: { groups, self } }: NodeTools) =>
    groups.filter(group => hasData(group) && group.homes.length > 1 && group.homes.includes(self))

  function share(): void {
    if (tools === undefined || inventory === undefined) return
    const groups = ownGroups(tools).map(({ name }) => name)
    const marks = groups.filter(isUntriedHere).map(name => [untried(name), ''] as const)
    const ofData = groups.length === 0 ? [] : [['groups', `${groups.length}`] as const, ...marks, ...ofOwners]
    tools.facts.share(new Map([...ofData, ...inventory, ...ofParts]))
  }

  const isUntriedHere = (name: string): boolean =>
    !served.has(name) || allParts.some(one => one.group.name === name && one.hasNewParts())

  function save(file: string, text: string): void {
    saving = saving
      .then(() => writeDurably(file, text))
      .catch((error: Error) => say('info', `cannot write ${file}: ${error.message}`))
  }

  function remember(group: string): void {
    if (served.has(group) || !(tools && ownGroups(tools).some(({ name }) => name === group))) return
    served.add(group)
    share()
    save(path, jsonText({ version: 1, groups: [...served] }))
  }

  // An earlier release has left no file.
  const ranBefore = new Set<string>()
  history.giveAll({ add: ({ code, group }) => void (code === 'group-running' && group && ranBefore.add(group)) })

  /** Also where a person decides on the take-over. */
  function withTrial(group: GroupStatus): GroupStatus {
    const { name, takeover, on } = group
    const homes = ownGroups(tools!).find(one => one.name === name)?.homes
    const successor = homes && (takeover?.node ?? homes.find(one => !on.includes(one)))
    if (takeover === undefined || successor === undefined) return group
    const isUntried =
      successor === tools!.settings.self
        ? isUntriedHere(name)
        : tools!.facts.of(successor as NodeId)?.has(untried(name))
    return isUntried
      ? withRemark({ ...group, takeover: { ...takeover, untried: true } }, ` (not tried on ${successor})`)
      : group
  }

  function differences(): readonly HostDifference[] {
    if (tools === undefined || inventory === undefined) return []
    const { settings, facts } = tools
    const groups = [...ownGroups(tools), ...groupsWithoutData(settings)]
    const [group] = groups
    const owner = group && node().state().groups.get(group.name)?.assignment.owner
    const own = { node: settings.self, inventory }
    const ofFiles = [...new Set(groups.flatMap(({ homes }) => homes))].flatMap(peer => {
      const theirs = { node: peer, inventory: facts.of(peer) ?? new Map<string, string>() }
      // The files of the node that serves are in use, so they are probably the right ones.
      return peer === owner ? differencesOf(theirs, own) : differencesOf(own, theirs)
    })
    // The inventory names the very file.
    const isNamed = ({ part }: HostDifference): boolean => ofFiles.some(one => `${one.part}/`.startsWith(`${part}/`))
    const others = allParts.flatMap(one => differencesIn(one, node().state())).filter(one => !isNamed(one))
    return [...new Map([...ofFiles, ...others].map(one => [one.text, one])).values()]
  }

  const differencesIn = (parts: GroupParts, c: Cluster): HostDifference[] =>
    [...parts.differences(c).values()].flatMap(some => some ?? [])

  const lasts = ({ part }: HostDifference): boolean =>
    monotonicClock.nowMs() - (since.get(part) ?? Number.NaN) >= leastAgeMs

  function judge(c: Cluster): void {
    const all = [...differences(), ...allParts.flatMap(one => differencesIn(one, c))]
    since = new Map(all.map(({ part }) => [part, since.get(part) ?? monotonicClock.nowMs()]))
    for (const parts of allParts) {
      const { group } = parts
      const is = ownerOf(c, group) !== tools!.settings.self && forbidsMove(differencesIn(parts, c).filter(lasts))
      if (is !== c.groups.get(group.name)!.lacksParts) node().post({ type: 'lacksParts', group: group.name, is })
    }
    const now = Object.fromEntries(allParts.map(one => [one.group.name, one.stored()]))
    if (jsonText(now) !== jsonText(stored)) save(partsPath, jsonText({ version: 1, groups: now }))
    stored = now
    // `tandem sync` replaces no file that is newer than this mark.
    const isKnown =
      allParts.length > 0 &&
      allParts.every(one =>
        one
          .differences(c)
          .values()
          .every(some => some !== undefined),
      )
    const own = `${[...ofParts]}`
    if (!isKnown || all.length > 0 || own === alike) return
    alike = own
    save(join(dirs.stateDir, alikeName), '')
  }

  function problems(): readonly Finding[] {
    const found = differences().filter(lasts)
    const lacks = allParts.flatMap(one =>
      one.lacks().map(text => ({
        text: `${one.group.name} may not work on ${tools!.settings.self}: when the nodes were last compared, ${text}`,
        ...advise('bring the other node back, or make that change here too'),
      })),
    )
    function some(all: readonly Wording[], level: Finding['level']): Finding[] {
      const more = all.length - mostWarnings
      const rest = {
        text: `${more} more files or packages differ`,
        ...advise(toType('to see all', 'tandem sync --dry-run')),
      }
      return [...all.slice(0, mostWarnings), ...(more > 0 ? [rest] : [])].map(({ text, fix, commands }) => ({
        ...{ level, code: 'UNEQUAL', subject: 'settings', text },
        ...(fix !== undefined && { fix }),
        ...(commands && { commands }),
      }))
    }
    const { newer = [], other = [] } = Object.groupBy(found, ({ kind }) => (kind === 'newer' ? kind : 'other'))
    return [...some([...lacks, ...other], 'error'), ...some(newer, 'warning')]
  }

  return {
    problems,
    join(next) {
      end()
      tools = next
      inventory = undefined
      allParts = []
      ofParts = new Map()
      const groups = ownGroups(next)
      if (groups.length === 0 && !hasServicesToCompare(next.settings)) return {}
      const { ended, end: endLooks } = ending()
      const shared = existsSync('/run/systemd/system') ? [...groups, ...groupsWithoutData(next.settings)] : []
      const ownParts = shared.flatMap(group => {
        const scope = partsScopeOf(next.settings, group)
        const options = {
          scope,
          before: stored[group.name],
          say: (text: string) => say('WARN', text),
          lookSoon: () => lookNow(1_000),
        }
        return scope.units.length + scope.added.length === 0 ? [] : groupParts(next, group, options)
      })
      allParts = ownParts
      end = () => {
        endLooks()
        for (const one of ownParts) one.end()
      }
      const read = inventoryReader(next.settings, next.host)
      const owners = dataOwners(next, groups, () => monotonicClock.nowMs())
      const compare = (c: Cluster): void => {
        owners.compare(c)
        for (const group of groups) if (inventory !== undefined) compareChoices(next, c, group, inventory)
      }
      const peers = [...new Set([...groups, ...groupsWithoutData(next.settings)].flatMap(({ homes }) => homes))]
      let compared: readonly unknown[] = []
      const lookNow: LookNow = repeat(monotonicClock, ended, 0, async () => {
        const found = await read()
        if (ended.aborted) return everyMs
        const accounts = await owners.look(node().state(), found)
        const parts: FactValues[] = []
        for (const one of ownParts) if (!ended.aborted) parts.push(await one.look(node().state()))
        if (ended.aborted) return everyMs
        ofParts = new Map(parts.flatMap(some => [...some]))
        ofOwners = accounts
        inventory = found
        for (const group of ranBefore) remember(group)
        share()
        const c = node().state()
        compare(c)
        judge(c)
        if (groups.length === 0) return withoutDataMs
        return groups.some(({ name }) => isInMaintenance(c, name)) ? inMaintenanceMs : everyMs
      })
      return {
        settled(c) {
          const heard = peers.map(peer => next.facts.of(peer))
          if (heard.some((facts, at) => facts !== compared[at])) {
            compare(c)
            lookNow()
          }
          compared = heard
          for (const group of groups)
            if (!served.has(group.name) && claimHere(c, group).state === 'running') remember(group.name)
        },
        status: status => ({ ...status, groups: status.groups.map(withTrial) }),
      }
    },
    async close() {
      end()
      await saving
    },
  }
}
