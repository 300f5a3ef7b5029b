/** Inputs so long that no parser whose work grows with the square would finish. */
import { expect, test } from 'vitest'
import { answerReader } from '../../src/agents/check/httpAnswer.ts'
import { judgeByText, lacksStatus, showsUsage } from '../../src/agents/scripts/scripts.ts'
import { choiceIn } from '../../src/common/serviceFiles.ts'
import { meantSection } from '../../src/config/agentsIniSections.ts'
import { briefName } from '../../src/config/groupNames.ts'
import { hiderOf } from '../../src/config/hider.ts'
import { renderProblems } from '../../src/config/render.ts'
import { withShortNames } from '../../src/config/shortNames.ts'
import { openJournal } from '../../src/daemon/host/journal.ts'
import { givesAtBoot } from '../../src/files/readFiles.ts'
import { wrap } from '../../src/system/terminal.ts'
import { filesOf, read } from './reading.ts'

const many = (piece: string): string => piece.repeat(2_000_000 / piece.length)

test('a section that is misspelt, beside a resource with very many arguments', () =>
  expect(meantSection('svc::a::b', [`svc::${many('a::')}a`])).toBe('svc::a::a'))

test('the brief name of such a group', () => {
  const groups = [`svc::${many('a::')}one`, `svc::${many('a::')}two`].map(name => ({ name, line: [name] }))
  expect(briefName(groups[0]!, groups)).toBe('one')
})

test.each([
  ['carriage returns', `HTTP/1.1${many(`${' '.repeat(20)}\r`)}`],
  ['blanks and carriage returns in place of a status', `HTTP/${many('1234567\r')}`],
])('an HTTP answer with %s is refused at its beginning', (_, text) => {
  const [answer, add] = answerReader()
  let used = 0
  while (answer.state === 'incomplete' && used < text.length) {
    add(text.slice(used, used + 32))
    used += 32
  }
  expect([answer.state, used <= 64]).toEqual(['not HTTP', true])
})

test.each([
  ['haResources', `alpha svc::/${many('/')}x\n`],
  ['haResources', `alpha svc::a::${many('key=')}\n`],
  ['haResources', `alpha 10.0.0.1/${many('0')}x\n`],
  ['haResources', `alpha ${many('0')}x::\n`],
  ['haCf', `respawn root /bin/true ${many('Zq9x1 ')}\n`],
  ['agentsIni', `[default]\nretries = ${many(' ')}x\n`],
  ...['{', '[', 'X-'].map(piece => ['agentsIni', `[svc]\ncheck = command /usr/bin/curl /${many(piece)}\n`]),
  ['agentsIni', `[svc]\ncheck = http://${many(':')}\n`],
])('a long line of %s (%#) is read and quoted', (file, text) => {
  const texts = { haResources: 'alpha svc\n', [file]: text }
  const { problems } = read(texts)
  expect(renderProblems(problems, filesOf(texts), { format: 'text', color: false })).toContain('HA006')
})

test('what a script prints, and its text', () => {
  const output = many('not ')
  expect(judgeByText({ command: '', ok: true, end: { by: 'exit', code: 0 }, output }).status).toBe('stopped')
  expect([showsUsage(many('\n')), showsUsage(many('usage\n'))]).toEqual([false, false])
  expect(lacksStatus(`#!/bin/sh${many('\n')}`)).toBe(true)
})

test('the settings of a service, and of the network', () => {
  expect(choiceIn('/etc/postgresql/15/main/start.conf', many('\n'))).toBeUndefined()
  expect(choiceIn('/etc/my.cnf', `datadir = /a${many(' ')}b`)).toMatch(/b$/)
  expect(givesAtBoot(`iface eth0 inet static${many('\n')}x`, '10.0.0.1')).toBe(false)
})

test('a text for the terminal', () => expect(wrap(many('type '), 80)).toHaveLength(25_000))

test('a line of the log', () => {
  const text = `a${many(' ')}b${many(';')}c ${many('type ')}d`
  let logged = ''
  const journal = openJournal(
    'alpha',
    1,
    () => new Date(),
    line => (logged = line),
  )
  journal.say('info', hiderOf({ resources: ['db::password=s3cret'] })(withShortNames(text, new Map([['db', 'x']]))))
  expect(logged.endsWith(`${text}\n`)).toBe(true)
})
