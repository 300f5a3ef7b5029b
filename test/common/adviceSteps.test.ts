/** Advice is data: its sentence is made from its steps, and no status has a command only in a sentence. */

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { advise, adviseIn, onEach, toType, typed, withFix } from '../../src/common/advice.ts'
import { commandIn, untoldCommands } from '../commandsInAdvice.ts'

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

test('a command for two nodes is two steps, and stands once in the sentence', () => {
  const { fix, commands } = advise(...onEach('type on both', 'tandem clear web', ['alpha', 'beta']))
  expect([fix, commands.map(({ on }) => on)]).toEqual(['type on both: tandem clear web', ['alpha', 'beta']])
})

test('a sentence may go on after a command, and contain other advice', () => {
  const inner = adviseIn`what leaves (type there: ${typed('nft list ruleset', 'alpha', 'beta')})`
  expect(adviseIn`check ${inner}, then type "${typed('tandem reload')}"; wait for ${'web'}`).toEqual({
    fix: 'check what leaves (type there: nft list ruleset), then type "tandem reload"; wait for web',
    commands: [
      { text: 'check what leaves (type there', command: 'nft list ruleset', on: 'alpha' },
      { text: '', command: 'nft list ruleset', on: 'beta' },
      { text: 'then type', command: 'tandem reload' },
      { text: 'wait for web' },
    ],
  })
})

test('a command that is only in the sentence is found, wherever it is in a status', () => {
  const advice = advise(toType('to look', 'tandem check'))
  const more = `${advice.fix}; then type on beta: fsck /dev/sdb`
  const status = {
    problems: [advice, { fix: 'check the cable' }],
    groups: [{ fix: advice.fix }, { ...advice, fix: more }],
  }
  expect(untoldCommands(status)).toEqual([advice.fix, more])
})

const source = fileURLToPath(new URL('../../src', import.meta.url))

/** The tests of the status see only the problems that they cause. This sees all. */
test('no source of a status writes a command into the text of a fix', () => {
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.ts'))
  const makers = files
    .map(name => ({ name, text: readFileSync(join(source, name), 'utf8') }))
    .filter(({ text }) => /\b(Finding|DataProblem|Finding|GroupStatus|CutStatus)\b|code: '[A-Z_-]+'/.test(text))
    .filter(({ name }) => name !== 'features/alerts/message.ts') // it reads a status, and writes mails
  expect(makers.length).toBeGreaterThan(30)
  const written = makers.flatMap(({ name, text }) =>
    [...text.matchAll(/\bfix(?::| =)\s+(['`].*)/g)].flatMap(([, fix = '']) =>
      fix.search(commandIn) >= 0 ? `${name}: ${fix}` : [],
    ),
  )
  expect(written).toEqual([])
})
