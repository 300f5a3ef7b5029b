/**
 * `tandem key rotate`. It has three phases, and each begins only when all nodes have finished the one before. So any two nodes hear
 * each other at any time, also if one of them dies and starts again with the file on its disk.
 */
import { randomBytes } from 'node:crypto'
import { Failure } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import { type SharedFile, textOf, versionOf, withText } from '../../files/sharedFiles.ts'
import { witnessKeyLine } from '../../files/witnessKeys.ts'
import { installStep } from './deliveries.ts'
import { inSafeOrder, type Member } from './member.ts'
import { type ChangeStep, carryOut, refuseIfBusy } from './plan.ts'
import { refuseOldDaemons } from './releases.ts'
import type { ChangeSession } from './session.ts'
import { keysOf, lineOfKey, linesOf, refuseUnequalKeys } from './unequalKeys.ts'
import { witnessKeyFile } from './witnessFiles.ts'
import { oneKeyText } from './witnessKey.ts'

interface NewKey {
  readonly number: number
  /** As in authkeys: `2 sha256 KEY`. */
  readonly line: string
}

const withKeys = (text: string, stays: (number: number) => boolean): string =>
  text.replace(/^[^\S\n]*(\d+)[^\S\n][^\n]*\n?/gm, (line, first: string) => (stays(Number(first)) ? line : ''))

/** Each edit changes nothing in a file that has passed its phase. */
const phases: readonly { readonly text: string; edit(text: string, key: NewKey): string }[] = [
  {
    text: 'accept the new key too',
    edit: (text, { number, line }) =>
      lineOfKey(text, number) === line ? text : `${withKeys(text, other => other !== number).trimEnd()}\n${line}\n`,
  },
  {
    text: 'sign with the new key',
    edit: (text, { number }) => text.replace(/^([^\S\n]*auth\s+)\d+/gim, `$1${number}`),
  },
  {
    text: 'remove the old key',
    edit: (text, { number }) => withKeys(text, other => other === number),
  },
]

export async function rotateKey(session: ChangeSession): Promise<void> {
  const { settings, here, terminal } = session
  const members = inSafeOrder(await session.members())
  refuseIfBusy(members, 'key rotate')
  refuseOldDaemons(members)
  const [witness, nodes] = [members.find(({ isWitness }) => isWitness), members.filter(({ isWitness }) => !isWitness)]
  const begun = nodes.find(({ change }) => change !== undefined)?.change
  const number = begun?.key ?? freeNumber(keysOf(here), settings.keys.send)
  const known = begun && nodes.map(node => lineOfKey(keysOf(node), number)).find(Boolean)
  const line = known ?? `${number} sha256 ${randomBytes(32).toString('hex')}`
  refuseUnequal(nodes, known === undefined ? undefined : { number, line }, session)

  // An interrupted run may have told the witness the new key of the nodes.
  const isTold = known !== undefined && !begun?.witnessKey
  const oneKey = witness && isTold ? oneKeyText(witness.name) : undefined
  if (oneKey) terminal.out(`${oneKey}\n`)
  const witnessKey = witness !== undefined && oneKey === undefined
  const lineFor = ({ name, isWitness }: Member): string =>
    isWitness && witnessKey ? witnessKeyLine(number, Buffer.from(line.split(' ')[2]!, 'hex'), name) : line
  const firstFile = (node: Member): SharedFile =>
    node.isWitness && !(known && node.files['authkeys'])
      ? witnessKeyFile(node, 'push', session)
      : node.files['authkeys']!
  function fileAt(node: Member, stage: number): SharedFile {
    const [file, key] = [firstFile(node), { number, line: lineFor(node) }]
    return withText(
      file,
      phases.slice(0, stage).reduce((text, { edit }) => edit(text, key), textOf(file)),
    )
  }
  function stepOf(node: Member, phase: number): ChangeStep[] {
    const [before, after] = [
      phase === 0 ? (node.files['authkeys'] ?? null) : fileAt(node, phase),
      fileAt(node, phase + 1),
    ]
    // The file may have been written just before an interruption, and not be in use yet.
    const lacksReload = node.status !== undefined && !node.isLoaded && phase === 0
    if (before?.base64 === after.base64 && !lacksReload) return []
    const step = installStep({ to: node, files: { authkeys: after }, present: { authkeys: before } })
    return [{ ...step, text: before?.base64 === after.base64 ? 'reload' : phases[phase]!.text }]
  }
  // The nodes sign for the witness only once they have heard it sign with a key of its own. So it must be ahead of them.
  const turns = [witness ? [witness] : [], nodes]
  const own = witnessKey ? ` The witness ${witness.name} has a key of its own, which does not sign for a node.` : ''
  await carryOut(
    {
      change: { name: 'key rotate', advice: 'type: tandem key rotate', key: number, ...(witnessKey && { witnessKey }) },
      nodes: new Map(members.map(node => [node, { wanted: { authkeys: versionOf(fileAt(node, phases.length)) } }])),
      phases: phases.flatMap((_, at) =>
        turns.map(hosts => ({ steps: hosts.flatMap(node => stepOf(node, at)), isFinal: true })),
      ),
      result: `${listed(witnessKey ? nodes.map(({ name }) => name).sort() : settings.nodes)} sign with the new key (number ${number}), and accept no other.${own}`,
    },
    session,
  )
}

/** @param begun the new key, if an interrupted run has given it to a node. */
function refuseUnequal(nodes: readonly Member[], begun: NewKey | undefined, session: ChangeSession): void {
  if (begun) {
    // `tandem push` is no way out here: it refuses to run until this change is finished.
    const newLine = (node: Member): string => lineOfKey(keysOf(node), begun.number) ?? begun.line
    return refuseUnequalKeys(nodes, session, (a, b) => newLine(a) !== newLine(b))
  }
  refuseUnequalKeys(nodes, session)
  const meaning = (node: Member): string =>
    String(
      linesOf(keysOf(node))
        .filter(words => words.length > 0)
        .sort(),
    )
  for (const node of nodes) {
    if (meaning(node) !== meaning(session.here))
      throw new Failure(`authkeys on ${node.name} differs from the file here; first type: tandem push`)
    if (node.status && !node.isLoaded)
      throw new Failure(`the files on ${node.name} were edited and are not in use yet; first type there: tandem push`)
  }
}

/** The next number from 1 to 15 that the file does not use. */
function freeNumber(text: string, after: number): number {
  const numbers = Array.from({ length: 15 }, (_, at) => ((after + at) % 15) + 1)
  const free = numbers.find(number => lineOfKey(text, number) === undefined)
  if (free === undefined)
    throw new Failure('authkeys has no free key number; remove unused keys, then type: tandem push')
  return free
}
