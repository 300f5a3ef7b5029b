/** The peer dies while a node tries new keys. The trial must not cost the node its address. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ask } from '../../src/cli/client.ts'
import {
  calls,
  clean,
  configure,
  key,
  leased,
  logMark,
  type NodeLab,
  openNodes,
  powerLoss,
  sleep,
  startNodes,
  switchOn,
} from './nodeLab.ts'

const files = {
  haCf: `${leased}auto_failback off\nping 10.78.0.254\nucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nnode alpha beta\n`,
  haresources: 'alpha name=web 10.77.0.100/24/eth0 svc::web\n',
}
let lab: NodeLab

beforeAll(async () => {
  lab = await openNodes(['alpha', 'beta'])
  await lab.gateway()
})
afterAll(() => lab.close())

test.each([0, 600])('the peer dies %i ms before a reload with another key, and the group runs on', async delayMs => {
  const [alpha, beta] = [lab.node('alpha'), lab.node('beta')]
  await switchOn(lab)
  await clean(lab)
  await startNodes(lab, [alpha, beta], files)
  configure(alpha, { ...files, authkeys: `${key('5')}2 sha256 ${'6'.repeat(64)}\n` })
  const logged = logMark(alpha)
  await powerLoss(lab, beta)
  await sleep(delayMs)
  expect(await ask(alpha.runDir, { verb: 'reload' }, { timeoutMs: 30_000 })).toMatchObject({ answer: { code: 0 } })
  await sleep(2_500) // longer than a lease
  expect(logged()).not.toMatch(/kernel removed|isolated/)
  expect(calls(alpha)).toEqual(['start web'])
})
