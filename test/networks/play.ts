/** Plays the faults in one network, and records what `tandem status` had said and what happened. `laws.ts` judges it. */
import type { Status } from '../../src/protocol/status.ts'
import { ask } from '../hosts/product.ts'
import { nowMs, sleep, until } from '../hosts/shell.ts'
import { deadtimeS } from './files.ts'
import {
  type Cable,
  type Group,
  hasPoorPing,
  isIpv6,
  isOrdinary,
  type Network,
  type NodeName,
  nodeNames,
  peerOf,
  silenced,
} from './generate.ts'
import { type AllWell, aboutS, detectionS, judge, judgeAllWell, type Mishap, promiseIn, type Scene } from './laws.ts'
import type { Site } from './site.ts'
import {
  cableCommands,
  cutCommands,
  forgetCommands,
  healCommands,
  silenceCommands,
  unsilenceCommands,
} from './wiring.ts'

const lookEveryMs = 100
const askEveryMs = 700

const deadtimeMs = (network: Network): number => 1000 * deadtimeS(network)
/** Whether `status` must say "all well" and promise the take-over. */
const mustPromise = (network: Network): boolean => isOrdinary(network) && !hasPoorPing(network)

/** A limit of docs/reference/addresses.md: Tandem does not know over which cable an address on `lo` is reached. */
const hasCable = ({ addresses }: Group): boolean => addresses.some(({ kind }) => kind !== 'lo' && kind !== 'wan')

export interface Played {
  readonly scenes: readonly Scene[]
  readonly violations: readonly string[]
}

/** Ends at the first scene with a violation, so that the caller can still look at the nodes. */
export async function play(network: Network, site: Site): Promise<Played> {
  if (network.flaw !== undefined) return playFlaw(network, site)
  const first = network.firstVictim
  const steps = [first, peerOf(first)].map(victim => (): Promise<Staged> => losePower(network, site, victim))
  steps.splice(network.cutAfter, 0, () => cutHeartbeats(network, site))
  steps.unshift(
    ...(network.change === undefined ? [] : [() => change(network, site)]),
    ...network.lostCables.map(cable => () => loseCable(network, site, cable)),
    ...(network.silence === undefined ? [] : [() => silence(network, site, network.silence!)]),
    () => pause(network, site),
  )
  const scenes: Scene[] = []
  const client = watchClient(network, site)
  const violationsWith = (others: readonly string[]) => [
    ...others,
    ...judgeAllWell(client.allWells, deadtimeS(network)),
  ]
  try {
    for (const step of steps) {
      await site.boot(nodeNames.filter(node => site.hosts[node].power === undefined))
      await waitUntilSteady(network, site)
      const { scene, repair } = await step()
      scenes.push(scene)
      const violations = violationsWith(judge(scene, mustPromise(network)))
      if (violations.length > 0) return { scenes, violations }
      await repair?.()
    }
    return { scenes, violations: violationsWith([]) }
  } catch (error) {
    return { scenes, violations: violationsWith([(error as Error).message]) }
  } finally {
    await client.stop()
  }
}

/** After a violation the fault stays, for the report. */
interface Staged {
  readonly scene: Scene
  readonly repair?: () => Promise<void>
}

/** Asks both nodes for their status whenever the client has missed an address for longer than a deadtime. */
function watchClient(network: Network, site: Site): { readonly allWells: readonly AllWell[]; stop(): Promise<void> } {
  const allWells: AllWell[] = []
  const addresses = network.groups.filter(hasCable).flatMap(group => group.addresses.map(({ address }) => address))
  const beganMs = nowMs()
  const answeredMs = (address: string): number => site.answers.get(address)?.atMs ?? beganMs
  let isOver = false
  async function look(): Promise<void> {
    const askedMs = nowMs()
    const missed = (): string[] => addresses.filter(address => askedMs - answeredMs(address) > deadtimeMs(network))
    if (missed().length === 0) return
    const said = await statuses(site)
    // An address that has just been started answers the next question of the client, or after its next ARP request.
    await sleep(1200)
    for (const { node } of said.filter(({ state }) => state === 'ok'))
      for (const address of missed())
        allWells.push({ node, address, unservedS: (askedMs - answeredMs(address)) / 1000 })
  }
  const running = (async () => {
    for (; !isOver; await sleep(lookEveryMs)) await look()
  })()
  return {
    allWells,
    stop() {
      isOver = true
      return running
    },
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
 * some time for its checks, and to get over the last fault, before its refusal counts.
 */
async function forecast(network: Network, site: Site): Promise<readonly Status[]> {
  const { groups } = network
  const endMs = nowMs() + (mustPromise(network) ? 30_000 : 6_000)
  const promises = (status: Status): boolean =>
    status.state === 'ok' && groups.every(({ name }) => promiseIn(status, name) !== undefined)
  for (;;) {
    const said = await statuses(site)
    const isComplete = said.length === nodeNames.length
    if (isComplete && (said.every(promises) || nowMs() > endMs)) return said
    if (nowMs() > endMs + 6_000) throw new Error('a node does not answer the request for its status')
    await sleep(askEveryMs)
  }
}

const takeover = { verb: 'order', order: { verb: 'takeover', scope: 'all' }, wait: false, timeoutMs: 0 }

async function takeAll(network: Network, site: Site, node: NodeName): Promise<void> {
  await forecast(network, site) // an order is refused while the node has not checked that it could start the groups
  const reply = await ask<{ text?: string }>(site.hosts[node], takeover)
  const hasMoved = (): boolean => network.groups.every(group => serverOf(site, group) === node)
  await until(`the move to ${node} (${reply?.text ?? 'no reply'})`, 30_000, hasMoved, lookEveryMs)
  await waitUntilSteady(network, site)
}

async function losePower(network: Network, site: Site, victim: NodeName): Promise<Staged> {
  const heldGroups = (): readonly Group[] => network.groups.filter(group => hasPart(site, victim, group))
  if (heldGroups().length === 0) await takeAll(network, site, victim)
  const said = await forecast(network, site)
  const held = heldGroups()
  if (held.length === 0) throw new Error(`${victim} has lost its groups without a fault`)
  const promisedS = said.flatMap(status => held.flatMap(({ name }) => promiseIn(status, name)?.afterS ?? []))
  // A broken promise is watched for longer, to tell a late take-over from none.
  const watchS = promisedS.length === 0 ? deadtimeS(network) + aboutS : Math.max(...promisedS) + aboutS + 12

  const lostAtMs = await site.kill(victim)
  const by = peerOf(victim)
  const served = new Map<Group, { by: string; afterS: number }>()
  const passedS = (): number => (nowMs() - lostAtMs) / 1000
  while (served.size < held.length && passedS() < watchS) {
    await sleep(lookEveryMs)
    for (const group of held)
      if (!served.has(group) && serves(site, by, group)) served.set(group, { by, afterS: passedS() })
  }
  const groups = held.map(group => ({ name: group.name, served: served.get(group) }))
  return { scene: { kind: 'power loss', victim, said, groups } }
}

/** Waits until `isOver`. Returns the groups that had resources on both nodes at one moment. */
async function watch(groups: readonly Group[], site: Site, isOver: (passedMs: number) => boolean): Promise<string[]> {
  const onBoth = new Set<string>()
  // n1 is read before and after n2, so that a move between two readings does not count.
  const isOnBoth = (group: Group): boolean => (['n1', 'n2', 'n1'] as const).every(node => hasPart(site, node, group))
  for (const fromMs = nowMs(); !isOver(nowMs() - fromMs); await sleep(lookEveryMs))
    for (const group of groups.filter(isOnBoth)) onBoth.add(group.name)
  return [...onBoth]
}

async function cutHeartbeats(network: Network, site: Site): Promise<Staged> {
  const said = await forecast(network, site)
  for (const node of nodeNames) await site.shell(node, cutCommands)
  // A node may wait for a second deadtime after the last answer to its probes.
  let isAware = hasPoorPing(network)
  const watched = watch(network.groups, site, ms => isAware && ms > 2 * deadtimeMs(network) + aboutS * 1000)
  const isNoticed = (status: Status): boolean => status.nodes.some(({ state }) => state === 'dead')
  const areBothAware = async (): Promise<boolean> =>
    (await statuses(site)).filter(isNoticed).length === nodeNames.length
  // A node whose ping node is too poor is isolated again and again, and then counts the silence anew.
  const patienceMs = 2 * deadtimeMs(network) + aboutS * 1000 + 6000
  if (!isAware)
    await until('both nodes to notice that the heartbeats are cut', patienceMs, areBothAware, askEveryMs).finally(
      () => {
        isAware = true
      },
    )
  const onBoth = await watched
  if (judge({ kind: 'cut', said, onBoth }, false).length > 0) return { scene: { kind: 'cut', said, onBoth } }
  let healedMs = Number.POSITIVE_INFINITY
  const healing = watch(network.groups, site, () => nowMs() > healedMs + 2000)
  try {
    for (const node of nodeNames) await site.shell(node, healCommands)
  } finally {
    healedMs = nowMs()
  }
  const later = await healing
  return { scene: { kind: 'cut', said, onBoth: [...new Set([...onBoth, ...later])] } }
}

const downIn = ({ groups }: Network, site: Site): string[] =>
  groups.filter(group => !nodeNames.some(node => serves(site, node, group))).map(({ name }) => name)

/** Watches a fault for at least `leastMs`; then until the client is served, or until `status` has had the time to notice. */
async function outcome(network: Network, site: Site, leastMs: number): Promise<Pick<Mishap, 'onBoth' | 'down'>> {
  const mostMs = 1000 * (detectionS(deadtimeS(network)) + aboutS)
  let down: readonly string[] = []
  function isOver(ms: number): boolean {
    down = downIn(network, site)
    return ms > mostMs || (ms > leastMs && down.length === 0)
  }
  const onBoth = await watch(network.groups, site, isOver)
  return { onBoth, down }
}

async function loseCable(network: Network, site: Site, cable: Cable): Promise<Staged> {
  const said = await forecast(network, site)
  await site.shell(...cableCommands(network, cable, 'down'))
  const what = cable.over === 'cable' ? 'the direct cable' : `the ${cable.over} cable of ${cable.node}`
  const { onBoth, down } = await outcome(network, site, deadtimeMs(network) + 2000)
  const watched = network.groups.filter(hasCable).map(({ name }) => name)
  return {
    scene: { kind: 'lost cable', what, said, onBoth, down: down.filter(name => watched.includes(name)) },
    repair: () => site.shell(...cableCommands(network, cable, 'up')),
  }
}

async function silence(network: Network, site: Site, dropped: 'arp' | 'all'): Promise<Staged> {
  const group = network.groups[0]!
  // Only an address that has answered the waiting node can be missed. It is asked as soon as it runs.
  await sleep(1500)
  const said = await forecast(network, site)
  const { address } = silenced(network)
  const owner = ownerOf(site, group)
  await site.shell(owner, silenceCommands(address, dropped))
  for (const place of ['client', 'router'] as const) await site.shell(place, forgetCommands(address))
  const what = `${dropped === 'arp' ? 'ARP' : 'all'} for ${address} dropped on ${owner}`
  return {
    scene: { kind: 'silence', what, said, ...(await outcome(network, site, 2000)) },
    async repair() {
      await site.shell(owner, unsilenceCommands)
      // The owner may still give way, for what it has seen just before.
      const isOver = ({ problems }: Status): boolean => problems.every(({ code }) => code !== 'UNANSWERED')
      await until('the end of the silence', 60_000, async () => (await statuses(site)).every(isOver), askEveryMs)
      // As `status` advises: until then it promises no take-over to the node that gave way.
      const order = { verb: 'clear', group: group.name }
      await ask(site.hosts[owner], { verb: 'order', order, wait: false, timeoutMs: 0 })
    },
  }
}

async function pause(network: Network, site: Site): Promise<Staged> {
  const said = await forecast(network, site)
  const { of, deadtimes } = network.pause
  const owner = ownerOf(site, network.groups[0]!)
  // The exact lease silences an address that the kernel still lists. So at deadtime 1 only the scripts count.
  const counted = network.groups.map(group => (network.isFast ? { ...group, addresses: [] } : group))
  const goOn = site.pause(owner, of)
  const during = await watch(counted, site, ms => ms > deadtimes * deadtimeMs(network)).finally(goOn)
  const after = await watch(counted, site, ms => ms > 2000)
  const what = `${of} of ${owner} for ${(deadtimes * deadtimeS(network)).toFixed(1)} s`
  return {
    scene: { kind: 'pause', what, said, onBoth: [...new Set([...during, ...after])], down: downIn(network, site) },
  }
}

async function change(network: Network, site: Site): Promise<Staged> {
  const before = await forecast(network, site)
  const active = ownerOf(site, network.groups[0]!)
  const nodes = network.change!.on.map(which => (which === 'active' ? active : peerOf(active)))
  // At `deadtime 1`, a node that serves a second group must keep its interface too.
  const serves = (node: NodeName): boolean => network.groups.some(group => hasPart(site, node, group))
  if (network.isFast && nodes.some(serves)) {
    await takeAll(network, site, active)
    return change(network, site)
  }
  const beganMs = nowMs()
  for (const node of nodes) await site.change(node)
  // Without a ping node, a pair splits if its only link is away for a `deadtime`, as `status` has said.
  const isSplit =
    !network.hasPing &&
    network.links.every(({ over }) => over === 'lan') &&
    nowMs() - beganMs > 0.8 * nodes.length * deadtimeMs(network)
  await sleep(1000 * detectionS(Math.min(2, deadtimeS(network))))
  // Between isolated ports no node reaches an IPv6 address of the other. The warning is true, and is acknowledged as it advises.
  const hasIpv6 = ({ addresses }: Group): boolean => addresses.some(({ address }) => isIpv6(address))
  for (const { name } of network.router === 'isolating' ? network.groups.filter(hasIpv6) : [])
    for (const node of nodeNames)
      await ask(site.hosts[node], { verb: 'order', order: { verb: 'clear', group: name }, wait: false, timeoutMs: 0 })
  if (network.router === 'isolating') await sleep(deadtimeMs(network)) // the other node learns of it by a heartbeat
  const said = await forecast(network, site)
  const epochs = (all: readonly Status[], at: number): string =>
    JSON.stringify(all.map(({ groups }) => groups[at]!.epoch))
  const moved = network.groups.filter((_, at) => epochs(before, at) !== epochs(said, at)).map(({ name }) => name)
  // A ping node that answers too seldom is named, with or without a change.
  const needless = said.map(one => ({
    ...one,
    problems: one.problems.filter(({ text }) => !(hasPoorPing(network) && text.includes('the ping node'))),
  }))
  const { down } = await outcome(network, site, 0)
  return { scene: { kind: 'change', said: needless, moved: isSplit ? [] : moved, down } }
}

/** Looks at the groups where they start, and again after each node was told to take them all. */
async function playFlaw(network: Network, site: Site): Promise<Played> {
  const { kind, address } = network.flaw!
  const group = network.groups.find(({ addresses }) => addresses.some(one => one.address === address))!
  const scenes: Scene[] = []
  await site.boot(nodeNames)
  const isUp = (status: Status): boolean => status.nodes.every(({ state }) => state === 'up')
  await until(
    'two nodes that hear each other',
    60_000,
    async () => (await statuses(site)).filter(isUp).length === 2,
    askEveryMs,
  )
  for (const node of [undefined, ...nodeNames]) {
    if (node !== undefined) await ask(site.hosts[node], takeover)
    const look = async (): Promise<Scene> => {
      const said = await statuses(site)
      const isDown = kind === 'stranger' || !nodeNames.some(one => serves(site, one, group))
      return { kind: 'flaw', said, down: isDown ? [group.name] : [] }
    }
    await sleep(3000)
    let scene = await look()
    // A group may be on its way to a better node. A lasting outage must be named within the time of detection.
    for (
      const endMs = nowMs() + 1000 * detectionS(deadtimeS(network));
      judge(scene, false).length > 0 && nowMs() < endMs;
    ) {
      await sleep(askEveryMs)
      scene = await look()
    }
    scenes.push(scene)
    if (judge(scene, false).length > 0) break
  }
  return { scenes, violations: judge(scenes.at(-1)!, false) }
}

function ownerOf(site: Site, group: Group): NodeName {
  const owner = nodeNames.find(node => hasPart(site, node, group))
  if (owner === undefined) throw new Error(`${group.name} has stopped without a fault`)
  return owner
}
