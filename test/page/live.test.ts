/** The status view in Chromium, while a real pair goes through its states. Each test begins where the one before it has ended. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import {
  killAll,
  misbehave,
  patienceMs,
  powerLoss,
  startDaemon,
  startNodes,
  type,
  until,
  untilStatus,
  well,
} from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'
import { needs } from '../needs.ts'
import { isLong, rounds } from '../size.ts'
import { forPages, type Tab, useChromium } from './chromium.ts'
import { schemaErrors } from './schema.ts'
import { get, type PageServer, startServer } from './server.ts'
import { expectGoodLooks, spread, textOf, untilTitle } from './statusView.ts'

const keepaliveMs = 1_000
/** The shorter one saves time, and adds a warning to the page. */
const deadtimeS = isLong ? 7 : 4

describe('the page of beta', needs(forPages), () => {
  const open = useChromium()
  let server: PageServer
  let tab: Tab
  const setPlug = (name: string, state: string): void => writeFileSync(join(testbed.dir, `${name}.plug`), state)

  useNodes()
  beforeAll(async () => {
    // A power switch that reports "off" only when the test says so.
    const fence = `#!/bin/sh
      while read -r line; do export "$line"; done; cd ${testbed.dir}
      [ "$action" = off ] && { while [ "$(cat $plug.plug)" = on ]; do sleep 0.1; done; exit 0; }
      [ "$(cat $plug.plug)" = on ] || exit 2\n`
    writeFileSync(join(testbed.dir, 'fence_lab'), fence, { mode: 0o755 })
    for (const name of testbed.nodes.keys()) setPlug(name, 'on')
    const haCf = `cluster shop\nnode alpha beta\nkeepalive ${keepaliveMs}ms\nwarntime 2500ms\ndeadtime ${deadtimeS}\ninitdead 20
      ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nbcast eth1\nauto_failback off\nping ${await testbed.gateway()}
      fence alpha ${testbed.dir}/fence_lab plug=alpha\nfence beta ${testbed.dir}/fence_lab plug=beta\n`
    const haresources = 'alpha name=web svc::cache svc::web 10.77.0.100/24/eth0\n'
    await startNodes(testbed, [alpha, beta], { haCf, haresources }, () => true)
    await untilStatus(beta, 'all well', well, 30_000)
    server = await startServer(beta.runDir)
    tab = await open(server.url)
  })
  afterAll(() => server?.close())

  /** Times change between two readings, and the page leaves out punctuation that its columns replace. */
  const words = (text: string): string =>
    text
      .toLowerCase()
      .replace(/watch it|\bnote\b/g, '')
      .replace(/[\d.]+ (s|min)\b/g, 'TIME')
      .replace(/[\s:,()]+/g, ' ')
      .trim()

  /** The page has this title, and begins with the lines of `tandem status`. The status fits the schema, and the audit finds nothing. */
  async function expectState(name: string, title: string): Promise<void> {
    const { page } = tab
    await untilTitle(page, title)
    await expect
      .poll(
        async () => {
          const [headline = '', answers = ''] = (await type(beta, 'status', '-v')).out.split('\n\n')
          const band = words(await textOf(page, '.band'))
          const isSame = band.includes(words(headline.split('\n')[0]!.replace('cluster shop', '')))
          const shown = words(await textOf(page, '.answers'))
          return (isSame && shown === words(answers)) || { headline, band, answers, shown }
        },
        { timeout: patienceMs },
      )
      .toBe(true)
    expect(await page.title()).toBe(`${title} – shop`)
    expect(schemaErrors(JSON.parse((await get(server, '/status.json')).text))).toEqual([])
    await expectGoodLooks(page, name)
  }

  test('all well', async () => {
    await expectState('well', 'All well')
    expect(await textOf(tab.page, '.board')).toMatch(
      /runs here\s+next, after 3\d s.*bcast eth1.*ping 10.78.0.254\s+reached/s,
    )
    expect(await tab.page.getByRole('link', { name: 'Watch it' }).getAttribute('href')).toBe('#what-if/off-alpha')
  })

  test('/status.json is what "tandem status --json" prints', async () => {
    const timeless = (text: string): string => text.replace(/("(\w+(S|Ms)|time|received)": ).*/g, '$1')
    // The page may be a second behind, and the status still changes after a start: it gains the locked memory.
    await vi.waitFor(async () => {
      const [served, printed] = await Promise.all([get(server, '/status.json'), type(beta, 'status', '--json')])
      expect(timeless(served.text)).toBe(timeless(printed.out))
    }, patienceMs)
  })

  /** Opens the address in a new profile, with an empty cache. Returns when its largest text was painted, inside `selector`. */
  async function paintMs(url: string, selector: string): Promise<number> {
    const { page } = await open(url)
    const ms = await page.evaluate(
      inside =>
        new Promise<number>(resolve => {
          const take: PerformanceObserverCallback = found => {
            const last = found.getEntries().at(-1) as LargestContentfulPaint
            if (last.element?.closest(inside)) resolve(last.startTime)
          }
          new PerformanceObserver(take).observe({ type: 'largest-contentful-paint', buffered: true })
        }),
      selector,
    )
    await page.context().close()
    return ms
  }

  test('the state needs two requests: the page, and its stream of events', async () => {
    const { page, requests } = await open(server.url)
    await untilTitle(page, 'All well')
    expect(requests).toEqual([server.url, `${server.url}events`])
    await page.context().close()
    if (!isLong) return

    // The figures of test/RESULTS.md.
    const paints: number[] = []
    const plain: number[] = []
    for (let round = rounds({ short: 0, long: 21 }); round > 0; round--) {
      paints.push(await paintMs(server.url, 'main'))
      plain.push(await paintMs(`${server.url}not-found`, 'body'))
    }
    console.log(`first paint with the state: ${spread(paints)}; one line of plain text: ${spread(plain)}`)
  })

  test('an order on the other node reaches the page without a request; only the change is announced', async () => {
    const { page } = tab
    await page.evaluate(() => {
      const said: string[] = []
      const region = document.querySelector('[role=status]')!
      const all = { characterData: true, childList: true, subtree: true }
      new MutationObserver(() => said.push(region.textContent)).observe(region, all)
      Object.assign(window, { said })
    })
    const requestsBefore = tab.requests.length
    const delays: number[] = []
    const titles: string[] = []
    for (let round = rounds({ short: 2, long: 15 }); round > 0; round--)
      for (const [title, ...order] of [
        ['Fail-over is disarmed', 'disarm', '--for', '1h', '--reason', 'switch'],
        ['All well', 'arm'],
      ]) {
        const beganMs = Date.now()
        const [drawnMs, { code, err }] = await Promise.all([untilTitle(page, title!), type(alpha, ...order)])
        expect({ code, err }).toEqual({ code: 0, err: '' })
        delays.push(drawnMs - beganMs)
        titles.push(title!)
      }
    console.log(`from an order on alpha to the page of beta: ${spread(delays)}; keepalive ${keepaliveMs} ms`)
    expect(tab.requests.slice(requestsBefore)).toEqual([])
    expect(await page.locator('[aria-live], [role=status], [role=alert]').count()).toBe(1)
    expect(await page.evaluate('said')).toEqual(titles)
  })

  test('the keyboard reaches each link and button, and the focus survives updates', async () => {
    const { page } = tab
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    const focused = () =>
      page.evaluate(() => {
        const element = document.activeElement!
        return `${getComputedStyle(element).outlineStyle} ${element.ariaLabel ?? element.textContent}`
      })
    const reached: string[] = []
    for (let left = await page.locator('a, button').count(); left > 0; left--) {
      await page.keyboard.press('Tab')
      reached.push(await focused())
    }
    expect(reached.slice(0, 4)).toEqual(
      ['Status', 'What if?', 'Watch it: alpha dies', 'Copy: tandem move web --to beta'].map(name => `solid ${name}`),
    )
    const clock = await textOf(page, 'header time')
    await until('an update', patienceMs, async () => (await textOf(page, 'header time')) !== clock)
    await page.keyboard.press('Enter')
    await expect.poll(focused).toBe('solid Copied: tandem explain web')
    expect(await page.evaluate(() => navigator.clipboard.readText())).toBe('tandem explain web')
  })

  test('maintenance', async () => {
    await type(beta, 'maintenance', 'on', 'web', '--for', '1h', '--reason', 'restoring the <b>database</b>')
    await expectState('maintenance', 'Maintenance')
    expect(await textOf(tab.page, '.band')).toMatch(/restoring the <b>database<\/b>.*tandem maintenance off/s)
    await type(beta, 'maintenance', 'off')
    await untilTitle(tab.page, 'All well')
  })

  test('alpha loses its power: beta takes over, and then has no node to take over', async () => {
    await powerLoss(testbed, alpha)
    await expectState('taking-over', 'Taking over')
    expect(await textOf(tab.page, '.band')).toMatch(/beta switches it off.*detect.*fence.*so far/s)
    setPlug('alpha', 'off')
    await expectState('no-takeover', 'No node to take over')
    expect(await textOf(tab.page, '.answers')).toMatch(/web runs on\s+beta.*alpha died; web ran again after \d+\.\d s/s)
    expect(await textOf(tab.page, '.last-move')).toMatch(/web from alpha to beta.*detect.*fence.*start.*total/s)
    expect(await textOf(tab.page, '.link')).toMatch(/dead.*dead/s)
  })

  test('a start fails: the page has the last words of the script, and the command that helps', async () => {
    await type(beta, 'stop', 'web', '--reason', 'test')
    misbehave(beta, 'web.start-fails')
    await type(beta, 'start', 'web')
    await expectState('down', 'web is down')
    expect(await textOf(tab.page, '.band')).toMatch(/no luck with web.*tandem clear web/s)
  })

  test('tandemd ends, and starts again: the page says so, and still knows the last fail-over', async () => {
    const failover = await textOf(tab.page, '.answers > :last-child')
    await killAll(beta)
    await untilTitle(tab.page, 'Tandem does not run')
    expect(await textOf(tab.page, '.old .answers')).toContain('Last fail-over')
    await expectGoodLooks(tab.page, 'not-running')
    startDaemon(testbed, beta)
    await tab.page.locator('.old').waitFor({ state: 'detached' })
    await expect.poll(() => textOf(tab.page, '.answers > :last-child')).toBe(failover)
  })

  test('the page has asked no other host, and has had no error', () => {
    const foreign = tab.requests.filter(url => !url.startsWith(server.url))
    console.log(`requests: ${tab.requests.length}, of these to other hosts: ${foreign.length}`)
    expect([foreign, tab.errors]).toEqual([[], []])
  })

  test('the server ends: the page is cut off, and comes back by itself', async () => {
    await server.close()
    await untilTitle(tab.page, 'This page is cut off')
    await expectGoodLooks(tab.page, 'cut-off')
    server = await startServer(beta.runDir, [], server.port)
    await tab.page.locator('.old').waitFor({ state: 'detached' })
  })
})
