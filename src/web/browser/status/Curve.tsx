/** The silences of one heartbeat link as a small curve. Its upper edge is deadtime, and its right edge is the present. */
import { span } from '../../../common/duration.ts'
import type { LinkStatus, Status } from '../../../protocol/status.ts'
import { Text } from './Text.tsx'

interface Props {
  readonly link: LinkStatus
  readonly gapsS: readonly number[]
  /** The number of points of the longest curve, so that all curves have the same time axis. */
  readonly points: number
  readonly timing: Status['timing']
}

export function Curve({ link, gapsS, points, timing }: Props) {
  // The last point comes from the present status, because tandemd adds a point only every few seconds.
  const all = [...gapsS, Math.max(link.lastS ?? 0, link.recentGapS ?? 0)]
  const from = points - gapsS.length
  const steps = all.map(
    (gapS, at) => `V${(100 - 100 * Math.min(1, gapS / timing.deadtimeS)).toFixed(1)}H${from + at + 1}`,
  )
  const line = `M${from} ${steps.join('').slice(1)}`
  const longestS = Math.max(...all)
  const isDead = link.state === 'dead'
  return (
    <div class="curve">
      <svg viewBox={`0 0 ${points + 1} 100`} preserveAspectRatio="none" aria-hidden="true">
        <path class="limit" d={`M0 0H${points + 1}`} />
        <path class="area" d={`${line}V100H${from}z`} />
        <path d={line} />
      </svg>
      <span>
        <span class="unseen">{isDead ? 'the link is' : 'longest silence'}</span>
        <Text text={isDead ? 'dead' : span(longestS)} sign={isDead ? 'soon' : undefined} />
      </span>
    </div>
  )
}
