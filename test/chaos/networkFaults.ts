/** Network faults: a relay (relay.pl) forwards all frames instead of the switches, and loses, delays or duplicates some of them. */
import { once } from 'node:events'
import { whole } from '../../src/forecast/hosts/random.ts'
import { asUnit } from '../hosts/installed.ts'
import { endInput, inNetwork, startReady } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { port, type TestNode } from '../integration/nodeTestbed.ts'
import { withTimeLimit } from './serviceManager.ts'
import type { TestCluster } from './testCluster.ts'

/** What happens to the frames of one direction. */
export interface Fault {
  /** Probability of a loss, 0 to 1. */
  readonly loss?: number
  /** Probability of a duplicate, 0 to 1. */
  readonly duplicate?: number
  /** Shortest and longest delay, ms. Different delays change the order of the frames. */
  readonly delayMs?: readonly [number, number]
  /** Apply the fault only to datagrams to this UDP port. */
  readonly udpPort?: number
}

export interface NetworkFaults {
  /** From one node to another, on one interface or on both. */
  oneWay(from: TestNode, to: TestNode, fault: Fault, device?: string): Promise<void>
  /** Between two nodes, in both directions. */
  between(a: TestNode, b: TestNode, fault: Fault, device?: string): Promise<void>
  /** Between a node and the client, in both directions. */
  toClient(node: TestNode, fault: Fault): Promise<void>
  /** Ends the relay. The switches forward the frames again. */
  clear(): Promise<void>
}

const devices = ['eth0', 'eth1'] as const

/** Starts the relay without any fault. */
export async function startNetworkFaults(cluster: TestCluster): Promise<NetworkFaults> {
  const { root, testbed, nodes, clientPort } = cluster
  const networks = devices.map(device => nodes.map(node => port(node.name, device)))
  networks[0]!.push(clientPort)
  const seed = String(whole(cluster.random, 1, 1_000_000))
  const argv = ['perl', `${root}/test/chaos/relay.pl`, seed, ...networks.map(ports => ports.join())]
  // With less priority than the daemons, it would lose frames that no scenario has asked for.
  const relay = await startReady(inNetwork(testbed.lan, [...asUnit, ...argv]))
  const setAllPorts = (change: (network: number) => string): Promise<string> => {
    const commands = networks.flatMap((ports, i) => ports.map(one => `link set ${one} ${change(i)}`))
    return run(inNetwork(testbed.lan, ['ip', '-batch', '-']), `${commands.join('\n')}\n`)
  }
  await setAllPorts(() => 'nomaster')
  const setRule = async (from: string, to: string, fault: Fault): Promise<void> => {
    const { loss = 0, duplicate = 0, delayMs = [0, 0], udpPort = 0 } = fault
    const done = once(relay.lines, 'line')
    relay.process.stdin!.write(`rule ${from} ${to} ${loss} ${delayMs.join(' ')} ${duplicate} ${udpPort}\n`)
    await withTimeLimit('the reply of the relay', done)
  }
  const oneWay: NetworkFaults['oneWay'] = async (from, to, fault, device) => {
    for (const one of device === undefined ? devices : [device])
      await setRule(port(from.name, one), port(to.name, one), fault)
  }
  return {
    oneWay,
    async between(a, b, fault, device) {
      await oneWay(a, b, fault, device)
      await oneWay(b, a, fault, device)
    },
    async toClient(node, fault) {
      await setRule(port(node.name, 'eth0'), clientPort, fault)
      await setRule(clientPort, port(node.name, 'eth0'), fault)
    },
    async clear() {
      await endInput(relay.process)
      await setAllPorts(network => `master br${network}`)
    },
  }
}
