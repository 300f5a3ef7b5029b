/** Two hosts that run keepalived, or the Tandem that was imported from its files. Both take the same faults. */
import type { ChildProcess } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawnIn } from '../hosts/host.ts'
import { inNetwork } from '../hosts/place.ts'
import { peek, run, signal } from '../hosts/shell.ts'
import {
  configure,
  ended,
  ip,
  launcher,
  type NodeTestbed,
  openNodes,
  pidOf,
  port,
  powerLoss,
  powerOn,
  runIn,
  startDaemon,
  type TestNode,
} from '../integration/nodeTestbed.ts'
import { addressesOf, type Condition, confOf, type Name, names, type Pair } from './pairs.ts'

export interface Site {
  readonly testbed: NodeTestbed
  start(name: Name): void
  change(name: Name, from: Condition, to: Condition): Promise<void>
  /** For each address, the hosts that are on and have it. */
  holders(): Promise<string>
  /** The calls of the notify script since `forgetCalls`, as `NODE INSTANCE: STATE ...`. */
  calls(): string[]
  forgetCalls(): void
}

interface Product {
  start(node: TestNode): ChildProcess
  stop(node: TestNode): Promise<unknown>
}

const confPath = (testbed: NodeTestbed, name: Name): string => join(testbed.dir, `${name}.conf`)

/** keepalived needs one for IPv6, and the boot of a test host removes it. */
const addLinkLocal = (node: TestNode) =>
  ip(node, `addr replace fe80::${1 + names.indexOf(node.name as Name)}/64 dev eth0 nodad`)

const router = '10.77.0.254'

async function openTestbed(pair: Pair): Promise<NodeTestbed> {
  const testbed = await openNodes()
  for (const node of testbed.nodes.values()) await addLinkLocal(node)
  // A bridge without a fixed hardware address changes it with its ports.
  const bridge = `link set br0 address 02:00:00:77:00:fe\naddr add ${router}/24 dev br0\n`
  await run(inNetwork(testbed.lan, ['ip', '-batch', '-']), bridge)
  const own = `${testbed.dir}/$(uname -n)`
  writeFileSync(join(testbed.dir, 'check'), `#!/bin/sh\n[ ! -e ${own}.sick ]\n`, { mode: 0o755 })
  writeFileSync(join(testbed.dir, 'notify'), `#!/bin/sh\necho "$*" >>${own}.calls\n`, { mode: 0o755 })
  for (const name of names) writeFileSync(confPath(testbed, name), confOf(pair, name, testbed.dir))
  return testbed
}

function siteOf(testbed: NodeTestbed, pair: Pair, product: Product): Site {
  const running = new Map<Name, ChildProcess>()
  const file = (name: Name, kind: string) => join(testbed.dir, `${name}.${kind}`)
  const cable = (name: Name, to: string) => run(inNetwork(testbed.lan, ['ip', 'link', 'set', port(name, 'eth0'), to]))
  const start = (name: Name) => void running.set(name, product.start(testbed.node(name)))
  return {
    testbed,
    start,
    async change(name, from, to) {
      const node = testbed.node(name)
      if (to === 'sick') writeFileSync(file(name, 'sick'), '')
      else if (from === 'sick') rmSync(file(name, 'sick'))
      else if (to === 'unplugged' || from === 'unplugged') await cable(name, to === 'well' ? 'up' : 'down')
      else if (to === 'well') {
        await powerOn(node)
        await addLinkLocal(node)
        await testbed.heal(name)
        start(name)
      } else {
        if (to === 'shut down') await Promise.all([product.stop(node), ended(running.get(name)!)])
        await powerLoss(testbed, node)
      }
    },
    async holders() {
      const on = names.filter(name => testbed.node(name).host.power)
      const shown = await Promise.all(on.map(name => ip(testbed.node(name), '-o addr')))
      const having = (address: string) => on.filter((_, at) => shown[at]!.includes(` ${address}/`))
      return addressesOf(pair)
        .map(address => having(address).join('+') || 'nobody')
        .join(', ')
    },
    calls() {
      const calls = new Map<string, string>()
      for (const name of names)
        for (const line of (peek(file(name, 'calls')) ?? '').split('\n').filter(Boolean)) {
          const [kind, instance, ...state] = line.split(' ')
          const who = `${name} ${kind} ${instance}`
          calls.set(who, `${calls.get(who) ?? `${who}:`} ${state.join('/')}`)
        }
      return [...calls.values()].sort()
    },
    forgetCalls() {
      for (const name of names) rmSync(file(name, 'calls'), { force: true })
    },
  }
}

export async function openKeepalived(pair: Pair): Promise<Site> {
  const testbed = await openTestbed(pair)
  const words = ['keepalived', '--dont-fork', '--log-console', '--no-syslog', '--vrrp', '--use-file']
  return siteOf(testbed, pair, {
    start: ({ host, name }) => spawnIn(host, [...words, confPath(testbed, name as Name)], 'keepalived.log'),
    stop: ({ host }) => runIn(host, ['sh', '-c', 'kill $(cat /run/keepalived.pid); sleep 2']),
  })
}

/** `said`: what the import has printed, in one line. Without `site`, it has refused the files. */
export async function openImported(pair: Pair): Promise<{ said: string; site?: Site }> {
  const testbed = await openTestbed(pair)
  const to = join(testbed.dir, 'imported')
  const files = names.map(name => `${name}=${confPath(testbed, name)}`)
  const words = [
    launcher(testbed, 'tandem'),
    'import',
    'keepalived',
    ...files,
    '--to',
    to,
    ...(pair.hasPing ? ['--ping', router] : []),
  ]
  const said = (await run(['sh', '-c', '"$@" 2>&1; true', 'sh', ...words])).replace(/\s+/g, ' ')
  const [haCf, haresources, agentsIni] = ['ha.cf', 'haresources', 'agents.ini'].map(name => peek(join(to, name)))
  if (haCf === undefined) return testbed.close().then(() => ({ said }))
  for (const node of testbed.nodes.values()) configure(node, { haCf, haresources, agentsIni })
  const site = siteOf(testbed, pair, {
    start: node => startDaemon(testbed, node),
    stop: async node => signal(pidOf(node, 'tandemd')!, 'SIGTERM'),
  })
  return { said, site }
}
