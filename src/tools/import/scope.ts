/** What the readers of one node's blocks share. keepalived reads from top to bottom, so it has only what stands above. */
import type { Findings } from './findings.ts'
import type { Check, Place, Setting } from './model.ts'

export interface Weight extends Setting<number> {
  readonly isReverse?: boolean
}

export interface Defined {
  readonly check: Check
  readonly weight: Weight
  /** Called when something tracks it. Until then, its lines need no finding but the one that it is unused. */
  readonly report: () => void
}

export interface Scope {
  readonly findings: Findings
  /** By source and name, such as `script chk`. */
  readonly defined: Map<string, Defined>
  /** Those that an entry of track_script or track_process names, defined or not. */
  readonly named: Set<string>
  readonly lvsObstacles: Place[]
  /** Who runs a script whose line names no user. */
  user: string | undefined
  /** Whether a line script_user, or the default user of the node, has decided that. */
  isUserKnown: boolean
  /** enable_script_security: then root is no default. */
  isSecure: boolean
  readonly isOnNode: boolean
  trackedCount: number
}
