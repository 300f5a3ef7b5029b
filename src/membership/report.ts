/** Encodes and compares reports: the part of a heartbeat about the groups and the state of its sender. */

import { sameList } from '../common/collections.ts'
import { usualTurnMs } from '../common/fenceTurn.ts'
import { isToldRelease, releaseValues } from '../common/release.ts'
import { mostNodes, type NodeId, nodeFlags, type Report, splitPolicies } from '../common/types.ts'
import {
  bitsOf,
  flagsIn,
  type Reader,
  readByte,
  readUint,
  readVarint,
  type Writer,
  writeUint,
  writeVarint,
} from './bytes.ts'
import { readClaims, sameClaim, writeClaims } from './claims.ts'
import { type Codebook, nodeAt, unveiled, veiled } from './codebook.ts'
import { readCounters, sameCounters, writeCounters } from './counters.ts'
import { readRecords, sameRecord, writeRecords } from './records.ts'
import { readSuspension, sameSuspension, writeSuspension } from './suspension.ts'

const flags = ['suspension', ...nodeFlags] as const
/** The highest of the 32 bits for flags: the hashes of groups and lines are behind the `Veil`. */
const veiledFlag = 2 ** 31
/** `fenceTurnMs` is written above the 32 bits for flags, in the same number. */
const turnScale = 2 ** 32
const turnValues = 2 ** 15
/** The release is written above that, where 0.5.0 ignores it. */
const releaseScale = turnScale * turnValues
/**
 * A bit in the byte that holds split_policy. If it is set, the report also lists the nodes that the sender has pledged not to
 * declare dead.
 */
const pledgeFlag = 16
/** Another one: the report has records of who has the data. */
const recordsFlag = 32
/** The suspension has details. */
const detailsFlag = 64
/** The report has counters. */
const countersFlag = 128

/** A node sends the same report in many heartbeats, so it is encoded only once. */
const encoded = new WeakMap<Report, { readonly book: Codebook; readonly bytes: Uint8Array }>()

export function writeReport(to: Writer, book: Codebook, report: Report): void {
  const { at } = to
  const known = encoded.get(report)
  if (known?.book === book && at + known.bytes.length <= to.bytes.length) {
    to.bytes.set(known.bytes, at)
    to.at += known.bytes.length
    return
  }
  writeFields(to, book, report)
  if (to.at <= to.bytes.length) encoded.set(report, { book, bytes: to.bytes.slice(at, to.at) })
}

function writeFields(to: Writer, book: Codebook, report: Report): void {
  const { suspension } = report
  const suspendedBy = suspension && book.indexOf.get(suspension.epoch.minter)
  const bits = bitsOf(flags, { ...report, suspension: suspendedBy !== undefined }) + (book.veil ? veiledFlag : 0)
  writeVarint(to, bits + (report.fenceTurnMs ?? 0) * turnScale + (report.release ?? 0) * releaseScale)
  const pledgedTo = new Set(report.pledgedTo)
  const parts =
    (pledgedTo.size > 0 ? pledgeFlag : 0) +
    (report.records === undefined ? 0 : recordsFlag) +
    (report.counters === undefined ? 0 : countersFlag) +
    (suspendedBy !== undefined && suspension?.details ? detailsFlag : 0)
  writeUint(to, 1, splitPolicies.indexOf(report.splitPolicy) + parts)
  writeUint(to, 4, report.configDigest)
  writeUint(to, 4, veiled(book, report.groupsDigest))
  writeUint(to, 2, maskOf(book, report.dead))
  writeUint(to, 2, maskOf(book, report.idle))
  if (pledgedTo.size > 0) writeUint(to, 2, maskOf(book, pledgedTo))
  if (report.records !== undefined) writeRecords(to, book, report.records)
  if (report.counters !== undefined) writeCounters(to, book, report)
  writeUint(to, 1, Math.min(report.pings, 255))
  if (suspension !== undefined && suspendedBy !== undefined) writeSuspension(to, book, suspension, suspendedBy)
  const maintained = new Set(suspendedBy === undefined ? [] : suspension?.groups)
  writeClaims(to, book, report.claims, maintained)
  if (report.peerRequest) writePeerRequest(to, report.peerRequest)
}

export const isFenceTurn = (value: unknown): boolean =>
  typeof value === 'number' && Number.isInteger(value) && value > 0 && value < usualTurnMs

export const isPeerRequest = (value: unknown): value is string => typeof value === 'string' && /^[ -~]+$/.test(value)

function writePeerRequest(to: Writer, text: string): void {
  if (to.at + 2 + text.length > to.bytes.length) return
  writeUint(to, 2, text.length)
  for (const char of text) writeUint(to, 1, char.charCodeAt(0))
}

function readPeerRequest(from: Reader): string {
  const length = readUint(from, 2)
  let text = ''
  while (text.length < length && from.fault === undefined) text += String.fromCharCode(readByte(from))
  if (!isPeerRequest(text)) from.fault ??= 'malformed'
  return text
}

/**
 * The latest report of each sender, both as bytes and decoded, so that equal bytes need not be decoded again. It is used only for
 * senders with the same node list as this node. Create a new cache after each change of the settings, because the same bytes can
 * then mean other nodes and groups.
 */
export type ReportCache = Map<NodeId, { readonly bytes: Uint8Array; readonly report: Report }>

/** Decodes the report, which is the last part of a heartbeat. `nodes` is the node list of the sender. */
export function readReport(
  from: Reader,
  book: Codebook,
  nodes: readonly NodeId[],
  sender: NodeId,
  reportCache: ReportCache | undefined,
): Report {
  const bytes = from.bytes.subarray(from.at)
  const cache = nodes === book.nodes ? reportCache : undefined
  const before = cache?.get(sender)
  if (before !== undefined && sameBytes(bytes, before.bytes)) {
    from.at = from.bytes.length
    return before.report
  }
  const report = readFields(from, book, nodes, before?.report)
  if (from.fault === undefined && from.at === from.bytes.length) cache?.set(sender, { bytes: bytes.slice(), report })
  return report
}

const sameBytes = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, at) => byte === b[at])

function readFields(from: Reader, own: Codebook, nodes: readonly NodeId[], before: Report | undefined): Report {
  const bits = readVarint(from)
  const book = Math.floor(bits / veiledFlag) % 2 === 1 ? own : { ...own, veil: undefined }
  const { suspension: isSuspended, ...states } = flagsIn(bits, flags)
  const fenceTurnMs = Math.floor(bits / turnScale) % turnValues
  const release = Math.floor(bits / releaseScale) % releaseValues
  const policy = readByte(from)
  const splitPolicy = splitPolicies[policy % pledgeFlag]
  if (splitPolicy === undefined) from.fault ??= 'malformed'
  const configDigest = readUint(from, 4)
  const groupsDigest = unveiled(book, readUint(from, 4))
  const dead = readNodes(from, nodes)
  const idle = readNodes(from, nodes)
  const pledgedTo = policy & pledgeFlag ? { pledgedTo: [...readNodes(from, nodes)] } : {}
  const records = policy & recordsFlag ? { records: readRecords(from, nodes) } : {}
  const counters = policy & countersFlag ? readCounters(from, nodes) : {}
  const pings = readByte(from)
  const suspended = isSuspended ? readSuspension(from, book, nodes, (policy & detailsFlag) !== 0) : undefined
  const { claims, maintained } = readClaims(from, book, nodes, before?.claims)
  const suspension = suspended === undefined ? {} : { suspension: suspended(maintained) }
  const rules = { nodes, splitPolicy: splitPolicy ?? 'wait', configDigest, groupsDigest }
  const turn = isFenceTurn(fenceTurnMs) ? { fenceTurnMs } : {}
  const peerRequest = from.at < from.bytes.length ? { peerRequest: readPeerRequest(from) } : {}
  return {
    ...states,
    ...rules,
    ...turn,
    ...(isToldRelease(release) && { release }),
    dead,
    idle,
    ...pledgedTo,
    ...records,
    ...counters,
    pings,
    claims,
    ...suspension,
    ...peerRequest,
  }
}

/** A set of nodes as 16 bits. The lowest bit is the first node of the list. */
function maskOf(book: Codebook, nodes: ReadonlySet<NodeId>): number {
  let mask = 0
  for (const node of nodes) {
    const index = book.indexOf.get(node)
    if (index !== undefined) mask += 2 ** index
  }
  return mask
}

function readNodes(from: Reader, nodes: readonly NodeId[]): ReadonlySet<NodeId> {
  const mask = readUint(from, 2)
  const named = new Set<NodeId>()
  if (mask === 0) return named
  for (let index = 0; index < mostNodes; index += 1) if (mask & (2 ** index)) named.add(nodeAt(from, nodes, index))
  return named
}

export function sameReport(a: Report, b: Report): boolean {
  if (a === b) return true
  return (
    nodeFlags.every(flag => a[flag] === b[flag]) &&
    a.splitPolicy === b.splitPolicy &&
    sameList(a.nodes, b.nodes) &&
    a.configDigest === b.configDigest &&
    a.groupsDigest === b.groupsDigest &&
    a.fenceTurnMs === b.fenceTurnMs &&
    a.release === b.release &&
    a.pings === b.pings &&
    a.peerRequest === b.peerRequest &&
    sameNodes(a.dead, b.dead) &&
    sameNodes(a.idle, b.idle) &&
    sameList(a.pledgedTo ?? [], b.pledgedTo ?? []) &&
    sameList(a.records, b.records, sameRecord) &&
    sameCounters(a, b) &&
    sameSuspension(a.suspension, b.suspension) &&
    sameClaims(a.claims, b.claims)
  )
}

function sameClaims(a: Report['claims'], b: Report['claims']): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const group of a.keys()) if (!sameClaim(a.get(group)!, b.get(group))) return false
  return true
}

export function sameNodes(a: ReadonlySet<NodeId>, b: ReadonlySet<NodeId>): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const node of a) if (!b.has(node)) return false
  return true
}

/**
 * The sender of `heard` cannot declare this node dead until a deadtime after the returned time. Usually that time is when this node
 * sent the heartbeat that the sender acknowledges. But the sender might have just withdrawn a pledge (`pledgedTo`) never to declare
 * this node dead. Then it is the arrival time of `heard`, because the pledge holds until the sender accepts a later heartbeat of
 * this node.
 *
 * @param peers all other nodes
 */
export function supportedUntilMs(
  peers: ReadonlyMap<NodeId, unknown>,
  before: Report | undefined,
  heard: { readonly report: Report; readonly echoedSentAtMs: number | undefined; readonly atMs: number },
): number {
  const { report, echoedSentAtMs = Number.NEGATIVE_INFINITY, atMs } = heard
  const pledgesToUs = (pledgedTo: Report['pledgedTo'] = []): boolean => pledgedTo.some(node => !peers.has(node))
  return pledgesToUs(before?.pledgedTo) && !pledgesToUs(report.pledgedTo) ? atMs : echoedSentAtMs // rule: end-of-pledge-is-support
}
