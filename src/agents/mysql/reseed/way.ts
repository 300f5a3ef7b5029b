/** What the three ways to copy a database have in common: dump.ts, backup.ts and clone.ts. */
import type { Progress } from '../../../system/progress.ts'
import type { Pair } from '../pair/pair.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import type { Session } from '../sql/session.ts'
import type { Side } from './fileLimits.ts'

/** The two servers of a copy. Both sessions are free of time limits. */
export interface Copying {
  readonly pair: Pair
  readonly session: Session
  readonly own: DatabaseState
  /** The node of the primary, and the state of its database. */
  readonly primary: readonly [string, DatabaseState]
  readonly sides: { readonly source: Side; readonly own: Side }
  /** Nothing is installed. */
  readonly dryRun: boolean
  tell(progress: Progress): void
}

export interface Way {
  /** As in "copies the databases as files, with mariadb-backup". */
  readonly how: string
  /**
   * Fills the server, and may restart it. Throws a Failure or a DatabaseError.
   * @param empty ends the replication, and deletes the logs and the databases.
   * @returns `position`: the GTIDs of the copy, if the server does not know them.
   */
  load(empty: () => Promise<void>): Promise<{ readonly bytes: number; readonly position?: string }>
}

export type WayOrWhyNot = Way | { readonly why: string }
