/** Turns the answers into the files and steps of `tandem setup`, after the last checks that change nothing. */

import { randomBytes } from 'node:crypto'
import { allInOrder, failIf } from '../../common/failure.ts'
import { comparedIn, settingsOf } from '../../common/serviceFiles.ts'
import { listed } from '../../common/words.ts'
import { packagesOf } from '../../config/fencePrograms.ts'
import type { SetupAnswers } from './answers.ts'
import { planPins } from './boards.ts'
import { databaseResource } from './database.ts'
import { type DataPlan, type DataTools, planData } from './dataPlan.ts'
import { filesFor, mistakesIn } from './files.ts'
import { hostsSteps } from './hosts.ts'
import { aboutKey, keptIn, keysStep, makeRoomStep } from './keptFolders.ts'
import type { Machine } from './machine.ts'
import { surveyPaths } from './needs.ts'
import { heartbeatNetworks, type Network, type Pair } from './networks.ts'
import { findOnlyHere, type OnlyHere } from './onlyHere.ts'
import { choosePace, type Known, planLease, wantsExactLease } from './pace.ts'
import { gapBetween } from './pingNode.ts'
import type { PlacedAnswers } from './placeFolders.ts'
import { type PrepareFlags, planInstall } from './prepare.ts'
import { whyNoHeartbeats } from './probes.ts'
import { programsOn } from './programs.ts'
import { recipesOf } from './recipes.ts'
import type { Outline } from './record.ts'
import { newEnding, planSecondNode, type SecondNode } from './secondNode.ts'
import { checkNoPipes } from './serviceSettings.ts'
import { handOverStep, isService } from './services.ts'
import { checkStep, fenceTestStep, startStep, waitStep } from './start.ts'
import { filesStep, type NewFile, resultIfReached, type Step, type WhyNot } from './steps.ts'
import { filesForWitness, findWitnessLink, witnessSteps } from './witness.ts'

export interface PlanFlags extends PrepareFlags {
  readonly interface: readonly string[]
}

export interface Plan {
  readonly files: readonly NewFile[]
  /** While the services of this host run. */
  readonly before: readonly Step[]
  /** From their stop on. A failure of these still undoes all steps. With data, more follow that cannot be undone. */
  readonly stopped: readonly Step[]
  /** Those of the boards that will be pinned, as lines. */
  readonly certificates: string
  /** Says which times the files have, and why. */
  readonly aboutTimes: string
  /** Paragraphs for the end of the plan. */
  readonly about: readonly string[]
  /** Paragraphs on the folders that follow the group. */
  readonly aboutFolders: readonly string[]
  readonly second: SecondNode
  readonly onlyHere: OnlyHere
  readonly outline: Outline
  /** See `SetupRecord`. */
  readonly mayUndo: string | undefined
}

export interface PlanTools extends DataTools {
  readonly witness?: Machine | undefined
}

/** The warning of `tandem check` that nothing protects the data, as with a watchdog that does not count. */
const unprotected = ['HA163']

/** `warn` is also called while the steps run. */
export async function makePlan(pair: Pair, answers: PlacedAnswers, flags: PlanFlags, tools: PlanTools): Promise<Plan> {
  const [here, there] = pair
  const { witness, warn } = tools
  const { address, services, fencing, group } = answers
  const found = await findLinks(pair, address.network, flags.interface, warn)
  const link = witness && (await findWitnessLink(pair, found[0]!, witness))
  const links = link ? found.with(0, [found[0]![0], { ...found[0]![1], device: link.device }]) : found
  const data = answers.data && (await planData(pair, answers, answers.data, links, tools))
  const second = data?.second ?? (await planWithoutData(pair, answers, tools))
  const { kept } = answers
  const compared = data ? [] : [...answers.compared, ...second.compared]
  const toWitness = link ? pair.map(machine => [machine, link.address] as const) : []
  const hostGapMs = await gapBetween([[here, links[0]![1].address], ...toWitness])
  const pace = await planPace(pair, { ...answers, nodes: pair, hostGapMs }, flags, warn)
  const storage = data && { ...data.storage, protection: { ...answers.data, witness: link } }
  const key = randomBytes(32)
  const filesNow = (): NewFile[] => filesFor(pair, answers, links, key, pace.now().pace, storage, compared)
  // With data, the protection may rest on the file of DRBD, which a later step writes.
  failIf(mistakesIn(filesNow(), here.name, data ? [] : unprotected))
  const usual = await usualSteps(pair, answers, flags, second, data)
  const writes = await allInOrder(pair.map(machine => filesStep(machine, filesNow)))
  const hosts = pair.map((machine, at) => hostsSteps(machine, pair[1 - at]!.name, address.network[1 - at]!.address))
  const write = [...writes.toReversed(), ...hosts.toReversed().flat()]
  const forWitness = (): NewFile[] => filesForWitness(pair, answers, links[0]!, key, storage!, link!, pace.now().pace)
  const ofWitness = witness ? await witnessSteps(here, witness, flags, forWitness, link?.instance) : []
  // With data, most warnings only say that the copy is not finished. The last status shows those that remain.
  const check = (machine: Machine): Step =>
    data
      ? checkStep(machine.remote, () => undefined, {
          errors: unprotected,
          unready: machine === there ? databaseResource : undefined,
        })
      : checkStep(machine.remote, warn)
  const hasSwitches = fencing.devices.length > 0
  const pins = await planPins(pair, fencing.devices)
  const keeping = kept.length === 0 ? [] : [makeRoomStep(there, kept, newEnding()), ...keysStep(pair)]
  // The machine that may serve clients already is this one, so each change reaches it last.
  const before = data
    ? [
        ...data.first,
        ...usual.install,
        ...pace.steps,
        ...data.checks,
        ...usual.handOver[1]!,
        ...data.settings,
        ...write,
        ...keeping,
        ...data.prepare,
      ]
    : [...usual.install, ...pace.steps, ...write, ...usual.handOver[1]!, ...second.steps, ...keeping]
  // Without data the start can be undone too. The other node then stops first, or it would take over.
  const start = [
    ...pair.map(({ remote }) => startStep(remote)),
    ...(hasSwitches ? pair.toReversed().map(({ remote }) => fenceTestStep(remote)) : []),
    waitStep(here.remote, group),
  ]
  return {
    files: [...filesNow(), ...(data?.shown ?? [])],
    before: [...before, ...pins.steps, check(there), ...ofWitness],
    stopped: [...usual.handOver[0]!, ...(data?.stopped ?? []), check(here), ...(data ? [] : start)],
    certificates: pins.shown,
    aboutTimes: pace.now().says,
    about: data?.about ?? (hasSwitches ? [] : aboutUnfenced(answers, there.name)),
    aboutFolders: aboutFolders(answers, data),
    second,
    onlyHere: await findOnlyHere(pair, answers.application, second.covered),
    outline: data?.outline ?? { group, address: address.address, units: [...services.units], hasSwitches },
    mayUndo: data?.mayUndo,
  }
}

export const aboutFolders = ({ kept, application }: PlacedAnswers, data: DataPlan | undefined): string[] => [
  ...(data?.aboutDisk ?? []),
  ...(kept.length === 0
    ? []
    : [
        `Each change of ${listed(kept)} follows by itself. ${aboutKey}${application.folders.some(one => one.isDeployed && kept.includes(one.path)) ? ' To compare instead, add --deploy-to-both.' : ''}`,
      ]),
]

export async function planWithoutData(pair: Pair, answers: PlacedAnswers, tools: PlanTools): Promise<SecondNode> {
  const { application, services, group, compared, hasNoData = false } = answers
  const { survey } = application
  const { units, words } = services
  await checkNoPipes(pair[0], settingsOf(units.filter(unit => recipesOf([unit]).length > 0)))
  const paths = await surveyPaths(pair[0], survey, [])
  const scope = {
    group,
    units,
    moving: [...answers.present, ...keptIn(words)],
    leftOut: comparedIn(compared).leftOut,
    hasNoData,
  }
  const second = await planSecondNode(pair, { ...scope, application, survey, paths, ending: newEnding() }, tools)
  for (const warning of [...survey.warnings, ...second.needs.warnings]) tools.warn(warning)
  return second
}

const aboutUnfenced = ({ ping, hasNoData, services }: SetupAnswers, other: string): string[] => [
  ...(ping === undefined && !hasNoData && services.words.some(isService)
    ? [
        `Without a ping node, ${other} cannot tell a dead node from a broken network, and the services may have data. So it takes over from a silent node only on your order. For a take-over without you, add --ping ADDRESS, --fence or --data none.`,
      ]
    : []),
  'Without fencing, do not add a shared disk or a database to this pair.',
]

/** The times still change if one of the `steps` installs nftables, and its trial then fails. */
async function planPace(pair: Pair, answers: Known, flags: PlanFlags, warn: (text: string) => void) {
  let whyNoLease: WhyNot
  let isPlanned = false
  const leaseFailed = (why: string): void => {
    if (whyNoLease === undefined && isPlanned) warn(choosePace(answers, why).says)
    whyNoLease ??= why
  }
  const leases = await Promise.all(
    pair.map(machine => (wantsExactLease(answers) ? planLease(machine, flags.dryRun === true, leaseFailed) : [])),
  )
  isPlanned = true
  return {
    steps: whyNoLease === undefined ? leases.toReversed().flat() : [],
    now: () => choosePace(answers, whyNoLease),
  }
}

/** The steps that each pair needs. `handOver` is in the order of the pair. */
export async function usualSteps(
  pair: Pair,
  answers: PlacedAnswers,
  flags: PlanFlags,
  second: SecondNode,
  data?: DataPlan,
) {
  const [here] = pair
  const { services, fencing } = answers
  const programs = [...(data?.programs ?? []), ...(answers.kept.length > 0 ? (['rsync'] as const) : [])]
  const installs = await allInOrder(
    pair.map(async (machine, at) => {
      const ofServices = [...services.packages[at]!, ...(machine === here ? [] : second.packages)]
      const packages = [...new Set(ofServices), ...(await fencePackages(machine, fencing.devices))]
      // A recommended plugin that this host lacks would be a difference for good.
      const isExact = machine !== here && second.packages.length > 0
      return planInstall(
        here,
        machine,
        flags,
        [...programs, ...(isExact ? await programsOn(here) : [])],
        packages,
        isExact,
        machine === here ? undefined : second.origin,
      )
    }),
  )
  const handOvers = await allInOrder(
    pair.map(machine =>
      services.units.length === 0 ? [] : handOverStep(machine, services.units, data?.outline.disk?.mount),
    ),
  )
  const install = installs.toReversed().flat()
  return {
    // The purge of a database deletes its data.
    install: data ? install.map(step => ({ ...step, undo: undefined })) : install,
    handOver: handOvers.map(step => [step].flat()),
  }
}

/** The networks that pass heartbeats. Another network than that of the clients is left out if it fails, unless it was named. */
async function findLinks(
  pair: Pair,
  clients: Network,
  devices: readonly string[],
  warn: (text: string) => void,
): Promise<Network[]> {
  const networks = heartbeatNetworks(pair, clients, devices)
  const problems = await Promise.all(networks.map(network => whyNoHeartbeats(pair, network)))
  failIf(devices.length > 0 ? problems.find(Boolean) : problems[0])
  for (const [at, why] of problems.entries())
    if (why !== undefined) warn(`${networks[at]![0].device} is not used for heartbeats: ${why.split('\n')[0]}`)
  return networks.filter((_, at) => problems[at] === undefined)
}

/**
 * The packages with the fence programs that the machine lacks. Debian 13 has a package for each program, Debian 12 one for all.
 * dnf finds the package by the path of the program.
 */
export async function fencePackages({ remote, installer }: Machine, devices: readonly string[]): Promise<string[]> {
  const packages = new Set<string>()
  for (const program of new Set(devices.flatMap(device => device.match(/(?<=^|\+ )fence_\w+/g) ?? []))) {
    if ((await resultIfReached(remote, ['test', '-x', `/usr/sbin/${program}`])).code === 0) continue
    if (installer === 'dnf') {
      packages.add(`/usr/sbin/${program}`)
      continue
    }
    const own = program.replace('fence_', 'fence-agents-').replaceAll('_', '-')
    const hasOwn = (await resultIfReached(remote, ['apt-cache', 'show', own])).stdout !== ''
    for (const name of packagesOf(program)) packages.add(name === 'fence-agents' && hasOwn ? own : name)
  }
  return [...packages]
}
