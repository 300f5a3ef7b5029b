/**
 * What speaks against a take-over of a group: the other node has other settings or packages, or has never served the data of
 * the group. Only settings that choose other data prevent it (dataChoices.ts), and other uids end its promise (dataOwners.ts).
 */

import { join } from 'node:path'
import * as v from 'valibot'
import { advise, toType } from '../../common/advice.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { NodeId } from '../../common/types.ts'
import { claimHere } from '../../core/claims.ts'
import type { Cluster } from '../../core/state.ts'
import { isInMaintenance } from '../../core/suspension.ts'
import type { FactValues } from '../../daemon/control/sharedFacts.ts'
import type { Daemon, Feature, NodeTools } from '../../daemon/feature.ts'
import { ending, repeat } from '../../daemon/resources/repeat.ts'
import {
  differencesOf,
  groupsWithoutData,
  type HostDifference,
  hasServicesToCompare,
  type Inventory,
  inventoryReader,
} from '../../files/inventory.ts'
import type { Finding, GroupStatus } from '../../protocol/status.ts'
import { hasData } from '../../resources/safetyClass.ts'
import { monotonicClock } from '../../system/clock.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { readStoredNow } from '../../system/storedFile.ts'
import { withRemark } from '../../views/fates.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import { compareChoices } from './dataChoices.ts'
import { dataOwners } from './dataOwners.ts'

const everyMs = 5_000
/** No decision depends on these differences. */
const withoutDataMs = 10_000
/** Data are converted during a maintenance, and the other node should know of that before it ends. */
const inMaintenanceMs = 1_000
/** The nodes do not look at the same time, and a change reaches one after the other. */
const leastAgeMs = 2.5 * everyMs
const mostWarnings = 5

const Served = v.object({ version: v.literal(1), groups: v.array(v.string()) })

const untried = (group: string): string => `untried ${group}`

export function sameSettingsFeature({ dirs, node, say }: Daemon, history: HistoryFeature): Feature {
  const path = join(dirs.stateDir, 'served.json')
  const loss = 'this node no longer knows which groups it has run'
  const served = new Set(readStoredNow(path, Served, loss, text => say('WARN', text))?.groups)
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
    const marks = groups.filter(name => !served.has(name)).map(name => [untried(name), ''] as const)
    tools.facts.share(
      new Map(groups.length === 0 ? inventory : [['groups', `${groups.length}`], ...marks, ...ofOwners, ...inventory]),
    )
  }

  function remember(group: string): void {
    if (served.has(group) || !(tools && ownGroups(tools).some(({ name }) => name === group))) return
    served.add(group)
    share()
    saving = saving
      .then(() => writeDurably(path, jsonText({ version: 1, groups: [...served] })))
      .catch((error: Error) => say('info', `cannot save that ${group} has run on this node: ${error.message}`))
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
      successor === tools!.settings.self ? !served.has(name) : tools!.facts.of(successor as NodeId)?.has(untried(name))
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
    return [...new Set(groups.flatMap(({ homes }) => homes))].flatMap(peer => {
      const theirs = { node: peer, inventory: facts.of(peer) ?? new Map<string, string>() }
      // The files of the node that serves are in use, so they are probably the right ones.
      return peer === owner ? differencesOf(theirs, own) : differencesOf(own, theirs)
    })
  }

  function problems(): readonly Finding[] {
    const found = differences().filter(
      ({ text }) => monotonicClock.nowMs() - (since.get(text) ?? Number.NaN) >= leastAgeMs,
    )
    const more = found.length - mostWarnings
    const rest = {
      text: `${more} more files or packages differ`,
      ...advise(toType('to see all', 'tandem check --live')),
    }
    return [...found.slice(0, mostWarnings), ...(more > 0 ? [rest] : [])].map(one => ({
      ...one,
      level: 'error',
      code: 'UNEQUAL',
      subject: 'settings',
    }))
  }

  return {
    problems,
    join(next) {
      end()
      tools = next
      inventory = undefined
      const groups = ownGroups(next)
      if (groups.length === 0 && !hasServicesToCompare(next.settings)) return {}
      const { ended, end: endLooks } = ending()
      end = endLooks
      const read = inventoryReader(next.settings, next.host)
      const owners = dataOwners(next, groups, () => monotonicClock.nowMs())
      const compare = (c: Cluster): void => {
        owners.compare(c)
        for (const group of groups) if (inventory !== undefined) compareChoices(next, c, group, inventory)
      }
      const peers = [...new Set([...groups, ...groupsWithoutData(next.settings)].flatMap(({ homes }) => homes))]
      let compared: readonly unknown[] = []
      const lookNow = repeat(monotonicClock, ended, 0, async () => {
        const found = await read()
        if (ended.aborted) return everyMs
        const accounts = await owners.look(node().state(), found)
        if (ended.aborted) return everyMs
        ofOwners = accounts
        inventory = found
        for (const group of ranBefore) remember(group)
        share()
        const c = node().state()
        compare(c)
        const nowMs = monotonicClock.nowMs()
        since = new Map(differences().map(({ text }) => [text, since.get(text) ?? nowMs]))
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
