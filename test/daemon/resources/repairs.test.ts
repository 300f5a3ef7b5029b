import { expect, test } from 'vitest'
import type { GroupName } from '../../../src/common/types.ts'
import { countRepairs } from '../../../src/daemon/resources/repairs.ts'
import { fakeClock } from '../../agents/fakes.ts'

const web = 'web' as GroupName

async function after(pausesMs: readonly number[]) {
  const [clock, told] = [fakeClock(), [] as boolean[]]
  const repairs = countRepairs(clock, (_, is) => told.push(is))
  for (const ms of pausesMs) {
    await clock.advance(ms)
    repairs.count(web, 'adds 10.0.0.9')
  }
  return { clock, repairs, told }
}

test.each([
  ['two repairs', [0, 1_000], undefined],
  ['one act that hits many addresses', [0, 1, 1, 1], undefined],
  ['one repair a day', [0, 86_400_000, 86_400_000], undefined],
  ['one repair at each renewal of DHCP', [0, 1_800_000, 1_800_000], 'adds 10.0.0.9'],
])('%s', async (_, pausesMs, habit) => {
  expect((await after(pausesMs)).repairs.of(web)).toBe(habit)
})

test.each([
  [1_000, 30_000],
  [600_000, 1_200_000],
])('the warning about repairs every %i ms ends %i ms after the last one', async (pauseMs, lastsMs) => {
  const { clock, told } = await after([0, pauseMs, pauseMs])
  await clock.advance(lastsMs - 1)
  expect(told).toEqual([true])
  await clock.advance(1)
  expect(told).toEqual([true, false])
})
