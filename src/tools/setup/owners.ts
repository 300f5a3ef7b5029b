/** A disk stores owners as numbers, so the owners of the data need the same numbers on both machines. */
import { Failure } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import type { DataFolders } from './folders.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { printedLines, type Step, script } from './steps.ts'

/** The fields of a line of passwd(5) or group(5). Both begin with the name, the password and the number. */
type Entry = readonly string[]

type Table = 'passwd' | 'group'

async function lookUp({ remote }: Machine, table: Table, keys: readonly string[]): Promise<Entry[]> {
  if (keys.length === 0) return []
  // getent ends with 2 if it does not know a key.
  const lines = await printedLines(remote, 'getent "$@" || [ $? = 2 ]', [table, ...keys])
  return lines.map(line => line.split(':'))
}

const terms = {
  passwd: { kind: 'user', id: 'uid', renumber: 'usermod -u', chown: 'chown' },
  group: { kind: 'group', id: 'gid', renumber: 'groupmod -g', chown: 'chgrp' },
} as const

/** Accounts from this number on belong to people, who are not created here. */
const firstOrdinary = 1000

/** Returns the entries of this host, and the system accounts among them that the other machine lacks. */
async function compare([here, there]: Pair, table: Table, numbers: readonly string[]) {
  const { kind, id, renumber, chown } = terms[table]
  const own = await lookUp(here, table, [...new Set(numbers)])
  const theirs = await lookUp(
    there,
    table,
    own.flatMap(([name = '', , number = '']) => [name, number]),
  )
  const change = (name = '', from = '', to = ''): string =>
    `  ${renumber} ${to} ${name} && find / -xdev -${id} ${from} -exec ${chown} -h ${to} {} +`
  for (const [name, , number] of own) {
    const namesake = theirs.find(entry => entry[0] === name)
    if (namesake?.[2] === number) continue
    const holder = theirs.find(entry => entry[2] === number)
    if (namesake === undefined && holder === undefined) continue
    const facts = [
      ...(namesake ? [`${name} has the ${id} ${namesake[2]}`] : []),
      ...(holder ? [`the ${id} ${number} belongs to ${holder[0]}`] : []),
    ]
    const lines = [
      `the ${kind} ${name} owns data, and has the ${id} ${number} on ${here.name}; but on ${there.name}, ${listed(facts)}`,
      `After a take-over, the data would have another owner. Stop the services of these accounts on ${there.name}, and type there${holder ? ', with a free number for NEW' : ''}:`,
      ...(holder ? [change(holder[0], number, 'NEW')] : []),
      ...(namesake ? [change(name, namesake[2], number)] : []),
    ]
    throw new Failure(lines.join('\n'))
  }
  const isMissing = ([name, , number]: Entry): boolean =>
    Number(number) < firstOrdinary && !theirs.some(entry => entry[0] === name)
  return { own, missing: own.filter(isMissing) }
}

/**
 * Returns the step that creates missing accounts on the other machine, if there are any. It must run before packages are
 * installed there, which would choose numbers of their own.
 */
export async function ownersSteps(pair: Pair, { uids, gids }: Pick<DataFolders, 'uids' | 'gids'>): Promise<Step[]> {
  const users = await compare(pair, 'passwd', uids.map(String))
  const groups = await compare(pair, 'group', [...gids.map(String), ...users.missing.map(entry => entry[3]!)])
  const commands = [
    ...groups.missing.map(([name = '', , gid = '']) => ['groupadd', '--system', '-g', gid, name]),
    ...users.missing.map(([name = '', , uid = '', gid = '', about = '', home = '', shell = '']) => [
      ...['useradd', '--system', '--no-create-home', '-u', uid, '-g', gid],
      ...['-c', about, '-d', home, '-s', shell, name],
    ]),
  ]
  if (commands.length === 0) return []
  const [here, there] = pair
  const names = listed([...new Set(commands.map(words => words.at(-1)!))])
  const run = async () => {
    for (const words of commands) await script(there.remote, '"$@"', words)
  }
  return [
    { node: there.name, says: `create the accounts of ${names}, with the numbers that they have on ${here.name}`, run },
  ]
}
