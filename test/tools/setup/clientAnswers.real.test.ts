import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { ask, differenceOf, questionsFor, usualAnswer } from '../../../src/tools/setup/clientAnswers.ts'

const shop = (host: string) =>
  `<title>Shop</title><p>Apples, pears and plums from ${host}, token t${randomBytes(8).toString('hex')}abc</p>`

/** The site redirects to its page. Returns how the second answer differs from the usual one. */
async function afterMove(status: number, page: string) {
  let now = () => [200, shop('alpha')] as const as readonly [number, string]
  const server = createServer(({ url, headers }, response) => {
    if (!headers.host?.startsWith('shop.test')) return response.end('Welcome')
    if (url === '/') return response.writeHead(302, { location: '/start' }).end()
    response.writeHead(now()[0]).end(now()[1])
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address()
  const [question] = await questionsFor('127.0.0.1', [port], [port], ['shop.test'])
  const usual = await usualAnswer('127.0.0.1', question)
  now = () => [status, page]
  return differenceOf(usual, await ask('127.0.0.1', question), ['alpha', 'beta'])?.[0]
}

test('a token and the name of the host may differ', async () =>
  expect(await afterMove(200, shop('beta'))).toBeUndefined())

test('a site that is missing is noticed by its status, or by its page', async () => {
  expect(await afterMove(403, 'Forbidden')).toBe('answers with 403')
  expect(await afterMove(200, '<title>Welcome to nginx</title>')).toBe('gives another page')
  expect(await afterMove(200, '')).toBe('gives another page')
})

test('so is another certificate', () => {
  const answer = { status: '200', words: new Set() }
  expect(differenceOf({ ...answer, certificate: 'AA' }, { ...answer, certificate: 'BB' }, [])).toEqual([
    'has the certificate BB',
    'has AA',
  ])
})
