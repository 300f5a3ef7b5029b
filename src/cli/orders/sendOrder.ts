/** Sends an order, such as a move, and prints its progress and its result. */
import { span } from '../../common/duration.ts'
import { exit } from '../../common/exitCodes.ts'
import { shellWord } from '../../common/shellWord.ts'
import { clean } from '../../common/untrustedText.ts'
import type { Order } from '../../core/events.ts'
import type { Terminal } from '../../system/terminal.ts'
import { clockOf, dayOf } from '../../views/localTime.ts'
import { askAndShow, type DaemonAnswer } from '../frame/client.ts'

export interface OrderOptions {
  readonly runDir: string
  /** False: return as soon as the daemon has accepted or refused the order. */
  readonly wait: boolean
  readonly timeoutS: number
  /** Print only failures. */
  readonly quiet: boolean
  /** Print what would happen, and change nothing. */
  readonly dryRun?: boolean
}

export const usualOrder: Omit<OrderOptions, 'runDir'> = { wait: true, timeoutS: 60, quiet: false }

/** Sends an order to the daemon, prints its progress and result, and returns the exit code: done, failed, refused or timed out. */
export function orderCommand(order: Order, options: OrderOptions, terminal: Terminal): Promise<number> {
  const timeoutMs = Math.round(options.timeoutS * 1000)
  const say = (line: string): void => {
    if (!options.quiet) terminal.out(`${/^ */.exec(line)![0]}${clean(line)}\n`)
  }
  function show(answer: DaemonAnswer<'order'>): number {
    const code = answer.code ?? exit.done
    const { moved, text } = resultOf(order, answer)
    moved.forEach(say)
    if (code === exit.done) text.forEach(say)
    else terminal.err(`tandem: ${text.map(clean).join('; ') || failures[code] || `failed with code ${code}`}\n`)
    const hint = undoHint(order)
    if (code === exit.done && hint !== undefined && !options.dryRun) say(hint)
    return code
  }
  const how = { wait: options.wait, timeoutMs, ...(options.dryRun && { dryRun: true }) }
  return askAndShow(options.runDir, { verb: 'order', order, ...how }, terminal, show, { onNote: say })
}

/** How the operator can undo the order. */
function undoHint(order: Order): string | undefined {
  switch (order.verb) {
    case 'standby':
      return 'to undo: tandem unstandby'
    case 'disarm':
      return `disarm ends by itself at about ${clockAfter(order.forMs)}; to end it now, type: tandem arm`
    case 'maintenance-on':
      return `maintenance ends by itself at about ${clockAfter(order.forMs)}; to end it now, type: tandem maintenance off${order.group === undefined ? '' : ` ${shellWord(order.group)}`}`
    default:
      return undefined
  }
}

/** The time of day after this delay, such as `14:05:10`; with the date if it is not today. */
function clockAfter(ms: number): string {
  const [now, then] = [new Date(), new Date(Date.now() + ms)]
  const day = now.toDateString() === then.toDateString() ? '' : `${dayOf(then.toISOString())} `
  return `${day}${clockOf(then.toISOString()).slice(0, 8)}`
}

/** The message for each exit code of an unsuccessful order. Used only if the daemon sends no text. */
const failures: Readonly<Record<number, string>> = {
  [exit.failed]: 'the order failed; to see the reason, type: tandem status',
  [exit.refused]: 'the daemon refused the order and gave no reason; see "journalctl -u tandemd"',
  [exit.timedOut]: 'the order is not done yet, but still in progress; to follow it, type: tandem status --watch',
}

/**
 * The lines to print after an order. `moved`: one line for each group that has moved. `text`: the daemon's own message. Its first
 * paragraph is left out after a successful move because it would say the same.
 */
function resultOf(
  order: Order,
  { moved = [], text = '', code = exit.done }: DaemonAnswer<'order'>,
): { moved: string[]; text: string[] } {
  const moving = order.verb !== 'clear' && order.verb !== 'unstandby'
  const lines = moving
    ? moved.map(({ group, owner, ms }) => `group ${group} active on ${owner} after ${after(ms)}`)
    : []
  const told = code === exit.done && lines.length > 0
  const paragraphs = text.split('\n\n').slice(told ? 1 : 0)
  return { moved: lines, text: paragraphs.flatMap(one => one.split('\n')).filter(line => line !== '') }
}

function after(ms: number): string {
  return ms < 100 ? `${Math.round(ms)} ms` : span(ms / 1000)
}
