/** What this host has besides the application, and the other machine lacks. It stays here, unless `--with` names it. */
import { allInOrder } from '../../common/failure.ts'
import { isLeftOver, isOfHost } from '../../common/serviceFiles.ts'
import { accountsOn, isPerson } from './accounts.ts'
import type { Application } from './application.ts'
import { isWithin, outermost } from './folders.ts'
import type { Pair } from './networks.ts'
import { installationOn } from './packageGraph.ts'
import { shell } from './shell.ts'
import { patient, printedLines, valuesOf } from './steps.ts'

/** Packages that suit the hardware, the boot or the provider of one host. */
const packagesOfHost = /^(linux-|kernel|grub|shim|firmware-|tandem|cloud-|.*-(microcode|guest-agent)$|open-vm-tools)/

export type OnlyHere = Readonly<Record<'packages' | 'files' | 'jobs' | 'accounts', readonly string[]>>

/** @param covered the paths that the other machine gets in some way. */
export async function findOnlyHere(
  pair: Pair,
  application: Application,
  covered: readonly string[],
): Promise<OnlyHere> {
  const [, there] = pair
  const { installation, packages, accounts } = application
  if (installation.packages.size === 0) return { packages: [], files: [], jobs: [], accounts: [] }
  const [own = [], theirs = []] = await allInOrder(
    pair.map(({ remote }) => printedLines(remote, shell('list-host'), [], patient)),
  )
  const [ownAccounts = [], theirAccounts = []] = await allInOrder(pair.map(accountsOn))
  const has = (await installationOn(there)).packages
  const onlyHere = new Set(own).difference(new Set(theirs))
  const changed = valuesOf([...onlyHere], 'file').flatMap(line =>
    line.startsWith('0 ') ? [] : line.replace(/^\S+ /, ''),
  )
  const isMadeByPackage = (path: string): boolean =>
    /^\/etc\/(inputrc|locale\.\w+)$/.test(path) || application.versions.has(/^\/etc\/([^/]+)/.exec(path)?.[1] ?? '')
  const paths = [...changed, ...['other', 'table'].flatMap(key => valuesOf([...onlyHere], key))].filter(
    path =>
      !isLeftOver(path) &&
      !isMadeByPackage(path) &&
      (!isOfHost(path) || isJob(path)) &&
      !covered.some(one => isWithin(path, one) || isWithin(one, path)),
  )
  const folderOf = (path: string): string =>
    /^\/etc\/(?!default|ssl|systemd|(logrotate|apparmor)\.d)[^/]+/.exec(path)?.[0] ?? path
  return {
    packages: installation.manual.filter(
      name =>
        !has.has(name) && !packages.includes(name) && !application.versions.has(name) && !packagesOfHost.test(name),
    ),
    files: outermost(paths.filter(path => !isJob(path)).map(folderOf)).sort(),
    jobs: paths.filter(isJob),
    accounts: ownAccounts
      .filter(one => isPerson(one) && ![...accounts, ...theirAccounts].some(({ name }) => name === one.name))
      .map(({ name }) => name),
  }
}

const isJob = (path: string): boolean => /^\/(etc\/cron|var\/spool\/cron\/|etc\/systemd\/system\/[^/]+$)/.test(path)

/** A paragraph for the plan; undefined if nothing stays. @param most how many names of each kind it has. */
export function sayOnlyHere(found: OnlyHere, here: string, most: number): string | undefined {
  const titles = {
    packages: 'the packages',
    files: 'the files',
    jobs: 'the units and jobs in',
    accounts: 'the accounts',
  }
  const parts = (Object.keys(titles) as (keyof OnlyHere)[]).flatMap(kind => {
    const names = found[kind]
    const shown = names.length > most + 1 ? [...names.slice(0, most), `${names.length - most} more`] : names
    return names.length === 0 ? [] : `${titles[kind]} ${shown.join(', ')}`
  })
  if (parts.length === 0) return undefined
  return `These stay only on ${here}: ${parts.join('; ')}. If the service needs a package, file or folder of these, add: --with NAME`
}
