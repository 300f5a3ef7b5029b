/** Both machines need the packages of a service, in versions that can read the same data. */
import { allInOrder } from '../../common/failure.ts'
import { packageListing, packagesOf, versionsIn } from '../../common/serviceFiles.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { printedLines } from './steps.ts'

async function versionsOn({ remote, installer }: Machine, patterns: readonly string[]) {
  const lines = await printedLines(remote, '"$@" 2>/dev/null || :', [...packageListing[installer], ...patterns])
  return versionsIn(lines.join('\n'))
}

const seriesOf = (version: string, count: number): string =>
  version.replace(/^\d+:/, '').split(/\D+/).slice(0, count).join('.')

export interface Versions {
  /** Packages of this host that the other machine lacks. */
  readonly missing: readonly string[]
  /** Why a version on the other machine could not take the data. */
  readonly conflicts: readonly string[]
  readonly warnings: readonly string[]
}

/** Compares the packages of these units, and the `others`. */
export async function compareVersions(
  [here, there]: Pair,
  units: readonly string[],
  others: readonly string[] = [],
): Promise<Versions> {
  const wanted = [...packagesOf(units, here.installer), ...others.map(name => [name, 0] as const)]
  // After an upgrade of the system, the former PostgreSQL is often still installed, and no archive has it any more.
  const isLeftOver = (name: string): boolean => {
    const major = /^postgresql-(?:pl\w+-)?(\d+)/.exec(name)?.[1]
    return major !== undefined && !others.includes(`postgresql-${major}`)
  }
  const [missing, conflicts, warnings] = [new Set<string>(), [] as string[], new Map<string, string>()]
  for (const count of new Set(wanted.map(([, series]) => series))) {
    const patterns = wanted.flatMap(([pattern, series]) => (series === count ? pattern : []))
    const [own, theirs] = await allInOrder([versionsOn(here, patterns), versionsOn(there, patterns)])
    for (const [name, version] of own) {
      const other = theirs.get(name)
      const differs = `${name} has version ${version} on ${here.name}, and ${other} on ${there.name}`
      if (other === undefined && isLeftOver(name)) continue
      if (other === undefined) missing.add(name)
      else if (seriesOf(other, count) !== seriesOf(version, count))
        conflicts.push(
          `${differs}\nAfter a take-over, one version would have to read the data of the other. Install the same on both.`,
        )
      else if (other !== version) warnings.set(name, differs)
    }
  }
  return { missing: [...missing], conflicts, warnings: [...warnings.values()] }
}
