/** `tandem mysql forget`: the cure for a harmless transaction that only the database of this node has. */
import type { Pair } from '../../agents/mysql/pair/pair.ts'
import { mysqlCommand } from '../../agents/mysql/server/adviceCommands.ts'
import { DatabaseError } from '../../agents/mysql/sql/session.ts'
import { changesNoRow, findErrant, type Transaction } from '../../agents/mysql/upkeep/errant.ts'
import { readStatus } from '../../cli/status/statusCommand.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import { findPair, type SwitchoverFolders } from './switchover.ts'

export interface ForgetFlags {
  /** Undefined: only show the transactions. */
  readonly gtids?: string | undefined
  readonly acceptDataLoss: boolean
}

/** Exit code 0: shown or done; 1: a database has failed; 2: no such resource; 4: refused, nothing has changed. */
export async function forgetCommand(
  resource: string | undefined,
  folders: SwitchoverFolders,
  flags: ForgetFlags,
  terminal: Terminal,
): Promise<ExitCode> {
  const read = await readStatus(folders.runDir)
  const found = findPair(resource, { ...folders, node: read.ok ? read.status.node : undefined }, terminal)
  if (typeof found === 'string') return failOn(terminal)(exit.usage, found)
  try {
    return await forgetOn(found.pair, flags, terminal)
  } catch (error) {
    if (error instanceof DatabaseError) return failOn(terminal)(exit.failed, error.message)
    throw error
  }
}

async function forgetOn(pair: Pair, flags: ForgetFlags, terminal: Terminal): Promise<ExitCode> {
  const fail = failOn(terminal)
  const { node, settings } = pair
  const errant = await findErrant(pair)
  if ('why' in errant) return fail(exit.refused, `${errant.why}; nothing has changed`)
  const { gtids, primary, file, transactions, isWhole } = errant
  const isHarmless = isWhole && transactions.every(changesNoRow)
  const accept = isHarmless ? [] : ['--accept-data-loss', '--reason', 'WHY']
  const next = [
    isHarmless
      ? 'They have changed no row.'
      : `Rows on ${node} may differ from those on ${primary}, and would stay so, also if ${node} becomes the primary.\nTo make them equal, type: ${mysqlCommand('reseed', settings)}`,
    `To go on with this copy, type: ${mysqlCommand('forget', settings, '--gtids', gtids, ...accept)}`,
  ].join('\n')
  if (flags.gtids === undefined) {
    const gone = isWhole ? [] : ['The binary log does not have all of them.']
    const lines = [
      `${node} has transactions that ${primary} does not have (${gtids}):`,
      ...shown(transactions),
      ...gone,
    ]
    terminal.out(`${[...lines, `They are saved in ${file}.`, next].join('\n')}\n`)
    return exit.done
  }
  if (flags.gtids !== gtids)
    return fail(
      exit.refused,
      `the transactions are now ${gtids}; to see them, type: ${mysqlCommand('forget', settings)}`,
    )
  if (!isHarmless && !flags.acceptDataLoss) return fail(exit.refused, `nothing has changed. ${next}`)
  await errant.forget()
  terminal.out(`${gtids} no longer keeps ${node} from following ${primary}; ${file} stays\n`)
  return exit.done
}

const mostShown = 40

function shown(transactions: readonly Transaction[]): readonly string[] {
  const lines = transactions.flatMap(({ gtid, lines }) => [
    `  ${gtid}`,
    ...(lines.length === 0 ? ['(empty)'] : lines).map(line => `    ${line.slice(0, 200)}`),
  ])
  return lines.length > mostShown
    ? [...lines.slice(0, mostShown), `  and ${lines.length - mostShown} more lines`]
    : lines
}
