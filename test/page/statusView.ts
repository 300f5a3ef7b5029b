/** Reads and audits the status view. */
import type { Page } from 'playwright-core'
import { patienceMs } from '../hosts/shell.ts'
import { isLong } from '../size.ts'
import { expectAccessible, looks } from './chromium.ts'

/** Waits until the band has this title. Returns when the browser drew it, by the wall clock. */
export async function untilTitle(page: Page, title: string): Promise<number> {
  const drawn = await page
    .waitForFunction(wanted => document.querySelector('h1')?.textContent.trim() === wanted && Date.now(), title, {
      timeout: patienceMs,
    })
    .catch(async () => {
      throw new Error(`the title "${title}" did not come; the page says:\n${await page.locator('main').innerText()}`)
    })
  return (await drawn.jsonValue()) as number
}

export const textOf = async (page: Page, selector: string): Promise<string> =>
  (await page.locator(selector).allInnerTexts()).join('\n').replaceAll('\u00a0', ' ')

let audits = 0

/** The long form audits each state in all four looks. The short form takes one look for each state, in turn. */
export const expectGoodLooks = (page: Page, name: string): Promise<void> =>
  expectAccessible(page, `status-${name}`, isLong ? looks : [looks[audits++ % looks.length]!])

export const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!

/** Such as `median 43 ms, longest 61 ms of 20`. */
export const spread = (ms: readonly number[]): string =>
  `median ${Math.round(median(ms))} ms, longest ${Math.round(Math.max(...ms))} ms of ${ms.length}`
