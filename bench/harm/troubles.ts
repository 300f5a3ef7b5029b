/** What can happen to a pair in the case `harm`, how often it is played, and which limit applies. */
import { processesOf } from '../../test/hosts/host.ts'
import { signal, sleep, wake } from '../../test/hosts/shell.ts'
import { cut, cutHeartbeatLink, heal, healHeartbeatLink } from '../../test/hosts/testbed.ts'
import { address, type Order } from '../products/contender.ts'
import { backup, hangingDisk, memoryPressure, quota } from './loads.ts'
import type { Machine } from './machine.ts'
import { activeOf, daemonsOn, order, type Pair, type Scene, setArpEntry } from './pair.ts'

/** What the pairs of this tree must show. report.ts has the rules. */
export type Limit = 'noGap' | 'noDrop' | 'asKeepalived' | 'takeover' | 'none'

export type Trouble = {
  readonly what: string
  readonly rounds: number
  readonly limit: Limit
  readonly seconds?: number
  /** Each second round has busy loops. */
  readonly isBusy?: true
  /** The waiting host is shut down before the first round. */
  readonly isAlone?: true
} & (
  | { play(scene: Scene): Promise<unknown> }
  /** It needs hosts that have a disk and a control group of their own. */
  | { load(machine: Machine, scene: Scene): Promise<unknown> }
  /** One of products/faults.ts. The active host does not recover from it. */
  | { readonly fault: 'crash' | 'frozen' | 'killed' }
)

const pause = (ms: number) => (scene: Scene) =>
  scene.each(async pair => {
    const { deciding } = daemonsOn(pair, activeOf(pair))
    if (deciding === undefined) throw new Error('the manager does not run')
    signal(deciding, 'SIGSTOP')
    await sleep(ms)
    wake(deciding)
  })

const ordered = (what: Order) => (scene: Scene) => scene.each(pair => order(pair, activeOf(pair), what))

/** As at a snapshot or a live migration. The kernel of a simulated host would go on answering, so its links are cut too. */
async function standStill(pair: Pair): Promise<void> {
  const { testbed, deadtimeMs } = pair
  const host = activeOf(pair)
  const stopped = new Set<number>()
  // A client that gives the entry up meanwhile asks again only once a second. That gap would count as lost.
  await setArpEntry(testbed, address, host, 'reachable')
  const stopAll = (): void => {
    for (const { pid } of processesOf(host)) {
      signal(pid, 'SIGSTOP')
      stopped.add(pid)
    }
  }
  stopAll()
  const over = sleep(deadtimeMs / 2)
  await cut(testbed, host)
  await cutHeartbeatLink(testbed, host)
  stopAll() // those that were started during the first look
  await over
  await healHeartbeatLink(testbed, host)
  await heal(testbed, host)
  for (const pid of stopped) wake(pid)
}

/** The reload gives the daemons something to write. */
async function unreadLog(machine: Machine, { each, seconds }: Scene): Promise<void> {
  await each(async pair => {
    const host = activeOf(pair)
    await Promise.all([machine.logOf(host).blockFor(seconds * 1000), order(pair, host, 'reload')])
  })
}

const wait = ({ seconds }: Scene): Promise<void> => sleep(seconds * 1000)

const ofManager: Readonly<Record<string, Pick<Trouble, 'what'> & { play(scene: Scene): Promise<unknown> }>> = {
  'pause0.7': { what: 'the manager pauses for 0.7 s', play: pause(700) },
  pause2: { what: 'the manager pauses for 2 s', play: pause(2_000) },
  pause4: { what: 'the manager pauses for 4 s', play: pause(4_000) },
  kill: { what: 'the manager is killed and started again', play: ordered('kill') },
  restart: { what: 'the manager is restarted', play: ordered('restart') },
  reload: { what: 'the manager reloads', play: ordered('reload') },
}

const managerTroubles = Object.entries(ofManager).map(
  ([name, one]) => [name, { ...one, rounds: 20, limit: 'noGap', isBusy: true }] as const,
)

/** In the order in which they are played. */
export const troubles: Readonly<Record<string, Trouble>> = {
  calm: { what: 'nothing happens', rounds: 1, seconds: 10, limit: 'noDrop', play: wait },
  ...Object.fromEntries(managerTroubles),
  ...Object.fromEntries(
    managerTroubles.map(([name, one]) => [
      `${name}Alone`,
      { ...one, what: `${one.what}, while the peer is shut down`, rounds: 2, isAlone: true },
    ]),
  ),
  standstill: {
    what: 'the host stands still for half a deadtime',
    rounds: 20,
    limit: 'noGap',
    play: ({ each }) => each(standStill),
  },
  // Two rounds in each direction: beside a living host, the home of the group takes over 3 keepalives sooner than the other node.
  crash: { what: 'the host crashes', rounds: 4, limit: 'none', fault: 'crash' },
  frozen: { what: 'the manager is frozen for good', rounds: 4, limit: 'takeover', fault: 'frozen' },
  dead: { what: 'the manager is dead for good', rounds: 4, limit: 'takeover', fault: 'killed' },
  backup: { what: 'a backup', rounds: 20, seconds: 10, limit: 'asKeepalived', load: backup },
  memory: { what: 'memory pressure', rounds: 20, seconds: 6, limit: 'asKeepalived', load: memoryPressure },
  disk: { what: 'the disk hangs', rounds: 2, seconds: 10, limit: 'asKeepalived', load: hangingDisk },
  log: { what: 'nobody reads the log', rounds: 2, seconds: 6, limit: 'asKeepalived', load: unreadLog },
  quota: { what: 'a processor quota on other services', rounds: 2, seconds: 6, limit: 'asKeepalived', load: quota },
}

/** Each round is a minute. */
export const watch = (minutes: number): Trouble => ({
  what: `nothing happens for ${minutes} minutes`,
  rounds: minutes,
  seconds: 60,
  limit: 'noDrop',
  play: wait,
})
