/** The settings of the services: compares them between the machines, copies them, and changes them as a recipe says. */
import { allInOrder, attempt, Failure, failure, reworded } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { alikeName, fileOfEachHost, isLeftOver, ofEachServer } from '../../common/serviceFiles.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { failureOf } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { type Ask, matching } from './questions.ts'
import { shell, withTrust } from './shell.ts'
import { endless, isTrue, patient, printedLines, type Step, script, undoneBy, valuesOf, withArgs } from './steps.ts'

const pathIn = (line: string): string => line.slice(line.indexOf('  ') + 2)

const isBelow = (path: string) => (file: string) => `${file}/`.startsWith(`${path}/`)

const some = (files: readonly string[]): string =>
  listed(files.length > 5 ? [...files.slice(0, 4), `${files.length - 4} more`] : files)

/**
 * What root may do on the other machine with a path that a service has reported. `own`: only what one of its accounts could do there.
 * `add`: it may also make the path where that is missing, because on this host only root can have made it.
 */
export type Right = 'own' | 'add'

export interface CopyWishes {
  /** The option `--copy-config`. */
  readonly given: string | undefined
  /** What is replaced stays under its name with this ending. */
  readonly ending: string
  readonly accounts: readonly string[]
  /** The paths that an account may have chosen; root has named all others. */
  readonly reported: ReadonlyMap<string, Right>
  readonly ask: Ask
  readonly warn: (text: string) => void
  /** Paths in the copied folders that each machine has for itself. */
  readonly leftOut?: readonly string[]
  /** Each machine has a database server of its own. */
  readonly replicates?: boolean
  /** Files that an earlier step will write. */
  readonly changing?: readonly string[]
  /** See `Surveyed`. */
  readonly update?: 'careful' | 'overwrite' | undefined
}

export interface CopyPlan {
  /** None if the settings are equal or unwanted. */
  readonly steps: readonly Step[]
  /** Those of the paths that are copied, and the files in them that differ. */
  readonly copied: readonly string[]
  readonly differing: readonly string[]
  /** Files that were changed only on the other machine. The paths that contain them are not copied. */
  readonly held: readonly string[]
}

/** Its time is the last one at which this node was known to be like the others. */
export const alikePath = `${usualFolders.stateDir}/${alikeName}`

export const changedSinceAlike = ({ remote }: Machine, paths: readonly string[]): Promise<string[]> =>
  printedLines(remote, shell('changed-since-alike'), [alikePath, ...paths], endless)

/** Plans to give the other machine these files and folders. */
export async function planCopy(pair: Pair, paths: readonly string[], wishes: CopyWishes): Promise<CopyPlan> {
  const { given, ask, warn, changing = [], update } = wishes
  const [here, there] = pair
  if (paths.length === 0) return { steps: [], copied: [], differing: [], held: [] }
  const named = [fileOfEachHost, ...(wishes.leftOut ?? [])]
  const list = ({ remote }: Machine) =>
    printedLines(remote, shell('list-settings'), [named.join('\n'), ...paths], endless)
  // A small RHEL gets tar only with the package of Tandem. Until then, all counts as different.
  const hasTar = await isTrue(there.remote, 'command -v tar')
  const [own, theirs] = await allInOrder([list(here), hasTar ? list(there) : Promise.resolve<string[]>([])])
  const lines = [...new Set(own).symmetricDifference(new Set(theirs))]
  // Two servers of a database must differ in these files.
  const ofServer = lines
    .filter(line => line.startsWith('own ') || (wishes.replicates && ofEachServer.test(line)))
    .map(pathIn)
  const isOnBoth = (path: string): boolean => [own, theirs].every(all => all.some(line => pathIn(line) === path))
  const ofEach = update ? [...new Set(ofServer)].filter(isOnBoth) : []
  for (const path of ofEach.filter(one => !ofEachServer.test(one)))
    warn(
      `${path} is not copied, because it has values that each server needs for itself. Make other changes of it on both nodes`,
    )
  const changed = [...new Set([...lines.map(pathIn), ...changing])].filter(
    path => !isLeftOver(path) && !ofEach.includes(path),
  )
  const present = [...new Set([...own.map(pathIn), ...changing])]
  const unequal = paths.filter(path => changed.some(isBelow(path)) && present.some(isBelow(path)))
  const newer = new Set(update === 'careful' && unequal.length > 0 ? await changedSinceAlike(there, unequal) : [])
  const onlyThere = paths.filter(path => update && changed.some(isBelow(path)) && !unequal.includes(path))
  const held = [...changed.filter(path => newer.has(path)), ...(update === 'careful' ? onlyThere : [])].sort()
  const aside = update === 'overwrite' && onlyThere.length > 0 ? [asideStep(there, onlyThere, wishes.ending)] : []
  const copied = unequal.filter(path => !held.some(isBelow(path)))
  const differing = changed.filter(file => copied.some(path => isBelow(path)(file))).sort()
  if (copied.length === 0) return { steps: aside, copied, differing, held }
  const differ = `these settings of ${here.name} differ on ${there.name}, or are missing there: ${some(differing)}`
  const answer = await ask({
    about: `After a take-over, the service runs with the settings of ${there.name}. But ${differ}`,
    text: `Copy ${some(copied)} to ${there.name}`,
    option: '--copy-config yes',
    given,
    usual: 'yes',
    read: matching(/^(no|n|yes|y)$/i, 'write yes or no'),
  })
  if (/^n/i.test(answer)) {
    warn(differ)
    return { steps: [], copied: [], differing: [], held }
  }
  const leftOut = [...named, ...ofEach].join('\n')
  const settings = copied.filter(path => path.startsWith('/etc/'))
  for (const file of (await filesWithOwnAddress(here, settings, leftOut)).filter(file => differing.includes(file)))
    warn(`${file} names an address of ${here.name}; see that the service can start with its copy on ${there.name}`)
  return { steps: [copyStep(pair, copied, leftOut, wishes), ...aside], copied, differing, held }
}

const asideStep = ({ remote, name }: Machine, paths: readonly string[], ending: string): Step => ({
  node: name,
  says: `give ${listed(paths)} the ending ${ending}, because only this node has that`,
  run: () =>
    script(remote, withTrust(`end=$1; shift; for path; do rename "$path" '' "$end"; done; systemctl daemon-reload`), [
      ending,
      ...paths,
    ]),
})

async function filesWithOwnAddress(
  { remote, interfaces }: Machine,
  paths: readonly string[],
  leftOut: string,
): Promise<string[]> {
  const addresses = interfaces.filter(({ device }) => device !== 'lo').flatMap(one => one.addresses)
  const input = addresses.map(({ address }) => `${address}\n`).join('')
  const files = await printedLines(remote, shell('search-settings'), [leftOut, ...paths], { ...patient, input })
  return files.map(pathIn)
}

function copyStep(
  [here, there]: Pair,
  paths: readonly string[],
  leftOut: string,
  { ending, accounts, reported, warn }: CopyWishes,
): Step {
  let added: readonly string[] = []
  return {
    node: there.name,
    says: `copy ${listed(paths)} from ${here.name}; keep what is there, with the ending ${ending}`,
    async run() {
      added = await missingOn(there, paths)
      const args = [ending, accounts.join(' '), leftOut, ...paths.flatMap(path => [path, reported.get(path) ?? 'all'])]
      const packing = here.remote.stream!(['sh', '-ec', shell('pack-settings'), 'sh', leftOut, ...paths])
      packing.stdin.end()
      const lines = await attempt(
        printedLines(there.remote, shell('unpack-settings'), args, { ...endless, input: packing.stdout }),
      )
      if (lines instanceof Failure) packing.stop()
      const { code, stderr } = await packing.ended
      const isCause = code !== 0 && stderr !== '' && !stderr.includes('Broken pipe')
      if (isCause) throw new Failure(clean(failureOf({ code, stderr, stdout: '' })))
      if (lines instanceof Failure) throw lines
      const made = [...new Set(valuesOf(lines, 'made'))]
      if (made.length > 0)
        warn(
          `${there.name} has lacked ${listed(made)}, to whom copied files belong; it has that account or group now, without a login`,
        )
      for (const path of valuesOf(lines, 'kept'))
        warn(
          `${path} is not copied to ${there.name}: only the service names it, and its account (${listed(accounts)}) could not replace it there. If the service needs it, copy it yourself`,
        )
    },
    ...undoneBy(there.remote, () => withArgs(shell('put-settings-back'), [ending, ...paths, '--', ...added])),
  }
}

/** A server that reads its settings for an answer would wait for ever on a pipe. */
export async function checkNoPipes({ remote, name }: Machine, paths: readonly string[]): Promise<void> {
  const pipes = await printedLines(remote, shell('pipes-in'), paths, patient)
  if (pipes.length > 0)
    throw failure`the settings of the service on ${name} have a pipe in the place of a file: ${listed(pipes)}\nRemove that, or put the file back.`
}

export const missingOn = ({ remote }: Machine, paths: readonly string[]): Promise<string[]> =>
  printedLines(remote, 'for path; do [ -e "$path" ] || [ -L "$path" ] || printf "%s\\n" "$path"; done', paths)

/** A change of settings that exist. */
export interface Edit {
  /** Only files that exist are edited. */
  readonly files: readonly string[]
  readonly says: string
  /** A program for sed(1). */
  readonly sed: string
  /** If the service has named the files: its account, and the folder of its usual settings. */
  readonly reported?: { readonly user: string; readonly usual: string }
}

export const append = (files: readonly string[], lines: readonly string[]): Edit => ({
  files,
  says: `add ${lines.map(line => `"${line}"`).join(', ')} to`,
  sed: `$a\\\n${['# Added by tandem setup.', ...lines].join('\\\n')}`,
})

/** Returns the steps that make the edit on the machines. The files are those that this host has. */
export async function editSteps(
  machines: readonly Machine[],
  here: Machine,
  edit: Edit,
  ending: string,
): Promise<Step[]> {
  const files = await printedLines(
    here.remote,
    'for file; do [ ! -f "$file" ] || printf "%s\\n" "$file"; done',
    edit.files,
  )
  if (!edit.reported)
    await script(here.remote, withTrust('for file; do (reach_file "$file"); done'), files).catch(
      reworded(why => `cannot edit ${listed(files)} on ${here.name}: ${why}`),
    )
  // The copy of the settings may have kept a file under the plain ending.
  const args = [
    ending.replace(/~?$/, '.unedited$&'),
    edit.sed,
    edit.reported?.user ?? '',
    edit.reported?.usual ?? '',
    ...files,
  ]
  return (files.length === 0 ? [] : machines).map(({ remote, name }) => ({
    node: name,
    says: `${edit.says} ${listed(files)}`,
    run: () => script(remote, shell('edit-files'), ['edit', ...args]),
    ...undoneBy(remote, shell('edit-files'), ['undo', ...args]),
  }))
}
