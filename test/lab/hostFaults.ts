/** Faults of the active node. Management boards must handle each of them, and so must a watchdog with a witness. */
import type { Protection } from './protection.ts'
import type { FencingScenario, Scene } from './rounds.ts'

/** systemd would kill and restart a daemon that hangs. This plays one that cannot be killed, as in a read from a broken disk. */
export async function hang({ pair, active }: Scene, units: readonly string[]): Promise<void> {
  await pair.lab.sh(
    active,
    `systemctl service-watchdogs no && systemctl kill -s STOP --kill-who=main ${units.join(' ')}`,
  )
}

/** Freezes systemd and all services. The kernel still answers pings, and keeps the connection of DRBD. */
export function freezeUserSpace({ pair, active }: Scene): void {
  const command = 'cd /sys/fs/cgroup; for part in *.slice init.scope; do echo 1 >$part/cgroup.freeze; done'
  pair.lab.sh(active, command).catch(() => undefined) // it may freeze itself, and then ends only with the guest
}

const faults: readonly (readonly [string, (scene: Scene) => unknown])[] = [
  ['the active node loses its power', ({ pair, active }) => pair.lab.control('crash', active)],
  ['the active node is cut off from everything', ({ pair, active }) => pair.lab.control('cut', active)],
  ['user space is frozen on the active node, while its kernel lives', freezeUserSpace],
  ['manager and heartbeat process hang on the active node', scene => hang(scene, ['tandemd', 'tandem-beat'])],
  ['only the manager hangs on the active node', scene => hang(scene, ['tandemd'])],
  ['only the heartbeat process hangs on the active node', scene => hang(scene, ['tandem-beat'])],
]

export const hostFaults = (protection: Protection): readonly FencingScenario[] =>
  faults.map(([name, cause]) => ({
    name: `fencing by ${protection}: ${name}`,
    protection,
    async fail(scene) {
      await cause(scene)
      return scene.active
    },
    repair: ({ pair, active }) => pair.lab.control('heal', active),
  }))
