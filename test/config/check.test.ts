/** The keys of a check in agents.ini, and `healthy::` in haresources. */
import { describe, expect, test } from 'vitest'
import { checkSettings } from '../../src/config/readSettings.ts'
import { anyHost, briefly, filesOf, read, settingsOf } from './reading.ts'

const haResources = 'alpha 10.0.0.100/24/eth0 Filesystem::/dev/sdb::/srv/data::ext4 web\n'
const haCf = 'deadtime 10\nbcast eth0\nnode alpha beta\nauto_failback off\nsplit_policy take\nunfenced_takeover yes\n'
const checkOf = (lines: string) =>
  settingsOf({ haResources, agentsIni: `[web]\n${lines}\n` }).operations.get('web')!.check!
const reading = (agentsIni: string, line = haResources) => read({ haCf, haResources: line, agentsIni })

describe('a check', () => {
  test.each([
    ['tcp://127.0.0.1:80', { by: 'tcp', host: '127.0.0.1', port: 80 }],
    ['TCP://localhost:5432/  # the database', { by: 'tcp', host: 'localhost', port: 5432 }],
    ['tcp://[::1]:80', { by: 'tcp', host: '::1', port: 80, shown: 'tcp://[::1]:80' }],
    ['"http://[2001:db8::1]:8080/a;b"', { by: 'http', url: 'http://[2001:db8::1]:8080/a;b' }],
    ['https://u:secret@web/up?key=1', { url: 'https://u:secret@web/up?key=1', shown: 'https://web/up' }],
    ['command true', { by: 'command', program: 'true', args: [] }],
    ['command /bin/x -pSECRET ; why', { args: ['-pSECRET'], shown: '/bin/x' }],
    [`command sh -c 'a | b ; c # d' # "why`, { program: 'sh', args: ['-c', 'a | b ; c # d'] }],
    [
      String.raw`command "/my bin/x" a\ b "" --t="it's \"so\" \d" a#b http://h/?a=1&b=2 up$`,
      { program: '/my bin/x', args: ['a b', '', String.raw`--t=it's "so" \d`, 'a#b', 'http://h/?a=1&b=2', 'up$'] },
    ],
    [`"command x 'a b'"`, { program: 'x', args: ['a b'] }],
  ])('%s', (text, target) => expect(checkOf(`check = ${text}`).target).toMatchObject(target))

  test.each([
    ['', { rise: 1, fall: 2, timeoutMs: 5_000, certificate: true }],
    ['monitor_interval = 500ms', { timeoutMs: 1_000 }],
    ['monitor_interval = 3s', { timeoutMs: 3_000 }],
    ['monitor_timeout = 30s', { timeoutMs: 30_000 }],
    ['monitor_timeout = 30s\ncheck_timeout = 200ms', { timeoutMs: 200 }],
    ['rise = 3\nfall = 4\ncheck_certificate = off', { rise: 3, fall: 4, certificate: false }],
  ])('with %j', (lines, expected) => expect(checkOf(`check = tcp://web:1\n${lines}`)).toMatchObject(expected))

  test.each([
    ['127.0.0.1:80', 'write check = tcp://127.0.0.1:80'],
    ['htp://web/up', 'write check = http://web/up'],
    ['htp://u:secret@web/', 'write check = http://u:***@web/'],
    ['tcp:/web:80', 'write check = tcp://web:80'],
    ['/bin/x -q', 'write check = command /bin/x -q'],
    ['comand /bin/x', 'write check = command /bin/x'],
    ['ftp://web', 'check = command PROGRAM ARGUMENTS'],
    ['tcp://web', 'tcp://web:8080'],
    ['tcp://web:0', 'tcp://web:8080'],
    ['tcp://web:65536', 'tcp://web:8080'],
    ['http://web:http/', 'http://web:8080'],
    ['tcp://:80', 'tcp://127.0.0.1:80'],
    ['http:///health', 'http://127.0.0.1/health'],
    ['tcp://127.0.1:80', 'tcp://127.0.0.1:80'],
    ['tcp://10.0.0.256:80', 'tcp://127.0.0.1:80'],
    ['tcp://::1:80', 'tcp://[::1]:80'],
    ['tcp://web:80/up', 'write check = tcp://web:80'],
    ['http://web/ fall=2', 'a line of its own'],
    ['command', 'command /usr/bin/pg_isready'],
    ['command x "a b', 'add it'],
    ['command x \\', 'write one line'],
    ['command ./x', 'the whole path'],
    ['command A=1 x', 'command env NAME=VALUE'],
    ['command x | grep y', "sh -c '...'"],
    ['command x >/tmp/y', "sh -c '...'"],
    ['command x; y', "sh -c '...'"],
    ['command x && y', "sh -c '...'"],
    ['command x $HOME', "sh -c '...'"],
  ])('%s is one error, which says what to write', (text, fix) => {
    const found = reading(`[web]\ncheck = ${text}\nfall = 3\nmonitor_interval = 500ms\n`)
    expect(briefly(found)).toEqual(['error HA419 2:9'])
    expect(found.problems[0]!.fix).toContain(fix)
  })

  test.each([
    ['[web]\ncheck =\n', ['error HA405 2:1']],
    ['[web]\nrise = 2\nfall = 2\ncheck_timeout = 1\n', ['error HA419 2:1', 'error HA419 3:1', 'error HA419 4:1']],
    ['[default]\nfall = 2\n', ['error HA419 2:1']],
    ['[default]\nfall = 2\n[web]\ncheck = tcp://web:1\n', []],
    ['[Filesystem]\nfall = 2\n[web]\ncheck = tcp://web:1\n', ['error HA419 2:1']],
    ['[default]\ncheck = tcp://web:1\n', ['error HA419 2:1']],
    ['[web]\ncheck = tcp://web:1\nfall = 0\nrise = x\n', ['error HA409 3:8', 'error HA409 4:8']],
    ['[web]\ncheck = tcp://web:1\nmonitor_interval = 100ms\n', []],
    ['[web]\ncheck = command true\nmonitor_interval = 100ms\n', ['warning HA410 3:20']],
  ])('%j', (text, problems) => expect(briefly(reading(text))).toEqual(problems))

  test('with a password needs a file that only root reads', () => {
    const problems = (url: string) =>
      briefly(read({ agentsIni: `[apache2]\ncheck = ${url}\n` }, {}, {}, { mode: 0o644, uid: 0 }))
    expect(problems('http://u:secret@web/')).toEqual([expect.stringContaining('HA411')])
    expect(problems('http://web:80/@')).toEqual([])
  })

  test('whose program is missing is refused by a reload, but does not prevent a start', () => {
    const host = { ...anyHost, programAt: () => [] }
    const texts = (program: string) => ({ haCf, haResources, agentsIni: `[web]\ncheck = command ${program}\n` })
    expect(briefly(checkSettings(filesOf(texts('/bin/gone')), host))).toEqual(['error HA420 2:9'])
    expect(briefly(read(texts('/bin/gone'), host))).toEqual(['warning HA420 2:9'])
    expect(briefly(checkSettings(filesOf(texts('/srv/data/bin/up')), host))).toEqual([])
  })
})

describe('healthy::', () => {
  const line = 'alpha name=lb 10.0.0.100/24/eth0 healthy::proxy\n'
  const section = '[healthy::proxy]\ncheck = http://127.0.0.1:8080/health\n'

  test('may be in several groups, and is checked every 2 s', () => {
    const found = reading(section, `${line}beta 10.0.0.101/24/eth0 healthy::proxy\n`)
    expect(found.problems).toEqual([])
    expect(found.settings!.operations.get('healthy::proxy')).toMatchObject({ monitorIntervalMs: 2_000 })
  })

  test.each([
    [`${section}monitor_interval = 500ms\nfall = 2\n`, line, []],
    ['', line, ['warning HA231 1:34']],
    ['[healthy::proxy]\nmonitor_interval = 1s\n', line, ['warning HA231 1:34']],
    [section.replace('proxy', 'prxy'), line, ['warning HA231 1:34', 'warning HA408 1:2']],
    [section.replace('http', 'htp'), line, ['error HA419 2:9']],
    [`${section}monitor_interval = off\n`, line, ['error HA419 3:20']],
    ['[healthy]\ncheck = tcp://web:1\n', line, []],
    ['[healthy]\ncheck = tcp://web:1\n', line.replace('::proxy', ''), ['error HA231 1:34']],
    [section, line.replace('proxy', 'proxy::80'), ['error HA231 1:34']],
  ])('%j with %j', (agentsIni, haresources, problems) =>
    expect(briefly(reading(agentsIni, haresources))).toEqual(problems),
  )
})
