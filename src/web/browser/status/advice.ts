/** Commands to copy: those in the advice of tandemd, and those that make sense in the present state. */
import { shellWord } from '../../../common/shellWord.ts'
import { briefName } from '../../../config/groupNames.ts'
import type { Overview } from '../../../protocol/overview.ts'
import type { Status } from '../../../protocol/status.ts'
import { successorOf } from '../../../views/answers.ts'
import { isWell } from '../../../views/verdicts.ts'

export interface Step {
  readonly text: string
  readonly command?: string
}

const program = '(?:tandem|systemctl|journalctl|drbdadm|nft|tcpdump|modprobe|apt|apt-get|dnf|ip|ss) '
const one = `${program}(?:"[^"]*"|[^;,()".]|\\.(?=\\S))+`
const commandIn = new RegExp(`: (${one}(?:; ${one})*)`)

/** Splits advice such as `repair the cause, then type: tandem clear web` into sentences and their commands. */
export function stepsOf(advice: string): readonly Step[] {
  const parts = advice.split(commandIn)
  return parts.flatMap((part, at) => {
    if (at % 2 === 1) return []
    const [text, command] = [part.replace(/^[\s;,.()]+/, ''), parts[at + 1]?.trim()]
    return command === undefined ? (text === '' ? [] : { text }) : { text: `${text}:`, command }
  })
}

export function nextSteps({ status, lastMove }: Overview): readonly Step[] {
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
    [isWellNow && next, 'Rehearse a fail-over and measure it', 'tandem drill'],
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
