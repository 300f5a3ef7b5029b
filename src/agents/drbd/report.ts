/** What `tandem status` shows about DRBD: the state of each resource, its problems, and commands to fix them. Does no I/O. */
import {
  connectionsOf,
  type DrbdState,
  diskOf,
  hasGoodPeer,
  isConnected,
  isLost,
  isStandAlone,
  peerDiskOf,
} from './state.ts'

/** One resource, as this node sees it. */
export interface DrbdReport {
  readonly resource: string
  readonly role: string
  readonly disk: string
  readonly splitBrain: boolean
  /** Why I/O is frozen; missing if it is not frozen. */
  readonly suspended?: string
  /** The progress of the running resync, if there is one. */
  readonly resync?: ResyncProgress
  readonly peers: readonly {
    readonly name: string
    readonly connection: string
    readonly role: string
    readonly disk: string
  }[]
}

export function reportOf(resource: string, state: DrbdState, procDrbd: string | undefined): DrbdReport {
  const resync = progressOf(state, procDrbd)
  return {
    resource,
    role: state.role,
    disk: diskOf(state),
    splitBrain: state.splitBrain,
    ...(state.suspended === undefined ? {} : { suspended: state.suspended }),
    ...(resync && { resync }),
    peers: connectionsOf(state).map(one => ({
      name: one.peer,
      connection: one.state,
      role: one.role,
      disk: peerDiskOf(one),
    })),
  }
}

export interface DrbdProblem {
  readonly level: 'error' | 'warning'
  readonly code: 'SPLIT-BRAIN' | 'DRBD'
  readonly text: string
  readonly fix?: string
}

/** Returns the worst problem of a DRBD resource, if any. Its other problems usually follow from that one. */
export function problemOf(name: string, state: DrbdState, procDrbd: string | undefined): DrbdProblem | undefined {
  const isPrimary = state.role === 'Primary'
  const disk = diskOf(state)
  if (state.splitBrain)
    return {
      level: 'error',
      code: 'SPLIT-BRAIN',
      text: `${name} has a split brain: both nodes have changed it, and DRBD copies nothing between them`,
      fix: splitBrainFix(name, isPrimary),
    }
  if (state.suspended !== undefined)
    return {
      level: 'error',
      code: 'DRBD',
      text: `I/O on ${name} is frozen (${state.suspended}): programs that write to it hang until its peer is back or known to be off`,
      fix: `bring the peer back, or make sure that it is off and type on this node: drbdadm resume-io ${name}`,
    }
  if (isLost(disk)) return diskProblem(name, state, disk)
  if (!isConnected(state)) return connectionProblem(name, state, isPrimary)
  return syncProblem(name, state, isPrimary, sayProgress(progressOf(state, procDrbd)))
}

/** The commands that solve a split brain and keep the changes of the primary. The text is short, as terminals cut long lines. */
function splitBrainFix(name: string, isPrimary: boolean): string {
  const [loser, keeper] = isPrimary ? ['on the other node', 'on this node'] : ['on this node', 'on the other node']
  const of = isPrimary ? 'of the other node' : 'of this node'
  return `to discard the changes ${of}, type ${loser}: drbdadm disconnect ${name}; drbdadm connect --discard-my-data ${name}; then ${keeper}: drbdadm connect ${name}`
}

function diskProblem(name: string, state: DrbdState, disk: string): DrbdProblem {
  const effect = hasGoodPeer(state)
    ? 'DRBD uses the disk of the peer instead'
    : 'no peer has an UpToDate disk, so no other node can take over'
  const fix = `repair the disk, then type on this node: drbdadm attach ${name} (for a new disk first: drbdadm create-md ${name})`
  return { level: 'error', code: 'DRBD', text: `the disk of ${name} has failed on this node (${disk}): ${effect}`, fix }
}

function connectionProblem(name: string, state: DrbdState, isPrimary: boolean): DrbdProblem {
  const words = connectionsOf(state).map(one => one.state)
  const effect = isPrimary ? 'the peer gets no copy of new data' : 'this node gets no copy of new data'
  const fix = isStandAlone(state)
    ? `an operator or an error has disconnected ${name}; when the cause is gone, type on this node: drbdadm connect ${name}`
    : `check that ${name} is up on the other node (drbdadm up ${name}) and that its port can be reached`
  const text = `${name} is not connected (${words.join(', ') || 'StandAlone'}): ${effect}`
  return { level: 'warning', code: 'DRBD', text, fix }
}

function syncProblem(name: string, state: DrbdState, isPrimary: boolean, progress: string): DrbdProblem | undefined {
  if (isPrimary && !hasGoodPeer(state)) {
    const peers = connectionsOf(state).map(one => `${peerDiskOf(one)} on ${one.peer}`)
    return {
      level: 'warning',
      code: 'DRBD',
      text: `${name} is ${peers.join(', ')}${progress}: only this node has all data until ${name} is UpToDate there`,
    }
  }
  const disk = diskOf(state)
  if (disk === 'UpToDate') return undefined
  return {
    level: 'warning',
    code: 'DRBD',
    text: `${name} is ${disk} on this node${progress}: this node cannot take over until ${name} is UpToDate`,
  }
}

/**
 * Why no node could take over the resource now; undefined if one could. On the primary this checks the disks of the peers, on a
 * secondary its own disk.
 */
export function whyNoTakeOver(name: string, state: DrbdState): string | undefined {
  if (state.splitBrain) return `${name} has a split brain`
  if (state.role !== 'Primary')
    return diskOf(state) === 'UpToDate' ? undefined : `${name} is ${diskOf(state)} on this node`
  if (hasGoodPeer(state)) return undefined
  // While disconnected, the other node's copy falls behind. tandemd on that node marks it as outdated, so it cannot become primary.
  if (!isConnected(state)) return `the other node gets no copy of new data of ${name}`
  return `${name} is ${connectionsOf(state).map(peerDiskOf).join(', ')} on the other node`
}

/** How far a resync is. */
export interface ResyncProgress {
  /** How much of the whole device is in sync. */
  readonly percent: number
  /** The remaining time as DRBD writes it, such as `0:00:26`; undefined: not known. */
  readonly left?: string
}

/**
 * How far a resync of the resource is. DRBD 9 reports this in its events, DRBD 8.4 only in /proc/drbd.
 * @param procDrbd the text of /proc/drbd; undefined: there is none.
 * @returns the progress of the volume that is furthest behind.
 */
export function progressOf(state: DrbdState, procDrbd: string | undefined): ResyncProgress | undefined {
  const fromEvents = connectionsOf(state).flatMap(({ volumes }) =>
    [...volumes.values()].flatMap(({ done, replication }) =>
      done === undefined || !/^(Sync|PausedSync)/.test(replication) ? [] : [{ percent: done }],
    ),
  )
  const fromProc = [...state.volumes.values()].flatMap(({ minor }) => readProgress(procDrbd ?? '', minor) ?? [])
  return [...fromProc, ...fromEvents].sort((a, b) => a.percent - b.percent)[0]
}

/**
 * Reads the resync progress of one device from /proc/drbd. It is below the line ` 0: cs:SyncTarget ..`, in the form `sync'ed: 33.4%
 * (17848/20504)K` and `finish: 0:00:26 speed: ..`.
 */
function readProgress(text: string, minor: number | undefined): ResyncProgress | undefined {
  const lines = text.split('\n')
  const from = lines.findIndex(line => new RegExp(`^\\s*${minor}: cs:(Paused)?Sync`).test(line))
  if (minor === undefined || from < 0) return undefined
  const rest = lines.slice(from + 1)
  const end = rest.findIndex(line => /^\s*\d+: cs:/.test(line))
  const own = rest.slice(0, end < 0 ? rest.length : end).join('\n')
  const [, percent] = /sync'ed:\s*([\d.]+)%/.exec(own) ?? []
  const [, left] = /finish:\s*(\d+:\d\d:\d\d)/.exec(own) ?? []
  return percent === undefined ? undefined : { percent: Number(percent), ...(left && { left }) }
}

/** Formats the progress of a resync for a message, as in " (33.4 % done, 0:00:26 left)". Empty if there is no progress to show. */
export const sayProgress = (progress: ResyncProgress | undefined): string =>
  progress === undefined ? '' : ` (${progress.percent} % done${progress.left ? `, ${progress.left} left` : ''})`
