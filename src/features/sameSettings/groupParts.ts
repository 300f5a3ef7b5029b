/**
 * The parts of one group. The node that runs it surveys them whenever something has changed there. The other nodes learn them from its
 * facts, and each node tells what it has of them.
 */
import * as v from 'valibot'
import type { Host } from '../../agents/base/host.ts'
import type { Group, NodeId } from '../../common/types.ts'
import { claimHere } from '../../core/claims.ts'
import { type Cluster, ownerOf } from '../../core/state.ts'
import type { FactValues } from '../../daemon/control/sharedFacts.ts'
import type { NodeTools } from '../../daemon/feature.ts'
import { differencesInParts, type HostDifference, itemsAfter } from '../../files/differences.ts'
import { packageDatabases, stampOf } from '../../files/inventory.ts'
import { type PartsScope, type PartValues, partsReader } from '../../files/parts.ts'
import { ownProgram } from '../../system/program.ts'
import { explain } from '../../system/ran.ts'
import { parseJson } from '../../system/storedFile.ts'

export const StoredParts = v.object({
  parts: v.array(v.string()),
  /** Those that the group had when it last ran here. */
  tried: v.optional(v.array(v.string())),
  /** What this node lacked when it last heard the node that served: the part, the value here, and the difference. */
  lacks: v.array(v.object({ part: v.string(), value: v.string(), text: v.string() })),
})
export type StoredParts = v.InferOutput<typeof StoredParts>

export interface GroupParts {
  readonly group: Group
  /** Returns the facts for the other nodes. */
  look(c: Cluster): Promise<FactValues>
  /** Undefined for a node that has not told of the same parts. */
  differences(c: Cluster): ReadonlyMap<NodeId, readonly HostDifference[] | undefined>
  /** What this node lacked of the node that has served, while nobody can compare that. */
  lacks(): readonly string[]
  hasNewParts(): boolean
  stored(): StoredParts
  end(): void
}

/** A survey must not slow a take-over down, and a service opens its files only after its start. */
const afterStartMs = 10_000
const leastPauseMs = 15_000
const afterFailureMs = 600_000
/** Each part needs room in the heartbeats. */
const [mostParts, longestPart] = [400, 200]
/** A change of these can bring new parts, as a change of a part can. */
const sources = [...packageDatabases, '/etc/cron.d', '/etc/systemd/system', '/etc/shadow']

/** The versions of packages may differ during an update, and the settings with them. */
export function forbidsMove(differences: readonly HostDifference[]): boolean {
  const isUpdating = differences.some(({ kind }) => kind === 'older' || kind === 'newer')
  return differences.some(({ kind }) => kind === 'missing' || (kind === 'changed' && !isUpdating))
}

interface Options {
  readonly scope: PartsScope
  readonly before: StoredParts | undefined
  readonly say: (text: string) => void
  readonly lookSoon: () => void
}

async function survey(
  host: Pick<Host, 'run'>,
  { name }: Group,
  scope: PartsScope,
  cancel: AbortSignal,
): Promise<readonly string[] | string> {
  const args = ['survey', JSON.stringify(scope)]
  const ran = await host.run({
    resource: `parts of ${name}`,
    action: 'ready',
    file: ownProgram('tandem'),
    args,
    isParsed: true,
    timeoutMs: 300_000,
    cancel,
  })
  const parts = ran.ok ? parseJson(v.array(v.string()), ran.output.trim().split('\n').at(-1)) : undefined
  return (
    parts?.filter(part => part.length <= longestPart).slice(0, mostParts) ?? explain({ ...ran, command: 'the survey' })
  )
}

export function groupParts(
  { settings, facts, host }: NodeTools,
  group: Group,
  { scope, before, say, lookSoon }: Options,
): GroupParts {
  const { self } = settings
  const prefix = `part ${group.name} `
  const ending = new AbortController()
  const reader = partsReader(settings, host, scope, lookSoon)
  const isWanted = (part: string): boolean =>
    ![...scope.leftOut, ...scope.moving].some(word => `${part.replace(/^\S+ /, '')}/`.startsWith(`${word}/`))
  let { parts, tried, lacks }: StoredParts = before ?? { parts: [], lacks: [] }
  parts = parts.filter(isWanted)
  let values: PartValues = new Map()
  /** What the last survey has seen, what the last look has seen, and when the next survey may begin. */
  const pace = { surveyed: '', seen: '', notBeforeMs: undefined as number | undefined }

  const others = group.homes.filter(node => node !== self)
  /** Hashes of another key cannot be compared. */
  const keyItem = `parts ${group.name}`
  const valuesOn = (node: NodeId): PartValues | undefined => {
    const told = facts.of(node)
    return told?.get(keyItem) === reader.key ? itemsAfter(prefix, told) : undefined
  }

  function differences(c: Cluster): ReturnType<GroupParts['differences']> {
    const owner = ownerOf(c, group)
    const own = { node: self, inventory: values }
    return new Map(
      (owner === self ? others : [owner]).map(node => {
        const inventory = valuesOn(node)
        const theirs = inventory && { node, inventory }
        return [node, theirs && (owner === self ? differencesInParts(own, theirs) : differencesInParts(theirs, own))]
      }),
    )
  }

  async function surveyAgain(c: Cluster): Promise<void> {
    const found = await survey(host, group, scope, ending.signal)
    if (ending.signal.aborted) return
    pace.notBeforeMs = performance.now() + (typeof found === 'string' ? afterFailureMs : leastPauseMs)
    if (typeof found === 'string') {
      pace.surveyed = ''
      return say(`cannot find out which packages and files ${group.name} needs: ${found}`)
    }
    // After a take-over, this node does not find what it lacks.
    const all = [...differences(c).values()]
    const isOpen = (part: string): boolean => all.some(some => some?.some(one => one.part === part) ?? true)
    parts = [...new Set([...found, ...parts.filter(isOpen)])].sort()
    lookSoon()
  }

  async function surveyIfDue(c: Cluster): Promise<void> {
    const stamps = (await Promise.all(sources.map(stampOf))).join()
    const seen = `${stamps} ${[...values].filter(([part, value]) => part.startsWith('path /etc/') && value !== '').map(([part, value]) => part + value.split(' ')[0])}`
    // An installation that is under way has only some of its packages.
    const isSettled = seen === pace.seen
    pace.seen = seen
    pace.notBeforeMs ??= performance.now() + afterStartMs
    if (!isSettled || seen === pace.surveyed || performance.now() < pace.notBeforeMs) return
    Object.assign(pace, { surveyed: seen, notBeforeMs: Number.POSITIVE_INFINITY })
    void surveyAgain(c)
  }

  return {
    group,
    async look(c) {
      const isServing = claimHere(c, group).state === 'running'
      const owner = ownerOf(c, group)
      const told = owner === self ? undefined : valuesOn(owner)
      if (told !== undefined && told.size > 0) parts = [...told.keys()].filter(isWanted).sort()
      values = await reader.read(parts)
      if (isServing) await surveyIfDue(c)
      else if (pace.notBeforeMs !== Number.POSITIVE_INFINITY)
        Object.assign(pace, { surveyed: '', notBeforeMs: undefined })
      if (parts.length > 0 && (isServing || tried === undefined)) tried = parts
      const [...found] = differences(c).values()
      const missed =
        owner === self ? [] : found.flat().filter(one => one?.kind === 'missing' || one?.kind === 'changed')
      lacks = found.includes(undefined)
        ? lacks.filter(({ part, value }) => values.get(part) === value)
        : missed.map(one => ({ part: one!.part, value: values.get(one!.part)!, text: one!.text }))
      if (parts.length === 0) return new Map()
      return new Map([[keyItem, reader.key], ...[...values].map(([part, value]) => [prefix + part, value] as const)])
    },
    differences,
    lacks: () => (others.some(node => valuesOn(node) === undefined) ? lacks.map(({ text }) => text) : []),
    hasNewParts: () =>
      tried !== undefined && parts.some(part => !/^(login|account) /.test(part) && !tried!.includes(part)),
    stored: () => ({ parts, ...(tried && { tried }), lacks }),
    end() {
      ending.abort()
      reader.end()
    },
  }
}
