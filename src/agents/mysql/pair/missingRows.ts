/**
 * What a node records about risky settings: the rows that a replica may lack because of them, and the filters that were there when
 * Tandem was upgraded.
 */
import * as v from 'valibot'
import type { TextFiles } from '../../../system/durableFiles.ts'
import { parseJson } from '../../../system/storedFile.ts'
import { usualForm } from '../sql/riskySettings.ts'

const riskFields = {
  /** The node whose server has the setting. */
  node: v.string(),
  /** As in `riskySettings`. */
  kind: v.string(),
  /** Such as `replicate_ignore_db=app`. */
  setting: v.string(),
  /** The rows at risk, in words. */
  rows: v.string(),
}
const risks = v.array(v.object(riskFields))

const gaps = v.array(
  v.object({
    ...riskFields,
    /** The node whose database may lack the rows. */
    lacks: v.string(),
    /** The positions at the last check without the setting. While they stay the same, no row was dropped. */
    since: v.optional(v.string()),
    /** When the setting was first seen, by the clock of the database server. */
    atS: v.optional(v.number()),
  }),
)

const inherited = v.object({
  filters: v.array(v.object({ node: v.string(), setting: v.string() })),
  /** Only after an upgrade: the nodes whose server has been seen since. The others may have more such filters. */
  seen: v.optional(v.array(v.string())),
})

/** Where a replica stood when it was found stopped: the end of its own binary log, and its transactions. */
const halt = v.object({ file: v.string(), offset: v.number(), gtids: v.string(), atS: v.number() })

/** From the last check that saw a replica and its primary: the run and position of the primary, and what the replica had of its writes. */
const mark = v.object({
  server: v.string(),
  startedAtS: v.optional(v.number()),
  position: v.string(),
  applied: v.string(),
  /** The primary has lacked those since. */
  isLost: v.optional(v.literal(true)),
})

/** For each replica: its position and that of its primary at the last check, and its halt, until it has gone on from there. */
const progress = v.record(
  v.string(),
  v.object({ positions: v.optional(v.string()), halt: v.optional(halt), mark: v.optional(mark) }),
)

export type RowRisk = Readonly<v.InferOutput<typeof risks>[number]>
export type Gap = Readonly<v.InferOutput<typeof gaps>[number]>
export type Inherited = v.InferOutput<typeof inherited>
export type ReplicaHalt = v.InferOutput<typeof halt>
export type Mark = v.InferOutput<typeof mark>
export type ReplicaProgress = v.InferOutput<typeof progress>

export const areRisks = (found: unknown): boolean => v.is(risks, found)

export interface RiskRecords {
  readonly gaps: readonly Gap[]
  /** The file of `gaps`. */
  readonly path: string
  readonly inherited: Inherited
}

export interface RiskFiles {
  records(nodes: readonly string[]): RiskRecords
  saveGaps(next: readonly Gap[]): Promise<void>
  saveInherited(next: Inherited): Promise<void>
  /** Notes whether this is an upgrade. Must come before the first record of a role, which would look like one of an older release. */
  open(): Promise<void>
  progress(): ReplicaProgress
  saveProgress(next: ReplicaProgress): Promise<void>
}

/** The filters that keep their fail-over without the key. @param found the risks that are seen now. */
export function inheritedOf(records: RiskRecords | undefined, found: readonly RowRisk[]): Inherited['filters'] {
  const { filters = [], seen } = records?.inherited ?? {}
  const first = found.filter(({ node, kind }) => kind === 'filter' && seen?.includes(node) === false)
  return [...filters, ...first.map(({ node, setting }) => ({ node, setting: usualForm(setting) }))].filter(
    (one, at, all) => all.findIndex(({ node, setting }) => node === one.node && setting === one.setting) === at,
  )
}

/** @param hasOlderRecords whether an older release has left files of this resource. */
export function riskFiles(
  { lasting, sinceBoot }: { readonly lasting: TextFiles; readonly sinceBoot: TextFiles },
  name: string,
  hasOlderRecords: () => boolean,
): RiskFiles {
  const gapFile = sturdyFile(lasting, sinceBoot, `mysqlrole-${name}.gaps.json`)
  const inheritedFile = sturdyFile(lasting, sinceBoot, `mysqlrole-${name}.inherited.json`)
  const progressFile = `mysqlrole-${name}.marks.json`
  const readInherited = (): Inherited => {
    const text = inheritedFile.read()
    if (text === undefined && hasOlderRecords()) return { filters: [], seen: [] }
    return parseJson(inherited, text) ?? { filters: [] }
  }
  const damaged = (node: string): Gap => ({
    node,
    lacks: node,
    kind: 'skip',
    setting: 'a setting whose record is damaged',
    rows: 'rows',
  })
  return {
    records: nodes => ({
      gaps: parseJson(gaps, gapFile.read() ?? '[]') ?? nodes.map(damaged),
      path: gapFile.path(),
      inherited: readInherited(),
    }),
    saveGaps: async next => (next.length === 0 ? gapFile.remove() : gapFile.write(next)),
    saveInherited: inheritedFile.write,
    open: () => inheritedFile.write(readInherited()),
    progress: () => parseJson(progress, sinceBoot.read(progressFile)) ?? {},
    async saveProgress(next) {
      const text = `${JSON.stringify(next)}\n`
      if (text !== sinceBoot.read(progressFile)) await sinceBoot.write(progressFile, text)
    },
  }
}

/** A file in the state folder. While that folder cannot be written, a copy in the run folder takes its place. */
function sturdyFile(lasting: TextFiles, sinceBoot: TextFiles, name: string) {
  const copy = `${name}.unsaved`
  return {
    read: (): string | undefined => sinceBoot.read(copy) ?? lasting.read(name),
    path: (): string => (sinceBoot.read(copy) === undefined ? lasting.path(name) : sinceBoot.path(copy)),
    async write(value: unknown): Promise<void> {
      const text = `${JSON.stringify(value)}\n`
      try {
        if (text !== lasting.read(name)) await lasting.write(name, text)
        sinceBoot.remove(copy)
      } catch {
        await sinceBoot.write(copy, text)
      }
    },
    async remove(): Promise<void> {
      try {
        if (lasting.read(name) !== undefined) lasting.remove(name)
        sinceBoot.remove(copy)
      } catch {
        await sinceBoot.write(copy, '[]\n')
      }
    },
  }
}
