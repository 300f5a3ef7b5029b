/** The result of `tandem drill`. It is the schema of `tandem drill --json`; later releases may only add fields. */
import * as v from 'valibot'
import { list, number, object, type TypeOf, text, time } from './fields.ts'

/**
 * network: this node stops its groups and goes silent, so that another node finds it dead. node: the power switch of another node
 * switches it off. move: a planned move.
 */
export const drillKinds = ['network', 'node', 'move'] as const
export type DrillKind = (typeof drillKinds)[number]

/** The highest value of `--max`. */
export const longestDrillMs = 600_000
/** How long the command waits at most for the end of a drill: groups move three times, and a server may boot. */
export const drillMs = 2 * 3_600_000

const Phase = v.object({
  name: v.picklist(['stop', 'fence', 'detect', 'decide', 'start', 'answer']),
  what: v.string(),
  tookS: v.number(),
})
export type DrillPhase = TypeOf<typeof Phase>

const DrilledGroup = v.object({
  group: v.string(),
  from: v.string(),
  /** The node that started the group; missing: none did. */
  to: v.optional(v.string()),
  /** In order, without gaps. */
  phases: v.array(Phase),
  /** From the failure, or from the order to move, until the group ran and the probe had an answer. Missing: that did not happen. */
  tookS: v.optional(v.number()),
  /** What the probe did, such as `ping 10.0.0.100`. Missing: the group has no address that answered before the drill. */
  probe: v.optional(v.string()),
  /** The longest time between two answers to the probe: during the fail-over, and while the group moved back. */
  outageS: v.optional(v.number()),
  outageBackS: v.optional(v.number()),
})
export type DrilledGroup = TypeOf<typeof DrilledGroup>

export const DrillRecordSchema = v.object({
  /** When the drill began. */
  time: time(),
  kind: v.picklist(drillKinds),
  /** The node that ran the drill. */
  node: v.string(),
  /** `interrupted`: an operator or a restart of tandemd ended it, so it proves nothing. */
  result: v.picklist(['passed', 'failed', 'interrupted']),
  /** It has failed only because no probe could tell what clients get. */
  isUnproven: v.optional(v.literal(true)),
  why: v.optional(text('Why it did not pass.')),
  /** Has the commands to type. Missing: the cluster is as before. */
  left: v.optional(text('What it could not undo.')),
  deadtimeS: v.number(),
  groups: v.array(DrilledGroup),
})
export type DrillRecord = TypeOf<typeof DrillRecordSchema>

/** The answer to the request `drill`. `text` is the plan, or the reason for a refusal. */
export interface DrillAnswer {
  readonly code: number
  readonly text: string
  readonly kind?: DrillKind
  /** Oldest first. After `run`: the new record. */
  readonly drills?: readonly DrillRecord[]
}

export const DrillStatusSchema = object(
  {
    last: DrillRecordSchema,
    /** For each group: its newest fail-over in a drill that passed with the present deadtime. */
    measured: list(object({ group: text(), from: text(), time: time(), tookS: number() })),
  },
  'The last "tandem drill" of this node, and the measured fail-over of each group.',
)
type DrillStatus = TypeOf<typeof DrillStatusSchema>

export function drillStatus(drills: readonly DrillRecord[], deadtimeS: number): DrillStatus | undefined {
  const last = drills.at(-1)
  const all = drills
    .filter(one => one.kind !== 'move' && one.result === 'passed' && one.deadtimeS === deadtimeS)
    .flatMap(({ time, groups }) =>
      groups.flatMap(({ group, from, tookS }) => (tookS === undefined ? [] : { group, from, time, tookS })),
    )
  return last && { last, measured: [...new Map(all.map(one => [one.group, one])).values()] }
}
