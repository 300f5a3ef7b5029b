/**
 * Finds a start or stop that waits for the end of tandemd. The units of resources are ordered before tandemd (`src/daemon/host/service.ts`),
 * so systemd holds their jobs back while it stops tandemd. But tandemd ends only after these jobs, so each would wait for the other.
 */
import { type Family, outerTriggers, ownUnit } from './family.ts'
import { systemctl } from './show.ts'
import { stoppedTriggers, type Work } from './work.ts'

/** Most jobs are over before the first look, and so are not slowed down by it. */
const lookEveryMs = 5_000

/** A job that runs may be a crash recovery, so it can finish first. Returns a function that ends the watch. */
export function watchForHeldJobs(work: Work, family: Family | undefined, onHeld: () => void): () => void {
  const { unit, asker } = work
  const names = family === undefined ? [unit] : [...family.all.map(({ id }) => id), ...outerTriggers(family)]
  let isOver = false
  async function look(): Promise<void> {
    const { ok, output } = await systemctl(asker, 'list-jobs', '--no-legend', '--full')
    if (isOver) return
    const jobs = (ok ? output.split('\n') : []).map(line => {
      const [, name = '', type, state] = line.trim().split(/\s+/)
      return { name, type, runs: state === 'running' }
    })
    const isLeaving = jobs.some(({ name, type, runs }) => name === ownUnit && type === 'stop' && runs)
    // systemd unloads a stopped trigger, so the family may lack it.
    const triggers = stoppedTriggers(work)
    const ours = jobs.filter(({ name }) => names.includes(name) || triggers.includes(name))
    if (isLeaving && ours.length > 0 && !ours.some(({ runs }) => runs)) onHeld()
    else cancel = asker.host.clock.after(lookEveryMs, look)
  }
  let cancel = asker.host.clock.after(lookEveryMs, look)
  return () => {
    isOver = true
    cancel()
  }
}
