/** `tandem keep list`, `push` and `restore`: the copies of the kept folders of this node. */

import { connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { isProblem } from '../../agents/base/results.ts'
import { type Folder, readFolder, socketName } from '../../agents/keep/folder.ts'
import { ageText } from '../../agents/keep/report.ts'
import { answerIn, type OperatorRequest } from '../../agents/keep/requests.ts'
import { sizeText } from '../../agents/keep/room.ts'
import { savedCopies } from '../../agents/keep/savedCopies.ts'
import { scan } from '../../agents/keep/scan.ts'
import { readRecord, runningFile } from '../../agents/keep/store.ts'
import { bindContext } from '../../agents/resolve.ts'
import { exit } from '../../common/exitCodes.ts'
import { clean } from '../../common/untrustedText.ts'
import type { Settings } from '../../config/settings.ts'
import { filesHere } from '../../system/program.ts'
import { table } from '../../system/table.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'

/** The kept folders in haresources, or the one that the operator has named by its path or resource; a text if there is none. */
export function findFolders(settings: Settings, configDir: string, name: string | undefined): Folder[] | string {
  const all = settings.groups.flatMap(group =>
    group.resources
      .filter(({ agent }) => agent === 'keep')
      .map(resource => readFolder(resource.args, bindContext(resource, group, settings, configDir)))
      .flatMap(folder => (isProblem(folder) ? [] : folder)),
  )
  if (all.length === 0) return 'haresources has no kept folder; add keep::FOLDER to a group'
  const found = all.filter(({ path }) => name === undefined || path === name.replace(/^keep::|\/$/g, ''))
  return found.length > 0 ? found : `haresources does not keep ${name}; it keeps ${all.map(one => one.path).join(', ')}`
}

export const runsHere = (folder: Folder, runDir: string): boolean =>
  filesHere.exists(join(runDir, 'agents', runningFile(folder)))

/** A table of the copies that this node has of the folder. */
export async function renderCopies(folder: Folder): Promise<string> {
  const record = await readRecord(folder)
  const current = record ? [{ name: 'current', path: folder.path, savedAtMs: record.stamp.madeAtMs }] : []
  const rows = [['COPY', 'AGE', 'FILES', 'SIZE', 'PATH']]
  for (const { name, path, savedAtMs } of [...current, ...(await savedCopies(folder))]) {
    const found = await scan(path).catch(() => undefined)
    rows.push([name, ageText(savedAtMs), found ? String(found.files) : '-', found ? sizeText(found.bytes) : '-', path])
  }
  if (rows.length === 1) return `${folder.self} has no copy of ${folder.path}\n`
  const lines = table(rows).map(line => `  ${line}`)
  return `${[`${folder.path} on ${folder.self}`, ...lines].join('\n')}\n`
}

/** Sends a request to the daemon, prints its answer, and returns the exit code. */
export async function order(
  folder: Folder,
  request: OperatorRequest,
  runDir: string,
  terminal: Terminal,
): Promise<number> {
  const fail = failOn(terminal)
  const socket = connect(join(runDir, 'agents', socketName(folder)))
  socket.write(`operator ${process.pid} ${JSON.stringify(request)}\n`)
  const answer = answerIn(await text(socket).catch(() => ''))
  if (answer === undefined)
    return fail(
      exit.notRunning,
      `tandemd does not run, or has not read ${folder.resource} yet; type "systemctl start tandemd" or "tandem reload"`,
    )
  for (const line of answer.lines ?? []) terminal.out(`${clean(line)}\n`)
  const code = answer.lines === undefined ? exit.refused : exit.failed
  for (const line of answer.why?.split('\n') ?? []) fail(code, clean(line))
  return answer.why === undefined ? exit.done : code
}
