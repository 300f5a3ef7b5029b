/**
 * The order of the steps that replace keepalived by Tandem, and of the way back. The way back is also the undo of a failed change.
 *
 * No step has a deadline by which the other node must follow. Before keepalived ends on the first node, that of the second node is
 * made unable to add the first one's addresses; and before tandemd ends, keepalived advertises each address from its holder.
 * A node that gets no more orders learns from the heartbeats which way the other one has gone: see keepalivedSteps.ts.
 */
import { type ChangeOverEnd, type ChangeOverOptions, type Conductor, conduct } from './changeOver.ts'
import type { Helper } from './helperClient.ts'

const backTexts = { 'stand-in': 'ready for keepalived', 'resume-keepalived': 'keepalived runs' } as const
const forwardTexts = {
  ...backTexts,
  prepare: 'keepalived will not take the addresses at boot',
  'end-keepalived': 'keepalived has ended, and the addresses stay',
  'start-tandem': 'tandemd runs',
  'set-times': 'tandemd has its final times',
} as const

/** Once the first node may have ended its tandemd, the second one must follow. */
async function resume(first: Helper, second: Helper, { step, last, lost }: Conductor): Promise<void> {
  const order = { step: 'resume-keepalived' } as const
  await step(first, order)
  if (lost.has(first) || last.get(first)?.manager !== 'Tandem') await step(second, order)
}

export async function toTandem(first: Helper, second: Helper, options: ChangeOverOptions): Promise<ChangeOverEnd> {
  const conductor = conduct(first, second, options, forwardTexts)
  const { oneByOne, onBoth, prepare, last, lost } = conductor
  const forward = async (): Promise<boolean> =>
    (await oneByOne(first, second, { step: 'end-keepalived' })) &&
    (await onBoth({ step: 'start-tandem' })) &&
    (await onBoth({ step: 'verify' }))
  if (await prepare()) {
    if (await forward()) await onBoth({ step: 'set-times' })
    else if (lost.size === 0) {
      options.say('Going back to keepalived.')
      if (await onBoth({ step: 'stand-in' })) await resume(first, second, conductor)
    }
  }
  if (lost.size > 0) options.say('Each node now goes on by itself. That can take two minutes.')
  const isWell = (await Promise.all([first, second].map(node => conductor.step(node, { step: 'finish' })))).includes(
    true,
  )
  const { failure: _, ...outcome } = conductor.outcome()
  // A node stays with Tandem only if it hears the tandemd of the other one.
  const isDone =
    lost.size === 1 && isWell && [first, second].every(node => lost.has(node) || last.get(node)?.manager === 'Tandem')
  return isDone ? outcome : conductor.outcome()
}

export async function toKeepalived(first: Helper, second: Helper, options: ChangeOverOptions): Promise<ChangeOverEnd> {
  const conductor = conduct(first, second, options, backTexts)
  const { step, onBoth, prepare, isGivenUp, lost } = conductor
  if ((await prepare()) && (await onBoth({ step: 'stand-in' })) && !isGivenUp()) await resume(first, second, conductor)
  const isBack = conductor.outcome().failure === undefined
  // A node finishes without that order too, and its helper then ends. So nobody may be left to repeat a lost answer.
  const finishes = async (node: Helper): Promise<boolean> => (await step(node, { step: 'finish' })) || lost.has(node)
  const isFinished = (await Promise.all([first, second].map(finishes))).every(Boolean)
  const { failure: _, ...outcome } = conductor.outcome()
  return isBack && isFinished ? outcome : conductor.outcome()
}
