/** What `tandem status` shows about DRBD: the state of each resource, its problems, and commands to fix them. Does no I/O. */
import { type Advised, advise, adviseIn, replaceCommand, typed } from '../../common/advice.ts'
import type { DrbdReport, Finding, ResyncProgress } from '../../protocol/status.ts'
import { isSameHost } from './config.ts'
import { keepsDiskQuorum, votersOf } from './quorum.ts'
import {
  type Connection,
  connectionsOf,
  copiesOf,
  type DrbdState,
  diskOf,
  hasGoodPeer,
  isClient,
  isConnected,
  isDisklessPeer,
  isEstablished,
  isFrozen,
  isGood,
  isLinked,
  isLost,
  isNine,
  lacksDiskQuorum,
  lostOf,
  lostVolumes,
  peerDiskOf,
} from './state.ts'

export function reportOf(resource: string, state: DrbdState, procDrbd: string | undefined): DrbdReport {
  const resync = progressOf(state, procDrbd)
  return {
    resource,
    role: state.role,
    disk: diskOf(state),
    splitBrain: state.splitBrain,
    ...(isNine(state) && { quorum: !lacksDiskQuorum(state) }),
    ...(state.suspended === undefined ? {} : { suspended: state.suspended }),
    ...(resync && { resync }),
    peers: connectionsOf(state).map(one => ({
      name: one.peer,
      connection: one.state,
      role: one.role,
      disk: peerDiskOf(one),
      ...(isDisklessPeer(one) && { diskless: true }),
    })),
  }
}

/** The two nodes of a group that has no third. */
export interface PairNames {
  readonly self: string
  readonly other: string
}

/** Returns the worst problem of a DRBD resource that is not about a refused connection. Its other problems usually follow from that one. */
export function problemOf(
  name: string,
  state: DrbdState,
  procDrbd: string | undefined,
  pair?: PairNames,
): Finding | undefined {
  const isPrimary = state.role === 'Primary'
  const disk = diskOf(state)
  if (lacksDiskQuorum(state) || state.suspended?.includes('quorum')) return diskQuorumProblem(name, state, isPrimary)
  if (isFrozen(state))
    return {
      level: 'error',
      code: 'DRBD',
      text: `I/O on ${name} is frozen (${state.suspended}): programs that write to it hang until its peer is back or known to be off`,
      ...advise({
        text: 'bring the peer back, or make sure that it is off and type on this node',
        command: `drbdadm resume-io ${name}`,
      }),
    }
  if (isClient(state)) return lostPeersProblem(name, state)
  if (isLost(disk)) return diskProblem(name, state, disk, pair)
  if (!isConnected(state)) return connectionProblem(name, state, isPrimary)
  return syncProblem(name, state, isPrimary, sayProgress(progressOf(state, procDrbd))) ?? lostPeersProblem(name, state)
}

/** A frozen primary that should give way to another node. `resume-io` would confirm writes that the other node never gets. */
export const stuckProblem = (name: string, why: string): Finding => ({
  level: 'error',
  code: 'DRBD',
  text: `${name} is frozen on this node, so its group cannot stop here and make way for the other node: ${why}`,
  ...advise({
    text: 'do not resume it; stop what else runs on this host, and then reset the host by typing on this node',
    command: 'reboot --force --no-sync',
  }),
})

const namesOf = (peers: readonly Connection[]): string => peers.map(({ peer }) => peer).join(' and ')

/** Never advises `drbdadm resume-io`, which would turn frozen writes into errors. */
function diskQuorumProblem(name: string, state: DrbdState, isPrimary: boolean): Finding {
  const onPrimary =
    state.suspended === undefined ? 'programs that use it get I/O errors' : 'its I/O is frozen until the quorum is back'
  const text = `${name} has no quorum on this node: ${isPrimary ? onPrimary : 'this node cannot take over'}`
  return { level: isPrimary ? 'error' : 'warning', code: 'DRBD', text, ...diskQuorumAdvice(name, state) }
}

/** What to do to get the disk quorum back. */
export function diskQuorumAdvice(name: string, state: DrbdState): Advised {
  const lost = lostOf(state)
  if (lost.length === 0) return advise({ text: 'see which disks are not UpToDate', command: `drbdadm status ${name}` })
  const copies = lost.filter(one => !isDisklessPeer(one))
  if (state.role === 'Primary' || copies.length === 0 || !/^(UpToDate|Consistent)$/.test(diskOf(state)))
    return reconnect(name, lost)
  // A host without a disk keeps a disk quorum, but gives none back.
  return adviseIn`${reconnect(name, lost)}. Only if ${namesOf(copies)} is lost for good, and you accept the loss of any newer data there, type on this node: ${typed(`drbdadm primary --force ${name}`)}`
}

const otherNode = 'the other node'

/** DRBD 8.4 has no name for its peer. */
const placeOf = ({ peer }: Connection): string => (peer === 'peer' ? otherNode : peer)

/** `drbdadm adjust` does only what is missing. `connect` and `up` fail if a part of the resource is there already. */
function reconnect(name: string, lost: readonly Connection[]): Advised {
  if (lost.length === 0 || lost.some(one => one.state === 'StandAlone'))
    return adviseIn`an operator or an error has disconnected ${name}; when the cause is gone, type on this node: ${typed(`drbdadm adjust ${name}`)}; if DRBD disconnects again, dmesg on both nodes says why`
  const places = lost.map(placeOf)
  // Tandem brings DRBD up only on the nodes that may run the group.
  const diskless = lost.filter(isDisklessPeer).map(placeOf)
  const atBoot =
    diskless.length > 0
      ? adviseIn`; on a host without a disk, also type: ${typed('systemctl enable drbd', ...diskless)}`
      : ''
  const up = typed(`drbdadm adjust ${name}`, ...places)
  return adviseIn`check that ${name} is up on ${places.join(' and ')} (${up}) and that its port can be reached${atBoot}`
}

/** Some peers of DRBD 9 are not connected, but not all. */
function lostPeersProblem(name: string, state: DrbdState): Finding | undefined {
  const lost = lostOf(state)
  if (lost.length === 0) return undefined
  const peers = lost.map(one => `${one.peer} (${one.state})`).join(' and ')
  const copies = lost.filter(one => !isDisklessPeer(one))
  const effect =
    state.role === 'Primary' && copies.length > 0
      ? `no copy of new data reaches ${namesOf(copies)}`
      : 'if another node fails, the quorum of DRBD may be lost'
  const text = `${name} is not connected to ${peers}: ${effect}`
  return { level: 'warning', code: 'DRBD', text, ...reconnect(name, lost) }
}

function diskProblem(name: string, state: DrbdState, disk: string, pair: PairNames | undefined): Finding {
  const effect = hasGoodPeer(state)
    ? 'DRBD uses the disk of the peer instead'
    : isConnected(state) || state.role === 'Primary'
      ? 'no peer has an UpToDate disk, so no other node can take over'
      : 'it is not connected to its peer, and this node cannot take over'
  const volumes = lostVolumes(name, state).join(' ')
  const attach = adviseIn`repair the disk, then type on this node: ${typed(`drbdadm attach ${volumes}`)}`
  const moveFirst = state.role === 'Primary' ? `move its group to ${pair?.other}, and ` : ''
  const advice = pair
    ? adviseIn`${attach}; for a new disk, ${moveFirst}type on ${pair.other}, with the name of that disk: ${typed(`${replaceCommand(pair.self)} --disk DEVICE`, pair.other)}`
    : adviseIn`${attach} (for a new disk, first write its name into the file of ${name} in /etc/drbd.d, and type: ${typed(`drbdadm create-md ${volumes}`)})`
  return {
    level: 'error',
    code: 'DRBD',
    text: `the disk of ${name} has failed on this node (${disk}): ${effect}`,
    ...advice,
  }
}

function connectionProblem(name: string, state: DrbdState, isPrimary: boolean): Finding {
  const words = copiesOf(state).map(one => one.state)
  if (words.length === 0 && state.connections.size > 0)
    return {
      level: 'warning',
      code: 'DRBD',
      text: `no other node has a disk for each volume of ${name}, so none can take over`,
      ...advise({ text: 'look for "disk none" and "bitmap no" in the output of', command: `drbdadm dump ${name}` }),
    }
  const effect = isPrimary ? 'the peer gets no copy of new data' : 'this node gets no copy of new data'
  const text = `${name} is not connected (${words.join(', ') || 'StandAlone'}): ${effect}`
  return { level: 'warning', code: 'DRBD', text, ...reconnect(name, lostOf(state)) }
}

/** DRBD 9.3.3 can leave a copy Inconsistent after its resync, if that copy was made primary just as the two connected. */
const awaitsResync = (one: Connection): boolean =>
  [...one.volumes.values()].some(({ replication }) => replication === 'WFBitMapS') ||
  (peerDiskOf(one) === 'Inconsistent' && isEstablished(one))

function syncProblem(name: string, state: DrbdState, isPrimary: boolean, progress: string): Finding | undefined {
  const behind = copiesOf(state).filter(one => isLinked(one) && !isGood(one))
  const disk = diskOf(state)
  if (isPrimary && disk === 'UpToDate' && behind.length > 0) {
    const peers = behind.map(one => `${peerDiskOf(one)} on ${one.peer}`)
    const effect = hasGoodPeer(state) ? `${namesOf(behind)} cannot take over` : 'only this node has all data'
    const waits = behind.some(awaitsResync)
    const command = `drbdadm disconnect ${name}; drbdadm connect ${name}`
    return {
      level: 'warning',
      code: 'DRBD',
      text: `${name} is ${peers.join(', ')}${progress}: ${effect} until ${name} is UpToDate there`,
      ...(waits && advise({ text: 'if no resync begins within a minute, type on this node', command })),
    }
  }
  if (disk === 'UpToDate') return undefined
  // This primary reads through the connection, so it must not be told to disconnect.
  const isStuck = isPrimary && hasGoodPeer(state) && copiesOf(state).every(isEstablished)
  return {
    level: 'warning',
    code: 'DRBD',
    text: `${name} is ${disk} on this node${progress}: this node cannot take over until ${name} is UpToDate`,
    ...(isStuck &&
      advise('if no resync begins within a minute, move the group to the other node, and follow its status')),
  }
}

/**
 * The connections to the copies on these nodes. DRBD may know the nodes by other names (8.4 by none at all): if it knows none of
 * them, all copies count.
 */
export function copiesOn(state: DrbdState, nodes: readonly string[]): readonly Connection[] {
  const isOn = ({ peer }: Connection): boolean => nodes.some(node => isSameHost(node, peer))
  return connectionsOf(state).some(isOn) ? copiesOf(state).filter(isOn) : copiesOf(state)
}

/**
 * Why the resource could not move now; undefined if it could. On the primary this checks the disks of the peers, on a secondary
 * its own disk.
 * @param nodes where it may go.
 */
export function whyNoMove(name: string, state: DrbdState, nodes: readonly string[] = []): string | undefined {
  if (state.splitBrain) return `${name} has a split brain`
  if (state.role !== 'Primary') {
    if (diskOf(state) !== 'UpToDate') return `${name} is ${diskOf(state)} on this node`
    return lacksDiskQuorum(state) ? `${name} has no quorum on this node` : undefined
  }
  const copies = copiesOn(state, nodes)
  if (copies.some(isGood)) return undefined
  // While disconnected, the other node's copy falls behind. tandemd on that node marks it as outdated, so it cannot become primary.
  if (!copies.some(isLinked)) return `the other node gets no copy of new data of ${name}`
  return `${name} is ${copies.filter(isLinked).map(peerDiskOf).join(', ')} on the other node`
}

/**
 * Why no node could take over the resource if its primary died now; undefined if one could.
 * @param quorum the value of that option. If it is not known, a resource with a third node is taken to have `majority`.
 */
export function whyNoTakeOver(
  name: string,
  state: DrbdState,
  nodes: readonly string[] = [],
  quorum: string = state.connections.size > 1 ? 'majority' : 'off',
): string | undefined {
  const hasOtherSuccessor =
    state.role !== 'Primary' && copiesOn(state, nodes).some(one => isGood(one) && one.role !== 'Primary')
  const hasPrimary = [state, ...connectionsOf(state)].some(({ role }) => role === 'Primary')
  const why = hasPrimary && hasOtherSuccessor && !state.splitBrain ? undefined : whyNoMove(name, state, nodes)
  if (why !== undefined || !hasPrimary) return why
  const hosts = [
    { isDiskless: isClient(state), stays: state.role !== 'Primary' },
    ...connectionsOf(state).map(one => ({
      isDiskless: isDisklessPeer(one),
      stays: isLinked(one) && one.role !== 'Primary',
    })),
  ]
  if (keepsDiskQuorum(quorum, votersOf(hosts), votersOf(hosts.filter(({ stays }) => stays)))) return undefined
  const lost = lostOf(state)
  const cause = lost.length > 0 ? `it is not connected to ${namesOf(lost)}` : 'it has too few nodes'
  return `${name} would lose its quorum, because ${cause}`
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
