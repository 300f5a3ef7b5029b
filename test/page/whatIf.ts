/** Drives the view "What if?" in the tests. */

import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll } from 'vitest'
import type { Model } from '../../src/common/model.ts'

/** The text of the first element that matches, with ordinary blanks. */
export const textOf = async (page: Page, selector: string): Promise<string> =>
  ((await page.locator(selector).first().textContent()) ?? '').replace(/\s+/g, ' ').trim()

/** Waits until the view has answered the question in the address. */
export async function answered(page: Page, question: string | RegExp = /What if/): Promise<void> {
  await page.locator('main[aria-busy=false] h1', { hasText: question }).waitFor()
}

/** Goes to another address within the page, and waits for the answer. */
export async function visit(page: Page, hash: string): Promise<void> {
  await page.evaluate(async to => {
    if (location.hash === to) return
    location.hash = to
    await new Promise(done => addEventListener('hashchange', done, { once: true }))
    await new Promise(done => setTimeout(done)) // lets the view notice the new question
  }, hash)
  await answered(page)
}

/** Pauses at a time of the forecast. */
export const seek = (page: Page, ms: number): Promise<void> =>
  page.getByRole('slider', { name: 'Time' }).fill(String(ms))

export const seekEnd = (page: Page): Promise<void> => page.getByRole('slider', { name: 'Time' }).press('End')

/** Waits until the table of failures is complete. */
export const tableDone = (page: Page): Promise<void> => page.locator('.failures[aria-busy=false]').waitFor()

/**
 * Serves the page on loopback, so that a test can show any model without building that cluster. Returns a function that takes the
 * model and returns the address of a page with it. Without a model, `model.json` has the status 503.
 */
export function useModelServer(): (model: Model | undefined) => string {
  const models: (Model | undefined)[] = []
  const server = createServer(({ url = '' }, response) => {
    const [, number, file] = url.split('/')
    const model = models[Number(number)]
    if (file === '') response.setHeader('content-type', 'text/html').end(readFileSync('dist/page.html'))
    else if (file === 'events') response.setHeader('content-type', 'text/event-stream').write('\n')
    else if (file === 'model.json' && model) response.end(JSON.stringify(model))
    else response.writeHead(503).end()
  })
  beforeAll(() => new Promise<void>(done => server.listen(0, '127.0.0.1', done)))
  afterAll(() => void server.close().closeAllConnections())
  return model => `http://127.0.0.1:${(server.address() as AddressInfo).port}/${models.push(model) - 1}/`
}
