/** Plays the faults in one network, and records what `tandem status` had said and what happened. `laws.ts` judges it. */
import type { Status } from '../../src/protocol/status.ts'
import { ask } from '../hosts/product.ts'
import { nowMs, sleep, until } from '../hosts/shell.ts'
import { deadtimeS } from './files.ts'
import { type Group, isOrdinary, type Network, type NodeName, nodeNames, peerOf } from './generate.ts'
import { aboutS, type Cut, judge, type PowerLoss, promiseIn, type Scene } from './laws.ts'
import type { Site } from './site.ts'
import { cutCommands, healCommands } from './wiring.ts'

const deadtimeMs = deadtimeS * 1000
const lookEveryMs = 100
const askEveryMs = 700

export interface Played {
  readonly scenes: readonly Scene[]
  readonly violations: readonly string[]
}

/** Ends at the first scene with a violation, so that the caller can still look at the nodes. */
export async function play(network: Network, site: Site): Promise<Played> {
  const first = network.firstVictim
  const steps = [first, peerOf(first)].map(victim => (): Promise<Scene> => losePower(network, site, victim))
  steps.splice(network.cutAfter, 0, () => cutHeartbeats(network, site))
  const scenes: Scene[] = []
  try {
    for (const step of steps) {
      await site.boot(nodeNames.filter(node => site.hosts[node].power === undefined))
      await waitUntilSteady(network, site)
      const scene = await step()
      scenes.push(scene)
      const violations = judge(scene, isOrdinary(network))
      if (violations.length > 0) return { scenes, violations }
    }
    return { scenes, violations: [] }
  } catch (error) {
    return { scenes, violations: [(error as Error).message] }
  }
}

/** The status of each node that answers. */
async function statuses(site: Site): Promise<readonly Status[]> {
  const replies = nodeNames.map(node => ask<{ status?: Status }>(site.hosts[node], { verb: 'status' }))
  return (await Promise.all(replies)).flatMap(reply => reply?.status ?? [])
}

const hasPart = (site: Site, node: NodeName, group: Group): boolean => site.resourcesOn(node, group).includes(true)

/** All resources run on the node, and it has answered the client at each address in the last second. */
function serves(site: Site, node: NodeName, group: Group): boolean {
  const isReached = group.addresses.every(({ address }) => {
    const answer = site.answers.get(address)
    return answer?.node === node && nowMs() - answer.atMs < 1000
  })
  return isReached && !site.resourcesOn(node, group).includes(false)
}

const serverOf = (site: Site, group: Group): NodeName | undefined =>
  nodeNames.find(node => serves(site, node, group) && !hasPart(site, peerOf(node), group))

/** Waits until one node serves each group, and both nodes know that and hear each other. */
async function waitUntilSteady({ groups }: Network, site: Site): Promise<void> {
  async function isSteady(): Promise<boolean> {
    const servers = new Map(groups.map(group => [group.name, serverOf(site, group)]))
    if ([...servers.values()].includes(undefined)) return false
    const isRight = (status: Status): boolean =>
      status.nodes.every(({ state }) => state === 'up') &&
      status.groups.every(
        ({ name, state, on, owner }) =>
          ['running', 'alone'].includes(state) && on.join() === servers.get(name) && owner === servers.get(name),
      )
    return (await statuses(site)).filter(isRight).length === nodeNames.length
  }
  await until('two nodes that hear each other, and serve each group once', 60_000, isSteady, askEveryMs)
}

/**
 * What both nodes say. A fault follows the first promise at once, because a promise must hold from its first moment. A node gets
 * two deadtimes for its checks before its refusal counts.
 */
async function forecast({ groups }: Network, site: Site): Promise<readonly Status[]> {
  const endMs = nowMs() + 2 * deadtimeMs
  const promises = (status: Status): boolean =>
    status.state === 'ok' && groups.every(({ name }) => promiseIn(status, name) !== undefined)
  for (;;) {
    const said = await statuses(site)
    const isComplete = said.length === nodeNames.length
    if (isComplete && (said.every(promises) || nowMs() > endMs)) return said
    if (nowMs() > endMs + deadtimeMs) throw new Error('a node does not answer the request for its status')
    await sleep(askEveryMs)
  }
}

async function losePower(network: Network, site: Site, victim: NodeName): Promise<PowerLoss> {
  const heldGroups = (): readonly Group[] => network.groups.filter(group => hasPart(site, victim, group))
  if (heldGroups().length === 0) {
    await forecast(network, site) // an order is refused while the node has not checked that it could start the groups
    const order = { verb: 'order', order: { verb: 'takeover', scope: 'all' }, wait: false, timeoutMs: 0 }
    const reply = await ask<{ text?: string }>(site.hosts[victim], order)
    const hasMoved = (): boolean => network.groups.every(group => serverOf(site, group) === victim)
    await until(`the move to ${victim} (${reply?.text ?? 'no reply'})`, 30_000, hasMoved, lookEveryMs)
    await waitUntilSteady(network, site)
  }
  const said = await forecast(network, site)
  const held = heldGroups()
  if (held.length === 0) throw new Error(`${victim} has lost its groups without a fault`)
  const promisedS = said.flatMap(status => held.flatMap(({ name }) => promiseIn(status, name)?.afterS ?? []))
  // A broken promise is watched for longer, to tell a late take-over from none.
  const watchS = promisedS.length === 0 ? deadtimeS + aboutS : Math.max(...promisedS) + aboutS + 2 * deadtimeS

  const lostAtMs = await site.kill(victim)
  const by = peerOf(victim)
  const served = new Map<Group, { by: string; afterS: number }>()
  const passedS = (): number => (nowMs() - lostAtMs) / 1000
  while (served.size < held.length && passedS() < watchS) {
    await sleep(lookEveryMs)
    for (const group of held)
      if (!served.has(group) && serves(site, by, group)) served.set(group, { by, afterS: passedS() })
  }
  return {
    kind: 'power loss',
    victim,
    said,
    groups: held.map(group => ({ name: group.name, served: served.get(group) })),
  }
}

async function cutHeartbeats(network: Network, site: Site): Promise<Cut> {
  const said = await forecast(network, site)
  const onBoth = new Set<string>()
  async function watch(forMs: number): Promise<void> {
    for (const endMs = nowMs() + forMs; nowMs() < endMs; await sleep(lookEveryMs)) {
      // n1 is read before and after n2, so that a move between two readings does not count.
      const isOnBoth = (group: Group): boolean =>
        (['n1', 'n2', 'n1'] as const).every(node => hasPart(site, node, group))
      for (const group of network.groups.filter(isOnBoth)) onBoth.add(group.name)
    }
  }
  for (const node of nodeNames) await site.shell(node, cutCommands)
  // A node may wait for a second deadtime after the last answer to its probes.
  await watch(2 * deadtimeMs + aboutS * 1000)
  const isNoticed = (status: Status): boolean => status.nodes.some(({ state }) => state === 'dead')
  const areBothAware = async (): Promise<boolean> =>
    (await statuses(site)).filter(isNoticed).length === nodeNames.length
  await until('both nodes to notice that the heartbeats are cut', deadtimeMs, areBothAware, askEveryMs)
  // After a violation the cut stays, for the report.
  if (judge({ kind: 'cut', said, onBoth: [...onBoth] }, false).length === 0) {
    for (const node of nodeNames) await site.shell(node, healCommands)
    await watch(2000)
  }
  return { kind: 'cut', said, onBoth: [...onBoth] }
}
