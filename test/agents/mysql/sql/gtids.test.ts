import { describe, expect, test } from 'vitest'
import {
  binlogState,
  formatGtids,
  hasReached,
  includesAll,
  isSamePosition,
  isWrittenBy,
  parseGtids,
  subtract,
  union,
} from '../../../../src/agents/mysql/sql/gtids.ts'

const uuid = '3e11fa47-71ca-11e1-9e33-c80aa9429562'
const other = '4350f323-7565-4e59-8763-4b1b83a0ce0e'

describe('MariaDB', () => {
  const gtids = (text: string) => parseGtids('MariaDB', text)

  test.each([
    ['0-1-206', '0-1-205,0-2-207', '0-1-206'],
    ['0-1-205,0-2-207', '0-1-206', '0-2-207'],
    ['0-1-205', '0-1-205,0-2-207', ''],
    ['0-1-7,1-1-9', '0-1-7', '1-1-9'],
    ['', '0-1-7', ''],
    ['0-1-7', '', '0-1-7'],
  ])('%j without %j: %j', (one, two, left) => {
    expect(formatGtids('MariaDB', subtract(gtids(one), gtids(two)))).toBe(left)
    expect(includesAll(gtids(two), gtids(one))).toBe(left === '')
  })

  test.each([
    ['0-1-50', '0-1-50', true],
    ['0-1-49', '0-1-50', false],
    ['0-2-51', '0-1-50', true], // the server that wrote it does not matter
    ['0-1-50', '0-1-50,1-1-3', false],
    ['0-1-50,1-9-3', '0-1-50,1-1-3', true],
    ['', '', true],
    ['', '0-1-1', false],
  ])('%j has reached %j: %j', (at, target, is) => expect(hasReached('MariaDB', at, target)).toBe(is))

  test('the same position is the same transaction, not only the same number', () => {
    expect(isSamePosition('MariaDB', '0-1-50', '0-1-50')).toBe(true)
    expect(isSamePosition('MariaDB', '0-1-50', '0-2-50')).toBe(false)
    expect(isSamePosition('MariaDB', '0-1-50', '0-1-51')).toBe(false)
  })

  test('the second number is the server that wrote them', () => {
    expect(isWrittenBy('MariaDB', '0-12', '2')).toBe(false)
    expect(isWrittenBy('MariaDB', '5-2', '2')).toBe(true)
  })

  test('own and applied transactions together', () => {
    expect(formatGtids('MariaDB', union(gtids('0-1-40,0-2-60'), gtids('0-1-59')))).toBe('0-1-59,0-2-60')
  })
})

describe('gtid_binlog_state', () => {
  test.each([
    ['0-2-516,0-1-517', '0-1-517', '0-2-516,0-1-517'],
    ['0-1-510,0-2-516', '0-1-517', '0-2-516,0-1-517'], // written during the copy
    ['0-2-516', '0-1-517', '0-2-516,0-1-517'],
    ['0-2-7, 0-1-9, 3-1-4', '3-1-5,0-1-9', '0-2-7,3-1-5,0-1-9'],
    ['0-1-5', '', '0-1-5'],
    ['', '', ''],
  ])('%s and %s: %s', (state, applied, result) => expect(binlogState(state, applied)).toBe(result))
})

describe('MySQL', () => {
  const gtids = (text: string) => parseGtids('MySQL', text)

  test.each([
    [`${uuid}:1-10`, `${uuid}:1-8`, `${uuid}:9-10`],
    [`${uuid}:1-10`, `${uuid}:3:5-7`, `${uuid}:1-2:4:8-10`],
    [`${uuid}:1-5,${other}:1`, `${uuid}:1-5`, `${other}:1`],
    [`${uuid}:1-5`, `${uuid}:1-5,${other}:1`, ''],
    [`${uuid}:1-3:4-5`, `${uuid}:1-5`, ''],
    [`${uuid}:blue:1-3`, `${uuid}:1-3`, `${uuid}:blue:1-3`],
    [`${uuid.toUpperCase()}:1-3`, `${uuid}:1-3`, ''],
  ])('%s without %s', (one, two, left) => {
    expect(formatGtids('MySQL', subtract(gtids(one), gtids(two)))).toBe(left)
  })

  test('a gap counts as not reached', () => {
    expect(hasReached('MySQL', `${uuid}:1-4:6-10`, `${uuid}:1-10`)).toBe(false)
    expect(hasReached('MySQL', `${uuid}:1-10`, `${uuid}:1-4:6-10`)).toBe(true)
  })

  test('a tag does not change the server that wrote a transaction', () => {
    expect(isWrittenBy('MySQL', `${uuid}:blue`, uuid)).toBe(true)
    expect(isWrittenBy('MySQL', other, uuid)).toBe(false)
  })
})
