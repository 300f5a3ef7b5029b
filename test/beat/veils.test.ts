import { createSecretKey } from 'node:crypto'
import { fc, test } from '@fast-check/vitest'
import { expect } from 'vitest'
import { newOldPeers, veilOf } from '../../src/beat/veils.ts'
import type { Datagram } from '../../src/membership/datagram.ts'

const [one, other] = [1, 2].map(byte => veilOf(createSecretKey(Buffer.alloc(32, byte))))

test.prop([fc.integer({ min: 0, max: 2 ** 32 - 1 })])('only the same key gives a hash back', hash => {
  const hidden = one.hide(hash)
  expect(one.show(hidden)).toBe(hash)
  expect([hidden, other.show(hidden)]).not.toContain(hash)
})

test('the plain hashes go only into a heartbeat that acknowledges a run of 0.5.0', () => {
  const peers = newOldPeers()
  const hear = (boot: string, release?: number) =>
    peers.heard({ boot: boot.repeat(32), report: { release } } as Datagram)
  const isPlainFor = (...boots: string[]) =>
    peers.needPlain({ echoes: boots.map(boot => ({ boot: boot.repeat(16) })) } as unknown as Datagram)
  hear('a')
  hear('b', 6)
  expect([isPlainFor(), isPlainFor('b'), isPlainFor('a'), isPlainFor('b', 'a')]).toEqual([false, false, true, true])
  hear('a', 6)
  hear('b')
  expect([isPlainFor('a'), isPlainFor('b')]).toEqual([false, true])
})
