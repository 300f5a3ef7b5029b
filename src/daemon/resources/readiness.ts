/**
 * Checks from time to time whether this node could take over groups: whether the groups that do not run here could start here, and
 * whether there is enough disk space and memory. `tandem status` and the log show the results. The core uses them to
 * avoid moving a running group to a node that cannot start it.
 */
import { statfs } from 'node:fs/promises'
import type { Hindrance } from '../../agents/base/results.ts'
import type { Group, GroupName, NodeFlag } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Event } from '../../core/events.ts'
import { isAboutStart } from '../../core/fitness.ts'
import { reasonsAgainst } from '../../core/hosting.ts'
import { groupState, groupsWith } from '../../core/state.ts'
import { isInMaintenance } from '../../core/suspension.ts'
import type { Finding } from '../../protocol/status.ts'
import { type Clock, pause } from '../../system/clock.ts'
import type { MonitorOptions } from './monitors.ts'
import { ending, onEnd, repeat } from './repeat.ts'

export interface ReadinessOptions extends Pick<MonitorOptions, 'groups' | 'clock' | 'state' | 'say'> {
  /** Returns what would prevent the resource at index `at` of the group from starting here. Has a time limit. */
  ready(group: Group, at: number): Promise<readonly Hindrance[]>
  /** Calls back when something has changed that may affect the result of `ready`. Returns a function that ends this. */
  follow?(group: Group, at: number, changed: () => void): () => void
  /** Tells the core that a group can no longer start on this node, or that it can again. */
  post(event: Extract<Event, { type: 'unready' }>): void
}

export interface ReadinessChecks {
  /**
   * The problems that the last checks found for groups that do not run here.
   * @param isTold returns true for a resource whose problems `tandem status` shows already. They are left out here.
   */
  problems(isTold?: (resource: string) => boolean): readonly Finding[]
  /**
   * Checks these groups now. If one runs here and another node reports that it could not start there, waits for the next check of
   * that node; also for the first check of a node. Resolves within a time limit even if a check hangs.
   */
  checkNow(groups: readonly Group[]): Promise<void>
  end(): void
}

/** The regular checks begin this long after tandemd starts or reloads, when the node is less busy. */
const firstMs = 30_000
const everyMs = 300_000
/** Time limit of `checkNow`: an order of an operator waits for its result. */
const nowLimitMs = 3_000
/**
 * When an agent reports a change of a resource, the new check of its group waits this long, because more changes usually follow.
 */
const soonMs = 5_000

/** How often to see whether a check is due before its time: after a failed start, or because the last one found a problem. */
const watchMs = 1_000
/** Moves of a group with data wait for its first check. So that begins as soon as it can. */
const firstWatchMs = 200
/** A problem must not be shown for long after its repair. An error also refuses moves to this node, so it is checked more often. */
const errorAgainMs = 2_000
const warningAgainMs = 20_000
/** How long an order waits for another node to check again and to report the result. */
const peerLimitMs = errorAgainMs + 2 * watchMs + 500
const peerPollMs = 100

interface Found extends Finding {
  readonly resource: string
}

const hasError = (problems: readonly Finding[] = []): boolean => problems.some(({ level }) => level === 'error')

/** Starts the regular checks whether each group could start on this node. They check one resource at a time. */
export function startReadinessChecks(options: ReadinessOptions): ReadinessChecks {
  const { groups, clock, state, ready, follow, say } = options
  const found = new Map<GroupName, readonly Found[]>()
  /** For each group: when its last check ended (never, while one runs), and the failure after which it was last checked. */
  const checkedAtMs = new Map<GroupName, number>()
  const checkedFailure = new Map<GroupName, number>()
  const mine = groups.filter(({ homes }) => homes.includes(state().config.self))
  const { ended, end } = ending()
  const startedAtMs = clock.nowMs()

  const isIdle = ({ name }: Group): boolean => {
    const now = state()
    const { assignment, run } = now.groups.get(name)!
    const comes = assignment.owner === now.config.self && run.failed === undefined
    return run.known && run.live === 0 && run.job === undefined && !comes && !isInMaintenance(now, name)
  }

  /** Agents compare their copy with that of the owner. So the first check counts only once the owner is heard, or dead. */
  function needsFirst({ name }: Group): boolean {
    const { lacksReadinessCheck, assignment } = groupState(state(), name)
    return lacksReadinessCheck && state().members.peers.get(assignment.owner)?.health !== 'unseen'
  }

  /**
   * @param only the problems to check again; missing: check all resources.
   * @param isEarly leave out warnings: just after a start, most are about connections that are still being made.
   */
  async function look(group: Group, only?: readonly Found[], isEarly = false): Promise<void> {
    checkedAtMs.set(group.name, Number.POSITIVE_INFINITY)
    await check(group, name => only?.some(({ resource }) => resource === name) ?? true, isEarly)
    checkedAtMs.set(group.name, clock.nowMs())
  }

  async function check(group: Group, isWanted: (resource: string) => boolean, isEarly: boolean): Promise<void> {
    const problems: Found[] = []
    const isFirst = needsFirst(group)
    const { failedAtMs } = state().groups.get(group.name)!.run.retry
    for (const [at, { name }] of group.resources.entries()) {
      if (ended.aborted || !isIdle(group)) return
      if (!isWanted(name)) continue
      const hindrances = (await ready(group, at)).filter(({ level }) => !isEarly || level === 'error')
      problems.push(
        ...hindrances.map(({ level, text, commands, startsAnyway }) => ({
          level,
          code: 'READY' as const,
          text: startsAnyway
            ? `${group.name} could start here, but ${text}`
            : `${group.name} might fail to start here: ${name}: ${text}`,
          ...(commands && { commands }),
          resource: name,
        })),
      )
    }
    if (ended.aborted || !isIdle(group)) return // discard the results: meanwhile the checks were ended, or the group is no longer idle here
    const known = new Set(found.get(group.name)?.map(({ text }) => text))
    for (const { text } of problems) if (!known.has(text)) say(text)
    found.set(group.name, problems)
    if (failedAtMs !== undefined) checkedFailure.set(group.name, failedAtMs)
    // After a failed start the core needs a good result too: it may show that the cause is gone.
    const is = hasError(problems)
    if (state().groups.get(group.name)?.unready !== is || failedAtMs !== undefined || isFirst)
      options.post({ type: 'unready', group: group.name, is })
  }

  function forget({ name: group }: Group): void {
    found.delete(group)
    // The core would take this for a repair.
    const isTried = state().groups.get(group)!.run.retry.startOf !== undefined
    if (state().groups.get(group)?.unready && !isTried) options.post({ type: 'unready', group, is: false })
  }

  function watch(): number {
    const isEarly = clock.nowMs() - startedAtMs < firstMs
    for (const group of mine) {
      const { failedAtMs, startOf } = state().groups.get(group.name)!.run.retry
      const problems = found.get(group.name) ?? []
      const hasFailed = startOf !== undefined && failedAtMs !== checkedFailure.get(group.name)
      const ageMs = clock.nowMs() - (checkedAtMs.get(group.name) ?? Number.NEGATIVE_INFINITY)
      // The interface may be one that no start could use. Then moves must be refused at once.
      const isUnplugged =
        state().connectivity.noCarrier.has(group.name) && problems.length === 0 && ageMs >= errorAgainMs
      const isFirst = needsFirst(group)
      if ((!hasFailed && !isUnplugged && !isFirst && problems.length === 0) || ageMs < 0 || !isIdle(group)) continue
      if (hasFailed || isUnplugged) void look(group)
      else if (isFirst) void look(group, undefined, isEarly)
      else if (ageMs >= (hasError(problems) ? errorAgainMs : warningAgainMs)) void look(group, problems)
    }
    return isEarly && groupsWith(state(), 'lacksReadinessCheck').length > 0 ? firstWatchMs : watchMs
  }

  function awaitsPeer(group: Group): boolean {
    const now = state()
    const runsHere = now.groups.get(group.name)!.run.live > 0
    return [...now.members.peers.values()].some(
      ({ node, health }) =>
        health === 'up' &&
        reasonsAgainst(now, group, node, 'order').some(reason => reason.passes || (runsHere && isAboutStart(reason))),
    )
  }

  async function awaitPeers(moving: readonly Group[]): Promise<void> {
    const untilMs = clock.nowMs() + peerLimitMs
    while (!ended.aborted && clock.nowMs() < untilMs && moving.some(awaitsPeer)) await pause(clock, peerPollMs)
  }

  async function round(): Promise<number> {
    for (const group of mine) {
      if (isIdle(group)) await look(group)
      else forget(group)
    }
    return everyMs
  }

  /** When a resource of the group has changed, the last result might be wrong. So the group is checked again soon. */
  function followChanges(group: Group): void {
    let isChanged = false
    const lookNow = repeat(clock, ended, Number.POSITIVE_INFINITY, async () => {
      isChanged = false
      await look(group)
      return isChanged ? soonMs : Number.POSITIVE_INFINITY
    })
    function changed(): void {
      isChanged = found.has(group.name)
      if (isChanged) lookNow(soonMs)
    }
    for (const at of group.resources.keys()) onEnd(ended, follow?.(group, at, changed))
  }

  repeat(clock, ended, firstMs, round)
  repeat(clock, ended, groupsWith(state(), 'lacksReadinessCheck').length > 0 ? firstWatchMs : watchMs, watch)
  mine.forEach(followChanges)
  return {
    problems: (isTold = () => false) =>
      mine
        .filter(isIdle)
        .flatMap(({ name }) => found.get(name) ?? [])
        .filter(({ resource }) => !isTold(resource))
        .map(({ resource: _, ...problem }) => problem),
    async checkNow(wanted) {
      const idle = wanted.filter(group => mine.includes(group) && isIdle(group))
      await awaitPeers(wanted)
      if (idle.length === 0) return
      let cancel = (): void => {}
      const limit = new Promise<void>(resolve => {
        cancel = clock.after(nowLimitMs, resolve)
      })
      await Promise.race([Promise.all(idle.map(group => look(group))), limit])
      cancel()
    },
    end,
  }
}

export interface Shortage extends Hindrance {
  /** The flag with which this node reports the shortage to the other nodes. */
  readonly flag?: NodeFlag
}

/** With less free disk space or available memory than these limits, this node might fail to take over a group. */
const leastFreeBytes = 50 * 2 ** 20
const leastAvailableShare = 0.05

/** Checks free disk space and memory. @param read returns the text of a file; undefined: it cannot be read. */
export async function shortagesHere(
  read: (path: string) => string | undefined,
  stateDir: string,
  runDir: string,
): Promise<readonly Shortage[]> {
  const ofState = await diskShortage(stateDir)
  const ofStarts = ofState.length > 0 ? [] : await fullFolders([runDir, ...foldersOfStarts])
  return [...ofState, ...ofStarts, ...memoryShortage(read('/proc/meminfo') ?? '')]
}

/** Services write their pid files, sockets, logs and data there. */
const foldersOfStarts = ['/run', '/tmp', '/var/tmp', '/var/log', '/var/lib']
const leastBytesForStart = 2 ** 18

async function fullFolders(folders: readonly string[]): Promise<readonly Shortage[]> {
  const full: string[] = []
  for (const folder of new Set(folders)) {
    const room = await statfs(folder).catch(() => undefined)
    // Some file systems count neither blocks nor inodes. The blocks that are reserved for root do not help a service.
    if (room === undefined || room.blocks === 0) continue
    if (room.bavail * room.bsize < leastBytesForStart || (room.files > 0 && room.ffree < 16)) full.push(folder)
  }
  if (full.length === 0) return []
  const text = `${listed(full)} ${full.length > 1 ? 'are' : 'is'} full, so a group that moves here might fail to start; to see what is used up, type: df -h --output ${full[0]}`
  // Nearly every service writes its pid file or its socket to /run.
  return [{ level: full.includes('/run') ? 'error' : 'warning', text, flag: 'lowDisk' }]
}

async function diskShortage(stateDir: string): Promise<readonly Shortage[]> {
  try {
    const { bavail, bsize } = await statfs(stateDir)
    const freeBytes = bavail * bsize
    if (freeBytes >= leastFreeBytes) return []
    const text = `${stateDir} has only ${Math.floor(freeBytes / 2 ** 20)} MiB left: free some space, because with a full disk this node may need an order to take over`
    return [{ level: 'error', text, flag: 'lowDisk' }]
  } catch {
    return [] // for example, the state folder does not exist before the first start of tandemd
  }
}

/** Checks the available memory in the text of /proc/meminfo; see proc(5). */
export function memoryShortage(meminfo: string): readonly Shortage[] {
  const kib = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(meminfo)?.[1] ?? Number.NaN)
  const share = kib('MemAvailable') / kib('MemTotal')
  if (!(share < leastAvailableShare)) return []
  return [
    {
      level: 'warning',
      text: `only ${Math.round(100 * share)} % of the memory of this node is available: a group that moves here might fail to start; stop programs that are not needed`,
      flag: 'lowMemory',
    },
  ]
}

const shortageEveryMs = 30_000
const shortageAgainMs = 10_000

const flagsOf = (shortages: readonly Shortage[]): readonly NodeFlag[] => shortages.flatMap(({ flag }) => flag ?? [])

export interface ShortageChecks {
  found(): readonly Shortage[]
  end(): void
}

/** Checks disk space and memory regularly. Logs each new shortage once, and tells the core when a shortage begins or ends. */
export function startShortageChecks(
  clock: Clock,
  look: () => Promise<readonly Shortage[]>,
  say: (text: string) => void,
  post: (event: Extract<Event, { type: 'flags' }>) => void,
): ShortageChecks {
  let found: readonly Shortage[] = []
  const { ended, end } = ending()
  repeat(clock, ended, firstMs, async () => {
    const before = found
    found = await look()
    // The figures in the text change from check to check.
    const isNew = ({ text, flag }: Shortage): boolean =>
      !before.some(one => one.text === text || (flag !== undefined && one.flag === flag))
    for (const shortage of found.filter(isNew)) say(shortage.text)
    const flags = flagsOf(found)
    if (flags.join() !== flagsOf(before).join()) post({ type: 'flags', flags })
    return found.length > 0 ? shortageAgainMs : shortageEveryMs
  })
  return { found: () => found, end }
}
