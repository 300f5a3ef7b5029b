/**
 * The nftables tables of the exact lease, as commands for `nft`. Each function returns one line, which the kernel carries out as a
 * whole or not at all.
 *
 * A map sends the packets of each service address to the chain of its class. The chains ask a set of timers: elements that the kernel
 * forgets at their timeout. The frames of gateFrames.ts set them.
 *
 * No command adds or deletes an `element`: for that, `nft` first reads the interval sets of all tables, which can take seconds.
 */
import { exactSeconds } from '../../common/duration.ts'
import { type GateClass, timers } from '../../common/exactLease.ts'
import { scoped } from '../../common/hostNetwork.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { findProgram, fixedEnvironment, resultNow } from '../../system/program.ts'
import { arpHardware, ipProtocol, keyOf, offsets, timerSet } from './gateFrames.ts'

type Timer = keyof typeof timers

export interface Build {
  readonly classes: ReadonlyMap<string, GateClass>
  readonly versions: readonly number[]
  readonly lengthsMs: readonly number[]
  /** The tables are those of a release that renewed by transactions. Its timers count until they are over. */
  readonly hasFormerTimers: boolean
}

const formerSet = 'timers'

/** nft can look up only what it takes from a packet. This expression gives the key, whatever the mark of the packet is. */
const lookUp = (key: number, set: string): string => `meta mark and ${key} or ${key} @${set}`

function classChains({ hasFormerTimers }: Build): Readonly<Record<GateClass, readonly string[]>> {
  const during = (timer: Timer, action: string): readonly string[] => [
    `${lookUp(keyOf(timers[timer]), timerSet)} ${action}`,
    ...(hasFormerTimers ? [`${lookUp(timers[timer], formerSet)} ${action}`] : []),
  ]
  return {
    closed: during('guard', 'counter name silenced drop'),
    leased: [...during('lease', 'accept'), 'goto closed'],
    maintained: [...during('longer', 'accept'), 'goto leased'],
  }
}

const part = (name: keyof typeof offsets): string => `@nh,${8 * offsets[name]},32`

function renewalChains({ versions, lengthsMs }: Build): Readonly<Record<string, readonly string[]>> {
  // An update keeps the timeout with which the timer was added. If it has more left than that, a saved ruleset cannot be loaded.
  const setTo = (ms: number): string =>
    `add @${timerSet} { meta mark timeout 1m } update @${timerSet} { meta mark timeout ${ms}ms }`
  return {
    lengths: [...lengthsMs.map(ms => `${part('length')} ${ms} ${setTo(ms)} drop`), 'drop'],
    renewal: [
      `${versions.map(version => `${part('version')} != ${version}`).join(' ')} drop`,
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
    name: 'inet tandem',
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
    name: 'arp tandem',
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

function addressMap(table: string, name: MapName, classes: Build['classes']): readonly string[] {
  const map = `${table} ${name}`
  const add = (more: string): string => `add map ${map} { type ${keyTypes[name]} : verdict; ${more}}`
  const own = [...classes].filter(([address]) => mapOf(address) === name)
  const list = own.map(([address, its]) => `${address.replace(/%(.*)/, ' . "$1"')} : goto ${its}`)
  return [add(''), `flush map ${map}`, ...(list.length === 0 ? [] : [add(`elements = { ${list.join(', ')} }; `)])]
}

/** Makes the tables, or repairs them, and fills in the addresses. Running timers stay. */
export function buildLine(build: Build): string {
  const chains = Object.entries({ ...classChains(build), ...renewalChains(build) })
  return line(
    tables.flatMap(({ name, maps, hooks }) => [
      `add table ${name}`,
      `add counter ${name} silenced`,
      `add set ${name} ${timerSet} { type mark; flags dynamic, timeout; }`,
      ...(build.hasFormerTimers ? [`add set ${name} ${formerSet} { type mark; flags timeout; }`] : []),
      ...chains.flatMap(([its, rules]) => chain(`${name} ${its}`, rules)),
      ...maps.flatMap(map => addressMap(name, map, build.classes)),
      ...Object.entries(hooks).flatMap(([hook, rules]) => chain(`${name} ${hook.split(' ')[0]}`, rules, hook)),
    ]),
  )
}

/** `add` makes the command succeed where a table is missing. */
export const removalLine = line(tables.flatMap(({ name }) => [`add table ${name}`, `delete table ${name}`]))

export const listLine = 'list table inet tandem\n'

const unitsMs: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }

/** Reads the answer to `listLine`: the class of each address, and the time that each timer has left. */
export function readTable(text: string): Pick<Build, 'classes' | 'hasFormerTimers'> & { leftMs(timer: Timer): number } {
  const classes = [...text.matchAll(/([\da-f.:]+)(?: \. "([^"]*)")? : goto (leased|maintained|closed)/g)]
  function leftMs(set: string, key: number): number {
    const elements = new RegExp(`set ${set} \\{[^}]*\\}`).exec(text)?.[0] ?? ''
    const running = [...elements.matchAll(/(0x[\da-f]+) timeout \w+ expires (\w+)/g)]
    const left = running.find(([, its]) => Number(its) === key)?.[2] ?? ''
    return [...left.matchAll(/(\d+)(ms|[dhms])/g)].reduce((ms, [, n, unit]) => ms + Number(n) * unitsMs[unit!]!, 0)
  }
  return {
    classes: new Map(
      classes.map(([, address, device, its]) => [scoped({ address: address!, device }), its as GateClass]),
    ),
    hasFormerTimers: leftMs(formerSet, timers.guard) > 0,
    leftMs: timer => Math.max(leftMs(timerSet, keyOf(timers[timer])), leftMs(formerSet, timers[timer])),
  }
}

/** The reason in a complaint of `nft`; undefined if the text has none. */
export const errorIn = (text: string): string | undefined =>
  /\bError: (?:Could not process rule: )?(.*)/.exec(text)?.[1]?.trim()

const trialLimitMs = 3_000

/** A call of `nft` that succeeds if the exact lease works. The kernel checks the commands and then discards them. */
export function exactLeaseTrial(): { readonly args: readonly string[]; readonly input: string } {
  const classes = new Map<string, GateClass>([
    ['192.0.2.1', 'leased'],
    ['2001:db8::1', 'maintained'],
    ['fe80::1%lo', 'closed'],
  ])
  const input = buildLine({ classes, versions: [1], lengthsMs: [850], hasFormerTimers: false })
  return { args: ['--check', '--file', '-'], input }
}

/** Tries the exact lease on this host, and returns why it does not work; undefined: it works. Changes nothing. */
export function whyNoExactLease(): string | undefined {
  if (findProgram('nft') === undefined) return notInstalled('nft', 'nftables')
  if (findProgram('perl') === undefined) return notInstalled('perl')
  const { args, input } = exactLeaseTrial()
  const { status, stderr, error } = resultNow('nft', args, { input, env: fixedEnvironment(), timeout: trialLimitMs })
  if (status === 0) return undefined
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ETIMEDOUT')
    return `nft did not answer within ${exactSeconds(trialLimitMs)}`
  const said = errorIn(stderr ?? '') ?? (stderr?.trim().split('\n')[0] || undefined)
  if (said?.includes('not permitted')) return 'nft has no right to change the rules (it needs root with CAP_NET_ADMIN)'
  if (said !== undefined) return `nft fails (${said}); the kernel may lack nf_tables for inet and arp`
  return `nft fails (${status === null ? (error?.message ?? 'it was killed') : `exit code ${status}`})`
}
