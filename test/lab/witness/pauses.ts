/** Pauses of a whole guest, as a hypervisor makes them. A seed determines their lengths. */
import { between, pick, randomFor } from '../../../src/forecast/hosts/random.ts'
import { nowMs } from '../client.ts'
import { guests } from '../laboratory.ts'
import { ensure } from '../pair.ts'
import type { Scene } from './judge.ts'

/** Ten pauses of up to half a deadtime. DRBD must keep its connection and its roles, or a copy would be barred. */
export const shortPauses = (seed: number): Scene => ({
  name: `short pauses ${seed}`,
  async run({ site, active, freeze, bringBack, wait, untilConfirms }) {
    const random = randomFor(seed, 'short pauses')
    const changes = () => site.pair.lab.sh(active, 'dmesg | grep -cE "drbd.*(conn|role)[(]"; cat /run/journal.pid')
    const before = await changes()
    for (let left = 10; left > 0; left--) {
      const guest = pick(random, guests)
      await freeze(guest)
      await wait(left === 1 ? 0.5 : between(random, 0.1, 0.5))
      await bringBack(guest)
      await untilConfirms('the service address')
      await wait(0.25)
    }
    ensure((await changes()) === before, 'DRBD has lost its connection or changed a role, or the service was restarted')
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
    ensure(before === '' || (await server()) === before, 'the return of the paused node has stopped its heir')
  },
})
