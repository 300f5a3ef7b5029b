/** The products and settings that can play in the case `harm`, each with a pair of its own. */
import { timesOf } from '../../src/tools/setup/times.ts'
import { asUnit } from '../../test/hosts/installed.ts'
import type { Contender } from '../products/contender.ts'
import { keepalived } from '../products/keepalived.ts'
import { type Choices, tandemWith, withCheck, withCheckedService } from '../products/tandem.ts'

export interface Player {
  readonly name: string
  readonly contender: Contender
  readonly deadtimeMs: number
  /** The limits are for this tree only. */
  readonly isJudged: boolean
  /** Its files, and the source tree with its built programs. Undefined for keepalived. */
  readonly tandem?: { readonly choices: Choices; readonly tree: string }
}

/** Where the hosts run, if they are not plain simulated ones. */
export interface Site {
  /** Returns the contender that starts the player there. */
  place(player: Player): Promise<Contender>
  /** Call this after the testbeds are closed. */
  close(): Promise<void>
}

const settings: Readonly<Record<string, Choices>> = {
  '1': withCheck('addresses'),
  '4': withCheck('withoutData'),
  '4service': withCheckedService,
}
const namesOf = (prefix: string): string[] => Object.keys(settings).map(name => prefix + name)

/** Three advertisements of a second, and the skew of priority 100. */
const keepalivedDeadtimeMs = 3_600

export const pairNames: readonly string[] = [...namesOf('tandem'), 'keepalived', ...namesOf('older')]

export const usualPairs = (hasOlder: boolean): string[] => [
  ...namesOf('tandem'),
  'keepalived',
  ...(hasOlder ? ['older1', 'older4'] : []),
]

/** @param older the built tree of an older commit. */
export function playerNamed(name: string, root: string, older: string | undefined): Player {
  if (name === 'keepalived')
    return { name, contender: keepalived(root), deadtimeMs: keepalivedDeadtimeMs, isJudged: false }
  const isJudged = name.startsWith('tandem')
  const tree = isJudged ? root : older
  if (tree === undefined) throw new Error(`--pairs ${name}: name its commit with --older COMMIT`)
  const choices = settings[name.replace(/^\D+/, '')]!
  const contender = tandemWith(root, name, choices, tree, asUnit)
  return { name, contender, deadtimeMs: timesOf[choices.pace].deadtimeMs, isJudged, tandem: { choices, tree } }
}
