/**
 * The nftables tables of the exact lease, as commands for `nft`. Each function returns one line, which the kernel carries out as a
 * whole or not at all.
 *
 * A map sends the packets of each service address to the chain of its class. The chains ask a set of timers: elements that the kernel
 * forgets at their timeout. `bin/lease` sets them by frames on `lo`, which need no transaction.
 *
 * No command adds or deletes an `element`: for that, `nft` first reads the interval sets of all tables, which can take seconds.
 */
import { bridgeMs, leaseMarginMs, leaseMs, lifetimeSeconds } from '../../common/lease.ts'
import type { Timing } from '../../common/types.ts'

/** leased: answers while the lease runs. maintained: also while the longer one runs. */
export type GateClass = 'leased' | 'maintained'
export type Classes = ReadonlyMap<string, GateClass>

/** Tables beside the real ones. They take only the frames with their number. */
export interface GateTrial {
  readonly table: string
  readonly number: number
}

// bin/modules/Lease/ has the same names and numbers.
/** The numbers of the timers; tickets have higher ones. When `guard` is over, the tables drop nothing, so they may be left behind. */
const timers = { guard: 1, lease: 2, longer: 4 } as const
const timerSet = 'leases'
/** Both numbers are reserved for experiments (RFC 3692, RFC 5494), so the host ignores a frame that finds no rule. */
const ipProtocol = 253
const arpHardware = 256
/** Where the parts of a frame are, in bytes from its network header. They follow what ARP needs. */
const offsets = { trial: 28, ticket: 32, timer: 36, length: 40 } as const
/** The key of a timer in the set. It reads the same in both byte orders, because versions of nft differ in converting it. */
const keyOf = (timer: number): number => (timer >> 8) * 0x1000001 + (timer & 0xff) * 0x10100

const steps = 32
/** Older kernels round a timeout down to ticks of up to 10 ms, and take 0 for ever. So none is shorter than these. */
const ticketsMs = [25, 50, 100, 200, 400] as const
/** The renewer sets the guard at least this often. */
const guardEveryMs = 1_500

/** A rule has a fixed timeout, so a frame gets the first of these that is not too long. The first one outlasts each lifetime. */
export function lengthsMs(timing: Timing): readonly number[] {
  const [wholeMs, seconds] = [leaseMs(timing), lifetimeSeconds(timing)]
  const parts = Array.from({ length: steps }, (_, at) => Math.floor(((at + 1) * wholeMs) / steps))
  const bridges = [1 / 4, 1 / 2, 3 / 4, 0.95].map(part => part * bridgeMs)
  const guardMs = Math.ceil(1_000 * seconds + leaseMarginMs(seconds) + guardEveryMs)
  return [...new Set([...ticketsMs, ...parts, ...bridges, guardMs])]
    .filter(ms => ms >= ticketsMs[0])
    .sort((a, b) => b - a)
}

/** nft can look up only what it takes from a packet. This expression gives the key, whatever the mark of the packet is. */
function during(timer: keyof typeof timers, action: string): string {
  const key = keyOf(timers[timer])
  return `meta mark and ${key} or ${key} @${timerSet} ${action}`
}

const part = (name: keyof typeof offsets): string => `@nh,${8 * offsets[name]},32`

function chainsOf(
  lengths: readonly number[],
  trial: GateTrial | undefined,
): Readonly<Record<string, readonly string[]>> {
  // An update keeps the timeout with which the timer was added. If it has more left than that, a saved ruleset cannot be loaded.
  const setTo = (ms: number): string =>
    `add @${timerSet} { meta mark timeout 7d } update @${timerSet} { meta mark timeout ${ms}ms }`
  return {
    closed: [during('guard', `counter name silenced ${trial ? 'accept' : 'drop'}`)],
    leased: [during('lease', 'accept'), 'goto closed'],
    maintained: [during('longer', 'accept'), 'goto leased'],
    lengths: [...lengths.map(ms => `${part('length')} >= ${ms} ${setTo(ms)} drop`), 'drop'],
    renewal: [
      `${part('trial')} != ${trial?.number ?? 0} ${trial ? 'accept' : 'drop'}`,
      `meta mark set ${part('timer')} meta mark > ${keyOf(timers.longer)} goto lengths`,
      `meta mark set ${part('ticket')} meta mark @${timerSet} meta mark set ${part('timer')} goto lengths`,
      'drop',
    ],
  }
}

/**
 * Packets are checked before and after all address translation, so that forwarded traffic is covered too. The answer of neighbour
 * discovery has the service address as its source. No chain is bound to an interface, and the frames end before a firewall sees them.
 */
const tables = [
  {
    family: 'inet',
    maps: ['addresses4', 'addresses6', 'linklocal'],
    hooks: {
      'prerouting priority -450': [
        `iif lo ip protocol ${ipProtocol} ip ttl 1 goto renewal`,
        'ip daddr vmap @addresses4',
        'ip6 daddr vmap @addresses6',
        'ip6 daddr fe80::/10 ip6 daddr . iifname vmap @linklocal',
      ],
      'postrouting priority 450': [
        'ip saddr vmap @addresses4',
        'ip6 saddr vmap @addresses6',
        'ip6 saddr fe80::/10 ip6 saddr . oifname vmap @linklocal',
      ],
    },
  },
  {
    family: 'arp',
    maps: ['addresses4'],
    hooks: {
      'input priority -450': [`iif lo arp htype ${arpHardware} goto renewal`, 'arp daddr ip vmap @addresses4'],
      'output priority 450': ['arp saddr ip vmap @addresses4'],
    },
  },
] as const

const line = (commands: readonly string[]): string => `${commands.join('; ')}\n`

const chain = (place: string, rules: readonly string[], hook?: string): readonly string[] => [
  `add chain ${place}${hook === undefined ? '' : ` { type filter hook ${hook}; }`}`,
  `flush chain ${place}`,
  ...rules.map(rule => `add rule ${place} ${rule}`),
]

const keyTypes = { addresses4: 'ipv4_addr', addresses6: 'ipv6_addr', linklocal: 'ipv6_addr . ifname' } as const
type MapName = keyof typeof keyTypes
const mapOf = (address: string): MapName =>
  address.includes('%') ? 'linklocal' : address.includes(':') ? 'addresses6' : 'addresses4'

function addressMap(table: string, name: MapName, classes: Classes): readonly string[] {
  const map = `${table} ${name}`
  const add = (more: string): string => `add map ${map} { type ${keyTypes[name]} : verdict; ${more}}`
  const own = [...classes].filter(([address]) => mapOf(address) === name)
  const list = own.map(([address, its]) => `${address.replace(/%(.*)/, ' . "$1"')} : goto ${its}`)
  return [add(''), `flush map ${map}`, ...(list.length === 0 ? [] : [add(`elements = { ${list.join(', ')} }; `)])]
}

/** Makes the tables, or repairs them, and fills in the addresses. Running timers stay. */
export function buildLine(classes: Classes, lengths: readonly number[], trial?: GateTrial): string {
  const chains = Object.entries(chainsOf(lengths, trial))
  // The real tables would drop the frames of a trial.
  const early = (hook: string): string => (trial ? hook.replace('-450', '-451') : hook)
  return line(
    tables.flatMap(({ family, maps, hooks }) => {
      const name = `${family} ${trial?.table ?? 'tandem'}`
      return [
        `add table ${name}`,
        `add counter ${name} silenced`,
        `add set ${name} ${timerSet} { type mark; flags dynamic, timeout; }`,
        ...chains.flatMap(([its, rules]) => chain(`${name} ${its}`, rules)),
        ...maps.flatMap(map => addressMap(name, map, classes)),
        ...Object.entries(hooks).flatMap(([hook, rules]) => chain(`${name} ${hook.split(' ')[0]}`, rules, early(hook))),
      ]
    }),
  )
}

/** `add` makes the command succeed where a table is missing. */
export const removalOf = (table: string): string =>
  line(tables.flatMap(({ family }) => [`add table ${family} ${table}`, `delete table ${family} ${table}`]))

export const removalLine = removalOf('tandem')

/** The reason in a complaint of `nft`; undefined if the text has none. */
export const errorIn = (text: string): string | undefined =>
  /\bError: (?:Could not process rule: )?(.*)/.exec(text)?.[1]?.trim()
