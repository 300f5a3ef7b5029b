/**
 * The programs and broker modules that a core needs, and whether this host has them. `nagios -v` checks neither. Without a check
 * program the core runs, but the checks of that program fail. Without a broker module it ends at once.
 */

import { printable } from '../../common/untrustedText.ts'
import type { BindContext } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { runPerl } from '../base/perl.ts'
import { cannot, type Hindrance, type NeededProgram } from '../base/results.ts'
import includes from './includes.pl' with { type: 'text' }
import listProgram from './programs.pl' with { type: 'text' }

/**
 * The files that the core with this main configuration file needs. None if the file cannot be read here, and only the modules if
 * objects.cache cannot.
 * @param movingFolders files in these folders are left out, because they move with the group
 */
export async function neededPrograms(
  host: Host,
  { resource, movingFolders = [] }: Pick<BindContext, 'resource' | 'movingFolders'>,
  config: string,
  which: 'all' | 'modules' = 'all',
): Promise<readonly NeededProgram[]> {
  const args = [config, which === 'modules' ? '1' : '']
  const { output } = await runPerl(host, { resource, action: 'monitor' }, listProgram + includes, args)
  return output.split('\n').flatMap(line => {
    const [kind, path = '', realPath = '', state, ...counts] = line.split('\t')
    if (state !== 'present' && state !== 'missing' && state !== 'not-executable') return []
    if (movingFolders.some(folder => `${realPath}/`.startsWith(folder.replace(/\/*$/, '/')))) return []
    const isModule = kind === 'module'
    const use = isModule ? `${counts[0] ?? config} loads it as a broker module` : usedBy(counts.map(Number))
    return [{ path: printable(path), state, use: printable(use), preventsStart: isModule }]
  })
}

/** For example `14 services and 1 host use it`. */
function usedBy(counts: readonly number[]): string {
  const users = ['service', 'host', 'contact'].flatMap((kind, i) =>
    counts[i] ? [`${counts[i]} ${kind}${counts[i] === 1 ? '' : 's'}`] : [],
  )
  return `${users.join(', ').replace(/, (?!.*,)/, ' and ')} ${counts.reduce((sum, count) => sum + count, 0) === 1 ? 'uses' : 'use'} it`
}

/** If a whole package of plugins is missing, only this many programs get a line of their own. */
const mostLines = 5

/** A missing module is an error. A missing program is a warning: a core with some failing checks is better than no core. */
export function lackingPrograms(needed: readonly NeededProgram[]): readonly Hindrance[] {
  const lacking = needed.filter(({ state }) => state !== 'present')
  const programs = lacking.filter(({ preventsStart }) => !preventsStart)
  const others = programs.slice(mostLines).map(({ path }) => path.replace(/.*\//, ''))
  const warnings = [
    ...programs.slice(0, mostLines).map(sentence),
    ...(others.length > 0 ? [`more programs are missing or not executable: ${others.join(', ')}`] : []),
  ]
  return [
    ...lacking.filter(({ preventsStart }) => preventsStart).map(module => cannot(sentence(module))),
    ...warnings.map(text => ({ level: 'warning', text, startsAnyway: true }) as const),
  ]
}

const sentence = ({ path, state, use }: NeededProgram): string =>
  state === 'missing'
    ? `${path} is not installed; ${use}; install it on this node`
    : `${path} is not executable; ${use}; correct its mode with chmod`
