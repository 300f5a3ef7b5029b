/** Resources that fail while they run: restart on the same node, move to the other node, and what status reports. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { processesOf } from '../hosts/host.ts'
import {
  behave,
  calls,
  forgetCalls,
  group,
  quickPair as haCf,
  logFromNow,
  misbehave,
  patienceMs,
  runs,
  serves,
  startNodes,
  status,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })

const haresources = 'alpha svc::db svc::web svc::extra\n'
const frequentChecks = '[default]\nmonitor_interval = 1s\nmonitor_timeout = 1s\n'

async function startBoth(agentsIni: string): Promise<void> {
  await startNodes(testbed, [alpha, beta], { haCf, haresources, agentsIni })
  forgetCalls(alpha)
}

/** Simulates the crash of a service. */
const crash = (node: TestNode, name: string): void => rmSync(join(node.host.dir, 'svc', `${name}.up`))

describe('a resource that fails', () => {
  test('is restarted on the same node, with the resources that were started after it', async () => {
    await startBoth(frequentChecks)
    const since = logFromNow(alpha)
    crash(alpha, 'web')
    await until('the restart of svc::web and svc::extra', patienceMs, () => calls(alpha).length === 4)
    expect(calls(alpha)).toEqual(['stop extra', 'stop web', 'start web', 'start extra'])
    await untilStatus(alpha, 'all well again', well)
    expect(since()).toContain('svc::web of svc::db has failed: it does not run; restarting it here (1 of 2)')
    expect(calls(beta)).toEqual([])
  })

  test('too often moves its group to the other node, and status and explain show the reason', async () => {
    await startBoth(`${frequentChecks}retries = 1\n`)
    crash(alpha, 'web')
    await until('the restart of svc::web', patienceMs, () => calls(alpha).length === 4)
    crash(alpha, 'web')
    const seen = await untilStatus(beta, 'the group on beta', runs('svc::db', 'beta'))
    expect(group(seen, 'svc::db')).toMatchObject({
      state: 'alone',
      because: 'one of its resources failed too often on alpha',
    })
    expect(calls(alpha).slice(4)).toEqual(['stop extra', 'stop web', 'stop db'])
    expect(['db', 'web', 'extra'].every(name => serves(beta, name))).toBe(true)
    const why = await type(alpha, 'explain', 'svc::db')
    expect(why.out.replace(/\s+/g, ' ')).toContain('svc::web failed 2 times within 60 min')
    expect(await type(alpha, 'clear', 'svc::db')).toMatchObject({ code: 0 })
    await untilStatus(beta, 'alpha able to take over again', well)
  })

  test('without another node, the resources before it keep running, and the rest starts after the command clear', async () => {
    await startBoth(`${frequentChecks}retries = 0\n`)
    expect(await type(beta, 'standby')).toMatchObject({ code: 0 })
    misbehave(alpha, 'web.start-fails')
    crash(alpha, 'web')
    const seen = await untilStatus(alpha, 'the stuck group', one => group(one, 'svc::db').state === 'stuck')
    expect(seen.headline).toBe('DOWN: svc::db is stuck')
    expect(group(seen, 'svc::db')).toMatchObject({
      why: 'svc::web failed: it does not run',
      fix: 'repair the cause, then type on alpha: tandem clear svc::db',
    })
    expect(calls(alpha)).toEqual(['stop extra', 'stop web'])
    expect(serves(alpha, 'db')).toBe(true)
    behave(alpha, 'web.start-fails')
    expect(await type(alpha, 'clear', 'svc::db')).toMatchObject({ code: 0 })
    await untilStatus(alpha, 'the whole group on alpha', runs('svc::db', 'alpha'))
  })

  test('is restarted if two checks of its status hang, and the manager still answers meanwhile', async () => {
    await startBoth(frequentChecks)
    misbehave(alpha, 'web.status-hangs')
    const hangingCheck = () => processesOf(alpha.host).find(({ command }) => command === 'sleep 600')?.pid
    await until('an answer while a check hangs', patienceMs, async () => {
      const pid = hangingCheck()
      return pid !== undefined && (await status(alpha)) !== undefined && hangingCheck() === pid
    })
    await until('the stop of svc::web', patienceMs, () => calls(alpha).includes('stop web'))
    behave(alpha, 'web.status-hangs')
    await untilStatus(alpha, 'all well again', well)
  })
})
