/** Shows how far a long copy is. */
import type { Terminal } from './terminal.ts'

export interface Progress {
  readonly doing: string
  /** During the copy: the bytes copied so far, and an estimate of the total. */
  readonly bytes?: { readonly done: number; readonly about: number }
}

const barSize = 30

/** A progress line such as `[######........]  20 %  52 MB of about 260 MB`. The total is an estimate, so the bar stops at 99 %. */
export function progressText({ doing, bytes }: Progress): string {
  if (bytes === undefined) return doing
  const share = bytes.about > 0 ? Math.min(0.99, bytes.done / bytes.about) : 0
  const full = Math.round(share * barSize)
  const bar = `[${'#'.repeat(full)}${'.'.repeat(barSize - full)}]`
  return `${doing} ${bar} ${`${Math.floor(share * 100)}`.padStart(3)} %  ${megabytes(bytes.done)} of about ${megabytes(bytes.about)}`
}

export const megabytes = (bytes: number): string => `${(bytes / 1_048_576).toFixed(bytes < 10_485_760 ? 1 : 0)} MB`

export interface ProgressBar {
  show(progress: Progress): void
  end(): void
}

const redrawMs = 100

/** Shows the progress of the copy: on a terminal one line that is redrawn, otherwise a new line after each 10 %. */
export function progressBar({
  isTty,
  out,
  nowMs,
}: Pick<Terminal, 'isTty' | 'out'> & { readonly nowMs: () => number }): ProgressBar {
  let last = ''
  let drawnAtMs = Number.NEGATIVE_INFINITY
  return {
    show(progress) {
      const { doing, bytes } = progress
      if (isTty) {
        if (bytes !== undefined && nowMs() - drawnAtMs < redrawMs) return
        drawnAtMs = nowMs()
        out(`\r\u001b[K${progressText(progress)}`)
        return
      }
      const tenth = bytes && bytes.about > 0 ? Math.min(9, Math.floor((bytes.done / bytes.about) * 10)) : 0
      const step = `${doing} ${tenth}`
      if (step !== last) out(`${progressText(progress)}\n`)
      last = step
    },
    end: () => (isTty ? out('\r\u001b[K') : undefined),
  }
}
