/** Shows the steps of a change, and carries them out: all of them, or none. */

import { randomUUID } from 'node:crypto'
import { exit } from '../../common/exitCodes.ts'
import { Failure } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import type { FileChange } from '../../files/change.ts'
import { confirm } from '../../remote/questions.ts'
import { table } from '../../system/table.ts'
import { isDown, isServing } from '../../views/groupStates.ts'
import { type Member, NodeLost, notConfirmed } from './member.ts'
import type { ChangeSession } from './session.ts'

export interface ChangeStep {
  readonly on: Member
  /** Such as `write ha.cf, reload`. */
  readonly text: string
  /** Both get the id of the change. `undo` must also work if `run` has failed. */
  run(id: string): Promise<void>
  undo?(id: string): Promise<void>
  /** Called when all steps of the phase are done. Rejects if this one has failed after all. */
  check?(id: string): Promise<void>
}

export interface ChangePlan {
  readonly change: Pick<FileChange, 'name' | 'advice' | 'node' | 'key' | 'witnessKey'>
  /** The nodes that take part, each with its own part of the record. */
  readonly nodes: ReadonlyMap<Member, Pick<FileChange, 'wanted' | 'prepared'>>
  /** A phase begins only if the one before is complete on all nodes. If a node is lost, the others still finish the phase. */
  readonly phases: readonly ChangePhase[]
  /** The last lines of the output. */
  readonly result: string
}

export interface ChangePhase {
  readonly steps: readonly ChangeStep[]
  /** From this phase on, a failure undoes nothing. The change then stays unfinished. */
  readonly isFinal?: boolean
}

/** Refuses a change while another one is unfinished. */
export function refuseIfBusy(members: readonly Member[], name: string): void {
  const other = members.find(({ change }) => change !== undefined && change.name !== name)?.change
  if (other) throw new Failure(`the change "${other.name}" is not finished; first ${other.advice}`)
}

export async function carryOut(plan: ChangePlan, { terminal, flags, here }: ChangeSession): Promise<void> {
  const steps = plan.phases.flatMap(phase => phase.steps)
  if (steps.length > 0) terminal.out('Steps:\n')
  for (const [at, line] of table(steps.map(({ on, text }) => [on.name, text])).entries())
    terminal.out(`  ${at + 1}. ${line}\n`)
  if (flags.dryRun) return terminal.out('Nothing was changed, because of --dry-run.\n')
  if (!(await confirm(terminal, 'Go on?', flags.yes))) throw notConfirmed(terminal)

  const change = { ...plan.change, id: randomUUID(), by: here.name, time: new Date().toISOString() }
  const progress: Progress = { plan, change, begun: [], lost: new Set(), isFinal: false }
  // This node comes last. If it dies, it may start again with its edited files, and the others must be able to follow it.
  const nodes = [...plan.nodes].sort(([a], [b]) => Number(a === here) - Number(b === here))
  try {
    for (const [node, part] of nodes)
      await unlessLost(node, progress, () => node.ask('begin', { change: { ...change, ...part } }))
    for (const phase of plan.phases) {
      if (progress.lost.size > 0) break
      progress.isFinal ||= phase.isFinal === true
      for (const step of phase.steps) {
        progress.begun.push(step)
        if (await unlessLost(step.on, progress, () => step.run(change.id)))
          terminal.out(`Step ${steps.indexOf(step) + 1} of ${steps.length} is done.\n`)
      }
      for (const step of phase.steps) await unlessLost(step.on, progress, async () => step.check?.(change.id))
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    throw new Failure(`${error.message}\n${await retreat(progress)}`, error.code)
  }
  for (const [node, { wanted = {} }] of nodes)
    if (progress.lost.size === 0)
      await unlessLost(node, progress, () => despiteWitness(node, node.ask('end', { id: change.id, equal: wanted })))
  if (progress.lost.size > 0) throw new Failure(lostText(progress), exit.failed)
  terminal.out(`${plan.result}\n`)
}

interface Progress {
  readonly plan: ChangePlan
  readonly change: FileChange
  readonly begun: ChangeStep[]
  readonly lost: Set<Member>
  isFinal: boolean
}

/** Returns false if the node does not answer, now or earlier. */
async function unlessLost(node: Member, { lost }: Progress, work: () => Promise<void>): Promise<boolean> {
  try {
    if (!lost.has(node)) await work()
  } catch (error) {
    if (!(error instanceof NodeLost)) throw error
    lost.add(node)
  }
  return !lost.has(node)
}

/** The record on a witness only makes a warning there. A witness that refuses to change it must not keep the nodes from ending theirs. */
const despiteWitness = (node: Member, work: Promise<void>): Promise<void> =>
  work.catch((error: unknown) => {
    if (!node.isWitness || error instanceof NodeLost) throw error
  })

function lostText({ lost, change }: Progress): string {
  const names = listed([...lost].map(({ name }) => name))
  return `the connection to ${names} is lost, so the change is not finished\nTo see the state, type: tandem status\nWhen ${names} can be reached again, ${change.advice}`
}

/** Undoes the steps after a failure, the last one first. Returns what to tell the administrator. */
async function retreat(progress: Progress): Promise<string> {
  const { plan, change, begun, lost } = progress
  const unfinished = `The change is not finished. Remove the cause, then ${change.advice}`
  if (progress.isFinal) return unfinished
  try {
    // Withdraw the prepared files first. Otherwise a node could still catch up with a peer that is about to go back.
    for (const [node, { wanted }] of plan.nodes)
      await unlessLost(node, progress, () => despiteWitness(node, node.ask('begin', { change: { ...change, wanted } })))
    for (const step of begun.toReversed()) await unlessLost(step.on, progress, async () => step.undo?.(change.id))
    if (lost.size > 0) return `The steps were undone on the other nodes, but ${lostText(progress)}`
    // An earlier run of the command may have done steps that this one cannot undo.
    if ([...plan.nodes.keys()].some(node => node.change !== undefined)) return unfinished
    for (const node of plan.nodes.keys()) await despiteWitness(node, node.ask('end', { id: change.id, equal: {} }))
    const down = await downSince(plan)
    if (down.length === 0) return 'All steps were undone: the cluster is in the old state.'
    return `All steps were undone, but ${listed(down)} does not run; to see why, type: tandem status`
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    return `A step could not be undone: ${error.message}\n${unfinished}`
  }
}

/** The groups that ran before the change, and that no node runs or is starting now. */
async function downSince({ nodes }: ChangePlan): Promise<readonly string[]> {
  const running = [...nodes.keys()].flatMap(({ status }) => status?.groups.filter(isServing) ?? [])
  const down = new Set(running.map(({ name }) => name))
  for (const node of [...nodes.keys()].filter(({ status, isWitness }) => status !== undefined && !isWitness))
    for (const group of (await node.ask('read', { more: [] })).status?.groups ?? [])
      if (!isDown(group) || (group.state === 'starting' && group.why === undefined && group.failedOn.length === 0))
        down.delete(group.name)
  return [...down]
}
