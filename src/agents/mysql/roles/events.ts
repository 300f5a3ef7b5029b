/**
 * Scheduled events belong to the role of the primary. A replica gets each of them as disabled, whether or not it is enabled on the
 * primary. So each node records what the primary runs, and a new primary goes on with that.
 */

import * as v from 'valibot'
import { advise } from '../../../common/advice.ts'
import { jsonText } from '../../../common/jsonText.ts'
import { parseJson } from '../../../system/storedFile.ts'
import type { DataProblem } from '../../base/agent.ts'
import { type Pair, whyNotRecorded, withOwn } from '../pair/pair.ts'
import { toRun } from '../server/adviceCommands.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { unlessRefused } from '../server/processList.ts'
import type { Session } from '../sql/session.ts'
import { flavourOf, quotedName, quotedText } from '../sql/statements.ts'

/** `idle`: disabled because it came by replication. */
type Switch = 'on' | 'off' | 'idle'

interface ScheduledEvent {
  /** As in SQL, with its database. */
  readonly name: string
  readonly is: Switch
  readonly definer: string
  readonly charset: string
  readonly collation: string
}

export interface Schedule {
  readonly hasScheduler: boolean
  /** Only a restart of the server can switch its scheduler on. */
  readonly isDisabled?: boolean
  readonly events: readonly ScheduledEvent[]
}

const none: Schedule = { hasScheduler: false, events: [] }

const query = `SELECT EVENT_SCHEMA AS db, EVENT_NAME AS name, STATUS AS status, DEFINER AS definer, CHARACTER_SET_CLIENT AS charset,
  COLLATION_CONNECTION AS collation, @@GLOBAL.event_scheduler AS scheduler FROM information_schema.EVENTS ORDER BY 1, 2`

/** Undefined if the server does not tell now. */
export async function readSchedule(session: Session): Promise<Schedule | undefined> {
  const rows = await unlessRefused(session.query(query), undefined)
  const events = rows?.map(
    (row): ScheduledEvent => ({
      name: `${quotedName(row['db'])}.${quotedName(row['name'])}`,
      is: row['status'] === 'ENABLED' ? 'on' : row['status'] === 'DISABLED' ? 'off' : 'idle',
      definer: String(row['definer']),
      charset: String(row['charset']),
      collation: String(row['collation']),
    }),
  )
  const scheduler = rows?.[0]?.['scheduler']
  return events && { hasScheduler: scheduler === 'ON', isDisabled: scheduler === 'DISABLED', events }
}

/** What the primary ran when this node last saw it. */
const Known = v.object({
  version: v.literal(1),
  node: v.string(),
  /** When its server had started. */
  startedAtS: v.nullish(v.number()),
  hasScheduler: v.boolean(),
  events: v.record(v.string(), v.picklist(['on', 'off', 'idle'])),
})
type Known = v.InferOutput<typeof Known>

const fileOf = ({ settings }: Pair): string => `mysqlrole-${settings.name}.events.json`

/** Without the record, idle events stay so, and `status` names them. */
const readKnown = (pair: Pair): Known | undefined => parseJson(Known, pair.host.lasting.read(fileOf(pair)))

async function record(pair: Pair, node: string, { startedAtS }: DatabaseState, schedule: Schedule): Promise<void> {
  const known = readKnown(pair)
  // A new primary has idle events until its node has switched them.
  const stateOf = ({ name, is }: ScheduledEvent): Switch => (is === 'idle' && known?.events[name]) || is
  const events = Object.fromEntries(schedule.events.map(one => [one.name, stateOf(one)]))
  const text = jsonText({ version: 1, node, startedAtS, hasScheduler: schedule.hasScheduler, events } satisfies Known)
  if (text !== pair.host.lasting.read(fileOf(pair))) await whyNotRecorded(pair.host.lasting.write(fileOf(pair), text))
}

/** ALTER EVENT would make the event Tandem's own, and give it the character set of this session. */
function alter({ name, definer, charset, collation }: ScheduledEvent, to: string): readonly string[] {
  const at = definer.lastIndexOf('@')
  const [user, host] = [definer.slice(0, at), definer.slice(at + 1)]
  const owner = host === '' ? quotedName(user) : `${quotedName(user)}@${quotedName(host)}` // a role of MariaDB has no host
  const isReadable = charset.startsWith('utf8') || /^[ -~]*$/.test(name + definer)
  const client = quotedText(isReadable ? charset : 'utf8mb4')
  return [
    `SET sql_log_bin = 0, character_set_client = ${client}, collation_connection = ${quotedText(collation)}`,
    `ALTER DEFINER = ${owner} EVENT ${name} ${to}`,
  ]
}

/** In a session of its own, because it changes the character set. The binary log gets nothing: the other server has its own role. */
const alterAll = (pair: Pair, events: readonly ScheduledEvent[], to: string): Promise<void> =>
  withOwn(pair, async session => {
    await session.query('SET lock_wait_timeout = 1')
    for (const text of events.flatMap(one => alter(one, to))) await session.query(text)
  })

const namesOf = (events: readonly ScheduledEvent[]): string =>
  events
    .slice(0, 5)
    .map(({ name }) => name.replaceAll('`', ''))
    .join(', ') + (events.length > 5 ? ` and ${events.length - 5} more` : '')

/** MariaDB runs the events of privileged accounts on a read-only server too. In MySQL, super_read_only stops all of them. */
export async function stopEvents(pair: Pair, { version }: DatabaseState, { events } = none): Promise<void> {
  const running = events.filter(({ is }) => is === 'on')
  if (flavourOf(version) !== 'MariaDB' || running.length === 0) return
  await alterAll(pair, running, 'DISABLE ON SLAVE')
  pair.host.note(`${pair.resource}: these events no longer run on ${pair.node}: ${namesOf(running)}`)
}

/** Called before a demotion, so that the record has the last change too. */
export const recordOwn = (pair: Pair, own: DatabaseState, schedule: Schedule | undefined): Promise<void> | undefined =>
  schedule && !own.readOnly && readKnown(pair)?.node === pair.node ? record(pair, pair.node, own, schedule) : undefined

/** What a node does about events while the primary is another one. */
export async function followEvents(
  pair: Pair,
  own: DatabaseState | undefined,
  [node, primary]: readonly [string, DatabaseState],
  schedules: ReadonlyMap<string, Schedule | undefined>,
): Promise<void> {
  const there = schedules.get(node)
  if (there !== undefined && !there.isDisabled) await record(pair, node, primary, there)
  if (own !== undefined) await stopEvents(pair, own, schedules.get(pair.node))
}

/** Makes the primary on this node run what the one before it ran. Returns its events after that. */
export async function runEvents(
  pair: Pair,
  session: Session,
  own: DatabaseState,
  schedules: ReadonlyMap<string, Schedule | undefined>,
): Promise<Schedule | undefined> {
  const here = schedules.get(pair.node)
  const known = readKnown(pair)
  if (here === undefined) return undefined
  const former = known === undefined || known.node === pair.node ? undefined : schedules.get(known.node)
  const wanted = ({ name }: ScheduledEvent): Switch | undefined => {
    const there = former?.events.find(one => one.name === name)?.is
    if (there !== 'idle') return there ?? known?.events[name]
    return known?.events[name] === 'idle' ? 'idle' : 'on' // its demotion has made it idle
  }
  const idle = here.events.filter(({ is }) => is === 'idle')
  const [on, off] = [idle.filter(one => wanted(one) === 'on'), idle.filter(one => wanted(one) === 'off')]
  const isNew = known !== undefined && (known.node !== pair.node || known.startedAtS !== own.startedAtS)
  const startsScheduler = isNew && !here.hasScheduler && (former?.events.length ? former : known).hasScheduler
  if (off.length > 0) await alterAll(pair, off, 'DISABLE')
  if (on.length > 0) await alterAll(pair, on, 'ENABLE')
  if (on.length > 0) pair.host.note(`${pair.resource}: these events now run on ${pair.node}: ${namesOf(on)}`)
  if (startsScheduler && here.isDisabled) return here // the record keeps what should run
  if (startsScheduler && here.events.length > 0) await session.query('SET GLOBAL event_scheduler = ON')
  const now = on.length + off.length > 0 || startsScheduler ? await readSchedule(session) : here
  if (now !== undefined) await record(pair, pair.node, own, now)
  return now
}

/** Names the events of the primary of which nobody knows whether they should run. */
export function eventProblems(pair: Pair, node: string, { flavour }: DatabaseState, { events } = none): DataProblem[] {
  const known = readKnown(pair)?.events ?? {}
  const idle = events.filter(({ name, is }) => is === 'idle' && (known[name] ?? 'idle') === 'idle')
  if (idle.length === 0) return []
  const all = (to: string): string[] => idle.slice(0, 5).flatMap(one => alter(one, to))
  return [
    {
      level: 'warning',
      code: 'EVENTS',
      text: `${node}: these events run nowhere, and Tandem has never seen them on a primary that ran them: ${namesOf(idle)}`,
      ...advise(
        toRun('to run them', pair.settings, node, flavour, ...all('ENABLE')),
        'to keep them off, write DISABLE in place of ENABLE',
      ),
    },
  ]
}

/** Names the servers that cannot run the events which the primary runs, or ran before a move. */
export function unableServers(pair: Pair, schedules: ReadonlyMap<string, Schedule | undefined>): DataProblem[] {
  const known = readKnown(pair)
  if (!known?.hasScheduler || !Object.values(known.events).includes('on')) return []
  return [...schedules]
    .filter(([, schedule]) => schedule === undefined || schedule.isDisabled)
    .map(([node, schedule]) => ({
      level: 'warning',
      code: 'EVENTS',
      text: `${node}: its server cannot run the scheduled events, because ${schedule ? 'event_scheduler is DISABLED' : 'it cannot list them'}`,
      ...advise(
        schedule
          ? 'remove that setting, and restart the server'
          : 'read its error log; after an upgrade of MariaDB, run mariadb-upgrade and restart the server',
      ),
    }))
}
