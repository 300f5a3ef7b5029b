/** How an agent describes its counterpart in Pacemaker. `tandem export pcs` makes the commands from that. */
import type { Group } from '../../common/types.ts'
import type { Operations } from '../../config/operations.ts'
import type { Host } from './host.ts'

export interface PacemakerContext {
  readonly group: Group
  readonly operations: Operations
  readonly files: Pick<Host, 'isExecutable' | 'exists'>
}

export interface PacemakerForm {
  readonly parts: readonly (OcfPart | { readonly unit: string })[]
  /** What the operator must do by hand, or what Pacemaker does differently. */
  readonly note?: string
}

export interface OcfPart {
  /** A proposal for the identifier. */
  readonly name: string
  readonly provider: string
  readonly type: string
  /** Those that are undefined are left out. The value of a password is never printed. */
  readonly parameters: Readonly<Record<string, string | number | undefined>>
  /** The agent runs on all nodes of the group, and the group needs the one that is promoted. */
  readonly isPromotable?: true
}
