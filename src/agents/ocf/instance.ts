/**
 * The name by which an OCF agent knows a resource: OCF_RESOURCE_INSTANCE. Agents put it into pid files and log tags, so under
 * another name they do not find a resource that runs. It has a hash in place of the parameters, which may have a password.
 */
import { createHash } from 'node:crypto'

export const instanceName = (resource: string, type: string): string =>
  `${type.slice(0, 40)}_${createHash('sha256').update(resource).digest('hex').slice(0, 10)}`

/**
 * Parameters that an agent derives from the instance name, and that outlast a stop. They are derived from the whole resource
 * instead, because existing disks and containers are known by those values.
 */
export function lastingParameters(
  type: string,
  parameters: Readonly<Record<string, string>>,
  resource: string,
): Readonly<Record<string, string>> {
  const long = resource.replace(/[^A-Za-z0-9_.-]+/g, '_')
  // Initiators recognize a disk by these two.
  if (type === 'iSCSILogicalUnit')
    return { scsi_id: long.slice(0, 16), scsi_sn: createHash('md5').update(long).digest('hex').slice(0, 8) }
  // A container that is reused has its data under its name.
  const isReused = /^(docker|podman)$/.test(type) && /^(yes|true|1|on|ja)$/i.test(parameters['reuse'] ?? '')
  return isReused ? { name: long } : {}
}
