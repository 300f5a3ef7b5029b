import { describe, expect, test } from 'vitest'
import { translate, translatedNames } from '../../../src/agents/ocf/ocf.ts'
import { cases } from './wrapperCases.ts'

describe('translate', () => {
  test.each(cases)('%s %j', (name, args, parameters) => {
    expect(translate(name, args)).toEqual({ provider: 'heartbeat', type: name, parameters })
  })
  test('every name has a case', () => {
    expect([...new Set(cases.map(([name]) => name))].sort()).toEqual([...translatedNames].sort())
  })
  test.each([
    ['LVM', [], 'write LVM::VOLUME-GROUP'],
    ['LVM', ['vg0', 'more'], 'has 2 arguments'],
    ['ids', ['/opt/ids'], 'write ids'],
    ['MailTo', [], 'write MailTo::EMAIL'],
  ])('%s %j is refused', (name, args, why) => {
    expect(translate(name, args)).toEqual({ problem: expect.stringContaining(why) })
  })
  test.each(['drbddisk', 'Filesystem', 'nginx', 'toString', 'constructor'])('%s is not translated', name => {
    expect(translate(name, [])).toBeUndefined()
  })
})
