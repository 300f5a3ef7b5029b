/** The parts of a cluster that can fail, with their stable identifiers. This file does not load the core, so a page can use it. */
import { isCheck, type Model, type ModelGroup, type ModelNetwork } from '../common/model.ts'
import type { GroupOnNode, Part } from './types.ts'

/** The identifiers of parts, such as `cable:eth0:alpha`. */
export const partId = {
  node: (node: string): string => `node:${node}`,
  fence: (node: string): string => `fence:${node}`,
  /** The cable of one node or, without `node`, the whole network. */
  network: (network: string, node?: string): string => (node ? `cable:${network}:${node}` : `network:${network}`),
  heartbeats: 'heartbeats',
  ping: (ping: string): string => `ping:${ping}`,
  group: (group: string): string => `group:${group}`,
  resource: (resource: string): string => `resource:${resource}`,
}

export const isDirectCable = ({ nodes, clients }: ModelNetwork): boolean => nodes.length === 2 && !clients

/** The group that contains this resource. */
export const groupWith = ({ groups }: Model, resource: string): ModelGroup | undefined =>
  groups.find(({ resources }) => resources.some(({ name }) => name === resource))

/** Does the whole group run on that node, whatever its `healthy::` checks say? */
export const isStarted = ({ resources }: ModelGroup, on: GroupOnNode): boolean =>
  on.resources.includes('running') && on.resources.every((state, at) => state === 'running' || isCheck(resources[at]!))

/** Names a network or, with `node`, the cable of that node. */
export function networkLabel({ networks }: Model, network: string, node?: string): string {
  if (node !== undefined) return `the ${network} cable of ${node}`
  const isDirect = networks.some(one => one.name === network && isDirectCable(one))
  return isDirect ? `the ${network} cable` : `the switch of ${network}`
}

/** Every part of the cluster: nodes, networks, ping nodes, power switches, and groups with their resources. */
export function partsOf(model: Model): readonly Part[] {
  const { nodes, networks, pings, fences, groups } = model
  const ofNetwork = (one: ModelNetwork): readonly Part[] => {
    const network = one.name
    const whole = { id: partId.network(network), label: networkLabel(model, network), network }
    if (isDirectCable(one)) return [{ ...whole, kind: 'direct-cable' }]
    const cables = one.nodes.map((node): Part => {
      return {
        id: partId.network(network, node),
        label: networkLabel(model, network, node),
        kind: 'cable',
        network,
        node,
      }
    })
    return [...cables, { ...whole, kind: 'switch' }]
  }
  // A check that several groups list is one part.
  const ofGroup = ({ name: group, resources }: ModelGroup): readonly Part[] => [
    { id: partId.group(group), label: group, kind: 'group', group },
    ...resources
      .filter(one => !isCheck(one) || groupWith(model, one.name)!.name === group)
      .map(({ name }): Part => ({ id: partId.resource(name), label: name, kind: 'resource', group, resource: name })),
  ]
  return [
    ...nodes.map((node): Part => ({ id: partId.node(node), label: node, kind: 'node', node })),
    ...networks.flatMap(ofNetwork),
    ...(nodes.length > 1 ? [{ id: partId.heartbeats, label: 'all heartbeat links', kind: 'heartbeats' } as const] : []),
    ...pings.map((ping): Part => ({ id: partId.ping(ping), label: `the ping node ${ping}`, kind: 'ping', ping })),
    ...fences.map(
      ({ node }): Part => ({ id: partId.fence(node), label: `the power switch of ${node}`, kind: 'fence', node }),
    ),
    ...groups.flatMap(ofGroup),
  ]
}
