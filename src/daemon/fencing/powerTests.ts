/**
 * Regularly asks the power switches of running nodes for their state, without switching anything. This finds wrong plugs, wrong
 * names and dead devices before a node has to be fenced. Also, the "off" of a power switch is believed only if it has said "on"
 * before.
 */
import { type Advised, advise, toType } from '../../common/advice.ts'
import { tenths } from '../../common/duration.ts'
import type { NodeId } from '../../common/types.ts'
import type { Membership, Peer } from '../../membership/membership.ts'
import type { Finding } from '../../protocol/status.ts'
import type { Clock } from '../../system/clock.ts'
import type { DeviceAnswer, PowerAnswer, PowerSwitch } from './powerSwitch.ts'

export interface PowerTests {
  /** Call this with each new cluster state. Starts the tests that are due. */
  look(members: Pick<Membership, 'peers' | 'traces'>): void
  /** What is wrong with the power switches of `node`. The last test counts until the node is known to be off. Empty for this host. */
  problemsOf(node: NodeId): readonly Finding[]
  /** When all power switches of that node last answered "on". */
  testedAtMs(node: NodeId): number | undefined
  /** What the power switches of the node answered in the last test, in the order of its `fence` lines. */
  lastTest(node: NodeId): Test | undefined
  /**
   * Queries all power switches of these nodes now, and passes one line per device to `tell`. True if each gave a plausible answer.
   */
  testNow(nodes: readonly NodeId[], tell: (line: string) => void): Promise<boolean>
}

export interface PowerTestsOptions {
  readonly switches: ReadonlyMap<NodeId, readonly PowerSwitch[]>
  readonly clock: Clock
  readonly say: (level: 'ERROR' | 'info', text: string) => void
  readonly cancel: AbortSignal
}

const soonMs = 30_000
const hourMs = 3_600_000

export interface Test {
  readonly boot: string
  readonly answers: readonly PowerAnswer[]
  readonly atMs: number
}

export function startPowerTests({ switches, clock, say, cancel }: PowerTestsOptions): PowerTests {
  const last = new Map<NodeId, Test>()
  const running = new Map<NodeId, { readonly boot: string; readonly controller: AbortController }>()
  /**
   * Test results that are held back until the next heartbeat of the tested node. If a power switch answered "off", only a later
   * heartbeat shows that the switch is wrong: without one, the node might really have lost its power.
   */
  const finished = new Map<NodeId, Test>()
  let peers: ReadonlyMap<NodeId, Peer> = new Map()

  const bootOf = (node: NodeId): string => peers.get(node)?.boot ?? ''
  /** Whether the node is known to be running: its heartbeats arrive, or it is this host. */
  const runs = (node: NodeId): boolean => !peers.has(node) || isHeard(peers.get(node)!)

  function isDue(node: NodeId): boolean {
    const test = last.get(node)
    if (test === undefined || test.boot !== bootOf(node)) return true // rule: each-boot-is-tested
    return clock.nowMs() - test.atMs >= (isWell(test) ? hourMs : soonMs)
  }

  async function test(node: NodeId): Promise<void> {
    // A test from before a reboot of the node may wait for a dead device. It must not delay the test of the new boot.
    running.get(node)?.controller.abort()
    const [boot, controller] = [bootOf(node), new AbortController()]
    running.set(node, { boot, controller })
    const abort = (): void => controller.abort()
    cancel.addEventListener('abort', abort)
    const answers = await Promise.all(switches.get(node)!.map(one => one.ask(boot, { cancel: controller.signal })))
    cancel.removeEventListener('abort', abort)
    if (controller.signal.aborted) return
    running.delete(node)
    finished.set(node, { boot, answers, atMs: clock.nowMs() })
  }

  function store(node: NodeId, test: Test): void {
    const before = problemsOf(node).map(({ text }) => text)
    last.set(node, test)
    for (const [at, { devices }] of test.answers.entries())
      if (devices.some(({ power }) => power === 'off')) switches.get(node)![at]!.distrust() // rule: wrong-off-ends-trust
    const now = problemsOf(node).map(({ text }) => text)
    for (const text of now) if (!before.includes(text)) say('ERROR', text)
    if (before.length > 0 && now.length === 0) say('info', `the power switch of ${node} answers as it should`)
  }

  function problemsOf(node: NodeId): readonly Finding[] {
    const { answers = [] } = last.get(node) ?? {}
    const level = answers.some(({ power }) => power === 'on') ? 'warning' : 'error'
    return answers.flatMap(({ power, devices }) =>
      power === 'on'
        ? []
        : devices
            .filter(device => device.power !== 'on')
            .map(device => ({ level, code: 'FENCE', text: troubleText(node, device), ...adviceFor(node, device) })),
    )
  }

  return {
    look(members) {
      peers = members.peers
      for (const [node, test] of finished) {
        if (runs(node) && members.traces.get(node)!.heardAtMs <= test.atMs) continue
        finished.delete(node)
        if (runs(node)) store(node, test)
      }
      for (const node of cancel.aborted ? [] : switches.keys()) {
        const isRunning = running.get(node)?.boot === bootOf(node)
        if (peers.has(node) && runs(node) && !isRunning && !finished.has(node) && isDue(node)) void test(node)
      }
    },
    problemsOf: node => (peers.get(node)?.left === false && !peers.get(node)!.fenced ? problemsOf(node) : []),
    lastTest: node => last.get(node),
    testedAtMs(node) {
      const test = last.get(node)
      return test !== undefined && isWell(test) ? test.atMs : undefined
    },
    async testNow(nodes, tell) {
      let good = true
      // One after the other, because the nodes may be connected to the same device.
      for (const node of nodes) {
        // An earlier test may wait for a dead device, and its result must not replace this one.
        running.get(node)?.controller.abort()
        running.delete(node)
        const boot = bootOf(node)
        const answers: PowerAnswer[] = []
        for (const one of switches.get(node) ?? []) {
          const answer = await one.ask(boot, { cancel })
          answers.push(answer)
          const isOn = runs(node)
          for (const device of answer.devices) {
            tell(`${node}: ${resultText(node, device, isOn)} (${tenths(device.tookMs / 1000)})`)
            good &&= device.power === 'on' || (device.power === 'off' && !isOn)
          }
        }
        const test = { boot, answers, atMs: clock.nowMs() }
        if (peers.has(node)) finished.set(node, test)
        else last.set(node, test)
      }
      return good
    },
  }
}

export const isHeard = ({ health, left }: Peer): boolean => (health === 'up' || health === 'late') && !left

const isWell = ({ answers }: Test): boolean => answers.every(({ power }) => power === 'on')

function resultText(node: NodeId, device: DeviceAnswer, isOn: boolean): string {
  if (device.power === 'unknown')
    return `FAILED, ${device.text}${device.isStranger ? `; to see the certificate, type: tandem fence trust ${node}` : ''}`
  return device.power === 'off' && isOn ? `WRONG, ${wrongText(node, device)}` : `${device.device} says ${device.power}`
}

const wrongText = (node: NodeId, { device }: DeviceAnswer): string => `${device} says off, but ${node} is running`

const troubleText = (node: NodeId, device: DeviceAnswer): string =>
  device.power === 'off'
    ? `the power switch of ${node} is not reliable: ${wrongText(node, device)}`
    : `the power switch of ${node} does not answer: ${device.text}`

const adviceFor = (node: NodeId, { power, isStranger }: DeviceAnswer): Advised => {
  if (isStranger)
    return advise(
      toType('after an update of its firmware, to see the certificate and accept it', `tandem fence trust ${node}`),
    )
  const what = power === 'off' ? 'address and plug' : 'the device, and the address, user and password'
  return advise({
    text: `check ${what} in the fence line of ${node} in ha.cf, then type`,
    command: `tandem fence test ${node}`,
  })
}
