/**
 * Everything that is checked from time to time: whether running resources work, whether the other resources could start here,
 * DRBD copies, disk space and memory.
 */
import { type DataReport, type GroupPresence, wholeProblem } from '../../agents/base/agent.ts'
import { tryCheck } from '../../agents/check/check.ts'
import { withFix } from '../../common/advice.ts'
import type { GroupName, NodeFlag } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import type { Event } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import { isInMaintenance } from '../../core/suspension.ts'
import type { Finding } from '../../protocol/status.ts'
import { monotonicClock, nowMs } from '../../system/clock.ts'
import { knownAddresses, lookUpState } from '../../system/hostNames.ts'
import type { HeartbeatClient } from '../heartbeat/heartbeatClient.ts'
import { noPeerHeard } from '../status/hearing.ts'
import { type Checks, type HealthMemory, startChecks } from './checks.ts'
import { copiesInCluster } from './clusterView.ts'
import { watchLocalData } from './localData.ts'
import type { LocalResources, ReportingResource } from './localResources.ts'
import { type MonitorOptions, startMonitors } from './monitors.ts'
import { type ReadinessChecks, startReadinessChecks, startShortageChecks } from './readiness.ts'
import { keepRemarks } from './remarks.ts'
import { ending, onEnd, repeat } from './repeat.ts'

export interface PeriodicChecksOptions {
  readonly settings: Settings
  readonly resources: LocalResources
  readonly heartbeat: Pick<HeartbeatClient, 'refresh' | 'listening' | 'sources'>
  state(): Cluster
  post(event: Event): void
  /** For the log, as a warning. */
  say(text: string): void
}

export interface PeriodicChecks
  extends Pick<ReadinessChecks, 'problems' | 'checkNow'>,
    Pick<Checks, 'results'>,
    Pick<DataReports, 'reports' | 'lacking' | 'delaysMove' | 'leave'> {
  end(): void
}

/** One for the process, because a reload replaces all parts of the node. */
const healthMemory: HealthMemory = new Map()

export function startPeriodicChecks(options: PeriodicChecksOptions): PeriodicChecks {
  const { settings, resources, state, post, say } = options
  const { groups, operations } = settings
  const { copies, monitor, follow, ready, findsCopy } = resources
  const shared = { clock: monotonicClock, state, say }
  /**
   * The latest warnings (flags) of the disk and memory check, and of the check of the copies. Both are kept here, because each `flags` event
   * must contain all warnings: it replaces the earlier ones.
   */
  let short: readonly NodeFlag[] = []
  let isUnreplicated = false
  const postFlags = (): void => post({ type: 'flags', flags: isUnreplicated ? [...short, 'unreplicated'] : short })
  const shortages = startShortageChecks(monotonicClock, resources.shortages, say, ({ flags }) => {
    short = flags
    postFlags()
  })
  const readiness = startReadinessChecks({ ...shared, groups, ready, follow, post })
  const localData = watchLocalData({ ...shared, groups, resources, post })
  const data = startDataReports({ ...shared, reporting: resources.reporting() })
  const [strays, refusals] = [new Map<string, Finding>(), new Map<string, Finding>()]
  const keepIn =
    (found: Map<string, Finding>) =>
    (resource: string, problem: Finding | undefined): void =>
      void (problem === undefined ? found.delete(resource) : found.set(resource, problem))
  const remarks = keepRemarks(say)
  const checks = startChecks({
    ...shared,
    groups,
    operations,
    post,
    memory: healthMemory,
    addressesOf: knownAddresses,
    isStale: host => lookUpState(host) === 'stale',
    sources: peer => options.heartbeat.sources(peer),
    run: (check, resource, cancel) =>
      tryCheck(check, resource, resources.host, cancel, found => remarks.note(resource, found, check.fall)),
  })
  const ends = [
    checks.end,
    startMonitors({
      ...shared,
      groups,
      operations,
      monitor,
      follow,
      findsCopy,
      onCopy: keepIn(strays),
      onRefusal: keepIn(refusals),
      post,
    }),
    readiness.end,
    copies.watch({
      clock: monotonicClock,
      cluster: copiesInCluster(settings.self, state, post, monotonicClock.nowMs),
      say,
      unreplicated(is) {
        if (is === isUnreplicated) return
        isUnreplicated = is
        postFlags()
      },
    }),
    data.end,
    localData.end,
    shortages.end,
    collectGarbage(() => isQuiet(state())),
    logSilence(options),
  ]
  return {
    problems: isTold => [
      ...shortages.found().map(({ level, text }) => ({ level, text, code: 'ROOM' as const })),
      ...localData.problems(),
      ...strays.values(),
      ...refusals.values(),
      ...checks.problems(),
      ...[...new Set(checks.results().map(one => one.resource))].flatMap(remarks.of),
      ...readiness.problems(isTold),
    ],
    results: checks.results,
    checkNow: readiness.checkNow,
    reports: data.reports,
    lacking: data.lacking,
    delaysMove: data.delaysMove,
    leave: data.leave,
    end() {
      for (const end of ends) end()
    },
  }
}

const garbageEveryMs = 60_000

/**
 * Node.js frees memory late in a process that does little, so its use of memory would grow for hours. This collects garbage
 * whenever nothing else happens. It needs `--expose-gc`, which bin/tandemd sets. Returns a function that ends it.
 */
function collectGarbage(mayCollect: () => boolean): () => void {
  const timer = setInterval(() => {
    if (mayCollect()) globalThis.gc?.()
  }, garbageEveryMs)
  timer.unref()
  return () => clearInterval(timer)
}

function isQuiet({ groups, members }: Cluster): boolean {
  const working = [...groups.values()].some(({ run }) => run.job !== undefined)
  return !working && [...members.peers.values()].every(({ health }) => health === 'up' || health === 'dead')
}

/** If no peer is heard soon after the start, logs once where this node listens. Returns a function that ends the wait. */
function logSilence({ settings, heartbeat, state, say }: PeriodicChecksOptions): () => void {
  const timer = setTimeout(async () => {
    await heartbeat.refresh()
    const silence = noPeerHeard(state(), nowMs(), heartbeat.listening())
    if (silence !== undefined) say(`${silence.text}; ${silence.fix}`)
  }, 3.5 * settings.timing.keepaliveMs).unref()
  return () => clearTimeout(timer)
}

/** Collects the reports of resources that have data on every node, such as a replicated database. `tandem status` shows them. */
export interface DataReportsOptions extends Pick<MonitorOptions, 'clock' | 'state' | 'say'> {
  readonly reporting: readonly ReportingResource[]
}

export interface DataReports {
  /** The last reports, by resource. */
  reports(): ReadonlyMap<string, DataReport & { readonly group: GroupName }>
  /** Why no other node could take over this group; undefined: no obstacle is known. */
  lacking(group: GroupName): string | undefined
  /** Why a planned move of this group would cost an outage now. */
  delaysMove(group: GroupName): string | undefined
  /** At a shutdown, after `end`: lets the resources that run elsewhere go on without this node. Has a time limit. */
  leave(): Promise<void>
  end(): void
}

/** For this long after a group has started or stopped here, its resources are asked more often for the state of their data. */
const movedMs = 10_000
const movedEveryMs = 500
/** How often to check whether the group has started or stopped here. */
const noticeMs = 100
/** Well within the TimeoutStopSec of tandemd.service. */
const leaveLimitMs = 8_000

interface Look {
  readonly told: DataReport & { readonly group: GroupName }
  readonly stand: GroupPresence
  readonly starts: string
}

/** Changes when Tandem has started again on another node. What was seen of that node before promises nothing then. */
const startsOf = ({ members }: Cluster): string => [...members.peers.values()].map(({ gen }) => gen).join()

/**
 * Asks each resource regularly for the state of its data, and at once when its group has started or stopped here. Until that new
 * report arrives, the old one is marked as outdated.
 */
export function startDataReports({ reporting, clock, state, say }: DataReportsOptions): DataReports {
  const looks = new Map<string, Look>()
  const underWay = new Map<string, Promise<void>>()
  const { ended, end } = ending()

  function watch(one: ReportingResource): void {
    let movedAtMs = Number.NEGATIVE_INFINITY
    let dueAtMs = Number.NEGATIVE_INFINITY
    const guard = one.guard?.(() => presenceOf(state(), one))
    if (guard !== undefined) repeat(clock, ended, 0, guard.step)
    onEnd(ended, guard?.end)
    repeat(clock, ended, 0, async () => {
      const before = looks.get(one.resource)
      const stand = presenceOf(state(), one)
      const hasMoved = before !== undefined && before.stand !== stand
      const hasReturned = before !== undefined && before.starts !== startsOf(state())
      if (clock.nowMs() >= dueAtMs || hasReturned || (hasMoved && stand !== 'leave-alone')) {
        const looking = look(one, stand)
        underWay.set(one.resource, looking)
        await looking
        if (hasMoved) movedAtMs = clock.nowMs()
        const isFresh = clock.nowMs() - movedAtMs < movedMs
        dueAtMs = clock.nowMs() + (isFresh ? Math.min(one.everyMs, movedEveryMs) : one.everyMs)
        const now = presenceOf(state(), one)
        if (now !== stand && now !== 'leave-alone') return 0
      }
      return Math.min(dueAtMs - clock.nowMs(), noticeMs)
    })
  }

  async function look(one: ReportingResource, stand: GroupPresence): Promise<void> {
    const starts = startsOf(state())
    const next = await one.tend(() => (ended.aborted ? 'leave-alone' : presenceOf(state(), one)))
    if (ended.aborted) return
    const known = looks.get(one.resource)?.told.problems.map(one => wholeProblem(one).text)
    for (const problem of next.problems.map(wholeProblem))
      if (!known?.includes(problem.text)) say(`${one.resource}: ${withFix(problem)}`)
    looks.set(one.resource, { told: { ...next, group: one.group }, stand, starts })
  }

  /** A check that is still under way could undo what `leave` does. */
  async function leave(one: ReportingResource): Promise<void> {
    await underWay.get(one.resource)
    await (presenceOf(state(), one) === 'not-held' ? one.leave?.() : one.leaveRunning?.())
  }

  function current(one: ReportingResource): [string, Look['told']][] {
    const look = looks.get(one.resource)
    if (look === undefined) return []
    if (look.stand === presenceOf(state(), one)) return [[one.resource, look.told]]
    const { group, problems } = look.told
    return [[one.resource, { group, problems, lines: ['the last data check is outdated; a new one follows soon'] }]]
  }

  const firstOf = (group: GroupName, field: 'lacking' | 'delaysMove'): string | undefined =>
    reporting.flatMap(one => current(one)).find(([, told]) => told.group === group && told[field])?.[1][field]

  reporting.forEach(watch)
  return {
    reports: () => new Map(reporting.flatMap(one => current(one))),
    lacking(group) {
      const lacksReport = (one: ReportingResource): boolean =>
        looks.get(one.resource)?.stand !== presenceOf(state(), one) ||
        looks.get(one.resource)?.starts !== startsOf(state())
      const unreported = reporting.find(one => one.group === group && one.mayRefuse && lacksReport(one))
      return unreported ? `${unreported.resource} has not been checked yet` : firstOf(group, 'lacking')
    },
    delaysMove: group => firstOf(group, 'delaysMove'),
    leave: () =>
      new Promise(resolve => {
        const cancel = clock.after(leaveLimitMs, resolve)
        void Promise.all(reporting.map(leave)).then(cancel).then(resolve)
      }),
    end,
  }
}

/**
 * Whether the resource runs on this node (`held`) or not (`not-held`). `leave-alone`: its agent must not change it now, because its
 * state is unknown, its group is starting or stopping, or its group is in maintenance.
 */
export function presenceOf(c: Cluster, { group, at }: Pick<ReportingResource, 'group' | 'at'>): GroupPresence {
  const { run } = c.groups.get(group)!
  if (!run.known || run.job !== undefined || isInMaintenance(c, group)) return 'leave-alone'
  if (run.up > at) return 'held'
  return run.live > at ? 'leave-alone' : 'not-held'
}
