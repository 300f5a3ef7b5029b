/** Both machines need the packages of a service, in versions that can read the same data. */
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { packagesOf } from './recipes.ts'
import { printedLines } from './steps.ts'

/** Each prints `installed NAME VERSION` for the packages that match a pattern. */
const listings = {
  apt: `dpkg-query -W -f '\${db:Status-Status} \${Package} \${Version}\\n' "$@" 2>/dev/null || :`,
  dnf: `rpm -qa --qf 'installed %{NAME} %{VERSION}-%{RELEASE}\\n' "$@"`,
}

async function versionsOn({ remote, installer }: Machine, patterns: readonly string[]) {
  const lines = await printedLines(remote, listings[installer], patterns)
  if (typeof lines === 'string') return lines
  const rows = lines.map(line => line.split(' ')).filter(([state]) => state === 'installed')
  return new Map(rows.map(([, name = '', version = '']) => [name, version]))
}

const seriesOf = (version: string, count: number): string =>
  version.replace(/^\d+:/, '').split(/\D+/).slice(0, count).join('.')

export interface Versions {
  /** Packages of this host that the other machine lacks. */
  readonly missing: readonly string[]
  readonly warnings: readonly string[]
}

/** Compares the packages of these units. Returns the problem if a version on the other machine could not take the data. */
export async function compareVersions([here, there]: Pair, units: readonly string[]): Promise<Versions | string> {
  const wanted = packagesOf(units, here.installer)
  const [missing, warnings] = [new Set<string>(), new Map<string, string>()]
  for (const count of new Set(wanted.map(([, series]) => series))) {
    const patterns = wanted.flatMap(([pattern, series]) => (series === count ? pattern : []))
    const [own, theirs] = await Promise.all([versionsOn(here, patterns), versionsOn(there, patterns)])
    if (typeof own === 'string') return own
    if (typeof theirs === 'string') return theirs
    for (const [name, version] of own) {
      const other = theirs.get(name)
      const differs = `${name} has version ${version} on ${here.name}, and ${other} on ${there.name}`
      if (other === undefined) missing.add(name)
      else if (seriesOf(other, count) !== seriesOf(version, count))
        return `${differs}\nAfter a take-over, one version would have to read the data of the other. Install the same on both.`
      else if (other !== version) warnings.set(name, differs)
    }
  }
  return { missing: [...missing], warnings: [...warnings.values()] }
}
