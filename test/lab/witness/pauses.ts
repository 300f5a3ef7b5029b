/** Pauses of a whole guest, as a hypervisor makes them, and of its disk in a backup. A seed determines their lengths. */
import { between, pick, randomFor } from '../../../src/forecast/hosts/random.ts'
import { nowMs } from '../client.ts'
import { mountPoint } from '../files.ts'
import { guests } from '../lab.ts'
import { ensure } from '../pair.ts'
import { installed } from '../protection.ts'
import type { Scene, Stage } from './judge.ts'

/** Ten times a trouble that must change nothing. DRBD must keep its connection and its roles, or a copy would be barred. */
async function tenHarmless(
  { site, active, wait, untilConfirms }: Stage,
  trouble: (nth: number) => Promise<unknown>,
): Promise<void> {
  const changes = () => site.pair.lab.sh(active, 'dmesg | grep -cE "drbd.*(conn|role)[(]"; cat /run/journal.pid')
  const before = await changes()
  for (let nth = 1; nth <= 10; nth++) {
    await trouble(nth)
    await untilConfirms('the service address')
    await wait(0.25)
  }
  ensure((await changes()) === before, 'DRBD has lost its connection or changed a role, or the service was restarted')
}

/** Pauses of up to half a deadtime. */
export const shortPauses = (seed: number): Scene => ({
  name: `short pauses ${seed}`,
  run(stage) {
    const random = randomFor(seed, 'short pauses')
    return tenHarmless(stage, async nth => {
      const guest = pick(random, guests)
      await stage.freeze(guest)
      await stage.wait(nth === 10 ? 0.5 : between(random, 0.1, 0.5))
      await stage.bringBack(guest)
    })
  },
})

/** A dump onto the replicated disk, a snapshot, and an archive that empties the cache and fills the queue of the system disk. */
const backup = (frozenS: number): string => `set -e
dd if=/dev/urandom of=${mountPoint}/dump bs=1M count=12 conv=fsync status=none
fsfreeze -f ${mountPoint}; sleep ${frozenS.toFixed(1)}; fsfreeze -u ${mountPoint}
echo 3 >/proc/sys/vm/drop_caches
dd if=/dev/zero of=/var/tmp/image bs=1M count=600 conv=fsync status=none &
tar -czf /var/tmp/backup.tgz -C / .${mountPoint}/dump .${installed}
wait $!
rm ${mountPoint}/dump /var/tmp/image /var/tmp/backup.tgz`

export const backups = (seed: number): Scene => ({
  name: `backups ${seed}`,
  run(stage) {
    const random = randomFor(seed, 'backups')
    return tenHarmless(stage, () => stage.site.pair.lab.sh(stage.active, backup(between(random, 0.2, 3))))
  },
})

/** One pause of the primary, of one to three deadtimes. Most end while the other node is taking over. */
export const longPause = (seed: number): Scene => ({
  name: `long pause ${seed}`,
  async run({ site, active, spare, freeze, bringBack, wait, untilConfirms }) {
    const deadtimes = 1 + 2 * randomFor(seed, 'long pause')() ** 3
    await freeze(active)
    const beganMs = nowMs()
    const [endedMs] = await Promise.all([
      untilConfirms('the service address').then(nowMs),
      wait(deadtimes).then(() => bringBack(active)),
    ])
    const [pause, outage] = [deadtimes * site.deadtimeMs, endedMs - beganMs].map(ms => (ms / 1_000).toFixed(1))
    console.log(`  a pause of ${pause} s; the next write was confirmed ${outage} s after its start`)
    const server = () => site.pair.lab.sh(spare, 'cat /run/journal.pid || :')
    const before = await server()
    await wait(2)
    ensure(before === '' || (await server()) === before, 'the return of the paused node has stopped its successor')
  },
})
