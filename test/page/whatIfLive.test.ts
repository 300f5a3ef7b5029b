/** The view "What if?" on the page of a real pair. forecasts.test.ts compares its answers with real failures. */

import { describe, expect, onTestFinished, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import { ended, pidOf, runs, startDaemon, startNodes, type, untilStatus } from '../integration/nodeTestbed.ts'
import { alpha, testbed, useNodes } from '../integration/useNodes.ts'
import { needs } from '../needs.ts'
import { forPages, useChromium } from './chromium.ts'
import { startServer } from './server.ts'
import { answered, tableDone, textOf } from './whatIf.ts'

// In the short form, forecasts.test.ts is the test with real daemons.
describe('with a real daemon', needs('long form', forPages), () => {
  const open = useChromium()

  useNodes()

  test('"Watch it" plays a fail-over of this cluster, and the question stays while the cluster changes or tandemd is away', async () => {
    const haCf =
      'node alpha beta\nkeepalive 500ms\nwarntime 2\ndeadtime 6\ninitdead 20\nbcast eth0\nauto_failback off\n'
    await startNodes(testbed, testbed.nodes.values(), {
      haCf,
      haresources: 'alpha name=shop 10.77.0.100/24/eth0 svc::web\n',
    })
    const server = await startServer(alpha.runDir)
    onTestFinished(() => server.close())
    const { page, requests, errors } = await open(server.url)
    await page.emulateMedia({ reducedMotion: 'reduce' })

    await page.getByRole('link', { name: 'Watch it' }).click()
    await answered(page, 'What if alpha loses power?')
    expect(await textOf(page, '.answer')).toMatch(/^shop is out for [5-7](\.\d)? s, then runs on beta/)
    expect(await textOf(page, '.outcome [data-reason]')).toBe('alpha died')

    expect((await type(alpha, 'standby')).code).toBe(0)
    await untilStatus(alpha, 'the move', runs('shop', 'beta'))
    const answer = () => textOf(page, '.answer').catch(String)
    await expect.poll(answer, { timeout: 20_000 }).toMatch(/no outage.*stays on beta/is)
    signal(pidOf(alpha, 'tandemd')!, 'SIGUSR2')
    await ended(alpha.daemon!)
    await expect.poll(() => page.reload().then(() => textOf(page, '[role=alert]'))).toMatch(/tandemd does not answer/)
    startDaemon(testbed, alpha)
    await answered(page, 'What if alpha loses power?')
    await page.getByRole('button', { name: 'Start over' }).click()
    await expect.poll(() => textOf(page, '[data-part="node:alpha"]')).toBe('alpha standby')
    await tableDone(page)
    expect(await textOf(page, '.failures tr:has-text("alpha loses power")')).toMatch(/no outage.*stays on beta/)
    expect([requests.filter(url => !url.startsWith(server.url)), errors.filter(text => !text.includes('503'))]).toEqual(
      [[], []],
    )
  })
})
