import { createHmac } from 'node:crypto'
import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { isForOther, readKeys, selfTest, signed, verified } from '../../src/beat/keys.ts'
import type { NodeId } from '../../src/common/types.ts'
import { longestBytes, shortestBytes, tagBytes } from '../../src/membership/packet.ts'
import { witnessSecret } from '../../src/system/witnessSecret.ts'

const secret = '0b'.repeat(32)
const keys = readKeys({ send: 2, secrets: { 1: 'aa'.repeat(32), 2: secret } })
/** As long as a heartbeat, made with that key id. */
const made = (keyId: number, length = 80) => {
  const bytes = new Uint8Array(length)
  bytes.set([0x54, 0x44, 0x4d, 1, 0, 0, 0, 0, keyId])
  return bytes
}

test('the signature is the HMAC-SHA256 of all bytes before it', () => {
  const datagram = signed(keys, made(2))
  const tag = createHmac('sha256', Buffer.from(secret, 'hex')).update(made(2)).digest('hex')
  expect(datagram.subarray(80).toString('hex')).toBe(tag)
  expect(verified(keys, datagram)).toEqual(Buffer.from(made(2)))
})

describe('refused', () => {
  test('datagrams that are too short, too long or not from Tandem', () => {
    expect(verified(keys, new Uint8Array(0))).toEqual({ refused: 'short' })
    expect(verified(keys, made(2, shortestBytes - 1))).toEqual({ refused: 'short' })
    expect(verified(keys, made(2, longestBytes + 1))).toEqual({ refused: 'long' })
    expect(verified(keys, new Uint8Array(300))).toEqual({ refused: 'not-tandem' })
  })

  test('an unknown key, and a wrong key', () => {
    expect(verified(keys, signed(keys, made(3)))).toEqual({ refused: 'unknown-key' })
    expect(verified(keys, signed(keys, made(1)))).toEqual({ refused: 'wrong-key' })
  })

  test('an old key is accepted until it is removed', () => {
    const older = readKeys({ send: 1, secrets: { 1: 'aa'.repeat(32) } })
    expect(verified(keys, signed(older, made(1)))).toEqual(Buffer.from(made(1)))
    const rotated = readKeys({ send: 2, secrets: { 2: secret } })
    expect(verified(rotated, signed(older, made(1)))).toEqual({ refused: 'unknown-key' })
  })

  property.prop([fc.nat(80 + tagBytes - 1), fc.integer({ min: 1, max: 255 })])('any one changed byte', (at, by) => {
    const datagram = signed(keys, made(2))
    datagram[at]! ^= by
    expect(verified(keys, datagram)).toHaveProperty('refused')
  })

  property.prop([fc.uint8Array({ maxLength: 2000 })])('random bytes', bytes => {
    expect(verified(keys, bytes)).toHaveProperty('refused')
  })
})

test('the self-test passes with valid keys', () => {
  expect(selfTest(keys, made(2))).toBeUndefined()
})

describe('the key of a witness', () => {
  const [alpha, beta, gamma] = ['alpha', 'beta', 'gamma'] as NodeId[] as [NodeId, NodeId, NodeId]
  const ofNode = readKeys({ send: 2, secrets: { 2: secret } }, gamma)
  const own = witnessSecret(Buffer.from(secret, 'hex'), gamma).toString('hex')
  const ofWitness = readKeys({ send: 130, secrets: { 130: own } })

  test('is the HMAC of its name, which later releases must compute alike', () => {
    expect(own).toBe(createHmac('sha256', Buffer.from(secret, 'hex')).update('key of the witness gamma').digest('hex'))
    expect(verified(ofNode, signed(ofWitness, made(130)))).toEqual(Buffer.from(made(130)))
  })

  test('does not pass for the key of the nodes', () => {
    expect(verified(ofNode, signed(ofWitness, made(2)))).toEqual({ refused: 'wrong-key' })
  })

  test('counts on a node only for the witness, so the copies that the nodes send to it are of no use', () => {
    const isSkipped = (sender: NodeId) => isForOther(ofNode, { self: alpha, witness: gamma }, 130, sender)
    expect([alpha, beta, gamma].map(isSkipped)).toEqual([true, true, false])
  })

  test('a witness skips the copy that it cannot check, but reports an unknown key', () => {
    const skipped = (its: typeof keys) =>
      [2, 130, 3].map(id => isForOther(its, { self: gamma, witness: gamma }, id, alpha))
    expect([skipped(ofWitness), skipped(keys)]).toEqual([
      [true, false, false],
      [false, true, false],
    ])
  })
})
