/** A program of an account in a `respawn root` line, on a real daemon. accounts.test.ts has the other ways to root. */
import { chownSync, existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { configure, killAll, quickPair, runs, startDaemon, type, untilStatus, well } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes()

test('a node that has run starts and serves; the status has an error until its cure is typed, and a reload is refused', async () => {
  const program = join(alpha.host.dir, 'helper')
  writeFileSync(program, `#!/bin/sh\ntouch ${program}.ran\nexec sleep 600\n`, { mode: 0o755 })
  for (const node of [alpha, beta]) {
    configure(node, {
      haCf: quickPair + (node === alpha ? `respawn root ${program}\n` : ''),
      haresources: 'alpha svc::web\n',
    })
    startDaemon(testbed, node)
  }
  // A node that has never run refuses such a line.
  await untilStatus(alpha, 'all well', well)
  for (const node of [alpha, beta]) await killAll(node, { withRenewer: true })
  rmSync(`${program}.ran`)
  chownSync(program, 1, 1)
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  const status = await untilStatus(alpha, 'the group runs', runs('svc::web', 'alpha'))
  expect(existsSync(`${program}.ran`)).toBe(true)
  expect(status.problems.filter(({ code }) => code === 'HA011')).toMatchObject([
    {
      level: 'error',
      text: expect.stringContaining(program),
      fix: expect.stringContaining(`chown root:root ${program}`),
    },
  ])
  const { code, out, err } = await type(alpha, 'reload')
  expect([code === 0, `${out}${err}`]).toEqual([false, expect.stringContaining('HA011')])
  chownSync(program, 0, 0)
  await untilStatus(alpha, 'all well', well)
})
