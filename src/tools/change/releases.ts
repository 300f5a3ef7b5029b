/**
 * Keeps lines away from a node whose release cannot read them. No list says which release knows what: that node and this one
 * check the same files, and a line counts if only the earlier release objects to it.
 */
import { builtin } from '../../agents/builtins.ts'
import { exit } from '../../common/exitCodes.ts'
import { Failure } from '../../common/failure.ts'
import { type FileSet, textOf } from '../../files/sharedFiles.ts'
import { unitOf } from '../setup/witnessHost.ts'
import type { Member } from './member.ts'
import type { Checked } from './nodeSide.ts'
import type { ChangeSession } from './session.ts'

export const isEarlier = (node: Member, than: Member): boolean =>
  node.version.localeCompare(than.version, 'en', { numeric: true }) < 0

/** A daemon from before an upgrade refuses each reload, although the check of the installed release has passed. */
export function refuseOldDaemons(nodes: readonly Member[]): void {
  const node = nodes.find(one => one.status !== undefined && one.status.version !== one.version)
  if (node !== undefined)
    throw new Failure(
      `nothing was changed, because Tandem ${node.version} is installed on ${node.name}, but ${node.status!.version} still runs; first type there: systemctl restart ${unitOf(node.instance)}`,
    )
}

/** A line of `Checked`. */
interface Objection {
  readonly whole: string
  readonly file: string
  readonly line: number
  readonly column: number
  readonly isError: boolean
  /** Without the reason and the advice, which take the line for a mistake. */
  readonly text: string
  readonly code: string
}

function objectionIn(whole: string): Objection {
  const [, path = '', line, column, level, text = whole, code = ''] =
    /^(.*?):(\d+):(\d+): (\w+): (.*?): .*\[(\w+)\]$/.exec(whole) ?? []
  const file = path.split('/').at(-1)!
  return { whole, file, line: Number(line), column: Number(column), isError: level !== 'warning', text, code }
}

/** Whether the objection says that the line is not understood. Others may be about the host, such as a missing interface. */
function isAboutRelease({ whole, file, line, column, code }: Objection, files: FileSet): boolean {
  if (code !== 'HA210') return code === 'HA101' || code === 'HA404' || /\bno effect\b/.test(whole)
  const word = (textOf(files[file]).split('\n')[line - 1] ?? '').slice(column - 1)
  return builtin(/^[\w.-]*/.exec(word)![0]) !== undefined
}

/** The errors and the new warnings that only they have. */
function onlyTheirs(theirs: Checked, ours: Checked): Objection[] {
  const own = [...ours.errors, ...ours.warnings].map(objectionIn)
  const before = theirs.warningsBefore.map(objectionIn)
  const isShared = (one: Objection): boolean =>
    own.some(
      ({ file, line, isError, code }) =>
        file === one.file && line === one.line && (one.isError ? isError : code === one.code),
    )
  return [...theirs.errors, ...theirs.warnings]
    .map(objectionIn)
    .filter(one => !isShared(one) && (one.isError || !before.some(({ text }) => text === one.text)))
}

/** Different digests of the same files show a line that is misread without a message. It is one of the new lines. */
function misread(node: Member, files: FileSet, theirs: Checked, ours: Checked, hasGroups: boolean): string[] {
  if (theirs.digests === undefined || ours.digests === undefined) return []
  const names = [
    ...(theirs.digests.configDigest === ours.digests.configDigest ? [] : ['ha.cf', 'agents.ini']),
    ...(theirs.digests.groupsDigest === ours.digests.groupsDigest || !hasGroups ? [] : ['haresources', 'agents.ini']),
  ]
  const places = [...new Set(names)].flatMap(name => {
    const present = new Set(textOf(node.files[name]).split('\n'))
    const lines = textOf(files[name]).split('\n')
    return lines.flatMap((text, at) => (present.has(text) || /^\s*(#|$)/.test(text) ? [] : `${name}:${at + 1}`))
  })
  if (places.length === 0) return []
  return [`${places.join(', ')}: ${places.length === 1 ? 'it' : 'one of them'} has another meaning there`]
}

/**
 * Rejects if the release of the node cannot read its new files.
 *
 * @param theirs what the node has said about the files `delivered`.
 */
export async function refuseUnreadable(
  node: Member,
  delivered: FileSet,
  theirs: Checked,
  { here }: ChangeSession,
): Promise<void> {
  if (!isEarlier(node, here)) return
  // Of a witness this is only ha.cf, with a text from this node: one that differs is among those delivered.
  const files = node.isWitness
    ? { 'agents.ini': null, 'ha.cf': delivered['ha.cf'] ?? node.files['ha.cf']! }
    : { 'agents.ini': null, ...node.files, ...delivered }
  const ours = await here.ask('check', { files })
  const objections = onlyTheirs(theirs, ours)
  const unknown = objections
    .filter(one => isAboutRelease(one, files))
    .map(({ file, line, text }) => `${file}:${line}: ${text}`)
  const lines = unknown.length > 0 ? unknown : misread(node, files, theirs, ours, !node.isWitness)
  const [has, own] = [`${node.name} has Tandem ${node.version}`, `${here.name} (${here.version})`]
  const advice = `Tandem on ${node.name} first, or leave out these lines until then.`
  if (lines.length > 0)
    throw new Failure(
      `${has}, which cannot read what ${own} can:\n  ${lines.join('\n  ')}\nNothing was changed. Upgrade ${advice}`,
      exit.failed,
    )
  const errors = objections.filter(({ isError }) => isError).map(({ whole }) => `  ${node.name}: ${whole}\n`)
  if (errors.length > 0)
    throw new Failure(
      `${has}, and finds errors where ${own} finds none:\n${errors.join('')}Nothing was changed. If these lines need the newer release, upgrade ${advice}`,
      exit.failed,
    )
}
