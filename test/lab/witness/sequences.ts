/** Random sequences of faults and repairs of all three hosts. A seed determines the steps and the pauses between them. */
import { between, chance, pick, randomFor, whole } from '../../../src/forecast/hosts/random.ts'
import { guests, other } from '../laboratory.ts'
import type { HostName } from '../settings.ts'
import { bothWays, cutOff, type Scene, type Stage } from './judge.ts'
import { type Cut, hosts } from './site.ts'

function randomCuts(random: () => number, from: HostName): readonly Cut[] {
  const to = pick(
    random,
    hosts.filter(host => host !== from),
  )
  const node = from === 'w' ? pick(random, guests) : from
  const replication: Cut = { from: node, to: other(node), only: 'replication' }
  return pick(random, [
    cutOff(from),
    cutOff(from),
    bothWays({ from, to }),
    bothWays({ from, to }),
    [{ from, to }],
    cutOff(from).filter(cut => cut.from === from),
    cutOff(from).filter(cut => cut.to === from),
    bothWays({ from, to, only: 'heartbeats' }),
    bothWays(replication),
    bothWays(replication),
    [replication],
  ])
}

export function sequenceOf(seed: number): Scene {
  const beginsOn = pick(randomFor(seed, 'first node'), guests)

  async function run(stage: Stage): Promise<void> {
    const random = randomFor(seed, 'faults')
    const { stateOf } = stage.site
    let isCut = false

    function fault(): unknown {
      // Faults of the nodes matter more than those of the witness.
      const host = pick(
        random,
        [...guests, ...hosts].filter(one => stateOf(one) !== 'off'),
      )
      const kind = pick(random, ['freeze', 'freeze', 'shutDown', 'switchOff', 'cut', 'cut', 'cut'] as const)
      if (kind !== 'cut') return stage[stateOf(host) === 'frozen' ? 'switchOff' : kind](host)
      isCut = true
      return stage.cut(randomCuts(random, host))
    }

    function repair(what: HostName | 'cuts'): unknown {
      if (what !== 'cuts') return stage.bringBack(what)
      isCut = false
      return stage.heal()
    }

    for (let left = whole(random, 3, 6); left > 0; left -= 1) {
      const broken = [...hosts.filter(host => stateOf(host) !== 'on'), ...(isCut ? (['cuts'] as const) : [])]
      const repairs = chance(random, [0, 0.3, 0.7][broken.length] ?? 1)
      const what = repairs ? pick(random, broken) : undefined
      const boots = what !== undefined && what !== 'cuts' && what !== 'w' && stateOf(what) === 'off'
      await (what === undefined ? fault() : repair(what))
      // Before anyone has noticed, while they decide, or after a take-over.
      const [least, most] = pick(random, [
        [0, 0.5],
        [0.8, 1.6],
        [2, 3],
        [2, 3],
      ] as const)
      await stage.wait(between(random, least, most) + (boots ? 1.5 : 0))
    }
  }

  return { name: `sequence ${seed}`, beginsOn, run }
}
