/** What a node records about the databases that replicate. The database servers themselves do not know it after a crash. */
import type { Host } from '../agent.ts'
import type { TextFiles } from '../durableFiles.ts'

/**
 * When the replica on this node last saw the primary, and in which state. A reboot deletes this record, because this node did not
 * see what the primary did during the reboot.
 */
export interface Sighting {
  /** The node of the primary. */
  readonly source: string
  /** The server ID or UUID of the primary. The GTIDs of all transactions that the primary wrote contain it. */
  readonly writer: string
  /** Monotonic time of the last check that found the primary writable. */
  readonly atMs: number
  /**
   * When a check first found that the primary was no longer writable (monotonic clock). If the primary first gave no answer and was
   * later found read-only or stopped, this is the time of that later check.
   */
  readonly lostAtMs?: number
  /** When a check last found the primary read-only or stopped (monotonic clock). Checks without an answer do not change this. */
  readonly closedAtMs?: number
  /** What the last check found if the primary was not writable. `closed` means read-only or stopped. */
  readonly lost?: 'closed' | 'silent'
  /** At `atMs`, every commit that the primary acknowledged was also on this node. */
  readonly inSync: boolean
  /** The replica of this node was connected to the primary. */
  readonly receiving: boolean
  readonly lagMs: number
  /** The transactions that the primary had at `atMs`, as GTIDs. */
  readonly has: string
}

/** An operator accepted that data may be lost. */
export interface Acceptance {
  readonly reason: string
  /** ISO 8601. */
  readonly at: string
}

/** What this node remembers about the role of its database, also over a reboot. */
export interface Memory {
  /**
   * primary: this node has promoted its database. After a demotion, this stays `primary` until another database answers, because
   * only then another one can be promoted.
   */
  readonly role: 'primary' | 'replica' | 'rebuilding' | 'unknown'
  /** The nodes that could take over when this node last had the primary. They may have newer data now. */
  readonly successors?: readonly string[]
  /** Set if an operator forced the promotion of this database although the rules had refused it. */
  readonly forced?: Acceptance & { readonly refusal: string }
  /** Transactions of this database that the primary does not have. `file`: saved there as SQL; `unsaved`: why not. */
  readonly errant?: { readonly gtids: string } & SavedTransactions
  /**
   * Databases of the primary that are missing on this node. Replication cannot copy them, because they were created before the
   * primary had a binary log.
   */
  readonly lacks?: { readonly source: string; readonly databases: string }
}

export type SavedTransactions = { readonly file: string } | { readonly unsaved: string }

const nothing: Memory = { role: 'unknown' }

/** Reads and writes the records of this node. A write throws if the disk fails; the records are then empty. */
export interface MemoryFiles {
  memory(): Memory
  remember(change: Partial<Memory>): Promise<void>
  /** Records a new role. Clears `forced`, `errant` and `lacks`, which applied only to the previous role. */
  begin(role: Memory['role']): Promise<void>
  /** Accepts a loss of data for the next promotion, if it follows within ten minutes. */
  accept(acceptance: Acceptance): Promise<void>
  accepted(): Acceptance | undefined
  /** Removes the acceptance after its use. */
  clearAcceptance(): void
  sighting(): Sighting | undefined
  saveSighting(sighting: Sighting): Promise<void>
  /** When each other database last answered while this node had the primary: monotonic times by node. */
  answers(): Readonly<Record<string, number>>
  saveAnswers(answers: Readonly<Record<string, number>>): Promise<void>
}

/** How long an accepted loss of data stays accepted. Short, because the operator has judged only the present situation. */
const acceptedForMs = 600_000

/** Opens the records of one mysqlrole resource. @param name the argument of the resource; part of the file names. */
export function memoryFiles(
  { lasting, sinceBoot, clock }: Pick<Host, 'lasting' | 'sinceBoot' | 'clock'>,
  name: string,
): MemoryFiles {
  const file = `mysqlrole-${name}.json`
  const acceptance = `mysqlrole-${name}.accepted.json`
  const answers = `mysqlrole-${name}.answers.json`
  const memory = (): Memory => read<Memory>(lasting, file) ?? nothing
  const write = async (next: object): Promise<void> => {
    const text = `${JSON.stringify(next, null, 2)}\n`
    if (text === lasting.read(file)) return
    try {
      await lasting.write(file, text)
    } catch (error) {
      lasting.remove(file) // an outdated record could allow a promotion that the new one forbids
      throw error
    }
  }
  return {
    memory,
    remember: change => write({ ...memory(), ...change }),
    begin: role => write({ role, successors: memory().successors }),
    accept: ({ reason, at }) => sinceBoot.write(acceptance, `${JSON.stringify({ reason, at, atMs: clock.nowMs() })}\n`),
    accepted() {
      const found = read<Acceptance & { readonly atMs: number }>(sinceBoot, acceptance)
      if (found === undefined || clock.nowMs() - found.atMs > acceptedForMs) return undefined
      return { reason: found.reason, at: found.at }
    },
    clearAcceptance: () => sinceBoot.remove(acceptance),
    sighting: () => read<Sighting>(sinceBoot, file),
    saveSighting: sighting => sinceBoot.write(file, `${JSON.stringify(sighting)}\n`),
    answers: () => read<Readonly<Record<string, number>>>(sinceBoot, answers) ?? {},
    saveAnswers: next => sinceBoot.write(answers, `${JSON.stringify(next)}\n`),
  }
}

/** Treats a damaged file as missing. That is safe: with less information, the rules refuse more promotions, never fewer. */
function read<T>(files: TextFiles, file: string): T | undefined {
  try {
    return JSON.parse(files.read(file) ?? '') as T
  } catch {
    return undefined
  }
}
