/** Pins the certificates of the management boards on both machines, before any gets a password. */
import { basename } from 'node:path'
import * as v from 'valibot'
import { allInOrder } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { listed } from '../../common/words.ts'
import { type Board, boardOf, boardsFolder, pinPath, sayBoard, sayCertificate } from '../../files/boards.ts'
import { certificatesIn } from '../../system/certificates.ts'
import { parseJson } from '../../system/storedFile.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { missingOn } from './serviceSettings.ts'
import { withTrust } from './shell.ts'
import { type NewFile, printedLines, readTexts, restoreLine, type Step, undoneBy, writeFiles } from './steps.ts'

const { stateDir } = usualFolders
const Shown = v.object({ pem: v.string(), isVouched: v.boolean() })

/** @param device the words of a fence line after the node. */
function boardsIn(device: string): Board[] {
  return device.split(/\s+\+\s+/).flatMap(text => {
    const [program = '', ...words] = text.trim().split(/\s+/)
    const parameters = new Map(words.map(word => word.split(/=(.*)/, 2) as [string, string]))
    return boardOf({ program, parameters }) ?? []
  })
}

async function pinStep({ remote, name }: Machine, files: readonly NewFile[], what: string): Promise<Step> {
  const before = await readTexts(
    remote,
    files.map(({ path }) => path),
  )
  const restore = files.map(({ path }, at) => restoreLine(path, before[at]))
  const tidy = `rmdir ${boardsFolder(stateDir)} ${stateDir} 2>/dev/null || :`
  return {
    node: name,
    says: `accept only ${what}`,
    run: () => writeFiles(remote, files),
    ...undoneBy(remote, withTrust([...restore, tidy].join('\n'))),
  }
}

/** A board that does not answer now gets no pin. The test of the power switches then names the cure. */
export async function planPins(pair: Pair, devices: readonly string[]): Promise<{ steps: Step[]; shown: string }> {
  const boards = [...new Map(devices.flatMap(boardsIn).map(board => [sayBoard(board), board])).values()]
  const met = await allInOrder(
    boards.map(async board => {
      const { stdout } = await pair[0].remote.run(['tandem', 'fence', 'certificate', board.host, `${board.port}`])
      const found = parseJson(Shown, stdout)
      return found && !found.isVouched ? [{ board, pem: found.pem }] : []
    }),
  ).then(all => all.flat())
  if (met.length === 0) return { steps: [], shown: '' }
  const files = met.map(({ board, pem }) => ({ path: pinPath(stateDir, board), text: pem, mode: '600' }))
  const what = `the certificates above from ${listed(met.map(({ board }) => sayBoard(board)))}`
  const shown = met.map(({ board, pem }) => {
    const lines = sayCertificate(certificatesIn(pem)[0]!).map(line => `    ${line}\n`)
    return `No authority vouches for the board ${sayBoard(board)}. Compare its certificate with that on its page:\n${lines.join('')}`
  })
  return {
    steps: await allInOrder(pair.toReversed().map(machine => pinStep(machine, files, what))),
    shown: `${shown.join('')}\n`,
  }
}

/** For a new machine: the pins of the other node that it lacks. */
export async function copyPinsSteps([here, there]: Pair): Promise<Step[]> {
  const list = 'for path in "$1"/*.pem; do [ ! -f "$path" ] || echo "$path"; done'
  const own = await printedLines(here.remote, list, [boardsFolder(stateDir)])
  const paths = own.length === 0 ? [] : await missingOn(there, own)
  if (paths.length === 0) return []
  const texts = await readTexts(here.remote, paths)
  const files = paths.map((path, at) => ({ path, text: texts[at]!, mode: '600' }))
  return [
    await pinStep(
      there,
      files,
      `the certificates that ${here.name} knows: ${listed(paths.map(path => basename(path)))}`,
    ),
  ]
}
