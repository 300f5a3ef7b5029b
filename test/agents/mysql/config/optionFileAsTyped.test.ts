/** Option files as people type, paste and save them. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fc, test as property } from '@fast-check/vitest'
import { beforeEach, describe, expect, test } from 'vitest'
import { readCredentials } from '../../../../src/agents/mysql/config/credentials.ts'
import { keys } from '../../../../src/agents/mysql/config/settings.ts'
import { operationsWith } from '../../../../src/config/operations.ts'
import { checkSettings, readSettings } from '../../../../src/config/readSettings.ts'
import { hostFacts } from '../../../../src/files/readFiles.ts'
import { filesOf } from '../../../config/reading.ts'
import { needs } from '../../../needs.ts'
import { runs } from '../../../size.ts'

let dir = ''
let file = ''
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-options-'))
  file = join(dir, 'tandem.cnf')
  // A property repeats this hook for each of its runs, so each removes the folder that it has made.
  const own = dir
  return () => rmSync(own, { recursive: true })
})

const { agentKeys, settingsProblem, doubtsAbout } = hostFacts('/nowhere', () => undefined, 'alpha')
const host = {
  nodeName: 'alpha',
  hasScript: () => undefined,
  agentKeys: agentKeys!,
  settingsProblem: settingsProblem!,
  doubtsAbout: doubtsAbout!,
  factsOf: undefined,
}

function outcome(content?: string | Buffer) {
  if (content !== undefined) writeFileSync(file, content, { mode: 0o600 })
  const files = filesOf({
    haResources: 'alpha mysqlwait::10.0.0.9\n',
    agentsIni: `[mysqlwait]\ncredentials = ${file}\n`,
  })
  const { problems } = checkSettings(files, host)
  return {
    accounts: readCredentials('mysqlwait', operationsWith(new Map([['credentials', file]]), keys)),
    problems,
    said: problems.map(({ text, why, fix }) => `${text}; ${why}; ${fix}`).join('\n'),
    starts: readSettings(files, host).settings !== undefined,
  }
}

const savings: Readonly<Record<string, (text: string) => string | Buffer>> = {
  'UTF-8': text => text,
  'a byte order mark': text => `\ufeff${text}`,
  'UTF-16': text => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16, big-endian': text => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
}

describe('an option file', needs('root'), () => {
  const password = fc.string({ unit: fc.constantFrom(...'aü à#;="\'\\'), minLength: 1, maxLength: 8 })
  const blank = fc.constantFrom('', ' ', '\t')
  const end = fc.constantFrom('\n', '\r\n', '\r', '\n\n', ' # was "x"\n', '\n; “a” – b\n')
  property.prop([password, blank, end, fc.boolean(), fc.constantFrom(...Object.keys(savings))], {
    numRuns: runs(150),
  })(
    'means the same with any encoding, line end, comment and case of names',
    (secret, gap, lineEnd, isUpper, saving) => {
      const name = (text: string): string => (isUpper ? text.toUpperCase() : text)
      const lines = [
        name('[client]'),
        `${gap}${name('user')}${gap}=${gap}me`,
        `${name('password')}${gap}=${gap}"${secret.replace(/["\\]/g, '\\$&')}"`,
        name('[tandem]'),
        `${name('replication_password')} = two`,
      ]
      const { accounts, said } = outcome(savings[saving]!(lines.map(line => line + lineEnd).join('')))
      expect(said).toBe('')
      expect(accounts).toMatchObject({ user: 'me', password: secret, replicationPassword: 'two' })
    },
  )

  const pieces = fc.constantFrom('QQ', ...'"\'#; \\=“–\u200b\u00a0[]\r')
  property.prop([fc.string({ unit: pieces, maxLength: 8 })], { numRuns: runs(150) })(
    'never has its password shown, and no doubt about it prevents a start',
    written => {
      const { said, starts } = outcome(`[client]\npassword = ${written}\n`)
      expect(said.replace(/tandem-options-\w+/g, '')).not.toMatch(/QQ/i) // the name of that folder is random
      expect(starts).toBe(true)
    },
  )

  const other = '[tandem]\nreplication_password = two\n'
  test.each([
    ['[client]\npassword = “hush”', 'typographic quote', '“hush”'],
    ['[client]\npassword = hush–1', 'en dash', 'hush–1'],
    ['[client]\npassword = "hush\u200b"', 'zero-width space', 'hush\u200b'],
    ['[client]\npassword = hush#hush', '"#"', 'hush'],
    ['[client]\npassword = hush #hush', '"#"', 'hush'],
    ['[client]\npassword = #hush', '"#"', ''],
    ['[client]\npassword = hush ; old', '";"', 'hush ; old'],
    ['[client]\npassword = "hush" ; old', '";"', '"hush" ; old'],
    ['[client]\npassword = "hush', 'not closed', '"hush'],
    ["[client]\npassword = hush's # old", 'quote', "hush's # old"],
    ['[client]\npassword = hush\\shush', 'backslash', 'hush hush'],
    ['[client]\npassword = hushà', 'last character', 'hush\ufffd'],
    ['[client]\n\u200bpassword = hush', 'zero-width space', undefined],
    ['[client]\npassword\u00a0= hush', 'non-breaking space', undefined],
    ['[client]\npassword: hush', '"="', undefined],
    ['[client]\npasswd = hush', '"password"', undefined],
    ['[client]\npass = hush', '"password"', undefined],
    ['[client\u200b]\npassword = hush', 'zero-width space', undefined],
    ['[ client ]\npassword = hush', 'section', undefined],
    ['[clients]\npassword = hush', 'section', undefined],
    ['[mysql]\npassword = hush', 'section', undefined],
    ['[client] password = hush', 'after the name of a section', undefined],
    ['password = hush', 'before the first section', undefined],
    ['!include /etc/hush.cnf', '!include', undefined],
  ])('with %j is refused by check, and keeps its meaning for a start', (text, cause, password) => {
    const { accounts, problems, said, starts } = outcome(`${text}\n${other}`)
    expect(problems[0]).toMatchObject({ level: 'error', code: 'HA418', text: expect.stringContaining(`${file}:`) })
    expect(said).toContain(cause)
    expect(said).not.toContain('hush')
    expect(accounts).toMatchObject({ password })
    expect(starts).toBe(true)
  })

  test.each([
    ['[client]\npassword = a;b # a note', 'a;b'],
    ['[client]\nloose-password = a', 'a'],
    ['[client]\npassword = "l’à–b"', 'l’à–b'],
    ['[client]\npassword = a\\\\s', 'a\\s'],
    ['[client]\npassword = a\nssl\nssl-capath = /x\nport = 1\n[mysql]\npassword = b#c\nprompt = “\\u> ”', 'a'],
    ['[mysqld]\nskip-networking\n[client]\npassword = a\n!includedir /etc/mysql/conf.d', 'a'],
  ])('with %j is clear', (text, password) => expect(outcome(text)).toMatchObject({ said: '', accounts: { password } }))

  test('in Latin-1 is clear if only its comments have such letters', () => {
    expect(outcome(Buffer.from('# für\n[client]\npassword = a # grün\n', 'latin1')).said).toBe('')
    expect(outcome(Buffer.from('[client]\npassword = grün\n', 'latin1')).said).toContain('not UTF-8')
  })

  test('without a password says why it has none', () => {
    const { said, starts } = outcome('[client]\n\u200bpassword = hush\n')
    expect(said).toContain('zero-width space')
    expect(starts).toBe(false)
  })

  test('that is a dead link says so', () => {
    symlinkSync(join(dir, 'gone'), file)
    expect(outcome().said).toContain(`symbolic link to ${dir}/gone, which does not exist`)
  })

  test.each([
    ['a long line', `x = ${'a'.repeat(1_000_000)}`, 'too long'],
    ['a line of blanks', `a${' '.repeat(250_000)}b`, '"="'],
    ['a log', 'Dec 26 10:00:01 alpha sshd[1]: Accepted key\n'.repeat(23_000), '"="'],
    ['a log of Apache', '[Sat Dec 26] [error] x\n'.repeat(40_000), 'after the name of a section'],
    ['more than the limit', '#\n'.repeat(600_000), 'limit'],
  ])('with %s is refused in few words', (_what, text, cause) => {
    const { said, problems } = outcome(`[client]\npassword = a\n${text}`)
    expect(said).toContain(cause)
    expect(problems.length).toBeLessThanOrEqual(10)
  })
})
