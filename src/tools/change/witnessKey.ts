/** Whether the witness gets a key of its own, or that of the nodes. Its own word is never enough to get it the key of the nodes. */
import { exampleKey, minKeyBytes } from '../../config/authKeys.ts'
import type { Keys } from '../../config/settings.ts'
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
