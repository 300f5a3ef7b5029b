/** Real daemons with files that an earlier release has run. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { needs } from '../needs.ts'
import { oddities, writeConfiguration } from '../released/configurations.ts'
import { readerOf } from '../released/readers.ts'
import { history, latestRelease, withRelease } from '../released/releases.ts'
import { limitMs } from '../released/scenario.ts'
import { isLong, rounds } from '../size.ts'
import { clean, killAll, log, startDaemon, status, until, untilStatus } from './nodeTestbed.ts'
import { alpha, testbed, useNodes } from './useNodes.ts'

describe('files of a release', needs(history(latestRelease)), () => {
  useNodes({ eachTest: 'new hosts' })

  // The short form takes every seventh, and the long one has each oddity twice.
  const count = rounds({ short: 8, long: 2 * Object.keys(oddities).length })
  const stride = isLong ? 1 : 7

  test(`the daemon starts and answers with ${count} generated configurations`, {
    timeout: 60_000 + count * 30_000,
  }, async () => {
    const read = await readerOf(latestRelease)
    for (let nth = 1, started = 0; started < count; nth += stride) {
      const title = `${nth} (${writeConfiguration(alpha.configDir, nth, true).join('; ')})`
      if (!read(alpha.configDir, 'alpha').settings) continue
      started++
      // A node that has never run refuses a doubtful line.
      startDaemon(withRelease(testbed, latestRelease), alpha)
      await untilStatus(alpha, title, () => existsSync(join(alpha.stateDir, 'files', 'ha.cf')), limitMs)
      await killAll(alpha, { withRenewer: true })
      const daemon = startDaemon(testbed, alpha)
      await until(title, limitMs, async () => daemon.exitCode !== null || (await status(alpha)) !== undefined)
      expect(daemon.exitCode, `${title}: ${log(alpha).slice(-2_000)}`).toBeNull()
      await untilStatus(alpha, title, ({ groups }) => groups.length > 0)
      await clean({ ...testbed, nodes: new Map([['alpha', alpha]]) })
    }
  })
})
