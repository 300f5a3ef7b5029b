/**
 * The file `held` in the run folder lists the groups that run on this node, and how to stop each of their resources. If tandemd has
 * ended and cannot be started again, the Perl script `bin/last-resort` reads the file and stops them. That script has no JSON
 * parser, so each line of the file is a list of words, with special characters written as %XX.
 */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { LastStop } from '../../agents/base/agent.ts'
import type { HoldLimit } from '../../beat/lines.ts'
import { watchdogMs } from '../../beat/serviceManager.ts'
import { lastStopsMs, slowRestartMs } from '../../common/lease.ts'
import type { GroupName, Timing } from '../../common/types.ts'
import { type Hide, hideNothing } from '../../config/hider.ts'
import { holdingTimes } from '../../core/changedFiles.ts'
import { takenAtMs } from '../../core/heldAddresses.ts'
import type { Cluster } from '../../core/state.ts'
import { isInMaintenance, mayHoldOnUntilMs, releaseMs } from '../../core/suspension.ts'
import { byQuorum, quorumOf, supportedAtMs } from '../../core/votes.ts'
import { ownGraceMs } from '../../membership/grace.ts'
import { holds } from '../../resources/run.ts'
import { replaceNow } from '../../system/durableFiles.ts'
import { readIfThere, readText } from '../../system/optionalFiles.ts'
import { startTimeOf } from '../../system/processes.ts'
import { hangLimitMs } from './service.ts'

export interface HeldGroups {
  readonly timing: Timing
  /** See `ownGraceMs`. */
  readonly graceMs: number
  /** After this time systemd kills a tandemd that hangs. */
  readonly hangLimitMs: number
  /** See `restartLimitMs`. */
  readonly restartLimitMs: number
  /** The pid of the heartbeat process; undefined if none is connected at the moment. */
  readonly beatPid: number | undefined
  /** Groups that might be running here. `bin/last-resort` stops them. */
  readonly groups: readonly GroupName[]
  /** Groups in maintenance that might be running here. `bin/last-resort` does not stop them. */
  readonly untouched: readonly GroupName[]
  /** Changes after each status check, start and stop of a held group. Agents may then know better how to stop their resources. */
  readonly progress?: string
  /** See `LocalResources`. */
  lastStops(group: GroupName, mayReuse?: boolean): readonly LastStop[]
}

/** Each write of the file `held` is delayed this long, so that several moves of groups cause only one write. */
const gatherMs = 20
/** A failed write is repeated after this time: the run folder may have been full. */
const againMs = 500

/** For how long `bin/last-resort` may wait for the daemons after an orderly restart, and still stop the services in time. */
function restartLimitMs(c: Cluster): number {
  const { fencing, splitPolicy, timing } = c.config
  const takesFromLivingHost = !fencing && (byQuorum(c) || splitPolicy === 'take')
  if (!takesFromLivingHost) return slowRestartMs
  // A peer that boots meanwhile has not heard the announcement.
  const mayBoot = !byQuorum(c) && [...c.members.peers.values()].some(({ health }) => health === 'dead')
  return mayBoot ? Math.max(0, Math.min(slowRestartMs, timing.initdeadMs - lastStopsMs)) : slowRestartMs
}

/**
 * Returns a function to call each time the core has processed all waiting events. It calls `tell` whenever the held groups may
 * have changed.
 */
export function watchHeldGroups(
  lastStops: HeldGroups['lastStops'],
  tell: (held: HeldGroups) => void,
): (c: Cluster, beatPid: number | undefined) => void {
  let seen: Cluster | undefined
  let seenPid: number | undefined
  let seenGraceMs: number | undefined
  let seenLimitMs: number | undefined
  return (c, beatPid) => {
    const { timing } = c.config
    const graceMs = ownGraceMs(timing)
    const limitMs = restartLimitMs(c)
    const { maintained } = c.standing
    // While a group is in maintenance, check at every call: its maintenance can end although `maintained` is unchanged, if this
    // node is cut off or another node runs the group too.
    const hasChanged = c.groups !== seen?.groups || maintained !== seen.standing.maintained || maintained.size > 0
    if (!hasChanged && beatPid === seenPid && graceMs === seenGraceMs && limitMs === seenLimitMs) return
    seenLimitMs = limitMs
    seenGraceMs = graceMs
    seen = c
    seenPid = beatPid
    const held = [...c.groups.keys()].filter(name => holds(c.groups.get(name)!.run))
    const groups = held.filter(name => !isInMaintenance(c, name))
    const runs = groups.map(name => c.groups.get(name)!.run)
    const progress = runs.map(({ known, up }) => (known ? up : '?')).join()
    const untouched = held.filter(name => isInMaintenance(c, name))
    const limits = { graceMs, hangLimitMs: hangLimitMs(timing), restartLimitMs: limitMs }
    tell({ timing, ...limits, beatPid, groups, untouched, progress, lastStops })
  }
}

/**
 * The deadline for `bin/watchdog`, which resets the host if groups still run here after it. With three or more nodes there is
 * always a deadline, even while all is well, because the manager might hang just when this node is cut off.
 */
export function holdLimit(c: Cluster): HoldLimit {
  if (!byQuorum(c)) return { takenAtMs: takenAtMs(c) }
  const { nodes, timing } = c.config
  // If so many nodes were shut down or are lost that no quorum is left, no node can take over. So there is no deadline for stopping groups.
  const shutDown = [...c.members.peers.values()].filter(({ node, left }) => left || c.lost.get(node)?.votes).length
  if (nodes.length - shutDown < quorumOf(nodes.length)) return {}
  const supportMs = holdingTimes(c).deadtimeMs
  const atMs = Math.max(0, supportedAtMs(c) + supportMs, mayHoldOnUntilMs(c) + releaseMs(timing))
  return Number.isFinite(atMs) ? { takenAtMs: atMs, supportMs } : {}
}

/** Whether a previous manager has left resources running on this node. */
export const holdsResources = (runDir: string): boolean => existsSync(join(runDir, 'held'))

export const heldGroups = (runDir: string): readonly string[] =>
  [...readText(join(runDir, 'held')).matchAll(/^(?:group|untouched) (\S+)/gm)].map(([, name]) =>
    decodeURIComponent(name!),
  )

/** Keeps the file `held` up to date. */
export function keepHeldFile(
  runDir: string,
  hide: Hide = hideNothing,
): { tell(held: HeldGroups): void; close(): void } {
  const path = join(runDir, 'held')
  let told: string | undefined
  let latest: HeldGroups | undefined
  let timer: NodeJS.Timeout | undefined
  // Until this manager is connected, the heartbeat process of the former one counts. Otherwise it would seem to have ended.
  const [, formerPid, formerStart = ''] = /^beat (\d+) (\d+)$/m.exec(readIfThere(path) ?? '') ?? []
  const formerBeatPid = formerPid && startTimeOf(Number(formerPid)) === formerStart ? Number(formerPid) : undefined

  function write(mayReuse = true): void {
    timer = undefined
    if (latest === undefined) return
    try {
      if (latest.groups.length + latest.untouched.length === 0) return rmSync(path, { force: true })
      replaceNow(path, heldFileText(latest, startTimeOf, mayReuse, hide), 0o600)
    } catch {
      timer = setTimeout(write, againMs).unref()
    }
  }

  return {
    tell(held) {
      // If the heartbeat process has just ended, keep its pid in the file, so that `bin/last-resort` sees that it has ended.
      const beatPid = held.beatPid ?? latest?.beatPid ?? formerBeatPid
      const key = `${beatPid} ${held.graceMs} ${held.restartLimitMs} ${held.groups.join(' ')} / ${held.untouched.join(' ')} / ${held.progress}`
      // After a reload `lastStops` is another function, and may return other stop commands and time limits.
      if (key === told && held.lastStops === latest?.lastStops && held.timing === latest.timing) return
      told = key
      latest = { ...held, beatPid }
      timer ??= setTimeout(write, gatherMs)
    },
    close() {
      clearTimeout(timer)
      write(false)
    },
  }
}

/**
 * Returns the text of the file `held`.
 *
 * @param startTimeOf returns the start time of a process. Together with the pid it identifies the process.
 */
export function heldFileText(
  { timing, graceMs, hangLimitMs, restartLimitMs, beatPid, groups, untouched, lastStops }: HeldGroups,
  startTimeOf: (pid: number) => string,
  mayReuse = false,
  hide: Hide = hideNothing,
): string {
  // 0: the grace has no end.
  const limits = [Number.isFinite(graceMs) ? graceMs : 0, hangLimitMs, watchdogMs(timing), restartLimitMs]
  const lines = [
    ['timing', timing.keepaliveMs, timing.deadtimeMs, ...limits],
    ...(beatPid === undefined ? [] : [['beat', beatPid, startTimeOf(beatPid)]]),
    ...untouched.map(group => ['untouched', group, ...shownWords([group], hide)]),
  ]
  const stops = groups.map(group => {
    const all = lastStops(group, mayReuse)
    const calls = all.map(stop => (stop.by === 'program' ? [stop.file, ...stop.args].join(' ') : '-'))
    return lineOf(['group', group, ...shownWords([group, ...calls], hide)]) + all.map(stopLine).join('')
  })
  return lines.map(lineOf).join('') + stops.join('')
}

/** What `bin/last-resort` prints in place of these texts, if one has a secret. */
function shownWords(texts: readonly string[], hide: Hide): readonly string[] {
  const shown = texts.map(hide)
  return shown.some((text, at) => text !== texts[at]) ? shown : []
}

const lineOf = (words: readonly (string | number)[]): string => `${words.map(encodeURIComponent).join(' ')}\n`

/** The line of a program has its whole environment, and is needed again whenever another group changes. */
const stopLines = new WeakMap<LastStop, string>()

function stopLine(stop: LastStop): string {
  const line = stopLines.get(stop) ?? lineOf(wordsOf(stop))
  stopLines.set(stop, line)
  return line
}

function wordsOf(stop: LastStop): readonly (string | number)[] {
  switch (stop.by) {
    case 'program': {
      const env = Object.entries(stop.env).map(([name, value]) => `${name}=${value}`)
      return ['program', stop.limitMs, env.length, ...env, stop.file, ...stop.args]
    }
    case 'unit':
      return ['unit', stop.limitMs, stop.unit, ...(stop.others ?? [])]
    case 'address':
      return ['address', stop.address]
    case 'umount':
      return ['umount', stop.limitMs, stop.directory, ...(stop.device === undefined ? [] : [stop.device])]
  }
}
