/** Reads the events that `ip monitor` prints. */
import type { Interface } from '../../common/hostNetwork.ts'

/** The events of `ip -o monitor address link route` that Tandem needs. */
export type NetworkEvent =
  | { readonly type: 'deleted' | 'added'; readonly device: string; readonly address: string }
  | ({ readonly type: 'link' } & Pick<Interface, 'index' | 'device' | 'carrier' | 'mac'>)
  /** A route was added or deleted. `network` is undefined for a default route. */
  | { readonly type: 'route'; readonly network: string | undefined; readonly prefix: number }

/** Whether a line of `ip monitor` is about an interface or an address. The other lines are about routes. */
export const isAboutInterface = (line: string): boolean => /^(Deleted )?\d+: /.test(line)

/** The kernel adds such a route with each address. Nothing depends on it, so it need not be parsed. */
export const isLocalRoute = (line: string): boolean => line.startsWith('local ') || line.startsWith('Deleted local ')

/** Parses a line of `ip monitor`. Returns undefined for other events, such as the frequent additions and renewals of service addresses. */
export function readEvent(line: string): NetworkEvent | undefined {
  if (line.includes(' deprecated ') && !line.startsWith('Deleted ')) return undefined
  if (!isAboutInterface(line)) return readRouteEvent(line)
  const deleted = /^Deleted \d+: (\S+)\s+inet6? ([0-9a-fA-F.:]+)/.exec(line)
  if (deleted) return { type: 'deleted', device: deleted[1]!, address: deleted[2]! }
  const link = /^(Deleted )?(\d+): ([^\s:@]+)(?:@[^\s:]+)?: <([^>]*)>/.exec(line)
  if (link) {
    // A bridge reports a port that leaves it as deleted. Only the messages about the interface itself name its qdisc.
    if (link[1] !== undefined && line.includes(' master ') && !line.includes(' qdisc ')) return undefined
    const carrier = link[1] === undefined && link[4]!.split(',').includes('LOWER_UP')
    return { type: 'link', index: Number(link[2]), device: link[3]!, carrier, mac: /link\/ether (\S+)/.exec(line)?.[1] }
  }
  const added = readAdded(line)
  return added && { type: 'added', ...added }
}

function readRouteEvent(line: string): NetworkEvent | undefined {
  const route = /^(?:Deleted )?(?:(?:blackhole|unreachable|prohibit) )?(?:default|([0-9a-f.:]+)\/(\d+))\b/.exec(line)
  return route ? { type: 'route', network: route[1], prefix: Number(route[2] ?? 0) } : undefined
}

/** Parses a line of `ip monitor` that reports an added or renewed address. Returns undefined for any other line. */
export function readAdded(line: string): { readonly device: string; readonly address: string } | undefined {
  const added = /^\d+: (\S+)\s+inet6? ([0-9a-fA-F.:]+)/.exec(line)
  return added ? { device: added[1]!, address: added[2]! } : undefined
}
