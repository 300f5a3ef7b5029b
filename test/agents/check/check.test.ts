import { afterEach, describe, expect, test } from 'vitest'
import { tryCheck, untilWorks } from '../../../src/agents/check/check.ts'
import { operationsWith } from '../../../src/config/operations.ts'
import { fakeClock } from '../fakes.ts'

const ends: (() => unknown)[] = []
afterEach(() => {
  for (const end of ends.splice(0)) end()
})

const settings = (check: string, more = {}) =>
  operationsWith(new Map(Object.entries({ check, check_timeout: 20_000, ...more })), [])

describe('a start', () => {
  /** The server answers with these statuses, and then stays with the last. */
  function start(statuses: number[], { rise = 1, status = 'running', url = 'http://web/' } = {}) {
    const clock = fakeClock(0)
    const unwanted = new AbortController()
    const asked: number[] = []
    const answer = async () => ({ status: statuses[asked.push(clock.nowMs()) - 1] ?? statuses.at(-1), text: '' })
    const host = { clock, use: () => answer } as never
    const bound = { resource: 'web', timeouts: { startMs: 10_000 }, monitor: async () => ({ status }) } as never
    const outcome = untilWorks(bound, settings(url, { rise, monitor_interval: 2_000 }), host, {
      beganMs: 0,
      unwanted: unwanted.signal,
    })
    const ended = outcome.then(result => ({ ...result, atMs: clock.nowMs() }))
    return { clock, asked, unwanted, end: () => clock.advance(20_000).then(() => ended) }
  }

  test('does not fail because this process has stood still', async () => {
    const { clock, end } = start([503, 503, 200])
    await clock.advance(50)
    clock.stall(13_000)
    expect(await end()).toMatchObject({ ok: true })
  })

  test('needs `rise` passes in a row, at the interval, and repeats a failed attempt sooner', async () => {
    const { end, asked } = start([503, 200, 503, 200], { rise: 2 })
    expect(await end()).toMatchObject({ ok: true })
    expect(asked).toEqual([0, 100, 2_100, 2_310, 4_310])
  })

  test('fails at its time limit', async () => {
    const why = 'its check has not passed within the time limit of the start (10 s): http://web/: answers 503'
    expect(await start([503]).end()).toEqual({ ok: false, why, atMs: 10_000 })
  })

  test.each([401, 403])('does not wait for a server that answers its login with %i', async status => {
    expect(await start([503, status], { url: 'http://me:old@web/' }).end()).toEqual({ ok: true, atMs: 100 })
    expect(await start([503, status]).end()).toMatchObject({ ok: false })
  })

  test('fails early if the agent says stopped', async () => {
    const outcome = await start([503], { status: 'stopped' }).end()
    expect(outcome).toMatchObject({ ok: false, why: expect.stringContaining('it stopped before its check had passed') })
    expect(outcome.atMs).toBeLessThan(4_000)
  })

  test('ends without a failure when the group is to stop', async () => {
    const { clock, unwanted, end } = start([503])
    await clock.advance(250)
    unwanted.abort()
    expect(await end()).toEqual({ ok: true, atMs: 250 })
  })
})

describe('the output of a command', () => {
  async function shown(resource, args, output, code = 0) {
    const ran = { ok: code === 0, end: { by: 'exit', code }, command: '', output }
    const host = { run: async () => ran } as never
    const { check } = settings(`command /bin/check ${args}`)
    let remarks: unknown
    const found = await tryCheck(check!, resource, host, undefined, all => (remarks = all))
    return JSON.stringify(found ?? remarks)
  }
  const ways = [
    ['tandem-error: ', 0],
    ['tandem-refused: ', 0],
    ['', 1],
  ] as const

  // `tandem setup` passes the unit to its check.
  test.for(['postgresql', 'systemd::postgresql', 'postgresql.service'])('keeps the name of %s', async resource => {
    for (const [lead, code] of ways)
      expect(await shown(resource, 'postgresql swordfish', `${lead}see /etc/postgresql for swordfish`, code)).toContain(
        'see /etc/postgresql for ***',
      )
  })

  test('hides an argument that the name of the resource hides too', async () => {
    for (const [lead, code] of ways)
      expect(await shown('db::admin::swordfish', 'swordfish', `${lead}bad swordfish`, code)).toContain('bad ***')
  })
})
