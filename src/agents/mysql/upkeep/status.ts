/** What `tandem status` says about the databases of a resource: their roles, their problems, and which one could take over. */
import { type Advised, advise, toType } from '../../../common/advice.ts'
import { exactSpan } from '../../../common/duration.ts'
import { type DataProblem, type DataReport, type GroupPresence, wholeProblem } from '../../base/agent.ts'
import { riskProblems, risksFor, rowsGivenUp } from '../pair/judgeRisks.ts'
import {
  decidePromotion,
  errantIn,
  explainDamage,
  findPrimary,
  hasReceivedAll,
  livingNodes,
  restoredText,
  type Situation,
  sourceNode,
  whyNoMove,
} from '../pair/promotionRule.ts'
import { accessDenied, toGrant } from '../pair/replicationAccount.ts'
import { cureOfError } from '../pair/turnedAway.ts'
import { mysqlCommand, toReseed, toRun } from '../server/adviceCommands.ts'
import { abortText, adviceFor, type DatabaseState, replicationFailure, short } from '../server/databaseState.ts'
import { causeText, isPaused, preventsPromotion } from '../server/holdUps.ts'
import { lacksText, toGrantAll } from '../server/privileges.ts'
import { formatGtids, subtract } from '../sql/gtids.ts'
import type { DatabaseError } from '../sql/session.ts'
import { statementsFor } from '../sql/statements.ts'
import { ownToSkip } from './goneBack.ts'

/** @param fullFolder a folder of the server whose disk is full. */
export function statusWithoutAnswer(
  { node, settings, memory }: Pick<Situation, 'node' | 'settings' | 'memory'>,
  { message, kind }: DatabaseError,
  fullFolder?: string,
): DataReport {
  const text = `${node}: ${message}${fullFolder === undefined ? '' : `; the disk of ${fullFolder} is full`}`
  const start = `${fullFolder === undefined ? '' : 'make room there, then '}start the database server of ${node}`
  const toStart = `${start} (systemctl start mariadb, or mysql); its log says why it has ended`
  // A copy of files stops the server, and only that command can put its files in order.
  const ofCopy = ['wait if a new copy is being made', toReseed(settings, node), `if that finds no server, ${toStart}`]
  const advice =
    kind === 'error'
      ? cureOfError(message, settings, node)
      : kind === 'not-running' && (memory.isHalfMade ? advise(...ofCopy) : advise(toStart))
  const state = kind === 'error' ? 'answers with an error' : 'does not answer'
  const lacking = `the database of ${node} ${state}`
  return { lines: [text], problems: [{ text, ...advice }], lacking, ...(kind === 'error' && { delaysMove: lacking }) }
}

export function statusOf(situation: Situation, stand: GroupPresence): DataReport {
  const { node, own, others, errors, settings } = situation
  const all = new Map<string, DatabaseState | undefined>([[node, own], ...others])
  const withoutState = (name: string): string =>
    errors?.has(name) ? `answers with an error: ${errors.get(name)}` : 'does not answer'
  return {
    lines: [...all].map(([name, state]) => `${name}: ${state ? describe(situation, state) : withoutState(name)}`),
    problems: [
      ...[...(errors ?? [])].map(([name, error]) => ({
        about: name,
        text: `${name}: ${withoutState(name)}`,
        ...cureOfError(error, settings, node),
      })),
      ...[...all].flatMap(([name, state]) =>
        (state ? adviceFor(state, settings.semiSync) : []).map(text => `${name}: ${text}`),
      ),
      ...(stand === 'held' && own.readOnly
        ? [`${node}: the group runs on this node, but its database is read-only`]
        : []),
      ...missingPrivileges(situation).map(text => ({ text, ...advise(toGrantAll) })),
      // The status has a problem of its own for an invalid copy, and other advice might contradict it.
      ...(situation.isInvalid || situation.isPartnersInvalid
        ? savedOfInvalid(situation)
        : [
            ...rememberedProblems(situation),
            ...riskProblems(situation),
            ...[...all].flatMap(([name, state]) => {
              const found = state && replicaProblem(situation, name, state)
              return found ? { about: name, ...wholeProblem(found) } : []
            }),
          ]),
    ],
    ...prospect(situation, stand),
    ...hindranceOfMove(situation),
  }
}

const missingPrivileges = ({ node, own, others, settings }: Situation): string[] =>
  [[node, own] as const, ...others].flatMap(([name, state]) =>
    state?.lacksPrivileges?.length ? lacksText(settings.user, name, state.lacksPrivileges) : [],
  )

const curesOfErrant = ({ settings }: Situation, node: string): Advised =>
  advise(
    toType('to see them, and how to keep this copy if they are harmless', mysqlCommand('forget', settings), node),
    toReseed(settings, node),
  )

const thenSay = (text: string, { fix, commands }: Advised): DataProblem => ({
  text: `${text}. ${fix[0]!.toUpperCase()}${fix.slice(1)}`,
  commands,
})

export const notCopiedText = (node: string, source: string, databases: string): string =>
  `${node} is not a replica yet: it lacks databases of ${source} that replication cannot copy (${databases})`

function errantProblem({ node, memory: { errant } }: Situation, cures: Advised): DataProblem[] {
  if (errant === undefined) return []
  const saved =
    'file' in errant
      ? `They are saved in ${errant.file}`
      : `They are NOT saved, and Tandem tries again (${errant.unsaved})`
  const text = `${node} has transactions that the primary does not have (${errant.gtids}), so it is not a replica`
  return [thenSay(`${text}. ${saved}`, cures)]
}

/** Only a new copy helps here, and only while the other one serves. */
const savedOfInvalid = (situation: Situation): DataProblem[] =>
  situation.isInvalid && findPrimary(situation.others) !== undefined
    ? errantProblem(situation, advise(toReseed(situation.settings, situation.node)))
    : []

function rememberedProblems(situation: Situation): DataProblem[] {
  const { node, settings, memory } = situation
  const { lacks, forced, damaged, isHalfMade, isRestored } = memory
  const reseed = advise(toReseed(settings, node))
  const found = [
    damaged && { text: `${node}: ${explainDamage(node, damaged)}`, commands: reseed.commands },
    isHalfMade && {
      text: `${node}: a new copy of its data is not finished`,
      ...advise('wait if one is being made', ...reseed.commands),
    },
    isRestored &&
      !isHalfMade && {
        text: `${node}: ${restoredText}, so its database neither serves nor replicates`,
        ...(findPrimary(situation.others)
          ? reseed
          : advise('let the database of another node serve, if that has more')),
      },
    ...errantProblem(situation, curesOfErrant(situation, node)),
    lacks && thenSay(notCopiedText(node, lacks.source, lacks.databases), reseed),
    forced &&
      `${node} was promoted at ${forced.at} although ${forced.refusal} (accepted by an operator: ${forced.reason})`,
  ]
  return found.flatMap(one => one || [])
}

/** Errors of MariaDB and MySQL for a source that has purged the binary log which its replica needs. */
const logIsGone = [1236, 13114]

/** The first reason why this database, if it is not the primary, does not follow it. */
function replicaProblem(situation: Situation, name: string, state: DatabaseState): DataProblem | undefined {
  const { settings, memory, node, own, others, excused } = situation
  const [primary, theirs] = findPrimary(new Map([[node, own], ...others])) ?? []
  const errant = theirs && state.readOnly && errantIn(state, theirs.gtids, theirs.server)
  if (name === node && (memory.errant !== undefined || memory.isHalfMade)) return undefined
  if (errant && errant.size > 0)
    return {
      text: `${name} has transactions that ${primary} does not have (${formatGtids(state.flavour, errant)})`,
      ...curesOfErrant(situation, name),
    }
  const lost = theirs && name !== primary && ownToSkip(state, theirs, settings.semiSync)
  if (lost)
    return {
      text: `${name} has lost transactions that it had written itself (${lost}), as after a restore, and replication would skip them`,
      ...advise(toReseed(settings, name)),
    }
  const { replica, flavour, version } = state
  if (replica === undefined || isPaused(replica)) return undefined
  const ofSource = forgetfulSource(situation, name, state)
  if (ofSource !== undefined) return ofSource
  const ofLogin = accessDenied.includes(replica.receiverErrno)
    ? advise(toType(`correct replication_password in ${settings.place ?? 'agents.ini'}; then`, 'tandem reload', name))
    : /Access denied/.test(replica.receiverError)
      ? advise(`the source accepts the login of the replication account, but no more; ${toGrant}`)
      : undefined
  if (replica.applier !== 'stopped' && replica.receiver !== 'stopped') {
    // If the source is down, that is the problem, and the replica needs no attention.
    const source = sourceNode(situation, replica) ?? ''
    const isAlive = source === node || livingNodes(situation).includes(source)
    if (replica.receiver === 'connecting' && replica.receiverErrno !== 0 && isAlive)
      return {
        text: `${name}: its replication cannot connect to ${source} (${replica.receiverErrno}: ${short(replica.receiverError)})`,
        ...(ofLogin ?? advise(`check the network from ${name} to ${source}; the replica tries again each second`)),
      }
    if ((replica.behindS ?? 0) * 1_000 <= settings.maxLagMs || excused?.has(name)) return undefined
    return {
      text: `${name}: its replication is further behind than max_lag (${exactSpan(settings.maxLagMs)})`,
      ...advise('wait until it has caught up, give it more threads to apply, or write a longer max_lag in agents.ini'),
    }
  }
  const errno = replica.applierErrno || replica.receiverErrno
  const again = toRun('if you have removed the cause', settings, name, flavour, statementsFor(version).startReplica[0])
  if (replica.abortedForMs !== undefined && replica.receiver !== 'stopped')
    return {
      text: `${name}: ${abortText}`,
      ...advise(`read the error log of the server on ${name}`, again, toReseed(settings, name)),
    }
  if (errno === 0)
    return primary !== undefined && wasStopped(situation, name) ? `${name}: its replication has stopped` : undefined
  const text = `${name}: its replication has stopped (${errno}: ${short(replica.applierError || replica.receiverError)})`
  const needsCopy = logIsGone.includes(errno)
  return { text, ...(ofLogin ?? advise(...(needsCopy ? [] : [again]), toReseed(settings, name))) }
}

/** Each change of roles stops replication for a moment, and so does a restart of the server. */
function wasStopped({ earlier }: Situation, name: string): boolean {
  const { receiver, applier } = earlier?.get(name)?.replica ?? {}
  return earlier === undefined || receiver === 'stopped' || applier === 'stopped'
}

/** After a restore, or a disk that has lost writes, the replica has the better copy. So it must not be replaced. */
function forgetfulSource(situation: Situation, name: string, state: DatabaseState): DataProblem | undefined {
  const { node, own, others } = situation
  const source = sourceNode(situation, state.replica!)
  const theirs = source === node ? own : others.get(source ?? '')
  if (!theirs?.readOnly || theirs.replica !== undefined || state.replica!.receiverErrno === 0) return undefined
  const lost = subtract(state.gtids, theirs.gtids)
  if (lost.size === 0 || !logIsGone.includes(state.replica!.receiverErrno)) return undefined
  return {
    text: `${source} has lost transactions that ${name} has (${formatGtids(state.flavour, lost)}), as after a restore from an older copy`,
    ...advise(`start the group on ${name}, if it does not start there by itself`),
  }
}

function describe(situation: Situation, { replica, readOnly, semiSync }: DatabaseState): string {
  if (!readOnly)
    return replica === undefined ? `primary, ${describeSemiSync(semiSync)}` : 'accepts writes although it is a replica'
  if (replica === undefined) return 'read-only, not a replica'
  const source = sourceNode(situation, replica) ?? `${replica.sourceHost}:${replica.sourcePort}`
  if (replica.receiver === 'connecting') return `replica of ${source}, not connected`
  if (replica.receiver === 'stopped') return `replica of ${source}, receiving has stopped`
  if (replica.applier !== 'running') return `replica of ${source}, receives transactions but does not apply them`
  return `replica of ${source}, ${replica.behindS === undefined ? 'lag unknown' : `${replica.behindS} s behind`}`
}

function describeSemiSync(semiSync: DatabaseState['semiSync']): string {
  if (semiSync === undefined) return 'semi-sync is not installed'
  if (!semiSync.sourceOn)
    return semiSync.sourceEnabled
      ? 'semi-sync is OFF: no replica answers in time, so commits do not wait'
      : 'semi-sync is off: commits do not wait for a replica'
  return `semi-sync is on (${semiSync.clients} ${semiSync.clients === 1 ? 'replica' : 'replicas'})`
}

function prospect(situation: Situation, stand: GroupPresence): Pick<DataReport, 'ifDies' | 'lacking'> {
  const { node, own, others, settings } = situation
  const primary = own.readOnly ? findPrimary(others)?.[0] : own.replica === undefined ? node : undefined
  if (primary === undefined) {
    // A replica that cannot check its source cannot show later that it has every commit.
    const source = own.replica && sourceNode(situation, own.replica)
    if (source !== undefined && situation.errors?.has(source))
      return {
        lacking: `the database of ${node} would NOT be promoted: the database of ${source} answers with an error`,
      }
    const decision = stand === 'not-held' ? decidePromotion(situation) : undefined
    return decision && 'refused' in decision
      ? { lacking: `the database of ${node} would NOT be promoted: ${decision.why}` }
      : {}
  }
  const successors = findSuccessors(situation, primary)
  const text = successors
    .map(([name, why]) => {
      if (why === noAnswer) return `the database of ${name} does NOT answer`
      if (why !== undefined) return `the database of ${name} would NOT be promoted: ${why}`
      const rows = rowsGivenUp(situation, name)
      if (rows !== undefined)
        return `${name} can be primary, but may lack ${rows}${settings.semiSync ? '' : ', and the last commits (semi_sync is off)'}`
      return settings.semiSync
        ? `${name} has every transaction that was acknowledged`
        : `${name} can be primary, but the last commits may be lost (semi_sync is off)`
    })
    .join('; ')
  return successors.some(([, why]) => why === undefined) ? { ifDies: text } : { lacking: text }
}

/** The node that would get the group checks that too, but a busy one may not answer before the move begins. */
function hindranceOfMove(situation: Situation): Pick<DataReport, 'delaysMove'> {
  const { node, own, others, errors } = situation
  const [refusing] = errors?.keys() ?? []
  if (refusing !== undefined) return { delaysMove: `the database of ${refusing} answers with an error` }
  const all = new Map([[node, own], ...others])
  const primary = findPrimary(all)
  if (primary === undefined) return {}
  const [unable] = missingPrivileges(situation)
  if (unable !== undefined) return { delaysMove: unable }
  const reasons = [...all].flatMap(([name, state]) =>
    name === primary[0]
      ? []
      : [state ? whyNoMove(situation, primary, [name, state]) : `the database of ${name} does not answer`],
  )
  return reasons.includes(undefined) ? {} : { delaysMove: reasons.join('; ') }
}

const noAnswer = 'it does not answer'

/** For each node except `primary`: why its database could not be promoted if the primary died now, or undefined if it could. */
export function findSuccessors(situation: Situation, primary: string): (readonly [string, string | undefined])[] {
  const { node, own, others } = situation
  const all = new Map<string, DatabaseState | undefined>([[node, own], ...others])
  const withoutState = (name: string): string => (situation.errors?.has(name) ? 'it answers with an error' : noAnswer)
  return [...all].flatMap(([name, state]) =>
    name === primary
      ? []
      : [[name, state ? whyNotPromoted(situation, all, primary, name, state) : withoutState(name)] as const],
  )
}

/** Why the database of node `name` would not be promoted if the primary died now; undefined if it would be. */
function whyNotPromoted(
  situation: Situation,
  all: ReadonlyMap<string, DatabaseState | undefined>,
  primary: string,
  name: string,
  state: DatabaseState,
): string | undefined {
  const { memory, settings, node, sighting, errors, holdUps, excused, records } = situation
  const { replica } = state
  if (replica === undefined || sourceNode({ settings }, replica) !== primary) return `it is not a replica of ${primary}`
  if (state.lacksPrivileges?.length) return lacksText(settings.user, name, state.lacksPrivileges)
  const holdUp = holdUps?.find(one => one.node === name && preventsPromotion(one))
  if (holdUp !== undefined) return `it waits for ${causeText(holdUp)}`
  // The problem has the words of the server.
  const failure = replicationFailure(replica)
  if (failure !== undefined) return failure.replace(/(\(\d+): .*/s, '$1)')
  const { server, semiSync, gtids } = all.get(primary)!
  // The databases answer at different moments, so one can seem ahead of another. To avoid a false alarm, compare only the
  // transactions that did not come from the primary.
  const withErrant = (its: DatabaseState): DatabaseState => ({ ...its, gtids: errantIn(its, gtids, server) })
  const receiving = replica.receiver === 'running'
  const decision = decidePromotion({
    node: name,
    own: { ...withErrant(state), startedAtS: 0 }, // its server has not restarted since the sighting below
    others: new Map(
      [...all].flatMap(([one, its]) =>
        one === name ? [] : [[one, its && one !== primary ? withErrant(its) : undefined] as const],
      ),
    ),
    notRunning: new Set(),
    errors: errors ?? new Map(),
    aliveUntilMs: new Map(),
    memory: name === node ? memory : { role: 'replica' },
    sighting: {
      source: primary,
      writer: server,
      atMs: 0,
      receiving,
      inSync:
        receiving &&
        semiSync?.sourceOn === true &&
        state.semiSync?.replicaOn === true &&
        !situation.alone?.includes(primary),
      lagMs: excused?.has(name) ? 0 : name === node && sighting ? sighting.lagMs : (replica.behindS ?? 0) * 1_000,
      has: '',
      replicaStartedAtS: 0,
      risks: risksFor(situation, name),
    },
    records,
    settings,
  })
  if ('refused' in decision) return decision.why
  // A primary that has restarted waits at once, also for a replica that is far behind.
  const earlier = settings.semiSync ? situation.earlier?.get(primary) : undefined
  const isBehind = earlier !== undefined && earlier.replica === undefined && !hasReceivedAll(state, earlier)
  return isBehind ? `it has not yet received all commits of ${primary}` : undefined
}
