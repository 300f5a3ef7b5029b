/** `tandem timing` with real daemons: a real pause of the other node appears as a gap, and survives a restart of tandemd. */
import { expect, test } from 'vitest'
import {
  configure,
  patienceMs,
  pidOf,
  restartManager,
  sleep,
  startDaemon,
  type,
  until,
  untilStatus,
  well,
} from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'

useNodes()

test('a pause of more than half of deadtime makes the times too short', async () => {
  const haCf = 'keepalive 100ms\nwarntime 4\ndeadtime 5\ninitdead 10\nbcast eth0\nauto_failback off\nnode alpha beta\n'
  for (const node of [alpha, beta]) configure(node, { haCf, haresources: 'alpha svc::web\n' })
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  await untilStatus(alpha, 'the start', well, 30_000)
  const report = async () => JSON.parse((await type(alpha, 'timing', '--json')).out)
  expect((await report()).verdict).not.toBe('safe')

  const beat = pidOf(beta, 'beat')!
  process.kill(beat, 'SIGSTOP')
  await sleep(2_700)
  process.kill(beat, 'SIGCONT')
  await until('the gap', patienceMs, async () => (await report()).peers[0].longest?.gapS >= 2.7)

  await restartManager(testbed, alpha)
  await untilStatus(alpha, 'the restart', well, patienceMs)
  expect(await type(alpha, 'timing')).toMatchObject({ code: 6, out: expect.stringContaining('TOO SHORT') })
  expect((await report()).needs[0].deadtimeS).toBeGreaterThanOrEqual(5.4)
})
