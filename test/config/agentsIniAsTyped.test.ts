/** agents.ini as people type, paste and save it. */
import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import type { HostFacts } from '../../src/config/inputs.ts'
import type { AgentKey } from '../../src/config/operations.ts'
import { checkSettings, type Reading, readSettings } from '../../src/config/readSettings.ts'
import { renderProblems } from '../../src/config/render.ts'
import { runs } from '../size.ts'
import { anyHost, filesOf } from './reading.ts'

const keys: readonly AgentKey[] = [
  { name: 'user', kind: 'text', default: 'tandem', summary: 'who logs in' },
  { name: 'password', kind: 'secret', default: undefined, summary: 'and how' },
]
const host: HostFacts = { ...anyHost, agentKeys: agent => (agent === 'sql' ? keys : []) }
const filesWith = (agentsIni: string) => filesOf({ haResources: 'alpha 10.0.0.100/24/eth0 sql web-2\n', agentsIni })
const check = (text: string): Reading => checkSettings(filesWith(text), host)
const start = (text: string): Reading => readSettings(filesWith(text), host)
const passwordOf = ({ settings }: Reading): string | undefined =>
  settings?.operations.get('sql')?.secrets.get('password')
const printed = (text: string): string =>
  (['text', 'json', 'gcc'] as const)
    .map(format => renderProblems(check(text).problems, filesWith(text), { format, color: false }))
    .join('')

describe('a clear password', () => {
  test.each([
    ['"new"  # was "old"', 'new'],
    ["'new' ; was 'old'", 'new'],
    ['"new" # was "old" # or "older"', 'new'],
    ["'new' # it's new", 'new'],
    ['"new"# comment', 'new'],
    ['new # was "old"', 'new'],
    ['new #set by the administrator', 'new'],
    ['new # “pasted” – from a page', 'new'],
    ['a#b;c', 'a#b;c'],
    ['"a #b ;c"', 'a #b ;c'],
    ['\'say "a" #b\'', 'say "a" #b'],
    ["'\"a'", '"a'],
    ["'a\\\"b'", 'a\\"b'],
    ['grüße', 'grüße'],
    ['"l’a–b"', 'l’a–b'],
    ['\u00a0new\u00a0', 'new'],
  ])('%s is %s', (written, password) => {
    const reading = check(`[sql]\npassword = ${written}\n`)
    expect(reading.problems).toEqual([])
    expect(passwordOf(reading)).toBe(password)
  })
})

describe('a doubtful password is refused by check, and keeps its meaning for a start', () => {
  test.each([
    ['“hush”', 'typographic quote', '“hush”'],
    ['‘hush’ # x', 'typographic quote', '‘hush’'],
    ['"hush”', 'typographic quote', '"hush”'],
    ['–hush', 'en dash', '–hush'],
    ['"hush\u200b"', 'zero-width space', 'hush\u200b'],
    ['"hush\u00a01"', 'non-breaking space', 'hush\u00a01'],
    ['hush\ufffd', 'not UTF-8', 'hush\ufffd'],
    ['"hush', 'not closed', '"hush'],
    ['"hush\'', 'not closed', '"hush\''],
    ['"hush" hush', 'after the closing quote', '"hush" hush'],
    ['"hush" // hush', 'after the closing quote', '"hush" // hush'],
    ['"hush" #hush"', 'where the password ends', 'hush" #hush'],
    ['"hush"#was "hush"', 'where the password ends', 'hush"#was "hush'],
    ['"hush\\"hush"', 'backslash', 'hush\\"hush'],
    ['hush #hush', '"#"', 'hush'],
    ['hush ;hush', '";"', 'hush'],
  ])('%s: %s', (written, cause, password) => {
    const text = `[sql]\npassword = ${written}\n`
    expect(check(text).problems).toMatchObject([{ level: 'error', line: 2, text: expect.stringContaining(cause) }])
    expect(printed(text)).not.toContain('hush')
    expect(start(text).problems).toMatchObject([{ level: 'warning', isDoubt: true }])
    expect(passwordOf(start(text))).toBe(password)
  })
})

test.each([
  ['[sql]\npassword = #hush', '"#" starts a comment'],
  ['[sql]\npassword=;hush', '";" starts a comment'],
  ['[sql]\n\u200bpassword = hush', 'zero-width space'],
  ['[sql]\npassword\uff1dhush', 'full-width'],
  ['[sql]\nuser = “me”', 'typographic quote'],
  ['[sql]\nretries = “3”', 'typographic quote'],
  ['[sql]\nretries = 3\u200b', 'zero-width space'],
  ['[sql]\nretries = 3# hush', 'write a blank before'],
  ['[sql]\nretries = 3;', 'write a blank before'],
  ['[sql]\nstart_timeout = 1,5', 'write 1.5'],
  ['[sql]\nstart_timeout = 1,5 min', 'write 1.5min'],
  ['[sql]\nstart–timeout = 1', 'en dash'],
  ['[web–2]\nretries = 3', 'en dash'],
  ['[sql\u200b]\nretries = 3', 'zero-width space'],
  ['\u200b[sql]\nretries = 3', 'zero-width space'],
  ['\u200b# comment', 'zero-width space'],
  ['[sql]\u200b', 'zero-width space'],
  ['[sql]\n\u001a', 'control character'],
  ['[SQL]', 'upper and lower case'],
])('%j: the first message names the cause: %s', (text, cause) => {
  const [first] = check(text).problems
  expect(`${first?.text}; ${first?.why}; ${first?.fix}`).toContain(cause)
  expect(first?.fix).not.toContain('hush')
  if (text.includes('password')) expect(printed(text)).not.toContain('hush')
})

describe('properties', () => {
  const size = { numRuns: runs(300) }
  const letters = (...all: string[]) => fc.string({ unit: fc.constantFrom(...all), minLength: 1, maxLength: 8 })
  const blank = fc.constantFrom('', ' ', '\t', '  ', '\u00a0')
  const style = fc.record({
    before: blank,
    around: blank,
    quote: fc.constantFrom('', '"', "'"),
    isUpper: fc.boolean(),
    comment: fc.constantFrom('', ' # a note', '\t; was "x"', " # was 'x'", ' # “a” – b'),
    end: fc.constantFrom('\n', '\r\n', '\r\r\n', '\n\n'),
  })

  property.prop(
    [letters('a', 'Z', 'ü', '=', '!', '\\s', 'x#', 'x;'), fc.array(style, { minLength: 3, maxLength: 3 })],
    size,
  )('blanks, quotes, comments, line ends and the case of keys do not change the meaning', (password, styles) => {
    const pairs = Object.entries({ password, retries: '7', start_timeout: '1.5m' })
    const lines = pairs.map(([key, value], at) => {
      const { before, around, quote, isUpper, comment, end } = styles[at]!
      return `${before}${isUpper ? key.toUpperCase() : key}${around}=${around}${quote}${value}${quote}${comment}${end}`
    })
    const { problems, settings } = check(`\ufeff[sql]; the database\r\n${lines.join('')}`)
    expect(problems).toEqual([])
    expect(settings?.operations.get('sql')).toMatchObject({
      retries: 7,
      startTimeoutMs: 90_000,
      secrets: new Map([['password', password]]),
    })
  })

  const wild = letters('QQ', '"', "'", '#', ';', ' ', '\\', '=', '“', '–', '\u200b', '\u00a0', '\u2028', '[', ']')
  property.prop([wild], size)('no message shows a password, and a doubt never prevents a start', written => {
    const text = `[sql]\npassword = ${written}\n`
    expect(printed(text)).not.toContain('QQ')
    if (check(text).problems.every(({ code }) => code !== 'HA405')) expect(passwordOf(start(text))).toBeDefined()
  })

  property.prop([fc.constantFrom('\u200b', '\u00ad', '\u2060', '\u200e'), fc.nat()], size)(
    'an invisible character is named wherever it is',
    (character, number) => {
      const clean = '[sql]\npassword = "ab"\nuser = me\nretries = 3\n'
      const at = number % clean.length
      const { problems } = check(clean.slice(0, at) + character + clean.slice(at))
      expect(problems.map(({ text }) => text).join()).toContain('invisible')
    },
  )
})
