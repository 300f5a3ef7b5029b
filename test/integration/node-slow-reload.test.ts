/** A reload looks at all resources anew. The addresses must outlast that, also on a node whose partner is off. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  leased,
  logFromNow,
  misbehave,
  powerLoss,
  runs,
  shutDown,
  startNodes,
  type,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

test.for(['lost its power', 'was shut down'])(
  'a reload with slow scripts keeps the address after beta %s',
  async how => {
    await startNodes(testbed, [alpha, beta], {
      haCf: `${leased}bcast eth0\nping ${await testbed.gateway()}\nauto_failback off\nnode alpha beta\n`,
      haresources: 'alpha name=web 10.0.0.100/24/eth0 svc::a\n',
    })
    await (how === 'lost its power' ? powerLoss(testbed, beta) : shutDown(beta, alpha))
    await untilStatus(alpha, 'the death', now => now.nodes.some(({ state }) => state === 'dead'))
    const script = join(alpha.configDir, 'resource.d', 'svc')
    writeFileSync(script, readFileSync(script, 'utf8').replace('sleep 3', 'sleep 6'))
    misbehave(alpha, 'a.status-slow')
    const logged = logFromNow(alpha)
    expect((await type(alpha, 'reload')).code).toBe(0)
    await untilStatus(alpha, 'the end of the look', runs('web', 'alpha'), 60_000)
    await expect.poll(logged, { timeout: 60_000 }).toContain('of web status: done')
    expect(logged()).not.toMatch(/stopped answering|removed 10.0.0.100|Running 10.0.0.100\S* st(art|op)/)
  },
)
