/** The settings of the services: compares them between the machines, copies them, and changes them as a recipe says. */
import { listed } from '../../common/words.ts'
import { failureOf } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import type { Ask } from './questions.ts'
import type { Edit } from './recipes.ts'
import { printedLines, type Step, script, undoneBy } from './steps.ts'

/** Debian keeps a password of each database server in this file. */
const ofEachHost = 'debian.cnf'

/** One line for each file: its checksum, or the target of a link; two blanks; its path. */
const listing = `for path; do
  [ -e "$path" ] || [ -L "$path" ] || continue
  find "$path" -type f ! -name ${ofEachHost} -exec sha256sum {} + -o -type l -printf '%l  %p\\n'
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
  const files = await printedLines(remote, 'grep -rlwFf - -- "$@" || :', paths, { input })
  return typeof files === 'string' ? [] : files
}

const unpack = `ending=$1; shift
for path; do if [ -e "$path" ] || [ -L "$path" ]; then mv -T "$path" "$path$ending"; fi; done
base64 -d | tar -xzpPf -
for path; do [ ! -e "$path$ending/${ofEachHost}" ] || cp -p "$path$ending/${ofEachHost}" "$path/"; done
sync; systemctl daemon-reload`

const putBack = `ending=$1; shift
for path; do if [ -e "$path$ending" ] || [ -L "$path$ending" ]; then rm -rf "$path"; mv -T "$path$ending" "$path"; fi; done
systemctl daemon-reload`

function copyStep([here, there]: Pair, paths: readonly string[], ending: string): Step {
  const pack = `archive=$(mktemp); trap 'rm "$archive"' EXIT; tar -czPf "$archive" --exclude=${ofEachHost} -- "$@"; base64 "$archive"`
  return {
    node: there.name,
    says: `copy ${listed(paths)} from ${here.name}; keep what is there, with the ending ${ending}`,
    async run() {
      const packed = await here.remote.run(['sh', '-ec', pack, 'sh', ...paths])
      if (packed.code !== 0) return failureOf(packed)
      return script(there.remote, unpack, [ending, ...paths], { input: packed.stdout })
    },
    ...undoneBy(there.remote, putBack, [ending, ...paths]),
  }
}

/** Returns the steps that make the edit on the machines, or the problem. The files are those that this host has. */
export async function editSteps(
  machines: readonly Machine[],
  here: Machine,
  edit: Edit,
  ending: string,
): Promise<Step[] | string> {
  const files = await printedLines(here.remote, `for file in ${edit.files}; do [ ! -f "$file" ] || echo "$file"; done`)
  if (typeof files === 'string') return files
  // The former file gets its name only when it is whole. The new one replaces the file at once.
  const change = `ending=$1 program=$2; shift 2
for file; do
  [ -f "$file" ] || continue
  cp -p "$file" "$file$ending.new"; sync "$file$ending.new"; mv "$file$ending.new" "$file$ending"; sync "\${file%/*}"
  sed -i --follow-symlinks -e "$program" "$file"; sync "$file"
done`
  const undo =
    'ending=$1; shift; for file; do if [ -e "$file$ending" ]; then cat "$file$ending" >"$file"; sync "$file"; rm "$file$ending"; fi; done'
  return (files.length === 0 ? [] : machines).map(({ remote, name }) => ({
    node: name,
    says: `${edit.says} ${listed(files)}`,
    run: () => script(remote, change, [ending, edit.sed, ...files]),
    ...undoneBy(remote, undo, [ending, ...files]),
  }))
}
