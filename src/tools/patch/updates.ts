/** What an update would bring to a host, and whether `tandem patch` may bring that. */
import { reworded } from '../../common/failure.ts'
import { databaseServers, isServerOfOneVersion } from '../../common/serviceFiles.ts'
import type { Machine } from '../setup/machine.ts'
import { shell } from '../setup/shell.ts'
import { patient, printedLines, rowsOf, type WhyNot } from '../setup/steps.ts'

export interface Update {
  readonly name: string
  /** Empty for a new package. */
  readonly from: string
  readonly to: string
}

export interface Pending {
  readonly updates: readonly Update[]
  readonly needsReboot: boolean
}

export async function pendingOn({ remote, name, installer }: Machine, fetches: boolean): Promise<Pending> {
  const lines = await printedLines(remote, shell('patch-look'), [fetches ? installer : 'none'], patient).catch(
    reworded(why => `${installer} cannot list the updates of ${name}: ${why}`),
  )
  return {
    updates: rowsOf(lines, 'update').map(([name = '', from = '', to = '']) => ({ name, from, to })),
    needsReboot: lines.includes('reboot'),
  }
}

/** `series`: how many numbers of the version name a release. */
const majors = [
  {
    names: /^(base-files|(redhat|rocky|almalinux|centos-stream|oraclelinux)-release)$/,
    series: 1,
    of: 'the distribution',
  },
  { names: /^(libc6|glibc)$/, series: 2, of: 'the distribution' },
  ...databaseServers.map(one => ({ ...one, of: 'a database' })),
]

const seriesOf = (version: string, count: number): string | undefined =>
  version.replace(/^\d+:/, '').match(/\d+/g)?.slice(0, count).join('.')

/** Such a step converts data, or changes the order of texts, so the service could not move back. */
export function whyMajor(host: string, updates: readonly Update[]): WhyNot {
  for (const { name, from, to } of updates) {
    const major = majors.find(
      ({ names, series }) => from !== '' && names.test(name) && seriesOf(from, series) !== seriesOf(to, series),
    )
    const of = major?.of ?? (from === '' && isServerOfOneVersion(name) ? 'a database' : undefined)
    if (of !== undefined)
      return `${host} would get a major version of ${of}: ${name} ${from && `${from} to `}${to}\nThat is a job of its own; read "The second year" in the manual (docs/tasks/second-year.md). To patch without it, hold that package back.`
  }
  return undefined
}
