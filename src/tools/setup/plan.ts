/** Turns the answers into the files and steps of `tandem setup`, after the last checks that change nothing. */
import { randomBytes } from 'node:crypto'
import { basename } from 'node:path'
import { usualFolders } from '../../common/folders.ts'
import { listed } from '../../common/words.ts'
import { packagesOf } from '../../config/fencePrograms.ts'
import type { Answers } from './answers.ts'
import { filesFor, mistakesIn } from './files.ts'
import { hostsSteps } from './hosts.ts'
import type { Machine } from './machine.ts'
import { heartbeatNetworks, type Network, type Pair } from './networks.ts'
import { choosePace, planLease, wantsExactLease } from './pace.ts'
import { type PrepareFlags, planInstall } from './prepare.ts'
import { whyNoHeartbeats } from './probes.ts'
import { programsFor } from './programs.ts'
import { handOverStep } from './services.ts'
import { checkStep, fenceTestStep, startStep, waitStep } from './start.ts'
import { type NewFile, type Problem, readTexts, type Step, writeStep } from './steps.ts'

export interface PlanFlags extends PrepareFlags {
  readonly interface: readonly string[]
}

export interface Plan {
  readonly files: readonly NewFile[]
  readonly steps: readonly Step[]
  /** Says which times the files have, and why. */
  readonly aboutTimes: string
}

/** Returns the plan, or the problem. `warn` is also called while the steps run. */
export async function makePlan(
  pair: Pair,
  answers: Answers,
  flags: PlanFlags,
  warn: (text: string) => void,
): Promise<Plan | string> {
  const [here] = pair
  const { address, services, fencing, group } = answers
  const links = await findLinks(pair, address.network, flags.interface, warn)
  if (typeof links === 'string') return links
  let whyNoLease: Problem
  let isPlanned = false
  const leaseFailed = (why: string): void => {
    if (whyNoLease === undefined && isPlanned) warn(choosePace(answers, why).says)
    whyNoLease ??= why
  }
  const key = randomBytes(32)
  // The times still change if a step installs nftables, and its trial then fails.
  const filesNow = (): NewFile[] => filesFor(pair, answers, links, key, choosePace(answers, whyNoLease).pace)
  const leases = await Promise.all(
    pair.map(machine => (wantsExactLease(answers) ? planLease(machine, flags.dryRun === true, leaseFailed) : [])),
  )
  isPlanned = true
  const files = filesNow()
  const mistakes = mistakesIn(files, here.name)
  if (mistakes !== undefined) return mistakes
  const installs = await Promise.all(
    pair.map(async (machine, at) => {
      const packages = [...services.packages[at]!, ...(await fencePackages(machine, fencing.devices))]
      return planInstall(here, machine, flags, programsFor(answers), packages)
    }),
  )
  const writes = await Promise.all(pair.map(machine => filesStep(machine, filesNow)))
  const problem = [...installs, ...writes].find(one => typeof one === 'string')
  if (problem !== undefined) return problem
  // The machine that may serve clients already is this one, so each change reaches it last.
  const onBoth = (steps: (machine: Machine, at: number) => Step | Step[]): Step[] => pair.map(steps).reverse().flat()
  const steps = [
    ...onBoth((_, at) => installs[at] as Step[]),
    ...onBoth((_, at) => (whyNoLease === undefined ? leases[at]! : [])),
    ...onBoth((_, at) => writes[at] as Step),
    ...onBoth((machine, at) => hostsSteps(machine, pair[1 - at]!.name, address.network[1 - at]!.address)),
    ...onBoth(machine => (services.units.length === 0 ? [] : handOverStep(machine, services.units))),
    ...onBoth(({ remote }) => checkStep(remote, warn)),
    // The undo must stop the other node first: otherwise that one would take over.
    ...pair.map(({ remote }) => startStep(remote)),
    ...onBoth(({ remote }) => (fencing.devices.length === 0 ? [] : fenceTestStep(remote))),
    waitStep(here.remote, group),
  ]
  return { files, steps, aboutTimes: choosePace(answers, whyNoLease).says }
}

/** A file that is replaced, such as a haresources without ha.cf, is kept beside the new one. */
export async function filesStep({ remote }: Machine, filesNow: () => readonly NewFile[]): Promise<Step | string> {
  const files = filesNow()
  const texts = await readTexts(
    remote,
    files.map(({ path }) => path),
  )
  if (typeof texts === 'string') return texts
  const kept = files.flatMap(({ path, text }, at): NewFile[] =>
    texts[at] === undefined || texts[at] === text ? [] : [{ path: `${path}.old`, text: texts[at], mode: '600' }],
  )
  const names = (some: readonly NewFile[]): string => listed(some.map(({ path }) => basename(path)))
  const keeps = kept.length === 0 ? '' : `; keep what is there as ${names(kept)}`
  return writeStep(remote, `write ${names(files)} in ${usualFolders.configDir}${keeps}`, () => [...kept, ...filesNow()])
}

/** The networks that pass heartbeats. Another network than that of the clients is left out if it fails, unless it was named. */
async function findLinks(
  pair: Pair,
  clients: Network,
  devices: readonly string[],
  warn: (text: string) => void,
): Promise<Network[] | string> {
  const networks = heartbeatNetworks(pair, clients, devices)
  if (typeof networks === 'string') return `--interface: ${networks}`
  const problems = await Promise.all(networks.map(network => whyNoHeartbeats(pair, network)))
  const problem = devices.length > 0 ? problems.find(Boolean) : problems[0]
  if (problem !== undefined) return problem
  for (const [at, why] of problems.entries())
    if (why !== undefined) warn(`${networks[at]![0].device} is not used for heartbeats: ${why.split('\n')[0]}`)
  return networks.filter((_, at) => problems[at] === undefined)
}

/**
 * The packages with the fence programs that the machine lacks. Debian 13 has a package for each program, Debian 12 one for all.
 * dnf finds the package by the path of the program.
 */
async function fencePackages({ remote, installer }: Machine, devices: readonly string[]): Promise<string[]> {
  const packages = new Set<string>()
  for (const program of new Set(devices.flatMap(device => device.match(/(?<=^|\+ )fence_\w+/g) ?? []))) {
    if ((await remote.run(['test', '-x', `/usr/sbin/${program}`])).code === 0) continue
    if (installer === 'dnf') {
      packages.add(`/usr/sbin/${program}`)
      continue
    }
    const own = program.replace('fence_', 'fence-agents-').replaceAll('_', '-')
    const hasOwn = (await remote.run(['apt-cache', 'show', own])).stdout !== ''
    for (const name of packagesOf(program)) packages.add(name === 'fence-agents' && hasOwn ? own : name)
  }
  return [...packages]
}
