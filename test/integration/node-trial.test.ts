/** The peer dies while a node tries new keys. The trial must not cost the node its address. */
import { beforeAll, expect, test } from 'vitest'
import { ask } from '../../src/cli/frame/client.ts'
import {
  calls,
  configure,
  key,
  killAll,
  leased,
  logFromNow,
  outlast,
  patienceMs,
  powerLoss,
  runIn,
  sleep,
  startNodes,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const files = {
  haCf: `${leased}auto_failback off\nping 10.78.0.254\nucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nnode alpha beta\n`,
  haresources: 'alpha name=web 10.77.0.100/24/eth0 svc::web\n',
}

useNodes({ eachTest: 'clean hosts' })
beforeAll(() => testbed.gateway())

test.each([0, 600])('the peer dies %i ms before a reload with another key, and the group runs on', async delayMs => {
  await startNodes(testbed, [alpha, beta], files)
  configure(alpha, { ...files, authkeys: `${key('5')}2 sha256 ${'6'.repeat(64)}\n` })
  const logged = logFromNow(alpha)
  await powerLoss(testbed, beta)
  await sleep(delayMs)
  expect(await ask(alpha.runDir, { verb: 'reload' }, { timeoutMs: 30_000 })).toMatchObject({ answer: { code: 0 } })
  await outlast(alpha, 2_500) // longer than a lease
  expect(logged()).not.toMatch(/kernel removed|isolated/)
  expect(calls(alpha)).toEqual(['start web'])
})

/** Starts a pair with that ha.cf, and prepares a reload of alpha with these keys. Returns a function that reads its new log. */
async function pairBefore(haCf: string, authkeys: string) {
  await startNodes(testbed, [alpha, beta], { ...files, haCf })
  configure(alpha, { ...files, haCf, authkeys })
  return logFromNow(alpha)
}

const reload = () => ask(alpha.runDir, { verb: 'reload' }, { timeoutMs: 30_000 })
const withTimes = (times: string): string => files.haCf.replace(leased, `${times}initdead 20\n`)

test('with a short deadtime, the peer dies as a reload with another key begins, and the group runs on', async () => {
  const logged = await pairBefore(withTimes('keepalive 1\nwarntime 3\ndeadtime 7\n'), key('6'))
  const answer = reload()
  await until('the trial', patienceMs, () => /wrong signature|another key|authkeys/.test(logged()))
  await killAll(beta)
  expect(await answer).toMatchObject({ answer: { code: 0 } })
  await outlast(alpha, 5_000) // longer than a lease
  expect(logged()).not.toMatch(/kernel removed|isolated/)
  expect(calls(alpha)).toEqual(['start web'])
})

test.each([leased.replace(/initdead.*\n/, ''), 'keepalive 1\nwarntime 5\ndeadtime 10\n'])(
  'the ping node is silent, and reloads with a wrong key and a further key leave the group alone: %j',
  async times => {
    const logged = await pairBefore(withTimes(times), key('6'))
    await testbed.cut('alpha', 'eth1')
    const asked = await runIn(alpha.host, ['sh', '-c', 'arping -c 1 -w 1 -I eth1 10.78.0.254; true'], patienceMs)
    expect(asked, 'an answer to ARP would count like a ping for some seconds').toContain('Received 0 response')
    await untilStatus(alpha, 'a dead ping node', ({ pings }) => pings?.[0]?.state !== 'up')
    for (let nth = 0; nth < 3; nth++) expect(await reload()).toMatchObject({ answer: { code: 4 } })
    configure(alpha, { authkeys: `${key('5')}2 sha256 ${'6'.repeat(64)}\n` })
    expect(await reload()).toMatchObject({ answer: { code: 0 } })
    await outlast([alpha, beta], 8_000) // longer than a lease
    expect(logged()).not.toMatch(/kernel removed|isolated|was paused/)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])
  },
)
