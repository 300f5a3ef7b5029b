import { expect, test } from 'vitest'
import { newHeartbeatTroubles } from '../../../src/daemon/heartbeat/linkStatus.ts'

test('a problem is shown while datagrams are refused because of it, and not for a minute afterwards', () => {
  let atMs = 1_000
  const told: boolean[] = []
  const troubles = newHeartbeatTroubles(
    () => atMs,
    is => told.push(is),
  )
  troubles.count({})
  troubles.note({ code: 'wrong-key', text: 'not signed with a key of ours' })
  troubles.note({ code: 'link-lost', text: 'told elsewhere' })
  for (let count = 1; count < 8; count++) {
    atMs += 5_000
    troubles.count({ 'wrong-key': count })
    expect(troubles.problems()).toMatchObject([{ level: 'warning', text: 'not signed with a key of ours' }])
  }
  atMs += 5_000
  troubles.count({ 'wrong-key': 7 })
  expect(troubles.problems()).toHaveLength(1)
  expect(told).toEqual([true])
  atMs += 10_000
  troubles.count({ 'wrong-key': 7 })
  expect(troubles.problems()).toEqual([])
  expect(told).toEqual([true, false])
})

test('a problem without a counter is shown until its next report is overdue', () => {
  let atMs = 1_000
  const troubles = newHeartbeatTroubles(
    () => atMs,
    () => {},
  )
  troubles.note({ code: 'same-name', text: 'two machines' })
  atMs += 60_000
  expect(troubles.problems()).toMatchObject([{ level: 'error', text: 'two machines' }])
  atMs += 60_000
  expect(troubles.problems()).toEqual([])
})
