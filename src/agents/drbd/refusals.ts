/** Why DRBD has refused to connect two copies, and the way out. `drbdadm adjust` alone would only be refused again. Does no I/O. */
import { type Advised, advise, adviseIn, replaceCommand, toType, typed } from '../../common/advice.ts'
import { linesAbout } from './kernelLog.ts'
import { type DrbdState, isApart, isFrozen, type PeerRefusal, peerDiskOf } from './state.ts'

/** The two ends of the connection. Both nodes have the same values, so both give the same advice. */
export interface Ends {
  /** Sorted. */
  readonly nodes: readonly [string, string]
  /** The node whose DRBD has refused. */
  readonly refuser: string
  /** The node whose data must stay, if that is certain. */
  readonly keeper?: string | undefined
  /** The two are the only nodes of the group. A third host of DRBD 9 is no node that Tandem could replace. */
  readonly isPair?: boolean
}

interface Cause {
  /** The words of DRBD 8.4.11 and 9.3.3, from their drbd_receiver.c. */
  readonly logged: RegExp
  says(name: string, ends: Ends): string
  cure(name: string, ends?: Ends): Advised
}

const both = ({ nodes }: Ends): string => nodes.join(' and ')

const thenAdjust = (name: string): Advised =>
  adviseIn`then type on both nodes: ${typed(`drbdadm adjust ${name}`, 'both nodes')}`

/** The two nodes, if it is certain which of them keeps its data. */
function directionOf(ends: Ends | undefined): { readonly keeper: string; readonly loser: string } | undefined {
  const keeper = ends?.keeper
  const loser = keeper && ends.nodes.find(node => node !== keeper)
  return keeper === undefined || loser === undefined ? undefined : { keeper, loser }
}

const toKeep = (keeper: string, loser: string): string =>
  `to keep the data that ${keeper} has served last, and give up all that only ${loser} has`

/** @param command makes the copy of its node the target of the next resync. */
function overwrite(name: string, command: string, ends: Ends | undefined): Advised {
  const direction = directionOf(ends)
  const adjust = `drbdadm adjust ${name}`
  if (direction === undefined)
    return advise(
      {
        text: 'Tandem cannot tell which copy is the right one. Compare them, and choose the node that loses all data that only it has. Stop the group if it runs there, and type there',
        command,
        on: 'the node that loses its data',
      },
      { text: 'then on the other node', command: adjust, on: 'the node that keeps its data' },
    )
  const { keeper, loser } = direction
  return advise(toType(toKeep(keeper, loser), command, loser), {
    text: `then on ${keeper}`,
    command: adjust,
    on: keeper,
  })
}

/** `--discard-my-data` and `invalidate` would not do: DRBD compares the histories and the sizes first. */
export const newCopyCommand = (names: string): string =>
  `drbdadm down ${names} && drbdadm create-md --force ${names} && drbdadm up ${names}`

function asNewCopy(name: string, ends: Ends | undefined): Advised {
  const direction = ends?.isPair ? directionOf(ends) : undefined
  if (direction === undefined) return overwrite(name, newCopyCommand(name), ends)
  const { keeper, loser } = direction
  return advise(toType(toKeep(keeper, loser), replaceCommand(loser, true), keeper))
}

const unequal = (setting: string, logged: RegExp): Cause => ({
  logged,
  says: (name, ends) => `${both(ends)} differ in ${setting} of ${name}, so DRBD does not connect them`,
  cure: name => adviseIn`make ${setting} equal in the files in /etc/drbd.d, ${thenAdjust(name)}`,
})

const settings = ['protocol', 'after-sb-0pri', 'after-sb-1pri', 'after-sb-2pri', 'allow-two-primaries']
const algorithms = ['verify-alg', 'csums-alg', 'data-integrity-alg']

const causes: ReadonlyMap<string, Cause> = new Map([
  ...Object.entries<Cause>({
    split: {
      logged: /Split-Brain detected (during attach )?but unresolved|Want full sync but cannot decide direction/i,
      says: name => `${name} has a split brain: both nodes have changed it, and DRBD copies nothing between them`,
      cure: (name, ends) =>
        overwrite(name, `drbdadm disconnect ${name}; drbdadm connect --discard-my-data ${name}`, ends),
    },
    // DRBD 8.4 goes on to call this a split brain. But `--discard-my-data` would copy only the blocks of its bitmaps, which are too few.
    distant: {
      logged: /uuid_compare\(\)=-100 /,
      says: name =>
        `the copies of ${name} have no common history that is recent enough, as after a restore or with a disk of another pair; DRBD calls that a split brain`,
      cure: asNewCopy,
    },
    unrelated: {
      logged:
        /Unrelated data, aborting|Failed to (fully )?determine sync strategy|To resolve this both sides have to support/,
      says: name =>
        `the copies of ${name} have no common history, as after a restore or with a disk of another pair, and DRBD copies nothing between them`,
      cure: asNewCopy,
    },
    size: {
      logged: /The peer's (disk|device) size is too small|Peer's size larger than my maximum capacity/,
      says: (name, ends) =>
        `of the disks of ${name} on ${both(ends)}, one is too small for the data of the other, so DRBD does not connect them`,
      cure: (name, ends) =>
        adviseIn`first make the smaller disk as large as the other one, unless it has the data that stay; ${asNewCopy(name, ends)}`,
    },
    primary: {
      logged: /I shall become SyncTarget( during attach)?, but I am primary|Can only connect to data with current UUID/,
      says: (name, { refuser }) =>
        `DRBD does not connect ${name} while ${refuser} is its primary, because the other copy has other data, which may be newer`,
      cure: (name, ends) =>
        adviseIn`stop the group, so that ${ends?.refuser ?? 'this node'} becomes a secondary, ${thenAdjust(name)}; start it again when both copies are UpToDate`,
    },
    incomplete: {
      logged: /I shall become SyncSource, but I am inconsistent/,
      says: name => `neither copy of ${name} is complete, so DRBD does not connect them`,
      cure: (name, ends) =>
        adviseIn`only if you accept damaged data, or will restore them from a backup, type on ${ends?.refuser ?? 'this node'}: ${typed(`drbdadm primary --force ${name} && drbdadm secondary ${name}`, ...(ends ? [ends.refuser] : []))}; ${thenAdjust(name)}`,
    },
    discard: {
      logged: /incompatible discard-my-data settings/,
      says: name => `both nodes were told to discard their data of ${name}, so DRBD does not connect them`,
      cure: name =>
        adviseIn`to take that back, type on both nodes: ${typed(`drbdadm disconnect ${name}; drbdadm connect ${name}`, 'both nodes')}`,
    },
    version: {
      logged: /incompatible DRBD (9 )?dialects|multiple connections are only supported in protocol/,
      says: (name, ends) =>
        `the modules of DRBD on ${both(ends)} have no protocol in common, so ${name} is not connected`,
      cure: name => adviseIn`install and load the same version on both (/proc/drbd shows it), ${thenAdjust(name)}`,
    },
    secret: unequal(
      'shared-secret or cram-hmac-alg',
      /Authentication of peer failed|expected AuthChallenge|Unexpected data packet (P_AUTH_CHALLENGE|AuthChallenge)/,
    ),
    'node-id': unequal('node-id', /Peer presented a node_id of|Peer expects me to have a node_id of/),
    algorithm: {
      logged: /peer data-integrity-alg \S+ not supported|Can not allocate "\S+" as \S+-alg/,
      says: (name, { refuser }) =>
        `the kernel of ${refuser} lacks an algorithm that the other node uses for ${name}, so DRBD does not connect them`,
      cure: name =>
        adviseIn`in the files in /etc/drbd.d, choose algorithms that both nodes list in /proc/crypto, ${thenAdjust(name)}`,
    },
  }),
  ...[...settings, ...algorithms].map(
    key => [key, unequal(key, new RegExp(`(incompatible|Different) ${key} settings`))] as const,
  ),
])

const solved =
  /Split-Brain detected, (manually|automatically) solved|-> (WFBitMap[ST]|Connected|Established|SyncSource|SyncTarget)\b/

/** The refusals since the last connection, of the peers that are not connected. The latest comes last. */
export function refusalsInLog(log: string, name: string, state: DrbdState): readonly PeerRefusal[] {
  const ids = state.connections.size === 0 ? ['0'] : [...state.connections.keys()]
  return ids
    .filter(id => isApart(state, id))
    .flatMap(id => {
      const lines = linesAbout(log, name, state, state.connections.get(id)?.peer)
      return lines
        .slice(lines.findLastIndex(line => solved.test(line)) + 1)
        .flatMap(line => [...causes].flatMap(([cause, { logged }]) => (logged.test(line) ? { id, cause } : [])))
    })
}

/** The latest refusal that would be repeated. A frozen primary has another way to become a secondary. */
export function standingRefusal(state: DrbdState): PeerRefusal | undefined {
  const last = state.refusals.findLast(
    ({ cause }) => cause !== 'primary' || (state.role === 'Primary' && !isFrozen(state)),
  )
  if (last?.isUnread) return undefined
  return (
    (last?.cause === 'split' && state.refusals.find(({ id, cause }) => id === last.id && cause === 'distant')) || last
  )
}

/** Undefined for a cause that only a later release on the other node knows. */
export function explainRefusal(
  name: string,
  cause: string,
  ends: Ends,
): (Advised & { readonly text: string }) | undefined {
  const known = causes.get(cause)
  return known && { text: known.says(name, ends), ...known.cure(name, ends) }
}

/**
 * Why this copy must not become primary: DRBD has said that the other one may be the right one. Of unrelated copies, the one that
 * has outdated the other has gone on alone.
 */
export function conflictIn(name: string, state: DrbdState): (Advised & { readonly text: string }) | undefined {
  const isDistant = state.refusals.some(({ cause }) => cause === 'distant')
  if (state.splitBrain && !isDistant)
    return { text: `${name} has a split brain: both nodes have changed it`, ...causes.get('split')!.cure(name) }
  const isOutdated = (id: string): boolean => {
    const peer = state.connections.get(id)
    return peer !== undefined && peerDiskOf(peer) === 'Outdated'
  }
  if (!isDistant && !state.refusals.some(({ id, cause }) => cause === 'unrelated' && !isOutdated(id))) return undefined
  return { text: `the copies of ${name} have no common history`, ...asNewCopy(name, undefined) }
}
