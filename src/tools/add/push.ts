/** The steps of `tandem add` that change the files of the cluster. They are those of `tandem push` and `tandem node add`. */

import { failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { modeFor } from '../../config/secretFiles.ts'
import { type FileSet, textOf, withText } from '../../files/sharedFiles.ts'
import { addNode } from '../change/joinNode.ts'
import { push } from '../change/push.ts'
import { type ChangeSession, openSession } from '../change/session.ts'
import type { Addition } from '../setup/record.ts'
import type { SetupSession } from '../setup/session.ts'

/** @param targets the words that ssh takes for hosts that it does not find by their names. */
function quietSession(
  { flags, terminal, logins }: SetupSession,
  targets = new Map<string, string>(),
): Promise<ChangeSession> {
  const borrow = async (name: string) => (await logins.meet(targets.get(name) ?? name)).remote
  return openSession(usualFolders, [], { ...flags, yes: true, dryRun: false }, { ...terminal, out: () => {} }, borrow)
}

export async function pushEdits(session: SetupSession, edits: Addition['edits']): Promise<void> {
  const change = await quietSession(session)
  const edited = edits.find(({ name, from, to }) => ![from, to].includes(textOf(change.here.files[name])))
  if (edited) throw failure`${edited.name} was edited while this command ran`
  function edit(files: FileSet): FileSet {
    const due = edits.filter(({ name, from }) => textOf(files[name]) === from)
    const withNew = due.map(({ name, to }) => {
      const file = files[name] ?? { base64: '', mode: 0o644 }
      return [name, { ...withText(file, to), mode: modeFor(name, to, file.mode) }]
    })
    return { ...files, ...Object.fromEntries(withNew) }
  }
  return push(change, edit)
}

export async function addWitness(session: SetupSession, name: string, target: string): Promise<void> {
  const { package: file, allowOtherRelease } = session.flags
  return addNode(
    name,
    { witness: true, package: file, allowOtherRelease },
    await quietSession(session, new Map([[name, target]])),
  )
}
