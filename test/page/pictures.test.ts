/** The pictures of the README and the documentation show the present page and terminal. `npm run suite -- pictures` makes them again. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { configure, powerLoss, runs, startDaemon, switchOn, untilStatus, well } from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'
import { chosen, needs } from '../needs.ts'
import { forPages, pageFile, setLook, useChromium } from './chromium.ts'
import { expectPagePicture, expectTerminalPicture, redraws, timeless } from './picture.ts'
import { type PageServer, startServer } from './server.ts'
import { untilTitle } from './statusView.ts'
import { answered, seek, visit } from './whatIf.ts'

const large = { theme: 'light', width: 1200 } as const
const phone = { theme: 'dark', width: 390 } as const

test('the documentation shows each picture, and each has its record', needs(chosen(!redraws)), () => {
  const pictures = readdirSync('docs/pictures').sort()
  expect(readdirSync('test/page/pictures').sort()).toEqual(pictures.map(name => `${name}.txt`).sort())
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.md'))
  const text = ['README.md', ...pages.map(name => `docs/${name}`)].map(path => readFileSync(path, 'utf8')).join('')
  expect(pictures.filter(name => !text.includes(`pictures/${name})`))).toEqual([])
})

describe('in Chromium', needs(forPages), () => {
  const open = useChromium()

  test('the playground', async () => {
    const { page } = await open(`${pageFile}#what-if/lesson/crash`, large)
    const pauseAt = async (ms: number): Promise<void> => {
      await seek(page, ms)
      await page.getByRole('slider').blur()
    }
    await answered(page)
    await pauseAt(7700)
    await expectPagePicture(page, { file: 'what-if.png', view: 'whatIf', until: '.outcome' })
    await setLook(page, phone)
    await visit(page, '#what-if/lesson/ping-node')
    await pauseAt(7700)
    await expectPagePicture(page, { file: 'what-if-phone.png', view: 'whatIf', until: '.player' })
    await page.close()
  })

  describe('the pair of the README', () => {
    useNodes()

    test('all is well', async () => {
      const times = 'keepalive 100ms\nwarntime 500ms\ndeadtime 1\ninitdead 30'
      const haCf = `node alpha beta\n${times}\nbcast eth0\nauto_failback off\nping ${await testbed.gateway()}\n`
      for (const node of testbed.nodes.values()) {
        configure(node, { haCf, haresources: 'alpha name=main 10.77.0.100/24/eth0 healthy::main\n' })
        writeFileSync(join(node.configDir, 'agents.ini'), '[healthy::main]\ncheck = command /bin/true\n')
        startDaemon(testbed, node)
      }
      await untilStatus(beta, 'all well', well, 30_000)
      const server = await startServer(beta.runDir)
      onTestFinished(() => server.close())
      const { page } = await open(server.url, large)
      await untilTitle(page, 'All well')
      await expectPagePicture(page, { file: 'first.png', view: 'status', until: '.answers', normalise: timeless })
      await page.close()
    })
  })

  describe('a real pair', () => {
    let server: PageServer
    let page: Page
    useNodes()
    beforeAll(async () => {
      const times = 'keepalive 1\nwarntime 3\ndeadtime 10\ninitdead 60'
      const links = 'ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nbcast eth1'
      const haCf = `cluster shop\nnode alpha beta\n${times}\n${links}\nauto_failback off\nping ${await testbed.gateway()}\n`
      for (const node of testbed.nodes.values()) {
        configure(node, { haCf, haresources: 'alpha name=web 10.77.0.100/24/eth0 redis nginx\n' })
        // The scripts of the testbed, under names that a reader knows.
        for (const [name, service] of Object.entries({ redis: 'db', nginx: 'web' }))
          writeFileSync(join(node.configDir, 'resource.d', name), `#!/bin/sh\nexec "\${0%/*}/svc" ${service} "$1"\n`, {
            mode: 0o755,
          })
        startDaemon(testbed, node)
      }
      await untilStatus(beta, 'all well', well, 30_000)
      server = await startServer(beta.runDir)
      page = (await open(server.url, large)).page
    })
    afterAll(() => server?.close())

    test('all is well', async () => {
      await untilTitle(page, 'All well')
      await expectPagePicture(page, { file: 'status.png', view: 'status', until: '.board', normalise: timeless })
      const options = `--run-dir ${beta.runDir}`
      await expectTerminalPicture({ file: 'tandem-status.svg', typed: 'tandem status', options, normalise: timeless })
      await expectTerminalPicture({
        file: 'tandem-simulate.svg',
        typed: 'tandem simulate --matrix',
        options,
        normalise: timeless,
      })
    })

    // It waits for deadtime, which is too long for the short form.
    test('after a fail-over', needs(redraws ? undefined : 'long form'), async () => {
      await powerLoss(testbed, alpha)
      await untilStatus(beta, 'the fail-over', runs('web', 'beta'), 30_000)
      await untilTitle(page, 'No node to take over')
      await page.locator('.last-move').waitFor()
      await setLook(page, phone)
      await expectPagePicture(page, {
        file: 'status-phone.png',
        view: 'status',
        until: '.answers',
        normalise: timeless,
      })
      await switchOn(testbed)
      startDaemon(testbed, alpha)
      await untilTitle(page, 'All well')
      await setLook(page, large)
      await expectPagePicture(page, {
        file: 'status-after-fail-over.png',
        view: 'status',
        until: '.last-move > p',
        alsoShows: '.board, .last-move',
        normalise: timeless,
      })
    })
  })
})
