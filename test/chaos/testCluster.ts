/** The cluster on which the scenarios run: real processes on hosts made of namespaces, watched by an observer. */
import { appendFileSync, chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Timing } from '../../src/common/types.ts'
import type { Random } from '../../src/forecast/hosts/random.ts'
import { type Observer, startObserver } from '../hosts/observer.ts'
import { inNetwork, newPlace, type Place } from '../hosts/place.ts'
import { nowMs, run } from '../hosts/shell.ts'
import { configure, type NodeTestbed, openNodes, port, type TestNode } from '../integration/nodeTestbed.ts'
import { type Activity, activityIn } from './activity.ts'
import type { Change } from './overlaps.ts'
import type { ClusterSetup, Policy, TimingName } from './plan.ts'
import { type ServiceManager, startServiceManager } from './serviceManager.ts'

/**
 * A group with three resources: an address, the tracer (tracer.pl) and the test service `svc` of nodeTestbed.ts, which can be
 * made to fail.
 */
export interface ServiceGroup {
  /** The name that Tandem gives to the group. */
  readonly name: string
  /** The argument of both the tracer and `svc`. */
  readonly service: string
  readonly address: string
  readonly home: string
}

export interface TestCluster {
  /** The folder of the source tree. */
  readonly root: string
  readonly testbed: NodeTestbed
  readonly setup: ClusterSetup
  readonly timing: Timing
  /** The lease is the lifetime of an address. Otherwise it is exact: the address may still be on its node, but is silent. */
  readonly hasLifetimeLease: boolean
  readonly nodes: readonly TestNode[]
  readonly groups: readonly ServiceGroup[]
  readonly serviceManager: ServiceManager
  readonly observer: Observer
  readonly activity: Activity
  /** The interface of the client at the switch of eth0. The client has the address 10.77.0.250. */
  readonly clientPort: string
  /** All address changes that the observer has recorded, and the losses of addresses by power cuts. */
  addressChanges(): readonly Change[]
  /** Call this after a power loss: records that nothing is active on the node. Its network interface keeps the addresses. */
  recordPowerLoss(node: TestNode): void
  /** The times at which the node announced the address to the client, ms. */
  announcements(node: TestNode, address: string): readonly number[]
  /** Random numbers of the current iteration. */
  random: Random
  /** Adds a note to the result line of the current iteration. */
  note(text: string): void
  close(): Promise<void>
}

export const timings: Readonly<Record<TimingName, Timing>> = {
  quick: { keepaliveMs: 200, warntimeMs: 800, deadtimeMs: 2_000, initdeadMs: 5_000 },
  leased: { keepaliveMs: 500, warntimeMs: 1_500, deadtimeMs: 5_000, initdeadMs: 10_000 },
  // For `npm run suite -- pauses`. The short keepalive leaves time for a heartbeat after a pause of 0.9 deadtime, also on a loaded machine.
  quickPauses: { keepaliveMs: 100, warntimeMs: 800, deadtimeMs: 2_000, initdeadMs: 5_000 },
  leasedPauses: { keepaliveMs: 200, warntimeMs: 1_500, deadtimeMs: 5_000, initdeadMs: 10_000 },
}

/** Such clusters get `exact_lease off`. Shorter times need the exact lease: the kernel counts whole seconds, and removes an address up to 1.25 s late. */
const hasLifetimeLease = ({ keepaliveMs, deadtimeMs }: Timing): boolean => deadtimeMs >= 4 * keepaliveMs + 2_600

export const groups: readonly ServiceGroup[] = [
  { service: 'web', address: '10.77.0.110', home: 'alpha', name: '10.77.0.110/24/eth0' },
  { service: 'db', address: '10.77.0.111', home: 'beta', name: '10.77.0.111/24/eth0' },
]

const clientPort = 'p-client'
/** The client is also the ping node. */
export const clientAddress = '10.77.0.250'

/** Builds the hosts and writes the configuration files. Starts no daemon. After an error it removes what it has built. */
export async function openTestCluster(
  root: string,
  setup: ClusterSetup,
  note: (text: string) => void,
): Promise<TestCluster> {
  const testbed = await openNodes(['alpha', 'beta', ...(setup.policy === 'quorum' ? ['gamma'] : [])])
  const closers: (() => Promise<unknown>)[] = [testbed.close]
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) await closer().catch(error => note(String(error)))
  }
  try {
    const nodes = [...testbed.nodes.values()]
    const client = await connectClient(testbed.lan, closers)
    const record = join(testbed.dir, 'observer')
    const hosts = nodes.map(({ name, host }) => ({ ...host, port: port(name, 'eth0') }))
    const observer = await startObserver(`${root}/test/hosts/observer.pl`, client, testbed.lan, hosts, 694, line => {
      if (!/^[RWH]/.test(line)) appendFileSync(record, `${line}\n`)
    })
    closers.push(observer.close)
    const activity = writeFiles(root, testbed, setup)
    const powerLosses: Change[] = []
    return {
      root,
      testbed,
      setup,
      timing: timings[setup.timing],
      hasLifetimeLease: hasLifetimeLease(timings[setup.timing]),
      nodes,
      groups,
      serviceManager: startServiceManager(testbed),
      observer,
      activity,
      clientPort,
      addressChanges: () => [
        ...powerLosses,
        ...observer.holdings.map(({ atMs, host, address, held }) => ({ atMs, what: address, node: host, on: held })),
      ],
      recordPowerLoss(node) {
        activity.recordPowerLoss(node.name)
        const atMs = nowMs()
        powerLosses.push(...groups.map(({ address }) => ({ atMs, what: address, node: node.name, on: false })))
      },
      announcements: (node, address) =>
        readFileSync(record, 'utf8')
          .split('\n')
          .map(line => line.split(' '))
          .flatMap(([kind, at, host, of]) =>
            kind === 'G' && host === node.name && of === address ? [Number(at)] : [],
          ),
      random: () => 0,
      note,
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

async function connectClient(lan: Place, closers: (() => Promise<unknown>)[]): Promise<Place> {
  const client = await newPlace()
  closers.push(client.close)
  const cable = `link add ${clientPort} type veth peer name eth0 address 02:00:0a:4d:00:fa netns ${client.pid}`
  await run(inNetwork(lan, ['ip', '-batch', '-']), `${cable}\nlink set ${clientPort} master br0 up\n`)
  await run(inNetwork(client, ['ip', '-batch', '-']), `addr add ${clientAddress}/24 brd + dev eth0\nlink set eth0 up\n`)
  return client
}

/** The text of the file authkeys, with two keys. `send`: the number of the key that signs heartbeats. */
export const authkeys = (send: number): string =>
  `auth ${send}\n1 sha256 ${'5'.repeat(64)}\n2 sha256 ${'6'.repeat(64)}\n`

const policyLines: Readonly<Record<Policy, readonly string[]>> = {
  take: ['split_policy take'],
  ask: [`ping ${clientAddress}`, 'split_policy ask'],
  quorum: [],
}

function writeFiles(root: string, { dir, nodes }: NodeTestbed, { timing, policy, failback }: ClusterSetup): Activity {
  const shared = join(dir, 'shared')
  mkdirSync(shared)
  const names = [...nodes.keys()]
  const { keepaliveMs, warntimeMs, deadtimeMs, initdeadMs } = timings[timing]
  const haCf = [
    `keepalive ${keepaliveMs}ms`,
    `warntime ${warntimeMs}ms`,
    `deadtime ${deadtimeMs}ms`,
    `initdead ${initdeadMs}ms`,
    ...(hasLifetimeLease(timings[timing]) ? ['exact_lease off'] : []),
    'bcast eth0',
    ...names.map((_, i) => `ucast eth1 10.78.0.${i + 1}`),
    `auto_failback ${failback ? 'on' : 'off'}`,
    `node ${names.join(' ')}`,
    ...policyLines[policy],
  ]
  const haresources = groups.map(({ home, name, service }) => `${home} ${name} tracer::${service} svc::${service}`)
  const template = readFileSync(`${root}/test/chaos/tracer.pl`, 'utf8')
  for (const node of nodes.values()) {
    configure(node, { haCf: `${haCf.join('\n')}\n`, haresources: `${haresources.join('\n')}\n`, authkeys: authkeys(1) })
    const values = { MONOTONIC: `${root}/test/hosts/monotonic.pl`, SHARED: shared, NODE: node.name }
    const script = Object.entries(values).reduce((text, [name, value]) => text.replaceAll(`@${name}@`, value), template)
    const path = join(node.configDir, 'resource.d', 'tracer')
    writeFileSync(path, script)
    chmodSync(path, 0o755)
  }
  return activityIn(
    shared,
    groups.map(group => group.service),
  )
}

/** Copies the logs, configuration and state of all nodes to a new folder. Returns its path. */
export function copyLogs({ testbed }: TestCluster): string {
  const copy = mkdtempSync(join(tmpdir(), 'tandem-chaos-'))
  const names = /(^|\/)(tandemd\.log|ha\.d|state|svc|calls|activity|observer|shared)(\/|$)/
  cpSync(testbed.dir, copy, {
    recursive: true,
    errorOnExist: false,
    filter: path => path === testbed.dir || testbed.nodes.has(path.slice(testbed.dir.length + 1)) || names.test(path),
  })
  return copy
}
