/** The agent that delays the start of a group until a database on other servers accepts writes. */
import { type Advised, advise, withFix } from '../../common/advice.ts'
import { exactSpan } from '../../common/duration.ts'

import { type AgentKey, usualOperations } from '../../config/operations.ts'
import { ownMs, pause } from '../../system/clock.ts'
import { type Agent, type BindContext, type Bound, type DataReport, type Timeouts, timeoutsFor } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { cannot, done, failed, type Hindrance, isProblem, might, type ResourceProblem } from '../base/results.ts'
import { type Credentials, credentialsKey, optionFileDoubts, readCredentials } from './config/credentials.ts'
import type { HostPort } from './config/settings.ts'
import { meansReadOnly } from './server/databaseState.ts'
import { DatabaseError, databaseClient } from './sql/session.ts'

const usage = 'mysqlwait::ADDRESS[:PORT]'

/**
 * A start may take five minutes, because the database might be in a fail-over of its own cluster. That cluster must first notice
 * the failure, and the new primary must then apply all changes that it has received.
 */
const timeouts: Timeouts = { startMs: 300_000, stopMs: 20_000, monitorMs: 20_000 }
/** The interval between two requests to the database while a start waits. */
const askAgainMs = 1_000
/** How often the database is asked, so that `tandem status` can show whether it accepts writes. */
const lookEveryMs = 5_000

export const keys: readonly AgentKey[] = [
  credentialsKey,
  {
    name: 'user',
    kind: 'text',
    default: 'tandem',
    summary:
      'the database account with which Tandem checks whether the database accepts writes; it needs no privileges',
  },
  { name: 'password', kind: 'secret', default: undefined, summary: 'the password of the database account' },
  {
    name: 'answer_within',
    kind: 'time',
    default: '5s',
    summary: 'how long the database may take to answer; if it needs longer, Tandem treats it as not ready',
  },
]

/**
 * After a successful start the resource counts as running, even if the database fails later: a move of the group would not help,
 * and the application must reconnect by itself.
 */
export const mysqlwait: Agent = {
  meta: {
    name: 'mysqlwait',
    summary:
      'The resources after this one start only when the MariaDB or MySQL server at the given address accepts writes',
    usage,
    timeouts,
    holdsData: false,
    keys,
  },
  doubtsAbout: optionFileDoubts,
  inPacemaker: () => ({
    problem:
      'Pacemaker does not wait for a database of another cluster; let the application retry, or join both clusters and add an order constraint',
  }),
  bind(args, context) {
    const database = readDatabase(args, context)
    return isProblem(database) ? database : bound(database, context)
  },
}

interface Database extends Pick<Credentials, 'user' | 'password' | 'tls'>, HostPort {
  /** Host and port, for messages. */
  readonly place: string
  /** The file, or the section of agents.ini, that sets the account; for messages. */
  readonly accountPlace: string
  readonly answerWithinMs: number
}

function readDatabase(args: readonly string[], { resource, operations }: BindContext): Database | ResourceProblem {
  // haresources separates arguments by `::`, which an IPv6 address may contain: join the parts again.
  const word = args.join('::')
  const [, bracketed, plain, digits = '3306'] = /^(?:\[([^\]]+)\]|([A-Za-z0-9_.-]+))(?::(\d+))?$/.exec(word) ?? []
  const host = bracketed ?? plain
  const port = Number(digits)
  if (host === undefined || port < 1 || port > 65_535)
    return {
      problem: `${resource}: "${word}" is not the address of a database; write ${usage}, as in mysqlwait::10.0.0.50:3306`,
    }
  const account = readCredentials(resource, operations ?? usualOperations)
  if (isProblem(account)) return account
  return {
    place: `${host.includes(':') ? `[${host}]` : host}:${port}`,
    host,
    port,
    user: account.user,
    password: account.password,
    tls: account.tls,
    accountPlace: account.place,
    answerWithinMs: Number(operations?.own.get('answer_within') ?? 5_000),
  }
}

function bound(database: Database, context: BindContext): Bound {
  const { resource } = context
  const limits = timeoutsFor(timeouts, context)
  const file = `${resource.replace(/[^A-Za-z0-9.-]+/g, '_')}.json`
  const isUp = (host: Host): boolean => host.sinceBoot.read(file) === up
  return {
    resource,
    kind: 'database',
    timeouts: limits,
    async start(host) {
      const failure = isUp(host) ? undefined : await waitFor(database, resource, limits.startMs, host)
      if (failure !== undefined) return failed(failure)
      await host.sinceBoot.write(file, up)
      return done
    },
    async stop(host) {
      host.sinceBoot.remove(file)
      return done
    },
    monitor: async host => ({ status: isUp(host) ? 'running' : 'stopped' }),
    ready: async host => hindrances(await ask(host, database)),
    async advice(host) {
      const { notReady, advice } = await ask(host, database)
      return advice ? [cannot(withFix({ text: notReady!, ...advice }))] : []
    },
    tending: {
      everyMs: lookEveryMs,
      tend: async (host, stand) => statusOf(database, await ask(host, database), stand() === 'held'),
    },
  }
}

const up = '"up"\n'

interface DatabaseAnswer {
  /** Why the database accepts no writes; undefined: it accepts them. */
  readonly notReady: string | undefined
  /** Set if the database runs, but turns Tandem away. The application has an account of its own, and may be let in. */
  readonly advice?: Advised | undefined
}

/** Advice for a refused login, by the error number of the server. */
function adviceFor({ user, accountPlace }: Database, errno: number): Advised | undefined {
  const there = (text: string): Advised => advise(`on that database server, ${text}`)
  switch (errno) {
    case 1045:
    case 1698: // the account does not use a password
      return advise(`correct the password of the account ${user} in ${accountPlace}`, {
        text: 'then type',
        command: 'tandem reload',
      })
    case 1130:
      return there(`create the account ${user} and let it log in from this host`)
    case 1129:
      return there('empty the host cache, which blocks this host')
    case 1040:
    case 1203:
    case 1226:
      return there(`end idle sessions, or raise max_connections or the limits of the account ${user}`)
    case 1820:
    case 1862:
      return there(`renew the expired password of the account ${user}`)
    case 3118:
    case 3955:
    case 4151: // MariaDB
      return there(`unlock the account ${user}`)
    default:
      return undefined
  }
}

/** Asks the database whether it accepts writes. A failed connection or query is returned as `notReady`, not thrown. */
async function ask({ use }: Pick<Host, 'use'>, database: Database): Promise<DatabaseAnswer> {
  const { place, host, port, user, password, tls, answerWithinMs } = database
  try {
    const session = await use(databaseClient)({ host, port, user, password, tls }, answerWithinMs)
    try {
      const rows = await session.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only', 'super_read_only')")
      if (rows.length === 0) return { notReady: `the database at ${place} does not tell whether it is read-only` }
      const isReadOnly = rows.some(row => meansReadOnly(String(row['Value'])))
      return { notReady: isReadOnly ? `the database at ${place} is read-only` : undefined }
    } finally {
      session.close()
    }
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error
    return { notReady: error.message, advice: adviceFor(database, error.errno) }
  }
}

/** Waits until the database accepts writes or turns Tandem away, and returns undefined. If the time limit passes first, returns an error message. */
async function waitFor(database: Database, resource: string, limitMs: number, host: Host): Promise<string | undefined> {
  const untilMs = ownMs(host.clock) + limitMs
  let last: string | undefined
  for (;;) {
    const { notReady, advice } = await ask(host, database)
    if (advice !== undefined) {
      host.note(`${resource}: the start continues without knowing whether the database accepts writes: ${notReady}`)
      return undefined
    }
    if (notReady === undefined) {
      if (last !== undefined) host.note(`${resource}: the database accepts writes now, so the start continues`)
      return undefined
    }
    if (notReady !== last) host.note(`${resource}: the start waits until the database accepts writes: ${notReady}`)
    last = notReady
    if (ownMs(host.clock) + askAgainMs > untilMs)
      return `the database accepted no writes within start_timeout ${exactSpan(limitMs)}: ${notReady}`
    await pause(host.clock, askAgainMs)
  }
}

const statusOf = ({ place }: Database, { notReady, advice }: DatabaseAnswer, held: boolean): DataReport => ({
  lines: [notReady ?? `the database at ${place} accepts writes`],
  problems: advice ? [{ text: notReady!, ...advice }] : held && notReady ? [notReady] : [],
})

function hindrances({ notReady, advice }: DatabaseAnswer): readonly Hindrance[] {
  if (notReady === undefined || advice !== undefined) return []
  return [might(`a start would wait until the database accepts writes: ${notReady}`)]
}
