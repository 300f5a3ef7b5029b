/** The status view with unusual clusters, behind a proxy, in many tabs and on paper. A fake daemon supplies the states. */

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type RequestListener, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { advise } from '../../src/common/advice.ts'
import type { GroupStatus, Status } from '../../src/protocol/status.ts'
import { needs } from '../needs.ts'
import { forPages, looks, screenshot, setLook, type Tab, useChromium } from './chromium.ts'
import { type FakeDaemon, judged, overviewOf, startFakeDaemon, story } from './fakeDaemon.ts'
import { type PageServer, startServer } from './server.ts'
import { expectGoodLooks, textOf, untilTitle } from './statusView.ts'

const well = story('all-well')

/** Five nodes with twelve groups, of which the last has failed. */
function fiveNodes(): Status {
  const names = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
  const groups = 'web db mail files monitor ldap dns cache queue wiki git backup'
    .split(' ')
    .map((name, at): GroupStatus => {
      const [on = '', next = '', ...others] = [0, 1, 2].map(step => names[(at + step) % names.length]!)
      const places = { home: on, owner: on, on: [on], couldStartOn: [next, ...others] }
      const ifDies = `if ${on} dies now: ${name} starts on ${next} about 10 s later`
      return {
        ...well.groups[0]!,
        ...places,
        name,
        line: [`10.0.0.${20 + at}/24/eth0`, `${name}d`],
        resources: [],
        ifDies,
      }
    })
  const advice = advise({ text: 'repair the cause, then type on beta', command: 'tandem clear backup', on: 'beta' })
  const failed = { state: 'failed', on: [], failedOn: ['beta'], ifDies: 'backup runs nowhere', ...advice } as const
  return {
    ...well,
    nodes: names.map((name, at) => ({ ...well.nodes[Math.min(at, 1)]!, name })),
    groups: groups.with(-1, { ...groups.at(-1)!, ...failed }),
  }
}

/** An hour of heartbeats with a few longer gaps. */
const gapsOf = ({ nodes }: Status) => ({
  stepS: 60,
  links: nodes.flatMap(({ name, links }) =>
    links.map((link, row) => ({
      node: name,
      link: link.name,
      gapsS: Array.from({ length: 60 }, (_, at) => ((at + row * 5) % 23 === 7 ? 4 : 2)),
    })),
  ),
})

describe('the status view', needs(forPages), () => {
  const open = useChromium()
  let daemon: FakeDaemon
  let server: PageServer
  let tab: Tab
  beforeAll(async () => {
    daemon = await startFakeDaemon(250)
    server = await startServer(daemon.runDir)
    tab = await open(server.url)
  })
  afterAll(async () => {
    await server?.close()
    daemon?.close()
  })

  async function show(status: Status, title: string): Promise<void> {
    daemon.overview = overviewOf(judged(status), { gaps: gapsOf(status) })
    await untilTitle(tab.page, title)
    await expect.poll(() => textOf(tab.page, '.board thead b')).toBe(status.nodes.map(({ name }) => name).join('\n'))
  }

  async function listen(answer: RequestListener): Promise<string> {
    const other = createServer(answer).listen(0, '127.0.0.1')
    onTestFinished(() => void other.close().closeAllConnections())
    await once(other, 'listening')
    return `http://127.0.0.1:${(other.address() as AddressInfo).port}`
  }

  test('five nodes: the failed group comes first, and a phone shows one node at a time', async () => {
    const { page } = tab
    await show(fiveNodes(), 'backup is down')
    expect(await textOf(page, '.board tbody b')).toMatch(/^backup\nweb\n/)
    await expectGoodLooks(page, 'five-nodes')
    await setLook(page, looks[2]!)
    await page.getByRole('button', { name: 'gamma', exact: true }).press('Enter')
    await expect.poll(() => textOf(page, '.board thead b:visible')).toBe('gamma')
    await setLook(page, looks[0]!)
  })

  test('long names wrap', async () => {
    await show(story('long-names'), 'All well')
    await expectGoodLooks(tab.page, 'long-names')
  })

  test('names and texts are never read as HTML, and commands quote them', async () => {
    const evil = "<img/src=x/onerror=alert(1)>'$(reboot)"
    await show(JSON.parse(JSON.stringify(well).replaceAll('beta', evil).replaceAll('shop', '</title><i>')), 'All well')
    expect(await tab.page.locator('img, i').count()).toBe(0)
    expect(await textOf(tab.page, '.next-steps code')).toContain(`--to '<img/src=x/onerror=alert(1)>'\\''$(reboot)'`)
    expect(await tab.page.title()).toBe('All well – </title><i>')
  })

  test('sick nodes; what a check has printed is never read as HTML', async () => {
    const text = 'beta is sick: healthy::proxy: exit code 1, it said: <img/src=x/onerror=alert(1)>'
    const sickOn = (...names: string[]): Status => ({
      ...well,
      problems: [
        {
          level: 'error',
          code: 'SICK',
          about: 'beta',
          summary: 'beta is sick',
          text,
          fix: 'repair the service on beta',
        },
      ],
      lease: { seconds: 1, kind: 'exact', exactMs: 850 },
      nodes: well.nodes.map(node => (names.includes(node.name) ? { ...node, sickFor: ['lb'] } : node)),
      groups: [
        {
          ...well.groups[0]!,
          name: 'lb',
          state: 'alone',
          line: ['10.0.0.9/24/eth0', 'healthy::proxy'],
          resources: [],
          dataNone: 'counts',
          sickOn: names,
          healthyOn: names.includes('alpha') ? [] : ['alpha'],
          ifDies: 'if alpha dies now: lb would start on beta, but might NOT work (beta is sick)',
        },
      ],
    })
    await show(sickOn('beta'), 'No sure take-over')
    expect(await textOf(tab.page, '.board')).toMatch(/lb data=none.*healthy::proxy\s+passes\s+fails.*exact, 850 ms/s)
    expect(await textOf(tab.page, '.band code')).toBe('<img/src=x/onerror=alert(1)>')
    await show(sickOn('alpha', 'beta'), 'lb runs on a sick node')
    await expectGoodLooks(tab.page, 'all-sick')
  })

  test('a failed stop and DRBD; on paper the page is light and has no buttons', async () => {
    const peers = [{ name: 'peer', connection: 'Connected', role: 'Secondary', disk: 'Inconsistent' }]
    const copy = {
      group: 'db',
      resource: 'r0',
      role: 'Primary',
      disk: 'UpToDate',
      splitBrain: false,
      resync: { percent: 33 },
      peers,
    }
    const status = story('stop-failed')
    const warning = {
      level: 'warning',
      code: 'DRBD',
      text: 'r0 is Inconsistent on beta',
      ...advise({ text: 'type', command: 'drbdadm status r0' }),
    } as const
    await show({ ...status, drbd: [copy], problems: [...status.problems, warning] }, 'db is down')
    expect(await textOf(tab.page, '.checks')).toMatch(/DRBD r0\s+Primary, UpToDate\s+Secondary, Inconsistent, 33 %/)
    await expectGoodLooks(tab.page, 'stop-failed')
    await tab.page.emulateMedia({ media: 'print', colorScheme: 'dark' })
    expect(await tab.page.locator('button:visible').count()).toBe(0)
    expect(await tab.page.evaluate(() => getComputedStyle(document.documentElement).backgroundColor)).toBe(
      'rgb(255, 255, 255)',
    )
    await screenshot(tab.page, 'status-print')
    await tab.page.emulateMedia({ media: 'screen', colorScheme: 'light' })
  })

  test.each([
    ['two-holders', '10.0.0.9/24/eth0 runs twice'],
    ['crowded', '2 groups are down'],
    ['no-groups', 'All well'],
  ])('%s', needs('long form'), async (name, title) => {
    await show(story(name), title)
    await expectGoodLooks(tab.page, name)
  })

  test('behind a proxy, below a path', async () => {
    await show(well, 'All well')
    const proxy = await listen((asked, answer) => {
      if (!asked.url!.startsWith('/cluster/shop/')) return void answer.writeHead(404).end()
      const options = { port: server.port, host: '127.0.0.1', path: asked.url!.slice('/cluster/shop'.length) }
      request(options, got =>
        got.on('error', () => undefined).pipe(answer.writeHead(got.statusCode!, got.headers)),
      ).end()
    })
    const { page, errors } = await open(`${proxy}/cluster/shop/`)
    await untilTitle(page, 'All well')
    expect(errors).toEqual([])
    await page.context().close()
  })

  test('on a site that has only the file, it is the playground', async () => {
    const site = await listen(({ url }, answer) =>
      url === '/'
        ? answer.setHeader('Content-Type', 'text/html').end(readFileSync('dist/page.html'))
        : answer.writeHead(404).end(),
    )
    const { page } = await open(site)
    await page.locator('main:not(.status) h1').waitFor()
    await page.context().close()
  })

  test(
    'more than six tabs of one browser stay up to date, also when the newest one is closed',
    needs('long form'),
    async () => {
      // Without the relay between tabs, the first six would use all connections, and the seventh would never load.
      await tab.page.context().close()
      const { page } = await open(server.url)
      const pages = [page]
      while (pages.length < 8) {
        const [next] = await Promise.all([
          page.waitForEvent('popup'),
          page.evaluate(() => void window.open(location.href)),
        ])
        await untilTitle(next, 'All well')
        pages.push(next)
      }
      await pages.pop()!.close()
      daemon.overview = overviewOf(story('two-holders'))
      for (const one of pages) await untilTitle(one, '10.0.0.9/24/eth0 runs twice')
      await page.context().close()
    },
  )
})
