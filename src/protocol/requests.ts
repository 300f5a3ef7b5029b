/**
 * What a command can ask tandemd over its sockets. The command sends one line of JSON. tandemd sends lines with a `note` about its
 * progress, and then the answer, in a line with `done`.
 */

import * as v from 'valibot'
import type { Model } from '../common/model.ts'
import type { AloneAnswer, GroupName, NodeId } from '../common/types.ts'
import { damages, type Order, scopes } from '../core/events.ts'
import { type DrillAnswer, drillKinds, drillMs, longestDrillMs } from './drill.ts'
import { optional, type TypeOf } from './fields.ts'
import type { Overview } from './overview.ts'
import { type HistoryRecord, RecordQuerySchema } from './record.ts'
import type { Status } from './status.ts'
import { keptDays, type TimingReport } from './timing.ts'
import { answerLimitMs } from './update.ts'

/** How long an order waits for the search for holders of file systems. It starts several programs, on a host that may be busy. */
export const holderSearchMs = 30_000

/** A stop, a start, and both again on the way back, each at the usual time limit of a script. */
export const reloadLimitMs = 2_460_000

/** What has come of changed lines of haresources. */
export interface TrialResult {
  readonly hasNewLines?: boolean
  /** A group does not run with its new line yet. It may still fail. */
  readonly isWaiting?: boolean
  readonly isTakenBack?: boolean
}

/** The exit code of a command and its last words. tandemd also refuses any request in this form. */
export interface Ending {
  readonly code: number
  readonly text: string
}

interface Moved {
  readonly group: string
  readonly owner: string
  readonly ms: number
}

/** A problem of a configuration file, as `reload` reports it. */
export interface FileProblem {
  readonly level: string
  readonly code: string
  readonly text: string
  readonly fix?: string
  readonly file?: string
  readonly line?: number
  readonly column?: number
}

const whole = (most: number) => v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(most))
const typed = <const Verb extends string, Fields extends v.ObjectEntries>(verb: Verb, fields: Fields) =>
  named(verb, { ...fields, user })
const named = <const Verb extends string, Fields extends v.ObjectEntries>(verb: Verb, fields: Fields) =>
  v.object({ verb: v.literal(verb), ...fields })

// The core refuses names that it does not know, and a time that is too short or too long for this cluster.
export const group = v.pipe(
  v.string(),
  v.transform(name => name as GroupName),
)
const node = v.pipe(
  v.string(),
  v.transform(name => name as NodeId),
)
const forMs = whole(31 * 86_400_000)
const requiredReason = v.pipe(v.string(), v.maxLength(300))
const reason = optional(requiredReason)
const scope = v.picklist(scopes)
const accept = optional(v.picklist(damages))

// The name comes from the environment of the command, and goes into the log. An odd one is no reason to refuse an order.
const user = optional(
  v.pipe(
    v.string(),
    v.transform(name => name.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?').slice(0, 64)),
  ),
)

const order = v.variant('verb', [
  typed('takeover', { scope, accept: optional(v.picklist([...damages, 'lost-nodes'])), reason }),
  typed('move', { group, to: node, accept, reason }),
  typed('give-away', { scope }),
  typed('standby', {}),
  typed('unstandby', {}),
  typed('fence-confirm', { node, reason: requiredReason }),
  typed('clear', { group: optional(group) }),
  typed('stop', { group, reason }),
  typed('start', { group, reason }),
  typed('disarm', { forMs, reason }),
  typed('arm', { accept: optional(v.literal('two-holders')), reason }),
  typed('maintenance-on', { group: optional(group), forMs, reason }),
  typed('maintenance-off', { group: optional(group) }),
]) satisfies v.GenericSchema<unknown, Order>

interface Terms<Request, Answer> {
  /** reader: the request changes nothing, so the read-only sockets take it too. */
  readonly from: 'reader' | 'root'
  /** How long a command waits for the answer. */
  limitMs(request: Request): number
  /** Only its type is used. */
  readonly answer: Answer | undefined
}

const shape = <Answer>(): Answer | undefined => undefined

function row<const Verb extends string, Fields extends v.ObjectEntries, Answer>(
  verb: Verb,
  fields: Fields,
  terms: Terms<TypeOf<v.ObjectSchema<Fields, undefined>>, Answer>,
) {
  return { verb, schema: named(verb, fields), ...terms }
}

const table = [
  // `group`: a word that means a group. If root asks, the answer has the name of that group in the status, which hides secrets.
  row(
    'status',
    { group: optional(v.string()) },
    { from: 'reader', limitMs: () => 5_000, answer: shape<{ status: Status; group?: string }>() },
  ),
  // All that the web page shows.
  row(
    'overview',
    { after: optional(v.number()) },
    { from: 'reader', limitMs: () => answerLimitMs, answer: shape<{ overview: Overview }>() },
  ),
  row(
    'parameter',
    { name: v.string() },
    { from: 'reader', limitMs: () => 5_000, answer: shape<{ value: string | undefined }>() },
  ),
  // `dryRun`: only report what the order would do.
  row(
    'order',
    {
      order,
      dryRun: optional(v.boolean()),
      wait: v.boolean(),
      timeoutMs: v.pipe(v.number(), v.minValue(0), v.maxValue(86_400_000)),
    },
    {
      from: 'root',
      // tandemd itself reports that `timeoutMs` is over. Without `wait` it answers when it has accepted or refused the order.
      limitMs: ({ wait, timeoutMs }) => (wait ? timeoutMs + 3_000 : holderSearchMs + 15_000),
      answer: shape<Ending & { moved: readonly Moved[] }>(),
    },
  ),
  // For DRBD's handler: may the replicated disk `name` confirm writes without the partner? The question begins a change of its record.
  row(
    'go-alone',
    { name: v.string() },
    { from: 'root', limitMs: () => 5_000, answer: shape<{ alone: AloneAnswer }>() },
  ),
  // The whole question of that handler, with the variables of DRBD. Without `peerIs`, the handler must decide itself.
  row(
    'fence-peer',
    { env: v.record(v.string(), v.string()) },
    { from: 'root', limitMs: () => 5_000, answer: shape<{ peerIs?: { code: number; why: string } }>() },
  ),
  // What a forecast must know of the running cluster, without any secret.
  row('model', {}, { from: 'reader', limitMs: () => 5_000, answer: shape<{ model: Model }>() }),
  // May try new keys, stop and start resources, and take that back. `isLenient`: doubtful lines are only warnings, as at a start.
  row(
    'reload',
    { isLenient: v.optional(v.boolean()), assumesStopped: v.optional(v.boolean()), id: v.optional(v.string()), user },
    {
      from: 'root',
      limitMs: () => reloadLimitMs,
      answer: shape<Ending & TrialResult & { problems: readonly FileProblem[] }>(),
    },
  ),
  // For `tandem push`, which names its reloads by `id`: waits for the trial of the new lines, or takes them back.
  row(
    'reload-result',
    { id: v.string() },
    { from: 'root', limitMs: () => reloadLimitMs, answer: shape<Ending & TrialResult>() },
  ),
  row(
    'reload-undo',
    { id: v.string(), why: v.string() },
    { from: 'root', limitMs: () => reloadLimitMs, answer: shape<Ending>() },
  ),
  // What a reload would stop and start, one line for each group. `folder`: with the files in that folder.
  row(
    'reload-plan',
    { folder: v.optional(v.string()) },
    {
      from: 'root',
      limitMs: () => 120_000,
      answer: shape<Ending & { problems: readonly FileProblem[]; plan: readonly string[] }>(),
    },
  ),
  // Sends a test message through each `alert` line of ha.cf. The programs run in parallel for up to 30 s.
  row('alert-test', {}, { from: 'root', limitMs: () => 40_000, answer: shape<Ending>() }),
  // Asks the power switches of one node, or of all nodes, for their state, one after the other. Switches nothing.
  row('fence-test', { node: optional(v.string()) }, { from: 'root', limitMs: () => 300_000, answer: shape<Ending>() }),
  // Switches another node off. With `accept`, it does so even if that node is healthy.
  row(
    'fence-off',
    { node: v.string(), reason: requiredReason, accept: optional(v.literal('outage')), user },
    { from: 'root', limitMs: () => 300_000, answer: shape<Ending>() },
  ),
  // Switches another node off and on again, as a test. Groups move twice, and a server boots.
  row('fence-prove', { node: v.string(), user }, { from: 'root', limitMs: () => 3_600_000, answer: shape<Ending>() }),
  row(
    'drill',
    {
      // `plan` describes the drill and changes nothing. `abort` ends a running drill early.
      step: v.picklist(['plan', 'run', 'abort', 'list']),
      // Missing: `network` if this cluster allows it, otherwise `move`.
      kind: v.optional(v.picklist(drillKinds)),
      // How long the other nodes have to begin the take-over.
      maxMs: v.optional(v.pipe(v.number(), v.minValue(1), v.maxValue(longestDrillMs))),
      // The probe connects to this TCP port of the service addresses. Missing: it asks the service, or pings them.
      port: v.optional(whole(65_535)),
      onlyPings: v.optional(v.boolean()),
      user,
    },
    {
      from: 'root',
      // For a plan, tandemd runs nft and searches for holders.
      limitMs: ({ step }) => (step === 'run' ? drillMs : 35_000 + holderSearchMs),
      answer: shape<DrillAnswer>(),
    },
  ),
  // Uses only the measurements of the last `days`, today included.
  row(
    'timing',
    { days: whole(keptDays) },
    { from: 'reader', limitMs: () => 5_000, answer: shape<{ timing: TimingReport }>() },
  ),
  // The records come oldest first. `skipped` counts the damaged lines of the history files.
  row(
    'records',
    { query: RecordQuerySchema },
    { from: 'reader', limitMs: () => 10_000, answer: shape<{ records: readonly HistoryRecord[]; skipped: number }>() },
  ),
]

type Rows = { [Row in (typeof table)[number] as Row['verb']]: Row }

export type Verb = keyof Rows
export type ControlRequest<V extends Verb = Verb> = {
  [One in V]: { readonly verb: One } & TypeOf<Rows[One]['schema']>
}[V]
export type AnswerTo<V extends Verb> = Readonly<NonNullable<Rows[V]['answer']>>
export type DrillRequest = ControlRequest<'drill'>
export type FenceRequest = ControlRequest<'fence-test' | 'fence-off' | 'fence-prove'>

/** Sends a line about the progress. */
export type Tell = (line: object) => void

/** What answers each request in tandemd. */
export type RequestHandlers = {
  readonly [V in Verb]: (request: ControlRequest<V>, tell: Tell) => AnswerTo<V> | Promise<AnswerTo<V>>
}

export const answerWith = <V extends Verb>(
  answers: RequestHandlers,
  request: ControlRequest<V>,
  tell: Tell,
): AnswerTo<V> | Promise<AnswerTo<V>> => answers[request.verb](request, tell)

export const verbs: readonly Verb[] = table.map(({ verb }) => verb)

export const RequestSchema = v.variant(
  'verb',
  table.map(({ schema }) => schema),
)

/** Who may send the request, and how long a command waits for its answer. */
export function termsOf(request: ControlRequest): { readonly from: 'reader' | 'root'; readonly limitMs: number } {
  const { from, limitMs }: Terms<object, unknown> = table.find(({ verb }) => verb === request.verb)!
  return { from, limitMs: limitMs(request) }
}
