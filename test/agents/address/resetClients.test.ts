/** What the reset of clients may cost a stop. test/integration/node-resets.test.ts has the real kernel. */
import { beforeEach, expect, test } from 'vitest'
import { resetLimitMs } from '../../../src/agents/address/resetClients.ts'
import { type FakeKeeper, fakeKeeper, nine, ten } from './fakeKeeper.ts'

let fake: FakeKeeper
beforeEach(async () => {
  fake = fakeKeeper()
  await fake.soon(fake.keeper.add([nine, ten], fake.inMs(60_000)), 0)
})

test('a stop waits 50 ms for an ss that hangs, and kills it', async () => {
  const stop = fake.keeper.remove([nine], true)
  await fake.clock.advance(resetLimitMs - 1)
  expect([resetLimitMs, fake.kernel.has(nine.address)]).toEqual([50, true])
  expect(await fake.soon(stop, 1)).toEqual({ ok: true })
  expect([fake.ss.kills, fake.kernel.has(nine.address)]).toEqual([1, false])
})

test('groups that leave together share one ss, and succeed if it is missing', async () => {
  const stops = Promise.all([nine, ten].map(one => fake.keeper.remove([one], true)))
  await fake.clock.advance(0)
  fake.ss.events!.ended('spawn ss ENOENT', true)
  expect(await fake.soon(stops, 0)).toEqual([{ ok: true }, { ok: true }])
  expect(fake.ss.starts).toBe(1)
})

test('an address of the host itself keeps its route and its connections, and fails only its own stop', async () => {
  fake.kernel.entries.push({ address: '10.9.0.1', prefix: 24, device: 'eth0', expiresMs: undefined })
  const stops = Promise.all([{ ...nine, address: '10.9.0.1' }, ten].map(one => fake.keeper.remove([one], true)))
  expect(await fake.soon(stops)).toMatchObject([{ ok: false }, { ok: true }])
  expect(fake.writes(/route del .* 10\.9\.0\.1 /)).toEqual([])
  expect(fake.ss.starts).toBe(0)
})
