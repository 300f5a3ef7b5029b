/** The record of the agent that started a resource on this node, or last reported it as running. `startedBy.ts` keeps it. */
import { fileName, logName } from '../../system/logs.ts'
import type { Host } from './host.ts'

/** The state of a resource according to its last start or stop on this node. `unsure`: that operation has not succeeded (yet). */
export type Recorded = 'stopped' | 'started' | 'unsure'

export function recordOf(resource: string, host: Host) {
  const recordFile = `${fileName(resource)}.started-by`
  /** The text of the file: the name of the agent, and a second line `unsure` if the last start or stop has not succeeded. */
  const text = (): string | undefined => host.sinceBoot.read(recordFile)
  /** The name of the agent. undefined: no record since the last boot. Empty: the resource was stopped. */
  const read = (): string | undefined => text()?.split('\n')[0]
  return {
    path: host.sinceBoot.path(recordFile),
    read,
    state: (): Recorded => (read() ? (text()?.includes('\nunsure') ? 'unsure' : 'started') : 'stopped'),
    /**
     * Records which agent has started the resource; '' means that it is stopped. If the folder is full, the record stays in memory
     * and the next status check tries to write it again. If the manager ends before that, the next manager considers the resource
     * stopped, unless the script still exists and reports it as running.
     */
    write: (agent: string, unsure?: 'unsure'): Promise<void> =>
      host.sinceBoot.write(recordFile, [agent, ...(unsure ? [unsure] : []), ''].join('\n')),
    /** Whether a log file shows a start since the last boot. If the run folder was full, a start has only that file, and no record. */
    startedEarlier: (): boolean => host.exists(host.sinceBoot.path(logName(resource, 'start'))),
  }
}
