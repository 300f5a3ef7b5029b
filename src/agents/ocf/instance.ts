/**
 * The name by which an OCF agent knows a resource: OCF_RESOURCE_INSTANCE. Agents put it into pid files and log tags, so under
 * another name they do not find a resource that runs.
 *
 * The name is the type of the agent and a hash. A resource that runs since before an upgrade may have the *long* name, which is the
 * whole resource with its parameters, and keeps it until it is stopped. The long name may show a password, so it is used only if the
 * run folder has traces of such a start. The run folder belongs to one node and one boot, as do the processes of a resource.
 */
import { createHash } from 'node:crypto'
import { fileName, logName } from '../../system/logs.ts'
import type { Host } from '../base/host.ts'

export interface InstanceNames {
  readonly short: string
  readonly long: string
}

export const instanceNames = (resource: string, type: string): InstanceNames => ({
  short: `${type.slice(0, 40)}_${createHash('sha256').update(resource).digest('hex').slice(0, 10)}`,
  long: resource.replace(/[^A-Za-z0-9_.-]+/g, '_'),
})

/**
 * Parameters that an agent derives from the instance name, and that outlast a stop. They stay derived from the long name, so that
 * they are the same on nodes of all releases.
 */
export function lastingParameters(
  type: string,
  parameters: Readonly<Record<string, string>>,
  { long }: InstanceNames,
): Readonly<Record<string, string>> {
  // Initiators recognize a disk by these two.
  if (type === 'iSCSILogicalUnit')
    return { scsi_id: long.slice(0, 16), scsi_sn: createHash('md5').update(long).digest('hex').slice(0, 8) }
  // A container that is reused has its data under its name.
  const isReused = /^(docker|podman)$/.test(type) && /^(yes|true|1|on|ja)$/i.test(parameters['reuse'] ?? '')
  return isReused ? { name: long } : {}
}

export interface InstanceRecord {
  /** Exists from before a start under the short name until the stop has succeeded. */
  readonly path: string
  /** Whether the resource may run under its long name. `isStart`: the caller has just recorded a start of its own. */
  mayBeLong(isStart?: boolean): boolean
  /** Like `mayBeLong`. Call it before the agent runs: it saves the answer, because the logs of that run would change it. */
  settle(isStart?: boolean): Promise<boolean>
  runsAsShort(): Promise<void>
  stopped(): Promise<void>
}

/** Without a run folder there is nothing to remember, and the name is always the short one. */
const noRecord: InstanceRecord = {
  path: '',
  mayBeLong: () => false,
  settle: async () => false,
  runsAsShort: async () => {},
  stopped: async () => {},
}

export function instanceRecord(
  resource: string,
  { sinceBoot: files, exists }: Partial<Pick<Host, 'sinceBoot' | 'exists'>>,
): InstanceRecord {
  if (files === undefined || exists === undefined) return noRecord
  // Two files, because a command such as `tandem check --live` may write `cleared` while the manager writes `short`.
  const [short, cleared, startedBy] = ['short-name', 'no-long-name', 'started-by'].map(
    ending => `${fileName(resource)}.${ending}`,
  ) as [string, string, string]
  const has = (name: string): boolean => files.read(name) !== undefined
  const hasRun = (action: string): boolean => exists(files.path(logName(resource, action)))
  const touch = (name: string): Promise<void> => files.write(name, '')

  const mayBeLong = (isStart = false): boolean => {
    if (has(short)) return false
    // A start that is on record (startedBy.ts), but not in `short`, has the long name, even if this release ran before it.
    const [agent, unsure] = files.read(startedBy)?.split('\n') ?? []
    if (!isStart && agent && (!unsure || hasRun('start'))) return true
    return !has(cleared) && (hasRun('start') || hasRun('monitor'))
  }

  return {
    path: files.path(short),
    mayBeLong,
    async settle(isStart) {
      const is = mayBeLong(isStart)
      if (is && has(cleared)) files.remove(cleared)
      else if (!is) await touch(cleared)
      return is
    },
    runsAsShort: () => touch(short),
    async stopped() {
      await touch(cleared)
      files.remove(short)
    },
  }
}
