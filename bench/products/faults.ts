/** What can happen to the active host of a pair. */
import { type Host, processesOf, runIn } from '../../test/hosts/host.ts'
import { signal as signalIfThere } from '../../test/hosts/shell.ts'
import { crash, cutHeartbeatLink, otherThan, type Testbed, unplug } from '../../test/hosts/testbed.ts'
import { type Contender, webServer } from './contender.ts'

interface Scene {
  readonly root: string
  readonly testbed: Testbed
  readonly active: Host
  readonly contender: Contender
}

export interface Fault {
  readonly what: string
  /** The service manager starts the daemon again, so the address need not move. */
  readonly isRestarted?: true
  /** Both hosts stay well, so the next round moves the address back. */
  readonly isPlanned?: true
  strike(scene: Scene): Promise<unknown>
}

function signal({ active, contender }: Scene, which: 'main' | 'deciding' | 'all', name: NodeJS.Signals): Promise<void> {
  const daemons = contender.daemons?.(processesOf(active))
  const pids = [daemons?.[which] ?? []].flat()
  if (pids.length === 0) throw new Error(`no daemon of ${contender.name} was found`)
  // Otherwise one of them could react to the end of another.
  if (which === 'all') for (const pid of pids) process.kill(pid, 'SIGSTOP')
  // The children of tandem-lease die with it.
  for (const pid of pids) signalIfThere(pid, name)
  return Promise.resolve()
}

/** The kernel of a simulated host outlives its power loss, and would answer on the direct cable. */
export async function crashWithCable(testbed: Testbed, host: Host): Promise<void> {
  await Promise.all([cutHeartbeatLink(testbed, host), crash(testbed, host)])
}

export const faults = {
  crash: { what: 'the host crashes', strike: ({ testbed, active }) => crashWithCable(testbed, active) },
  cable: { what: "the clients' cable is pulled", strike: ({ testbed, active }) => unplug(testbed, active) },
  killed: { what: 'the manager is killed for good', strike: scene => signal(scene, 'main', 'SIGKILL') },
  restarted: {
    what: 'the manager is killed, and started again after 100 ms',
    isRestarted: true,
    strike: scene => signal(scene, 'main', 'SIGKILL'),
  },
  allKilled: { what: 'all daemons are killed', strike: scene => signal(scene, 'all', 'SIGKILL') },
  frozen: { what: 'the manager is frozen', strike: scene => signal(scene, 'deciding', 'SIGSTOP') },
  check: { what: 'the check fails', strike: ({ root, active }) => runIn(active, [webServer(root), 'stop']) },
  shutdown: { what: 'the manager is shut down', strike: scene => signal(scene, 'main', 'SIGTERM') },
  move: {
    what: 'a planned move',
    isPlanned: true,
    strike: ({ testbed, active, contender }) => contender.moveTo!(otherThan(testbed, active)),
  },
} as const satisfies Record<string, Fault>

export type FaultName = keyof typeof faults
