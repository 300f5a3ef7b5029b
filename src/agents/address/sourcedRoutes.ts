/**
 * With an IPv4 address, the kernel deletes each route that has it as its source, however the route came to it. Such a route may be the
 * one of the host's own subnet, or the default route. So it gets another source first. bin/modules/LastResort/Routes.pm does the same.
 * With the last IPv4 address of an interface, the kernel deletes all IPv4 routes over it. These are added again afterwards.
 */

import { type Interface, interfaceNamed, subnetContains } from '../../common/hostNetwork.ts'
import { unlessThrows } from '../../common/unlessThrows.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import { changeAndShow, type Ip, repairMetric, type ShownInterfaces } from './ipBatch.ts'
import { isHere, type KeeperState, type SourcedRoute } from './keeperState.ts'

interface Hop {
  readonly gateway?: string
  readonly via?: { readonly family: string; readonly host: string }
  readonly dev?: string
  readonly weight?: number
  readonly flags?: readonly string[]
}

/** As `ip -j route show` prints it. */
interface ShownRoute extends Hop {
  readonly type?: string
  readonly dst: string
  readonly prefsrc?: string
  /** Only IPv6 has it. */
  readonly pref?: string
  readonly tos?: string
  readonly table?: string
  readonly protocol?: string
  readonly scope?: string
  readonly metric?: number
  readonly nhid?: number
  readonly metrics?: readonly Readonly<Record<string, unknown>>[]
  readonly nexthops?: readonly Hop[]
}

/** Each question makes `ip` read all routes, and one for all addresses would print those of a router. */
const mostQuestions = 8

/** Also returns the interfaces. Routes to a gateway come last, because they need the others. */
export async function showSourced(
  ip: Ip,
  addresses: readonly string[],
): Promise<(ShownInterfaces & { readonly sourced: readonly SourcedRoute[] }) | NoAnswer> {
  const sources = addresses.filter(address => !address.includes(':'))
  const filters = sources.length > mostQuestions ? [undefined] : sources
  const questions = filters.map(one => `route show table all type unicast${one ? ` src ${one}` : ''}\n`)
  const shown = await changeAndShow(ip, questions.join(''))
  if ('noAnswer' in shown) return shown
  const routes =
    shown.answers.length === filters.length ? filters.flatMap((one, at) => routesIn(shown.answers[at]!, one)) : []
  const sourced = routes
    .filter(({ prefsrc = '' }) => sources.includes(prefsrc))
    .sort(directFirst)
    .flatMap(route => withOtherSource(route, shown.interfaces))
  const lone = await routesOfLoneInterfaces(ip, sources, shown.interfaces)
  const others = sourced.filter(({ words }) => !lone.some(one => one.words === words))
  return { ...shown, sourced: [...lone, ...others] }
}

/** The routes over each interface that has no other IPv4 addresses than these. */
async function routesOfLoneInterfaces(
  ip: Ip,
  sources: readonly string[],
  interfaces: readonly Interface[],
): Promise<readonly SourcedRoute[]> {
  const lone = interfaces.flatMap(({ device, addresses }) => {
    const ipv4 = addresses.filter(({ family }) => family === 4).map(({ address }) => address)
    return ipv4.length > 0 && ipv4.every(one => sources.includes(one)) ? { device, source: ipv4[0]! } : []
  })
  if (lone.length === 0) return []
  const shown = await changeAndShow(
    ip,
    lone.map(({ device }) => `route show table all type unicast dev ${device}\n`).join(''),
  )
  if ('noAnswer' in shown || shown.answers.length !== lone.length) return []
  return lone.flatMap(({ device, source }, at) =>
    routesIn(shown.answers[at]!, source)
      .filter(({ pref }) => pref === undefined)
      .map(route => ({ ...route, dev: device }))
      .sort(directFirst)
      .flatMap(route =>
        [withOtherSource(route, interfaces)].flat().map(({ words }) => ({
          source,
          words: sources.includes(route.prefsrc!) ? words : `${words} src ${route.prefsrc}`,
          isOfInterface: true as const,
        })),
      ),
  )
}

function routesIn(line: string, source: string | undefined): readonly ShownRoute[] {
  const value: unknown = unlessThrows(() => JSON.parse(line))
  // `ip` leaves out the field by which it has filtered.
  return Array.isArray(value)
    ? value.map((route: ShownRoute) => ({ ...(source && { prefsrc: source }), ...route }))
    : []
}

const isDirect = ({ gateway, via, nexthops, nhid }: ShownRoute): boolean => !gateway && !via && !nexthops && !nhid

const directFirst = (a: ShownRoute, b: ShownRoute): number => Number(!isDirect(a)) - Number(!isDirect(b))

const named = (fields: Readonly<Record<string, unknown>>): string[] =>
  Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : `${name} ${value}`))

const hopWords = ({ gateway, via, dev, weight, flags }: Hop): string[] => [
  ...named({ via: gateway ?? (via && `${via.family} ${via.host}`), dev, weight }),
  ...(flags?.includes('onlink') ? ['onlink'] : []),
]

/** Nothing for a route that exists only because of its source. */
function withOtherSource(route: ShownRoute, interfaces: readonly Interface[]): SourcedRoute | [] {
  const { dst, tos, table, protocol: proto, scope, metric, nhid, nexthops = [] } = route
  const [network = '', prefix = '32'] = dst === 'default' ? ['0.0.0.0', '0'] : dst.split('/')
  const src = (isDirect(route) ? interfaceNamed(route.dev ?? '', interfaces)?.addresses : undefined)?.find(
    one =>
      one.own &&
      one.family === 4 &&
      one.address !== route.prefsrc &&
      subnetContains(network, Number(prefix), one.address),
  )?.address
  if (src === undefined && isDirect(route) && (proto === 'kernel' || metric === repairMetric)) return []
  const tuning = (route.metrics ?? []).flatMap(({ mtu, advmss, initcwnd, initrwnd, hoplimit, window }) =>
    named({ mtu, advmss, initcwnd, initrwnd, hoplimit, window }),
  )
  const hops = nhid ? [`nhid ${nhid}`] : [...hopWords(route), ...nexthops.flatMap(hop => ['nexthop', ...hopWords(hop)])]
  const words = [`${network}/${prefix}`, ...named({ tos, table, proto, scope, metric, src }), ...tuning, ...hops]
  return { source: route.prefsrc!, words: words.join(' ') }
}

export const routeLines = (verb: 'add' | 'replace', routes: readonly SourcedRoute[]): string =>
  routes.map(({ words }) => `route ${verb} ${words}\n`).join('')

/** The end of a lease gives no time for that. So the routes are noted while the address is here. Only its removal ends a note. */
export async function noteRoutes(state: KeeperState): Promise<void> {
  const addresses = [...state.held.values()].filter(isHere).map(({ placed }) => placed.address)
  const shown = addresses.length === 0 ? undefined : await showSourced(state.ip, addresses)
  if (shown === undefined || 'noAnswer' in shown) return
  const isPresent = (source: string): boolean =>
    addresses.includes(source) &&
    shown.interfaces.some(link => link.addresses.some(({ address }) => address === source))
  state.sourced = [...state.sourced.filter(({ source }) => !isPresent(source)), ...shown.sourced]
}

/** Adds the noted routes of addresses that have gone. `ip` refuses those that another program has added meanwhile. */
export async function restoreRoutes(state: KeeperState, hasGone: (source: string) => boolean): Promise<void> {
  const lost = state.sourced.filter(({ source }) => hasGone(source))
  if (lost.length === 0) return
  state.sourced = state.sourced.filter(route => !lost.includes(route))
  for (const { source, words } of lost) state.note(`a route has gone with ${source}, and is added again as: ${words}`)
  // In other tables than the main one, the kernel keeps the route with its useless source.
  const lines = lost.map(route => routeLines(route.words.includes(' table ') ? 'replace' : 'add', [route]))
  await changeAndShow(state.ip, lines.join(''))
}
