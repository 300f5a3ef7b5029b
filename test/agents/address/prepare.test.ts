/** The tables that the gate writes ahead of a planned move. */
import { expect, test } from 'vitest'
import { openGate } from '../../../src/agents/address/gate.ts'
import { removalLine } from '../../../src/agents/address/gateRules.ts'
import type { LongLived } from '../../../src/system/longLived.ts'
import { fakeClock } from '../fakes.ts'

const timing = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1_000, initdeadMs: 9_000, exactLease: true } as const

function newGate() {
  const clock = fakeClock()
  const asked: string[] = []
  const child = (ask: LongLived['ask']): LongLived => ({ ask, wake() {}, close() {}, missing: false })
  const nft = child(async text => ({ lines: [], complaints: [`${asked.push(text)}`] }))
  return {
    clock,
    asked,
    gate: openGate({ clock, timing, nft, renewer: child(() => new Promise(() => {})), note() {} }),
  }
}

test('they are removed if the address does not come', async () => {
  const { clock, asked, gate } = newGate()
  await gate.prepare(['10.9.0.9'])
  await clock.advance(60_000)
  expect(asked).toEqual([expect.stringContaining('10.9.0.9 : goto leased'), expect.stringContaining(removalLine)])
})

test('they are replaced if another address comes', async () => {
  const { clock, asked, gate } = newGate()
  await gate.prepare(['10.9.0.9'])
  gate.open(['10.9.0.10'])
  void gate.sync()
  await clock.advance(60_000)
  expect(asked.map(text => text.includes('10.9.0.9 '))).toEqual([true, false])
})

test('they open no address whose lease has ended', async () => {
  const { clock, asked, gate } = newGate()
  gate.open(['10.9.0.9'])
  gate.allow(clock.nowMs() + 800)
  expect(gate.isClosed('10.9.0.9')).toBe(true)
  await gate.prepare(['10.9.0.9'])
  expect(asked).toEqual([])
})
