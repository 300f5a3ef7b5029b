/** The settings of the services: compares them between the machines, copies them, and changes them as a recipe says. */
import { allInOrder, Failure, failure, reworded } from '../../common/failure.ts'
import { fileOfEachHost } from '../../common/serviceFiles.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { failureOf } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { type Ask, matching } from './questions.ts'
import { shell, withTrust } from './shell.ts'
import { isTrue, patient, printedLines, type Step, script, undoneBy, valuesOf, withArgs } from './steps.ts'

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
}

/** Returns the step that gives the other machine these settings, or none if they are equal or unwanted. */
export async function copySettingsSteps(pair: Pair, paths: readonly string[], wishes: CopyWishes): Promise<Step[]> {
  const { given, ask, warn } = wishes
  const [here, there] = pair
  const list = ({ remote }: Machine) =>
    printedLines(remote, shell('list-settings'), [fileOfEachHost, ...paths], patient)
  // A small RHEL gets tar only with the package of Tandem. Until then, all counts as different.
  const hasTar = await isTrue(there.remote, 'command -v tar')
  const [own, theirs] = await allInOrder([list(here), hasTar ? list(there) : Promise.resolve<string[]>([])])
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
    read: matching(/^(no|n|yes|y)$/i, 'write yes or no'),
  })
  if (/^n/i.test(answer)) {
    warn(differ)
    return []
  }
  for (const file of await filesWithOwnAddress(here, copied))
    warn(`${file} names an address of ${here.name}; see that the service can start with its copy on ${there.name}`)
  return [copyStep(pair, copied, wishes)]
}

async function filesWithOwnAddress({ remote, interfaces }: Machine, paths: readonly string[]): Promise<string[]> {
  const addresses = interfaces.filter(({ device }) => device !== 'lo').flatMap(one => one.addresses)
  const input = addresses.map(({ address }) => `${address}\n`).join('')
  const files = await printedLines(remote, shell('search-settings'), [fileOfEachHost, ...paths], { ...patient, input })
  return files.map(pathIn)
}

function copyStep(
  [here, there]: Pair,
  paths: readonly string[],
  { ending, accounts, reported, warn }: CopyWishes,
): Step {
  let added: readonly string[] = []
  return {
    node: there.name,
    says: `copy ${listed(paths)} from ${here.name}; keep what is there, with the ending ${ending}`,
    async run() {
      const packed = await here.remote.run(
        ['sh', '-ec', shell('pack-settings'), 'sh', fileOfEachHost, ...paths],
        patient,
      )
      if (packed.code !== 0) throw new Failure(clean(failureOf(packed)))
      added = await missingOn(there, paths)
      const args = [ending, accounts.join(' '), ...paths.flatMap(path => [path, reported.get(path) ?? 'all'])]
      const lines = await printedLines(there.remote, shell('unpack-settings'), args, {
        ...patient,
        input: packed.stdout,
      })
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
  const args = [`${ending}.unedited`, edit.sed, edit.reported?.user ?? '', edit.reported?.usual ?? '', ...files]
  return (files.length === 0 ? [] : machines).map(({ remote, name }) => ({
    node: name,
    says: `${edit.says} ${listed(files)}`,
    run: () => script(remote, shell('edit-files'), ['edit', ...args]),
    ...undoneBy(remote, shell('edit-files'), ['undo', ...args]),
  }))
}
