/**
 * Tells an applier that has ended by itself from one that a backup has stopped. Without an error number the two look alike, as when
 * MySQL 8.0 cannot read an event. But a server counts its START and STOP statements.
 */
import * as v from 'valibot'
import { parseJson } from '../../../system/storedFile.ts'
import { type Pair, readFully } from '../pair/pair.ts'
import type { DatabaseState, Replica } from '../server/databaseState.ts'
import { ifAllowed } from '../server/readInDepth.ts'
import type { Session } from '../sql/session.ts'

/** An applier at the last check at which no START or STOP was under way. */
const seenShape = v.object({
  startedAtS: v.optional(v.number()),
  starts: v.number(),
  stops: v.number(),
  wasRunning: v.boolean(),
  /** Where it ended by itself, and when it last did. Kept until it gets further. */
  abort: v.optional(v.object({ applied: v.string(), atMs: v.number() })),
})
type Seen = v.InferOutput<typeof seenShape>

type Orders = NonNullable<DatabaseState['orders']>

const areSame = (one: Orders, other: Orders | undefined): boolean =>
  one.starts === other?.starts && one.stops === other.stops

const underWay = `SELECT ID FROM information_schema.PROCESSLIST
  WHERE ID <> CONNECTION_ID() AND UPPER(LEFT(INFO, 300)) REGEXP '(START|STOP)[[:space:]]+(ALL|SLAVE|REPLICA)'
  AND INFO NOT LIKE '%PROCESSLIST%'`

/** As `readFully`, and with `abortedForMs` if the applier has ended by itself. */
export async function readWithAbort(pair: Pair, session: Session, node: string): Promise<DatabaseState> {
  const { sinceBoot, clock } = pair.host
  const file = `mysqlrole-${pair.settings.name}.applier-${node}.json`
  const text = sinceBoot.read(file)
  let state = await readFully(pair, session, node)
  const { orders, startedAtS } = state
  if (state.replica === undefined || orders === undefined) {
    if (text !== undefined) sinceBoot.remove(file)
    return state
  }
  const found = parseJson(seenShape, text)
  const before = found?.startedAtS === startedAtS ? found : undefined
  let isSettled = areSame(orders, before)
  // A statement is counted when it begins, and the state may be older than its effect.
  if (!isSettled && (await ifAllowed(session, underWay))?.length === 0) {
    state = await readFully(pair, session, node)
    isSettled = areSame(orders, state.orders)
  }
  const { replica, applied } = state
  if (replica === undefined) return state
  const seen = isSettled ? nextSeen(before, state, replica, orders, clock.nowMs()) : before
  const next = seen && `${JSON.stringify(seen)}\n`
  if (next !== undefined && next !== text) await sinceBoot.write(file, next)
  if (seen?.abort?.applied !== applied || !isSilent(replica)) return state
  return { ...state, replica: { ...replica, abortedForMs: clock.nowMs() - seen.abort.atMs } }
}

const isSilent = ({ applier, applierErrno }: Replica): boolean => applier === 'stopped' && applierErrno === 0

function nextSeen(
  before: Seen | undefined,
  { startedAtS, applied, values }: DatabaseState,
  replica: Replica,
  { starts, stops }: Orders,
  nowMs: number,
): Seen {
  const wasRunning = replica.applier === 'running'
  // The counters do not tell the order of the statements, nor their threads. In doubt, nothing is promised.
  const shouldRun = before !== undefined && Number(before.wasRunning) + starts - before.starts > stops - before.stops
  const hasGoal = (values.get('until_condition') ?? 'None') !== 'None'
  const isStillThere = before?.abort?.applied === applied && !(wasRunning && replica.idle)
  const isNew = isSilent(replica) && ((shouldRun && !hasGoal) || (isStillThere && starts > before.starts))
  const abort = isNew ? { applied, atMs: nowMs } : isStillThere ? before.abort : undefined
  return { startedAtS, starts, stops, wasRunning, abort }
}

/** Whether an applier that was started after `before` has ended by itself at the same place. */
export const hasAbortedSince = (before: DatabaseState, { replica, applied, orders }: DatabaseState): boolean =>
  replica !== undefined &&
  isSilent(replica) &&
  applied === before.applied &&
  orders !== undefined &&
  orders.stops === before.orders?.stops
