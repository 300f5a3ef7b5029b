/** `tandem push`: brings the files of this node to all others. */
import { exit } from '../../common/exitCodes.ts'
import { shellWord } from '../../common/shellWord.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { type FileSet, isScript, textOf, versionOf } from '../../files/sharedFiles.ts'
import { installStep, prepareDeliveries, travelling } from './deliveries.ts'
import { nodesIn } from './editNodes.ts'
import { Failure, inSafeOrder, type Member } from './member.ts'
import { carryOut, refuseIfBusy, type Step } from './plan.ts'
import { isEarlier, refuseUnreadable } from './releases.ts'
import type { Session } from './session.ts'
import { hasOwnHaCf, witnessFiles } from './witnessFiles.ts'

export async function push(session: Session): Promise<void> {
  const { here, named, settings, terminal } = session
  refuseIfBusy([here], 'push')
  if (here.status)
    refuseOtherNodes(
      here.status.nodes.map(node => node.name),
      session,
    )
  const members = await session.members()
  refuseIfBusy(members, 'push')
  for (const { files } of members) if (files['ha.cf']) refuseOtherNodes(nodesIn(textOf(files['ha.cf'])), session)

  const { witness } = settings
  if (here.name === witness && hasOwnHaCf(here, members))
    throw new Failure(
      'the ha.cf of this witness does not have the links of the nodes; type the command on another node',
    )
  function filesFor(node: Member): FileSet {
    const files = travelling(here.files, named, node.name === witness)
    return node.name === witness && node !== here ? witnessFiles(node, files, members) : files
  }
  const adapted = members.find(node => versionOf(filesFor(node)['ha.cf']) !== versionOf(here.files['ha.cf']))
  const apart = adapted ? `, except that the ha.cf of ${adapted.name} has only the lines for this witness` : ''
  for (const node of members) if (node.name !== witness && here.name !== witness) noteLeftAlone(node, session)
  const needsWork = (node: Member): boolean =>
    node.change !== undefined ||
    (node.status !== undefined && !node.isLoaded) ||
    Object.entries(filesFor(node)).some(([name, file]) => versionOf(file) !== versionOf(node.files[name]))
  const names = listed(settings.nodes)
  if (!members.some(needsWork)) {
    const { errors } = await here.ask('check', { files: {} })
    if (errors.length > 0)
      throw new Failure(`the files have errors:\n  ${errors.join('\n  ')}\nNothing was changed.`, exit.failed)
    // The files may have been copied by hand, to a node whose daemon is stopped and would not start with them.
    for (const node of members.filter(one => isEarlier(one, here)))
      await refuseUnreadable(node, {}, await node.ask('check', { files: {} }), session)
    return terminal.out(`Nothing to do: ${names} use the same files${apart}.\n`)
  }

  // This node comes last, because its former files are gone: only tandemd can still return to their lines.
  const order = [...inSafeOrder(members.filter(node => node !== here)), here]
  const deliveries = await prepareDeliveries(order, { filesFor, witness }, session)
  const refusals = deliveries.flatMap(({ to, refusal }) =>
    refusal && needsWork(to) ? `  ${to.name}: ${clean(refusal)}\n` : [],
  )
  if (refusals.length > 0) throw new Failure(`a reload would be refused:\n${refusals.join('')}Nothing was changed.`)
  const command = ['tandem push', ...named.map(shellWord), ...(session.flags.overwrite ? ['--overwrite'] : [])].join(
    ' ',
  )
  const stopped = members.filter(({ status }) => status === undefined).map(({ name }) => name)
  await carryOut(
    {
      change: { name: 'push', advice: `type on ${here.name}: ${command}` },
      nodes: new Map(deliveries.map(({ to, record }) => [to, record])),
      phases: [{ steps: deliveries.filter(({ to }) => needsWork(to)).map(one => tried(installStep(one), session)) }],
      result: `${names} have the same files${apart}.${stopped.length > 0 ? ` tandemd does not run on ${listed(stopped)}.` : ''}`,
    },
    session,
  )
}

/** A new line may start only after the other nodes have reloaded, and fail then. A node of release 0.2.0 tells nothing of that. */
function tried(step: ReturnType<typeof installStep>, { terminal }: Session): Step {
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

/** Adding and removing a node change the majority, so they need steps in another order. */
function refuseOtherNodes(former: readonly string[], { settings }: Session): void {
  const added = settings.nodes.find(node => !former.includes(node))
  const removed = former.find(node => !settings.nodes.some(one => one === node))
  if (added !== undefined)
    throw new Failure(`ha.cf lists the new node ${added}; to add it, type: tandem node add ${added}`)
  if (removed !== undefined)
    throw new Failure(`ha.cf no longer lists ${removed}; to remove that node, type: tandem node remove ${removed}`)
}

function noteLeftAlone(node: Member, { here, named, terminal }: Session): void {
  const own = Object.keys(node.files).filter(name => isScript(name) && !here.files[name])
  if (own.length > 0)
    terminal.out(`Left alone, because ${node.name} has it and this node does not: ${own.join(', ')}\n`)
  const file = here.files['agents.ini']
  if (file && !named.includes('agents.ini') && versionOf(file) !== versionOf(node.files['agents.ini']))
    terminal.out(`agents.ini differs on ${node.name}, and is left alone. To copy it, type: tandem push agents.ini\n`)
}
