import { expect, test } from 'vitest'
import type { Cause } from '../../src/protocol/status.ts'
import { commonCauses } from '../../src/views/commonCauses.ts'

const of = (node: string, code: string, text: string, more = {}) => ({ node, code, text, ...more }) as Cause
const texts = (alpha: Cause[], beta: Cause[], isWell = false) => {
  const lists = [['alpha', alpha] as const, ['beta', beta] as const]
  const [onAlpha, onBeta] = [lists, lists.toReversed()].map(order => commonCauses(new Map(order), isWell))
  expect(onAlpha).toEqual(onBeta)
  return onAlpha!.map(({ text }) => text)
}
const web = { group: 'web' }

test('the node that knows the reason speaks, not the one that points to it', () =>
  expect(
    texts(
      [of('alpha', 'FAILED', 'web has failed on alpha: no luck', web)],
      [of('beta', 'FAILED', 'web has failed on alpha; to see why, type on alpha: tandem status', web)],
    ),
  ).toEqual(['web has failed on alpha: no luck']))

test('what each node says of itself stands once', () =>
  expect(
    texts(
      [of('alpha', 'FAILED', 'web has failed on alpha: no luck', web)],
      [of('beta', 'FAILED', 'web has failed on beta: no luck', web)],
    ),
  ).toEqual(['web has failed on alpha and beta: no luck']))

test('the worst cause comes first, and the lack of a successor is left to what explains it', () =>
  expect(
    texts(
      [of('alpha', 'ALONE', 'beta is sick', web), of('alpha', 'NODE', 'beta is in standby', { about: 'beta' })],
      [of('beta', 'BLOCKED', 'a stop of web has failed on beta', web)],
    ),
  ).toEqual(['a stop of web has failed on beta', 'beta is in standby']))

test('below "all well" stands no doubt that the other node had a moment ago', () => {
  const doubt = [of('alpha', 'ALONE', 'beta has not rehearsed the take-over yet', web)]
  expect([texts(doubt, [], true), texts(doubt, [])]).toEqual([[], [doubt[0]!.text]])
})
