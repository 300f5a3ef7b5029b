/** The settings of the services: compares them between the machines, copies them, and changes them as a recipe says. */
import { fileOfEachHost } from '../../common/serviceFiles.ts'
import { listed } from '../../common/words.ts'
import { failureOf } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import type { Ask } from './questions.ts'
import { shell } from './shell.ts'
import { printedLines, type Step, script, undoneBy, withArgs } from './steps.ts'

/** Each line has a fact, two blanks and a path: a checksum, the target of a link, a folder, or who may read a secret. */
const listing = `for path; do
  [ -e "$path" ] || [ -L "$path" ] || continue
  find "$path" -type f ! -name ${fileOfEachHost} -exec sha256sum {} + -o -type l -printf '%l  %p\\n'
  find "$path" -type d ! -path "$path" -printf 'folder  %p\\n' -o -type f ! -name ${fileOfEachHost} ! -perm -o=r -printf '%m %u %g  %p\\n'
done`

const pathIn = (line: string): string => line.slice(line.indexOf('  ') + 2)

const isBelow = (path: string) => (file: string) => `${file}/`.startsWith(`${path}/`)

const some = (files: readonly string[]): string =>
  listed(files.length > 5 ? [...files.slice(0, 4), `${files.length - 4} more`] : files)

export interface CopyWishes {
  /** The option `--copy-config`. */
  readonly given: string | undefined
  /** What is replaced stays under its name with this ending. */
  readonly ending: string
  readonly ask: Ask
  readonly warn: (text: string) => void
}

/** Returns the step that gives the other machine these settings, no step if they are equal or unwanted, or the problem. */
export async function copySettingsSteps(
  pair: Pair,
  paths: readonly string[],
  { given, ending, ask, warn }: CopyWishes,
): Promise<Step[] | string> {
  const [here, there] = pair
  const [own, theirs] = await Promise.all([
    printedLines(here.remote, listing, paths),
    printedLines(there.remote, listing, paths),
  ])
  if (typeof own === 'string') return own
  if (typeof theirs === 'string') return theirs
  const onlyIn = (lines: readonly string[], others: ReadonlySet<string>) => lines.filter(line => !others.has(line))
  const differing = [...new Set([...onlyIn(own, new Set(theirs)), ...onlyIn(theirs, new Set(own))].map(pathIn))]
  const copied = paths.filter(path => differing.some(isBelow(path)) && own.map(pathIn).some(isBelow(path)))
  if (copied.length === 0) return []
  const differ = `these settings of ${here.name} differ on ${there.name}, or are missing there: ${some(differing.sort())}`
  const answer = await ask({
    about: `After a take-over, the service runs with the settings of ${there.name}. But ${differ}`,
    text: `Copy ${listed(copied)} to ${there.name}`,
    option: '--copy-config yes',
    given,
    usual: 'yes',
    read: text => (/^(no|n|yes|y)$/i.test(text) ? { isWanted: /^y/i.test(text) } : 'write yes or no'),
  })
  if (typeof answer === 'string') return answer
  if (!answer.isWanted) {
    warn(differ)
    return []
  }
  for (const file of await filesWithOwnAddress(here, copied))
    warn(`${file} names an address of ${here.name}; see that the service can start with its copy on ${there.name}`)
  return [copyStep(pair, copied, ending)]
}

async function filesWithOwnAddress({ remote, interfaces }: Machine, paths: readonly string[]): Promise<string[]> {
  const addresses = interfaces.filter(({ device }) => device !== 'lo').flatMap(one => one.addresses)
  const input = addresses.map(({ address }) => `${address}\n`).join('')
  const files = await printedLines(remote, 'grep -rIlwFf - -- "$@" || :', paths, { input })
  return typeof files === 'string' ? [] : files
}

function copyStep([here, there]: Pair, paths: readonly string[], ending: string): Step {
  const pack = `archive=$(mktemp); trap 'rm "$archive"' EXIT; tar --acls -czPf "$archive" --exclude=${fileOfEachHost} -- "$@"; base64 "$archive"`
  let added: readonly string[] = []
  return {
    node: there.name,
    says: `copy ${listed(paths)} from ${here.name}; keep what is there, with the ending ${ending}`,
    async run() {
      const packed = await here.remote.run(['sh', '-ec', pack, 'sh', ...paths])
      if (packed.code !== 0) return failureOf(packed)
      const missing = await missingOn(there, paths)
      if (typeof missing === 'string') return missing
      added = missing
      return script(there.remote, shell('unpack-settings'), [ending, ...paths], { input: packed.stdout })
    },
    ...undoneBy(there.remote, () => withArgs(shell('put-settings-back'), [ending, ...paths, '--', ...added])),
  }
}

export const missingOn = ({ remote }: Machine, paths: readonly string[]): Promise<string[] | string> =>
  printedLines(remote, 'for path; do [ -e "$path" ] || [ -L "$path" ] || echo "$path"; done', paths)

/** A change of settings that exist. */
export interface Edit {
  /** Only files that exist are edited. */
  readonly files: readonly string[]
  readonly says: string
  /** A program for sed(1). */
  readonly sed: string
}

export const append = (files: readonly string[], lines: readonly string[]): Edit => ({
  files,
  says: `add ${lines.map(line => `"${line}"`).join(', ')} to`,
  sed: `$a\\\n${['# Added by tandem setup.', ...lines].join('\\\n')}`,
})

/** Returns the steps that make the edit on the machines, or the problem. The files are those that this host has. */
export async function editSteps(
  machines: readonly Machine[],
  here: Machine,
  edit: Edit,
  ending: string,
): Promise<Step[] | string> {
  const files = await printedLines(here.remote, 'for file; do [ ! -f "$file" ] || echo "$file"; done', edit.files)
  if (typeof files === 'string') return files
  // The copy of the settings may have kept a file under the plain ending.
  const own = `${ending}.unedited`
  const undo =
    'ending=$1; shift; for file; do if [ -e "$file$ending" ]; then cat "$file$ending" >"$file"; sync "$file"; rm "$file$ending"; fi; done'
  return (files.length === 0 ? [] : machines).map(({ remote, name }) => ({
    node: name,
    says: `${edit.says} ${listed(files)}`,
    run: () => script(remote, shell('edit-files'), [own, edit.sed, ...files]),
    ...undoneBy(remote, undo, [own, ...files]),
  }))
}
