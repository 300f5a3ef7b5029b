/** Whether the witness gets a key of its own, or that of the nodes. Its own word is never enough to get it the key of the nodes. */
import { listed } from '../../common/words.ts'
import { Failure, type Member } from './member.ts'
import { isBefore } from './releases.ts'
import { keysOf, linesOf } from './unequalKeys.ts'

/** The first series of releases that knows the key of a witness. It stays when the version rises. */
const firstRelease = '0.5'

/** The hosts whose programs would not understand a key of the witness, nor an ha.cf of the witness without `fence` lines. */
export const earlierHosts = (members: readonly Member[]): readonly Member[] =>
  members.filter(host => isBefore(host, firstRelease) || host.status?.beat.earlier)

const secretsOn = (host: Member): readonly string[] =>
  linesOf(keysOf(host)).flatMap(([number, ...secret]) =>
    /^\d+$/.test(number ?? '') ? secret.slice(0, 2).join(' ') : [],
  )

/** A witness that can show a key of the nodes learns nothing new from their file. */
function hasKeyOfNodes(witness: Member, members: readonly Member[]): boolean {
  const [theirs, ours] = [secretsOn(witness), members.filter(({ isWitness }) => !isWitness).flatMap(secretsOn)]
  return theirs.some(secret => ours.includes(secret)) && !theirs.some(secret => /^witness /i.test(secret))
}

/**
 * push: it keeps the kind of key that it has. join: it is a new machine. rotate: the key is new. resume: a rotation has begun to give
 * it a key of its own.
 */
export type Occasion = 'push' | 'join' | 'rotate' | 'resume'

/** Why the witness gets the key of the nodes, for the administrator. Undefined: it gets one of its own. */
export function whyOneKey(witness: Member, members: readonly Member[], occasion: Occasion): string | undefined {
  const { name } = witness
  const earlier = earlierHosts(members)
  const hasKey = occasion !== 'resume' && hasKeyOfNodes(witness, members)
  if (earlier.length === 0) return hasKey && occasion === 'push' ? oneKeyText(name) : undefined
  if (!hasKey && occasion !== 'join' && earlier.every(({ isWitness }) => isWitness))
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
