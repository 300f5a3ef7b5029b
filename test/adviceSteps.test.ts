import { expect, test } from 'vitest'
import { advise, toType, withFix } from '../src/common/advice.ts'

test('the sentence is made from the steps', () => {
  const advice = advise('end the backup', toType('to copy the data', 'tandem mysql reseed', 'db2'))
  expect(withFix({ text: 'db2 lags', ...advice })).toBe(
    'db2 lags; end the backup; to copy the data, type on db2: tandem mysql reseed',
  )
  expect(advice.commands).toEqual([
    { text: 'end the backup' },
    { text: 'to copy the data, type on db2', command: 'tandem mysql reseed', on: 'db2' },
  ])
})
