/** What all calls of rsync share: the options, the list of changed paths, and the check that a copy can be used. */
import { writeFile } from 'node:fs/promises'
import { explain, type Ran } from '../../system/ran.ts'
import { type Changes, isBelow, type Mark, type Paths } from './changes.ts'
import type { Kept } from './folder.ts'

/** What a copy preserves: links, hard links, owners by name, modes, ACLs and times. No sockets or pipes. */
export const rsyncOptions = ['-rlHogpAt', '--delete', '--modify-window=-1']

/** Enough for the largest folder at 6 MB/s. */
export const copyLimitMs = 900_000

/** Exit code 24 of rsync: a file was removed during the copy. That is normal while a service runs, and the next copy follows. */
export const isCopied = ({ ok, end }: Ran): boolean => ok || (end.by === 'exit' && end.code === 24)

/** rsync copies the attributes of each folder on the way to a path, also to a missing one. To name the folder would copy its files. */
const nothing = '.keep-nothing'

/** Copies to several nodes run at the same time, so each list has a number. */
let lists = 0

/**
 * Runs `work` with the options that copy only these paths. Each such file is written anew, so it changes no file that was linked to it.
 * Without paths, the options compare the content of all files: sizes and times prove nothing after a power loss.
 */
export async function withPaths<T>(
  { host, id }: Kept,
  paths: Paths | undefined,
  work: (options: readonly string[]) => Promise<T>,
): Promise<T> {
  if (paths === undefined) return work(['--checksum'])
  const name = `keep-${id}-${++lists}.list`
  const lines = [...new Set(paths).add('')]
    .filter(path => !isBelow(paths, path))
    .map(path => `./${path}${isAttributes(path) ? nothing : ''}\0`)
  try {
    const file = host.sinceBoot.path(name)
    const isWritten = await writeFile(file, lines.join(''), { encoding: 'latin1', mode: 0o600 }).then(
      () => true,
      () => false,
    )
    return await work(
      isWritten ? [`--files-from=${file}`, '--from0', '--delete-missing-args', '--ignore-times'] : ['--checksum'],
    )
  } finally {
    host.sinceBoot.remove(name)
  }
}

/** The path stands only for the owner, mode and times of a folder. */
export const isAttributes = (path: string): boolean => path === '' || path.endsWith('/')

/**
 * Why a copy of these paths, or of the whole folder, must not be used. It was read between the mark and the last look. A copy of the
 * changes since that mark repairs it.
 */
export function whySpoiled({ path }: Kept, changes: Changes, mark: Mark, paths: Paths | undefined): string | undefined {
  const meanwhile = changes.since(mark, 'folder')
  // rsync follows a link on the way to a path of its list. So an account could make root copy a file from outside of the folder.
  const isMisled =
    paths !== undefined && (meanwhile === undefined || paths.values().some(one => isBelow(meanwhile, one)))
  return changes.whyTorn(mark) ?? (isMisled ? `folders in ${path} are replaced during each copy` : undefined)
}

/**
 * Copies on this host, and returns what rsync has printed.
 * @param purpose calls with the same purpose must not run at the same time.
 */
export async function rsyncHere(
  { host, resource }: Kept,
  purpose: 'save' | 'incoming',
  options: readonly string[],
  from: string,
  to: string,
): Promise<string> {
  const ran = await host.run({
    resource: `${resource} ${purpose}`,
    action: 'rsync',
    file: 'rsync',
    args: [...rsyncOptions, '--numeric-ids', '--whole-file', ...options, `${from}/`, `${to}/`],
    timeoutMs: copyLimitMs,
  })
  if (!isCopied(ran)) throw new Error(explain({ ...ran, command: `rsync from ${from}` }))
  return ran.output
}
