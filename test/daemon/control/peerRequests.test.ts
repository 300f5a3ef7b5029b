import { expect, test } from 'vitest'
import { witnessKeyId } from '../../../src/common/keyIds.ts'
import { readRequest, writeRequest } from '../../../src/daemon/control/peerRequests.ts'
import { sealOf } from '../../../src/daemon/control/seal.ts'

const sealWith = (send: number, ...ids: number[]) =>
  sealOf({ send, secrets: new Map(ids.map(id => [id, Buffer.alloc(32, id)])) })

const request = {
  answers: [{ id: 1, why: 'zq holds it' }],
  causes: { sum: 'a', page: { from: 0, of: 1, items: [['00', 'it said: zq'] as [string, string]] } },
  notices: { 'taken-back': ['id', '11', '12', 'it said: zq'], 'of db': ['yes'] },
}

test('a peer reads all of it at each phase of a key rotation, and a host without the key only the states', () => {
  const phases = [sealWith(1, 1), sealWith(1, 1, 2), sealWith(2, 1, 2), sealWith(2, 2)]
  for (const [at, seal] of phases.entries()) {
    const text = writeRequest(request, seal)!
    expect(text).toMatch(/^\{"notices":\{"of db":\["yes"\]\},"sealed":"[\w-]+"\}$/)
    for (const peer of phases.slice(Math.max(0, at - 1), at + 2)) expect(readRequest(text, peer)).toEqual(request)
    const stranger = sealOf({ send: 1, secrets: new Map([1, 2].map(id => [id, Buffer.alloc(32, 9)])) })
    expect(readRequest(text, stranger)).toMatchObject({ answers: [], notices: { 'of db': ['yes'] } })
  }
  expect(sealWith(witnessKeyId(1), witnessKeyId(1))).toBeUndefined()
})

test('a node of 0.5.0 gets the refusal and the digests, and no words of a program', () => {
  const text = writeRequest(request, undefined)!
  expect(text).not.toContain('zq')
  expect(JSON.parse(text)).toEqual({
    answers: [{ id: 1, why: expect.stringContaining('could not be unmounted') }],
    notices: { 'taken-back': ['id', '11', '12', expect.any(String)], 'of db': ['yes'] },
  })
})
