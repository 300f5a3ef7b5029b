/** The family of seeds in which the last node cannot write its state folder, and the other node returns or both reboot. */
import { between, chance, pick, randomFor } from '../../src/forecast/hosts/random.ts'
import type { Setting } from '../../src/forecast/hosts/setting.ts'
import type { Fault } from './faults.ts'
import { round } from './incidents.ts'
import { shuffled } from './shuffled.ts'

export function lastNodeOf({ seed, nodes, witness, fencing, timing }: Setting): readonly Fault[] {
  const random = randomFor(seed, 'last node')
  const [last, other] = shuffled(
    random,
    nodes.filter(node => node !== witness),
  )
  const faults: Fault[] = []
  let atMs = 0
  /** After a pause of about one of these lengths. */
  const then = (pausesMs: readonly number[], ...actions: readonly string[]): void => {
    atMs += pick(random, pausesMs) * between(random, 1, 1.2)
    for (const words of actions) if (atMs < 110_000) faults.push({ when: { atMs: round(atMs) }, words })
  }
  const deadMs = timing.deadtimeMs + 4_000
  then([0], 'start all')
  then([6_000], `state ${last} ${pick(random, ['full', 'full', 'full', 'hangs'])}`)
  if (chance(random, 0.15)) then([10], `state ${other} full`)
  // A new manager notices the fault at once, and has no epochs in reserve.
  if (chance(random, 0.7)) then([100], `kill manager ${last}`)
  else atMs += 25_000
  then([300, 3_000, 24_000, 24_000], `${pick(random, ['crash', 'crash', 'crash', 'leave'])} ${other}`)
  if (chance(random, fencing ? 0.3 : 0.9)) then([deadMs], `order ${last} takeover all two-holders`)
  then([2_000, deadMs])
  if (chance(random, 0.2)) then([1_000], `kill manager ${last}`)
  if (chance(random, 0.2)) then([1_000], `state ${last} ok`)
  if (chance(random, 0.3)) then([100, 5_000], `start ${other}`)
  if (chance(random, 0.2)) return faults
  then([100, 6_000], pick(random, ['crash all', `crash ${last}`, `leave ${last}`]))
  if (chance(random, 0.6)) then([100], `state ${last} ok`)
  for (const node of shuffled(random, nodes)) then([100, 100, 3_000, timing.initdeadMs + 2_000], `start ${node}`)
  if (chance(random, 0.3)) then([deadMs], `order ${last} takeover all`)
  return faults
}
