/**
 * What the page says will happen, against what real daemons then do. Each round builds a cluster, reads the forecast for a random
 * failure, and only then lets that failure happen. TANDEM_SEED selects other rounds.
 */
import { loadavg } from 'node:os'
import { describe, expect, test } from 'vitest'
import type { Model } from '../../src/common/model.ts'
import { choiceOf } from '../../src/forecast/choices.ts'
import { needs } from '../needs.ts'
import { seed } from '../seed.ts'
import { isLong, rounds } from '../size.ts'
import { forPages, useChromium } from './chromium.ts'
import { type Outcome, startCluster } from './forecasts/realCluster.ts'
import { type Round, roundsOf } from './forecasts/rounds.ts'
import { get, startServer } from './server.ts'

const tolerance = 0.1

/** The rounds mostly wait, so three run side by side. The others wait in a queue. */
let freeLanes = 3
const queue: (() => void)[] = []
async function inLane(body: () => Promise<void>): Promise<void> {
  if (freeLanes-- <= 0) await new Promise<void>(begin => queue.push(begin))
  await body().finally(() => {
    freeLanes++
    queue.shift()?.()
  })
}

type Open = ReturnType<typeof useChromium>

/** Reads the answer from the page, which the real server takes from the running daemon. */
async function predict(open: Open, runDir: string, { action }: Round): Promise<Outcome> {
  const server = await startServer(runDir)
  try {
    const model: Model = JSON.parse((await get(server, '/model.json')).text)
    const { page, errors } = await open(`${server.url}#what-if/${encodeURIComponent(choiceOf(model, action).id)}`)
    const answer = page.locator('[data-group=web][data-outcome]')
    await answer.waitFor({ state: 'attached' })
    const shown = await answer.evaluate((one: HTMLElement) => ({
      ...{ nodes: one.dataset['nodes']!, because: one.dataset['because'] },
      ...{
        sentence: one.querySelector('[data-sentence]')!.textContent,
        reason: one.querySelector('[data-reason]')?.textContent,
      },
    }))
    await page.close() // the table of all failures would keep a processor busy
    expect(errors).toEqual([])
    // The time is taken from the sentence, because that is what people read.
    const outageS = Number(/is out for ([\d.]+)\ss/.exec(shown.sentence ?? '')?.[1] ?? 0)
    const reason = shown.because && `${shown.because}: ${shown.reason}`
    return { nodes: shown.nodes.split(' '), ...(reason && { reason }), outageMs: Math.round(outageS * 1000) }
  } finally {
    await server.close()
  }
}

const said = ({ nodes, reason, outageMs }: Outcome): string =>
  `${nodes.join(' and ')}, ${reason ?? 'no move'}, ${outageMs} ms`

async function compare(open: Open, round: Round): Promise<void> {
  const cluster = await startCluster(round)
  try {
    const predicted = await predict(open, cluster.runDir, round)
    const real = await cluster.fail()
    const off = real.outageMs === predicted.outageMs ? 0 : (predicted.outageMs - real.outageMs) / real.outageMs
    console.log(`${round.name} | page: ${said(predicted)} | real: ${said(real)} | ${(100 * off).toFixed(1)} %`)
    expect([predicted.nodes.toSorted(), predicted.reason]).toEqual([real.nodes, real.reason])
    expect(predicted.outageMs > 0, 'the page foretells an outage').toBe(real.outageMs > 0)
    // Only the long form has the machine to itself.
    const hint = `the load of this machine is ${loadavg()[0]!.toFixed(1)}; if it is overloaded, each start takes another time`
    if (isLong) expect(Math.abs(off), hint).toBeLessThanOrEqual(tolerance)
  } finally {
    await cluster.close()
  }
}

describe.concurrent(`the forecast comes true (seed ${seed})`, needs(forPages), () => {
  const open = useChromium()
  for (const round of roundsOf(seed, rounds({ short: 3, long: 30 })))
    test(round.name, { timeout: 300_000 }, () => inLane(() => compare(open, round)))
})
