/** The page as a file, without a server. */
import { statSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { needs } from '../needs.ts'
import { audit, forPages, pageFile, useChromium } from './chromium.ts'

test('the page has at most 300 kB', () => {
  const { size } = statSync('dist/page.html')
  console.log(`size of the page: ${(size / 1000).toFixed(1)} kB`)
  expect(size).toBeLessThanOrEqual(300_000)
})

describe('opened from a disk', needs(forPages), () => {
  const open = useChromium()

  test('it shows the playground, and requests nothing', async () => {
    const { page, requests, errors } = await open(pageFile)
    await page.locator('main h1').waitFor()
    expect(await page.getByRole('link', { name: 'Status', exact: true }).count()).toBe(0)
    expect(requests).toEqual([pageFile])
    expect(errors).toEqual([])
  })

  test('the audit finds planted mistakes, and the policy refuses a planted script', async () => {
    const { page, errors } = await open(pageFile)
    await page.locator('main h1').waitFor()
    await page.evaluate(() => {
      const pale = Object.assign(document.createElement('p'), { textContent: 'pale', style: 'color:#ddd;width:200vw' })
      const script = Object.assign(document.createElement('script'), { textContent: 'document.title = "planted"' })
      document.querySelector('main')!.prepend(pale, document.createElement('button'), script)
    })
    expect((await audit(page)).join('\n')).toMatch(/button-name.*color-contrast.*px wide/s)
    expect(await page.title()).not.toBe('planted')
    expect(errors.join()).toContain('Content Security Policy')
  })
})
