/**
 * Names a single cable whose loss would leave the clients of a group unserved. Pure.
 *
 * That takes a pair whose heartbeats all use one interface: with a second link the node tells its peer, and with a third node a
 * quorum decides.
 */

import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { type Interface, interfaceNamed } from '../../common/hostNetwork.ts'
import type { Group } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { type Settings, waitsForOperator } from '../../config/settings.ts'
import type { Finding } from '../../protocol/status.ts'
import { safetyClass } from '../../resources/safetyClass.ts'

type Wiring = Pick<Settings, 'nodes' | 'links' | 'pings' | 'groups' | 'fences' | 'splitPolicy' | 'unfencedTakeover'>

/**
 * @param deviceOf the interface of this host in whose subnet an address is.
 * @param known the interfaces of the service addresses, which haresources may call by an alternative name.
 */
export function cableProblems(
  settings: Wiring,
  deviceOf: (address: string) => string | undefined,
  known: readonly Interface[],
): readonly Finding[] {
  const { nodes, links, pings, groups, fences, splitPolicy } = settings
  const [cable, second] = new Set(links.filter(({ own }) => !own).map(({ device }) => device))
  const isFenced = fences.size > 0
  if (nodes.length !== 2 || cable === undefined || second !== undefined || (!isFenced && splitPolicy !== 'ask'))
    return []
  const devicesOf = (group: Group): readonly string[] =>
    serviceAddresses(group)
      .flatMap(({ device, address }) =>
        device ? (interfaceNamed(device, known)?.device ?? device) : (deviceOf(address) ?? []),
      )
      .filter(device => device !== 'lo')
  const pinged = pings.flatMap(({ addresses }) => addresses).map(address => address.split('%')[1] ?? deviceOf(address))
  const isOther = (device: string | undefined): device is string => device !== undefined && device !== cable
  const isCutOff = pinged.length > 0 && pinged.every(device => device === cable)
  // A node that still reaches a ping node may switch its peer off. Without fencing, a host that still answers keeps all but addresses.
  const other = (isFenced ? pinged : [...groups.flatMap(devicesOf), ...pinged]).find(isOther)
  const isStranded = (group: Group): boolean =>
    group.homes.length > 1 &&
    (isCutOff || devicesOf(group).includes(cable)) &&
    (isFenced || (safetyClass(group) === 'at-most-one' && !waitsForOperator(group, settings)))
  const stranded = groups.filter(isStranded).map(({ name }) => name)
  if (other === undefined || stranded.length === 0) return []
  const why = isFenced ? `may switch the other node off over ${other}` : `still answers over ${other}`
  return [
    {
      level: 'warning',
      code: 'CABLE',
      text: `if the active node loses its cable on ${cable}, no take-over of ${listed(stranded)} may come: all heartbeats use that cable, and the node ${why}`,
      fix: `send heartbeats over ${other} too; in ha.cf, write "bcast ${other}"`,
    },
  ]
}
