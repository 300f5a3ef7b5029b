/** Drops records that repeat: similar ones within a minute, and what is already recorded about moves and other nodes. */
import type { HistoryRecord } from '../../protocol/record.ts'

const windowMs = 60_000
/** Of similar records within `windowMs`, only this many are kept. */
const keptMax = 5
const kindsMax = 1_000

/** Records with these codes are never dropped: `tandem timeline` needs them, and there cannot be many. */
const always = ['assigned', 'ordered', 'job-done', 'job-failed', 'node-dead', 'fence', 'fenced']

/**
 * Limits similar records, so that a link that fails again and again does not push all other records out of the files. The
 * returned function tells how many similar records were dropped since the last one that was kept; undefined: drop this one too.
 */
export function newRecordLimit(): (
  draft: Pick<HistoryRecord, 'code' | 'group' | 'peer'>,
  nowMs: number,
) => number | undefined {
  const kinds = new Map<string, { sinceMs: number; kept: number; unkept: number }>()
  return ({ code, group = '', peer = '' }, nowMs) => {
    if (always.includes(code)) return 0
    const key = `${code} ${group} ${peer}`
    const before = kinds.get(key)
    if (before !== undefined && nowMs - before.sinceMs < windowMs && before.kept >= keptMax) {
      before.unkept++
      return undefined
    }
    if (kinds.size >= kindsMax) kinds.clear()
    const fresh = before === undefined || nowMs - before.sinceMs >= windowMs
    kinds.set(key, {
      sinceMs: fresh ? nowMs : before.sinceMs,
      kept: fresh ? 1 : before.kept + 1,
      unkept: 0,
    })
    return before?.unkept ?? 0
  }
}

/** Records of these codes say whether another node is up. */
export const nodeCodes: readonly string[] = ['node-up', 'node-restarted', 'node-late', 'node-dead', 'node-left']

/**
 * Drops records that the history already contains. They arise after each restart or reload of tandemd: the peers report the last
 * move of each group again, and this node finds out again which nodes are up. For the comparison the old records are read from disk
 * in the background. New records wait in memory until then, so that the start of tandemd does not wait for the disk.
 */
export interface RecordOnce {
  add(record: HistoryRecord): void
  /** At the end of the process: passes on the records that still wait in memory. */
  flush(): void
}

export function recordOnce(past: Promise<readonly HistoryRecord[]>, add: (record: HistoryRecord) => void): RecordOnce {
  const moves = new Set<string>()
  /** The last record about each other node. */
  const nodes = new Map<string, HistoryRecord>()
  let waiting: HistoryRecord[] | undefined = []

  /** Remembers what the record says about a move or a node. Returns false if that was known already. */
  function learn(record: HistoryRecord): boolean {
    const { code, move, peer } = record
    if (move !== undefined) {
      const isNew = !moves.has(keyOf(record))
      moves.add(keyOf(record))
      return isNew
    }
    if (peer === undefined || !nodeCodes.includes(code)) return true
    const before = nodes.get(peer)
    if (before !== undefined && isSameNews(before, record)) return false
    nodes.set(peer, record)
    return true
  }

  function put(record: HistoryRecord): void {
    if (learn(record)) add(record)
  }

  function flush(): void {
    const early = waiting ?? []
    waiting = undefined
    early.forEach(put)
  }

  void past.then(records => {
    records.forEach(learn)
    flush()
  })
  return {
    add(record) {
      if (waiting === undefined) put(record)
      else waiting.push(record)
    },
    flush,
  }
}

/**
 * The number of a move is not unique: a cluster that has lost its state begins to count its moves anew. So the key also contains
 * the new owner.
 */
const keyOf = ({ event, move }: HistoryRecord): string => `${event} ${move!.to}`

/** True if the record repeats the previous one about that node: the node is still up without a restart, or is still down. */
function isSameNews(before: HistoryRecord, { code, boot, generation, lastHeardAtMs = 0 }: HistoryRecord): boolean {
  if (before.boot !== boot) return false
  if (code === 'node-up') return ['node-up', 'node-restarted'].includes(before.code) && before.generation === generation
  return code === 'node-dead' && ['node-dead', 'node-left'].includes(before.code) && lastHeardAtMs <= before.atMs
}
