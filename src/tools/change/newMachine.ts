/** Logs in to a machine that is to become a node, checks that it fits, and installs Tandem there if it is missing. */
import { exit } from '../../common/exitCodes.ts'
import { allInOrder, Failure, failIf, reworded } from '../../common/failure.ts'
import type { NodeId } from '../../common/types.ts'
import { findNode } from '../../config/nodes.ts'
import { confirm } from '../../remote/questions.ts'
import { type Remote, thisHost } from '../../remote/remote.ts'
import { inspect, type Machine, whyNotFree, whyUnlike } from '../setup/machine.ts'
import { type PrepareFlags, planInstall } from '../setup/prepare.ts'
import { programsOn } from '../setup/programs.ts'
import { renderSteps, runOrUndo } from '../setup/steps.ts'
import { asWitness, withoutEscapes } from '../setup/witnessHost.ts'
import { type Member, notConfirmed, wrongHost } from './member.ts'
import type { ChangeSession } from './session.ts'

export interface MachineFlags extends PrepareFlags {
  /** Where ssh connects to, if not to the name of the node. */
  readonly host?: string
}

export interface NewMachine extends Member {
  readonly remote: Remote
}

/** For `catch`: what `tandem setup` refuses counts as a failure here. */
const asFailed = reworded(why => why, exit.failed)

async function inspectBoth(remote: Remote, isWitness: boolean): Promise<readonly [Machine, Machine]> {
  const [here, there] = await allInOrder([inspect(thisHost()), inspect(remote)])
  return [here, isWitness ? asWitness(there) : there]
}

export interface Found {
  readonly here: Machine
  readonly there: Machine
  /** Its login, with the name of the node. */
  readonly remote: Remote
  readonly hasTandem: boolean
}

/** Changes nothing. */
export async function findNewMachine(
  name: string,
  flags: MachineFlags,
  joinsAs: 'node' | 'witness',
  session: ChangeSession,
): Promise<Found> {
  const login = await session.logIn(name, flags.host).catch(asFailed)
  const remote = joinsAs === 'witness' ? withoutEscapes(login) : login
  const [here, there] = await inspectBoth(remote, joinsAs === 'witness').catch(asFailed)
  const isInstalled = await hasTandem(remote)
  // Files and a tandemd may be from an interrupted run of this command. The caller judges them.
  const managers = there.managers.filter(unit => unit !== 'tandemd')
  const bare = isInstalled ? { ...there, isSupported: true, managers, nodes: undefined } : there
  failIf(whyUnlike(here, there, flags.allowOtherRelease === true) ?? whyNotFree(bare))
  if (!isInstalled && findNode(there.name, [name as NodeId]) === undefined) throw wrongHost(name, there.name)
  return { here, there, remote, hasTandem: isInstalled }
}

/** Reads the state of a machine that has Tandem. */
export async function greet(
  { there, remote }: Found,
  joinsAs: 'node' | 'witness',
  session: ChangeSession,
): Promise<NewMachine> {
  const node = await session.meet(remote, joinsAs)
  const nodes = node.status?.nodes.map(one => one.name)
  if (nodes !== undefined && !nodes.includes(session.here.name))
    throw new Failure(whyNotFree({ ...there, isSupported: true, nodes, managers: ['tandemd'] })!)
  return { ...node, remote }
}

/** Undefined after a dry run that cannot go on, because Tandem is not installed there. */
export async function meetNewMachine(
  name: string,
  flags: MachineFlags,
  joinsAs: 'node' | 'witness',
  session: ChangeSession,
): Promise<NewMachine | undefined> {
  const found = await findNewMachine(name, flags, joinsAs, session)
  const needsPackage = !found.hasTandem || flags.package !== undefined
  if (needsPackage && !(await install(found.here, found.there, flags, session))) return undefined
  return greet(found, joinsAs, session)
}

const hasTandem = async (remote: Remote): Promise<boolean> =>
  (await remote.run(['sh', '-c', 'command -v tandem'])).code === 0

/** False after a dry run. The package stays installed if the change fails later: without files it starts nothing. */
async function install(here: Machine, there: Machine, flags: PrepareFlags, session: ChangeSession): Promise<boolean> {
  const { terminal } = session
  const steps = await planInstall(here, there, flags, await programsOn(here)).catch(asFailed)
  if (steps.length === 0) return true
  terminal.out(renderSteps(steps))
  if (session.flags.dryRun) {
    terminal.out(
      `Nothing was changed, because of --dry-run. The next steps can be shown when ${there.name} has Tandem.\n`,
    )
    return false
  }
  if (!(await confirm(terminal, 'Install?', session.flags.yes))) throw notConfirmed(terminal)
  await runOrUndo(steps, terminal).catch(asFailed)
  return true
}
