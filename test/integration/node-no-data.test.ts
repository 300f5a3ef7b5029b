/** `data=none` on real daemons: what a node starts when it boots alone. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  configure,
  group,
  impatient,
  patienceMs,
  powerLoss,
  powerOn,
  quickPair,
  runs,
  serves,
  startDaemon,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes()

test('a node that boots alone starts the groups for which both nodes had the word', async () => {
  // A node that boots alone needs the address of its peer, to find out that the host is off.
  const haCf = `${quickPair}ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nping ${await testbed.gateway()}\n`
  const lines = (db: string): string => `alpha name=web data=none svc::web\nalpha name=db ${db} svc::db\n`
  // Both have the word for web. Only alpha has it for db.
  configure(alpha, { haCf, haresources: lines('data=none') })
  configure(beta, { haCf, haresources: lines('') })
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  for (const node of [alpha, beta])
    await untilStatus(node, 'both groups on alpha', seen => runs('web', 'alpha')(seen) && runs('db', 'alpha')(seen))
  await until(
    'the agreement on disk',
    patienceMs,
    () => String(JSON.parse(readFileSync(join(alpha.stateDir, 'state.json'), 'utf8')).noData) === 'web',
  )
  // alpha goes first, so that it cannot claim to have run last.
  for (const node of [alpha, beta]) await powerLoss(testbed, node)

  await powerOn(alpha)
  await testbed.heal('alpha')
  configure(alpha, { haCf: impatient(haCf) })
  startDaemon(testbed, alpha)
  const alone = await untilStatus(alpha, 'web on alpha', runs('web', 'alpha'))
  expect(group(alone, 'db').why).toContain('"data=none" does not count until beta has been heard with that word too')
  expect([serves(alpha, 'web'), serves(alpha, 'db')]).toEqual([true, false])
})
