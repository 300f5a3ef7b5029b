/** Counts datagrams with a wrong signature or format, by reason. Reports those whose cause an operator can correct. */
import { sameKeys } from '../common/reasons.ts'
import { wire } from '../membership/datagram.ts'
import type { RefusedPacket } from '../membership/packet.ts'
import type { Unverified } from './keys.ts'
import type { Trouble } from './lines.ts'

type Reason = RefusedPacket | Unverified
type Mistake = Extract<Trouble, 'wrong-key' | 'wrong-cluster' | 'unknown-node' | 'version'>

const readVersions = `${wire.oldest} to ${wire.newest}`
const reportEveryMs = 60_000
/**
 * How many source addresses of refused datagrams are remembered. An attacker can forge any number of them. Datagrams from further
 * addresses are counted, but not reported.
 */
const mostSources = 64

/** Reasons that show a mistake in the configuration. Datagrams with other reasons are only counted. */
const mistakes: Readonly<Partial<Record<Reason, Mistake>>> = {
  'wrong-key': 'wrong-key',
  'unknown-key': 'wrong-key',
  'wrong-cluster': 'wrong-cluster',
  'unknown-node': 'unknown-node',
  version: 'version',
}

export interface Refusals {
  /** Counts a refused datagram. Returns the configuration mistake to report, at most once a minute per mistake and source. */
  count(reason: Reason, source: string): Mistake | undefined
  counts(): Readonly<Record<string, number>>
}

export function newRefusals(nowMs: () => number): Refusals {
  const counts = new Map<string, number>()
  const reportedMs = new Map<string, number>()
  return {
    count(reason, source) {
      counts.set(reason, (counts.get(reason) ?? 0) + 1)
      const mistake = mistakes[reason]
      if (mistake === undefined) return undefined
      const key = `${mistake} ${source}`
      const before = reportedMs.get(key)
      if (before !== undefined && nowMs() - before < reportEveryMs) return undefined
      if (before === undefined && reportedMs.size >= mostSources && !makeRoom(reportedMs, nowMs())) return undefined
      reportedMs.set(key, nowMs())
      return mistake
    },
    counts: () => Object.fromEntries(counts),
  }
}

function makeRoom(reportedMs: Map<string, number>, nowMs: number): boolean {
  for (const [key, atMs] of reportedMs) if (nowMs - atMs >= reportEveryMs) reportedMs.delete(key)
  return reportedMs.size < mostSources
}

export interface DatagramHeader {
  readonly keyId: number | undefined
  /** The protocol version. */
  readonly version: number
  /** It has another key, and its sender is no node of this cluster. */
  readonly isStranger?: boolean
  readonly port?: number | undefined
}

export function refusalText(
  mistake: Mistake,
  source: string,
  link: string,
  { keyId, version, isStranger, port }: DatagramHeader,
): string {
  const from = `${source} (${link})`
  const otherPort = link.startsWith('mcast')
    ? 'another port in its mcast line (udpport does not apply to mcast)'
    : 'another udpport'
  if (isStranger)
    return `heartbeats from ${from} belong to another cluster that also uses UDP port ${port}, and are ignored: give one of the two clusters ${otherPort}`
  switch (mistake) {
    case 'wrong-key':
      return `heartbeats from ${from} are not signed with a key of this node (the sender signs with its key ${keyId}): check that ${sameKeys}`
    case 'wrong-cluster':
      return `heartbeats from ${from} have another cluster name: compare the cluster lines in ha.cf. If they come from another cluster, give that cluster ${otherPort}`
    case 'unknown-node':
      return `heartbeats from ${from} come from a node that ha.cf of this node does not list: compare the node lines on all nodes. If they come from another cluster, give that cluster ${otherPort}`
    case 'version':
      return `heartbeats from ${from} have protocol version ${version}, and this node reads ${readVersions}: upgrade the older node, one release at a time`
  }
}
