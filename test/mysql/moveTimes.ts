/** How long a client waits in a planned move, in turns with the last release. */
import { latestRelease } from '../released/releases.ts'
import { name } from './member.ts'
import { spread } from './tally.ts'
import { longestGapMs, lostRows, openWholePair, typeOk, untilServed, untilSwapped, untilWell } from './wholePair.ts'

export async function moveTimes(moves: number) {
  const pairs = [await openWholePair()]
  try {
    pairs.push(await openWholePair('', latestRelease))
    const waits: number[][] = [[], []]
    for (let move = 0; move < moves; move++)
      for (const [at, pair] of pairs.entries()) {
        const beganMs = Date.now()
        await typeOk(pair, pair.primary.node.name, `tandem switchover ${name}`)
        await untilSwapped(pair)
        await untilServed(pair, 20)
        waits[at]!.push(longestGapMs(pair, beganMs))
        await untilWell(pair)
      }
    const [now, before] = waits.map(spread)
    const lost = (await Promise.all(pairs.map(lostRows))).flat().length
    return { now, before, ratio: Number((now!.median / before!.median).toFixed(2)), lost, waits }
  } finally {
    for (const pair of pairs) await pair.close()
  }
}
