/** What DRBD's handler answers about a peer, by the status of the cluster and the record of who has the data. Does no I/O. */
import type { AloneAnswer } from '../../common/types.ts'
import type { GroupStatus, NodeStatus, Status } from '../../protocol/status.ts'

/** True if the peer is the partner in a pair with a witness. A node without the disk quorum must not take the record from it. */
export function needsRecord(status: Status, peer: string, resource: string): boolean {
  const node = nodeNamed(status, peer)
  if (node === undefined || node.here || node.witness || !status.nodes.some(({ witness }) => witness)) return false
  return status.drbd?.find(one => one.resource === resource)?.quorum !== false || node.death === 'fenced'
}

/** The exit codes of a fence-peer handler, see drbd.conf(5). With any other code I/O stays frozen and promotion is refused. */
export const fenceCodes = {
  inconsistent: 3,
  outdated: 4,
  dead: 5,
  active: 6,
  fenced: 7,
  /** DRBD does not know this code, so it keeps I/O frozen and does not promote the resource. */
  unknown: 1,
} as const

export type FenceAnswer =
  /** The state of the peer is clear: exit with `code`. */
  | { readonly code: number; readonly why: string }
  /**
   * The state of the peer is not clear yet. Ask the daemon again; if it is still unclear at the timeout (option `-t`), exit with
   * the code `later`. With `untilOff`, the timeout is extended until the peer is switched off or sends heartbeats again.
   */
  | { readonly later: number; readonly why: string; readonly untilOff?: boolean }

/**
 * The peer's report that its disk is outdated counts only if the peer sent it at least this long after DRBD started this program.
 * An earlier report might describe the disk as it was before DRBD lost the connection.
 */
const freshReportMs = 1_000

/** The test move knows by these words, which each release has, that tandemd has answered. */
export const notANode = (peer: string): string => `${peer} is not a node of ha.cf`

export const noDisk = (peer: string): string => `${peer} has "disk none", so it has no data that could be newer`

/**
 * Decides from the status of the cluster which exit code tells DRBD the state of its peer. Has no side effects.
 * @param peer host name of the peer in DRBD's configuration.
 * @param resource name of the DRBD resource.
 * @param waitedMs the time since DRBD started this program.
 * @param hasDisk DRBD has just said that the peer has a disk, which outweighs what tandemd remembers.
 * @param alone the answer of tandemd, if `needsRecord`.
 */
export function fenceAnswer(
  status: Status,
  peer: string,
  resource: string,
  waitedMs: number,
  hasDisk = false,
  alone?: AloneAnswer,
): FenceAnswer {
  const peers = status.drbd?.find(one => one.resource === resource)?.peers ?? []
  if (!hasDisk && peers.some(({ name, diskless }) => diskless && name === peer))
    return { code: fenceCodes.outdated, why: noDisk(peer) }
  const node = nodeNamed(status, peer)
  if (node === undefined)
    return {
      code: fenceCodes.unknown,
      why: `${notANode(peer)}: use the same host name in ha.cf and in the configuration of DRBD`,
    }
  if (node.here) return { code: fenceCodes.unknown, why: `${peer} is this node itself` }
  const here = status.drbd?.find(one => one.resource === resource)
  const isPrimary = here?.role === 'Primary'
  if (alone?.is === 'allowed')
    return {
      code: codeOfLeftOut(node, here?.disk),
      why: `it is saved that only this node has all data, and not ${node.name}`,
    }
  if (alone?.is === 'refused') return { code: fenceCodes.unknown, why: alone.why }
  // DRBD then compares the copies itself. At first tandemd may not have heard of the lost connection.
  const isBack = peers.some(({ name, connection }) => connection === 'Connected' && (name === peer || name === 'peer'))
  if (isBack && node.state === 'up' && waitedMs >= freshReportMs)
    return { code: fenceCodes.unknown, why: `DRBD has connected to ${node.name} again` }
  if (alone?.is === 'pending') return { later: fenceCodes.unknown, why: alone.why, untilOff: isPrimary }
  if (status.problems.some(({ code }) => code === 'ISOLATED'))
    return { later: fenceCodes.unknown, why: 'this node is isolated and has to stop its groups' }
  // DRBD leaves a peer that it takes for dead out of its count, and so would have the disk quorum again. But the peer may have it too.
  if (here?.quorum === false && node.death !== undefined && node.death !== 'fenced') {
    const why = `${node.name} sends no heartbeats, but may have the quorum that this node lacks`
    return isPrimary ? { later: fenceCodes.unknown, why, untilOff: true } : { code: fenceCodes.unknown, why }
  }
  switch (node.death) {
    case 'fenced':
      return { code: fenceCodes.fenced, why: `${node.name} has been fenced` }
    case 'left':
      return { code: fenceCodes.dead, why: `${node.name} was shut down cleanly` }
    case 'believed':
      return { code: fenceCodes.dead, why: `${node.name} is dead` }
    case 'barred':
    case 'doubted': {
      if (isPrimary && node.death === 'barred')
        return {
          code: fenceCodes.dead,
          why: `${node.name} sends no heartbeats, and cannot take over: it lacks the quorum of the cluster`,
        }
      // Extend the timeout (`untilOff`) only if this node is already the DRBD primary. Otherwise DRBD is trying to make it primary,
      // and all other commands for this DRBD resource are blocked while we wait.
      const why = `${node.name} sends no heartbeats, but may be alive`
      return { later: fenceCodes.unknown, why, untilOff: isPrimary }
    }
    default:
      return node.state === 'up'
        ? answerForLive(node, groupWith(status, resource), waitedMs)
        : { later: fenceCodes.unknown, why: `"tandem status" shows ${node.name} as ${node.state}` }
  }
}

/** DRBD takes `dead` only beside an UpToDate disk. A copy that has not met its peer since a boot is only Consistent. */
function codeOfLeftOut({ death }: NodeStatus, disk: string | undefined): number {
  if (death === 'fenced') return fenceCodes.fenced
  return death !== undefined && disk === 'UpToDate' ? fenceCodes.dead : fenceCodes.outdated
}

function answerForLive(node: NodeStatus, group: GroupStatus | undefined, waitedMs: number): FenceAnswer {
  const ageMs = 1_000 * (node.managerAgeS ?? Number.POSITIVE_INFINITY)
  if (group?.outdatedOn.includes(node.name) && waitedMs - ageMs >= freshReportMs)
    return { code: fenceCodes.outdated, why: `${node.name} is up, and reports that its disk is outdated` }
  // If we answer `active`, DRBD refuses the promotion and marks the copy on this node as outdated. So answer `active` only
  // if the peer could start the group: otherwise no node might have a usable copy.
  return group?.couldStartOn.includes(node.name)
    ? { later: fenceCodes.active, why: `${node.name} is up, and could start ${group.name}` }
    : { later: fenceCodes.unknown, why: `${node.name} is up, and its disk might have newer data` }
}

function groupWith({ drbd = [], groups }: Status, resource: string): GroupStatus | undefined {
  const name = drbd.find(one => one.resource === resource)?.group
  return groups.find(group => group.name === name)
}

/** Finds the node with this host name. If none matches exactly, compares the names without domains; then only one may match. */
function nodeNamed({ nodes }: Status, peer: string): NodeStatus | undefined {
  const wanted = peer.toLowerCase()
  const short = (name: string): string => name.split('.')[0]!
  const alike = nodes.filter(({ name }) => short(name) === short(wanted))
  return nodes.find(({ name }) => name === wanted) ?? (alike.length === 1 ? alike[0] : undefined)
}

/** The peer that DRBD names in the environment. DRBD 8.4 gives its name, DRBD 9 its number and the names of all nodes. */
export function peerIn(env: Readonly<Record<string, string | undefined>>): string | undefined {
  const id = env['DRBD_PEER_NODE_ID']
  const named = id === undefined ? undefined : env[`DRBD_NODE_ID_${id}`]
  const [only, ...more] = (env['DRBD_PEERS'] ?? '').split(/\s+/).filter(word => word !== '')
  return named ?? (env['DRBD_PEER'] || (more.length === 0 ? only : undefined))
}
