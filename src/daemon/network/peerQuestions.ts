/**
 * Checks whether a node that sends no heartbeats is alive: runs all probes (ARP, ping, TCP) at once, and combines their results.
 * The code calls such a probe a question.
 */
import { type Interface, interfaceNamed, isMine } from '../../common/hostNetwork.ts'
import { hostUnchecked, listenMs, longestRoundMs } from '../../core/silence.ts'
import { atDeadline, type Clock, ownTime } from '../../system/clock.ts'
import { type StartProbe, sshPort, type TryConnect } from '../../system/probe.ts'
import { isRunning, listNetwork } from './interfaces.ts'
import {
  type Asked,
  answerIn,
  arpOptions,
  decisive,
  deviceOf,
  findingIn,
  type OnForeignHost,
  type PeerQuestion,
  type ProbeResult,
} from './questions.ts'

export interface QuestionTools {
  readonly clock: Clock
  readonly startProbe: StartProbe
  readonly tryConnect: TryConnect
  /** The interfaces of this host that have an address. Fast, because it starts no program. */
  readonly activeInterfaces: () => readonly Interface[]
}

/** A program that has given no result after this many times the limit, or after `lastTryMs`, gets a second one beside it. */
const lateFactor = 1.5
const lastTryMs = 3_500
/** A round fails this long before the core would discard its result. */
const reserveMs = 200
const longestBlockMs = 20

/**
 * Runs one probe, and calls `then` once with its result. The first program is interrupted after most of `limitMs`. If it fails or is
 * late, the probe is repeated. The repetition is not interrupted: it listens for a second, however late it starts on a busy host.
 * Returns a function that cancels the probe.
 */
export function startQuestion(
  question: Asked,
  limitMs: number,
  { clock, startProbe }: Pick<QuestionTools, 'clock' | 'startProbe'>,
  then: (finding: ProbeResult) => void,
): () => void {
  const cleaners: (() => void)[] = []
  let tries = 0
  let isInterrupted = false
  let hasFailed = false
  let from = question.how === 'arp' ? question.peer?.from : undefined
  let over = false

  function cancel(): void {
    over = true
    for (const clean of cleaners) clean()
  }

  function finish(finding: ProbeResult | undefined): void {
    if (over || finding === undefined) return
    cancel()
    then(finding)
  }

  function start(): { interrupt(): void } {
    const isFirst = tries === 0
    tries += 1
    const [file, args] = commandFor(question, from, limitMs, isFirst ? 2 : 1)
    const probe = startProbe(file, args, {
      printed: output => finish(answerIn(question, output)),
      ended(output, missing) {
        const finding = findingIn(question, output, missing)
        // The answer of a router has ended `arping -D`, and may have hidden that of the peer.
        if (finding.is === 'silent' && finding.byRouter && question.how === 'arp' && !from && question.from) {
          from = question.from
          return void (over || start())
        }
        if (finding.is !== 'unable' || missing || finding.noRoute || !isFirst) return finish(finding)
        hasFailed = true
        if (isInterrupted) repeat()
      },
    })
    cleaners.push(() => probe.kill())
    return probe
  }

  const repeat = (): void => void (over || tries > 1 || start())
  const first = start()
  const interrupt = (): void => {
    isInterrupted = true
    if (hasFailed) repeat()
    else first.interrupt()
  }
  cleaners.push(
    clock.after(listenMs(limitMs), interrupt),
    clock.after(lateFactor * limitMs, repeat),
    clock.after(lastTryMs, start),
  )
  return cancel
}

export interface RoundOptions {
  readonly onForeignHost?: OnForeignHost | undefined
  /** Whether this host has had the address at some moment of the round, although it may not be listed now. */
  readonly wasMine?: (address: string) => boolean
  /** Told how long the start of each program has blocked this process. */
  readonly onBlocked?: (ms: number) => void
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
  { onForeignHost, wasMine, onBlocked }: RoundOptions = {},
): () => void {
  const { clock, startProbe, tryConnect, activeInterfaces } = tools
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

  /** Starting a program blocks this process. If that takes long, heartbeats and leases get their turn before the next one. */
  function begin(waiting: readonly PeerQuestion[]): void {
    const fromMs = clock.nowMs()
    for (const [at, question] of waiting.entries()) {
      if (stage === 'over') return
      if (clock.nowMs() - fromMs > longestBlockMs)
        return void cleaners.push(clock.after(1, () => begin(waiting.slice(at))))
      if (question.how === 'not') found(question, { is: 'unable', why: question.why })
      else if (question.how !== 'connect') {
        const startMs = clock.nowMs()
        cleaners.push(startQuestion(question, limitMs, tools, finding => found(question, finding)))
        onBlocked?.(clock.nowMs() - startMs)
      }
    }
    // After a delay of this process, real time would end the round just as its connections begin.
    cleaners.push(
      ownTime(clock).after(limitMs / 4, connect),
      ownTime(clock).after(listenMs(limitMs), () => {
        stage = 'waiting'
        conclude()
      }),
    )
  }

  function giveUp(): void {
    const found = verdict(activeInterfaces())
    const isCutShort = stage === 'listening' && found.is !== 'answered'
    finish(isCutShort ? unable('tandemd did not run during the check') : found)
  }

  cleaners.push(atDeadline(clock, longestRoundMs - reserveMs, giveUp))
  begin(all)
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

/** The ping or arping command for a probe. The program ends by itself after `seconds`, also if tandemd has died meanwhile. */
function commandFor(
  question: Asked,
  from: string | undefined,
  limitMs: number,
  seconds: number,
): readonly [string, readonly string[]] {
  const { address, device } = question
  const limits = ['-c', '5', '-w', String(seconds)]
  if (question.how === 'arp') return ['arping', [...arpOptions(from), ...limits, '-I', question.device, address]]
  const interval = Math.max(0.01, limitMs / 4_000).toFixed(3)
  const through = device === undefined || question.isRouted ? [] : ['-I', device]
  const hops = question.isForNeighbour ? ['-t', '1'] : []
  return ['ping', ['-n', ...limits, '-i', interval, ...through, ...hops, '--', address]]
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
    return { is: 'alive', by: hostUnchecked }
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

const unfinished = ({ address, how }: PeerQuestion): ProbeResult =>
  unable(`${how === 'arp' ? 'arping' : 'ping'} ${address} did not end in time`)
