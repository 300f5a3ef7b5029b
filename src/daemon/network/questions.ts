/**
 * Chooses the probes ("questions": ARP, ping or a TCP connection) that show whether a silent node is alive, or whether another host
 * has the addresses of a group. Reads the answers from the output of ping and arping (iputils). Pure.
 */
import type { ServiceAddress } from '../../agents/address/serviceAddress.ts'
import { interfaceFor, type LocalInterface } from './interfaces.ts'

export type PeerQuestion =
  | {
      readonly how: 'arp'
      readonly of: AddressOwner
      readonly address: string
      readonly device: string
      /** Only an answer from these hardware addresses counts; undefined: every answer counts. */
      readonly peer?: PeerHardware | undefined
    }
  | { readonly how: 'ping'; readonly of: AddressOwner; readonly address: string; readonly device: string | undefined }
  /** A TCP connection to the port of ssh. A host that refuses it is alive as well. */
  | { readonly how: 'connect'; readonly of: AddressOwner; readonly address: string }
  /** No probe can be sent to this address, for the reason in `why`. */
  | { readonly how: 'not'; readonly of: AddressOwner; readonly address: string; readonly why: string }

/** Whether an address belongs to the silent node itself, or to a group. */
export type AddressOwner = 'node' | 'service'

export interface PeerHardware {
  /** The hardware addresses with which the peer answers ARP on that interface. */
  readonly hardware: readonly string[]
  /** The source IP address for the ARP request. Without one, arping must run with `-D`, and then stops at the first answer. */
  readonly from: string
}

/**
 * Selects the probes that must stay unanswered before the node counts as dead. These are the probes of service addresses; if there
 * are none, the ARP requests for the node's own addresses. Pings to the node come last, because a firewall might drop them.
 */
export function decisive(questions: readonly PeerQuestion[]): readonly PeerQuestion[] {
  const asked = questions.filter(({ how }) => how !== 'connect')
  const service = asked.filter(({ of }) => of === 'service')
  const direct = asked.filter(({ how }) => how !== 'ping')
  return [service, direct].find(({ length }) => length > 0) ?? asked
}

/**
 * At most this many service addresses, and addresses of the silent node itself, are probed. Each probe needs a process, and one
 * answer is enough.
 */
const mostService = 4
const mostNode = 2

/**
 * Chooses the probes for a silent node.
 * @param services addresses of the groups, the most important ones first.
 * @param addresses the known addresses of the node itself.
 */
export function questionsFor(
  services: readonly ServiceAddress[],
  addresses: readonly string[],
  interfaces: readonly LocalInterface[],
): readonly PeerQuestion[] {
  const own = new Set(interfaces.flatMap(one => one.addresses.map(({ address }) => address)))
  const foreign = services.filter(({ address }) => !own.has(address))
  const asked = spread(foreign.map(wanted => aboutService(wanted, interfaces))).slice(0, mostService)
  const node = addresses.filter(address => !own.has(address) && !isLoopback(address)).slice(0, mostNode)
  return [
    ...asked,
    ...node.flatMap(address => aboutNode(address, interfaces)),
    ...asked.filter(({ how }) => how !== 'not').map(({ address }) => connect('service', address)),
    ...node.map(address => connect('node', address)),
  ]
}

const connect = (of: AddressOwner, address: string): PeerQuestion => ({ how: 'connect', of, address })

/**
 * Chooses the probe for a service address. ARP is best, because every host answers it, whatever its firewall does. IPv6 has no ARP,
 * so ping is used.
 */
function aboutService(
  { address, family, device }: ServiceAddress,
  interfaces: readonly LocalInterface[],
): PeerQuestion {
  const at = device === undefined ? interfaceFor(address, interfaces) : interfaces.find(one => one.device === device)
  const not = (why: string): PeerQuestion => ({ how: 'not', of: 'service', address, why: `${address}: ${why}` })
  if (at === undefined) {
    return not(device === undefined ? 'no interface is in its subnet' : `this host has no interface ${device}`)
  }
  if (!at.running) return not(`${at.device} is down or has no carrier`)
  if (family === 4 && at.arp) return { how: 'arp', of: 'service', address, device: at.device }
  return { how: 'ping', of: 'service', address, device: at.device }
}

/** Chooses the probes for the node's own address: ARP and ping, or only ping where ARP cannot work (IPv6, behind a router). */
function aboutNode(address: string, interfaces: readonly LocalInterface[]): readonly PeerQuestion[] {
  const at = interfaceFor(address, interfaces)
  const not = `${address}: ${at?.device} is down or has no carrier`
  if (at !== undefined && !at.running) return [{ how: 'not', of: 'node', address, why: not }]
  const ping = { how: 'ping', of: 'node', address, device: at?.device } as const
  if (at === undefined || !at.arp || address.includes(':')) return [ping]
  return [{ how: 'arp', of: 'node', address, device: at.device }, ping]
}

/**
 * Reorders the probes so that the first ones cover all interfaces. Only the first few probes are sent, and perhaps only one of the
 * interfaces connects the two nodes.
 */
function spread(questions: readonly PeerQuestion[]): readonly PeerQuestion[] {
  const seen = new Set<string>()
  const isFirst = (one: PeerQuestion): boolean => {
    const key = 'device' in one ? (one.device ?? '') : one.address
    return !seen.has(key) && seen.add(key) !== undefined
  }
  const firsts = questions.filter(isFirst)
  return [...firsts, ...questions.filter(one => !firsts.includes(one))]
}

const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1'

export type ProbeResult =
  | {
      readonly is: 'answered'
      /** The answer, as a short sentence. */
      readonly by: string
      /** With ARP: the hardware address that has answered. */
      readonly hardware?: string
    }
  /** A combined result: no service address answered, but the node's own address did, or could not be probed. */
  | { readonly is: 'alive'; readonly by: string }
  /** The probe was sent, and the silent node did not answer. */
  | {
      readonly is: 'silent'
      readonly by: string
      /** The hardware address of another host that has answered instead. */
      readonly foreignHost?: string
    }
  /** The probe could not be sent. */
  | { readonly is: 'unable'; readonly why: string }

type Asked = Exclude<PeerQuestion, { readonly how: 'not' | 'connect' }>

/** The hardware addresses that have answered ARP, from the output of arping. */
export const hardwareIn = (output: string): readonly string[] => {
  const answers = output.matchAll(/^(?:Unicast|Broadcast) reply from \S+ \[([0-9A-F:]+)\]/gim)
  return [...new Set([...answers].map(([, hardware = '']) => hardware.toLowerCase()))]
}

/** Looks for an answer in the output that ping or arping has printed so far; undefined: no answer yet. */
export function answerIn(question: Asked, output: string): ProbeResult | undefined {
  if (question.how === 'arp') {
    const { address, device, peer } = question
    const answer = hardwareIn(output).find(one => peer === undefined || peer.hardware.includes(one))
    return answer === undefined
      ? undefined
      : { is: 'answered', by: `${address} answered ARP on ${device} (${answer})`, hardware: answer }
  }
  if (!/^\d+ bytes from \S+: icmp_seq=/m.test(output)) return undefined
  return { is: 'answered', by: `${question.address} answered ping` }
}

/**
 * Finds the result of a probe in the complete output of ping or arping. The exit code is useless: arping exits with 1 both for an
 * address in use and for a wrong argument, and with 0 on an interface without ARP.
 */
export function findingIn(question: Asked, output: string, missing: boolean): ProbeResult {
  const program = question.how === 'arp' ? 'arping' : 'ping'
  if (missing) return { is: 'unable', why: `${program} is not installed; type: apt-get install iputils-${program}` }
  const answer = answerIn(question, output)
  if (answer !== undefined) return answer
  const sent = question.how === 'arp' ? /^Sent (\d+) probes/m : /^(\d+) packets transmitted/m
  if (Number(sent.exec(output)?.[1] ?? 0) > 0) {
    const [foreignHost] = question.how === 'arp' ? hardwareIn(output) : []
    if (foreignHost === undefined) return { is: 'silent', by: silence(question) }
    return { is: 'silent', by: `${silence(question)} (another host has it, ${foreignHost})`, foreignHost }
  }
  const first = output.split('\n').find(line => line.startsWith(`${program}: `) || line.startsWith('Interface '))
  const words = first?.replace(`${program}: `, '') ?? 'it ended without sending a request'
  return { is: 'unable', why: `${program} ${question.address}: ${words}` }
}

const silence = (question: Asked): string =>
  question.how === 'arp' ? `ARP for ${question.address} on ${question.device}` : `ping ${question.address}`

/** With `-D`, arping stops at the first answer, from any host. So `-D` is not used if only an answer of the peer counts. */
export const arpOptions = ({ peer }: { readonly peer?: PeerHardware | undefined }): readonly string[] =>
  peer === undefined ? ['-D'] : ['-b', '-s', peer.from]

/**
 * Called after an ARP request for a service address that the peer has not answered. `hardware`: the hardware address of another
 * host that has answered; undefined: no host has answered.
 */
export type OnForeignHost = (address: string, device: string, hardware: string | undefined) => void
