/**
 * The order of the steps that replace Heartbeat by Tandem, and of the steps back.
 *
 * Heartbeat and Tandem cannot hear each other, so a node starts one of them only when the other node is known to run neither or the
 * same. The first node is one without groups, if there is one: it can be without a manager for any time. The second node starts
 * tandemd as soon as its Heartbeat has ended. So if the connection is lost at any point, the second node has a manager.
 */
import type { Helper } from './helperClient.ts'
import type { HelperAnswer, HelperOrder } from './orders.ts'
import type { Manager } from './tandemService.ts'

export interface ChangeOverEnd {
  /** Why the change was given up; undefined if it is done. */
  readonly failure?: string
  /** What manages each node now. A node that has stopped answering is missing. */
  readonly managers: ReadonlyMap<string, Manager>
  readonly notes: readonly string[]
}

export interface ChangeOverOptions {
  readonly isInterrupted: () => boolean
  /** Gets a text for each step that is done, and for each failure. */
  readonly say: (text: string, node?: string) => void
}

type DoneTexts = Partial<Record<HelperOrder['step'], string>>

const heartbeatTexts: DoneTexts = {
  prepare: 'Heartbeat will not start at boot',
  'end-heartbeat': 'Heartbeat has ended',
  'start-tandem': 'tandemd runs',
  'start-heartbeat': 'Heartbeat runs',
}

export interface Conductor {
  /** Returns whether the step has succeeded. A node that has not answered once gets no more orders. */
  step(node: Helper, order: HelperOrder): Promise<boolean>
  oneByOne(a: Helper, b: Helper, order: HelperOrder): Promise<boolean>
  onBoth(order: HelperOrder): Promise<boolean>
  /** Sends `prepare`, and returns whether the change may begin. */
  prepare(): Promise<boolean>
  /** Whether Ctrl-C was pressed. That then counts as the failure. */
  isGivenUp(): boolean
  readonly last: ReadonlyMap<Helper, HelperAnswer>
  readonly lost: ReadonlySet<Helper>
  outcome(): ChangeOverEnd
}

/** Sends the orders, and keeps the answers. */
export function conduct(first: Helper, second: Helper, options: ChangeOverOptions, doneTexts: DoneTexts): Conductor {
  const { isInterrupted, say } = options
  const last = new Map<Helper, HelperAnswer>()
  const lost = new Set<Helper>()
  const notes = new Set<string>()
  let failure: string | undefined

  async function step(node: Helper, order: HelperOrder): Promise<boolean> {
    if (lost.has(node)) return false
    const answer = await node.send(order)
    if (answer === undefined) lost.add(node)
    else last.set(node, answer)
    for (const note of answer?.notes ?? []) notes.add(note)
    const why = answer === undefined ? 'the node does not answer' : answer.failure
    const text = why === undefined ? doneTexts[order.step] : `FAILED: ${why}`
    if (text !== undefined) say(text, node.name)
    if (why !== undefined) failure ??= `a step has failed on ${node.name}`
    return why === undefined
  }

  const oneByOne = async (a: Helper, b: Helper, order: HelperOrder) => (await step(a, order)) && (await step(b, order))
  const onBoth = async (order: HelperOrder) =>
    (await Promise.all([step(first, order), step(second, order)])).every(Boolean)

  function isGivenUp(): boolean {
    if (!isInterrupted()) return false
    failure = 'the command was interrupted'
    return true
  }

  function outcome(): ChangeOverEnd {
    const managers = new Map([...last].flatMap(([node, { manager }]) => (lost.has(node) ? [] : [[node.name, manager]])))
    return { ...(failure !== undefined && { failure }), managers, notes: [...notes] }
  }

  const prepare = async (): Promise<boolean> => (await onBoth({ step: 'prepare' })) && !isGivenUp()
  return { step, oneByOne, onBoth, prepare, isGivenUp, last, lost, outcome }
}

export async function changeOver(first: Helper, second: Helper, options: ChangeOverOptions): Promise<ChangeOverEnd> {
  const { step, oneByOne, onBoth, prepare, last, lost, outcome } = conduct(first, second, options, heartbeatTexts)

  async function forward(): Promise<boolean> {
    return (
      (await oneByOne(first, second, { step: 'end-heartbeat' })) &&
      // At the same time: until a tandemd hears the other node, its addresses depend on the answers of the ping nodes.
      (await onBoth({ step: 'start-tandem' })) &&
      (await onBoth({ step: 'verify' }))
    )
  }

  async function back(): Promise<void> {
    options.say('Going back to Heartbeat.')
    if (!(await oneByOne(first, second, { step: 'end-tandem' }))) return
    // If Heartbeat starts on both nodes, it starts each group on its home. If it has kept running on one, it starts all groups there.
    const groups = last.get(second)?.manager === 'Heartbeat' ? 'all' : 'foreign'
    if (await onBoth({ step: 'release', groups })) await oneByOne(second, first, { step: 'start-heartbeat' })
  }

  if ((await prepare()) && !(await forward()) && lost.size === 0) await back()
  const isPeerUnmanaged = !lost.has(second) && last.get(second)?.manager === 'none'
  await Promise.all([step(first, { step: 'finish', isPeerUnmanaged }), step(second, { step: 'finish' })])
  return outcome()
}
