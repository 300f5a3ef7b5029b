/** Lets a fault happen, and ends it after its time. A fault of a host that is off does nothing. */
import { setTimeout as sleep } from 'node:timers/promises'
import { processesOf } from '../../hosts/host.ts'
import { inNetwork } from '../../hosts/place.ts'
import { run, signal, wake } from '../../hosts/shell.ts'
import { pidOf, port, powerLoss } from '../../integration/nodeTestbed.ts'
import { until } from '../course.ts'
import type { Fault } from './generate.ts'
import { hasEnded, type Machine, type Site } from './site.ts'

const pidsOf = ({ node }: Machine, command: RegExp): number[] =>
  processesOf(node.host).flatMap(one => (command.test(one.command) ? one.pid : []))

const database = /\/(mariadbd|mysqld) /

export async function killDatabase(machine: Machine): Promise<void> {
  for (const pid of pidsOf(machine, database)) signal(pid, 'SIGKILL')
  await until('the end of the server', async () => machine.server.hasEnded())
}

async function freeze(machine: Machine, command: RegExp, forMs: number): Promise<void> {
  const pids = pidsOf(machine, command)
  for (const pid of pids) signal(pid, 'SIGSTOP')
  await sleep(forMs)
  for (const pid of pidsOf(machine, /./)) if (pids.includes(pid)) wake(pid)
}

let tables = 0

/** Drops the packets that match. The rules are in the network namespaces, so they outlast a power loss, as a bad switch would. */
async function drop(rules: readonly (readonly [Machine, 'input' | 'output', string])[], forMs: number): Promise<void> {
  const table = `inet fault${++tables}`
  const nft = ({ node }: Machine, text: string) => run(inNetwork(node.host.place, ['nft', '-f', '-']), `${text}\n`)
  for (const [machine, hook, match] of rules)
    await nft(machine, `table ${table} { chain ${hook} { type filter hook ${hook} priority -9; ${match} drop; }; }`)
  await sleep(forMs)
  for (const machine of new Set(rules.map(([one]) => one))) await nft(machine, `delete table ${table}`)
}

const from = ({ node }: Machine): string => {
  const number = node.host.address.split('.')[3]
  return `ip saddr { 10.77.0.${number}, 10.78.0.${number} }`
}

/** Clients still reach both nodes. */
function cut({ machines }: Site, machine: Machine, { isOneWay, forMs }: Fault, what = ''): Promise<void> {
  const peer = machines.find(one => one !== machine)!
  const back = isOneWay ? [] : [[peer, 'input', `${from(machine)} ${what}`] as const]
  return drop([[machine, 'input', `${from(peer)} ${what}`], ...back], forMs)
}

async function unplug({ testbed }: Site, { node }: Machine, forMs: number): Promise<void> {
  const set = async (state: string): Promise<void> => {
    for (const device of ['eth0', 'eth1'])
      await run(inNetwork(testbed.lan, ['ip', 'link', 'set', port(node.name, device), state]))
  }
  await set('down')
  await sleep(forMs)
  await set('up')
}

/** In the order of systemd. A stop that fails keeps tandemd running, until systemd loses patience. */
export async function shutDown(machine: Machine): Promise<void> {
  const { node, server } = machine
  const { power } = node.host
  const untilEnd = (isOver: () => boolean): Promise<unknown> =>
    // A shutdown goes on when its patience ends, as that of systemd does.
    until('the end', async () => node.host.power !== power || isOver(), 60_000).catch(() => undefined)
  await untilEnd(() => !machine.isStarting && (hasEnded(node.daemon) || pidOf(node, 'tandemd') !== undefined))
  const manager = pidOf(node, 'tandemd')
  if (manager !== undefined) signal(manager, 'SIGTERM')
  await untilEnd(() => hasEnded(node.daemon))
  for (const pid of pidsOf(machine, database)) signal(pid, 'SIGTERM')
  await untilEnd(server.hasEnded)
}

export async function suffer(site: Site, fault: Fault): Promise<void> {
  const { kind, forMs } = fault
  const machine = site.machines.find(({ node }) => node.name === fault.node)!
  switch (kind) {
    case 'power loss':
    case 'shutdown':
      machine.holds++
      if (kind === 'shutdown' && machine.node.host.power !== undefined) await shutDown(machine)
      await powerLoss(site.testbed, machine.node)
      await sleep(forMs)
      machine.holds--
      return
    case 'freeze of the host': {
      // The kernel of a frozen guest answers nothing either.
      const silence = (['input', 'output'] as const).map(hook => [machine, hook, `${hook[0]}ifname != lo`] as const)
      return void (await Promise.all([freeze(machine, /./, forMs), drop(silence, forMs)]))
    }
    case 'freeze of the database':
      return freeze(machine, database, forMs)
    case 'freeze of tandemd':
      return freeze(machine, /^tandemd\b|\/tandemd\.cjs /, forMs)
    case 'cut of all cables':
      return unplug(site, machine, forMs)
    case 'cut from the peer':
      return cut(site, machine, fault)
    case 'cut of the heartbeats':
      return cut(site, machine, fault, 'meta l4proto udp')
    case 'cut of the replication':
      return cut(site, machine, fault, 'meta l4proto tcp')
  }
}
