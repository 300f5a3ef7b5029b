/** Prepares a new machine for a cluster: checks that it fits, and plans the installation of Tandem. */
import type { Command } from 'commander'
import { installSteps, type Origin, type Wanted } from './install.ts'
import { type Machine, whyNotFree, whyUnlike } from './machine.ts'
import { findPackage } from './ownPackage.ts'
import { installedAlone, missingPackages, type Program } from './programs.ts'
import type { Step } from './steps.ts'

export interface PrepareFlags {
  readonly package?: string | undefined
  readonly allowOtherRelease?: boolean | undefined
  readonly dryRun?: boolean | undefined
}

export const addPrepareOptions = (command: Command): Command =>
  command
    .option('--package <file>', 'the .deb or .rpm of Tandem; default: the one that is installed on this host')
    .option('--allow-other-release', 'accept a machine that runs another distribution or release', false)

/** Why `there` cannot join the cluster of `here`; undefined if it can. `inspect` gives both. */
export const whyUnfit = (here: Machine, there: Machine, flags: PrepareFlags): string | undefined =>
  whyUnlike(here, there, flags.allowOtherRelease === true) ?? whyNotFree(there)

/**
 * Returns the steps that give `machine` the Tandem of `here`, the `programs` and the `others` packages. Nothing is
 * installed until `runOrUndo` runs the steps.
 */
export async function planInstall(
  here: Machine,
  machine: Machine,
  flags: PrepareFlags,
  programs: readonly Program[],
  others: readonly string[] = [],
  isExact = false,
  origin?: Origin,
): Promise<Step[]> {
  const isInstalled = flags.package === undefined && here.version !== '' && machine.version === here.version
  const own = isInstalled ? undefined : await findPackage(flags.package, here, machine)
  const wanted = { own: own?.version === machine.version ? undefined : own, others, isExact, origin }
  return planPackages(machine, wanted, programs, flags.dryRun === true)
}

/** Returns the steps that give the machine what is wanted, and the `programs`. */
export async function planPackages(
  machine: Machine,
  { others, isExact = false, ...how }: Wanted,
  programs: readonly Program[],
  isDryRun: boolean,
): Promise<Step[]> {
  const names = [...others, ...(await missingPackages(machine, programs))]
  const alone: string[] =
    isExact || machine.installer !== 'apt' ? [] : names.filter(name => installedAlone.includes(name))
  const rest = names.filter(name => !alone.includes(name))
  const plan = (wanted: Wanted) => installSteps(machine, wanted, isDryRun)
  return [
    ...(await plan({ ...how, others: rest, isExact })),
    ...(await plan({ own: undefined, others: alone, isExact: true })),
  ]
}
