/** Real daemons with files that an earlier release has run. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { needs } from '../needs.ts'
import { oddities, writeConfiguration } from '../released/configurations.ts'
import { pair } from '../released/pair.ts'
import { readerOf } from '../released/readers.ts'
import { history, releases, withRelease } from '../released/releases.ts'
import { limitMs, order } from '../released/scenario.ts'
import { isLong, rounds } from '../size.ts'
import {
  calls,
  clean,
  configure,
  hasAddress,
  log,
  restartBeat,
  restartManager,
  runs,
  startDaemon,
  status,
  type TestNode,
  type,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

describe('files of a release', needs(history('d90248b0')), () => {
  useNodes({ eachTest: 'new hosts' })

  test('two groups with one device survive an upgrade, and then move together', async () => {
    const [a, b] = ['a', 'b'].map(name => `Filesystem::/dev/sdzz1::/srv/${name}::btrfs::subvol=${name}`)
    const haresources = `${pair.haresources}alpha name=a ${a}\nalpha name=b ${b}\n`
    for (const node of [alpha, beta]) {
      configure(node, { ...pair, haresources })
      const script = '#!/bin/sh\nexec "$HA_DIR/resource.d/svc" "$(basename "$2")" "$5"\n'
      writeFileSync(join(node.configDir, 'resource.d/Filesystem'), script, { mode: 0o755 })
      startDaemon(withRelease(testbed, 'd90248b0'), node)
    }
    const on = (node: TestNode) => (now: Status) =>
      runs('web', 'alpha')(now) && ['a', 'b'].every(name => runs(name, node.name)(now))
    for (const node of [alpha, beta]) await untilStatus(node, 'the start', on(alpha), limitMs)
    for (const node of [beta, alpha]) {
      await restartManager(testbed, node)
      const { problems } = await untilStatus(node, 'the upgrade', on(alpha), limitMs)
      expect(problems.filter(({ text }) => /two groups mount|differ/.test(text))).toMatchObject([{ level: 'warning' }])
      await restartBeat(node)
    }
    expect([calls(alpha).sort(), calls(beta)]).toEqual([['start a', 'start b', 'start web'], []])
    expect(await hasAddress(alpha, '10.77.0.100')).toBe(true)

    // An order is refused until the new tandem-beat of alpha has learned that beta hears it.
    const hearsNewBeat = ({ nodes }: Status) =>
      nodes.some(({ name, generation = 0 }) => name === 'alpha' && generation > 1)
    await untilStatus(beta, 'the new tandem-beat of alpha', hearsNewBeat, limitMs)
    const plan = () => type(alpha, 'move', 'a', '--to', 'beta', '--dry-run')
    await until('that beta hears alpha', limitMs, async () => !/does not hear/.test(JSON.stringify(await plan())))
    const refused = await type(alpha, 'move', 'b', '--to', 'beta')
    expect([refused.code, (refused.out + refused.err).replace(/\s+/g, ' ')]).toEqual([
      4,
      expect.stringContaining('tandem move a --to beta'),
    ])
    order(testbed, alpha, 'move a --to beta')
    for (const node of [alpha, beta]) await untilStatus(node, 'the move', on(beta), limitMs)
  })

  // The short form takes every seventh, and the long one has each oddity twice.
  const count = rounds({ short: 8, long: 2 * Object.keys(oddities).length })
  const stride = isLong ? 1 : 7

  test(`the daemon starts and answers with ${count} generated configurations`, {
    timeout: 60_000 + count * 30_000,
  }, async () => {
    const readers = await Promise.all(releases.slice(1).map(readerOf))
    for (let nth = 1, started = 0; started < count; nth += stride) {
      const title = `${nth} (${writeConfiguration(alpha.configDir, nth, true).join('; ')})`
      if (!readers.some(read => read(alpha.configDir, 'alpha').settings)) continue
      started++
      const daemon = startDaemon(testbed, alpha)
      await until(title, limitMs, async () => daemon.exitCode !== null || (await status(alpha)) !== undefined)
      expect(daemon.exitCode, `${title}: ${log(alpha).slice(-2_000)}`).toBeNull()
      await untilStatus(alpha, title, ({ groups }) => groups.length > 0)
      await clean({ ...testbed, nodes: new Map([['alpha', alpha]]) })
    }
  })
})
