/**
 * What the page says will happen, against what real daemons then do. Each round builds a cluster, reads the forecast for a random
 * failure, and only then lets that failure happen. TANDEM_SEED selects other rounds.
 */
import { describe, expect, test } from 'vitest'
import { ask } from '../../src/cli/client.ts'
import { forecast } from '../../src/simulator/whatIf/forecast.ts'
import { until } from '../hosts/shell.ts'
import { rounds } from '../size.ts'
import { type Outcome, startCluster } from './forecasts/realCluster.ts'
import { type Round, roundsOf } from './forecasts/rounds.ts'

const seed = Number(process.env['TANDEM_SEED'] ?? 1)
const tolerance = 0.1

/** The rounds mostly wait, so three run side by side. */
let freeLanes = 3
async function inLane(body: () => Promise<void>): Promise<void> {
  await until('the end of another round', 240_000, () => freeLanes > 0 && freeLanes-- > 0, 200)
  await body().finally(() => freeLanes++)
}

async function predict(runDir: string, { action }: Round): Promise<Outcome> {
  const reply = await ask(runDir, { verb: 'model' }, { timeoutMs: 5000 })
  if (!reply.ok) throw new Error(reply.why)
  const { nodes, because, becauseText, outageMs } = forecast(reply.answer.model!, [{ ...action, atMs: 0 }]).answers[0]!
  return { nodes, ...(because && { reason: `${because}: ${becauseText}` }), outageMs: outageMs! }
}

const said = ({ nodes, reason, outageMs }: Outcome): string =>
  `${nodes.join(' and ')}, ${reason ?? 'no move'}, ${outageMs} ms`

async function compare(round: Round): Promise<void> {
  const cluster = await startCluster(round)
  try {
    const predicted = await predict(cluster.runDir, round)
    const real = await cluster.fail()
    const off = real.outageMs === predicted.outageMs ? 0 : (predicted.outageMs - real.outageMs) / real.outageMs
    console.log(`${round.name} | page: ${said(predicted)} | real: ${said(real)} | ${(100 * off).toFixed(1)} %`)
    expect([predicted.nodes.toSorted(), predicted.reason]).toEqual([real.nodes, real.reason])
    expect(Math.abs(off)).toBeLessThanOrEqual(tolerance)
  } finally {
    await cluster.close()
  }
}

describe.concurrent(`the forecast comes true (seed ${seed})`, () => {
  for (const round of roundsOf(seed, rounds({ short: 3, long: 30 })))
    test(round.name, { timeout: 300_000 }, () => inLane(() => compare(round)))
})
