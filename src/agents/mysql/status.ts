/** What `tandem status` says about the databases of a resource: their roles, their problems, and which one could take over. */
import type { DataReport, GroupPresence } from '../base/agent.ts'
import { adviceFor, type DatabaseState, hasApplierFailed, short } from './databaseState.ts'
import {
  decidePromotion,
  errantIn,
  explainDamage,
  findPrimary,
  livingNodes,
  type Situation,
  sourceNode,
} from './promotionRule.ts'

export function statusWithoutAnswer(node: string, why: string): DataReport {
  return { lines: [`${node}: ${why}`], problems: [`${node}: ${why}`] }
}

export function statusOf(situation: Situation, stand: GroupPresence): DataReport {
  const { node, own, others, errors, settings } = situation
  const all = new Map<string, DatabaseState | undefined>([[node, own], ...others])
  const withoutState = (name: string): string =>
    errors?.has(name) ? `answers with an error: ${errors.get(name)}` : 'does not answer'
  return {
    lines: [...all].map(([name, state]) => `${name}: ${state ? describe(situation, state) : withoutState(name)}`),
    problems: [
      ...[...(errors?.keys() ?? [])].map(name => `${name}: ${withoutState(name)}`),
      ...[...all].flatMap(([name, state]) =>
        (state ? adviceFor(state, settings.semiSync) : []).map(text => `${name}: ${text}`),
      ),
      ...(stand === 'held' && own.readOnly
        ? [`${node}: the group runs on this node, but its database is read-only`]
        : []),
      ...rememberedProblems(situation),
      ...[...all].flatMap(([name, state]) => replicationProblem(situation, name, state) ?? []),
    ],
    ...prospect(situation),
  }
}

function rememberedProblems({ node, memory: { errant, lacks, forced, damaged } }: Situation): string[] {
  return [
    ...(damaged === undefined ? [] : [`${node}: ${explainDamage(node, damaged)}`]),
    ...(errant === undefined
      ? []
      : [
          `${node} has transactions that the primary does not have (${errant.gtids}), so it is not a replica. ${'file' in errant ? `They are saved in ${errant.file}` : `They are NOT saved, and Tandem tries again (${errant.unsaved})`}. To replace its data by a copy of the primary, type on ${node}: tandem mysql reseed`,
        ]),
    ...(lacks === undefined
      ? []
      : [
          `${node} is not a replica yet: it lacks databases of ${lacks.source} that replication cannot copy (${lacks.databases}). To replace its data by a copy, type on ${node}: tandem mysql reseed`,
        ]),
    ...(forced === undefined
      ? []
      : [
          `${node} was promoted at ${forced.at} although ${forced.refusal} (accepted by an operator: ${forced.reason})`,
        ]),
  ]
}

function replicationProblem(situation: Situation, name: string, state: DatabaseState | undefined): string | undefined {
  const replica = state?.replica
  if (replica === undefined) return undefined
  if (replica.applier !== 'stopped' && replica.receiver !== 'stopped') {
    // If the source is down, that is the problem, and the replica needs no attention.
    const source = sourceNode(situation, replica) ?? ''
    const isAlive = source === situation.node || livingNodes(situation).includes(source)
    return replica.receiver === 'connecting' && replica.receiverErrno !== 0 && isAlive
      ? `${name}: its replication cannot connect to ${source} (${replica.receiverErrno}: ${short(replica.receiverError)})`
      : undefined
  }
  const errno = replica.applierErrno || replica.receiverErrno
  if (errno === 0) return `${name}: its replication has stopped`
  const error = (replica.applierError || replica.receiverError).replace(/\s+/g, ' ').slice(0, 160)
  const fix = hasApplierFailed(replica) ? `; to replace its data by a copy, type on ${name}: tandem mysql reseed` : ''
  return `${name}: its replication has stopped (${errno}: ${error})${fix}`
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

function prospect(situation: Situation): Pick<DataReport, 'ifDies' | 'lacking'> {
  const { node, own, others, settings } = situation
  const primary = own.readOnly ? findPrimary(others)?.[0] : own.replica === undefined ? node : undefined
  if (primary === undefined) {
    // A replica that cannot check its source cannot show later that it has every commit.
    const source = own.replica && sourceNode(situation, own.replica)
    return source !== undefined && situation.errors?.has(source)
      ? { lacking: `the database of ${node} would NOT be promoted: the database of ${source} answers with an error` }
      : {}
  }
  const successors = findSuccessors(situation, primary)
  const text = successors
    .map(([name, why]) => {
      if (why === noAnswer) return `the database of ${name} does NOT answer`
      if (why !== undefined) return `the database of ${name} would NOT be promoted: ${why}`
      return settings.semiSync
        ? `${name} has every transaction that was acknowledged`
        : `${name} can be primary, but the last commits may be lost (semi_sync is off)`
    })
    .join('; ')
  return successors.some(([, why]) => why === undefined) ? { ifDies: text } : { lacking: text }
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
  { memory, settings, node, sighting, errors }: Situation,
  all: ReadonlyMap<string, DatabaseState | undefined>,
  primary: string,
  name: string,
  state: DatabaseState,
): string | undefined {
  const { replica } = state
  if (replica === undefined || sourceNode({ settings }, replica) !== primary) return `it is not a replica of ${primary}`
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
      inSync: receiving && semiSync?.sourceOn === true && state.semiSync?.replicaOn === true,
      lagMs: name === node && sighting ? sighting.lagMs : (replica.behindS ?? 0) * 1_000,
      has: '',
      replicaStartedAtS: 0,
    },
    settings,
  })
  return 'refused' in decision ? decision.why : undefined
}
