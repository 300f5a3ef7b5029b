/** Turns the answers into the steps of `tandem add`. They are those of setup, but the files reach the nodes by a push. */
import { mountOf } from '../../agents/filesystem/line.ts'
import { failIf, failure } from '../../common/failure.ts'
import { unitsOf } from '../../common/serviceFiles.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import { usualKeyFile } from '../../config/fencePrograms.ts'
import { movingFoldersOf } from '../../files/inventory.ts'
import { askRecipes } from '../replace/application.ts'
import type { SetupAnswers } from '../setup/answers.ts'
import { planPins } from '../setup/boards.ts'
import { ownMountFor } from '../setup/dataAnswers.ts'
import { databaseResource, isDatabase } from '../setup/database.ts'
import { type DataPlan, planData } from '../setup/dataPlan.ts'
import { mistakesIn } from '../setup/files.ts'
import { isWithin } from '../setup/folders.ts'
import { keptIn, keysStep, makeRoomStep } from '../setup/keptFolders.ts'
import { heartbeatNetworks } from '../setup/networks.ts'
import { findOnlyHere } from '../setup/onlyHere.ts'
import { choosePace } from '../setup/pace.ts'
import { gapBetween } from '../setup/pingNode.ts'
import { type PlacedAnswers, placeFolders } from '../setup/placeFolders.ts'
import { aboutFolders, type Plan, type PlanTools, planWithoutData, usualSteps } from '../setup/plan.ts'
import type { Addition } from '../setup/record.ts'
import { newEnding } from '../setup/secondNode.ts'
import { isService } from '../setup/services.ts'
import type { SetupSession } from '../setup/session.ts'
import { fenceTestStep } from '../setup/start.ts'
import { configFile, filesStep, isTrue, patient, type Step, script, undoneBy, withArgs } from '../setup/steps.ts'
import { agentsIni } from '../setup/texts.ts'
import { timesOf } from '../setup/times.ts'
import { inOrder, type NewWords, withCaution, withGroup, withSections, withWords } from './editFiles.ts'
import { addWitness, pushEdits } from './push.ts'
import { type RunningPair, textIn } from './runningPair.ts'

export interface AddPlan extends Plan {
  readonly addition: Addition
}

const forGood = ({ undo: _, ...step }: Step): Step => step

/** The steps that give ha.cf a protection and times for the new group. None is undone, because they harm no group. */
async function planCaution(
  running: RunningPair,
  answers: PlacedAnswers,
  session: SetupSession,
  { witness }: PlanTools,
) {
  const { pair, settings, present } = running
  const [here] = pair
  const { data, fencing, services, hasNoData, address } = answers
  const known = { ...answers, nodes: pair, hostGapMs: await gapBetween([[here, address.network[1].address]]) }
  const choice = choosePace(known, settings.timing.exactLease ? undefined : 'the pair does not use it')
  const hasServices = data !== undefined || services.words.some(isService)
  const isSlower = hasServices && timesOf[choice.pace].deadtimeMs > settings.timing.deadtimeMs
  const protection = present.protection ? undefined : data
  const before = textIn(running, 'ha.cf')
  const haCf = withCaution(before, {
    nodes: pair.map(({ name }) => name),
    fences: fencing.devices,
    protection: protection && { ...protection, witness: witness && { name: witness.name, device: '', address: '' } },
    pace: isSlower ? choice.pace : undefined,
    endsTaking: hasServices && !hasNoData,
    hasData: data !== undefined,
  })
  const password = fencing.password && [{ path: usualKeyFile, text: `${fencing.password}\n`, mode: '600' }]
  const pins = await planPins(pair, fencing.devices)
  const what =
    listed([...(isSlower ? ['the new times'] : []), ...(protection ? ['the protection'] : [])]) || 'the rules for data'
  const steps: Step[] = [
    ...(await Promise.all((password ? pair : []).map(machine => filesStep(machine, () => password || [])))),
    ...pins.steps,
    ...(haCf === before
      ? []
      : [
          {
            node: here.name,
            says: `write ${what} into ha.cf on all hosts`,
            isNotable: true,
            run: () => pushEdits(session, [{ name: 'ha.cf', from: before, to: haCf }]),
          },
        ]),
    ...(witness
      ? [
          {
            node: witness.name,
            says: 'become the witness of the pair',
            isNotable: true,
            run: () => addWitness(session, witness.name, data!.witness!),
          },
        ]
      : []),
    ...(fencing.devices.length > 0 ? pair.map(({ remote }) => fenceTestStep(remote)) : []),
  ]
  return {
    steps: steps.map(forGood),
    // Only for the check of the other files. The line of the witness comes later.
    haCf: witness ? `${haCf}\nunfenced_takeover no\n` : haCf,
    certificates: pins.shown,
    aboutTimes: isSlower ? choice.says : '',
  }
}

/** The services of the group must not write to a folder while it moves. */
function pauseStep({ pair: [{ remote, name }], flags, units, group }: RunningPair): Step {
  const [mount] = group!.resources.flatMap(one => mountOf(one)?.directory ?? [])
  const stop = `tandem maintenance on ${shellWord(flags.name)} --for 2h; for unit; do systemctl stop -- "$unit"; done`
  return {
    node: name,
    says: `begin a maintenance of ${flags.name}, and stop ${listed(units)}`,
    isNotable: true,
    run: () => script(remote, stop, units.toReversed(), patient),
    ...undoneBy(remote, endPause(flags.name, units, mount)),
  }
}

/** Tandem would find the stopped units only one by one, and count each as a failure. So they start first, if their disk is here. */
export const endPause = (group: string, units: readonly string[], mount: string | undefined): string =>
  withArgs(
    `! mountpoint -q ${shellWord(mount ?? '')} 2>/dev/null || for unit; do systemctl start -- "$unit" || :; done; tandem maintenance off ${shellWord(group)}`,
    units,
  )

/** The folders would lie in the mount point, beside the data of the group. As in setup, no client is taken to see one in /var/lib. */
async function checkHidden(
  { pair: [here], group, units }: RunningPair,
  { outline: { disk } }: DataPlan,
): Promise<void> {
  if (!disk?.copies?.length || [ownMountFor(group!.name), '/var/lib/'].some(start => disk.mount.startsWith(start)))
    return
  const { served, sites } = await askRecipes(here, group!)
  if ([...served, ...sites].some(path => isWithin(disk.mount, path)) || units.some(unit => unitsOf.samba.test(unit)))
    throw failure`the clients of ${group!.name} could see what is put into ${disk.mount}; name a new disk with --disk DEVICE`
}

function checkData({ settings, group }: RunningPair, { data, application, kept }: PlacedAnswers): void {
  for (const other of settings.groups.filter(one => one !== group)) {
    const inside = [...application.folders.map(({ path }) => path), ...kept].find(path =>
      movingFoldersOf(other).some(one => isWithin(path, one)),
    )
    if (inside)
      throw failure`${inside} moves with the group ${other.name}; to extend that one, add --name ${shellWord(other.name)}`
  }
  const hasDatabase = data?.hasDatabase || group?.resources.some(isDatabase)
  const hasDisk = data?.disk || group?.resources.some(({ facts }) => facts?.replicates)
  if (data?.witness !== undefined && hasDatabase && hasDisk && !data.hasSwitches && data.watchdog === undefined)
    throw failure`a witness protects either a disk or a database in one group; make a new group, with --name and --address`
}

function newWords({ group, flags }: RunningPair, answers: PlacedAnswers, data: DataPlan | undefined): NewWords {
  const { services, check, address, hasNoData = false } = answers
  const [kept, others] = [true, false].map(is => services.words.filter(word => word.startsWith('keep::') === is))
  const hasCheck =
    check && ![...services.words, ...(group?.resources.map(({ name }) => name) ?? [])].includes(check.resource)
  const isStateless = data === undefined && !services.words.some(isService)
  return {
    storage: [...(data?.storage.resources ?? []), ...kept!],
    services: [...others!, ...(hasCheck ? [check.resource] : [])],
    addresses: flags.address === undefined ? [] : [address.word],
    hasData: data !== undefined || kept!.length > 0,
    hasNoData: isStateless ? group?.noData === true : hasNoData,
  }
}

export async function planAddition(
  running: RunningPair,
  given: SetupAnswers,
  session: SetupSession,
  tools: PlanTools,
): Promise<AddPlan> {
  const { pair, settings, group, flags, units } = running
  const [here, there] = pair
  const answers = await placeFolders(pair, given, flags, tools.warn, group ? movingFoldersOf(group) : [])
  checkData(running, answers)
  const { address, services, check, kept } = answers
  const isPaused =
    units.length > 0 &&
    !services.words.some(isService) &&
    (await isTrue(
      here.remote,
      'for path; do [ -z "$(ls -A -- "$path" 2>/dev/null)" ] || exit 0; done; exit 1',
      flags.mount ?? [],
    ))
  const links = heartbeatNetworks(pair, address.network, []).filter(
    ([{ device }], at) => at === 0 || settings.links.some(link => link.device === device),
  )
  const data =
    answers.data &&
    (await planData(pair, answers, answers.data, links, { ...tools, running: { paused: isPaused ? units : [] } }))
  if (data) await checkHidden(running, data)
  const second = data?.second ?? (await planWithoutData(pair, answers, tools))
  const caution = await planCaution(running, answers, session, tools)

  const words = newWords(running, answers, data)
  const lines = textIn(running, 'haresources')
  const haresources = group
    ? withWords(lines, settings.groups.indexOf(group), group, words)
    : withGroup(lines, here.name, flags.name, words)
  const paths = data ? [] : [...answers.compared, ...second.compared]
  const owner = services.words.findLast(isService) ?? address.word
  const sections = [
    agentsIni({ check, ...(paths.length > 0 && { compare: { resource: owner, paths } }) }),
    data?.storage.section,
  ]
  const ini = sections.reduce<string>(
    (text, more) => (more ? withSections(text, more) : text),
    textIn(running, 'agents.ini'),
  )
  const edits = Object.entries({ haresources, 'agents.ini': ini })
    .map(([name, to]) => ({ name, from: textIn(running, name), to }))
    .filter(({ from, to }) => from !== to)
  const texts = { 'ha.cf': caution.haCf, haresources, authkeys: textIn(running, 'authkeys'), 'agents.ini': ini }
  failIf(
    mistakesIn(
      Object.entries(texts).map(([name, text]) => configFile(name, text)),
      here.name,
    ),
  )

  const usual = await usualSteps(pair, answers, flags, second, data)
  const more = data?.storage.files ?? []
  const writes = await Promise.all((more.length === 0 ? [] : [there, here]).map(one => filesStep(one, () => more)))
  const hasKeys = settings.groups.some(({ resources }) => keptIn(resources.map(({ name }) => name)).length > 0)
  const keeping = kept.length === 0 ? [] : [makeRoomStep(there, kept, newEnding()), ...(hasKeys ? [] : keysStep(pair))]
  return {
    addition: { edits, words: inOrder(words), paused: isPaused ? [...units] : [] },
    files: [...edits.map(({ name, to }) => configFile(name, to)), ...(data?.shown ?? [])],
    before: [
      ...(data?.first ?? []),
      ...usual.install,
      ...caution.steps,
      ...(data?.checks ?? []),
      ...usual.handOver[1]!,
      ...(data?.settings ?? second.steps),
      ...writes,
      ...keeping,
      ...(data?.prepare ?? []),
    ],
    stopped: [...(isPaused ? [pauseStep(running)] : []), ...usual.handOver[0]!, ...(data?.stopped ?? [])],
    certificates: caution.certificates,
    aboutTimes: caution.aboutTimes,
    about: [...(data?.about ?? sayWithoutData(there.name, answers, tools)), ...sayRestart(running, words)],
    aboutFolders: aboutFolders(answers, data),
    second,
    onlyHere: await findOnlyHere(pair, answers.application, [
      ...second.covered,
      ...settings.groups.flatMap(movingFoldersOf),
    ]),
    outline: {
      group: flags.name,
      address: address.address,
      units: [...services.units],
      ...data?.outline,
      hasSwitches: false,
    },
    mayUndo: data?.mayUndo,
  }
}

const sayWithoutData = (
  other: string,
  { services: { units }, group }: SetupAnswers,
  { trial }: PlanTools,
): string[] => [
  ...(units.length === 0
    ? []
    : [`Clients cannot use ${listed(units)} until both nodes have read the new files, usually for half a minute.`]),
  ...(trial === 'none'
    ? []
    : [`At the end, ${group} moves to ${other} and back, so its clients are interrupted twice.`]),
]

const sayRestart = ({ units }: RunningPair, { storage, services }: NewWords): string[] =>
  units.length > 0 && storage.some(word => word === databaseResource || !services.some(isService))
    ? [`Tandem restarts ${listed(units)}, because the new data must be there first.`]
    : []
