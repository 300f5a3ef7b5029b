/** A generated network in namespaces of its own, with Tandem on its two nodes. */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { closeHost, type Host, newHost, powerOff, powerOn, runIn, waitUntilDark } from '../hosts/host.ts'
import { asUnit } from '../hosts/installed.ts'
import { endInput, inNetwork, newPlace, type Place, startReady } from '../hosts/place.ts'
import { procFile, rootOf } from '../hosts/processes.ts'
import { tandem, writeFiles } from '../hosts/product.ts'
import { nowMs, peek, run, signal, wake } from '../hosts/shell.ts'
import { filesOf, script } from './files.ts'
import { type Group, isIpv6, type Network, type NodeName, nodeNames, type ServiceAddress } from './generate.ts'
import { bootCommands, changeOf, flawCommands, type PlaceName, powerLossCommands, wiringOf } from './wiring.ts'

export interface Site {
  readonly hosts: Readonly<Record<NodeName, Host>>
  /** The path of `tandem`. */
  readonly command: string
  /** The last answer that the client has got from each address. */
  readonly answers: ReadonlyMap<string, { readonly node: string; readonly atMs: number }>
  shell(place: PlaceName, commands: readonly string[]): Promise<void>
  boot(nodes: readonly NodeName[]): Promise<void>
  /** Carries out the change of the network on that node. */
  change(node: NodeName): Promise<void>
  /** Returns the time of the power loss. */
  kill(node: NodeName): Promise<number>
  /** Stops the manager, or both daemons. Returns the function that lets them go on. */
  pause(node: NodeName, what: Network['pause']['of']): () => void
  /** Whether each resource of the group is on the node, according to its kernel and not to Tandem. */
  resourcesOn(node: NodeName, group: Group): readonly boolean[]
  close(): Promise<void>
}

export interface Folders {
  /** This source tree. */
  readonly root: string
  /** The source tree with the built programs to test. */
  readonly product: string
}

/** Boots no node. After an error it removes what it has built. */
export async function openSite(network: Network, folders: Folders): Promise<Site> {
  const dir = mkdtempSync(`${tmpdir()}/tandem-network-${network.seed}-`)
  const closers: (() => Promise<void>)[] = []
  async function close(): Promise<void> {
    for (const one of closers.splice(0).reverse()) await one()
    if (process.env['KEEP_TESTBED'] === undefined) rmSync(dir, { recursive: true, force: true })
    else console.error(`files kept in ${dir}`)
  }
  async function addPlace(): Promise<Place> {
    const place = await newPlace()
    closers.push(place.close)
    return place
  }
  async function addHost(node: NodeName): Promise<Host> {
    const host = await newHost(node, nodeNames.indexOf(node) + 1, dir)
    closers.push(() => closeHost(host))
    const files = filesOf(network, node)
    const example = `${folders.root}/etc-examples/demo`
    writeFiles(host, example, { haCf: files['ha.cf'], haresources: files.haresources, scripts: { svc: script } })
    for (const name of ['hosts', 'resolv.conf'] as const) writeFileSync(`${host.dir}/${name}`, files[name])
    return host
  }

  try {
    const hosts = { n1: await addHost('n1'), n2: await addHost('n2') }
    const others = { switch: await addPlace(), router: await addPlace(), client: await addPlace() }
    const places: Record<PlaceName, Place> = { ...others, n1: hosts.n1.place, n2: hosts.n2.place }
    const variables = Object.entries(places).map(([name, { pid }]) => `${name}=${pid}`)
    async function shell(place: PlaceName, commands: readonly string[]): Promise<void> {
      await run(inNetwork(places[place], ['sh', '-ec', [...variables, ...commands].join('\n')]))
    }
    for (const [place, commands] of wiringOf(network)) await shell(place, commands)

    const addresses = network.groups.flatMap(group => group.addresses.map(({ address }) => address))
    const client = await startReady([
      ...['perl', `${folders.root}/test/networks/client.pl`, places.client.netns, addresses.join()],
      ...nodeNames.map(node => `${node},${places[node].netns}`),
    ])
    closers.push(() => endInput(client.process))
    const answers = new Map<string, { node: string; atMs: number }>()
    client.lines.on('line', line => {
      const [atMs, address = '', node = ''] = line.split(' ')
      answers.set(address, { node, atMs: Number(atMs) })
    })

    const product = tandem(folders.product, asUnit)
    let present = network
    async function change(node: NodeName): Promise<void> {
      const [all, next] = changeOf({ ...present, stack: network.stack }, node)
      present = next
      for (const one of nodeNames) writeFileSync(`${hosts[one].dir}/hosts`, filesOf(present, one).hosts)
      for (const [place, commands] of all) await shell(place, commands)
    }
    async function boot(nodes: readonly NodeName[]): Promise<void> {
      for (const node of nodes) {
        await shell(node, bootCommands(present, node))
        await powerOn(hosts[node])
        // The name server of this machine is not in the network.
        const ownNames =
          'for name in hosts resolv.conf; do [ ! -e /etc/$name ] || mount --bind "$0/$name" /etc/$name; done'
        await runIn(hosts[node], ['sh', '-ec', ownNames, hosts[node].dir])
      }
      for (const [place, commands] of network.flaw ? flawCommands(network) : []) await shell(place, commands)
      for (const node of nodes) product.start(hosts[node])
    }
    async function kill(node: NodeName): Promise<number> {
      const host = hosts[node]
      const init = host.power?.init ?? 0
      // The kernel of the node answers ARP until its links are down. On a busy machine, a new shell would need a second for that.
      const commands = ['echo ready', 'read -r _ || :', ...powerLossCommands(present, node)].join('\n')
      const plug = await startReady(inNetwork(places[node], ['nice', '-n', '-15', 'sh', '-ec', commands]))
      const atMs = nowMs()
      product.release(host)
      powerOff(host)
      plug.process.stdin?.end()
      const [code] = await once(plug.process, 'exit')
      if (code !== 0) throw new Error(`the links of ${node} did not go down`)
      await waitUntilDark(host, init)
      return atMs
    }
    function pause(node: NodeName, what: Network['pause']['of']): () => void {
      const pids = [product.manager(hosts[node])!, ...(what === 'manager' ? [] : [product.beat(hosts[node])!])]
      for (const pid of pids) signal(pid, 'SIGSTOP')
      return () => pids.forEach(wake)
    }
    const command = `${folders.product}/bin/tandem`
    return {
      hosts,
      command,
      answers,
      shell,
      boot,
      change,
      kill,
      pause,
      resourcesOn: (node, group) => resourcesOn(hosts[node], group),
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

function resourcesOn(host: Host, { name, addresses, hasScript }: Group): readonly boolean[] {
  const started = (): boolean => peek(`${rootOf(host.power?.init)}/run/svc.${name}`) !== undefined
  return [...addresses.map(address => hasAddress(host, address)), ...(hasScript ? [started()] : [])]
}

/** Reads /proc, because starting `ip` ten times a second would cost more than the daemons do. */
function hasAddress({ place }: Host, { address, kind }: ServiceAddress): boolean {
  const read = (file: string): string => procFile(place.pid, `net/${file}`)!
  if (isIpv6(address)) {
    const [start = '', end = ''] = address.split('::').map(half =>
      half
        .split(':')
        .map(word => word.padStart(4, '0'))
        .join(''),
    )
    return read('if_inet6').includes(start + end.padStart(32 - start.length, '0'))
  }
  // Below an address, the routing table has a line for each interface with it.
  const routes =
    read('fib_trie')
      .split(`|-- ${address}\n`)[1]
      ?.split(/[|+]--|Local:/)[0] ?? ''
  return routes.split('host LOCAL').length - 1 > (kind === 'balanced' ? 1 : 0)
}
