/**
 * `tandem node remove`. The node goes into standby, but runs until no other node lists it. If it stopped first, the others would
 * be two of three nodes for a while, and the death of one would leave the other without a quorum.
 */
import { exit } from '../../common/exitCodes.ts'
import { attempt, Failure } from '../../common/failure.ts'
import type { NodeId } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { findNode } from '../../config/nodes.ts'
import { type FileSet, textOf, withText } from '../../files/sharedFiles.ts'
import { unitOf } from '../setup/witnessHost.ts'
import { installStep, prepareDeliveries, travelling } from './deliveries.ts'
import { withoutAddresses, withoutHome, withoutNode } from './editNodes.ts'
import { groupsOn, inSafeOrder, type Member, NoFiles } from './member.ts'
import { type ChangePhase, type ChangePlan, carryOut } from './plan.ts'
import type { ChangeSession } from './session.ts'

export async function removeNode(typed: string, session: ChangeSession): Promise<void> {
  const { here, settings } = session
  // ha.cf may lack the node already: after an edit by hand, or after an interruption of this command.
  const known = [
    ...settings.nodes,
    ...(here.status?.nodes.map(node => node.name) ?? []),
    here.change?.node ?? [],
  ].flat()
  const name = findNode(typed, [...new Set(known)] as NodeId[])?.node
  if (name === undefined)
    throw new Failure(`${typed} is not a node of the cluster; its nodes are ${listed(settings.nodes)}`, exit.usage)
  const staying = settings.nodes.filter(node => node !== name)
  if (staying.length < 2)
    throw new Failure(
      `without ${name} no node could take over; to put a new machine in its place, type: tandem node replace ${name}`,
    )
  const lost = staying.filter(node => here.status?.nodes.some(one => one.name === node && one.lost))
  const members = inSafeOrder(await session.members(name, ...lost))
  const leaving = name === here.name ? here : await reach(name, members, session)

  const hosts = members.map(({ addresses }) => addresses)
  // The addresses of lost nodes are not known, so none can be told from that of the node which leaves.
  const withoutItsAddresses = (text: string): string => (lost.length > 0 ? text : withoutAddresses(text, hosts))
  const edit = ({ 'ha.cf': haCf, haresources, ...others }: FileSet): FileSet => ({
    ...(haCf && { 'ha.cf': withText(haCf, withoutItsAddresses(withoutNode(textOf(haCf), name))) }),
    ...(haresources && { haresources: withText(haresources, withoutHome(textOf(haresources), name, textOf(haCf))) }),
    ...others,
  })
  const { witness } = settings
  const filesFor = (): FileSet => travelling(edit(here.files), [])
  const deliveries = await prepareDeliveries(members, { filesFor, edit }, session)
  const nodes: ChangePlan['nodes'] = new Map([
    ...deliveries.map(({ to, record }) => [to, record] as const),
    ...(leaving ? [[leaving, {}] as const] : []),
  ])
  const reloads = { steps: deliveries.map(one => installStep(one)) }
  const rest = leaving
    ? ''
    : `\n${name} still has its files and the key. Before it returns to the network, type there: systemctl disable tandemd${name === witness ? `\nIf it is the witness of several clusters, name the unit ${unitOf('NAME')} of this one instead.` : ''}\nTo make its key useless, type: tandem key rotate`
  const untold = lost.map(
    node =>
      `\n${node} is lost, so it has not got the new files. To put a new machine in its place, type: tandem node replace ${node}`,
  )
  await carryOut(
    {
      change: { name: `node remove ${name}`, advice: `type: tandem node remove ${name}`, node: name },
      nodes,
      phases: leaving ? [standby(leaving), reloads, retirement(leaving)] : [reloads],
      result: `The cluster has the nodes ${listed(staying)}.${rest}${untold.join('')}`,
    },
    session,
  )
}

/** Undefined if the node is dead. A node that cannot be reached must not run groups that the others then forget. */
async function reach(name: string, members: readonly Member[], session: ChangeSession): Promise<Member | undefined> {
  const remote = await attempt(session.logIn(name))
  const met = remote instanceof Failure ? remote : await session.meet(remote).catch(withoutFiles)
  if (!(met instanceof Failure)) return met
  const views = members.flatMap(({ status }) => status?.nodes.filter(node => node.name === name) ?? [])
  if (views.some(({ state }) => state !== 'dead'))
    throw new Failure(`${met.message}\nNothing was changed, because ${name} may still run.`, exit.failed)
  const group = members.flatMap(({ status }) => status?.groups ?? []).find(({ on }) => on.includes(name))
  if (group !== undefined)
    throw new Failure(
      `${name} cannot be reached, and ${group.name} may still run there; for the remedy, type: tandem status`,
    )
  const lack = remote instanceof Failure ? 'cannot be reached' : 'has no files of this cluster'
  session.terminal.out(`${name} ${lack} and is not heard, so it is removed from the other nodes only.\n`)
  return undefined
}

function withoutFiles(error: unknown): NoFiles {
  if (error instanceof NoFiles) return error
  throw error
}

function standby(node: Member): ChangePhase {
  if (node.status === undefined || node.isWitness) return { steps: [] }
  const groups = groupsOn(node)
  const wasStandby = node.status.nodes.some(({ here, standby }) => here && standby)
  const step = {
    on: node,
    text: groups.length > 0 ? `go into standby; this moves ${listed(groups)} to another node` : 'go into standby',
    run: () => node.ask('order', { verb: 'standby' }),
    undo: async () => (wasStandby ? undefined : node.ask('order', { verb: 'unstandby' })),
  }
  return { steps: [step] }
}

const retirement = (node: Member): ChangePhase => ({
  isFinal: true,
  steps: [
    {
      on: node,
      text: `stop and disable ${unitOf(node.instance)}, delete authkeys, rename ha.cf and haresources to *.removed`,
      run: () => node.ask('retire', {}),
    },
  ],
})
