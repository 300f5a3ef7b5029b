import { expect, test } from 'vitest'
import { linkStatus, newHeartbeatTroubles } from '../../../src/daemon/heartbeat/linkStatus.ts'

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

test.each([
  ['the link to a host that was never heard', ['eth0 alpha', 'eth1 alpha'], [], []],
  ['a second cable that has never worked', ['eth0 alpha'], [], ['eth1 alpha']],
  ['the same while all hosts are heard', ['eth0 alpha'], ['eth0 gamma'], ['eth1 alpha']],
])('counts a ucast link as missing only if it may lead to that peer: %s', (_, ofAlpha, ofGamma, missing) => {
  const links = ['eth0 alpha', 'eth0 gamma', 'eth1 alpha'].map(name => ({
    kind: 'ucast',
    name,
    device: name.split(' ')[0],
  }))
  const peer = (node, heard) => ({ node, paths: heard.map(link => ({ link, up: true, silentMs: 0 })) })
  const stats = { links: [], peers: [peer('alpha', ofAlpha), peer('gamma', ofGamma)] }
  const unseen = linkStatus({ links }, stats, 'alpha').filter(({ state }) => state === 'unseen')
  expect(unseen.map(({ name }) => name)).toEqual(missing)
})
