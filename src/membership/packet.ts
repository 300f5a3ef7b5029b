/**
 * Encodes and decodes heartbeats. The signature, an HMAC-SHA256 of 32 bytes, follows these bytes: see `keys.ts`, which checks it
 * before anything is decoded. Numbers are big-endian.
 *
 * The first fields have a fixed offset. Those up to `boot` are the same in every version, so that `saidSender` can read them:
 *
 *      0  'TDM'
 *      3  protocol versions, 4 bits each: the newest one that the sender reads, and that of this heartbeat
 *      4  cluster id, 4 bytes
 *      8  key id
 *      9  sender: hash of its name, 4 bytes
 *     13  gen, 6 bytes
 *     19  boot, 16 bytes
 *     35  seq, 8 bytes
 *     43  milliseconds since the manager was active, 2 bytes
 *     45  flags
 *     46  deadtime, then keepalive, in milliseconds, as varints
 *
 * The other fields follow without gaps:
 *
 *     nodes   their number, and the hash of each
 *     echoes  their number; for each: index and flags, 8 bytes of boot, seq varint, age varint, 6 bytes of gen if refused
 *     report  flags, with fence_turn above their 32 bits; split_policy, config digest, groups digest,
 *             dead nodes and idle nodes (2 bytes each, one bit per node),
 *             if flagged in split_policy: the nodes in pledgedTo, in the same form;
 *             if flagged there, from version 2 on: the number of records; for each: id, nodes and flag, two ballot varints;
 *             if flagged there, from version 3 on: the number of counters; for each: node, count varint;
 *             the number of copies; for each: id, state, and the node and varint of its choice;
 *             number of ping nodes;
 *             if flagged: epoch and minter of the suspension, remaining milliseconds of both kinds;
 *             if flagged in split_policy, from version 2 on: its details, see `suspension.ts`
 *     claims  their number; for each: hash of the group, owner and minter, epoch counter varint, state and reason, flags;
 *             if flagged: number of stop and start orders, varint; hash of the resources
 *             the groups digest and the hashes of groups and resources are veiled if the highest flag of the report is set
 *     request a peer request, rarely: its length, 2 bytes, and its text
 */

import { mostNodes, type NodeId } from '../common/types.ts'
import {
  type Reader,
  readByte,
  reader,
  readHex,
  readSafe64,
  readUint,
  readVarint,
  type Writer,
  writeHex,
  writer,
  writeSafe64,
  writeUint,
  writeVarint,
  written,
} from './bytes.ts'
import { type Codebook, known, nodeAt, nodeOf } from './codebook.ts'
import { longestCountersBytes } from './counters.ts'
import { type Datagram, type Echo, versionByte, versionsOf, wire } from './datagram.ts'
import { longestRecordsBytes } from './records.ts'
import { type ReportCache, readReport, writeReport } from './report.ts'
import { longestDetailsBytes } from './suspension.ts'

export const tagBytes = 32
/** Each datagram begins with a header of this length. */
const headerBytes = 46
/**
 * The shortest and the longest datagram, with its signature. An Ethernet frame has room for 1452 bytes over IPv6. A heartbeat
 * with a hundred groups may need two frames if operators have stopped all groups, or while the configuration files of the nodes
 * differ. Records, counters and the details of a suspension get more room.
 */
export const shortestBytes = headerBytes + 2 + 5 + 1 + 16 + tagBytes
export const longestPlainBytes = 2400
export const longestBytes = longestPlainBytes + longestRecordsBytes + longestCountersBytes + longestDetailsBytes
export const highestGen = 2 ** 48 - 1

/**
 * Why a heartbeat is refused. `next-version` is harmless: the sender uses the next newer protocol version, and falls back to the
 * version of this node as soon as it hears this node.
 */
export type RefusedPacket =
  'truncated' | 'malformed' | 'not-tandem' | 'version' | 'next-version' | 'wrong-cluster' | 'unknown-node'

const magic = [0x54, 0x44, 0x4d] as const
const versionAt = 3
const keyIdAt = 8
const headerFlags = { realtime: 1 } as const
const echoFlags = { counted: 16, refused: 32 } as const

/**
 * The number of the key that signed the heartbeat. It selects the key with which the signature is checked. Undefined: the bytes
 * are not a heartbeat of Tandem.
 */
export function keyIdOf(bytes: Uint8Array): number | undefined {
  return magic.every((byte, index) => bytes[index] === byte) ? bytes[keyIdAt] : undefined
}

/** The protocol versions that a datagram claims to have. Its signature might be wrong, so use them only in messages. */
export const saidVersions = (bytes: Uint8Array): ReturnType<typeof versionsOf> => versionsOf(bytes[versionAt] ?? 0)

/** The sender that a datagram claims to have, like `saidVersions`. Undefined: no node of this cluster has that name. */
export function saidSender(book: Codebook, bytes: Uint8Array): SaidSender | undefined {
  const header = reader(bytes)
  header.at = versionAt + 1
  const isOurCluster = readUint(header, 4) === book.clusterId
  readByte(header)
  const from = book.nodeOfHash.get(readUint(header, 4))
  return from && { from, isOurCluster, gen: readUint(header, 6), boot: readHex(header, 16) }
}

export interface SaidSender extends Pick<Datagram, 'from' | 'gen' | 'boot'> {
  readonly isOurCluster: boolean
}

export const newRoom = (): Writer => writer(longestBytes - tagBytes)

/** Returns the bytes to sign and send. They are valid until `room` is used again. */
export function encode(book: Codebook, keyId: number, datagram: Datagram, room = newRoom()): Uint8Array {
  const { records, counters, suspension } = datagram.report
  const bytes =
    records || counters || suspension?.details ? room.bytes : room.bytes.subarray(0, longestPlainBytes - tagBytes)
  const to: Writer = { bytes, at: 0 }
  for (const byte of magic) writeUint(to, 1, byte)
  writeUint(to, 1, versionByte(datagram.reads, datagram.version))
  writeUint(to, 4, book.clusterId)
  writeUint(to, 1, keyId)
  writeUint(to, 4, known(book.nodeHash.get(datagram.from), datagram.from))
  writeUint(to, 6, datagram.gen)
  writeHex(to, datagram.boot)
  writeSafe64(to, datagram.seq)
  writeUint(to, 2, datagram.managerAgeMs)
  writeUint(to, 1, datagram.realtime ? headerFlags.realtime : 0)
  writeVarint(to, datagram.deadtimeMs)
  writeVarint(to, datagram.keepaliveMs)
  writeUint(to, 1, book.nodes.length)
  for (const node of book.nodes) writeUint(to, 4, known(book.nodeHash.get(node), node))
  writeUint(to, 1, datagram.echoes.length)
  for (const echo of datagram.echoes) writeEcho(to, book, echo)
  writeReport(to, book, datagram.report)
  return written(to)
}

function writeEcho(to: Writer, book: Codebook, echo: Echo): void {
  const flags = (echo.counted ? echoFlags.counted : 0) + (echo.knownGen === undefined ? 0 : echoFlags.refused)
  writeUint(to, 1, known(book.indexOf.get(echo.peer), 'echoed peer') + flags)
  writeHex(to, echo.boot)
  writeVarint(to, echo.seq)
  writeVarint(to, echo.ageMs)
  if (echo.knownGen !== undefined) writeUint(to, 6, echo.knownGen)
}

/**
 * Decodes a heartbeat, without the signature at its end. If it is refused, returns the reason. Never throws.
 *
 * @param reportCache avoids decoding the same report twice. Use it only with one `book`.
 */
export function decode(
  book: Codebook,
  bytes: Uint8Array,
  reportCache?: ReportCache,
): Datagram | { readonly refused: RefusedPacket } {
  if (keyIdOf(bytes) === undefined) return { refused: bytes.length > keyIdAt ? 'not-tandem' : 'truncated' }
  const from = reader(bytes)
  from.at = magic.length
  const { reads, version } = versionsOf(readByte(from))
  if (version === wire.newest + 1) return { refused: 'next-version' }
  if (version < wire.oldest || version > wire.newest) return { refused: 'version' }
  if (readUint(from, 4) !== book.clusterId) return { refused: 'wrong-cluster' }
  readByte(from)
  const sender = book.nodeOfHash.get(readUint(from, 4))
  if (sender === undefined) return { refused: from.fault ?? 'unknown-node' }
  const gen = readUint(from, 6)
  const boot = readHex(from, 16)
  const seq = readSafe64(from)
  const managerAgeMs = readUint(from, 2)
  const flags = readByte(from)
  const deadtimeMs = readVarint(from)
  const keepaliveMs = readVarint(from)
  const nodes = readNodeList(from, book)
  const echoes = readEchoes(from, nodes)
  const report = readReport(from, book, nodes, sender, reportCache)
  if (from.at !== bytes.length || flags > headerFlags.realtime) from.fault ??= 'malformed'
  if (from.fault !== undefined) return { refused: from.fault }
  const realtime = flags === headerFlags.realtime
  return {
    version,
    reads,
    from: sender,
    gen,
    boot,
    seq,
    managerAgeMs,
    realtime,
    deadtimeMs,
    keepaliveMs,
    echoes,
    report,
  }
}

function readNodeList(from: Reader, book: Codebook): readonly NodeId[] {
  const count = readByte(from)
  if (count > mostNodes) from.fault ??= 'malformed'
  const nodes: NodeId[] = []
  for (let index = 0; index < count && from.fault === undefined; index += 1) nodes.push(nodeOf(book, readUint(from, 4)))
  const isSame = nodes.length === book.nodes.length && nodes.every((node, at) => node === book.nodes[at])
  return isSame ? book.nodes : nodes
}

function readEchoes(from: Reader, nodes: readonly NodeId[]): readonly Echo[] {
  const echoes: Echo[] = []
  const count = readByte(from)
  if (count > mostNodes) from.fault ??= 'malformed'
  for (let index = 0; index < count && from.fault === undefined; index += 1) {
    const word = readByte(from)
    if (word > 63) from.fault ??= 'malformed'
    echoes.push({
      peer: nodeAt(from, nodes, word % 16),
      boot: readHex(from, 8),
      seq: readVarint(from),
      ageMs: readVarint(from),
      counted: (word & echoFlags.counted) !== 0,
      knownGen: word & echoFlags.refused ? readUint(from, 6) : undefined,
    })
  }
  return echoes
}
