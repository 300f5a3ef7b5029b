/** Generated lines with a password in a check: no output shows a part of it, and none is misread without a word. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { withoutCheckSecrets } from '../../src/config/checkSecrets.ts'
import { sayOperations } from '../../src/config/operations.ts'
import { checkSettings } from '../../src/config/readSettings.ts'
import { renderProblems } from '../../src/config/render.ts'
import { shownName } from '../../src/config/secretParts.ts'
import { runs } from '../size.ts'
import { anyHost, filesOf, read } from './reading.ts'

/** No message has these letters in a row. */
const trace = /zq/i
const special = fc.constantFrom(...'/?#@:%\\&=;$*|\'"[] ', '%41', '47', '://', ' #')
const password = fc
  .array(fc.oneof(special, fc.constant('ZQ')), { maxLength: 5 })
  .chain(parts => fc.nat(parts.length).map(at => parts.toSpliced(at, 0, 'ZQ').join('')))
  .filter(text => !/ [#;] /.test(text)) // that is a comment like any other

const url = fc
  .tuple(
    fc.constantFrom('http://', 'https://', 'HTTP://', 'htp://', 'http:/', 'tcp://', ''),
    fc.constantFrom('me', 'me@home'),
    password,
    fc.constantFrom('127.0.0.1', 'web', '[::1]:8080', 'web:80800', '', '::1', 'we b'),
    fc.constantFrom('', '/health', '/?token=ZQ', '/ fall=2', '/ # why'),
  )
  .map(([scheme, user, secret, host, path]) => `${scheme}${user}:${secret}@${host}${path}`)

const command = fc
  .tuple(
    fc.constantFrom(
      'command mysql -pX',
      'command /bin/gone --password X',
      'command PGPASSWORD=X psql',
      '/bin/x -a X',
      'comand x -pX',
      'command "mysql -pX"',
      'command ./x X',
      'command http://me:X@web/',
    ),
    password,
    fc.constantFrom('', ' | grep up', ' /run/*', ' "', ' \\\n  -pZQ -h web'),
  )
  .map(([form, secret, end]) => form.replace('X', () => secret) + end)

const host = { ...anyHost, programAt: () => [] }
const haResources = 'alpha 10.0.0.100/24/eth0 healthy::web\n'

test('no output shows a password', () => {
  const key = fc.constantFrom('check = ', 'check=', 'CHECK = ', 'check: ', 'check ', 'chek = ', 'check_url = ')
  return fc.assert(
    fc.property(key, fc.oneof(url, command), fc.constantFrom('healthy::web', 'default'), (before, check, section) => {
      const texts = { haResources, agentsIni: `[${section}]\n${before}${check}\n` }
      const files = filesOf(texts)
      const { problems, notes } = checkSettings(files, host)
      for (const format of ['text', 'json', 'gcc'] as const)
        expect(renderProblems(problems, files, { format, color: false, notes })).not.toMatch(trace)
      // A check that a comment has cut off is refused, but shown as it is read.
      const operations = (
        / [#;]\S/.test(check) ? checkSettings(files, host) : read(texts, host)
      ).settings?.operations.get('healthy::web')
      expect(operations ? sayOperations(operations, []).join() : '').not.toMatch(trace)
      expect(withoutCheckSecrets(`# check = ${check.split('\n')[0]}`)).not.toMatch(trace)
    }),
    { numRuns: runs(30_000) },
  )
})

test('a URL goes to the host that was meant, or gets a message', () =>
  fc.assert(
    fc.property(
      password,
      fc.constantFrom('127.0.0.1', 'web'),
      fc.constantFrom('', '/', ':81/up'),
      (secret, name, end) => {
        const texts = { haResources, agentsIni: `[healthy::web]\ncheck = http://me:${secret}@${name}${end}\n` }
        const { problems, settings } = checkSettings(filesOf(texts), anyHost)
        const target = settings?.operations.get('healthy::web')?.check?.target
        if (problems.length === 0) expect(target?.by === 'http' && new URL(target.url).hostname).toBe(name)
      },
    ),
    { numRuns: runs(10_000) },
  ))

test('the password in the URL of webui:: is hidden too', () =>
  fc.assert(
    fc.property(password, fc.constantFrom('me', 'me@home'), (secret, user) => {
      fc.pre(!/[ #]/.test(secret))
      const name = `webui::apache2::http://${user}:${secret}@127.0.0.1/`
      const files = filesOf({ haResources: `gamma ${name}\n`, agentsIni: `[${name}x]\n` })
      const shown = renderProblems(checkSettings(files, anyHost).problems, files, { format: 'text', color: false })
      expect(shownName(name) + shown).not.toMatch(trace)
    }),
    { numRuns: runs(5_000) },
  ))
