import { expect, test } from 'vitest'
import { bind, drbd, ended, exited, fakeHost } from './fakeHost.ts'

/** As `stat --file-system` prints a file system of 1 GB, of which root has 5 %. */
const room = (usedPercent: number, freeInodes = 60_000) => {
  const available = Math.round(2_375 * (100 - usedPercent))
  return `4096 250000 ${available + 12_500} ${available} 65536 ${freeInodes}\n`
}

async function troublesWith(printed: string, words?: string, warnPercent = 90) {
  const fake = fakeHost()
  fake.mounts.push(drbd)
  fake.answers['stat'] = () => exited(0, printed)
  const bound = bind(words, { warnPercent })
  const seen = await ended(fake, bound.monitor(fake.host))
  await fake.clock.advance(100)
  return { fake, bound, seen, troubles: bound.troubles!().map(({ level, text }) => `${level}: ${text}`) }
}

test.for([
  [room(89), []],
  [room(91), [expect.stringMatching(/^warning: \/data is 91 % full, with 8\d/)]],
  [room(100), [expect.stringMatching(/^error: \/data is full, with 0/)]],
  [room(10, 3_000), ['warning: /data is 95 % full, with room for 3000 more files']],
  [room(10, 0), [expect.stringMatching(/^error: \/data is full, with room for 0 more files/)]],
  ['4096 250000 200000 200000 0 0\n', []],
] as const)('room %# is no failure, and gives its problem', async ([printed, wanted]) =>
  expect(await troublesWith(printed)).toMatchObject({ seen: { status: 'running' }, troubles: wanted }),
)

test('warn_full moves the warning, but not the error', async () => {
  expect((await troublesWith(room(95), undefined, 97)).troubles).toEqual([])
  expect((await troublesWith(room(100), undefined, 100)).troubles).toEqual([expect.stringMatching(/^error/)])
})

test('a file system that is only read is not watched', async () =>
  expect((await troublesWith(room(100), '/dev/drbd0::/data::ext4::ro')).troubles).toEqual([]))

test('the problem ends with the room, and with the stop', async () => {
  const { fake, bound } = await troublesWith(room(95))
  fake.answers['stat'] = () => exited(0, room(50))
  await fake.clock.advance(15_000)
  await ended(fake, bound.monitor(fake.host))
  await fake.clock.advance(100)
  expect(bound.troubles!()).toEqual([])
  const other = await troublesWith(room(95))
  await ended(other.fake, other.bound.stop(other.fake.host))
  expect(other.bound.troubles!()).toEqual([])
})
