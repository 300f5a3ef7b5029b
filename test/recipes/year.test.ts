/** An ordinary year on containers with the real systemd and the package: generated work, which must cost clients nothing. */
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, onTestFinished, test } from 'vitest'
import { nowMs } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { history, latestRelease, packageOf } from '../released/releases.ts'
import { seed } from '../seed.ts'
import { rounds } from '../size.ts'
import { forRecipes } from './debian.ts'
import { numbers, patienceMs, report, seconds } from './site.ts'
import { generate } from './year/generate.ts'
import { play } from './year/play.ts'
import { openSite } from './year/site.ts'

/** `TANDEM_YEAR=N,N` plays those seeds. */
const seeds = process.env['TANDEM_YEAR']?.split(',').map(Number) ?? numbers(2, 30).map(nth => 30 * (seed - 1) + nth)
const count = rounds({ short: 10, long: 20 })

describe('a year', {
  ...needs(...forRecipes, 'systemd-container', history(latestRelease)),
  timeout: count * patienceMs,
}, () => {
  test.each(seeds)('of seed %i', async its => {
    const { deadtime, hasWitness, actions } = generate(its, count)
    const site = await openSite(hasWitness)
    let isWhole = false
    onTestFinished(async () => {
      if (!isWhole) await site.printLogs()
      await site.close()
    }, patienceMs)
    copyFileSync(packageOf(latestRelease), join(site.containers.share, 'former.deb'))
    await site.begin(deadtime)
    for (const action of actions) {
      const beganMs = nowMs()
      report(`${its}: ${JSON.stringify(action)}`)
      await play(site, action)
      report(`${its}: passed after ${seconds(nowMs() - beganMs)}`)
    }
    isWhole = true
  })
})
