/** Commands to copy: those in the advice of tandemd, and those that make sense in the present state. */

import { shellWord } from '../../../common/shellWord.ts'
import { briefName } from '../../../config/groupNames.ts'
import type { Overview } from '../../../protocol/overview.ts'
import type { Finding, Status } from '../../../protocol/status.ts'
import { successorOf } from '../../../views/answers.ts'
import { isWell } from '../../../views/groupStates.ts'

/** A step as the page shows it. */
export interface Shown {
  readonly text: string
  readonly command?: string
  /** Where to type the command; missing: on any node. */
  readonly on?: readonly string[]
}

/** @param here the node that gives the advice. */
export function stepsOf({ fix, commands }: Pick<Finding, 'fix' | 'commands'>, here?: string): readonly Shown[] {
  const shown: Shown[] = []
  for (const { text, command, on = here } of commands ?? (fix === undefined ? [] : [{ text: fix }])) {
    const nodes = on === undefined ? [] : [on]
    const last = shown.at(-1)
    if (command === undefined) shown.push({ text })
    else if (text === '' && last?.command === command)
      shown.splice(-1, 1, { ...last, on: [...(last.on ?? []), ...nodes] })
    else shown.push({ text: `${text}:`, command, ...(nodes.length > 0 && { on: nodes }) })
  }
  return shown
}

export function nextSteps({ status, lastMove }: Overview): readonly Shown[] {
  const { groups, nodes } = status
  const group = groups.find(one => !isWell(one)) ?? groups[0]
  const name = group ? briefName(group, groups) : ''
  const isWellNow = status.state === 'ok'
  const next = group && successorOf(group)?.node
  const steps: readonly (readonly [applies: unknown, text: string, command: string])[] = [
    [
      isWellNow && next,
      `Move ${group?.name} to ${next}`,
      `tandem move ${shellWord(name)} --to ${shellWord(next ?? '')}`,
    ],
    [isWellNow && isUnproven(status), 'Prove fencing: switch a node off and on', 'tandem fence prove'],
    [isWellNow && next, 'Cause a fail-over and measure it', 'tandem drill'],
    [isWellNow && next, 'Before a network switch is restarted', 'tandem disarm --for 30m --reason WHY'],
    [!isWellNow, 'What has happened, in order', 'tandem history --since 1h'],
    [
      nodes.some(({ links }) => links.some(({ state }) => state !== 'up')),
      'Which node hears which?',
      'tandem status --links',
    ],
    [group, `Why is ${group?.name} where it is?`, `tandem explain ${shellWord(name)}`],
    [!isWellNow && lastMove, 'The parts of the last move', 'tandem timeline'],
  ]
  return steps.flatMap(([applies, text, command]) => (applies ? { text, command } : []))
}

const isUnproven = ({ nodes }: Status): boolean => nodes.some(({ here, fence }) => !here && fence && !fence.proven)
