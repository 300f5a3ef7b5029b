/**
 * Brings a new machine into the cluster: `tandem node add`, and the part of `tandem node replace` that is about its files.
 *
 * An added node runs before any other node lists it. Otherwise a pair would count as two of three nodes for a while, and the death
 * of one would leave the other without a quorum.
 */

import { exit } from '../../common/exitCodes.ts'
import { Failure, reworded } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group } from '../../common/types.ts'
import { withoutKeys } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { findNode, nodesWithGroups } from '../../config/nodes.ts'
import { type FileSet, textOf, versionOf, withText } from '../../files/sharedFiles.ts'
import { confirm } from '../../remote/questions.ts'
import { thisHost } from '../../remote/remote.ts'
import { planUpdate, surveyGroup } from '../replace/application.ts'
import type { ReplaceFlags } from '../replace/site.ts'
import { diskBootSteps, replicatedDisksOf } from '../setup/diskSteps.ts'
import { inspect } from '../setup/machine.ts'
import { asker } from '../setup/questions.ts'
import { newEnding } from '../setup/secondNode.ts'
import { renderSteps, runSteps, type Step } from '../setup/steps.ts'
import { joinSurveys } from '../setup/survey.ts'
import { unitOf } from '../setup/witnessHost.ts'
import { type Delivery, installStep, prepareDeliveries, travelling } from './deliveries.ts'
import { withAddresses, withNode, withoutAddresses } from './editNodes.ts'
import { inSafeOrder, type Member, notConfirmed } from './member.ts'
import { type MachineFlags, meetNewMachine, type NewMachine } from './newMachine.ts'
import { type ChangeStep, carryOut, refuseIfBusy } from './plan.ts'
import { type ChangeSession, passwordFiles } from './session.ts'
import { addressesOnLinks } from './witnessFiles.ts'

export interface JoinFlags extends MachineFlags, ReplaceFlags {
  readonly witness?: boolean
  readonly fence?: string
}

export async function addNode(typed: string, flags: JoinFlags, session: ChangeSession): Promise<void> {
  const { settings, terminal } = session
  const name = findNode(typed, settings.nodes)?.node ?? typed.toLowerCase()
  if (name === settings.self) throw new Failure(`${name} is this node; type the command on another node of the cluster`)
  const witness = flags.witness ? name : settings.witness
  if (
    settings.fences.size > 0 &&
    name !== witness &&
    !flags.fence &&
    ![...settings.fences.keys()].some(one => one === name)
  )
    throw new Failure(
      `the cluster has fencing, so ${name} needs a power switch too; add its fence line to the command: --fence 'PROGRAM PARAMETER=VALUE ...'`,
      exit.usage,
    )
  const members = inSafeOrder(await session.members(name))
  const change = changeOf('add', name, flags, session)
  refuseIfBusy(members, change.name)
  const stopped = members.find(({ status }) => status === undefined)
  if (stopped)
    throw new Failure(
      `tandemd does not run on ${stopped.name}; first type there: systemctl start ${unitOf(stopped.instance)}`,
    )
  const joining = await meetNewMachine(name, flags, name === witness ? 'witness' : 'node', session)
  if (joining === undefined) return
  if (isMember(joining, members)) return terminal.out(`Nothing to do: ${name} is a node of the cluster.\n`)

  if (name !== witness && !(await bringApplications(joining, session))) return

  const homes = settings.groups.map(group => group.homes[0]!)
  const newcomer = { name, isWitness: name === witness, fence: flags.fence }
  const withLines = await linesTo(joining, members, witness, session)
  const edit = (haCf: string): string => withLines(withNode(haCf, newcomer, homes))
  const [own, ...others] = await prepare(joining, members, edit, session)
  // A node refuses to forget a peer that it has never heard until initdead is over.
  const undoMs = settings.timing.initdeadMs + 10_000
  const order = (verb: 'standby' | 'unstandby') => () => joining.ask('order', { verb })
  const start = startStep(joining)
  const run = async (id: string) => start.run(id).then(order('standby'))
  // A witness runs no groups, so it needs no standby.
  const [first, ...last] = newcomer.isWitness
    ? [start]
    : [
        { ...start, text: 'start tandemd, in standby', run },
        { on: joining, text: 'leave standby', run: order('unstandby') },
      ]
  const ofDisks = newcomer.isWitness ? [] : await stepsForDisks(joining, session)
  await carryOut(
    {
      change,
      nodes: recordsOf(own!, others),
      phases: [
        { steps: [installStep(own!), ...ofDisks, first!] },
        { steps: others.map(one => hearing(installStep(one, undoMs), name, 10_000 + settings.timing.warntimeMs)) },
        { steps: last, isFinal: true },
      ],
      result: `The cluster has the nodes ${listed([...members.map(node => node.name), name].sort())}.${nextSteps(name, witness, session)}`,
    },
    session,
  )
}

/** Before the files of the cluster, whose check needs the services. Nothing of it is undone. False after a dry run that had steps. */
async function bringApplications({ remote, name }: NewMachine, session: ChangeSession): Promise<boolean> {
  const { settings, terminal, flags, here } = session
  const warn = (text: string): void => terminal.out(`warning: ${text}\n`)
  const tools = { ask: asker(terminal, true), warn, copyConfig: 'yes', isDryRun: flags.dryRun }
  const there = await inspect(remote)
  const steps: Step[] = []
  // Replicated data have two copies, so the new node never runs their group.
  for (const group of there.isSupported ? settings.groups.filter(one => !isReplicated(one)) : []) {
    const holder = here.status?.groups.find(one => one.name === group.name)?.on[0] ?? here.name
    const source = await inspect(holder === here.name ? thisHost() : await session.logIn(holder))
    const surveyed = await surveyGroup(source, settings, group, joinSurveys([]))
    const update = await planUpdate([source, there], surveyed, { ending: newEnding() }, tools)
    steps.push(...update.steps)
  }
  if (steps.length === 0) return true
  terminal.out(renderSteps(steps))
  if (flags.dryRun) {
    terminal.out(
      `Nothing was changed, because of --dry-run. The next steps can be shown when ${name} has the services.\n`,
    )
    return false
  }
  if (!(await confirm(terminal, `Give ${name} the services?`, flags.yes))) throw notConfirmed(terminal)
  await runSteps(steps, terminal).catch(reworded(why => why, exit.failed))
  return true
}

async function stepsForDisks(joining: NewMachine, { settings, terminal }: ChangeSession): Promise<ChangeStep[]> {
  const ours = replicatedDisksOf(settings.groups)
  const warn = (text: string): void => terminal.out(`warning: ${text}\n`)
  const steps = ours.length === 0 ? [] : await diskBootSteps(joining.remote, ours, warn)
  // This command installs no DRBD, so only a unit that is enabled now matters.
  return steps.flatMap(({ says, run, undo }) => (undo ? { on: joining, text: says, run: () => run(), undo } : []))
}

interface ReplacedData {
  readonly editAgentsIni: (text: string) => string
  /** Asked when tandemd has started there. */
  readonly isStandby: () => boolean
}

/** Checks the files for a machine that takes the place of a node. Returns the function that delivers them, and starts it. */
export async function prepareReplacement(
  joining: NewMachine,
  members: readonly Member[],
  flags: JoinFlags,
  session: ChangeSession,
  data?: ReplacedData,
): Promise<(session: ChangeSession) => Promise<void>> {
  const { name } = joining
  const { settings } = session
  const running = members.filter(({ status }) => status !== undefined)
  const listener = running.find(({ isWitness }) => !isWitness) ?? running[0]
  const hosts = [joining, ...members].map(({ addresses }) => addresses)
  const withLines = await linesTo(joining, members, settings.witness, session)
  const edit = (haCf: string): string => withLines(withoutAddresses(haCf, hosts))
  const editAgentsIni = data?.editAgentsIni ?? (text => text)
  const [own, ...others] = await prepare(joining, members, edit, session, editAgentsIni)
  const changed = others.filter(({ to, files }) => Object.keys(files).length > 0 || !to.isLoaded)
  // A node of a pair that hears no peer starts the groups after initdead. It must be stopped again before that.
  const start = hearing(startStep(joining), name, 0.75 * settings.timing.initdeadMs, listener)
  const run = async (id: string): Promise<void> => {
    await start.run(id)
    if (data?.isStandby()) await joining.ask('order', { verb: 'standby' })
  }
  const install = Object.keys(own!.files).length > 0 || joining.status ? [installStep(own!)] : []
  const hasCopies = settings.groups.some(isReplicated)
  const plan = {
    change: changeOf('replace', name, flags, session),
    nodes: recordsOf(own!, others),
    phases: [{ steps: changed.map(one => installStep(one)) }, { steps: [...install, { ...start, run }] }],
    result: `The new ${name} is a node of the cluster.${nextSteps(name, settings.witness, session, hasCopies)}`,
  }
  return now => carryOut(plan, now)
}

export const isReplicated = ({ resources }: Group): boolean =>
  resources.some(({ facts }) => facts?.replicates || facts?.isDatabase)

export function changeOf(verb: string, node: string, flags: JoinFlags, { named }: ChangeSession) {
  const { host, witness, fence, allowOtherRelease, disk = [], erase = [], copyConfig, roundFloats, reason } = flags
  const options = [
    host && ['--host', host],
    witness && '--witness',
    fence && ['--fence', withoutKeys(fence)],
    allowOtherRelease && '--allow-other-release',
    ...disk.map(word => ['--disk', word]),
    ...erase.map(word => ['--erase', word]),
    copyConfig && ['--copy-config', copyConfig],
    roundFloats && '--round-floats',
    flags.acceptDataLoss && ['--accept-data-loss', '--reason', reason],
  ]
  const words = [verb, node, ...named, ...options.flat()].flatMap(word => (word ? shellWord(word) : []))
  return { name: `node ${verb} ${node}`, advice: ['type: tandem', 'node', ...words].join(' '), node }
}

export const hears = ({ status }: Member, node: string): boolean =>
  status?.nodes.some(({ name, state }) => name === node && !['dead', 'unseen'].includes(state)) === true

export const isMember = (joining: Member, members: readonly Member[]): boolean =>
  joining.status !== undefined &&
  members.every(node => hears(node, joining.name)) &&
  [joining, ...members].every(({ change }) => change?.node !== joining.name)

/** Returns the edit that adds the `ucast` lines to the new machine. */
async function linesTo(
  joining: NewMachine,
  members: readonly Member[],
  witness: string | undefined,
  { settings }: ChangeSession,
): Promise<(haCf: string) => string> {
  const { name, remote } = joining
  if (name === witness) {
    const addresses = await addressesOnLinks(joining, remote, settings.links, members)
    return haCf => withAddresses(haCf, name, addresses)
  }
  const others = members.filter(node => node.name !== witness).map(({ addresses }) => addresses)
  return haCf => withAddresses(haCf, name, joining.addresses, others)
}

/** Returns the delivery for the new machine, followed by those for the members. */
function prepare(
  joining: Member,
  members: readonly Member[],
  editHaCf: (haCf: string) => string,
  session: ChangeSession,
  editAgentsIni?: (text: string) => string,
): Promise<Delivery[]> {
  const { here, named, settings, configDir, terminal } = session
  const edited = (files: FileSet, name: string, edit?: (text: string) => string): FileSet => {
    const [file, text] = [files[name], textOf(files[name])]
    return file && edit && edit(text) !== text ? { [name]: withText(file, edit(text)) } : {}
  }
  const edit = (files: FileSet): FileSet => ({
    ...files,
    ...edited(files, 'ha.cf', editHaCf),
    ...edited(files, 'agents.ini', editAgentsIni),
  })
  // Each node may have an agents.ini of its own. A machine that replaces one gets that of this node if it has none.
  const lacking = [...passwordFiles(settings, configDir), ...(editAgentsIni ? ['agents.ini'] : [])].filter(
    name => !joining.files[name],
  )
  const filesFor = (node: Member): FileSet => ({
    ...edited(node.files, 'agents.ini', editAgentsIni),
    ...travelling(edit(here.files), node === joining ? [...named, ...lacking] : named),
  })
  const agentsIni = versionOf(filesFor(joining)['agents.ini'] ?? joining.files['agents.ini'])
  if (here.files['agents.ini'] && agentsIni === 'missing' && !joining.isWitness)
    terminal.out(`${joining.name} has no agents.ini. To copy the file of this node, add agents.ini to the command.\n`)
  return prepareDeliveries([joining, ...members], { filesFor, edit, joining }, session)
}

/** The new machine gets its files from the command alone, so it has nothing to catch up with. */
const recordsOf = (own: Delivery, others: readonly Delivery[]) =>
  new Map([[own.to, { wanted: own.record.wanted }], ...others.map(({ to, record }) => [to, record] as const)])

const startStep = (node: Member): ChangeStep => ({
  on: node,
  text: `start ${unitOf(node.instance)}`,
  run: () => node.ask('start', {}),
  // If tandemd ran before this command, other nodes may count on it for their quorum.
  undo: async () => (node.status === undefined ? node.ask('stop', {}) : undefined),
})

/** Extends a step: it succeeds only if the listener then hears that node. */
const hearing = (step: ChangeStep, node: string, limitMs: number, listener = step.on): ChangeStep => ({
  ...step,
  text: `${step.text}, wait ${listener === step.on ? `for the heartbeats of ${node}` : `until ${listener.name} hears it`}`,
  run: id => step.run(id).then(() => listener.ask('hear', { node, limitMs })),
})

function nextSteps(name: string, witness: string | undefined, { settings }: ChangeSession, isChecked = false): string {
  if (name === witness) return ''
  // Of a pair, node replace has exchanged the keys.
  const lacksKeys = nodesWithGroups(settings).filter(node => node !== name).length > 1
  const keeps = lacksKeys && settings.groups.some(({ resources }) => resources.some(({ agent }) => agent === 'keep'))
  const check = isChecked ? '' : `\nTo see whether the services can start there, type on ${name}: tandem check --live`
  return keeps ? `${check}\nTo let it receive the kept folders, type: tandem keep setup` : check
}
