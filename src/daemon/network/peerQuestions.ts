/**
 * Checks whether a node that sends no heartbeats is alive: runs all probes (ARP, ping, TCP) at once, and combines their results.
 * The code calls such a probe a question.
 */
import { type Interface, interfaceNamed, isLinkLocal, isMine } from '../../common/hostNetwork.ts'
import { hostNotProbed, listenMs, longestRoundMs } from '../../core/silence.ts'
import { atDeadline, type Clock, ownTime } from '../../system/clock.ts'
import { type StartProbe, sshPort, type TryConnect } from '../../system/probe.ts'
import { isRunning, listNetwork } from './interfaces.ts'
import type { EchoProbe, LinkProbe, Prober, Reply } from './prober.ts'
import { type Asked, decisive, deviceOf, type OnForeignHost, type PeerQuestion, type ProbeResult } from './questions.ts'

export interface QuestionTools {
  readonly clock: Clock
  readonly prober: Prober
  readonly startProbe: StartProbe
  readonly tryConnect: TryConnect
  /** The interfaces of this host that have an address. Fast, because it starts no program. */
  readonly activeInterfaces: () => readonly Interface[]
}

/** A round fails this long before the core would discard its result. */
const reserveMs = 200
const requests = 3
const noRoute = 'Network is unreachable'

const nameOf = (question: Asked): string =>
  question.how === 'arp' ? `ARP for ${question.address} on ${question.device}` : `ping ${question.address}`

function probeOf(question: Asked): EchoProbe | LinkProbe {
  const { address } = question
  if (question.how === 'arp') return { how: 'link', address, device: question.device, from: question.peer?.from }
  const { device, isRouted, isForNeighbour } = question
  return { how: 'echo', address, device: isRouted ? undefined : device, hops: isForNeighbour && 1 }
}

/**
 * Runs one probe, and calls `then` once with its result: at the first answer that counts, or after most of `limitMs`. That time
 * begins with the first request, however late a busy host sends it. Returns a function that cancels the probe.
 */
export function startQuestion(
  question: Asked,
  limitMs: number,
  prober: Prober,
  then: (finding: ProbeResult) => void,
): () => void {
  const name = nameOf(question)
  let silence: ProbeResult = { is: 'silent', by: name }

  function finish(finding: ProbeResult): void {
    cancel()
    then(finding)
  }

  function answered({ hardware }: Reply): void {
    const { address } = question
    if (question.how === 'ping') return finish({ is: 'answered', by: `${address} answered ping` })
    const { device, peer, routers = [] } = question
    if (routers.includes(hardware)) {
      if (!('foreignHost' in silence)) silence = { is: 'silent', by: `${name} (only a router answered)` }
    } else if (peer === undefined || peer.hardware.includes(hardware))
      finish({ is: 'answered', by: `${address} answered ARP on ${device} (${hardware})`, hardware })
    else silence = { is: 'silent', by: `${name} (another host has it, ${hardware})`, foreignHost: hardware }
  }

  function over(why: string | undefined): void {
    if (why === undefined) return then(silence)
    then({ is: 'unable', why: `${name}: ${why}`, ...(why === noRoute && { noRoute: true }) })
  }

  const pace = { count: requests, everyMs: listenMs(limitMs) / requests }
  /** An interface without a link-local address of its own has no route to one. Neighbour discovery needs none. */
  function unsent(why: string): void {
    const { address, device } = question
    if (why !== noRoute || !isLinkLocal(address) || device === undefined) return
    cancel()
    cancel = prober.repeat({ how: 'link', address, device }, pace, { answered, over })
  }
  let cancel = prober.repeat(probeOf(question), pace, { answered, unsent, over })
  return () => cancel()
}

export interface RoundOptions {
  readonly onForeignHost?: OnForeignHost | undefined
  /** Whether this host has had the address at some moment of the round, although it may not be listed now. */
  readonly wasMine?: (address: string) => boolean
}

/**
 * Runs all probes of a silent node, and calls `then` once with the combined result: as soon as a service address answers, otherwise
 * when all probes have ended, which is usually within `limitMs`. Returns a function that cancels the probes.
 *
 * The result is "silent" only if nothing answered, and every probe of a service address was sent over an interface that had carrier
 * until the end. If there are no service addresses to probe, one unanswered probe of the node itself is enough.
 */
export function askAll(
  all: readonly PeerQuestion[],
  limitMs: number,
  tools: QuestionTools,
  then: (finding: ProbeResult) => void,
  { onForeignHost, wasMine }: RoundOptions = {},
): () => void {
  const { clock, prober, startProbe, tryConnect, activeInterfaces } = tools
  let questions = all
  const findings = new Map<PeerQuestion, ProbeResult>()
  const cleaners: (() => void)[] = []
  let stage: 'listening' | 'waiting' | 'ending' | 'over' = 'listening'

  function cancel(): void {
    stage = 'over'
    for (const clean of cleaners) clean()
  }

  function finish(finding: ProbeResult): void {
    if (stage === 'over') return
    cancel()
    then(finding)
  }

  /** Whether there is also an ARP probe for this address. Unlike ping, ARP shows which host has answered. */
  const isAskedByArp = ({ how, address }: PeerQuestion): boolean =>
    how !== 'arp' && questions.some(one => one.how === 'arp' && one.peer !== undefined && one.address === address)

  /**
   * Takes the result of one probe. If a service address answers, its group is in use, and the check ends at once. If only the
   * node's own address answers, its groups might be stopped, so the check waits for the other probes.
   */
  function found(question: PeerQuestion, finding: ProbeResult): void {
    if (stage === 'over') return
    if (isOwnAnswer(question, finding, activeInterfaces, wasMine)) {
      questions = questions.filter(one => one !== question)
      return conclude()
    }
    if (finding.is === 'answered' && question.of === 'service' && !isAskedByArp(question)) return finish(finding)
    findings.set(question, finding)
    if (question.how === 'arp' && question.peer && finding.is === 'silent')
      onForeignHost?.(question.address, question.device, finding.foreignHost)
    conclude()
  }

  const verdict = (atEnd: readonly Interface[]): ProbeResult =>
    judge(questions, withoutForeignHosts(findings), device => isRunning(interfaceNamed(device, atEnd)))

  /**
   * Reports the result when the time limit is almost over and all probes have ended. It waits for that time even if no probe could
   * be sent: the core repeats such a check at once, so an early result would cause a busy loop.
   */
  function conclude(): void {
    if (stage !== 'waiting' || !questions.every(one => one.how === 'connect' || findings.has(one))) return
    stage = 'ending'
    const active = activeInterfaces()
    const devices = decisive(questions).flatMap(one => deviceOf(one) ?? [])
    if (devices.every(device => interfaceNamed(device, active))) finish(verdict(active))
    else cleaners.push(listNetwork(startProbe, [], ({ interfaces }) => finish(verdict(interfaces))))
  }

  /** sshd punishes connections without a login, so the port is tried only if ARP and ping have had no answer so far. */
  function connect(): void {
    for (const question of questions) {
      const isKnown = [...findings].some(([{ of }, { is }]) => of === question.of && is === 'answered')
      if (question.how !== 'connect' || isKnown || stage === 'over') continue
      const by = (what: string): string => `${question.address} ${what} a connection to port ${sshPort}`
      cleaners.push(tryConnect(question.address, what => found(question, { is: 'answered', by: by(what) })))
    }
  }

  function giveUp(): void {
    const found = verdict(activeInterfaces())
    const isCutShort = stage === 'listening' && found.is !== 'answered'
    finish(isCutShort ? unable('tandemd did not run during the check') : found)
  }

  for (const question of all) {
    if (question.how === 'not') found(question, { is: 'unable', why: question.why })
    else if (question.how !== 'connect')
      cleaners.push(startQuestion(question, limitMs, prober, finding => found(question, finding)))
  }
  cleaners.push(
    atDeadline(clock, longestRoundMs - reserveMs, giveUp),
    // After a delay of this process, real time would end the round just as its connections begin.
    ownTime(clock).after(limitMs / 4, connect),
    ownTime(clock).after(listenMs(limitMs), () => {
      stage = 'waiting'
      conclude()
    }),
  )
  return cancel
}

/**
 * Whether this host has answered its own probe, for example because it has just started the address. An answer to ARP comes over the
 * wire, so it is from this host only if another of its interfaces is on the same network.
 */
export function isOwnAnswer(
  question: PeerQuestion,
  finding: ProbeResult,
  activeInterfaces: QuestionTools['activeInterfaces'],
  wasMine: RoundOptions['wasMine'],
): boolean {
  const hardware = finding.is === 'answered' ? finding.hardware : finding.is === 'silent' && finding.foreignHost
  if (finding.is !== 'answered' && !hardware) return false
  const active = activeInterfaces()
  if (!isMine(question.address, active) && !wasMine?.(question.address)) return false
  if (question.how !== 'arp') return true
  return active.some(({ mac }) => mac === hardware) && interfaceNamed(question.device, active)?.mac !== hardware
}

/**
 * If ARP shows that a host outside the cluster uses a service address, discards the answers to ping and TCP from that address.
 * Exception: if the same MAC address also answers for the peer's own address, that host is the peer with a new network card.
 */
function withoutForeignHosts(findings: ReadonlyMap<PeerQuestion, ProbeResult>): ReadonlyMap<PeerQuestion, ProbeResult> {
  const ofNode = [...findings.values()].flatMap(one => (one.is === 'answered' && one.hardware ? one.hardware : []))
  const foreignHosts = new Map(
    [...findings].flatMap(([{ address }, one]) =>
      one.is === 'silent' && one.foreignHost !== undefined ? [[address, one.foreignHost] as const] : [],
    ),
  )
  return new Map(
    [...findings].map(([question, one]): [PeerQuestion, ProbeResult] => {
      const { how, address } = question
      const hardware = foreignHosts.get(address)
      if (hardware === undefined) return [question, one]
      if (ofNode.includes(hardware)) return [question, { is: 'answered', by: `${address} answered ARP (${hardware})` }]
      return [question, one.is === 'answered' ? { is: 'silent', by: `${how} ${address} (another host answered)` } : one]
    }),
  )
}

/** Combines the results of all probes of a silent node into one, when the time for the check is over. */
export function judge(
  all: readonly PeerQuestion[],
  findings: ReadonlyMap<PeerQuestion, ProbeResult>,
  hasCarrier: (device: string) => boolean,
): ProbeResult {
  const questions = all.filter(one => !isCoveredByHost(one, all, findings))
  const counted = decisive(questions)
  const results = counted.map(one => findings.get(one) ?? unfinished(one))
  const answered = questions.filter(one => findings.get(one)?.is === 'answered')
  const best = answered.find(({ of }) => of === 'service') ?? answered[0]
  const answer = best && findings.get(best)
  const cut = counted.flatMap(one => deviceOf(one) ?? []).find(device => !hasCarrier(device))
  if (answer?.is === 'answered') {
    const services = questions.filter(({ of, how }) => of === 'service' && how !== 'connect')
    const quiet = best?.of === 'node' && cut === undefined && services.every(one => findings.get(one)?.is === 'silent')
    return quiet ? { is: 'alive', by: answer.by } : answer
  }
  const failed = results.find(one => one.is === 'unable')
  if (counted.length === 0) return unable('no address of the node is known: add it to /etc/hosts')
  // Each chosen service address must have been probed. If there are none, one probed address of the node itself is enough, because
  // others, such as its IPv6 address, might have no route.
  const needed = counted.some(({ of }) => of === 'service') ? results.length : 1
  if (failed !== undefined && results.filter(({ is }) => is === 'silent').length < needed) return failed
  if (cut !== undefined) return unable(`${cut} might have lost its carrier during the check`)
  // Silent service addresses do not prove that the node is dead. If Tandem has crashed there, the addresses expire, but other
  // resources might still run. So a probe of the node's own address must be unanswered too.
  const ofHost = questions.filter(({ of, how }) => of === 'node' && how !== 'connect')
  const hostAsked = ofHost.some(one => findings.get(one)?.is === 'silent')
  if (!hostAsked && counted.some(({ of }) => of === 'service')) {
    // If a probe of the node's own address did not end in time, this node cannot tell whether that node is alive.
    const late = ofHost.find(one => !findings.has(one))
    if (late !== undefined) return unfinished(late)
    return { is: 'alive', by: hostNotProbed }
  }
  const asked = questions.map(one => findings.get(one)).flatMap(found => (found?.is === 'silent' ? found.by : []))
  return { is: 'silent', by: `nothing answered: ${asked.join(', ')}` }
}

/**
 * A service address to which this host has no route cannot be pinged, as with IPv6 outside its subnets. It needs no probe if the
 * node itself is silent on the same interface.
 */
function isCoveredByHost(
  question: PeerQuestion,
  all: readonly PeerQuestion[],
  findings: ReadonlyMap<PeerQuestion, ProbeResult>,
): boolean {
  const finding = findings.get(question)
  if (question.of !== 'service' || finding?.is !== 'unable' || !finding.noRoute) return false
  const beside = all.filter(one => one.of === 'node' && deviceOf(one) === deviceOf(question))
  const isSilent = (one: PeerQuestion): boolean => findings.get(one)?.is === 'silent'
  return beside.some(isSilent) && ![...findings.values()].some(({ is }) => is === 'answered')
}

const unable = (why: string): ProbeResult => ({ is: 'unable', why })

export const unfinished = ({ address }: PeerQuestion): ProbeResult =>
  unable(`the probe of ${address} did not end in time`)
