/**
 * Checks whether a node that sends no heartbeats is alive: runs all probes (ARP, ping, TCP) at once, and combines their results.
 * The code calls such a probe a question.
 */
import type { Clock } from '../../agents/clock.ts'
import { type LocalInterface, listInterfaces } from './interfaces.ts'
import { type StartProbe, sshPort, type TryConnect } from './probe.ts'
import {
  answerIn,
  arpOptions,
  decisive,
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
  readonly activeInterfaces: () => readonly LocalInterface[]
}

/** ping and arping are interrupted this long before the time limit of a check, so that they can print their results and exit. */
const endingMs = (limitMs: number): number => limitMs / 4
/** A check ends this long before its time limit. The short timer also lets a delayed tandemd read answers that have arrived. */
const secondLookMs = 2

/**
 * Runs all probes of a silent node, and calls `then` once with the combined result: as soon as a service address answers, otherwise
 * after `limitMs`. Returns a function that cancels the probes.
 *
 * The result is "silent" only if nothing answered, and every probe of a service address was sent over an interface that had carrier
 * until the end. If there are no service addresses to probe, one unanswered probe of the node itself is enough.
 */
export function askAll(
  questions: readonly PeerQuestion[],
  limitMs: number,
  { clock, startProbe, tryConnect, activeInterfaces }: QuestionTools,
  then: (finding: ProbeResult) => void,
  onForeignHost: OnForeignHost = () => {},
): () => void {
  const counted = decisive(questions)
  const findings = new Map<PeerQuestion, ProbeResult>()
  const cleaners: (() => void)[] = []
  const interrupts: (() => void)[] = []
  const devices = [...new Set(counted.flatMap(one => ('device' in one ? (one.device ?? []) : [])))]
  /** The network interfaces as they were when the probes ended, to see whether they still had carrier; undefined: not read yet. */
  let atEnd: readonly LocalInterface[] | undefined
  let over = false

  function finish(finding: ProbeResult): void {
    if (over) return
    over = true
    for (const clean of cleaners) clean()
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
    if (over) return
    if (finding.is === 'answered' && question.of === 'service' && !isAskedByArp(question)) return finish(finding)
    findings.set(question, finding)
    if (question.how === 'arp' && question.peer && finding.is === 'silent')
      onForeignHost(question.address, question.device, finding.foreignHost)
    conclude()
  }

  /**
   * Reports the result when the time limit is almost over and all probes have ended. It waits for that time even if no probe could
   * be sent: the core repeats such a check at once, so an early result would cause a busy loop.
   */
  function conclude(): void {
    if (atEnd !== undefined && questions.every(one => one.how === 'connect' || findings.has(one))) finish(verdict())
  }

  const verdict = (): ProbeResult => judge(questions, withoutForeignHosts(findings), devices, atEnd)

  function end(): void {
    for (const interrupt of interrupts) interrupt()
    const listed = activeInterfaces()
    if (devices.every(device => runs(device, listed))) atEnd = listed
    else cleaners.push(listInterfaces(startProbe, lookedAtEnd))
  }

  function lookedAtEnd(interfaces: readonly LocalInterface[]): void {
    if (over) return
    atEnd = interfaces
    conclude()
  }

  function begin(question: PeerQuestion): void {
    if (over) return
    switch (question.how) {
      case 'not':
        return found(question, { is: 'unable', why: question.why })
      case 'connect': {
        const by = (what: string): string => `${question.address} ${what} a connection to port ${sshPort}`
        cleaners.push(tryConnect(question.address, what => found(question, { is: 'answered', by: by(what) })))
        return
      }
      default: {
        const [file, args] = commandFor(question, limitMs)
        const probe = startProbe(file, args, {
          printed(output) {
            const answer = answerIn(question, output)
            if (answer !== undefined) found(question, answer)
          },
          ended: (output, missing) => found(question, findingIn(question, output, missing)),
        })
        cleaners.push(() => probe.kill())
        interrupts.push(() => probe.interrupt())
      }
    }
  }

  const lastLook = (): void => void cleaners.push(clock.after(secondLookMs, () => finish(verdict())))
  cleaners.push(clock.after(limitMs - endingMs(limitMs), end), clock.after(limitMs - secondLookMs, lastLook))
  for (const question of questions) begin(question)
  return () => {
    over = true
    for (const clean of cleaners) clean()
  }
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

/** The ping or arping command for a probe. tandemd interrupts the program; `-w` ends it in case tandemd has died meanwhile. */
function commandFor(
  question: Extract<PeerQuestion, { readonly how: 'arp' | 'ping' }>,
  limitMs: number,
): readonly [string, readonly string[]] {
  const { address, device } = question
  if (question.how === 'arp')
    return ['arping', [...arpOptions(question), '-c', '5', '-w', '2', '-I', question.device, address]]
  const seconds = Math.max(0.01, limitMs / 4_000).toFixed(3)
  const through = device === undefined ? [] : ['-I', device]
  return ['ping', ['-n', '-c', '5', '-w', '2', '-i', seconds, ...through, '--', address]]
}

/** Combines the results of all probes of a silent node into one, when the time for the check is over. */
function judge(
  questions: readonly PeerQuestion[],
  findings: ReadonlyMap<PeerQuestion, ProbeResult>,
  devices: readonly string[],
  atEnd: readonly LocalInterface[] | undefined,
): ProbeResult {
  const counted = decisive(questions)
  const results = counted.map(one => findings.get(one) ?? unfinished(one))
  const answered = questions.filter(one => findings.get(one)?.is === 'answered')
  const best = answered.find(({ of }) => of === 'service') ?? answered[0]
  const answer = best && findings.get(best)
  const cut = devices.find(device => !runs(device, atEnd ?? []))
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
    return {
      is: 'alive',
      by: 'no service address answers, but the node itself cannot be checked: add its address on the network of the clients to /etc/hosts',
    }
  }
  const asked = questions.map(one => findings.get(one)).flatMap(found => (found?.is === 'silent' ? found.by : []))
  return { is: 'silent', by: `nothing answered: ${asked.join(', ')}` }
}

const unable = (why: string): ProbeResult => ({ is: 'unable', why })

const unfinished = ({ address, how }: PeerQuestion): ProbeResult =>
  unable(`${how === 'arp' ? 'arping' : 'ping'} ${address} did not end in time`)

const runs = (device: string, running: readonly LocalInterface[]): boolean =>
  running.some(one => one.device === device && one.running)
