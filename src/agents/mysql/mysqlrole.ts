/** The agent mysqlrole. A database server runs on every node; the agent makes one the primary, and the others replicate from it. */

import { advise } from '../../common/advice.ts'
import { exactSpan } from '../../common/duration.ts'
import type { Outcome } from '../../common/types.ts'
import { pause } from '../../system/clock.ts'
import { findProgram } from '../../system/program.ts'
import { serviceAddresses as addressesIn } from '../address/serviceAddress.ts'
import {
  type Agent,
  type BindContext,
  type Bound,
  type DataProblem,
  type LastStop,
  type Timeouts,
  timeoutsFor,
} from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { cannot, failed, failedWith, type Hindrance, isProblem, might, type Seen } from '../base/results.ts'
import { optionFileDoubts } from './config/credentials.ts'
import { keys, type MysqlSettings, readAddresses, readMysqlSettings, usage } from './config/settings.ts'
import { countLast } from './pair/dataCount.ts'
import { isAfterBoot, memoryFiles } from './pair/memory.ts'
import { type Pair, readOthers, situationOf, withOwn } from './pair/pair.ts'
import { canBeOverridden, decidePromotion, explainDamage, findPrimary, type Situation } from './pair/promotionRule.ts'
import { accessDenied, tryReplicationLogin, whyPasswordIsTooLong } from './pair/replicationAccount.ts'
import { cureOfError, lastRole } from './pair/turnedAway.ts'
import { removeLeftover } from './reseed/newFiles.ts'
import { hasRecord } from './roles/commitWaits.ts'
import { demote } from './roles/demote.ts'
import { closeDatabase } from './roles/killServer.ts'
import { leave, leaveRunning } from './roles/leaving.ts'
import { promote } from './roles/promote.ts'
import { mysqlCommand } from './server/adviceCommands.ts'
import { clientMissing } from './server/clientPrograms.ts'
import { adviceFor, readState } from './server/databaseState.ts'
import { newWatch, type Watch } from './server/holdUps.ts'
import { includesAll } from './sql/gtids.ts'
import { DatabaseError, ifDatabaseFails } from './sql/session.ts'
import { statementsFor, unsupported } from './sql/statements.ts'
import { newGuard } from './upkeep/guard.ts'
import { findSuccessors } from './upkeep/status.ts'
import { tend } from './upkeep/upkeep.ts'

/**
 * A start promotes a replica, which first applies all received transactions. That can take twice drain_timeout (agents.ini), and
 * MySQL may need another minute to stop replication.
 */
const timeouts: Timeouts = { startMs: 180_000, stopMs: 60_000, monitorMs: 20_000 }

export const mysqlrole: Agent = {
  meta: {
    name: 'mysqlrole',
    summary:
      'MariaDB or MySQL servers that run on all nodes and replicate; Tandem makes one of them the primary, which accepts writes',
    usage,
    timeouts,
    holdsData: true,
    keys,
    movesData: true,
  },
  factsAbout({ agent }, operations) {
    if (agent !== 'mysqlrole') return {}
    const addresses = readAddresses(String(operations?.own.get('databases') ?? ''))
    const waits = !isProblem(addresses) && addresses.found.size === 2 && operations?.own.get('semi_sync') !== false
    return { isDatabase: true, ...(waits && { waitsForReplica: true }) }
  },
  doubtsAbout: optionFileDoubts,
  compared: { accounts: ['mysql'], packages: ['mariadb-server', 'mysql-server'] },
  inPacemaker({ args: [name = 'database'] }, { group, operations: { own } }) {
    const addresses = readAddresses(String(own.get('databases') ?? ''))
    if (isProblem(addresses)) return addresses
    const parameters = {
      node_list: group.homes.join(' '),
      binary: '/usr/bin/mariadbd-safe',
      config: '/etc/mysql/my.cnf',
      pid: '/run/mysqld/mysqld.pid',
      socket: String(own.get('socket')),
      replication_user: String(own.get('replication_user')),
      replication_passwd: '',
      replication_port: [...addresses.found.values()][0]?.port,
    }
    const account = own.has('credentials') ? `the account in ${own.get('credentials')}` : 'the replication account'
    return {
      parts: [{ name: `mariadb-${name}`, provider: 'heartbeat', type: 'mariadb', parameters, isPromotable: true }],
      note: `This agent starts MariaDB itself, so disable mariadb.service; for MySQL take ocf:heartbeat:mysql. Write the name and the password of ${account} below. The agent reaches the databases by the names of the nodes, and has nothing like max_lag and semi_sync_timeout.`,
    }
  },
  bind(args, context) {
    const { operations } = context
    // There are no settings when `tandem check` checks haresources alone, without agents.ini.
    if (operations === undefined) return bound(undefined, context)
    const servesMs = context.servesUnheardMs === undefined ? context.deadtimeMs : context.servesUnheardMs + 1_000
    const settings = readMysqlSettings(args, context.resource, context.node, operations, servesMs)
    return isProblem(settings) ? settings : bound(settings, context)
  },
}

function bound(settings: MysqlSettings | undefined, context: BindContext): Bound {
  const { resource, node, group } = context
  const watch = newWatch()
  const serviceAddresses = addressesIn({ resources: context.line ?? [] }).map(({ address }) => address)
  const pairOn = (host: Host): Pair => {
    if (settings === undefined) throw new Error(`${resource} cannot run without its settings from agents.ini`)
    return { host, resource, group, serviceAddresses, node, settings, memory: memoryFiles(host, settings.name) }
  }
  return {
    resource,
    kind: 'database',
    timeouts: timeoutsFor(timeouts, context),
    start: host => promote(pairOn(host)).catch(error => failureOf(pairOn(host), error)),
    stop: host => {
      watch.stuck = undefined
      return demote(pairOn(host), watch).catch(error => failureOf(pairOn(host), error))
    },
    monitor: (host, purpose) => monitor(pairOn(host), purpose === 'probe', watch),
    ...(settings === undefined
      ? {}
      : {
          newCopyCommand: mysqlCommand('reseed', settings),
          ready: host => readiness(pairOn(host)),
          ...(context.hasWitness && settings.semiSync && { lastStop: () => lastStop(settings) }),
          tending: {
            everyMs: settings.lookEveryMs,
            mayRefuse: true,
            units: ['mariadb.service', 'mysql.service', 'mysqld.service'],
            guard: (host, stand) => newGuard(pairOn(host), stand, watch),
            leave: host => leave(pairOn(host)).finally(() => countAtEnd(pairOn(host))),
            leaveRunning: host => leaveRunning(pairOn(host)).finally(() => countAtEnd(pairOn(host))),
            async tend(host, stand) {
              const report = await tend(pairOn(host), stand, watch)
              await removeLeftover(pairOn(host))
              const ofTimeout = hasRecord(pairOn(host)) ? [] : shortTimeout(settings, context)
              return { ...report, problems: [...report.problems, ...ofTimeout] }
            },
          },
        }),
  }
}

const countAtEnd = (pair: Pair): Promise<unknown> =>
  withOwn(pair, readState).then(own => countLast(pair, own), ifDatabaseFails(undefined))

const lastStop = (settings: MysqlSettings): LastStop => ({
  by: 'program',
  ...closeDatabase(settings),
  limitMs: 10_000,
})

/** The replica takes the last heartbeat for the death of the primary. Anything else would refuse each take-over from a host that hangs. */
function shortTimeout({ semiSync, commitWaitMs }: MysqlSettings, { servesUnheardMs = 0 }: BindContext): DataProblem[] {
  if (!semiSync || commitWaitMs > servesUnheardMs) return []
  const text = `a primary that is cut off from its peer may serve for ${exactSpan(servesUnheardMs)} before it is switched off, and a take-over loses what it confirms after semi_sync_timeout (${exactSpan(commitWaitMs)})`
  const fix = `write semi_sync_timeout = ${Math.floor(servesUnheardMs / 1_000) + 1}s in agents.ini, or a shorter fence_turn in ha.cf`
  return [{ level: 'warning', code: 'SEMI-SYNC', text, ...advise(fix) }]
}

/** The guard must tell the other hosts that a server has ended with waiting commits, before the group moves because of that end. */
const guardFirstMs = 2_000

async function monitor(pair: Pair, isProbe: boolean, { stuck, wasHeldUp }: Watch): Promise<Seen> {
  try {
    const { readOnly, replica } = await withOwn(pair, readState)
    if (readOnly) return { status: 'stopped' }
    if (replica !== undefined)
      return { status: 'unknown', why: `the database of ${pair.node} accepts writes although it is a replica` }
    if (isProbe && (isAfterBoot(pair.memory) || pair.memory.memory().isHalfMade))
      return {
        status: 'unknown',
        why: `the database of ${pair.node} has started writable; write read_only = ON in my.cnf`,
      }
    if (isProbe || stuck === undefined || !pair.settings.movesIfStuck) return { status: 'running' }
    return { status: 'unknown', why: stuck, isBroken: true, isFinal: true }
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error
    if (error.kind === 'error') return { status: lastRole(pair), why: error.message, blind: true }
    if (wasHeldUp && !isProbe) await pause(pair.host.clock, guardFirstMs)
    return { status: error.kind === 'not-running' ? 'stopped' : 'unknown', why: error.message }
  }
}

/** Any other error than one of the database is a bug in Tandem, and is thrown again. */
function failureOf({ settings, node }: Pair, error: unknown): Outcome {
  if (!(error instanceof DatabaseError)) throw error
  const isLogin = accessDenied.includes(error.errno)
  return isLogin ? failedWith(error.message, cureOfError(error.message, settings, node)) : failed(error.message)
}

/** Checks whether the database of this node could become the primary if the present one died now. */
export async function readiness(pair: Pair): Promise<readonly Hindrance[]> {
  try {
    const others = await readOthers(pair)
    const situation = situationOf(pair, await withOwn(pair, readState), others)
    const primary = findPrimary(others.others)?.[0]
    const login = primary === undefined ? undefined : await tryReplicationLogin(pair, primary)
    const password = whyPasswordIsTooLong(pair.settings, situation.own)
    return [
      ...checkServer(situation),
      ...(password === undefined ? [] : [cannot(password)]),
      ...[...(others.errors ?? [])].map(([node, error]) =>
        cannot(
          `the database of ${pair.node} would not be promoted while that of ${node} answers with an error: ${error}`,
        ),
      ),
      ...(primary === undefined ? checkWithoutPrimary(situation) : checkPromotion(situation, primary)),
      ...(login === undefined ? [] : [might(login)]),
      ...checkPrograms(situation.own.version),
    ]
  } catch (error) {
    if (error instanceof DatabaseError) return [cannot(explainError(pair, error))]
    throw error
  }
}

function explainError({ settings, node }: Pair, { kind, message, errno }: DatabaseError): string {
  if (kind === 'not-running') return `${message}: start the database server of ${node}, and enable it at boot`
  if (accessDenied.includes(errno))
    return `${message}: correct user and password in ${settings.place}, or create the account ${settings.user} on ${node}`
  return message
}

function checkServer({ own, node, settings, memory }: Situation): Hindrance[] {
  const old = unsupported(own.version)
  return [
    ...(old === undefined ? [] : [cannot(old)]),
    ...adviceFor(own, settings.semiSync).map(might),
    ...(memory.damaged === undefined ? [] : [cannot(explainDamage(node, memory.damaged))]),
    ...(own.readOnly ? [] : [might(`the database of ${node} accepts writes, but its group does not run there`)]),
  ]
}

/** A refusal counts as a failed start. The manager forgets that by itself when this check has seen its cause come and go. */
function checkWithoutPrimary(situation: Situation): Hindrance[] {
  const decision = situation.own.replica && decidePromotion(situation)
  if (decision === undefined || !('refused' in decision) || !canBeOverridden(decision.refused)) return []
  return [cannot(`the database of ${situation.node} would not be promoted: ${decision.why}`)]
}

function checkPromotion(situation: Situation, primary: string): Hindrance[] {
  const { memory, node, own, others } = situation
  // The record can be out of date: crash recovery rolls back a transaction that a full disk has cut off in the binary log.
  if (memory.errant !== undefined && !includesAll(others.get(primary)!.gtids, own.gtids))
    return [
      cannot(
        `the database of ${node} has transactions that ${primary} does not have; to replace its data by a copy of the primary, type on ${node}: tandem mysql reseed`,
      ),
    ]
  if (memory.lacks !== undefined)
    return [
      cannot(
        `the database of ${node} is not yet a copy of the database of ${primary}; to replace its data by a copy, type on ${node}: tandem mysql reseed`,
      ),
    ]
  const why = findSuccessors(situation, primary).find(([name]) => name === node)?.[1]
  return why === undefined ? [] : [cannot(`the database of ${node} would not be promoted: ${why}`)]
}

/** Checks that the client programs are installed. They apply relay logs, save errant transactions, and copy databases. */
function checkPrograms(version: string): Hindrance[] {
  const { client, binlog, dump } = statementsFor(version).programs
  const missing = [client, binlog, dump].filter(names => !names.some(name => findProgram(name) !== undefined))
  return missing.map(([name = '']) =>
    might(`Tandem may need ${name} to promote or rebuild a replica: ${clientMissing(name)}`),
  )
}
