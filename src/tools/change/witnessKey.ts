/** Whether the witness gets a key of its own, or that of the nodes. Its own word is never enough to get it the key of the nodes. */
import { Failure } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import { exampleKey, minKeyBytes } from '../../config/authKeys.ts'
import type { Keys } from '../../config/settings.ts'
import type { Member } from './member.ts'
import { isBefore } from './releases.ts'
import { keysOf, linesOf } from './unequalKeys.ts'

/** The first series of releases that knows the key of a witness. It stays when the version rises. */
const firstRelease = '0.5'

/** The hosts whose programs would not understand a key of the witness, nor an ha.cf of the witness without `fence` lines. */
export const earlierHosts = (members: readonly Member[]): readonly Member[] =>
  members.filter(host => isBefore(host, firstRelease) || host.status?.beat.earlier)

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

/**
 * push: it keeps the kind of key that it has. join: it is a new machine. rotate: the key is new. resume: a rotation has begun to give
 * it a key of its own.
 */
export type Occasion = 'push' | 'join' | 'rotate' | 'resume'

/** Why the witness gets the key of the nodes, for the administrator. Undefined: it gets one of its own. */
export function whyOneKey(
  witness: Member,
  members: readonly Member[],
  occasion: Occasion,
  keys: Keys,
): string | undefined {
  const { name } = witness
  const earlier = earlierHosts(members)
  const hasKey = occasion !== 'resume' && hasKeyOfNodes(witness, keys)
  if (earlier.length === 0) return hasKey && occasion === 'push' ? oneKeyText(name) : undefined
  if (!hasKey && earlier.every(({ isWitness }) => isWitness))
    throw new Failure(
      `nothing was changed, because the witness ${name} says that it runs a release before ${firstRelease}, which needs the key of the nodes, but it does not have that key; upgrade Tandem there, and restart its daemons`,
    )
  const names = listed(earlier.map(host => host.name).sort())
  return oneKeyText(
    name,
    `first upgrade Tandem on ${names} to ${firstRelease} or later, and restart its daemons, then `,
  )
}

export const oneKeyText = (witness: string, first = ''): string =>
  `The cluster keeps one key, so the witness ${witness} could pretend to be a node. To give it a key of its own, ${first}type: tandem key rotate`
