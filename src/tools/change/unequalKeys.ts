/** The way out if the nodes do not accept each other's keys. Neither `tandem push` nor `tandem key rotate` can mend that. */
import { join } from 'node:path'
import { Failure } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import { wordsByLine } from '../../config/lines.ts'
import { textOf } from '../../files/sharedFiles.ts'
import type { Member } from './member.ts'
import type { ChangeSession } from './session.ts'

export const keysOf = ({ files }: Member): string => textOf(files['authkeys'])

export const linesOf = (text: string): string[][] =>
  wordsByLine(text, 'secret').map(words => words.map(word => word.text))

const keyLine = (text: string, number: number): string[] | undefined =>
  linesOf(text).find(([first]) => Number(first) === number)

export const lineOfKey = (text: string, number: number): string | undefined => keyLine(text, number)?.join(' ')

/** False also if a file names no key to sign with: that is an error of its own. */
function refuses(receiver: Member, sender: Member): boolean {
  const signing = (node: Member) => Number(linesOf(keysOf(node)).find(([first]) => /^auth$/i.test(first ?? ''))?.[1])
  const secretOn = (node: Member, number: number) => keyLine(keysOf(node), number)?.slice(2).join(' ')
  const [number, secret] = [signing(sender), secretOn(sender, signing(sender))]
  return !!secret && !!secretOn(receiver, signing(receiver)) && secretOn(receiver, number) !== secret
}

const areStrangers = (a: Member, b: Member): boolean => refuses(a, b) || refuses(b, a)

/** The best file first: one that is in use, on the node that hears most others, and that runs most groups. */
function byMerit(members: readonly Member[]): readonly Member[] {
  const merits = ({ name, status, isLoaded }: Member): readonly number[] => [
    Number(status !== undefined && isLoaded),
    status?.nodes.filter(({ state }) => state === 'up').length ?? 0,
    status?.groups.filter(({ on }) => on.includes(name)).length ?? 0,
  ]
  const compare = (a: Member, b: Member): number =>
    merits(b)
      .map((merit, at) => merit - merits(a)[at]!)
      .find(Boolean) ?? a.name.localeCompare(b.name)
  return [...members].sort(compare)
}

/** Rejects if two nodes do not fit together, and says which file to copy where. The file of a witness is made from theirs. */
export function refuseUnequalKeys(
  members: readonly Member[],
  { here, configDir }: ChangeSession,
  clash = areStrangers,
): void {
  const [good, ...others] = byMerit(
    members.filter(({ files, isWitness }) => files['ha.cf'] && files['authkeys'] && !isWitness),
  )
  const bad = others.filter(node => clash(good!, node))
  if (good === undefined || bad.length === 0) return
  const path = join(configDir, 'authkeys')
  const fileOn = ({ name }: Member): string => shellWord(name === here.name ? path : `${name}:${path}`)
  const steps = bad.flatMap(node => [
    `  on ${here.name}: scp -p ${fileOn(good)} ${fileOn(node)}`,
    ...(node.status === undefined ? [] : [`  on ${node.name}: tandem reload`]),
  ])
  throw new Failure(
    [
      `nothing was changed, because authkeys on ${listed(bad.map(({ name }) => name))} does not fit the file on ${good.name}. To use the keys of ${good.name}, type:`,
      ...steps,
      'After that, to replace the key on all nodes, type: tandem key rotate',
    ].join('\n'),
  )
}
