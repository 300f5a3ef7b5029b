/** Encodes and compares the records of who has the data (`core/records.ts`). A record has about seven bytes. */
import { type Epoch, mostGroups, type NodeId, type Report, type ToldRecord } from '../common/types.ts'
import { type Reader, readByte, readUint, type Writer, writeUint, writeVarint } from './bytes.ts'
import { readCounter } from './claims.ts'
import { type Codebook, nodeAt } from './codebook.ts'

/** While haresources is changed, a host has the records of the old lines and of the new ones. */
export const mostRecords = 2 * mostGroups
export const longestRecordsBytes = 1 + mostRecords * (4 + 7 + 7 + 1)

/** Has the sender records? It says that also in version 1 of the heartbeats, which cannot carry them. */
export const hasRecords = (report: Report | undefined): boolean => report?.keepsRecords === true && !report.lacksRecords

/** One byte has three nodes of two bits each, and `isInSync`. A cluster with a witness has three hosts, so the fourth value is free. */
const bothNodes = 3
const inSyncFlag = 64

/** Skips the records that name a node which a reload has just removed: the manager is about to send new ones. */
export function writeRecords(to: Writer, book: Codebook, records: readonly ToldRecord[]): void {
  const indexOf = (node: NodeId): number => book.indexOf.get(node) ?? bothNodes
  const fits = ({ highestBallot, ballot, only }: ToldRecord): boolean =>
    [highestBallot.minter, ballot.minter, only ?? ballot.minter].every(node => indexOf(node) < bothNodes)
  const written = records.filter(fits)
  writeUint(to, 1, written.length)
  for (const { id, highestBallot, ballot, only, isInSync } of written) {
    writeUint(to, 4, id)
    const nodes = indexOf(highestBallot.minter) + 4 * indexOf(ballot.minter) + 16 * (only ? indexOf(only) : bothNodes)
    writeUint(to, 1, nodes + (isInSync ? inSyncFlag : 0))
    writeVarint(to, highestBallot.counter)
    writeVarint(to, ballot.counter)
  }
}

/** @param nodes the node list of the sender. */
export function readRecords(from: Reader, nodes: readonly NodeId[]): readonly ToldRecord[] {
  const count = readByte(from)
  if (count > mostRecords) from.fault ??= 'malformed'
  const records: ToldRecord[] = []
  while (records.length < count && from.fault === undefined) {
    const id = readUint(from, 4)
    const word = readByte(from)
    const highestBallot = { minter: nodeAt(from, nodes, word % 4), counter: readCounter(from) }
    const ballot = { minter: nodeAt(from, nodes, (word >> 2) % 4), counter: readCounter(from) }
    const index = (word >> 4) % 4
    const only = index === bothNodes ? undefined : nodeAt(from, nodes, index)
    if (word >= 2 * inSyncFlag || ballot.counter > highestBallot.counter) from.fault ??= 'malformed'
    records.push({ id, highestBallot, ballot, only, isInSync: word >= inSyncFlag })
  }
  return records
}

const sameBallot = (a: Epoch, b: Epoch): boolean => a.counter === b.counter && a.minter === b.minter

export const sameRecord = (a: ToldRecord, b: ToldRecord): boolean =>
  a.id === b.id &&
  a.only === b.only &&
  a.isInSync === b.isInSync &&
  sameBallot(a.highestBallot, b.highestBallot) &&
  sameBallot(a.ballot, b.ballot)
