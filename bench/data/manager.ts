/** What the benchmark needs of a cluster manager that runs on the guests, and starts with them. */
import type { GuestName } from '../../test/lab/lab.ts'
import type { Mark } from './pair.ts'

export interface Manager {
  /** The node that serves, if the other one is ready to take over. */
  wellOn(): Promise<GuestName | undefined>
  marks(guest: GuestName): Promise<readonly Mark[]>
  /** A command that shows its state and the end of its log. */
  readonly diagnosis: string
  /** Ends its third vote on this machine. */
  readonly endWitness: (() => void) | undefined
}
