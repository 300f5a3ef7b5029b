/** Finds out early whether the databases will be copied as files. If not, it applies the refusals of the dump while an undo is possible. */
import { posix } from 'node:path'
import { installBackup, lastWords } from '../../agents/mysql/reseed/backupHost.ts'
import { cloneLibrary } from '../../agents/mysql/reseed/clone.ts'
import { whyFloatsAreRounded, whyHistoryIsLost } from '../../agents/mysql/reseed/dumpLimits.ts'
import {
  measureRoom,
  type Side,
  settingOf,
  whyFilesStay,
  whyNoFiles,
  whyNoKeyring,
} from '../../agents/mysql/reseed/fileLimits.ts'
import { dumpAll, flavourOf } from '../../agents/mysql/sql/statements.ts'
import { caught, failIf, failure } from '../../common/failure.ts'
import { printable } from '../../common/untrustedText.ts'
import type { Machine } from './machine.ts'
import { selectOn, type Variables, variablesOf } from './mariadb.ts'
import type { Pair } from './networks.ts'
import { shell } from './shell.ts'
import { isTrue, patient, printedLines, type Step, script, type WhyNot } from './steps.ts'

const sideOf = ({ name, remote }: Machine, variables: Variables): Side => ({
  node: name,
  variables,
  select: selectOn(remote, variables.get('version') ?? ''),
})

async function checkDump({ remote }: Machine, { node, select }: Side, roundFloats: boolean, because: string) {
  const failed = await caught(script(remote, shell('mariadb-try-dump'), [...dumpAll, '--where=0'], patient))
  const why =
    (failed && `a dump of ${node} fails, so no copy is possible: ${failed.message}`) ??
    (await whyHistoryIsLost(node, select)) ??
    (roundFloats ? undefined : await whyFloatsAreRounded(node, select))
  if (why !== undefined) throw failure`${printable(why)}\nThe copy would be a dump, because ${printable(because)}.`
}

const isMariadb = (side: Side): boolean => flavourOf(settingOf(side, 'version')) === 'MariaDB'

async function whyNoPlugin({ remote, name }: Machine, side: Side): Promise<WhyNot> {
  const library = posix.join(settingOf(side, 'plugin_dir'), cloneLibrary)
  return isMariadb(side) || (await isTrue(remote, '[ -e "$1" ]', [library])) ? undefined : `${name} lacks ${library}`
}

/** As far as the server with the data shows it. Changes nothing. */
export async function checkFilesOrDump(here: Machine, variables: Variables, roundFloats: boolean): Promise<void> {
  const source = sideOf(here, variables)
  const why = (await whyFilesStay(source)) ?? (await whyNoPlugin(here, source))
  if (why !== undefined) await checkDump(here, source, roundFloats, why)
}

async function whyNotInstalled(pair: Pair): Promise<WhyNot> {
  for (const { remote, name } of pair.toReversed()) {
    const ran = await installBackup(remote)
    if (ran.code !== 0) return `mariadb-backup cannot be installed on ${name}: ${lastWords(ran)}`
  }
  return undefined
}

/** Both servers must run, the other one with its new settings. */
export const wayOfCopyStep = (
  pair: Pair,
  version: string,
  roundFloats: boolean,
  warn: (text: string) => void,
): Step => ({
  node: pair[1].name,
  says: `see that it has room for the databases, and whether it can get them as files; for that, install ${flavourOf(version) === 'MariaDB' ? 'mariadb-backup' : 'the clone plugin'} on ${pair[0].name} too, without an upgrade or a restart`,
  async run() {
    const [here, there] = pair
    const [source, own] = [sideOf(here, await variablesOf(here)), sideOf(there, await variablesOf(there))]
    failIf(await whyNoKeyring(source, own))
    const [blocks = ''] = await printedLines(there.remote, `stat -f -c '%a %S' -- "$1"`, [settingOf(own, 'datadir')])
    const [count = 0, size = 0] = blocks.split(' ').map(Number)
    const room = await measureRoom(source, own, count * size)
    const why =
      (await whyNoFiles(source, own)) ??
      room.whyNoFiles ??
      (isMariadb(source)
        ? await whyNotInstalled(pair)
        : ((await whyNoPlugin(here, source)) ?? (await whyNoPlugin(there, own))))
    if (why === undefined) return
    if (room.whyNoDump !== undefined) throw failure`${room.whyNoDump}: make room there`
    await checkDump(here, source, roundFloats, why)
    warn(`the copy will be a dump, which is much slower than a copy of files, because ${printable(why)}`)
  },
})
