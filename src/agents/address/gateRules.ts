/**
 * The nftables tables of the exact lease, as commands for `nft`. Each function returns one line, which the kernel carries out as a
 * whole or not at all.
 *
 * A map sends the packets of each service address to the chain of its class. The chains ask a set of timers: elements that the kernel
 * forgets at their timeout. So a renewal is equally short for one address and for a thousand.
 */
import { exactSeconds } from '../../common/duration.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { findProgram, fixedEnvironment, resultNow } from '../../system/program.ts'

/** leased: answers while the lease runs. maintained: also while the longer one runs. closed: does not answer. */
export type GateClass = 'leased' | 'maintained' | 'closed'

/** guard: when it is over, the tables drop nothing any more. So they do no harm if they are left behind. */
export type Timer = 'guard' | 'lease' | 'longer'
const keys: Readonly<Record<Timer, number>> = { guard: 1, lease: 2, longer: 4 }
const timers = Object.keys(keys) as readonly Timer[]

/** nft can look up only what it takes from a packet. This expression gives the key, whatever the mark of the packet is. */
const runs = (timer: Timer): string => `meta mark and ${keys[timer]} or ${keys[timer]} @timers`

/** A look-up during a renewal can miss both the old and the new timer. The second one finds the new timer. */
const passes = (timer: Timer): readonly string[] => [`${runs(timer)} accept`, `${runs(timer)} accept`]

const classChains: Readonly<Record<GateClass, readonly string[]>> = {
  closed: [`${runs('guard')} counter name silenced drop`],
  leased: [...passes('lease'), 'goto closed'],
  maintained: [...passes('longer'), 'goto leased'],
}

/**
 * Packets are checked before and after all address translation, so that forwarded traffic is covered too. The answer of neighbour
 * discovery has the service address as its source.
 */
const tables = [
  {
    name: 'inet tandem',
    families: [4, 6],
    hooks: {
      'prerouting priority -450': ['ip daddr vmap @addresses4', 'ip6 daddr vmap @addresses6'],
      'postrouting priority 450': ['ip saddr vmap @addresses4', 'ip6 saddr vmap @addresses6'],
    },
  },
  {
    name: 'arp tandem',
    families: [4],
    hooks: {
      'input priority -450': ['arp daddr ip vmap @addresses4'],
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

const elements = (set: string, list: readonly string[]): readonly string[] =>
  list.length === 0 ? [] : [`add element ${set} { ${list.join(', ')} }`]

function addressMap(table: string, family: 4 | 6, classes: ReadonlyMap<string, GateClass>): readonly string[] {
  const map = `${table} addresses${family}`
  const own = [...classes].filter(([address]) => address.includes(':') === (family === 6))
  const list = own.map(([address, its]) => `${address} : goto ${its}`)
  return [`add map ${map} { type ipv${family}_addr : verdict; }`, `flush map ${map}`, ...elements(map, list)]
}

/** Makes the tables, or repairs them, and fills in the addresses. Running timers stay. */
export const buildLine = (classes: ReadonlyMap<string, GateClass>): string =>
  line([
    ...tables.flatMap(({ name, families, hooks }) => [
      `add table ${name}`,
      `add counter ${name} silenced`,
      `add set ${name} timers { type mark; flags timeout; }`,
      ...Object.entries(classChains).flatMap(([its, rules]) => chain(`${name} ${its}`, rules)),
      ...families.flatMap(family => addressMap(name, family, classes)),
      ...Object.entries(hooks).flatMap(([hook, rules]) => chain(`${name} ${hook.split(' ')[0]}`, rules, hook)),
    ]),
    `add set ${tickets} { type mark; flags timeout; }`,
  ])

/** `add` makes the command succeed where a table is missing. */
export const removalLine = line(tables.flatMap(({ name }) => [`add table ${name}`, `delete table ${name}`]))

const tickets = 'inet tandem tickets'

export interface Ticket {
  readonly id: number
  readonly lastsMs: number
}

const addTicket = ({ id, lastsMs }: Ticket): string =>
  `add element ${tickets} { ${id} timeout ${Math.ceil(lastsMs)}ms }`

export const ticketLine = (ticket: Ticket): string => line([addTicket(ticket)])

/**
 * Sets the timers. They count from the moment at which the kernel gets the command, which a frozen `nft` could delay for any time.
 * So the command also deletes a ticket that expires soon, and fails as a whole if that is gone.
 */
export function renewalLine(leftMs: Readonly<Record<Timer, number>>, usedTicket: number, next: Ticket): string {
  // A timeout of 0 would mean for ever.
  const list = timers.flatMap(timer =>
    leftMs[timer] < 1 ? [] : `${keys[timer]} timeout ${Math.floor(leftMs[timer])}ms`,
  )
  return line([
    ...tables.flatMap(({ name }) => [`flush set ${name} timers`, ...elements(`${name} timers`, list)]),
    addTicket(next),
    `delete element ${tickets} { ${usedTicket} }`,
  ])
}

export const listLine = 'list table inet tandem\n'

const unitsMs: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }

/** Reads the answer to `listLine`: the class of each address, and the time that each timer has left. */
export function readTable(text: string): {
  readonly classes: ReadonlyMap<string, GateClass>
  leftMs(timer: Timer): number
} {
  const classes = [...text.matchAll(/([\da-f.:]+) : goto (leased|maintained|closed)/g)]
  const set = /set timers \{[^}]*\}/.exec(text)?.[0] ?? ''
  const running = [...set.matchAll(/(0x[\da-f]+) timeout \w+ expires (\w+)/g)]
  return {
    classes: new Map(classes.map(([, address, its]) => [address!, its as GateClass])),
    leftMs(timer) {
      const left = running.find(([, key]) => Number(key) === keys[timer])?.[2] ?? ''
      return [...left.matchAll(/(\d+)(ms|[dhms])/g)].reduce((ms, [, n, unit]) => ms + Number(n) * unitsMs[unit!]!, 0)
    },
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
  ])
  const input =
    buildLine(classes) +
    ticketLine({ id: 0, lastsMs: trialLimitMs }) +
    renewalLine({ guard: 3_000, lease: 850, longer: 0 }, 0, { id: 1, lastsMs: 100 })
  return { args: ['--check', '--file', '-'], input }
}

/** Tries the exact lease on this host, and returns why it does not work; undefined: it works. Changes nothing. */
export function whyNoExactLease(): string | undefined {
  if (findProgram('nft') === undefined) return notInstalled('nft', 'nftables')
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
