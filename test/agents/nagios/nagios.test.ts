import { describe, expect, test } from 'vitest'
import type { BindContext, Bound } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { isProblem } from '../../../src/agents/base/results.ts'
import { judgeHealth } from '../../../src/agents/nagios/health.ts'
import { readMainConfig } from '../../../src/agents/nagios/mainConfig.ts'
import { nagios } from '../../../src/agents/nagios/nagios.ts'
import type { Ran } from '../../../src/system/ran.ts'
import type { RunRequest } from '../../../src/system/runner.ts'

const ran = (output: string, code = 0): Ran =>
  ({ ok: code === 0, end: { by: 'exit', code }, output, command: 'perl' }) as unknown as Ran

const path = '/etc/nagios4/nagios.cfg'

describe('the main configuration', () => {
  test('a relative path begins at the folder of the file', () => {
    const text = 'status_file=../s\nretain_state_information=1\nstate_retention_file=var/r\n'
    expect(readMainConfig(text, path)).toMatchObject({ statusFile: '/etc/s', stateFile: '/etc/nagios4/var/r' })
  })
  test('has the paths; the last line of a setting counts', () => {
    const text = `status_file=/old
 # status_file=/no
 status_file = /var/status.dat 
status_update_interval=5
command_file=/rw/nagios.cmd
`
    expect(readMainConfig(text, path)).toMatchObject({
      statusFile: '/var/status.dat',
      statusEveryMs: 5_000,
      querySockets: ['/rw/nagios.qh', '/rw/naemon.qh'],
      commandFile: '/rw/nagios.cmd',
    })
  })
  test('without external commands there is no command file', () => {
    const text = 'status_file=/s\ncheck_external_commands=0\ncommand_file=/rw/nagios.cmd\nquery_socket=/q\n'
    expect(readMainConfig(text, path)).toMatchObject({
      commandFile: undefined,
      querySockets: ['/q'],
      statusEveryMs: 60_000,
    })
  })
  test('a value with very many blanks is read in linear time', () => {
    const text = `temp_file=x${' '.repeat(2_000_000)}x\nstatus_file=/s\n`
    expect(readMainConfig(text, path)).toMatchObject({ statusFile: '/s' })
  })

  test('without status_file it cannot be used', () => expect(readMainConfig('log_file=/l\n', path)).toBeUndefined())
})

describe('health', () => {
  const config = readMainConfig('status_file=/s\nstatus_update_interval=10\ncommand_file=/rw/nagios.cmd\n', path)!
  const good = 'status 3\ncommand read\nsocket /rw/nagios.qh\necho heard\n'
  test('is good with an answer, a new status file, and a pipe that is read', () => {
    expect(judgeHealth(ran(good), config)).toEqual({ status: 'running' })
    expect(judgeHealth(ran('status 30\ncommand read\n'), config)).toEqual({ status: 'running' }) // no socket: Icinga 1
  })
  test.each([
    ['echo heard', 'echo silent', 'the daemon does not answer on /rw/nagios.qh within 2 s: it hangs'],
    [
      'echo heard',
      'echo cut',
      'the daemon closes connections to /rw/nagios.qh without an answer: its main process has ended',
    ],
    [
      'echo heard',
      'echo Connection refused',
      'the daemon does not accept connections to /rw/nagios.qh: Connection refused',
    ],
    ['status 3', 'status 31', 'the daemon has not written /s for 31 s: it hangs'],
    ['status 3', 'status No such file or directory', 'the status file /s cannot be read: No such file or directory'],
    [
      'command read',
      'command unread',
      'nothing reads /rw/nagios.cmd, so the daemon receives no commands until it is restarted',
    ],
  ])('%s, but %s', (was, is, why) =>
    expect(judgeHealth(ran(good.replace(was, is)), config)).toEqual({ status: 'unknown', why }),
  )
  test('is unknown if the check failed', () => {
    expect(judgeHealth(ran('status 3\n', 2), config).status).toBe('unknown')
    expect(judgeHealth(ran(''), config).status).toBe('unknown')
  })
})

describe('the resource', () => {
  const context = (resource: string): BindContext => ({
    resource,
    group: 'web' as BindContext['group'],
    node: 'alpha' as BindContext['node'],
    configDir: '/etc/ha.d',
    directives: new Map(),
  })
  function setUp(files: readonly string[], answers: Readonly<Record<string, Ran>> = {}) {
    const runs: string[] = []
    const notes: string[] = []
    let active = 'inactive'
    const host = {
      clock: { nowMs: () => 0, after: () => () => {} },
      exists(path: string) {
        // The file may be on a disk that hangs.
        if (path.endsWith('.cfg')) throw new Error(`the manager itself accesses ${path}`)
        return files.includes(path)
      },
      isExecutable: (path: string) => files.includes(path),
      note: (text: string) => notes.push(text),
      async run({ file, args, user }: RunRequest) {
        const words = args.filter(word => !word.startsWith('-')).join(' ')
        if (user !== undefined) return runs.push(`as ${user} ${file} ${words}`) && answers[`as ${user}`]
        if (file === 'perl' && args[1]!.includes('broker_module')) return answers['programs'] ?? ran('end\n')
        if (file === 'perl' && args[1]!.includes('%is_wanted'))
          return runs.push(`settings ${args[3]}`) && answers['settings']
        const places = file === 'perl' ? args.filter(arg => arg.endsWith('.cfg')) : []
        if (places.length > 0) {
          const found = places.find(path => files.includes(path))
          return ran(found === undefined ? 'none\n' : `found ${found}\n`)
        }
        runs.push(file === 'perl' ? 'perl' : `${file} ${words}`.trim())
        if (file === 'systemctl' && args.includes('start')) active = 'active'
        if (file === 'systemctl') return ran(`LoadState=loaded\nActiveState=${active}\nSubState=x\nResult=success\n`)
        return answers[file] ?? ran('')
      },
    } as unknown as Host
    return { host, runs, notes }
  }
  const bind = (args: readonly string[], resource = ['nagios', ...args].join('::')): Bound => {
    const bound = nagios.bind(args, context(resource))
    if (isProblem(bound)) throw new Error(bound.problem)
    return bound
  }
  const debian = ['/lib/systemd/system/nagios4.service', '/etc/nagios4/nagios.cfg', '/usr/sbin/nagios4']
  const fine = { settings: ran('status_file=/s\ncommand_file=/rw/nagios.cmd\n'), perl: ran('fine\n') }

  test('is nagios4 in Debian, and its configuration is checked before the start', async () => {
    const { host, runs } = setUp(debian, fine)
    expect(await bind([]).start(host, { holdUntilMs: undefined })).toEqual({ ok: true })
    expect(runs.filter(run => !run.startsWith('systemctl show'))).toEqual([
      '/usr/sbin/nagios4 /etc/nagios4/nagios.cfg',
      'settings /etc/nagios4/nagios.cfg',
      'perl',
      'systemctl start nagios4.service',
    ])
  })

  test('is not started with a wrong configuration', async () => {
    const output = 'Reading configuration data...\n   Error: Could not find any host matching "web"\nTotal Errors: 1\n'
    const { host, runs } = setUp(debian, { ...fine, '/usr/sbin/nagios4': ran(output, 1) })
    expect(await bind(['nagios4']).start(host, { holdUntilMs: undefined })).toEqual({
      ok: false,
      why: 'nagios4 was not started, because its configuration has errors: Could not find any host matching "web"; to see all, type: nagios4 -v /etc/nagios4/nagios.cfg',
    })
    expect(runs).not.toContain('systemctl start nagios4.service')
  })

  test.each([
    ['', 0, true],
    ['Error: Could not find any host matching "web"\n', 1, false],
    ['there is no user naemon\n', 2, true],
  ])('Naemon refuses root, so its own user checks the configuration: %j', async (output, code, ok) => {
    const files = ['/lib/systemd/system/naemon.service', '/etc/naemon/naemon.cfg', '/usr/bin/naemon']
    const refusal = ran('ERROR: do not start naemon as root user.\n', 1)
    const { host, runs } = setUp(files, { ...fine, '/usr/bin/naemon': refusal, 'as naemon': ran(output, code) })
    expect(await bind([], 'naemon').start(host, { holdUntilMs: undefined })).toMatchObject({ ok })
    expect(runs).toContain('as naemon /usr/bin/naemon /etc/naemon/naemon.cfg')
  })

  test('an instance of nagios@.service is checked with the program of Debian', async () => {
    const { host } = setUp(debian, { ...fine, '/usr/sbin/nagios4': ran('Error: no hosts\n', 1) })
    expect(await bind(['nagios@north', '/srv/north.cfg']).start(host, { holdUntilMs: undefined })).toEqual({
      ok: false,
      why: expect.stringContaining('no hosts; to see all, type: nagios4 -v /srv/north.cfg'),
    })
  })

  test('is not started without its broker module', async () => {
    const { host, runs } = setUp(debian, { ...fine, programs: ran('module\t/lib/a.o\t/lib/a.o\tmissing\nend\n') })
    expect(await bind([]).start(host, { holdUntilMs: undefined })).toEqual({
      ok: false,
      why: expect.stringMatching(/^\/lib\/a\.o is not installed; .* broker module/),
    })
    expect(runs).not.toContain('systemctl start nagios4.service')
  })

  test('removes a command file that is a plain file', async () => {
    const { host, notes } = setUp(debian, { ...fine, perl: ran('removed\n') })
    await bind([]).start(host, { holdUntilMs: undefined })
    expect(notes).toEqual(['nagios: removed /rw/nagios.cmd, which was a plain file and not a pipe'])
  })

  test('is not checked again while it runs', async () => {
    const { host, runs } = setUp(debian, fine)
    const bound = bind([])
    await bound.start(host, { holdUntilMs: undefined })
    runs.length = 0
    expect(await bound.start(host, { holdUntilMs: undefined })).toEqual({ ok: true })
    expect(runs).not.toContain('/usr/sbin/nagios4 /etc/nagios4/nagios.cfg')
  })

  test('finds its configuration by its unit or by its argument', async () => {
    const { host } = setUp(['/lib/systemd/system/naemon.service'])
    expect(await bind([], 'naemon').start(host, { holdUntilMs: undefined })).toEqual({
      ok: false,
      why: 'the main configuration file of naemon is missing (/etc/naemon/naemon.cfg); write naemon::naemon::/path/to/nagios.cfg in haresources',
    })
    const { host: other, runs } = setUp(['/lib/systemd/system/mon.service'], fine)
    await bind(['mon', '/opt/mon.cfg']).start(other, { holdUntilMs: undefined })
    expect(runs.some(run => run.endsWith('/opt/mon.cfg'))).toBe(true)
  })

  test.each([
    [['a', 'b', 'c'], 'nagios has 3 arguments; write nagios[::UNIT[::MAIN-CONFIG-FILE]]'],
    [['-x'], '"-x" is not a systemd unit'],
  ])('%j is a problem', (args, problem) => expect(nagios.bind(args, context('nagios'))).toEqual({ problem }))
})
