/** What the prober does when its program fails. test/integration/prober.test.ts has the real program. */
import { expect, test } from 'vitest'
import { openProber } from '../../../src/daemon/network/prober.ts'
import { fakeChildren, fakeClock } from '../../agents/fakes.ts'

const probe = { how: 'echo', address: '10.0.0.2' } as const
const pace = { count: 3, everyMs: 250 }

function open(respond: Parameters<typeof fakeChildren>[0] = () => {}) {
  const [clock, perl, told] = [fakeClock(), fakeChildren(respond), [] as string[]]
  const listener = {
    answered: () => void told.push('answer'),
    unsent: (why: string) => void told.push(`unsent: ${why}`),
    over: (why = 'silent') => void told.push(`over: ${why}`),
  }
  return { clock, perl, told, listener, prober: openProber(clock, perl.spawn) }
}

test.each([
  [2, 'over: silent'],
  [1, 'over: Network is down'],
])('a series of which %i of 3 requests were sent: %s', async (sent, result) => {
  const { clock, perl, told, listener, prober } = open()
  prober.repeat(probe, pace, listener)
  await clock.advance(0)
  for (const line of ['1 5 unsent Network is down', `1 9 over ${sent}`]) perl.events!.line(line)
  expect(told.at(-1)).toBe(result)
})

test('a series that was cancelled tells nothing more', async () => {
  const { clock, perl, told, listener, prober } = open()
  const cancel = prober.repeat(probe, pace, listener)
  await clock.advance(0)
  cancel()
  perl.events!.line('1 5 echo 64 1')
  await clock.advance(60_000)
  expect([told, perl.written.at(-1)]).toEqual([[], '1\n'])
})

test('a program that hangs is replaced, and the next one gets the series within the time of a round', async () => {
  const { clock, perl, told, listener, prober } = open()
  prober.repeat(probe, pace, listener)
  await clock.advance(4_000)
  expect([perl.kills, perl.starts, perl.written.filter(one => one.includes(' echo ')).length]).toEqual([1, 2, 2])
  perl.events!.line('1 5 over 3')
  expect(told.at(-1)).toBe('over: silent')
})

test('a program that hangs is also found by single probes, but not one that only gets no answers', async () => {
  let hangs = false
  const { clock, perl, listener, prober } = open((text, { line }) => text === 'hello\n' && !hangs && line('hello'))
  const ask = async (): Promise<void> => {
    for (let round = 0; round < 10; round += 1) {
      prober.once(probe, listener)
      await clock.advance(500)
    }
  }
  await ask()
  expect(perl.kills).toBe(0)
  hangs = true
  await ask()
  expect(perl.kills).toBe(1)
})

test('a program that cannot run gives no silence, and is started once a second for the steady pings', async () => {
  const { clock, perl, told, listener, prober } = open((_, { ended }) => ended('spawn perl ENOENT', true))
  prober.repeat(probe, pace, listener)
  prober.repeat(probe, { everyMs: 200 }, { answered() {} })
  await clock.advance(60_000)
  expect(told.filter(one => one.startsWith('over'))).toEqual(['over: perl is not installed; apt-get install perl'])
  expect(perl.starts).toBe(62)
})
