/** The view "What if?" in Chromium, opened from a disk: the lessons, the actions, and the time line. */
import { isDeepStrictEqual } from 'node:util'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { lessons } from '../../src/web/browser/whatIf/lessons.ts'
import { patienceMs, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { audit, expectAccessible, forPages, looks, pageFile, useChromium } from './chromium.ts'
import { answered, seek, seekEnd, tableDone, textOf, visit } from './whatIf.ts'

/** The lesson with ping node, direct cable and power switches, without any action. */
const blank = '#what-if/lesson/failed-stop-fenced/'

/** Each kind of action: the parts and the menu entry to choose, the question, and its answer. Each row continues `after`. */
const actions: readonly { after?: string; parts: string[]; entry?: string; question: string; answer: RegExp }[] = [
  { parts: ['node:alpha'], entry: 'off-alpha', question: 'alpha loses power', answer: /then runs on beta/ },
  { parts: ['cable:eth0:alpha'], question: 'the eth0 cable of alpha fails', answer: /then runs on beta/ },
  {
    parts: ['group:web', 'resource:nginx'],
    entry: 'fail-nginx',
    question: 'nginx fails once',
    answer: /again on alpha/,
  },
  { parts: ['group:web'], entry: 'move-web-beta', question: 'you move web to beta', answer: /then runs on beta\.$/ },
  { after: 'cut-eth1', parts: ['network:eth1'], question: 'the eth1 cable works again', answer: /stays on alpha\.$/ },
  { parts: ['node:alpha'], entry: 'freeze-alpha', question: 'alpha freezes', answer: /then runs on beta/ },
  { parts: ['node:alpha'], entry: 'standby-alpha', question: 'alpha in standby', answer: /then runs on beta/ },
  { parts: ['group:web'], entry: 'maintenance-on-web', question: 'maintenance of web', answer: /^No outage/ },
  { parts: ['network:eth0'], question: 'the switch of eth0 fails', answer: /out until/ },
  { parts: ['ping:10.0.0.254'], question: 'the ping node 10.0.0.254 fails', answer: /^No outage/ },
  { parts: ['fence:alpha'], question: 'the power switch of alpha fails', answer: /^No outage/ },
  { parts: ['heartbeats'], question: 'no heartbeats pass', answer: /web/ },
  {
    after: 'off-alpha',
    parts: ['node:alpha'],
    entry: 'on-alpha',
    question: 'alpha is switched on',
    answer: /stays on beta\.$/,
  },
]

describe('the playground', needs(forPages), () => {
  const open = useChromium()
  let tab: Awaited<ReturnType<typeof open>>
  let page: Page
  beforeAll(async () => {
    tab = await open(pageFile)
    page = tab.page
    // Without the animation the tests need a fraction of the processor time. One test switches it on.
    await page.emulateMedia({ reducedMotion: 'reduce' })
    await answered(page)
  })
  afterAll(() => {
    expect(tab.requests).toEqual([pageFile])
    expect(tab.errors).toEqual([])
  })
  const text = (selector: string): Promise<string> => textOf(page, selector)
  const clock = (): Promise<string> => text('[role=timer]')
  const hasFocus = (selector: string): Promise<boolean> =>
    page.evaluate(wanted => document.activeElement!.matches(wanted), selector)

  /** Presses a key until the element has the focus. */
  async function pressUntil(key: string, selector: string): Promise<void> {
    for (let presses = 0; !(await hasFocus(selector)); presses++) {
      expect(presses, `${key} does not reach ${selector}`).toBeLessThan(40)
      await page.keyboard.press(key)
    }
  }

  test('the links lead through all lessons, and each shows its answer and its files', async () => {
    const answers = [
      /10\.5 s, then runs on beta/,
      /on both/,
      /runs on beta/,
      /runs on gamma/,
      /out until/,
      /runs on beta/,
      /2\.1 s/,
    ]
    await page.getByRole('link', { name: 'Crash', exact: true }).click()
    for (const [at, lesson] of lessons.entries()) {
      if (at > 0) await page.getByRole('link', { name: `Next lesson: ${lesson.name}` }).press('Enter')
      await answered(page, lesson.question)
      expect(await text('.answer')).toMatch(answers[at]!)
      expect(await page.locator('.lesson pre').allInnerTexts()).toEqual([lesson.haCf, lesson.haResources])
      if (at > 0) expect(await hasFocus('h1')).toBe(true)
      if (!isLong) continue
      await seek(page, 9800)
      await tableDone(page)
      await expectAccessible(page, `lesson-${lesson.id}`)
    }
  }, 300_000)

  describe.each(['mouse', 'keyboard'])('by %s', hand => {
    // In the short form, the keyboard has the first five rows, which differ in their keys, and the mouse has the others.
    const rows = isLong ? actions : hand === 'keyboard' ? actions.slice(0, 5) : actions.slice(5)
    test.each(rows)('$question', async ({ after = '', parts, entry, question, answer }) => {
      await visit(page, `${blank}${after}`)
      if (after) await seekEnd(page)
      const path = [...parts.map(id => `[data-part="${id}"]`), ...(entry ? [`[data-choice="${entry}"]`] : [])]
      if (hand === 'keyboard') await page.locator('h1').focus()
      for (const [at, selector] of path.entries()) {
        if (hand === 'mouse')
          await page
            .locator(`${at > 0 ? '.menu ' : ''}${selector}`)
            .first()
            .click()
        else {
          await pressUntil(at === 0 ? 'Tab' : 'ArrowDown', selector)
          await page.keyboard.press(at === 1 ? 'Space' : 'Enter')
        }
      }
      await answered(page, question)
      expect(await text('.answer')).toMatch(answer)
      expect(await hasFocus(path[0]!)).toBe(true)
    })
  })

  test('Escape closes a menu without an action, and the arrows go from part to part', async () => {
    await visit(page, blank)
    await page.locator('[data-part="node:alpha"]').press('Enter')
    await page.getByRole('menu', { name: 'alpha' }).waitFor()
    expect(await audit(page)).toEqual([])
    await page.keyboard.press('Escape')
    expect(await page.getByRole('menu').count()).toBe(0)
    await page.keyboard.press('ArrowRight')
    expect(await hasFocus('[data-part="group:web"]')).toBe(true)
    expect(new URL(page.url()).hash).toBe(blank)
  })

  test('the time line goes back and forth, and the scene follows', async () => {
    await visit(page, '#what-if/lesson/crash/off-alpha')
    const beta = (): Promise<string> => text('.host:has([data-part="node:beta"])')
    await seekEnd(page)
    expect(await beta()).toMatch(/runs here.*dead/)
    await seek(page, 5000)
    expect(await beta()).toMatch(/next.*late, 5\.5 s/)
    expect(await text('.clients')).toContain('out 5.0 s')
    await page.keyboard.press('ArrowRight')
    expect(await clock()).toBe('6.0 s')
    await page.getByRole('button', { name: 'Step forward' }).click()
    expect(await text('.decisions [aria-current]')).toMatch(/^9\.5 s .*(dead|alpha died)/)
    await page.getByRole('button', { name: 'Step back' }).click()
    expect(await text('.decisions [aria-current]')).toMatch(/^2\.5 s beta misses alpha/)
    await page.getByRole('button', { name: /web runs on beta/ }).click()
    expect(await clock()).toBe('10.5 s')
    const slider = (await page.getByRole('slider').boundingBox())!
    await page.mouse.move(slider.x + slider.width / 2, slider.y + 20)
    await page.mouse.down()
    await page.mouse.move(slider.x, slider.y + 20)
    await page.mouse.up()
    expect([await clock(), await text('[data-part="node:alpha"]')]).toEqual(['before', 'alpha up'])
  })

  test('an action drops what was planned after it, and Back undoes it', async () => {
    await visit(page, '#what-if/lesson/crash/off-alpha+on-alpha@20')
    await seek(page, 12_000)
    await page.locator('[data-part="network:eth1"]').click()
    await answered(page, 'What if then the eth1 cable fails?')
    expect(page.url()).toMatch(/\/off-alpha\+cut-eth1@12$/)
    await page.goBack()
    await answered(page, 'alpha is switched on')
    await page.getByRole('button', { name: 'Start over' }).click()
    await answered(page, /^What if\?$/)
  })

  test('Space plays and pauses; while paused, the page runs no script', async () => {
    await page.emulateMedia({ reducedMotion: 'no-preference' })
    await visit(page, '#what-if/lesson/crash/off-alpha')
    await tableDone(page)
    await seek(page, 0)
    await page.keyboard.press('Space')
    await page.locator('.cables circle').first().waitFor()
    await page.keyboard.press('Space')
    await page.getByRole('button', { name: 'Play' }).waitFor()
    const session = await page.context().newCDPSession(page)
    await session.send('Performance.enable')
    const work = async () =>
      (await session.send('Performance.getMetrics')).metrics.filter(({ name }) =>
        /^(ScriptDuration|LayoutCount)$/.test(name),
      )
    const isAtRest = async (): Promise<boolean> => {
      const before = await work()
      await page.waitForTimeout(700)
      return isDeepStrictEqual(await work(), before)
    }
    await until('the end of the effects of the last picture', patienceMs, isAtRest)
    expect(await clock(), 'it rests because of the pause, not at the end').not.toBe('18.0 s')
    await page.getByRole('combobox', { name: 'Speed' }).selectOption('16 times')
    await page.getByRole('button', { name: 'Play' }).click()
    await expect.poll(clock, { timeout: 12_000 }).toBe('18.0 s') // in real time it would take 18 s
    await page.emulateMedia({ reducedMotion: 'reduce' })
  })

  test('the table lists single and further failures, and a row plays its case', async () => {
    await visit(page, '#what-if/lesson/crash/')
    await tableDone(page)
    expect(await text('.failures tr:has-text("alpha loses power")')).toMatch(/10\.5 s.*runs on beta/)
    await page.getByRole('link', { name: 'beta loses power' }).click()
    await answered(page, 'What if beta loses power?')
    await page.getByRole('button', { name: 'Show what can fail next' }).click()
    await page.locator('.failures .bad').getByRole('link', { name: 'alpha loses power' }).click()
    await answered(page, 'What if then alpha loses power?')
    expect(await text('.answer')).toMatch(/out until/)
  })

  test('the audit finds nothing', async () => {
    await visit(page, '#what-if/lesson/failed-stop-fenced')
    await seek(page, 20_000)
    await tableDone(page)
    await expectAccessible(page, 'what-if', isLong ? looks : [looks[0]!, looks[3]!])
  })
})
