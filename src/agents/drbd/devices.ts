/** Which resources and devices are those of DRBD. The agent for file systems asks that too. */
import type { Resource, ResourceFacts } from '../../common/types.ts'
import type { Host } from '../base/host.ts'

/** @param type the name of an agent, without `ocf::PROVIDER:`. */
export const isDrbd = (type: string): boolean => /^drbd(disk)?$/.test(type)

export const isDrbdDevice = (path: string): boolean => /^\/dev\/drbd\d+$/.test(path)

/** DRBD makes its own devices, and udev then makes links and activates the logical volumes on them. */
export const comesWithDrbd = (device: string): boolean => /^(\w+=|\/dev\/drbd|\/dev\/[^/]+\/)/.test(device)

/** DRBD also has scripts, such as drbdupper, and an OCF agent. Any resource may use one of its devices. */
export function drbdFacts({ agent, args }: Resource): ResourceFacts {
  if (/^drbd/.test(agent)) return { replicates: true, noticesAtOnce: true, guard: 'DRBD' }
  if (agent === 'ocf' && args[0] === 'linbit:drbd') return { replicates: true, guard: 'DRBD' }
  return args.some(arg => /^(device=)?\/dev\/drbd|^linbit:drbd$/.test(arg)) ? { guard: 'DRBD' } : {}
}

/** True if the device is one of DRBD, but by the configuration of DRBD not of these resources. */
export async function isOtherDrbd(
  host: Host,
  resource: string,
  device: string,
  providers: readonly Resource[],
): Promise<boolean> {
  if (!isDrbdDevice(device) || !providers.every(({ agent }) => isDrbd(agent))) return false
  const names = providers.flatMap(({ args }) => (args.some(Boolean) ? args.filter(Boolean) : 'all'))
  const ran = await host.run({
    resource,
    action: 'ready',
    file: 'drbdadm',
    args: ['sh-dev', ...names],
    timeoutMs: 5_000,
  })
  const devices: readonly string[] = ran.output.match(/^\/dev\/drbd\d+$/gm) ?? []
  return ran.ok && devices.length > 0 && !devices.includes(device)
}
