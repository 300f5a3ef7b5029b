/**
 * `tandem key rotate`. It has three phases, and each begins only when all nodes have finished the one before. So any two nodes hear
 * each other at any time, also if one of them dies and starts again with the file on its disk.
 */
import { randomBytes } from 'node:crypto'
import { listed } from '../../common/words.ts'
import { versionOf, withText } from '../../files/sharedFiles.ts'
import { installStep } from './deliveries.ts'
import { Failure, inSafeOrder, type Member } from './member.ts'
import { carryOut, refuseIfBusy, type Step } from './plan.ts'
import { refuseOldDaemons } from './releases.ts'
import type { Session } from './session.ts'
import { keysOf, lineOfKey, linesOf, refuseUnequalKeys } from './unequalKeys.ts'

interface NewKey {
  readonly number: number
  /** As in authkeys: `2 sha256 KEY`. */
  readonly line: string
}

/** Each edit changes nothing in a file that has passed its phase. */
const phases: readonly { readonly text: string; edit(text: string, key: NewKey): string }[] = [
  {
    text: 'accept the new key too',
    edit: (text, { number, line }) => (lineOfKey(text, number) ? text : `${text.trimEnd()}\n${line}\n`),
  },
  {
    text: 'sign with the new key',
    edit: (text, { number }) => text.replace(/^([^\S\n]*auth\s+)\d+/gim, `$1${number}`),
  },
  {
    text: 'remove the old key',
    edit: (text, { number }) =>
      text.replace(/^[^\S\n]*(\d+)[^\S\n][^\n]*\n?/gm, (line, first: string) => (Number(first) === number ? line : '')),
  },
]

export async function rotateKey(session: Session): Promise<void> {
  const { settings, here } = session
  const members = inSafeOrder(await session.members())
  refuseIfBusy(members, 'key rotate')
  refuseOldDaemons(members)
  const begun = members.find(({ change }) => change !== undefined)?.change?.key
  const known = begun === undefined ? undefined : members.map(node => lineOfKey(keysOf(node), begun)).find(Boolean)
  const number = begun ?? freeNumber(keysOf(here), settings.keys.send)
  const key = { number, line: known ?? `${number} sha256 ${randomBytes(32).toString('hex')}` }

  const textAfter = (node: Member, count: number): string =>
    phases.slice(0, count).reduce((text, { edit }) => edit(text, key), keysOf(node))
  const meaning = (node: Member): string =>
    String(
      linesOf(keysOf(node))
        .filter(words => words.length > 0)
        .sort(),
    )
  if (known) {
    // `tandem push` is no way out here: it refuses to run until this change is finished.
    const newLine = (node: Member): string => lineOfKey(keysOf(node), number) ?? known
    refuseUnequalKeys(members, session, (a, b) => newLine(a) !== newLine(b))
  } else refuseUnequalKeys(members, session)
  for (const node of known ? [] : members) {
    if (meaning(node) !== meaning(here))
      throw new Failure(`authkeys on ${node.name} differs from the file here; first type: tandem push`)
    if (node.status && !node.isLoaded)
      throw new Failure(`the files on ${node.name} were edited and are not in use yet; first type there: tandem push`)
  }

  const fileAt = (node: Member, stage: number) => withText(node.files['authkeys']!, textAfter(node, stage))
  function stepOf(node: Member, phase: number): Step[] {
    const [before, after] = [fileAt(node, phase), fileAt(node, phase + 1)]
    // The file may have been written just before an interruption, and not be in use yet.
    const lacksReload = node.status !== undefined && !node.isLoaded && phase === 0
    if (before.base64 === after.base64 && !lacksReload) return []
    const step = installStep({ to: node, files: { authkeys: after }, present: { authkeys: before } })
    return [{ ...step, text: before.base64 === after.base64 ? 'reload' : phases[phase]!.text }]
  }
  await carryOut(
    {
      change: { name: 'key rotate', advice: 'type: tandem key rotate', key: number },
      nodes: new Map(members.map(node => [node, { wanted: { authkeys: versionOf(fileAt(node, phases.length)) } }])),
      phases: phases.map((_, at) => ({ steps: members.flatMap(node => stepOf(node, at)), isFinal: true })),
      result: `${listed(settings.nodes)} sign with the new key (number ${number}), and accept no other.`,
    },
    session,
  )
}

/** The next number from 1 to 15 that the file does not use. */
function freeNumber(text: string, after: number): number {
  const numbers = Array.from({ length: 15 }, (_, at) => ((after + at) % 15) + 1)
  const free = numbers.find(number => lineOfKey(text, number) === undefined)
  if (free === undefined)
    throw new Failure('authkeys has no free key number; remove unused keys, then type: tandem push')
  return free
}
