/** What the parts of `tandem node replace` plan with, and what each returns. */
import type { Settings } from '../../config/settings.ts'
import type { Status } from '../../protocol/status.ts'
import type { ProgressBar } from '../../system/progress.ts'
import type { Pair } from '../setup/networks.ts'
import type { PrepareFlags } from '../setup/prepare.ts'
import type { SettingsTools } from '../setup/secondNode.ts'
import type { Step } from '../setup/steps.ts'

export interface ReplaceFlags extends PrepareFlags {
  /** Each is DEVICE, RESOURCE=DEVICE or NODE=DEVICE. */
  readonly disk?: readonly string[]
  /** NODE=DEVICE or NODE=databases; the empty word stands for all. */
  readonly erase?: readonly string[]
  readonly acceptDataLoss?: boolean
  readonly reason?: string
  readonly copyConfig?: string
  readonly roundFloats?: boolean
  readonly prove?: boolean
}

export interface Site {
  /** The node that has the data, and the machine that gets them. */
  readonly pair: Pair
  readonly settings: Settings
  readonly flags: ReplaceFlags
  /** Of the node that has the data. */
  readonly status: Pick<Status, 'groups' | 'drbd'>
  /** Of the other machine; undefined if tandemd does not run there. */
  readonly theirStatus: Status | undefined
  /** False on a machine where tandemd has never run, or has lost its state. Its copies will be invalid. */
  readonly hasState: boolean
  readonly ending: string
  readonly tools: SettingsTools & { readonly bar: ProgressBar }
}

export const mayErase = ({ pair, flags }: Site, what: string): boolean =>
  flags.erase?.some(word => word === '' || word === `${pair[1].name}=${what}`) === true

/** The plan for one DRBD resource, or one database. */
export interface CopyPlan {
  /** After the packages and before the settings. */
  readonly early: readonly Step[]
  /** After the settings. If there are any, tandemd is stopped on that machine first. */
  readonly prepare: readonly Step[]
  /** When tandemd runs there. None if the copy is whole. */
  readonly copy: readonly Step[]
  /** The copy that is there stays, and only its tandemd can find out whether that is right. */
  readonly isUnsure: boolean
  /** Why the copy that is overwritten may have writes of its own. */
  readonly loss?: string | undefined
}
