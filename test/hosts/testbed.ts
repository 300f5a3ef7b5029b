/**
 * The testbed: hosts, a switch, a client and an observer on one Linux machine. It needs root or a user namespace.
 * It creates nothing in the namespaces of the machine itself, so it leaves nothing there.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { boot, closeHost, type Host, newHost, powerOff, waitUntilDark } from './host.ts'
import { type Cut, type Observer, type Recorder, realtime, type SimulatedNode, startObserver } from './observer.ts'
import { endInput, inNetwork, newPlace, type Place } from './place.ts'
import { nowMs, run } from './shell.ts'

export interface Testbed {
  readonly dir: string
  readonly hosts: readonly Host[]
  readonly client: Place
  /** The network namespace of the switch `br0`. */
  readonly lan: Place
  /** The network namespace that all simulated nodes share. */
  readonly simulatedNetwork: Place | undefined
  readonly observer: Observer
  /** When hosts were disconnected, since the last `forget`. */
  readonly cuts: Cut[]
  readonly record: Recorder
  /** A running `ip -batch` for changes at the switch. They take effect within a millisecond. */
  readonly switchCommands: ChildProcess
  /** Ends all processes and removes all files. Keeps the files if KEEP_TESTBED is set. */
  close(): Promise<void>
}

export interface TestbedOptions {
  readonly names: readonly string[]
  /** The path of observer.pl. */
  readonly observerScript: string
  readonly heartbeatPort?: number
  readonly record?: Recorder
  /** The prefix length of the network 10.77.0.0: 24 (default), or 16 for more addresses. */
  readonly prefix?: number
  /** Gives each host a second interface for heartbeats, eth1 with 10.78.0.N/24, at a second switch. */
  readonly heartbeatLink?: boolean
  /** Nodes that run in one process (see `bench/simulated/`). They share one network namespace, which gets their addresses. */
  readonly simulatedNodes?: readonly SimulatedNode[]
}

/** Builds the switch, the client and the hosts, and switches the hosts on. After an error it removes what it has built. */
export async function openTestbed(options: TestbedOptions): Promise<Testbed> {
  const dir = mkdtempSync(`${tmpdir()}/tandem-testbed-`)
  const closers: Closer[] = [async () => removeFolder(dir)]
  const closeLater = <T>(made: T, close: Closer): T => {
    closers.push(close)
    return made
  }
  try {
    const lan = await newPlace()
    closers.push(lan.close)
    const client = await newPlace()
    closers.push(client.close)
    const hosts: Host[] = []
    for (const [i, name] of options.names.entries()) {
      const host = await newHost(name, i + 1, dir, options.prefix)
      hosts.push(closeLater(host, () => closeHost(host)))
    }
    await connectHosts(lan, client, hosts, options.prefix ?? 24)
    if (options.heartbeatLink) await addHeartbeatLinks(lan, hosts)
    const { simulatedNodes = [] } = options
    const simulatedNetwork = options.simulatedNodes && (await newPlace())
    if (simulatedNetwork) closers.push(simulatedNetwork.close)
    if (simulatedNetwork) await connectSimulatedNodes(lan, simulatedNetwork, simulatedNodes, options.prefix ?? 24)
    const record = options.record ?? (() => {})
    const port = options.heartbeatPort ?? 694
    const observer = await startObserver(options.observerScript, client, lan, hosts, port, record, simulatedNodes)
    closers.push(observer.close)
    await Promise.all(hosts.map(boot))
    const [file = '', ...args] = [...(await realtime()), ...inNetwork(lan, ['ip', '-force', '-batch', '-'])]
    const switchCommands = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    closers.push(() => endInput(switchCommands))
    const close = (): Promise<void> => closeAll(closers)
    return { dir, hosts, client, lan, simulatedNetwork, observer, cuts: [], record, switchCommands, close }
  } catch (error) {
    await closeAll(closers)
    throw error
  }
}

type Closer = () => Promise<void>

async function closeAll(closers: Closer[]): Promise<void> {
  for (const close of closers.splice(0).reverse()) await close().catch(error => console.error(String(error)))
}

function removeFolder(dir: string): void {
  if (process.env['KEEP_TESTBED'] === undefined) rmSync(dir, { recursive: true, force: true })
  else console.error(`files kept in ${dir}`)
}

async function connectHosts(lan: Place, client: Place, hosts: readonly Host[], prefix: number): Promise<void> {
  const cables = [
    ...hosts.map(host => ({ port: host.port, pid: host.place.pid, mac: host.mac })),
    { port: 'p-client', pid: client.pid, mac: '02:00:0a:4d:00:fa' },
  ]
  const commands = [
    'link add br0 type bridge stp_state 0 forward_delay 0 mcast_snooping 0',
    'link set br0 up',
    ...cables.flatMap(({ port, pid, mac }) => [
      `link add ${port} type veth peer name eth0 address ${mac} netns ${pid}`,
      `link set ${port} master br0 up`,
    ]),
  ]
  await run(inNetwork(lan, ['ip', '-batch', '-']), `${commands.join('\n')}\n`)
  for (const host of hosts) await run(inNetwork(host.place, ['ip', 'link', 'set', 'eth0', 'up']))
  const clientCommands = `addr add ${clientAddress}/${prefix} brd + dev eth0\nlink set eth0 up\n`
  await run(inNetwork(client, ['ip', '-batch', '-']), clientCommands)
}

async function connectSimulatedNodes(
  lan: Place,
  place: Place,
  nodes: readonly SimulatedNode[],
  prefix: number,
): Promise<void> {
  const cable = `link add p-simulated type veth peer name eth0 address 02:00:0a:4d:01:00 netns ${place.pid}`
  await run(inNetwork(lan, ['ip', '-batch', '-']), `${cable}\nlink set p-simulated master br0 up\n`)
  const addresses = nodes.map(({ address }) => `addr add ${address}/${prefix} brd + dev eth0\n`).join('')
  await run(inNetwork(place, ['ip', '-batch', '-']), `${addresses}link set eth0 up\n`)
}

/** The client answers pings, so it can be used as a ping node. */
export const clientAddress = '10.77.0.250'

/** The interface of the host's heartbeat link at the second switch. */
const heartbeatLinkPort = (host: Host): string => `q-${host.name}`

async function addHeartbeatLinks(lan: Place, hosts: readonly Host[]): Promise<void> {
  const commands = [
    'link add br1 type bridge stp_state 0 forward_delay 0 mcast_snooping 0',
    'link set br1 up',
    ...hosts.flatMap(host => [
      `link add ${heartbeatLinkPort(host)} type veth peer name eth1 netns ${host.place.pid}`,
      `link set ${heartbeatLinkPort(host)} master br1 up`,
    ]),
  ]
  await run(inNetwork(lan, ['ip', '-batch', '-']), `${commands.join('\n')}\n`)
  for (const { place, address } of hosts) {
    const own = `addr add ${address.replace('10.77.', '10.78.')}/24 brd + dev eth1\nlink set eth1 up\n`
    await run(inNetwork(place, ['ip', '-batch', '-']), own)
  }
}

/** Deletes the records of the observer and of past cuts. */
export function forget(testbed: Testbed): void {
  testbed.observer.forget()
  const now = nowMs()
  testbed.cuts.splice(0, testbed.cuts.length, ...testbed.cuts.filter(cut => cut.toMs > now))
}

/** Changes a port of the switch and waits for the reply. Returns the time of the command. */
async function changeSwitch(testbed: Testbed, command: string): Promise<number> {
  const reply = once(testbed.switchCommands.stdout!, 'data')
  const atMs = nowMs()
  testbed.switchCommands.stdin!.write(`${command}\nlink show dev br0\n`)
  await reply
  return atMs
}

/** Disconnects the host from the switch. Its interface keeps the carrier. Returns the time of the cut. */
export async function cut(testbed: Testbed, host: Host): Promise<number> {
  const atMs = await changeSwitch(testbed, `link set ${host.port} nomaster`)
  testbed.cuts.push({ host: host.name, fromMs: atMs, toMs: Number.POSITIVE_INFINITY })
  return atMs
}

/** Pulls the cable of the host at the switch, so that its interface loses the carrier. */
export const unplug = (testbed: Testbed, host: Host): Promise<number> =>
  changeSwitch(testbed, `link set ${host.port} down`)

/** Connects the host again. Returns the time. */
export async function heal(testbed: Testbed, host: Host): Promise<number> {
  const atMs = await changeSwitch(testbed, `link set ${host.port} master br0 up`)
  for (const one of testbed.cuts) if (one.host === host.name) one.toMs = Math.min(one.toMs, atMs)
  return atMs
}

/** Disconnects only the heartbeat link of the host. Returns the time of the cut. */
export const cutHeartbeatLink = (testbed: Testbed, host: Host): Promise<number> =>
  changeSwitch(testbed, `link set ${heartbeatLinkPort(host)} nomaster`)

export const healHeartbeatLink = (testbed: Testbed, host: Host): Promise<number> =>
  changeSwitch(testbed, `link set ${heartbeatLinkPort(host)} master br1`)

/** Power loss: disconnects the host and kills all its processes at once. Returns the time of the power loss. */
export async function crash(testbed: Testbed, host: Host): Promise<number> {
  const init = host.power?.init ?? 0
  const cutting = cut(testbed, host)
  powerOff(host)
  const atMs = await cutting
  await waitUntilDark(host, init)
  return atMs
}

/** Switches the host on and connects it. It has no service addresses. */
export async function reboot(testbed: Testbed, host: Host): Promise<void> {
  await boot(host)
  await heal(testbed, host)
}

export function hostNamed(testbed: Testbed, name: string | undefined): Host {
  const host = testbed.hosts.find(one => one.name === name)
  if (!host) throw new Error(`the testbed has no host ${name ?? 'with this address'}`)
  return host
}

export function otherThan(testbed: Testbed, host: Host): Host {
  return testbed.hosts.find(one => one !== host)!
}
