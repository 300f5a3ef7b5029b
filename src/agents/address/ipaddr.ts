import { adviseIn, justType, typed } from '../../common/advice.ts'
import { addressesOn, type Interface, scoped } from '../../common/hostNetwork.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { ServiceAddress } from '../base/addresses.ts'
import { type Agent, defaultTimeouts, neverStops } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { type Advice, cannot, cannotWith, type Hindrance, isProblem, might, mightWith } from '../base/results.ts'
import { ignoreCarrierText, ignoresCarrier, isManaged } from './networkManager.ts'
import { parseServiceAddress } from './serviceAddress.ts'

/** The agent for service addresses. It replaces three scripts of Heartbeat: IPaddr, IPaddr2 and IPv6addr. */
export const ipaddr: Agent = {
  meta: {
    name: 'IPaddr2',
    summary:
      'An IP address that moves between the nodes; if Tandem dies, the kernel removes the address after a short time',
    usage: 'IPaddr2::ADDRESS[/MASK[/INTERFACE[:LABEL]][/BROADCAST]]',
    timeouts: defaultTimeouts,
    holdsData: false,
    aliases: ['IPaddr', 'IPv6addr'],
  },
  inPacemaker({ args }) {
    const found = parseServiceAddress(args.join('::'))
    if (isProblem(found)) return found
    const { address: ip, prefix, device, label, broadcast } = found
    const parameters = { ip, cidr_netmask: prefix, nic: device, iflabel: label?.split(':')[1], broadcast }
    return { parts: [{ name: `ip-${ip}`, provider: 'heartbeat', type: 'IPaddr2', parameters }] }
  },
  bind(args, { resource, hasSource }) {
    // `::` separates arguments, so an IPv6 address without brackets arrives in parts.
    const text = args.join('::')
    if (text === '') return { problem: `${resource} names no address; write IPaddr2::10.0.0.9/24/eth0` }
    const parsed = parseServiceAddress(text)
    if (isProblem(parsed)) return parsed
    const address = hasSource ? { ...parsed, lasts: true } : parsed
    return {
      resource,
      kind: 'address',
      timeouts: defaultTimeouts,
      address,
      lastStop: ({ addresses }) =>
        addresses.isOwn(address)
          ? neverStops(`${address.address} is an address of this host itself`)
          : { by: 'address', address: scoped(address) },
      start: (host, { holdUntilMs }) => host.addresses.add([address], holdUntilMs),
      stop: host => host.addresses.remove([address]),
      async monitor(host) {
        const [seen] = await host.addresses.look([address])
        return seen ?? { status: 'unknown' }
      },
      ready: host => addressReadiness(host, address),
      advice: host => carrierAdvice(host, resource, address),
      follow: (host, changed) => host.addresses.follow(scoped(address), changed),
    }
  },
}

/** Checks whether a start would find a usable interface for the address. Changes nothing. */
export async function addressReadiness(
  host: Pick<Host, 'addresses'>,
  wanted: ServiceAddress,
): Promise<readonly Hindrance[]> {
  const link = await host.addresses.destination(wanted)
  if ('noAnswer' in link) return [might(`the state of the interfaces is unknown: ${link.noAnswer}`)]
  if (isProblem(link)) return [cannot(link.problem)]
  const { device } = link
  if (!link.up) return [cannotWith(`${device} is down`, justType(`ip link set ${shellWord(device)} up`))]
  if (!link.carrier) return [might(`${device} has no carrier; check its cable and the port of the switch`)]
  const handicap = host.addresses.handicap(scoped(wanted))
  return [...(handicap === undefined ? [] : [might(handicap)]), ...(await answersFromLo(host, wanted, link))]
}

/** By default Linux answers ARP on each interface for an address on `lo`, where a server behind a load balancer has it. */
async function answersFromLo(
  host: Pick<Host, 'addresses'>,
  { family, address }: ServiceAddress,
  { device, mac }: Interface,
): Promise<readonly Hindrance[]> {
  if (family !== 4 || mac === undefined) return []
  const lo = await host.addresses.destination({ family, address, prefix: 32, device: 'lo' })
  if (!('device' in lo) || addressesOn(lo, address).length === 0 || !host.addresses.answersAnyArp(device)) return []
  const settings = ['arp_ignore=1', 'arp_announce=2'].map(one => shellWord(`net/ipv4/conf/${device}/${one}`)).join(' ')
  const text = `${address} is on lo too, so this node answers ARP for it while another node runs it`
  const advice = adviseIn`remove it from lo, or type: ${typed(`sysctl -w ${settings}`)}, and add that to /etc/sysctl.d`
  return [{ ...mightWith(text, advice), startsAnyway: true }]
}

/** The settings of NetworkManager, read once for all addresses. */
const managerSettings = new WeakMap<Host, ReturnType<Host['run']>>()

async function carrierAdvice(host: Host, resource: string, wanted: ServiceAddress): Promise<readonly Advice[]> {
  const link = await host.addresses.destination(wanted)
  if (!('device' in link) || !isManaged(host.read, link)) return []
  const asked =
    managerSettings.get(host) ??
    host.run({ resource, action: 'advice', file: 'NetworkManager', args: ['--print-config'], timeoutMs: 5_000 })
  managerSettings.set(host, asked)
  return ignoresCarrier((await asked).output, link) ? [] : [{ level: 'note', text: ignoreCarrierText(link.device) }]
}
