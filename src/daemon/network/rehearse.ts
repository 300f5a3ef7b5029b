/**
 * One rehearsal of a take-over. While the peer lives, this node sends the probes that it would send to a silent peer, except those to
 * the port of ssh. It finds out who answers them, and from that what the same probes would find after the peer had lost its power.
 */

import { isIP } from 'node:net'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { interfaceNamed, isMine, routesTo, subnetOf } from '../../common/hostNetwork.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { longestRoundMs } from '../../core/silence.ts'
import { safetyClass } from '../../resources/safetyClass.ts'
import { ownTime } from '../../system/clock.ts'
import { comesBack } from '../../system/probe.ts'
import { isRunning, sourceAddress } from './interfaces.ts'
import { isOwnAnswer, judge, type QuestionTools, startQuestion, unfinished } from './peerQuestions.ts'
import { type Asked, askedAs, deviceOf, type PeerQuestion, type ProbeResult, wayTo } from './questions.ts'
import type { Knowledge, PeerCheck } from './silentPeer.ts'

/** Each field says what is wrong, and what to write. Without any, this node would take over, and only from a dead peer. */
export interface RehearsalFaults {
  /** Why this node could not find out that the peer is dead. */
  readonly noTakeover?: string
  /** Why it could check only the service addresses. It would still take a group that consists of addresses. */
  readonly takesOnlyAddresses?: string
  /** Why it would take the living peer for dead if only the heartbeats failed. */
  readonly missesPeer?: string
  /** Why its ping nodes would not keep it going while the peer is silent. `noTakeover` is set too. */
  readonly poorPings?: string
}

export interface Rehearsal {
  readonly knowledge: Knowledge
  readonly verdict: RehearsalFaults
}

export interface RehearseOptions {
  readonly settings: Pick<Settings, 'links' | 'groups' | 'pings'>
  readonly peer: NodeId
  readonly check: PeerCheck
  /** The groups that the peer has not stopped, and whether they run there in full. */
  readonly onPeer: ReadonlyMap<GroupName, boolean>
  /** The addresses from which its heartbeats come now. */
  readonly sources: readonly string[]
  readonly before: Knowledge
  readonly cancel: AbortSignal
  readonly tools: QuestionTools
}

type Findings = ReadonlyMap<PeerQuestion, ProbeResult>

/** The time limit of a probe that should get no answer, and of one that should get one. */
const briefMs = 500
const patientMs = 1_500
/** At most this many addresses of the peer, and of ping nodes, are looked at. */
const most = 6

export async function rehearse(options: RehearseOptions): Promise<Rehearsal> {
  const { settings, peer, check, onPeer, before } = options
  const sources = options.sources.length > 0 ? [...new Set(options.sources)] : before.sources
  await check.refresh()
  const scene = newScene(options, check.addressesOf(peer, { ...before, sources, notPeer: [] }).slice(0, most))
  const finding = findRouters(scene)
  const answerers = await Promise.all(scene.addresses.map(address => whoAnswers(scene, address, finding)))
  const routers = await finding
  const notPeer = scene.addresses.filter((_, at) => answerers[at] !== undefined)
  const groups = settings.groups.map(({ name }) => name).sort((a, b) => Number(onPeer.has(b)) - Number(onPeer.has(a)))
  const tried = { routers, notPeer, sources, across: scene.addresses }
  const all = check.questions(peer, groups, tried).filter(({ how }) => how !== 'connect')
  const findings = new Map(await Promise.all(all.map(async one => [one, await scene.ask(one, patientMs)] as const)))
  const across = all.filter(one => isAcross(scene, one) && findings.get(one)?.is === 'answered')
  const questions = all.filter(
    one =>
      (!isAcross(scene, one) || across.includes(one)) &&
      !isOwnAnswer(one, findings.get(one)!, options.tools.activeInterfaces, undefined),
  )
  const isSharedArp = (one: PeerQuestion): boolean => one.how === 'arp' && scene.around.shared.includes(one.device)
  const answersArp = questions.some(one => isSharedArp(one) && findings.get(one)?.is === 'answered')
  const knowledge = { ...tried, across: across.map(({ address }) => address), answersArp }
  const discarded = scene.addresses.flatMap((address, at) =>
    answerers[at] ? `${answerers[at]} answers for ${address}` : [],
  )
  const falseAnswer = await findFalseAnswer(scene, knowledge, questions, findings)
  const verdict: RehearsalFaults = {
    ...(falseAnswer === undefined ? afterDeath(scene, questions, findings, discarded) : falseAnswer),
    ...(questions.length > 0 && afterCut(scene, questions, findings)),
  }
  return { knowledge, verdict }
}

/** Whether only a rehearsal beside the running group shows that it would not be taken from the living peer. */
export const mustBeSeen = (group: Group, { answersArp }: Knowledge): boolean =>
  safetyClass(group) === 'at-least-one' && !(answersArp && serviceAddresses(group).some(({ family }) => family === 4))

interface Scene extends RehearseOptions {
  readonly around: ReturnType<PeerCheck['surroundings']>
  /** The addresses that may be the peer's. */
  readonly addresses: readonly string[]
  readonly pingNodes: readonly string[]
  ask(question: PeerQuestion, limitMs: number): Promise<ProbeResult>
  /** The hardware address of the host that has this address, if it answers ARP on that interface. */
  ownerOf(address: string, device: string): Promise<string | undefined>
  gatewayTo(address: string): Promise<string | undefined>
}

function newScene(options: RehearseOptions, addresses: readonly string[]): Scene {
  const { settings, check, cancel, tools } = options

  /** Runs something that may hang. It ends with `late` at the time limit of a round, and when the rehearsal is cancelled. */
  function limited<Result>(late: Result, start: (end: (result: Result) => void) => () => void): Promise<Result> {
    return new Promise(resolve => {
      if (cancel.aborted) return resolve(late)
      const giveUp = (): void => end(late)
      function end(result: Result): void {
        cancel.removeEventListener('abort', giveUp)
        for (const clean of cleaners) clean()
        resolve(result)
      }
      const cleaners = [start(end), ownTime(tools.clock).after(longestRoundMs, giveUp)]
      cancel.addEventListener('abort', giveUp)
    })
  }

  async function ask(question: PeerQuestion, limitMs: number): Promise<ProbeResult> {
    if (question.how === 'not') return { is: 'unable', why: question.why }
    return limited(unfinished(question), end => startQuestion(question as Asked, limitMs, tools.prober, end))
  }

  return {
    ...options,
    addresses,
    around: check.surroundings(),
    pingNodes: settings.pings.flatMap(one => one.addresses).flatMap(check.resolved),
    ask,
    async ownerOf(address, device) {
      const finding = await ask({ how: 'arp', of: 'node', address, device }, briefMs)
      return finding.is === 'answered' ? finding.hardware : undefined
    },
    gatewayTo: address =>
      limited<string | undefined>(undefined, end => {
        const ended = (output: string): void => end(/"gateway":"([^"]+)"/.exec(output)?.[1])
        return tools.startProbe('ip', ['-j', 'route', 'get', address], { ended }).kill
      }),
  }
}

/** The Ethernet interface on which ARP reaches the address. */
function neighbourOn({ around }: Scene, address: string): string | undefined {
  const { at, isDirect } = wayTo(address, around)
  return isDirect && isIP(address) === 4 && isRunning(at) && at?.mac !== undefined ? at.device : undefined
}

const isAcross = (scene: Scene, one: PeerQuestion): boolean =>
  one.how === 'arp' && one.of === 'node' && neighbourOn(scene, one.address) !== one.device

/** The hardware addresses of the ping nodes or their gateways, and of hosts that answer ARP even for the address of this host. */
async function findRouters(scene: Scene): Promise<readonly string[]> {
  const { network, shared, isService = () => false } = scene.around
  const ofPingNodes = scene.pingNodes.slice(0, most).map(async pingNode => {
    const address = wayTo(pingNode, scene.around).isDirect ? pingNode : await scene.gatewayTo(pingNode)
    if (address === undefined || isService(address) || isOfPeer(scene, address)) return undefined
    const device = neighbourOn(scene, address)
    return device && scene.ownerOf(address, device)
  })
  const proxies = shared.slice(0, most).map(device => {
    const own = sourceAddress(device, network.interfaces, isService)
    return own && scene.ownerOf(own, device)
  })
  const found = await Promise.all([...ofPingNodes, ...proxies])
  // Another interface of this host may answer too, and with ipvlan all hosts share one hardware address.
  const isOther = (one: string | undefined): one is string =>
    !!one && !network.interfaces.some(({ mac }) => mac === one)
  return [...new Set(found.filter(isOther))].sort()
}

const isOfPeer = ({ addresses, sources }: Scene, address: string): boolean =>
  addresses.includes(address) || sources.includes(address)

/** Who provably answers for this address in place of the peer; undefined: nobody. */
async function whoAnswers(
  scene: Scene,
  address: string,
  routers: Promise<readonly string[]>,
): Promise<string | undefined> {
  const { at, isDirect } = wayTo(address, scene.around)
  const device = neighbourOn(scene, address)
  if (isDirect && device === undefined) return undefined
  const owner = device && (await scene.ownerOf(address, device))
  if (owner && !(await routers).includes(owner)) return undefined
  const near = { how: 'ping', of: 'node', address, device: at?.device, isRouted: true, isForNeighbour: true } as const
  const [isOwn, { is }] = await Promise.all([comesBack(address), scene.ask(near, briefMs)])
  if (isOwn) return 'this host itself'
  // No router passes on a ping that may make one hop. So the answer is from the next host on the way.
  if (is !== 'answered') return undefined
  if (isDirect) return owner ? 'a router' : undefined
  const gateway = await scene.gatewayTo(address)
  if (gateway === undefined || gateway === address || isOfPeer(scene, gateway)) return undefined
  const isRouter = scene.pingNodes.includes(gateway) || routesTo(address, scene.around.network.routes)[0]?.prefix === 0
  return isRouter ? 'a router' : undefined
}

/** Looks for an answer that might go on after the death of the peer. Such an answer counts as life. */
async function findFalseAnswer(
  scene: Scene,
  knowledge: Knowledge,
  questions: readonly PeerQuestion[],
  findings: Findings,
): Promise<RehearsalFaults | undefined> {
  const { settings, peer, onPeer, pingNodes } = scene
  if (
    pingNodes.length > 0 &&
    pingNodes.every(address => isOfPeer(scene, address) && !knowledge.notPeer.includes(address))
  )
    return {
      noTakeover: `the ping node is ${peer} itself; in ha.cf, write "ping ADDRESS" with the address of a router`,
    }
  const answers = questions.flatMap(one => {
    const finding = findings.get(one)
    return finding?.is === 'answered' ? { ...one, hardware: finding.hardware } : []
  })
  const ofNode = answers.filter(({ of }) => of === 'node')
  const stopped = settings.groups.filter(({ name }) => !onPeer.has(name)).flatMap(serviceAddresses)
  const stray = answers.find(
    one =>
      stopped.some(wanted => askedAs(wanted, scene.around) === one.address) &&
      !('peer' in one && one.peer) &&
      !ofNode.some(({ hardware }) => hardware !== undefined && hardware === one.hardware),
  )
  if (stray !== undefined)
    return { noTakeover: `${stray.address} answers although no node serves it; remove it from the host that has it` }
  const routed = ofNode.filter(({ address }) => !ofNode.some(one => one.address === address && one.how === 'arp'))
  const why = mayBeOwn(scene, knowledge, routed) ?? (await twoHosts(scene, knowledge, ofNode))
  return why === undefined ? undefined : { takesOnlyAddresses: why }
}

/** With the same ha.cf on both nodes, one `ucast` line of each network is for this node. Behind NAT, this node cannot see which. */
function mayBeOwn(scene: Scene, { notPeer }: Knowledge, answered: readonly PeerQuestion[]): string | undefined {
  const { settings, check, around, peer, sources } = scene
  const lines = settings.links.flatMap(link =>
    link.kind === 'ucast' ? check.resolved(link.peer).map(address => ({ address, device: link.device })) : [],
  )
  const isOwn = (address: string): boolean => isMine(address, around.network.interfaces) || notPeer.includes(address)
  for (const { address } of answered) {
    const family = lines.filter(one => isIP(one.address) === isIP(address))
    const isWritten = family.some(one => one.address === address)
    if (!isWritten || sources.includes(address) || family.some(one => isOwn(one.address))) continue
    const other = family.find(one => one.address !== address && sameWay(scene, one.address, address))
    if (other !== undefined && (isIP(address) === 4 || !wayTo(address, around).isDirect))
      return `${address} may be the address of this node behind NAT, and would then still answer; in ha.cf on this node, keep only the ucast line with the address of ${peer}`
  }
  return undefined
}

const sameWay = ({ around }: Scene, a: string, b: string): boolean => wayTo(a, around).at === wayTo(b, around).at

/** An outdated line in /etc/hosts or ha.cf may name another host of the subnet, which would outlive the peer. */
async function twoHosts(
  scene: Scene,
  { sources, routers }: Knowledge,
  answered: readonly (PeerQuestion & { readonly hardware: string | undefined })[],
): Promise<string | undefined> {
  const { network, isService } = scene.around
  const subnet = (address: string): string => JSON.stringify(subnetOf({ address }, network, isService))
  for (const one of answered) {
    if (one.how !== 'arp' || isAcross(scene, one) || sources.includes(one.address)) continue
    const source = sources.find(
      address => neighbourOn(scene, address) === one.device && subnet(address) === subnet(one.address),
    )
    const owner = source && (await scene.ownerOf(source, one.device))
    if (owner && owner !== one.hardware && !routers.includes(owner))
      return `${one.address} seems to be another host: the heartbeats of ${scene.peer} come from ${source}, which has another hardware address; write ${source} for ${scene.peer} in /etc/hosts and in the ucast lines of ha.cf`
  }
  return undefined
}

/** What the probes would find after the peer had lost its power. A direct cable to it has no carrier then. */
function afterDeath(
  { peer, around }: Scene,
  questions: readonly PeerQuestion[],
  findings: Findings,
  discarded: readonly string[],
): RehearsalFaults {
  const { shared, network } = around
  const mayBeCable = (one: PeerQuestion): boolean => {
    const at = interfaceNamed(deviceOf(one) ?? '', network.interfaces)
    return one.of === 'node' && at?.mac !== undefined && !shared.includes(at.device)
  }
  const left = questions.filter(one => !mayBeCable(one))
  const then = new Map(
    left.map((one): [PeerQuestion, ProbeResult] => {
      const finding = findings.get(one)!
      return [one, finding.is === 'unable' ? finding : { is: 'silent', by: '' }]
    }),
  )
  const result = judge(left, then, () => true)
  if (result.is === 'silent') return {}
  if (result.is === 'unable' && left.some(({ of }) => of === 'service')) return { noTakeover: result.why }
  const [failed] = [...then].flatMap(([{ of, how }, one]) =>
    of === 'node' && one.is === 'unable' ? { ...one, how } : [],
  )
  if (failed !== undefined && failed.how !== 'not' && !failed.noRoute) return { takesOnlyAddresses: failed.why }
  const cable = questions.find(mayBeCable)
  const why =
    cable === undefined
      ? (failed?.why ?? [`the address of ${peer} is not known`, ...discarded].join(', and '))
      : `${peer} is known only by its address on ${deviceOf(cable)}, which may be a direct cable, and then loses its carrier with ${peer}`
  return { takesOnlyAddresses: `${why}; add to /etc/hosts the address of ${peer} on the network of the clients` }
}

/** Whether the probes would show that the peer lives, if only its heartbeats were cut. */
function afterCut(
  { settings, peer, onPeer }: Scene,
  questions: readonly PeerQuestion[],
  findings: Findings,
): RehearsalFaults {
  const having = (is: ProbeResult['is']): readonly PeerQuestion[] =>
    questions.filter(one => findings.get(one)?.is === is)
  const answered = having('answered')
  const silent = having('silent')
  if (answered.some(({ of }) => of === 'service')) return {}
  if (having('unable').some(({ of }) => of === 'service') && answered.length > 0) return {}
  // A group of addresses is taken even from a host that answers.
  const isTaken = settings.groups.some(group => onPeer.get(group.name) && safetyClass(group) === 'at-least-one')
  const missed =
    answered.length === 0 && silent.some(({ of }) => of === 'node')
      ? silent
      : isTaken
        ? silent.filter(({ of }) => of === 'service')
        : []
  if (missed.length === 0) return {}
  const addresses = [...new Set(missed.map(({ address }) => address))].join(', ')
  return {
    missesPeer: `${peer} answers neither ARP nor ping for ${addresses}; check these addresses in /etc/hosts and ha.cf, let the network pass ARP and ping between the nodes, or write fence lines in ha.cf`,
  }
}
