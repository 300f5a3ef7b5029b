/** Debian's Chromium for the tests of the page, and the checks that each view must pass. */
import { existsSync, mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import axe from 'axe-core'
import { type Browser, chromium, type Page } from 'playwright-core'
import { afterAll, beforeAll, expect } from 'vitest'
import { program } from '../needs.ts'

const executablePath = process.env['TANDEM_CHROMIUM'] ?? '/usr/bin/chromium'

export const forPages = program(existsSync(executablePath), 'chromium')

/** The page as a file, without a server. */
export const pageFile = pathToFileURL(resolve('dist/page.html')).href

const screenshots = 'dist/screenshots'

export interface Look {
  readonly theme: 'light' | 'dark'
  /** In CSS pixels. */
  readonly width: number
}

/** A large screen and a phone, in both themes. */
export const looks: readonly Look[] = [
  { theme: 'light', width: 1440 },
  { theme: 'dark', width: 1440 },
  { theme: 'light', width: 390 },
  { theme: 'dark', width: 390 },
]

export interface Tab {
  readonly page: Page
  /** The address of each request that the page has made, except `data:` and `blob:`. */
  readonly requests: readonly string[]
  /** Exceptions, and errors on the console. A violation of the Content-Security-Policy is one of them. */
  readonly errors: readonly string[]
}

/** Starts Chromium before the tests of a file or a `describe`, and closes it after them. Returns a function that opens a tab. */
export function useChromium(): (url: string, look?: Look) => Promise<Tab> {
  let browser: Browser | undefined
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] })
  })
  afterAll(() => browser?.close())
  return async (url, { theme, width } = looks[0]!) => {
    const page = await browser!.newPage({ colorScheme: theme, viewport: viewportOf(width), locale: 'en-GB' })
    const requests: string[] = []
    const errors: string[] = []
    page.on('request', request => /^(data|blob):/.test(request.url()) || requests.push(request.url()))
    page.on('pageerror', error => errors.push(error.message))
    page.on('console', message => message.type() === 'error' && errors.push(message.text()))
    await page.goto(url)
    return { page, requests, errors }
  }
}

const viewportOf = (width: number) => ({ width, height: width < 700 ? 844 : 900 })

/** Changes theme and width of an open page. */
export async function setLook(page: Page, { theme, width }: Look): Promise<void> {
  await page.emulateMedia({ colorScheme: theme })
  await page.setViewportSize(viewportOf(width))
}

/** Returns what axe finds with its rules for WCAG 2.2 AA and best practice, and whether the page is wider than its window. */
export async function audit(page: Page): Promise<readonly string[]> {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source)
  return page.evaluate(async () => {
    const tags = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice']
    const { run } = (window as unknown as { axe: typeof import('axe-core') }).axe
    const { violations } = await run({ runOnly: tags, resultTypes: ['violations'], preload: false })
    const found = violations.flatMap(({ id, nodes }) => nodes.map(one => `${id}: ${one.html} ${one.failureSummary}`))
    const { scrollWidth, clientWidth } = document.documentElement
    return scrollWidth > clientWidth ? [...found, `the page is ${scrollWidth} px wide in ${clientWidth} px`] : found
  })
}

/** Saves a picture of the whole page as dist/screenshots/NAME.png. */
export async function screenshot(page: Page, name: string): Promise<void> {
  mkdirSync(screenshots, { recursive: true })
  await page.screenshot({ path: `${screenshots}/${name}.png`, fullPage: true })
}

/** Audits the page in each look, and saves dist/screenshots/NAME-THEME-WIDTH.png. Ends in the first look. */
export async function expectAccessible(page: Page, name: string, some: readonly Look[] = looks): Promise<void> {
  for (const look of some) {
    await setLook(page, look)
    await screenshot(page, `${name}-${look.theme}-${look.width}`)
    expect(await audit(page), `${name}, ${look.theme}, ${look.width} px`).toEqual([])
  }
  await setLook(page, looks[0]!)
}
