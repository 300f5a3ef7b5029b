/** Starts the programs of Tandem as an installation does: through their launchers, and with the priority of their units. */
import { copyFileSync, cpSync, existsSync, mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Copies the launchers and the bundles to the new folder `home`, and returns its `dist`. Hosts run the programs as other users too,
 * and some tests put files beside them.
 */
export function copyPrograms(home: string): string {
  if (!existsSync('dist/tandemd.cjs')) throw new Error('the programs are not built; type: npm run build')
  const dist = join(home, 'dist')
  mkdirSync(dist, { recursive: true })
  for (const name of readdirSync('dist')) if (name.endsWith('.cjs')) copyFileSync(join('dist', name), join(dist, name))
  cpSync('bin', join(home, 'bin'), { recursive: true, verbatimSymlinks: true })
  return dist
}

/** The launcher that belongs to these bundles, which may be those of a release. */
export const launcher = ({ dist }: { readonly dist: string }, name: string): string => join(dist, '..', 'bin', name)

/**
 * Put this before a command to give it `Nice=-10`, if that is allowed. Linux shares the processors among sessions first, and a nice
 * value counts only within one. So the command gets a session with that weight, which stands for tandem.slice.
 */
export const asUnit: readonly string[] = [
  'setsid',
  'sh',
  '-c',
  '{ echo -10 >/proc/self/autogroup; renice -n -10 -p $$; } >/dev/null 2>&1; exec "$@"',
  'sh',
]
