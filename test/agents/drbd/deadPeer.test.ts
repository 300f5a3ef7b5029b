/** The end of a connection to a dead partner. shown/ has the output of the real `drbdsetup show`. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { portProbe, watchDeadPeers } from '../../../src/agents/drbd/deadPeer.ts'
import { bindDrbd, fakeHost } from './fakeDrbd.ts'

const shownBy = (version: string) => readFileSync(new URL(`shown/${version}.txt`, import.meta.url), 'utf8')
const [disconnect, connect] = ['drbdadm disconnect --force r0', 'drbdadm connect r0']

function watched({ shown = shownBy('eight'), answers = false } = {}) {
  const fake = fakeHost({ peerRole: 'Primary', followed: {} })
  const { drbd, clock, runs } = fake
  const probed: object[] = []
  const probe = (where: object) =>
    new Promise(resolve => {
      probed.push(where)
      clock.after(answers ? 1 : 500, () => resolve(answers))
    })
  const host = { ...fake.host, use: tool => (tool === portProbe ? probe : fake.host.use(tool)) }
  const becomes = (connection: string) => () => {
    drbd.connection = connection
    return { code: 0, output: '' }
  }
  drbd.answers.set('drbdsetup show', () => ({ code: 0, output: shown }))
  drbd.answers.set('drbdadm disconnect', becomes('StandAlone'))
  drbd.answers.set('drbdadm connect', becomes('Connecting'))
  let silence: 'late' | 'dead' | 'fenced' | undefined
  const begin = () => watchDeadPeers(host, { silenceOfPartner: () => silence }, () => [['web', 'r0']])
  /** Returns the commands of that time. */
  async function during(is: typeof silence, ms: number) {
    silence = is
    for (let left = ms; left > 0; left -= 10) await clock.advance(10)
    return runs.splice(0).filter(one => one.startsWith('drbdadm'))
  }
  return { drbd, probed, begin, during, end: begin() }
}

test.each(['eight', 'nine'])('%s: it ends with the verdict, and DRBD then tries to connect again', async version => {
  const { during, probed, drbd } = watched({ shown: shownBy(version) })
  expect(await during('late', 1_000)).toEqual([])
  expect(probed[0]).toEqual({ host: '10.77.0.2', port: 7788 })
  expect(await during('dead', 30)).toEqual([disconnect])
  expect(await during('dead', 60_000)).toEqual([connect])
  drbd.connection = 'StandAlone' // by hand
  expect(await during(undefined, 20_000)).toEqual([])
})

test.each([
  ['the partner answers on the port of DRBD', { answers: true }],
  ['the partner would write on without the connection', { shown: shownBy('nine').replace('and-stonith', 'only') }],
])('it stays until the partner is fenced if %s', async (_, how) => {
  const { during } = watched(how)
  expect(await during('dead', 10_000)).toEqual([])
  expect(await during('fenced', 300)).toEqual([disconnect])
})

test('the next tandemd connects again, and repeats a connect that fails', async () => {
  const { during, end, begin, drbd } = watched()
  expect(await during('dead', 1_500)).toEqual([disconnect])
  end()
  const works = drbd.answers.get('drbdadm connect')!
  drbd.answers.set('drbdadm connect', () => ({ code: 10, output: 'Parse error' }))
  begin()
  expect(await during(undefined, 1_000)).toEqual([connect])
  drbd.answers.set('drbdadm connect', works)
  expect([await during(undefined, 60_000), drbd.connection]).toEqual([[connect], 'Connecting'])
})

test.each([
  ['before the promotion', 'Connected'],
  ['while the handler runs', 'Connecting'],
])('a start waits for the slow stop of a primary that has woken and connected %s', async (_, connection) => {
  const { host, drbd, clock, finish } = fakeHost({ peerRole: 'Primary', connection, followed: {} })
  drbd.answers.set('drbdadm primary', () => {
    drbd.connection = 'Connected'
    return { code: 11, output: '0: State change failed: (-7) Refusing to be Primary while peer is not outdated\n' }
  })
  clock.after(20_000, () => {
    drbd.peerRole = 'Secondary'
    drbd.answers.clear()
  })
  const cluster = { isLost: () => false, isAlive: () => drbd.connection === 'Connected', mayRun: () => true }
  const bound = bindDrbd(['r0'], { homes: ['alpha', 'beta'] })
  expect(await finish(bound.start({ ...host, cluster }, { holdUntilMs: undefined }))).toEqual({ ok: true })
})

test.each([
  ['goes on at once if the record protects the data', 'both', 'resource-and-stonith', false],
  ['waits for the connection without a record', 'none', 'resource-and-stonith', true],
  ['waits for the connection if that primary can still write', 'both', 'resource-only', true],
])('if the primary wakes just after the verdict, the take-over %s', async (_, standing, fencing, waits) => {
  const { host, drbd, clock, finish } = fakeHost({ connection: 'Connecting', followed: {} })
  const output = shownBy('nine').replace('resource-and-stonith', fencing)
  drbd.answers.set('drbdsetup show', () => ({ code: 0, output }))
  const cluster = {
    isLost: () => false,
    isAlive: () => true,
    mayRun: () => true,
    recordOf: () => ({ standing: () => standing }),
  }
  const [bound, beganMs] = [bindDrbd(['r0'], { homes: ['alpha', 'beta'] }), clock.nowMs()]
  expect(await finish(bound.start({ ...host, cluster }, { holdUntilMs: undefined }))).toEqual({ ok: true })
  expect(clock.nowMs() - beganMs > 1_000).toBe(waits)
})
