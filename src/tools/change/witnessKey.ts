/** Whether the witness gets a key of its own, or that of the nodes. Its own word is never enough to get it the key of the nodes. */
import { exit } from '../../common/exitCodes.ts'
import type { Folders } from '../../common/folders.ts'
import { exampleKey, minKeyBytes } from '../../config/authKeys.ts'
import { findNode } from '../../config/nodes.ts'
import type { Keys } from '../../config/settings.ts'
import { readPresent } from '../../files/configuration.ts'
import { witnessAuthKeys } from '../../files/witnessKeys.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import type { Member } from './member.ts'
import { keysOf, linesOf } from './unequalKeys.ts'

/**
 * A witness that can show a key of the nodes learns nothing new from their file. Only keys in force count, and one that can be guessed
 * only if the witness has all others too.
 */
function hasKeyOfNodes(witness: Member, { secrets }: Keys): boolean {
  const lines = linesOf(keysOf(witness)).filter(([number]) => /^\d+$/.test(number ?? ''))
  if (lines.some(([, method]) => /^witness$/i.test(method ?? ''))) return false
  const theirs = lines.map(([, method = '', key = '']) =>
    /^crc$/i.test(method) ? Buffer.from('crc') : Buffer.from(key, /^sha256$/i.test(method) ? 'hex' : 'utf8'),
  )
  const shown = [...secrets.values()].filter(secret => theirs.some(one => one.equals(secret)))
  const isSecret = (secret: Uint8Array): boolean =>
    secret.length >= minKeyBytes && !Buffer.from(exampleKey, 'hex').equals(secret)
  return shown.some(isSecret) || shown.length === secrets.size
}

/** push: it keeps the kind of key that it has. join: it is a new machine. */
export type Occasion = 'push' | 'join'

/** Why the witness gets the key of the nodes, for the administrator. Undefined: it gets one of its own. */
export const whyOneKey = (witness: Member, occasion: Occasion, keys: Keys): string | undefined =>
  occasion === 'push' && hasKeyOfNodes(witness, keys) ? oneKeyText(witness.name) : undefined

export const oneKeyText = (witness: string): string =>
  `The cluster keeps one key, so the witness ${witness} could pretend to be a node. To give it a key of its own, type: tandem key rotate`

/** `tandem key witness`. Returns the exit code. */
export function printWitnessKey(name: string, { configDir }: Folders, terminal: Terminal): number {
  const { settings } = readPresent(configDir, undefined)
  const refuse = (why: string): number => failOn(terminal)(exit.refused, why)
  if (settings === undefined) return refuse(`the files in ${configDir} cannot be read; type as root: tandem check`)
  const { witness, self, keys } = settings
  if (witness === undefined || findNode(name, [witness]) === undefined)
    return refuse(`${configDir}/ha.cf does not call ${name} the witness; first write there: witness ${name}`)
  if (self === witness) return refuse('this host is the witness; type the command on a node')
  terminal.out(witnessAuthKeys(keys, witness))
  return exit.done
}
