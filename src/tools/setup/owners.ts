/** A disk stores owners as numbers, so the owners of the data need the same numbers on both machines. */
import { allInOrder } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import type { DataFolders } from './folders.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { shell } from './shell.ts'
import { endless, printedLines, type Step, script } from './steps.ts'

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
  passwd: { kind: 'user', id: 'uid' },
  group: { kind: 'group', id: 'gid' },
} as const

/** Accounts from this number on belong to people, who are not created here. */
const firstOrdinary = 1000
const lastOrdinary = 60_000

/** An owner on this host, and the accounts of the other machine that have its name or its number, but not both. */
interface Clash {
  readonly own: Entry
  readonly namesake: Entry | undefined
  readonly holder: Entry | undefined
}

/** Returns the owners that clash, and those whose name the other machine lacks. */
async function compare([here, there]: Pair, table: Table, numbers: readonly string[]) {
  const owners = await lookUp(here, table, [...new Set(numbers)])
  const theirs = await lookUp(
    there,
    table,
    owners.flatMap(([name = '', , number = '']) => [name, number]),
  )
  const unequal = owners
    .map((own): Clash => {
      const [namesake, holder] = [0, 2].map(field => theirs.find(entry => entry[field] === own[field]))
      return { own, namesake, holder }
    })
    .filter(({ own, namesake }) => namesake?.[2] !== own[2])
  return {
    clashes: unequal.filter(({ namesake, holder }) => namesake ?? holder),
    missing: unequal.flatMap(({ own, namesake }) => (namesake ? [] : [own])),
  }
}

function sayClash([here, there]: Pair, table: Table, { own: [name, , number], namesake, holder }: Clash): string {
  const { kind, id } = terms[table]
  const facts = [
    ...(namesake ? [`${name} has the ${id} ${namesake[2]}`] : []),
    ...(holder ? [`the ${id} ${number} belongs to ${holder[0]}`] : []),
  ]
  return `the ${kind} ${name} owns data, and has the ${id} ${number} on ${here.name}; but on ${there.name}, ${listed(facts)}`
}

/** Each holder makes room first, because two accounts may have each other's numbers. A repeated plan chooses the same free numbers. */
async function renumberSteps(pair: Pair, table: Table, clashes: readonly Clash[]): Promise<Step[]> {
  if (clashes.length === 0) return []
  const [here, { remote, name: node }] = pair
  const { kind, id } = terms[table]
  const lists = await allInOrder(pair.map(machine => printedLines(machine.remote, 'getent "$1"', [table])))
  const taken = new Set(lists.flat().map(line => Number(line.split(':')[2])))
  const freeBelow = (limit: number): number => (taken.has(limit - 1) ? freeBelow(limit - 1) : limit - 1)
  const step = (name: string, number: string, why: string): Step => ({
    node,
    says: `give the ${kind} ${name} and its files the ${id} ${number}, ${why}`,
    isNotable: true,
    run: () => script(remote, shell('renumber-account'), [table, name, number], endless),
  })
  const holders = clashes.flatMap(({ own, holder }) => {
    if (holder === undefined) return []
    const free = freeBelow(Number(own[2]) < firstOrdinary ? firstOrdinary : lastOrdinary)
    taken.add(free)
    return step(holder[0]!, `${free}`, `because ${own[0]} needs ${own[2]}; restart the services that run with it`)
  })
  return [
    ...holders,
    ...clashes.flatMap(({ own, namesake }) => (namesake ? step(own[0]!, own[2]!, `as on ${here.name}`) : [])),
  ]
}

export interface Renumbering {
  /** The accounts of the services. Of those of people, only these are changed or created. */
  readonly users: readonly string[]
  readonly warn: (text: string) => void
}

/**
 * Returns the steps that give the other machine the owners of the data. They must run before packages are installed there, which
 * would choose numbers of their own.
 */
export async function ownersSteps(
  pair: Pair,
  { uids, gids }: Pick<DataFolders, 'uids' | 'gids'>,
  renumbering: Renumbering,
): Promise<Step[]> {
  const [here, there] = pair
  const isOurs = ([name = '', , number]: Entry): boolean =>
    Number(number) < firstOrdinary || renumbering.users.includes(name)
  async function plan(table: Table, numbers: readonly string[]) {
    const { clashes, missing } = await compare(pair, table, numbers)
    for (const clash of clashes) if (!isOurs(clash.own)) renumbering.warn(sayClash(pair, table, clash))
    const ours = clashes.filter(({ own }) => isOurs(own))
    return { missing: missing.filter(isOurs), steps: await renumberSteps(pair, table, ours) }
  }
  const users = await plan('passwd', uids.map(String))
  const groups = await plan('group', [...gids.map(String), ...users.missing.map(entry => entry[3]!)])
  const commands = [
    ...groups.missing.map(([name = '', , gid = '']) => ['groupadd', '--system', '-g', gid, name]),
    ...users.missing.map(([name = '', , uid = '', gid = '', about = '', home = '', shell = '']) => [
      ...['useradd', '--system', '--no-create-home', '-u', uid, '-g', gid],
      ...['-c', about, '-d', home, '-s', shell, name],
    ]),
  ]
  const renumbered = [...users.steps, ...groups.steps]
  if (commands.length === 0) return renumbered
  const names = listed([...new Set(commands.map(words => words.at(-1)!))])
  const run = async () => {
    for (const words of commands) await script(there.remote, '"$@"', words)
  }
  const says = `create the accounts of ${names}, with the numbers that they have on ${here.name}`
  return [...renumbered, { node: there.name, says, run }]
}
