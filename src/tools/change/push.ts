/** `tandem push`: brings the files of this node to all others. */
import { exit } from '../../common/exitCodes.ts'
import { Failure } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { isScript, textOf, versionOf } from '../../files/sharedFiles.ts'
import { installStep, noteWitness, prepareDeliveries, travelling, type Wish, wantedOn } from './deliveries.ts'
import { nodesIn } from './editNodes.ts'
import { inSafeOrder, type Member } from './member.ts'
import { type ChangeStep, carryOut, refuseIfBusy } from './plan.ts'
import { isEarlier, refuseUnreadable } from './releases.ts'
import type { ChangeSession } from './session.ts'
import { fromWitness } from './witnessAnswers.ts'

/** @param addition the change that `tandem add` makes in the files. */
export async function push(session: ChangeSession, addition?: NonNullable<Wish['edit']>): Promise<void> {
  const { here, named, settings, terminal } = session
  refuseIfBusy([here], 'push')
  if (here.status)
    refuseOtherNodes(
      here.status.nodes.map(node => node.name),
      session,
    )
  const members = await session.members()
  refuseIfBusy(members, 'push')
  const nodes = members.filter(({ isWitness }) => !isWitness)
  for (const { files } of nodes) if (files['ha.cf']) refuseOtherNodes(nodesIn(textOf(files['ha.cf'])), session)

  const wish: Wish = addition
    ? { filesFor: () => travelling(addition(here.files), ['agents.ini']), edit: addition }
    : { filesFor: () => travelling(here.files, named) }
  const apart = exceptionsIn(nodes, session)
  for (const node of nodes) noteLeftAlone(node, session)
  const needsWork = (node: Member): boolean =>
    node.change !== undefined ||
    node.hasChange === true ||
    (node.status !== undefined && !node.isLoaded) ||
    Object.entries(wantedOn(node, members, wish, session)).some(
      ([name, file]) => versionOf(file) !== versionOf(node.files[name]),
    )
  const names = listed(settings.nodes)
  const files = nodes.some(node => keepsAgentsIni(node, session)) ? 'ha.cf, haresources, keys and scripts' : 'files'
  if (!members.some(needsWork)) {
    const { errors } = await here.ask('check', { files: {} })
    if (errors.length > 0)
      throw new Failure(`the files have errors:\n  ${errors.join('\n  ')}\nNothing was changed.`, exit.failed)
    // The files may have been copied by hand, to a node whose daemon is stopped and would not start with them.
    for (const node of members.filter(one => isEarlier(one, here)))
      await refuseUnreadable(node, {}, await node.ask('check', { files: {} }), session)
    noteWitness(members, wish, session)
    return terminal.out(`Nothing to do: ${names} use the same ${files}${apart}.\n`)
  }

  // This node comes last, because its former files are gone: only tandemd can still return to their lines.
  const order = [...inSafeOrder(members.filter(node => node !== here)), here]
  const deliveries = await prepareDeliveries(order, wish, session)
  const refusals = deliveries.flatMap(({ to, refusal }) =>
    refusal && needsWork(to)
      ? `  ${to.name}: ${clean(refusal)}\n${to.isWitness ? `  ${fromWitness(to.name)}\n` : ''}`
      : [],
  )
  if (refusals.length > 0) throw new Failure(`a reload would be refused:\n${refusals.join('')}Nothing was changed.`)
  const command = ['tandem push', ...named.map(shellWord), ...(session.flags.overwrite ? ['--overwrite'] : [])].join(
    ' ',
  )
  const stopped = members.filter(({ status }) => status === undefined).map(({ name }) => name)
  await carryOut(
    {
      change: {
        name: 'push',
        advice: `type on ${here.name}: ${addition ? 'tandem add' : command}`,
      },
      nodes: new Map(deliveries.map(({ to, record }) => [to, record])),
      phases: [{ steps: deliveries.filter(({ to }) => needsWork(to)).map(one => tried(installStep(one), session)) }],
      result: `${names} have the same ${files}${apart}.${stopped.length > 0 ? ` tandemd does not run on ${listed(stopped)}.` : ''}`,
    },
    session,
  )
}

/** A new line may start only after the other nodes have reloaded, and fail then. */
function tried(step: ReturnType<typeof installStep>, { terminal }: ChangeSession): ChangeStep {
  const { on } = step
  return {
    ...step,
    async check(id) {
      const waiting = step.result()?.isWaiting && (await on.ask('result', { id }))
      if (waiting) terminal.out(`${on.name}: ${clean(waiting)}\n`)
    },
    async undo(id) {
      if (step.result()?.hasNewLines) await on.ask('takeBack', { id, why: '"tandem push" has failed on another node' })
      await step.undo!(id)
    },
  }
}

/** Adding and removing a node change the size of the quorum, so they need steps in another order. */
function refuseOtherNodes(former: readonly string[], { settings }: ChangeSession): void {
  const added = settings.nodes.find(node => !former.includes(node))
  const removed = former.find(node => !settings.nodes.some(one => one === node))
  if (added !== undefined)
    throw new Failure(`ha.cf lists the new node ${added}; to add it, type: tandem node add ${added}`)
  if (removed !== undefined)
    throw new Failure(`ha.cf no longer lists ${removed}; to remove that node, type: tandem node remove ${removed}`)
}

function noteLeftAlone(node: Member, session: ChangeSession): void {
  const { here, terminal } = session
  const own = Object.keys(node.files).filter(name => isScript(name) && !here.files[name])
  if (own.length > 0)
    terminal.out(`Left alone, because ${node.name} has it and this node does not: ${own.join(', ')}\n`)
  if (here.files['agents.ini'] && keepsAgentsIni(node, session))
    terminal.out(`agents.ini differs on ${node.name}, and is left alone. To copy it, type: tandem push agents.ini\n`)
}

const keepsAgentsIni = ({ files }: Member, { here, named }: ChangeSession): boolean =>
  !named.includes('agents.ini') && versionOf(here.files['agents.ini']) !== versionOf(files['agents.ini'])

/** Follows "have the same". */
function exceptionsIn(nodes: readonly Member[], session: ChangeSession): string {
  const { witness } = session.settings
  const others = nodes.filter(node => keepsAgentsIni(node, session)).map(({ name }) => name)
  const exceptions = [
    ...(others.length > 0 ? [`agents.ini differs on ${listed(others)}`] : []),
    ...(witness ? [`the witness ${witness} has only what it needs`] : []),
  ]
  return exceptions.length === 0 ? '' : `, ${others.length > 0 ? 'but' : 'except that'} ${exceptions.join(', and ')}`
}
