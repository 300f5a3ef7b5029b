/**
 * `tandem node replace`: makes a whole node of a new machine, or of a living node that runs no group. `tools/replace/` plans what it
 * needs besides the files of the cluster.
 *
 * Nothing of that plan is undone after a failure: the machine has nothing that the cluster needs, and the same command goes on.
 */
import { exit } from '../../common/exitCodes.ts'
import { allInOrder, Failure, failure, orElse, reworded } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { findNode } from '../../config/nodes.ts'
import { textOf } from '../../files/sharedFiles.ts'
import type { Status } from '../../protocol/status.ts'
import { confirm } from '../../remote/questions.ts'
import { wrap } from '../../system/terminal.ts'
import { canTakeOver, hasLeftovers, hasVerdict, lastSteps, offerTrial } from '../replace/finish.ts'
import { type NodePlan, planNode } from '../replace/plan.ts'
import { groupIn, whyNotServing, whyUnproven } from '../replace/proof.ts'
import type { Site } from '../replace/site.ts'
import { diskBootSteps, replicatedDisksOf } from '../setup/diskSteps.ts'
import { inspect, type Machine } from '../setup/machine.ts'
import type { Pair } from '../setup/networks.ts'
import { newOutcome } from '../setup/outcome.ts'
import { findPackage } from '../setup/ownPackage.ts'
import { asker } from '../setup/questions.ts'
import { claimHost } from '../setup/record.ts'
import { newEnding } from '../setup/secondNode.ts'
import { barOn, type SetupSession } from '../setup/session.ts'
import { askStatus, forAWhile, untilStatus } from '../setup/start.ts'
import { isTrue, renderSteps, runSteps } from '../setup/steps.ts'
import { changeOf, hears, isMember, isReplicated, type JoinFlags, prepareReplacement } from './joinNode.ts'
import { groupsOn, inSafeOrder, type Member, notConfirmed } from './member.ts'
import { type Found, findNewMachine, greet, meetNewMachine, type NewMachine } from './newMachine.ts'
import type { ChangeSession } from './session.ts'

interface Run {
  readonly name: string
  readonly flags: JoinFlags
  readonly session: ChangeSession
  /** All others. */
  readonly members: readonly Member[]
}

export async function replaceNode(typed: string, flags: JoinFlags, session: ChangeSession): Promise<void> {
  const { settings } = session
  const name = findNode(typed, settings.nodes)?.node
  if (name === undefined)
    throw new Failure(
      `${typed} is not a node of the cluster (${settings.nodes.join(', ')}); to add it, type: tandem node add ${typed}`,
      exit.usage,
    )
  if (name === settings.self) throw new Failure(`${name} is this node; type the command on another node of the cluster`)
  if (flags.acceptDataLoss && !flags.reason?.trim())
    throw new Failure('--accept-data-loss requires --reason TEXT', exit.usage)
  const members = inSafeOrder(await session.members(name))
  if (members.every(({ status }) => status === undefined))
    throw new Failure('tandemd runs on no other node; first type here: systemctl start tandemd')
  const run = { name, flags, session, members }
  return name === settings.witness ? replaceWitness(run) : makeNode(run)
}

const sayNothingToDo = ({ name, session }: Run): void =>
  session.terminal.out(
    `Nothing to do: ${name} runs as a node of the cluster. To replace that machine, shut it down first.\n`,
  )

function refuseTwin({ name, members }: Run, joining: Member | undefined): void {
  if (joining?.status === undefined && members.some(node => hears(node, name)))
    throw new Failure(`the old ${name} still sends heartbeats; first type there: systemctl disable --now tandemd`)
}

async function replaceWitness(run: Run): Promise<void> {
  const { name, flags, session, members } = run
  if (flags.disk?.length || flags.erase?.length)
    throw new Failure(`${name} is the witness, which has no data; leave out --disk and --erase`, exit.usage)
  const joining = await meetNewMachine(name, flags, 'witness', session)
  if (joining === undefined) return
  if (isMember(joining, members)) return sayNothingToDo(run)
  refuseTwin(run, joining)
  const join = await prepareReplacement(joining, members, flags, session)
  return join(session)
}

/** The node that gives its data: the one that runs the groups, or else their other home. */
function sourceOf({ name, members, session: { here } }: Run, groups: readonly Group[]): Member {
  const others = members.filter(
    node => !node.isWitness && groups.every(({ homes }) => homes.some(home => home === node.name)),
  )
  const holders = members.filter(node => groups.some(group => groupsOn(node).includes(group.name)))
  if (holders.length > 1)
    throw failure`the groups with data run on ${listed(holders.map(node => node.name))}, but ${name} gets them from one node; first move them to one`
  return holders[0] ?? (others.includes(here) ? here : others[0]) ?? here
}

async function statusOf({ remote, name }: Machine): Promise<Status> {
  const status = await askStatus(remote)
  if (status === undefined) throw failure`tandemd does not run on ${name}; first type there: systemctl start tandemd`
  return status
}

/** The machine has been met, and the command has changed it in a first round. */
interface Progress {
  readonly found: Found
  readonly source: Machine
  readonly isAgain: boolean
}

/** The files and the status may know a machine by another spelling than its own. */
const called = (name: string, machine: Machine): Machine => ({ ...machine, name, remote: { ...machine.remote, name } })

async function makeNode(run: Run): Promise<void> {
  const { name, flags, session } = run
  const withData = groupsOf(run).filter(isReplicated)
  const giver = sourceOf(run, withData)
  const met = await findNewMachine(name, flags, 'node', session)
  const found = { ...met, here: called(session.here.name, met.here), there: called(name, met.there) }
  const source =
    giver === session.here ? found.here : called(giver.name, await inspect(await session.logIn(giver.name)))
  if (withData.length > 0 && !flags.dryRun) await claimHost(found.here.remote)
  return round(run, { found, source, isAgain: false })
}

const groupsOf = ({ name, session }: Run): Group[] =>
  session.settings.groups.filter(({ homes }) => homes.some(home => home === name))

async function round(run: Run, progress: Progress): Promise<void> {
  const { name, flags, session, members } = run
  const { terminal } = session
  const { found, source, isAgain } = progress
  const pair = [source, found.there] as const
  const groups = groupsOf(run)
  const withData = groups.filter(isReplicated)
  const joining = found.hasTandem ? await greet(found, 'node', session) : undefined
  const isJoined = joining !== undefined && isMember(joining, members)
  const hasDataOptions = Boolean(flags.disk?.length || flags.erase?.length)
  if (isJoined && withData.length === 0 && !hasDataOptions) return sayNothingToDo(run)
  refuseTwin(run, joining)
  const [busy] = withData.length === 0 || joining === undefined ? [] : groupsOn(joining)
  if (busy !== undefined) {
    const first = `If ${source.name} has the data that you want to keep, first type: tandem move ${shellWord(busy)} --to ${source.name}`
    // A script may repeat the plain call after the group has returned to its home.
    if (isJoined && !hasDataOptions && !flags.acceptDataLoss)
      return terminal.out(`Nothing to do: ${name} runs ${busy}, so it is not replaced.\n${first}\n`)
    throw failure`${name} runs ${busy}, so it is not replaced. ${first}`
  }

  const status = withData.length === 0 ? undefined : await statusOf(source)
  const [unproven] = withData.flatMap(group => whyUnproven(status!, group.name) ?? [])
  const [idle] = withData.flatMap(group => whyNotServing(status!, group.name) ?? [])
  // A node that has rebooted waits for the heartbeats of a machine that answers at the address of its partner.
  const waits = idle !== undefined && joining?.status === undefined && !isAgain
  const isHalted = withData.some(group => groupIn(status!, group.name)?.state === 'halted')
  const refusal = unproven ?? (waits && !(isHalted && hasDataOptions) ? undefined : idle)
  if (refusal !== undefined) throw failure`${name} cannot get the data of ${source.name}: ${refusal}`
  const warn = (text: string): void => terminal.out(`  ${wrap(`warning: ${text}`, 94).join('\n    ')}\n`)
  const site: Site = {
    pair,
    settings: session.settings,
    flags: waits ? { ...flags, disk: [], erase: [] } : flags,
    status: status ?? { groups: [] },
    theirStatus: joining?.status && (await askStatus(found.there.remote)),
    hasState: await isTrue(found.there.remote, '[ -e "$1" ]', [`${usualFolders.stateDir}/state.json`]),
    ending: newEnding(),
    tools: {
      ask: asker(terminal, session.flags.yes === true),
      warn,
      bar: barOn(terminal),
      copyConfig: flags.copyConfig,
    },
  }
  const needsOwn = !isAgain && (!found.hasTandem || flags.package !== undefined)
  const own = needsOwn ? await findPackage(flags.package, found.here, found.there) : undefined
  const wishes = { groups, copied: waits ? [] : withData, own: own?.version === found.there.version ? undefined : own }
  const planned = await planNode(site, wishes)
  const disks = replicatedDisksOf(wishes.copied)
  const ours = replicatedDisksOf(session.settings.groups)
  const unitSteps = await allInOrder((disks.length === 0 ? [] : pair).map(one => diskBootSteps(one.remote, ours, warn)))
  const plan = { ...planned, prepare: [...planned.prepare, ...unitSteps.flat()] }
  refuseLoss(run, plan)
  const giver = members.find(node => node.name === source.name)!
  const away = members.find(node => node !== giver && !hears(giver, node.name))
  if (plan.stopsDaemon && joining?.status && away)
    throw failure`${source.name} does not hear ${away.name}, and may need the vote of ${name} meanwhile; first start tandemd on ${away.name}`
  const isDone = isJoined && plan.prepare.length + plan.copy.length === 0
  // The last checks of an earlier call may have failed.
  const isFit = isDone && canTakeOver(status!, name, withData)
  if (isFit && !isAgain && !flags.prove && !(await hasLeftovers(pair))) return sayNothingToDo(run)

  const toGoOn = `No data of ${source.name} were changed. To go on, ${changeOf('replace', name, flags, session).advice}`
  const brokenOff = reworded(said => {
    // A refusal of the files does not know of the steps before it.
    const why = said.replace(/nothing was changed/i, 'no file of the cluster was changed')
    return why.includes('tandem node replace') ? why : `${why}\n${toGoOn}`
  }, exit.failed)
  if (!(await prepareAndJoin(run, progress, plan, joining, brokenOff))) return
  if (withData.length === 0) return
  if (waits && isHalted)
    return terminal.out(
      `${name} has no copy of the data yet, because ${idle}\nWhen it serves, type this command again.\n`,
    )
  if (!isAgain && (waits || plan.isUnsure)) return again(run, progress, withData, waits).catch(brokenOff)
  await runSteps(plan.copy, terminal).catch(brokenOff)
  if (!isDone || isAgain) terminal.out(`${name} has a full copy of the data.\n`)
  return finish(run, progress, plan, site).catch(
    reworded(why => (why.includes('--prove') ? why : `${why}\n${toGoOn}`), exit.failed),
  )
}

/** Nothing but an order overwrites writes that the other node may lack. */
function refuseLoss({ name, flags, session }: Run, { losses }: NodePlan): void {
  if (losses.length === 0) return
  const what = `${losses.join(', and ')}. So it may have writes of its own, which a new copy overwrites`
  if (flags.acceptDataLoss) {
    session.terminal.out(
      `${wrap(`On ${name}, data may be lost: ${what}. Your reason: ${flags.reason}`, 96).join('\n')}\n`,
    )
    return
  }
  const { advice } = changeOf('replace', name, { ...flags, acceptDataLoss: true, reason: 'WHY' }, session)
  throw failure`${what}\nSave what you need of them. To give them up, ${advice}`
}

/** False after a dry run. */
async function prepareAndJoin(
  { flags, session, members }: Run,
  { found }: Progress,
  plan: NodePlan,
  met: NewMachine | undefined,
  brokenOff: (error: unknown) => never,
): Promise<boolean> {
  const { terminal } = session
  const { prepare, copy } = plan
  const isJoined = met !== undefined && isMember(met, members) && !plan.stopsDaemon
  const ownSteps = [...prepare, ...plan.keys, ...copy]
  const stopped = (node: NewMachine): NewMachine => (plan.stopsDaemon ? { ...node, status: undefined } : node)
  let whyStandby: string | undefined
  const extras = { editAgentsIni: plan.editAgentsIni, isStandby: () => whyStandby !== undefined }
  const prepareJoin = (node: NewMachine) => prepareReplacement(stopped(node), members, flags, session, extras)
  const needsJoin = !isJoined || changesAgentsIni(session, plan)
  // The files of a new machine can be checked only when it has the services that they name.
  const early = met && needsJoin && (met.files['ha.cf'] || ownSteps.length === 0) ? await prepareJoin(met) : undefined
  if (ownSteps.length === 0) {
    await early?.(session)
    return !flags.dryRun
  }
  const files = { node: found.there.name, says: 'get the files of the cluster, and start tandemd', run: async () => {} }
  terminal.out(renderSteps([...prepare, ...(needsJoin ? [files, ...plan.keys] : []), ...copy]))
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return false
  }
  if (!(await confirm(terminal, 'Go on?', session.flags.yes))) throw notConfirmed(terminal)
  const work = async (): Promise<void> => {
    await runSteps(prepare, terminal)
    if (!needsJoin) return
    // The database of a disk would start on the data at a take-over or a return home, and fail or convert them for good.
    whyStandby = plan.hasDisk ? await plan.whyOtherVersion() : undefined
    const join = early ?? (await prepareJoin(await greet(found, 'node', session)))
    await join({ ...session, flags: { ...session.flags, yes: true } })
    await runSteps(plan.keys, terminal)
  }
  await work().catch(brokenOff)
  return true
}

function changesAgentsIni({ here }: ChangeSession, { editAgentsIni }: NodePlan): boolean {
  const text = textOf(here.files['agents.ini'])
  return editAgentsIni(text) !== text
}

/** Now that tandemd runs on the machine, the cluster knows more. So the command plans once more. */
async function again(run: Run, { found, source }: Progress, groups: readonly Group[], waits: boolean): Promise<void> {
  const { name, session } = run
  const pair = [source, found.there] as const
  if (waits)
    await untilStatus(source.remote, status =>
      groups.every(group => whyNotServing(status, group.name) === undefined) ? 'done' : 'not yet',
    )
  else await forAWhile(pair, status => hasVerdict(status, name, groups))
  const members: Member[] = []
  for (const node of run.members) {
    const now = await node.ask('read', { more: Object.keys(node.files) })
    members.push({ ...node, ...now, status: now.status, change: now.change })
  }
  const here = members.find(node => node.name === session.here.name)!
  const there = called(name, await inspect(found.there.remote))
  const next = {
    found: { ...found, there, hasTandem: true },
    source: called(source.name, await inspect(source.remote)),
    isAgain: true,
  }
  return round({ ...run, members, session: { ...session, here } }, next)
}

async function finish(run: Run, { found, source }: Progress, plan: NodePlan, { pair, tools }: Site): Promise<void> {
  const { name, session } = run
  const { terminal, settings } = session
  const say = (text: string): void => terminal.out(`${wrap(text, 96).join('\n')}\n`)
  const other = await plan.whyOtherVersion()
  if (other !== undefined) {
    const standby = `${name} stays in standby; when it can run these data, type there: tandem unstandby`
    const oneWay = 'A newer server can take over from an older one, but cannot hand back.'
    return say(`No test move is offered, because ${other}. ${plan.hasDisk ? standby : oneWay}`)
  }
  await runSteps(lastSteps(pair, groupsOf(run).filter(isReplicated), settings.fences.size > 0, tools.warn), terminal)
  if (source.name !== found.here.name)
    return say(
      `The service is not tried on ${name}. To try it, type on ${source.name}: tandem node replace ${name} --prove`,
    )
  return offerTrial(pair, asSetup(run, pair))
}

function asSetup({ name, flags, session }: Run, [, there]: Pair): SetupSession {
  let { remote } = there
  async function meet(): Promise<Machine> {
    const known = await inspect(remote).catch(orElse(undefined))
    if (known) return called(name, known)
    remote = await session.logIn(name, flags.host)
    return called(name, await inspect(remote))
  }
  const { yes } = session.flags
  return {
    target: flags.host ?? name,
    terminal: session.terminal,
    flags: { service: [], fence: [], interface: [], color: false, yes, prove: flags.prove === true },
    logins: { meet, close() {} },
    outcome: newOutcome(),
  }
}
