/** The units and jobs that start a service or use it. On a pair they meet it on one node only. */
import { allInOrder, failure } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { dependentsOf } from './services.ts'
import { shell } from './shell.ts'
import { patient, printedLines, type Step, valuesOf } from './steps.ts'

export interface Used {
  readonly units: readonly string[]
  /** Patterns for `grep -E`. */
  readonly programs: readonly string[]
  readonly folders: readonly string[]
  readonly address: string
  /** A database that runs on both nodes, and whose replica lets root log transactions of its own. */
  readonly letsRootWrite: boolean
  /** The jobs that `jobs.ts` looks after. */
  readonly travelling: readonly string[]
  /** The files of packages, whose jobs know their business. */
  readonly packaged: readonly string[]
}

const literal = (text: string): string => text.replace(/[.*+?^$(){}|[\]\\]/g, '\\$&')

/**
 * Throws if a program has the folders open, and would outlive the stop of the units. The returned step looks again, because the
 * copy may take hours, and after the stop such a program would cost an outage.
 */
export async function checkOpenFiles(
  { remote, name }: Machine,
  units: readonly string[],
  folders: readonly string[],
  warn: (text: string) => void,
): Promise<Step> {
  async function look(): Promise<string[]> {
    const stopping = [...units, ...(await dependentsOf(remote, units))].join(' ')
    const lines = await printedLines(remote, shell('other-users'), [stopping, ...folders], patient)
    const [sure = [], perhaps = []] = ['sure', 'perhaps'].map(key =>
      valuesOf(lines, key).map(line => line.replace(/^(\d+) (\S+) (.*)/, '$2 (process $1) uses $3')),
    )
    if (sure.length > 0)
      throw failure`on ${name}, ${listed(sure.slice(0, 5))}, and would not end with the service\nEnd that program, or let it leave the folder. If it belongs to the service, name its unit with --service.`
    return perhaps
  }
  for (const user of (await look()).slice(0, 1))
    warn(`${user} outside the units of the service; unless it ends with them, the setup is undone after their stop`)
  return { node: name, says: `see that no other program uses ${listed(folders)}`, run: async () => void (await look()) }
}

interface ServiceUsers {
  /** The units that start the service. */
  readonly starters: readonly string[]
  /** See find-service-users.sh. */
  readonly jobs: readonly {
    readonly user: string
    readonly does: string
    readonly place: string
    readonly line?: number
  }[]
}

export async function serviceUsers(
  { remote }: Machine,
  { units, programs, folders }: Pick<Used, 'units' | 'programs' | 'folders'>,
): Promise<ServiceUsers> {
  const words = [...programs, ...[...units, ...folders].map(literal)]
  const pattern = `(^|[^[:alnum:]_.-])(${words.join('|')})([^[:alnum:]_-]|$)`
  const lines = await printedLines(remote, shell('find-service-users'), [pattern, ...units], patient)
  const jobs = valuesOf(lines, 'job').map(text => {
    const [, user = '', does = '', place = '', line] = /^(\S+) (\S+) (.*?)(?::(\d+))?$/.exec(text) ?? []
    return { user, does, place, ...(line !== undefined && { line: Number(line) }) }
  })
  return { starters: valuesOf(lines, 'unit'), jobs }
}

/** Returns paragraphs for the plan. */
export async function sayOtherUsers(pair: Pair, used: Used): Promise<string[]> {
  const { folders, address, letsRootWrite, travelling, packaged } = used
  const found = await allInOrder(pair.map(machine => serviceUsers(machine, used)))
  const guard = `ip -o addr show to ${address} | grep -q . &&`
  const jobs = pair.flatMap(({ name }, at) =>
    found[at]!.jobs.filter(
      ({ does, place }) =>
        does !== 'asks' &&
        (does === 'writes' || !packaged.includes(place)) &&
        !(at === 0 && travelling.includes(place)),
    ).map(({ user, does, place, line }) => ({
      name,
      place: `${line === undefined ? '' : `line ${line} of `}${place} on ${name}`,
      harms: letsRootWrite && user === 'root' && does === 'writes',
    })),
  )
  const harm = 'MariaDB logs FLUSH and ANALYZE as transactions even on a replica, unless they have the word LOCAL'
  const spoiler = jobs.find(({ name, harms }) => harms && name === pair[1].name)
  if (spoiler)
    throw failure`the job in ${spoiler.place} would spoil the replica, because ${harm}\nRemove that job, or write before its command: ${guard}`
  const starters = pair.flatMap(({ name }, at) => found[at]!.starters.map(unit => `${unit} on ${name}`))
  return [
    ...(starters.length === 0
      ? []
      : [
          `These units depend on the service: ${listed(starters)}.${folders.length > 0 ? ' They cannot start it while its data move.' : ''} Afterwards it serves on one node only, so add those that need it on their own node to its line in haresources. From the others, remove the dependency, and let them use ${address}.`,
        ]),
    ...(jobs.length === 0
      ? []
      : [
          `These jobs use the service or its data: ${listed(jobs.map(({ place }) => place))}. Switch off those that start it, or write to its files, until the setup has ended.${jobs.some(({ harms }) => harms) ? ` Mind that ${harm}.` : ''} Afterwards, give each job to both nodes, and write before its command, so that it runs only where the service does: ${guard}`,
        ]),
  ]
}
