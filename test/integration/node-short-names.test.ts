/** A short name from agents.ini changes what people read, and nothing else. */
import { expect, test } from 'vitest'
import {
  calls,
  configure,
  group,
  logFromNow,
  misbehave,
  runs,
  startDaemon,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes()

const limitMs = 60_000

test('a name on one node restarts nothing, and shows in its status and its log', async () => {
  const line = ['10.77.0.100/24/eth0', 'svc::web', 'svc::db']
  const haCf = 'keepalive 200ms\nwarntime 3s\ndeadtime 6s\ninitdead 60s\nbcast eth0\nnode alpha beta\n'
  for (const node of [alpha, beta]) configure(node, { haCf, haresources: `alpha name=shop ${line.join(' ')}\n` })
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  await untilStatus(alpha, 'all well', well, limitMs)

  configure(alpha, { agentsIni: '[IPaddr2]\nname = vip\n[svc::db]\nname = orders\n' })
  expect((await type(alpha, 'reload')).code).toBe(0)
  const seen = await untilStatus(alpha, 'all well', now => well(now) && runs('shop', 'alpha')(now), limitMs)
  expect(group(seen, 'shop')).toMatchObject({
    line,
    shortLine: ['vip', 'svc::web', 'orders'],
    resources: line.map(name => ({ name })),
  })
  expect((await type(alpha, 'status', '-v')).out).toMatch(/vip.*, svc::web, orders/)
  expect(calls(alpha)).toEqual(['start web', 'start db'])

  const logged = logFromNow(alpha)
  misbehave(alpha, 'db.stop-fails')
  await type(alpha, 'stop', 'shop')
  await untilStatus(alpha, 'the failed stop', now => group(now, 'shop').state === 'blocked', limitMs)
  await until('the line in the log', limitMs, () => /orders.*no luck with db/.test(logged()))
  const { out } = await type(alpha, 'status', '-v')
  expect(out).toContain('orders')
  expect(out + logged()).not.toContain('svc::db')
}, 180_000)
