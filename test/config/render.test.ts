import { describe, expect, test } from 'vitest'
import { readSettings } from '../../src/config/readSettings.ts'
import { exitCodeOf, type ProblemStyle, renderProblems } from '../../src/config/render.ts'
import { anyHost, filesOf, goodHaCf, haCfWith, type Texts } from './reading.ts'

function show(texts: Texts, look: Partial<ProblemStyle> = {}): string {
  const files = filesOf(texts)
  return renderProblems(readSettings(files, anyHost).problems, files, { format: 'text', color: false, ...look })
}

const many = (name: string): string => Array.from({ length: 50 }, (_, i) => `${name}${i}`).join(' ')
const late = { haCf: 'bcast eth0\nnode alpha beta\nauto_failback off\nsplit_policy take\nkeepalive 20\ndeadtime 10\n' }

describe('renderProblems', () => {
  test('shows place, line, caret and fix', () => {
    expect(show(late)).toBe(`ha.cf:6:10: error[HA120]: deadtime 10 s is not longer than two keepalives of 20 s
    6 | deadtime 10
      |          ^^ after one lost heartbeat a node would count as dead
    fix: write deadtime 100 or more

1 error
`)
  })

  test('keeps tabs, so that the caret is below the word', () => {
    const lines = show({ haCf: late.haCf.replace('deadtime 10', '\tdeadtime\t10') }).split('\n')
    expect(lines.slice(1, 3)).toEqual([
      '    6 | \tdeadtime\t10',
      '      | \t        \t^^ after one lost heartbeat a node would count as dead',
    ])
  })

  test('shortens a long line around the problem', () => {
    const [, source, caret] = show({ haResources: `alpha ${many('before')} x::::y ${many('after')}\n` }).split('\n')
    const at = caret!.indexOf('^')
    expect(source!.slice(at, at + 2)).toBe('::')
    expect(source!.length).toBeLessThan(120)
  })

  test('prints one line for each problem for editors', () => {
    expect(show(late, { format: 'gcc' })).toBe(
      'ha.cf:6:10: error: deadtime 10 s is not longer than two keepalives of 20 s: after one lost heartbeat a node would count as dead; write deadtime 100 or more [HA120]\n',
    )
  })

  test('prints JSON', () => {
    expect(JSON.parse(show(late, { format: 'json' }))).toEqual({
      schema: 'tandem/check/v1',
      problems: [
        {
          file: 'ha.cf',
          line: 6,
          column: 10,
          endColumn: 12,
          level: 'error',
          code: 'HA120',
          text: 'deadtime 10 s is not longer than two keepalives of 20 s',
          why: 'after one lost heartbeat a node would count as dead',
          fix: 'write deadtime 100 or more',
        },
      ],
      notes: [],
      summary: { errors: 1, warnings: 0, notes: 0 },
    })
  })

  test('colours do not change the text', () => {
    const colored = show(late, { color: true })
    expect(colored).toContain('\u001b[31merror[HA120]\u001b[0m')
    expect(colored.replace(/\u001b\[\d+m/g, '')).toBe(show(late))
  })

  test('prints nothing without problems', () => expect(show({})).toBe(''))

  const secret = 'correct-horse-battery-staple'
  test.each([
    `auth 1\n1 sha1 ${secret}\n`,
    `auth 1\n1 sha256 ${secret}\n`,
    `auth 1\n1 ${secret}\n`,
    `auth 1\nsha1 ${secret}\n`,
    `auth ${secret}\n`,
    `${secret}\n`,
    `auth 1\n1\tcrc ${secret}\n`,
    `auth 1\n1 md5 short ${secret}\n`,
    `1: sha1 ${secret}\nauth 1\n`,
  ])('does not print the key in %j', authKeys => {
    for (const format of ['text', 'json', 'gcc'] as const) {
      const shown = show({ authKeys }, { format })
      expect(shown).not.toBe('')
      expect(shown).not.toContain('horse')
    }
  })

  test.each([
    ['[mysqlrole] password = geheim', '[mysqlrole] password = ******'],
    ['[ mysqlrole ] password geheim', '[ mysqlrole ] password ******'],
    ['[mysqlrole]password=geheim', '[mysqlrole]password=******'],
    ['[mysqlrole] password = a]geheim', '[mysqlrole] password = ********'],
    ['[mysqlrole password = geheim', '[mysqlrole password = ******'],
    ['[Filesystem::/dev/sda1::/srv::ext4::data=ordered]', '[Filesystem::/dev/sda1::/srv::ext4::data=ordered]'],
    ['[IPaddr2::[2001:db8::1]/64] retries = 3', '[IPaddr2::[2001:db8::1]/64] retries = 3'],
  ])('a password in the line of a section: %s', (line, covered) => {
    const shown = show({ agentsIni: `${line}\n` })
    expect(shown).toContain(`1 | ${covered}\n`)
    expect(shown).not.toContain('geheim')
    expect(shown).not.toContain('= a')
  })

  test('does not print the password of a power switch', () => {
    expect(show({ haCf: haCfWith('stonith_host * apc 10.0.0.3 login geheim') })).not.toContain('geheim')
  })

  test('does not print control characters', () => {
    const shown = show({ haCf: '\u001b]0;x\u0007 \u202ey\nbcast\u009beth0\n' })
    expect(shown).toContain('?]0;x?')
    expect(shown.replace(/[\n\t]/g, '')).not.toMatch(/[\u0000-\u001f\u007f-\u009f\u202e]/)
  })
})

describe('no part of a key is printed', () => {
  test.each<[string, string, string]>([
    ['a passphrase with # in it', '1 sha1 tr0ub4#dor-and-3-more', '1 sha1 *********************'],
    ['an old key in a comment', '1 md5 tr0ub4dor-and-3-more # was tr0ub4', '1 md5 ******************** * *** ******'],
    ['a key without its method', '1 tr0ub4', '1 ******'],
    ['a key alone', 'tr0ub', '*****'],
    ['words after it', '1 sha1 averylongsecretword1 tr0ub4', '1 sha1 ******************** ******'],
  ])('%s', (_what, line, covered) => {
    const text = show({ authKeys: `auth 1\n${line}\n` })
    expect(text).toContain(`2 | ${covered}\n`)
    expect(text).not.toContain('tr0ub')
  })

  test('also one in the wrong file', () => {
    const key = '5a'.repeat(32)
    expect(show({ haCf: `${goodHaCf}1 sha256 ${key}\n${key} 1\n`, haResources: `alpha ${key}\n` })).not.toContain(
      '5a5a',
    )
  })

  test('but the other words of authkeys are', () => {
    expect(show({ authKeys: 'auth 2\n1 sha256 x\n' })).toContain('1 | auth 2\n')
    expect(show({ authKeys: 'auth 1\n1 sha265 x\n' })).toContain('2 | 1 sha265 *\n')
  })
})

test('exit codes', () => {
  const codeOf = (texts: Texts) => exitCodeOf(readSettings(filesOf(texts), anyHost).problems)
  expect([codeOf({}), codeOf(late), codeOf({ haCf: haCfWith('env LANG=C') })]).toEqual([0, 1, 6])
})
