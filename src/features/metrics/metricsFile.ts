/** Writes the metrics to the file that ha.cf names, for the textfile collector of Prometheus. */
import { rm } from 'node:fs/promises'
import type { Level } from '../../core/noteText.ts'
import type { Finding, Status } from '../../protocol/status.ts'
import { withTimeLimit } from '../../system/clock.ts'
import { replaceShared } from '../../system/durableFiles.ts'
import { inFolderOf } from '../../system/heldFiles.ts'
import { metricsText } from '../../views/metrics.ts'

/** The file that the `metrics` line in ha.cf names. The textfile collector of node_exporter reads it. */
export interface MetricsFile {
  /** From now on, the figures are written to this file; undefined: to no file. */
  use(path: string | undefined): void
  /** Why the file cannot be written. */
  problems(): readonly Finding[]
}

export function keepMetricsFile(status: () => Promise<Status>, say: (level: Level, text: string) => void): MetricsFile {
  let path: string | undefined
  let why: string | undefined
  /** True during a write. No second write begins meanwhile, so that writes do not pile up while the disk hangs. */
  let writing = false

  async function write(): Promise<void> {
    const to = path
    if (to === undefined || writing) return
    writing = true
    const work = status()
      .then(found => replaceShared(to, metricsText(found)))
      .finally(() => {
        writing = false
        if (to === path) return
        remove(to)
        void write()
      })
    const failure = await withTimeLimit(work, writeLimitMs, 'the disk does not answer').then(
      () => undefined,
      (error: Error) => error.message,
    )
    if (to === path) tell(failure)
  }

  /** Removes a metrics file that is no longer written. Otherwise node_exporter would report its old figures for ever. */
  const remove = (former: string): void =>
    void inFolderOf(former, held => rm(held, { force: true })).catch(() => undefined)

  /** Logs when writes of the metrics file begin to fail, and when they work again. `now`: the error of the latest write. */
  function tell(now: string | undefined): void {
    if (now !== undefined && why === undefined) say('WARN', `the metrics cannot be written: ${now}`)
    if (now === undefined && why !== undefined) say('info', 'the metrics can be written again')
    why = now
  }

  setInterval(write, intervalMs).unref()
  return {
    use(next) {
      if (path !== undefined && path !== next) remove(path)
      path = next
      why = undefined
      void write()
    },
    problems() {
      if (why === undefined) return []
      const fix = `correct the line "metrics ${path}" in ha.cf, or make room on that disk`
      return [{ level: 'warning', code: 'METRICS', text: `the metrics cannot be written: ${why}`, fix }]
    },
  }
}

/** How often the metrics file is written. Prometheus usually collects metrics every 15 to 60 s. */
const intervalMs = 15_000

const writeLimitMs = 5_000
