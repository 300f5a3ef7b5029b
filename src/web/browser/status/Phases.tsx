/** A move as a picture: a bar for each phase, which begins where the one before it has ended. */
import { fineSpan, tenths } from '../../../common/duration.ts'
import type { Overview } from '../../../protocol/overview.ts'
import type { Phase } from '../../../protocol/timeline.ts'
import { Text } from './Text.tsx'

export interface Bar extends Omit<Phase, 'name'> {
  readonly name: string
  /** The phase has not ended yet. */
  readonly isOpen?: true
}

const duration = (ms: number): string => (ms < 999.5 ? fineSpan(ms) : tenths(ms / 1000))

const captions: Partial<Record<Phase['name'], (what: string) => string>> = {
  detect: what => `since the ${what}`,
  fence: node => `until it is confirmed that ${node} is off`,
}

/** With more phases than this, starts or stops that follow each other share a bar. */
const barsMax = 8

export function barsOf(given: readonly Phase[]): readonly Bar[] {
  const phases = given.map(one => ({ ...one, what: captions[one.name]?.(one.what) ?? one.what }))
  if (phases.length <= barsMax) return phases
  const bars: Bar[] = []
  for (const phase of phases) {
    const last = bars.at(-1)
    if (last?.name !== phase.name || phase.failed || last.failed) bars.push(phase)
    else bars[bars.length - 1] = { ...last, what: `${last.what}, ${phase.what}`, tookMs: last.tookMs + phase.tookMs }
  }
  return bars
}

/** The phases of the move that is under way, up to the present; none if this node knows no such move. */
export function barsSoFar({ status, checking, lastMove }: Overview): readonly Bar[] {
  const dead = status.nodes.find(({ name }) => checking.includes(name))
  if (dead !== undefined) {
    const detectMs = status.timing.deadtimeS * 1000
    const tookMs = Math.max(0, (dead.silentS ?? 0) * 1000 - detectMs)
    return [
      { name: 'detect', what: '', beginsMs: 0, tookMs: detectMs },
      { name: dead.fence ? 'fence' : 'check', what: '', beginsMs: detectMs, tookMs, isOpen: true },
    ]
  }
  const group = status.groups.find(({ name }) => name === lastMove?.group)
  if (lastMove?.state !== 'unfinished' || group === undefined) return []
  const tookMs = Math.max(0, Date.parse(status.time) - Date.parse(lastMove.time) - lastMove.totalMs)
  const name = group.state === 'starting' ? 'start' : group.state === 'stopping' ? 'stop' : 'wait'
  const open = { name, what: '', beginsMs: lastMove.totalMs, tookMs, isOpen: true } as const
  return [...barsOf(lastMove.phases).map(bar => ({ ...bar, what: '' })), open]
}

export function Phases({ bars }: { readonly bars: readonly Bar[] }) {
  const totalMs = bars.reduce((sum, { tookMs }) => sum + tookMs, 0)
  const percent = (ms: number): string => `${totalMs === 0 ? 0 : (100 * ms) / totalMs}%`
  const total: Bar = { name: bars.at(-1)?.isOpen ? 'so far' : 'total', what: '', beginsMs: 0, tookMs: totalMs }
  return (
    <ol class="phases">
      {[...bars, total].map((bar, at) => (
        <li key={at} class={bar === total ? 'total' : bar.isOpen ? 'open' : ''}>
          <span>{bar.name}</span>
          <span class="bar">
            <i style={{ '--from': percent(bar.beginsMs), '--long': percent(bar.tookMs) }} />
          </span>
          <span>
            <Text text={`${bar.failed ? 'failed, ' : ''}${duration(bar.tookMs)}`} sign={bar.failed && 'now'} />
          </span>
          {bar.what !== '' && <small>{bar.what}</small>}
        </li>
      ))}
    </ol>
  )
}
