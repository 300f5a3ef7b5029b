/** Three hosts on one switch: `here` runs the driver, `there` is the other node, `gateway` is a ping node. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { build } from 'esbuild'
import type { PingNode } from '../../src/config/settings.ts'
import { asUnit } from '../hosts/installed.ts'
import { endInput, inNetwork, newPlace, type Place } from '../hosts/place.ts'
import { childrenOf, commandOf, isAlive } from '../hosts/processes.ts'
import { patienceMs, run, until } from '../hosts/shell.ts'

export type Order =
  | { readonly do: 'open-pings'; readonly pings: readonly PingNode[]; readonly keepaliveMs: number }
  | { readonly do: 'close-pings' }
  | {
      readonly do: 'open-peer-check'
      readonly keepaliveMs: number
      readonly node: string
      readonly addresses: readonly string[]
      /** Programs that are to count as not installed. */
      readonly missing?: readonly string[]
      /** Whether a connection to a TCP port is tried too. Default: true. */
      readonly connects?: boolean
    }
  | { readonly do: 'check-peer'; readonly node: string; readonly addresses: readonly string[] }
  | { readonly do: 'watch-carrier'; readonly runDir: string; readonly addresses: readonly string[] }

/** An event that the driver prints. `nowMs`: when it was printed. */
export interface DriverEvent {
  readonly type: string
  readonly nowMs: number
  readonly atMs?: number
  readonly name?: string
  readonly outcome?: string
  readonly by?: string
  readonly text?: string
  readonly device?: string
  readonly up?: boolean
}

export interface Driver {
  readonly process: ChildProcess
  readonly events: DriverEvent[]
  order(order: Order): void
  /** The running processes that the driver has started. */
  children(): readonly { readonly pid: number; readonly command: string }[]
}

const hosts = ['here', 'there', 'gateway'] as const
export type HostName = (typeof hosts)[number]

export interface ArbitrationTestbed {
  readonly dir: string
  inside(host: HostName, command: string): Promise<string>
  /** Disconnects the host from the switch. Its carrier stays. */
  cut(host: HostName): Promise<void>
  heal(host: HostName): Promise<void>
  /** Switches the port of the host on or off. Without it the host has no carrier. */
  port(host: HostName, state: 'up' | 'down'): Promise<void>
  start(): Promise<Driver>
  stopDrivers(): Promise<void>
  close(): Promise<void>
}

/** Creates the hosts. Each has eth0 with 10.79.0.N/24 and fd79::N/64: here 1, there 2, gateway 3. */
export async function openArbitrationTestbed(): Promise<ArbitrationTestbed> {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-arbitration-'))
  const closers: (() => Promise<unknown>)[] = [async () => rmSync(dir, { recursive: true, force: true })]
  const drivers: ChildProcess[] = []
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) await closer().catch(error => console.error(String(error)))
  }
  try {
    const places = new Map<string, Place>()
    for (const name of ['switch', ...hosts]) {
      const place = await newPlace()
      closers.push(place.close)
      places.set(name, place)
    }
    const inside = (host: string, command: string): Promise<string> =>
      run(inNetwork(places.get(host)!, ['sh', '-c', command]))
    await inside(
      'switch',
      'ip link add br0 type bridge stp_state 0 forward_delay 0 mcast_snooping 0; ip link set br0 up',
    )
    for (const [i, name] of hosts.entries()) {
      const { pid } = places.get(name)!
      await inside(
        'switch',
        `ip link add p-${name} type veth peer name eth0 netns ${pid} && ip link set p-${name} master br0 up`,
      )
      const noDad = 'for c in all default; do echo 0 >/proc/sys/net/ipv6/conf/$c/accept_dad; done'
      const addresses = `ip addr add 10.79.0.${i + 1}/24 dev eth0; ip addr add fd79::${i + 1}/64 dev eth0 nodad`
      await inside(name, `${noDad}; ip link set eth0 up; ${addresses}`)
    }
    const program = join(dir, 'driver.cjs')
    await build({
      entryPoints: ['test/integration/arbitrationDriver.ts'],
      outfile: program,
      define: { __dirname: JSON.stringify(process.cwd()) }, // for bin/probe
      bundle: true,
      platform: 'node',
      target: 'node26',
      format: 'cjs',
      logLevel: 'error',
    })
    const stopDrivers = async (): Promise<void> => {
      for (const driver of drivers.splice(0)) await endInput(driver)
    }
    closers.push(stopDrivers)
    return {
      dir,
      inside,
      cut: async host => void (await inside('switch', `ip link set p-${host} nomaster`)),
      heal: async host => void (await inside('switch', `ip link set p-${host} master br0`)),
      port: async (host, state) => void (await inside('switch', `ip link set p-${host} ${state}`)),
      async start() {
        const [file = '', ...args] = inNetwork(places.get('here')!, [...asUnit, process.execPath, program])
        const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] })
        drivers.push(child)
        return connectDriver(child)
      },
      stopDrivers,
      close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

async function connectDriver(child: ChildProcess): Promise<Driver> {
  const events: DriverEvent[] = []
  const lines = createInterface({ input: child.stdout! })
  child.stdin!.on('error', () => {})
  await once(lines, 'line')
  lines.on('line', line => events.push(JSON.parse(line) as DriverEvent))
  const { pid = 0 } = child
  return {
    process: child,
    events,
    order: order => void child.stdin!.write(`${JSON.stringify(order)}\n`),
    children: () =>
      childrenOf(pid)
        .filter(isAlive)
        .map(pid => ({ pid, command: commandOf(pid) })),
  }
}

/** Waits until all these processes have ended. */
export const untilEnded = (pids: readonly number[]): Promise<void> =>
  until(`end of ${pids.join(' ')}`, patienceMs, () => !pids.some(isAlive))
