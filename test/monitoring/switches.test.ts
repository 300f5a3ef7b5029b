/** Planned moves of a real Nagios while services fail and recover. */
import { expect, onTestFinished, test } from 'vitest'
import { sleep, type } from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { seeded } from '../seed.ts'
import { rounds } from '../size.ts'
import { forNagios, openNagiosPair } from './nagiosPair.ts'

const switches = rounds({ short: 3, long: 100 })

test(`${switches} planned switches, one event a second, a mailer that takes 300 ms: 0 missing, 0 doubled`, {
  ...needs(...forNagios),
  timeout: 90_000 + switches * 20_000,
}, async () => {
  const { testbed, events, other, untilRuns } = await openNagiosPair()
  onTestFinished(testbed.close)
  const random = seeded('switches of Nagios')
  events.begin()
  let active = testbed.node('alpha')
  for (let round = 0; round < switches; round++) {
    await sleep(1_500 + random() * 2_000)
    active = other(active)
    expect(await type(active, 'takeover')).toMatchObject({ code: 0 })
    await untilRuns(active)
  }
  const count = await events.finish()
  console.log(`${switches} planned switches: ${JSON.stringify(count)}`)
  expect(count).toMatchObject({ missing: [], doubled: [] })
  expect(count.events).toBeGreaterThanOrEqual(switches)
})
