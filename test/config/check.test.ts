/** The keys of a check in agents.ini, and `healthy::` in haresources. */
import { describe, expect, test } from 'vitest'
import type { HostFacts } from '../../src/config/inputs.ts'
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
    ['htp://u:secret@web/', 'write check = http://***@web/'],
    ['tcp:/web:80', 'write check = tcp://web:80'],
    ['/bin/x -pSECRET', 'write check = command /bin/x ***'],
    ['comand /bin/x', 'write check = command /bin/x'],
    ['ftp://web', 'check = command PROGRAM ARGUMENTS'],
    ['tcp://web', 'tcp://web:8080'],
    ['tcp://web:0', 'tcp://web:8080'],
    ['tcp://web:65536', 'tcp://web:8080'],
    ['http://web:http/', 'http://web:8080'],
    ['http://monitor:AB/SECRET@web/', 'write / as %2F'],
    ['http://monitor:100%@web/', '% as %25'],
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
    expect(problems('http://u:secret@web/')).toEqual([expect.stringContaining('error HA411')])
    // "80/" may be a password, so tandemd closes the file.
    expect(problems('http://web:80/@')).toEqual([expect.stringContaining('warning HA411')])
    expect(problems('http://web:80/')).toEqual([])
  })

  test('whose program is missing is refused by a reload, but does not prevent a start', () => {
    const host = { ...anyHost, programAt: () => [] }
    const texts = (program: string) => ({ haCf, haResources, agentsIni: `[web]\ncheck = command ${program}\n` })
    expect(briefly(checkSettings(filesOf(texts('/bin/gone')), host))).toEqual(['error HA420 2:9'])
    expect(briefly(read(texts('/bin/gone'), host))).toEqual(['warning HA420 2:9'])
    expect(briefly(checkSettings(filesOf(texts('/srv/data/bin/up')), host))).toEqual([])
  })
})

describe('the keys of one kind of check', () => {
  test('are read', () => {
    const keys = 'check_host = www.example.com:8443\ncheck_status = 200, 4xx\ncheck_text = "a # b"'
    expect(checkOf(`check = https://web/\n${keys}`)).toMatchObject({
      host: 'www.example.com:8443',
      status: '200, 4xx',
      text: 'a # b',
    })
    expect(checkOf('check = command true\ncheck_user = www-data')).toMatchObject({ user: 'www-data' })
  })

  test.each([
    ['[web]\ncheck = tcp://web:1\ncheck_text = up\n', ['error HA419 3:1']],
    ['[web]\ncheck = http://web/\ncheck_user = me\n', ['error HA419 3:1']],
    ['[web]\ncheck_host = web\n', ['error HA419 2:1']],
    ['[default]\ncheck_user = me\n[web]\ncheck = http://web/\n[Filesystem]\ncheck = command true\n', []],
    [
      '[web]\ncheck = http://web/\ncheck_host = http://web/\ncheck_status = 200-299\n',
      ['error HA409 3:14', 'error HA409 4:16'],
    ],
    ['[web]\ncheck = command true\ncheck_user = me:us\n', ['error HA409 3:14']],
  ])('%j', (text, problems) => expect(briefly(reading(text))).toEqual(problems))

  test('a user who is missing is refused by a reload, but does not prevent a start', () => {
    const texts = { haCf, haResources, agentsIni: '[web]\ncheck = command true\ncheck_user = gone\n' }
    const host = { ...anyHost, hasUser: () => false }
    expect(briefly(checkSettings(filesOf(texts), host))).toEqual(['error HA420 3:14'])
    expect(briefly(read(texts, host))).toEqual(['warning HA420 3:14'])
  })
})

describe('a check that may be misread', () => {
  test.each([
    ['http://monitor:47/SECRET@127.0.0.1/health', 'error'],
    ['http://monitor:47/SECRET@web/health', 'error'],
    ['http://monitor:47#SECRET@web:8080', 'error'],
    ['http://monitor:p@ss?word@[::1]/', 'error'],
    ['http://me:47\\SECRET@web/', 'error'],
    ['http://monitor:47 #SECRET@127.0.0.1/', 'error'],
    ['http://web:8080/users/me@example.com', 'warning'],
    ['http://127.0.0.1:8080/users/me@example.com/a', undefined],
    ['http://web/@me', undefined],
    ['http://me:a%2Fb@c@web/', undefined],
    ['command test -e /run/app/*.pid', 'error'],
    ['command test -e "/run/my app"/*.pid', 'error'],
    ['command ls /dev/sd?', 'error'],
    ['command ls /dev/sd[ab]', 'error'],
    ['command ls /run/{a,b}', 'error'],
    ['command test -e ~/up', 'error'],
    ['command test -e "$HOME/up"', 'warning'],
    ['command pgrep -f /usr/bin/java.*app', 'warning'],
    ['command find /run -name *.pid', 'warning'],
    [`command find /run -name '*.pid' -o -name \\* -o -name "a?"`, undefined],
    ['command sh -c "test -e $HOME/*"', undefined],
    ['command x -u /health?full=1 http://[::1]/?a a~b {}', undefined],
  ])('%s: %s', (text, level) => {
    const texts = { haCf, haResources, agentsIni: `[web]\ncheck = ${text}\n` }
    expect(briefly(checkSettings(filesOf(texts), anyHost))).toEqual(level ? [`${level} HA422 2:9`] : [])
    expect(read(texts).settings).toBeDefined()
  })
})

describe('healthy:: that measures another node', () => {
  const hosts: Record<string, string[]> = {
    'www.example': ['192.0.2.9', '10.0.0.100'],
    'beta.example': ['10.0.1.2'],
    backend: ['10.0.0.50'],
  }
  const host: HostFacts = {
    ...anyHost,
    hostAddresses: name => hosts[name] ?? [],
    isMine: address => address === '10.0.0.1',
    addressFacts: address =>
      address === '10.0.1.2' ? { node: 'beta' } : address === '10.0.0.1' ? { device: 'eth0' } : {},
  }
  const textsWith = (check: string, section = 'healthy::web') => ({
    haCf: `${haCf}ucast eth0 10.0.0.1\nucast eth0 10.0.0.2\n`,
    haResources: `alpha 10.0.0.100/24/eth0 [2001:db8::10]/64/eth0 healthy::web\nbeta 10.0.0.101\nbeta 10.0.0.102 db\n`,
    agentsIni: `[healthy]\ncheck = tcp://[::1]:1\n[${section}]\ncheck = ${check}\n`,
  })
  function levels(check: string, section?: string) {
    const { problems, notes } = checkSettings(filesOf(textsWith(check, section)), host)
    expect(read(textsWith(check, section), host).settings).toBeDefined()
    return [...problems, ...notes]
      .filter(({ code }) => code === 'HA421')
      .map(one => ('level' in one ? one.level : 'note'))
  }

  const spellings = [
    '10.0.0.100',
    '10.0.0.101',
    '0xa000064',
    '[::ffff:10.0.0.100]',
    '[2001:DB8:0::0010]',
    'WWW.example.',
  ]
  const nodes = ['beta', '10.0.0.2', '10.0.1.2', 'beta.example']
  const forms = [
    'http://HOST/',
    'https://me:pass@HOST:8443/up',
    'tcp://HOST:80',
    'command curl -fs http://HOST:81/up',
    `command sh -c 'wget -qO- "https://me@HOST/"|grep up'`,
    'command pg_isready -h HOST',
    'command mysqladmin --host=HOST ping',
    'command dig @HOST example.org',
    'command curl --resolve site:443:HOST https://site/',
    `command bash -c 'echo >/dev/tcp/HOST/80'`,
  ]
  test.each([...spellings, ...nodes])('%s is refused in each form, but does not prevent a start', name => {
    for (const form of forms) expect([form, levels(form.replace('HOST', name))]).toEqual([form, ['error']])
  })

  test.each([
    ['command nc -z 10.0.0.100 80', ['error']],
    ['command curl -f 10.100:80/up', ['error']],
    ['command ping -c1 2001:db8::10', ['error']],
    ['command redis-cli -h10.0.0.100 ping', ['error']],
    ['command /bin/mine --address=10.0.0.100', ['warning']],
    ['command /bin/mine beta', ['warning']],
    ['tcp://10.0.0.102:5432', ['warning']],
    ['http://10.0.0.1/', ['note']],
    ['http://alpha/', ['note']],
    ['http://backend/10.0.0.100', []],
    ['tcp://10.0.0.10:80', []],
    ['command curl http://10.0.0.1000/ http://backend/beta', []],
    ['command curl -H "Host: 10.0.0.100" http://127.0.0.1/', []],
    ['command curl --resolve www.example:443:127.0.0.1 https://www.example/', []],
    ['command dig @127.0.0.1 www.example', []],
    ['command check_http -H www.example -I 127.0.0.1', []],
  ])('%s: %j', (check, expected) => expect(levels(check)).toEqual(expected))

  test('the check of a resource may ask the address of its group', () =>
    expect(levels('tcp://10.0.0.102:5432', 'db')).toEqual([]))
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
