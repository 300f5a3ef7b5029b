/** `tandem fence trust`: shows the certificates of the boards of a node, and pins them on this host. */
import { exit } from '../../common/exitCodes.ts'
import { usualFolders } from '../../common/folders.ts'
import { findNode } from '../../config/nodes.ts'
import {
  type Board,
  boardOf,
  hostOf,
  type Met,
  meetBoard,
  pin,
  pinnedAt,
  sayBoard,
  sayCertificate,
} from '../../files/boards.ts'
import { readPresent } from '../../files/configuration.ts'
import { confirm } from '../../remote/questions.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'

const limitMs = 10_000

async function look(board: Board): Promise<Met | Error> {
  const met = await meetBoard(board, AbortSignal.timeout(limitMs), true).catch((error: Error) => error)
  if (!(met instanceof Error)) met.socket.destroy()
  return met
}

/** For `tandem setup`. Prints one line of JSON. */
export async function printCertificate(board: Board, terminal: Terminal): Promise<number> {
  const met = await look(board)
  if (met instanceof Error) return failOn(terminal)(exit.failed, met.message)
  terminal.out(`${JSON.stringify({ pem: met.certificate.toString(), isVouched: met.isVouched })}\n`)
  return exit.done
}

/** Returns the exit code. */
export async function trustBoards(typed: string, yes: boolean, terminal: Terminal): Promise<number> {
  const { configDir, stateDir } = usualFolders
  const fail = failOn(terminal)
  const { settings } = readPresent(configDir, undefined)
  if (settings === undefined)
    return fail(exit.refused, `the files in ${configDir} cannot be read; type as root: tandem check`)
  const node = findNode(typed, settings.nodes)?.node
  const devices = (node && settings.fences.get(node)?.flat()) ?? []
  const all = devices.flatMap(device => boardOf(device) ?? pinnedAt(stateDir, hostOf(device) ?? ''))
  if (all.length === 0)
    return fail(exit.usage, `ha.cf has no fence line of ${typed} with a certificate that Tandem checks`)
  for (const board of new Map(all.map(one => [sayBoard(one), one])).values()) {
    const met = await look(board)
    if (met instanceof Error) return fail(exit.failed, `no connection to ${sayBoard(board)}: ${met.message}`)
    const lines = sayCertificate(met.certificate).map(line => `  ${line}\n`)
    terminal.out(
      `${sayBoard(board)} shows this certificate. Compare it with that on the page of the board:\n${lines.join('')}`,
    )
    if (!(await confirm(terminal, 'Give this board the password?', yes)))
      return fail(exit.refused, 'the certificate is not accepted; to accept it without the question, add --yes')
    await pin(stateDir, board, met.certificate)
  }
  return exit.done
}
