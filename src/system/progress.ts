/** Shows how far a long copy is. */
import { span } from '../common/duration.ts'
import type { Terminal } from './terminal.ts'

export interface Progress {
  readonly doing: string
  /** During the copy: the bytes copied so far, and an estimate of the total. */
  readonly bytes?: { readonly done: number; readonly about: number }
  /** `progressBar` adds it, as soon as it knows the speed. */
  readonly leftS?: number | undefined
}

const barSize = 30

/** A progress line such as `[######........]  20 %  52 MB of about 260 MB`. The total is an estimate, so the bar stops at 99 %. */
export function progressText({ doing, bytes, leftS }: Progress): string {
  if (bytes === undefined) return doing
  const share = bytes.about > 0 ? Math.min(0.99, bytes.done / bytes.about) : 0
  const full = Math.round(share * barSize)
  const bar = `[${'#'.repeat(full)}${'.'.repeat(barSize - full)}]`
  const left = leftS === undefined ? '' : `, ${span(Math.ceil(leftS)).replace('.0', '')} left`
  return `${doing} ${bar} ${`${Math.floor(share * 100)}`.padStart(3)} %  ${megabytes(bytes.done)} of about ${megabytes(bytes.about)}${left}`
}

export const megabytes = (bytes: number): string => `${(bytes / 1_048_576).toFixed(bytes < 10_485_760 ? 1 : 0)} MB`

export interface ProgressBar {
  show(progress: Progress): void
  end(): void
}

const redrawMs = 100
const repeatMs = 30_000

/** Returns a function that adds the time left, by the mean speed since the work has begun. */
function withTimeLeft(nowMs: () => number): (progress: Progress) => Progress {
  let first: { readonly doing: string; readonly done: number; readonly atMs: number } | undefined
  return progress => {
    const { doing, bytes } = progress
    if (bytes === undefined) return progress
    if (first?.doing !== doing || bytes.done < first.done) first = { doing, done: bytes.done, atMs: nowMs() }
    const [seconds, copied] = [(nowMs() - first.atMs) / 1_000, bytes.done - first.done]
    if (seconds < 1 || copied === 0 || bytes.done >= bytes.about) return progress
    return { ...progress, leftS: ((bytes.about - bytes.done) * seconds) / copied }
  }
}

/** Shows the progress of the copy: on a terminal one line that is redrawn, otherwise a new line after each 10 % or 30 s. */
export function progressBar({
  isTty,
  out,
  nowMs,
}: Pick<Terminal, 'isTty' | 'out'> & { readonly nowMs: () => number }): ProgressBar {
  let last = ''
  let drawnAtMs = Number.NEGATIVE_INFINITY
  const timed = withTimeLeft(nowMs)
  return {
    show(told) {
      const progress = timed(told)
      const { doing, bytes } = progress
      if (isTty) {
        if (bytes !== undefined && nowMs() - drawnAtMs < redrawMs) return
        drawnAtMs = nowMs()
        out(`\r\u001b[K${progressText(progress)}`)
        return
      }
      const tenth = bytes && bytes.about > 0 ? Math.min(9, Math.floor((bytes.done / bytes.about) * 10)) : 0
      const step = `${doing} ${tenth}`
      if (step === last && (bytes === undefined || nowMs() - drawnAtMs < repeatMs)) return
      out(`${progressText(progress)}\n`)
      last = step
      drawnAtMs = nowMs()
    },
    end: () => (isTty ? out('\r\u001b[K') : undefined),
  }
}
