/** Access to the databases of one mysqlrole resource: this node's own one and those of the other nodes. */
import type { GroupName, NodeId } from '../../../common/types.ts'
import { isInRecord } from '../../base/clusterView.ts'
import type { Host } from '../../base/host.ts'
import type { MysqlSettings } from '../config/settings.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { readInDepth } from '../server/readInDepth.ts'
import { type DatabaseAddress, DatabaseError, databaseClient, type OpenDatabase, type Session } from '../sql/session.ts'
import { liftProtection, type Statement, systemSchemas } from '../sql/statements.ts'
import { unlessDead } from './deadNode.ts'
import { isAfterBoot, type MemoryFiles } from './memory.ts'
import type { OthersSeen, Situation } from './promotionRule.ts'
import { saysAlone } from './unacknowledged.ts'

export type PairHost = Pick<
  Host,
  'clock' | 'run' | 'read' | 'cutOff' | 'livedUntilMs' | 'cluster' | 'lasting' | 'sinceBoot' | 'note'
> & {
  use(tool: typeof databaseClient): OpenDatabase
}

export interface Pair {
  readonly host: PairHost
  /** The resource as written in haresources. */
  readonly resource: string
  /** Only in the daemon. */
  readonly group?: GroupName
  /** Those of the group; also only in the daemon. */
  readonly serviceAddresses?: readonly string[]
  /** The name of this node. */
  readonly node: string
  readonly settings: MysqlSettings
  readonly memory: MemoryFiles
}

/** Connects to the database of this node, runs `work`, and disconnects. Throws a DatabaseError if the database fails. */
export const withOwn = <T>(pair: Pair, work: (session: Session) => Promise<T>): Promise<T> =>
  withSession(openOwn(pair), work)

export const openOwn = (pair: Pair): Promise<Session> =>
  connect(pair, { socket: pair.settings.socket, first: liftProtection, ...pair.settings.addresses.get(pair.node)! })

/** Connects to the database of `node`, runs `work`, and disconnects. Throws a DatabaseError if the database fails. */
export const withDatabaseOf = <T>(pair: Pair, node: string, work: (session: Session) => Promise<T>): Promise<T> =>
  withSession(unlessDead(pair.host, pair.resource, node, connect(pair, pair.settings.addresses.get(node)!)), work)

async function connect(
  { host, settings }: Pair,
  address: Pick<DatabaseAddress, 'socket' | 'host' | 'port' | 'first'>,
): Promise<Session> {
  const { user, password, tls, answerWithinMs } = settings
  return host.use(databaseClient)({ ...address, user, password, tls }, answerWithinMs)
}

async function withSession<T>(opening: Promise<Session>, work: (session: Session) => Promise<T>): Promise<T> {
  const session = await opening
  try {
    return await work(session)
  } finally {
    session.close()
  }
}

/** Opens a session with the database of this node or of another one. */
export const withAny = <T>(pair: Pair, node: string, work: (session: Session) => Promise<T>): Promise<T> =>
  node === pair.node ? withOwn(pair, work) : withDatabaseOf(pair, node, work)

/** As `readState`, and with all that tells whether rows are at risk. @param session one with the database of `node`. */
export const readFully = (pair: Pair, session: Session, node: string): Promise<DatabaseState> =>
  readInDepth(session, work => withAny(pair, node, work))

/** Reads the state of all other databases at the same time, so that this takes only as long as the slowest answer. */
export async function readOthers(
  pair: Pair,
  read: (session: Session, node: string) => Promise<DatabaseState> = (session, node) => readFully(pair, session, node),
): Promise<OthersSeen> {
  const nodes = [...pair.settings.addresses.keys()].filter(node => node !== pair.node)
  const notRunning = new Set<string>()
  const errors = new Map<string, string>()
  const states = nodes.map(async (node): Promise<readonly [string, DatabaseState | undefined]> => {
    try {
      return [node, await withDatabaseOf(pair, node, session => read(session, node))]
    } catch (error) {
      if (!(error instanceof DatabaseError)) throw error
      if (error.kind === 'not-running') notRunning.add(node)
      if (error.kind === 'error') errors.set(node, error.message)
      return [node, undefined]
    }
  })
  const others = new Map(await Promise.all(states))
  const aliveUntilMs = nodes.flatMap(node => {
    const atMs = pair.host.livedUntilMs(node)
    return atMs === undefined ? [] : [[node, atMs] as const]
  })
  return { others, notRunning, errors, aliveUntilMs: new Map(aliveUntilMs) }
}

/** Collects the facts from which `decidePromotion` decides whether the database of this node can become the primary. */
export function situationOf(pair: Pair, own: DatabaseState, seen: OthersSeen): Situation {
  const { node, settings, memory, host, resource, group } = pair
  const { cluster } = host
  const others = [...seen.others.keys()] as NodeId[]
  const copy = cluster?.copyOf?.(resource)
  return {
    ...seen,
    node,
    own,
    settings,
    memory: memory.memory(),
    sighting: memory.sighting(),
    damagedSighting: memory.damagedSighting(),
    left: memory.left(),
    records: memory.risks.records([...settings.addresses.keys()]),
    nowMs: host.clock.nowMs(),
    isAfterBoot: isAfterBoot(memory),
    isInRecord: isInRecord(cluster, resource),
    isAloneInRecord: cluster?.recordOf?.(resource)?.standing() === 'self',
    isInvalid: copy?.isInvalid(),
    isPartnersInvalid: copy?.isPartnersInvalid(),
    mayConnect: copy?.mayConnect(),
    alone: others.filter(one => saysAlone(pair, one)),
    unwatched: others.filter(one => group && cluster?.hasLeftRunning?.(one, group)),
  }
}

/** All databases except the system schemas. */
export async function listDatabases(session: Session): Promise<string[]> {
  const names = (await session.query('SHOW DATABASES')).map(row => String(Object.values(row)[0]))
  // MariaDB lists each folder of its datadir. This mark says that it cannot be a database.
  return names.filter(name => !systemSchemas.includes(name.toLowerCase()) && !name.startsWith('#mysql50#'))
}

export async function execute(session: Session, ...statements: readonly Statement[]): Promise<void> {
  for (const [text, ...values] of statements) await session.query(text, values)
}

/** If its relay log ends inside a transaction, STOP REPLICA of MySQL waits 60 s for the rest. No setting changes that time. */
const stopReplicaMs = 90_000

/**
 * Executes statements with a longer time limit, because they may wait for a thread of the server or for a dead host. In MariaDB,
 * STOP SLAVE may take 2 s.
 */
export async function executeSlowly(
  { settings }: Pair,
  session: Session,
  ...statements: readonly Statement[]
): Promise<void> {
  const withinMs = Math.max(settings.drainTimeoutMs, settings.answerWithinMs)
  for (const [text, ...values] of statements)
    await session.query(text, values, text === 'STOP REPLICA' ? Math.max(withinMs, stopReplicaMs) : withinMs)
}

/**
 * Waits until the new role of the database is saved on disk. If saving fails, for example on a full disk, this only logs the error.
 * That is safe: a missing record can only cause a later promotion to be refused.
 */
export async function recorded({ host, resource }: Pair, writing: Promise<void>): Promise<void> {
  const why = await whyNotRecorded(writing)
  if (why !== undefined) host.note(`${resource}: ${why}`)
}

export const whyNotRecorded = (writing: Promise<void>): Promise<string | undefined> =>
  writing.then(
    () => undefined,
    (error: Error) => `the role of the database cannot be recorded: ${error.message}`,
  )
