/**
 * Builds commands for `ip -force -j -batch -`, which runs as a permanent child process. `ip` prints nothing when a change succeeds.
 * So every batch ends with a query, and its output shows whether the changes took effect.
 */
import { edgesOf } from '../../common/addresses.ts'
import {
  type Interface,
  interfaceNamed,
  networkOf,
  type Route,
  readInterfaces,
  readRoutes,
  type ShownAddress,
  subnetContains,
} from '../../common/hostNetwork.ts'
import type { LongLived, NoAnswer } from '../../system/longLived.ts'
import type { ServiceAddress } from '../base/addresses.ts'
import { type MissingRoute, sharesRouteWith } from './footing.ts'
import type { PlacedAddress } from './serviceAddress.ts'

/**
 * Returns the `ip` command that adds the address or renews its lifetime. If `leaseSeconds` is undefined, it never expires.
 *
 * Every address gets `preferred_lft 0`. The kernel then shows it as deprecated, and `isOwn` (hostNetwork.ts) can tell it from the
 * host's own addresses. An IPv6 address would otherwise also become the source address of every unbound socket. It gets `nodad`,
 * because the check for duplicates takes more than a second.
 */
export function replaceLine(placed: Omit<PlacedAddress, 'key'>, leaseSeconds: number | undefined): string {
  const { family, address, prefix, device, writtenPrefix, lasts } = placed
  const valid = (lasts ? undefined : leaseSeconds) ?? 'forever'
  if (family === 6) return `addr replace ${address}/${prefix} dev ${device} nodad valid_lft ${valid} preferred_lft 0\n`
  const broadcast =
    placed.broadcast ?? (isBroadcastKnown(placed) ? undefined : edgesOf(address, writtenPrefix)?.broadcast)
  const brd = broadcast === undefined ? '' : ` brd ${broadcast}`
  const label = placed.label === undefined ? '' : ` label ${placed.label}`
  return `addr replace ${address}/${prefix}${brd} dev ${device}${label} valid_lft ${valid} preferred_lft 0\n`
}

/**
 * True if the service address can be added without a broadcast address, because the host's own address already provides it. This
 * makes adding a thousand addresses a third faster, as the kernel need not add a broadcast route for each. An address with a label
 * such as `eth0:1` always gets a broadcast address, because operators see it in `ifconfig`.
 */
const isBroadcastKnown = ({ beside, label }: Omit<PlacedAddress, 'key'>): boolean =>
  beside === true && label === undefined

export function deleteLine({ address, prefix, device }: Pick<ShownAddress, 'address' | 'prefix' | 'device'>): string {
  return `addr del ${address}/${prefix} dev ${device}\n`
}

/**
 * To be sent right before `deleteLine`. The route of an IPv6 subnet gets the lifetime of the address that was changed last, and keeps
 * it when that address is deleted. If the host's own address needs the route too, this takes that lifetime away.
 */
export function freeRouteLine(
  one: Pick<ShownAddress, 'family' | 'address' | 'prefix' | 'device'>,
  interfaces: readonly Interface[],
): string {
  const isShared = one.family === 6 && sharesRouteWith(one, interfaceNamed(one.device, interfaces)) !== undefined
  return isShared ? replaceLine({ ...one, writtenPrefix: one.prefix }, undefined) : ''
}

/** Higher than the metrics that network managers use, so that the host's own route wins when it is back. */
export const repairMetric = 32_000

export const routeLine = ({ network, device, source }: MissingRoute): string =>
  `route replace ${network} dev ${device}${source === undefined ? '' : ` src ${source}`} metric ${repairMetric}\n`

/** The `ip` query for routes that cover a network (`match`) or lie within it (`root`). The answer is one line, even if empty. */
const routesLine = (relation: 'match' | 'root', network: string): string =>
  `route show table all to ${relation} ${network}\n`

/** The query for all interfaces. `ip` answers with one line of JSON, which is never an empty list. */
const showAllLine = 'addr show\n'
const isInterfaces = (line: string): boolean => line.startsWith('[{"ifindex":')

interface RouteQuestions {
  /** The queries for `ip`. It answers each with one line. */
  readonly lines: readonly string[]
  /** Parses the answers of `ip` to `lines`, which come in the same order. Additional lines are ignored. */
  read(answers: readonly string[]): Map<string, readonly Route[]>
}

/**
 * Builds the `ip` queries for the routes to many addresses. Two queries per /24 (/64) network are enough, however many addresses are
 * in it: every route to such an address either covers the whole network or lies within it.
 */
export function routeQuestions(addresses: readonly string[]): RouteQuestions {
  const asked = [...Map.groupBy(addresses, blockOf)].map(([block, within]) => {
    const lines =
      within.length === 1
        ? [routesLine('match', within[0]!)]
        : ['match' as const, 'root' as const].map(relation => routesLine(relation, block))
    return { lines, within }
  })
  return {
    lines: asked.flatMap(({ lines }) => lines),
    read(answers) {
      const found = new Map<string, readonly Route[]>()
      let at = 0
      for (const { lines, within } of asked) {
        const mine = answers.slice(at, at + lines.length).flatMap(readRoutes)
        at += lines.length
        for (const address of within)
          found.set(
            address,
            mine.filter(({ network, prefix }) => subnetContains(network, prefix, address)),
          )
      }
      return found
    },
  }
}

function blockOf(address: string): string {
  if (address.includes(':')) return `${networkOf(address, 64)}/64`
  return `${address.slice(0, address.lastIndexOf('.'))}.0/24`
}

export type Ip = Pick<LongLived, 'ask'>

/**
 * A running `ip` goes on using the former name of a renamed interface, in its routes and for its commands (iproute2 6.1). Only its list
 * of interfaces is right. So when that shows a new name, the process is replaced, and its answer does not count.
 */
export function withPresentNames(ip: LongLived, onRenamed: (why: string) => void): LongLived {
  const names = new Map<string, string>()
  function isRenamed(line: string): boolean {
    const shown = [...line.matchAll(/\{"ifindex":(\d+),[^{]*?"ifname":"([^"]+)"/g)]
    const is = shown.some(([, index, name]) => (names.get(index!) ?? name) !== name)
    names.clear()
    for (const [, index, name] of shown) names.set(index!, name!)
    return is
  }
  const ask: LongLived['ask'] = async (text, isLast, patience) => {
    const answer = await ip.ask(text, isLast, patience)
    if ('noAnswer' in answer || !isRenamed(answer.lines.at(-1) ?? '')) return answer
    const why = 'was ended, because an interface has a new name'
    ip.replace(why)
    onRenamed(why)
    return /^\S+ (?!show)/m.test(text) ? { noAnswer: `ip ${why}` } : ask(text, isLast, patience)
  }
  return Object.assign(Object.create(ip), { ask })
}

export interface ShownInterfaces {
  readonly interfaces: readonly Interface[]
  readonly complaints: readonly string[]
}

/** Sends the commands in `lines` to `ip`, and returns all interfaces with their addresses after that, and the answers to `lines`. */
export async function changeAndShow(
  ip: Ip,
  lines: string,
): Promise<(ShownInterfaces & { readonly answers: readonly string[] }) | NoAnswer> {
  const answer = await ip.ask(lines + showAllLine, isInterfaces)
  if ('noAnswer' in answer) return answer
  return {
    interfaces: readInterfaces(answer.lines.at(-1) ?? ''),
    complaints: answer.complaints,
    answers: answer.lines.slice(0, -1),
  }
}

/** Asks `ip` for all interfaces and for the routes to each wanted address. */
export async function showWithRoutes(
  ip: Ip,
  wanted: readonly Pick<ServiceAddress, 'address'>[],
): Promise<(ShownInterfaces & { readonly routesTo: ReadonlyMap<string, readonly Route[]> }) | NoAnswer> {
  const asked = routeQuestions(wanted.map(({ address }) => address))
  const answer = await ip.ask([...asked.lines, showAllLine].join(''), isInterfaces)
  if ('noAnswer' in answer) return answer
  const { lines, complaints } = answer
  return { interfaces: readInterfaces(lines.at(-1) ?? ''), complaints, routesTo: asked.read(lines) }
}
