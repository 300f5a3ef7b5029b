/** The facts about the programs that resources run or load, such as the check programs of Nagios. */
import type { Host } from '../../agents/base/host.ts'
import { isProblem } from '../../agents/base/results.ts'
import { bindContext, resolve } from '../../agents/resolve.ts'
import { isPrintable } from '../../common/untrustedText.ts'
import { writableByOthers } from '../../config/permissions.ts'
import type { Settings } from '../../config/settings.ts'
import { ownedOf } from '../../system/owners.ts'
import { filesHere } from '../../system/program.ts'

/** Stands in place of the checksum of a program that a node does not have. */
export const missingProgram = 'missing'

/**
 * The fields `programs` and `programUses` of `Facts`.
 * @param askedPaths the programs that other nodes need. This node may be unable to read the configuration that names them.
 */
export async function programFacts(
  host: Host,
  settings: Settings,
  configDir: string,
  askedPaths: readonly string[],
): Promise<Record<'programs' | 'programUses', Record<string, string>>> {
  const paths = new Set(askedPaths.filter(path => path.startsWith('/')))
  const programUses: Record<string, string> = {}
  for (const group of settings.groups.filter(({ homes }) => homes.includes(settings.self)))
    for (const resource of group.resources) {
      const bound = resolve(resource, bindContext(resource, group, settings, configDir), filesHere)
      if (isProblem(bound) || bound.programs === undefined) continue
      const isRunning = (await bound.monitor(host)).status !== 'stopped'
      for (const { path, use } of await bound.programs(host)) {
        if (!isPrintable(path)) continue
        paths.add(path)
        if (isRunning) programUses[path] ??= `in group ${group.name}, ${use}`
      }
    }
  return { programs: await checksums(host, [...paths]), programUses }
}

/** The files of a service name these paths, so root reads only its own programs. */
const isProgramOfRoot = (path: string): boolean =>
  ((ownedOf(path)[0]?.mode ?? 0) & 0o100) !== 0 && writableByOthers(ownedOf(path), 'all').length === 0

/** Leaves out a file that exists but cannot be read. */
async function checksums(host: Host, paths: readonly string[]): Promise<Record<string, string>> {
  const sumsOf = async (some: readonly string[], user?: string): Promise<string> => {
    const request = { resource: 'facts', action: 'ready', file: 'sha256sum', timeoutMs: 10_000, user } as const
    return some.length === 0 ? '' : (await host.run({ ...request, args: ['--', ...some] })).output
  }
  const foreign = new Set(process.geteuid?.() === 0 ? paths.filter(path => !isProgramOfRoot(path)) : [])
  const own = paths.filter(path => !foreign.has(path))
  const output = `${await sumsOf(own)}\n${await sumsOf([...foreign], 'nobody')}`
  const sums = new Map([...output.matchAll(/^([0-9a-f]{64}) {2}(.+)$/gm)].map(([, sum, path]) => [path!, sum!]))
  return Object.fromEntries(
    paths.flatMap(path => {
      const sum = sums.get(path) ?? (host.exists(path) ? undefined : missingProgram)
      return sum === undefined ? [] : [[path, sum]]
    }),
  )
}
