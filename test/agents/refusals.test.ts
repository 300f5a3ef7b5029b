/** A server or program that turns Tandem away has not failed. The agents say so, with what to do. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { BindContext, Bound } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import type { Seen } from '../../src/agents/base/results.ts'
import { judgeHealth } from '../../src/agents/nagios/health.ts'
import { readMainConfig } from '../../src/agents/nagios/mainConfig.ts'
import { nagios } from '../../src/agents/nagios/nagios.ts'
import { judgeOcf } from '../../src/agents/ocf/ocf.ts'
import { resourceD } from '../../src/agents/scripts/scripts.ts'
import { bindHere } from '../../src/agents/startedBy.ts'
import { systemd } from '../../src/agents/systemd/systemd.ts'
import { webui } from '../../src/agents/webui/webui.ts'
import { usualOperations } from '../../src/config/operations.ts'
import { monotonicClock } from '../../src/system/clock.ts'
import type { Ran } from '../../src/system/ran.ts'
import { type RunRequest, runner } from '../../src/system/runner.ts'
import { untoldCommands } from '../commandsInAdvice.ts'
import { installed } from '../madeUpHost/host.ts'
import { bindDrbd, fakeHost } from './drbd/fakeDrbd.ts'
import { fakeClock } from './fakes.ts'

installed({})

const ran = (output: string, code = 0): Ran => ({ command: 'x', ok: code === 0, end: { by: 'exit', code }, output })
const active = ran('Id=web.service\nLoadState=loaded\nActiveState=active\nSubState=running\nResult=success\n')

const contextOf = (resource: string, own: Record<string, string> = {}): BindContext =>
  ({
    resource,
    node: 'alpha',
    configDir: '/etc/ha.d',
    directives: new Map(),
    operations: { ...usualOperations, own: new Map(Object.entries(own)) },
  }) as BindContext

function hostWith(run: (request: RunRequest) => Ran, more: object = {}): Host {
  const files = new Map<string, string>()
  const write = async (name: string, text: string) => void files.set(name, text)
  return {
    clock: fakeClock(),
    run: async (request: RunRequest) => run(request),
    exists: (path: string) => /^\/run\/systemd\/system$|^\/lib\/systemd\/system\/web\.service$/.test(path),
    isExecutable: () => false,
    sinceBoot: { path: (name: string) => name, read: (name: string) => files.get(name), write },
    ...more,
  } as unknown as Host
}

function expectRefusal(seen: Seen, status: Seen['status'], why: string, command: string): void {
  expect(seen).toMatchObject({ status, why: expect.stringContaining(why) })
  expect(seen.advice?.commands.map(step => step.command).join('\n')).toContain(command)
  expect(untoldCommands(seen)).toEqual([])
}

function expectFailure(seen: Seen): void {
  expect(seen).toEqual({ status: 'unknown', why: expect.any(String) })
}

describe('systemd', () => {
  const unit = (): Bound => systemd('web.service', contextOf('web'))

  test.each([
    'Failed to get properties: Access denied',
    'Failed to get properties: Connection reset by peer',
    'Failed to get properties: Transport endpoint is not connected',
    'Failed to connect to bus: Connection refused',
    'Failed to connect to bus: Permission denied',
    'Failed to connect to bus: No such file or directory',
    'Failed to connect to system scope bus via local transport: Resource temporarily unavailable',
  ])('%s', async said => {
    const host = hostWith(() => ran(`${said}\n`, 1))
    const seen = await unit().monitor(host)
    expectRefusal(seen, 'unknown', said, 'systemctl status web.service')
    expect(seen.blind).toBe(true)
    expect(await unit().ready!(host)).toMatchObject([{ level: 'error', text: expect.stringContaining(said) }])
  })

  test.each(['Failed to get properties: Connection timed out', 'Failed to connect to bus: Host is down'])(
    '%s is no refusal',
    async said => expectFailure(await unit().monitor(hostWith(() => ran(`${said}\n`, 1)))),
  )

  test('a new manager takes a unit for running if it was started here, and for unknown otherwise', async () => {
    const denied = ran('Failed to get properties: Access denied\n', 1)
    let answer = denied
    const host = hostWith(() => answer)
    const resource = { name: 'web', agent: 'web', args: [], address: false }
    const probe = () => bindHere(resource, contextOf('web'), host).monitor(host, 'probe')
    expect(await probe()).toMatchObject({ status: 'unknown' })
    answer = active
    expect(await probe()).toEqual({ status: 'running' })
    answer = denied
    expectRefusal(await probe(), 'running', 'Access denied', 'systemctl status')
  })
})

describe('webui', () => {
  const look = (status: number, own: Record<string, string>): Promise<Seen> => {
    const bound = webui.bind(['web', 'http://me:secret@127.0.0.1/'], contextOf('webui::web', own)) as Bound
    return bound.monitor(hostWith(() => active, { use: () => async () => ({ status, text: 'go away' }) }))
  }

  test.each([
    [401, { status: '200' }],
    [401, { text: 'Nagios' }],
    [403, { status: '2xx', text: 'Nagios' }],
    [429, { status: '200' }],
  ])('%i with %j', async (status, own) => {
    const seen = await look(status, own)
    expectRefusal(seen, 'running', `answers ${status}`, 'tandem reload')
    expect(JSON.stringify(seen)).not.toContain('secret')
  })

  test('a page that is expected with 401 must have its text', async () =>
    expectFailure(await look(401, { status: '401', text: 'Nagios' })))
})

describe('an OCF agent with exit code 4', () => {
  test('is turned away', () => {
    const seen = judgeOcf(ran('ocf-exit-reason:Insufficient permissions to get route information\n', 4))
    expectRefusal(seen, 'unknown', 'Insufficient permissions', 'tandem check --live')
  })

  // pgsql and postfix use this code in monitor if the service cannot write.
  test.each(['Directory /srv/pg is not writable by postgres', "Can't create directory /run/pg"])(
    'has failed if it says: %s',
    reason => expectFailure(judgeOcf(ran(`ocf-exit-reason:${reason}\n`, 4))),
  )
})

describe('nagios', () => {
  const config = readMainConfig('status_file=/s\nstatus_update_interval=10\ncommand_file=/rw/cmd\n', '/n.cfg')!
  const good = 'status 3\ncommand read\nsocket /rw/qh\necho heard\n'

  test.each([
    ['echo heard', 'echo full', 'too many connections', 'ss -xp'],
    ['echo heard', 'echo Permission denied', 'Permission denied', 'namei -l /rw/qh'],
    ['status 3', 'status Permission denied', 'Permission denied', 'namei -l /s'],
    ['command read', 'command denied', 'Permission denied', 'namei -l /rw/cmd'],
  ])('%s, but %s', (was, is, why, command) =>
    expectRefusal(judgeHealth(ran(good.replace(was, is)), config), 'running', why, command),
  )

  test('a refusal does not hide a hang', () =>
    expectFailure(judgeHealth(ran('status 31\ncommand denied\nsocket /rw/qh\necho full\n'), config)))

  test('its configuration cannot be read', async () => {
    const bound = nagios.bind(['web', '/n.cfg'], contextOf('nagios::web::/n.cfg')) as Bound
    const host = hostWith(({ file }) => (file === 'perl' ? ran('/n.cfg: Permission denied\n', 13) : active))
    expectRefusal(await bound.monitor(host), 'running', 'Permission denied', 'tandem check --live')
  })
})

test('drbdsetup has no permission, and no events arrive', async () => {
  const { host, drbd, finish } = fakeHost({ role: 'Primary' })
  drbd.answers.set('drbdsetup events2', () => ({ code: 20, output: 'Operation not permitted\n' }))
  expectRefusal(await finish(bindDrbd().monitor(host)), 'unknown', 'not permitted', 'drbdsetup status r0')
})

describe('a script', () => {
  function folder(): string {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-refusals-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    return dir
  }

  test.each([
    ['running', 'running'],
    ['stopped', 'stopped'],
  ] as const)('says %s, and names a refusal in words that do not count', async (word, status) => {
    const dir = folder()
    const file = join(dir, 'svc')
    writeFileSync(file, `#!/bin/sh\n: status\necho 'tandem-refused: the token is not OK for running'\necho ${word}\n`, {
      mode: 0o755,
    })
    const host = { run: runner(join(dir, 'run'), monotonicClock) } as Host
    const seen = await resourceD(file, ['a b'], contextOf('svc')).monitor(host)
    if (status === 'running') expectRefusal(seen, status, 'the token is not OK', 'tandem check --live')
    else expect(seen).toEqual({ status, plain: true })
  })

  test.each([
    [401, true],
    [403, true],
    [429, false],
    [500, false],
  ])('routed-address runs after %i; a refusal: %s', async (code, isRefusal) => {
    const dir = folder()
    mkdirSync(join(dir, 'run'))
    writeFileSync(join(dir, 'run/routed-address.203.0.113.10'), '')
    // The settings are shell code, so they can replace the programs. No request is sent.
    const programs = `cksum() { echo 1; }\ncurl() { echo 'HTTP/1.1 ${code}' >"$headers"; return 22; }\n`
    writeFileSync(join(dir, 'routed-address.conf'), `api=http://127.0.0.1:1\ntoken=secret\n${programs}`)
    const run = runner(join(dir, 'logs'), monotonicClock)
    const env = { HA_DIR: dir, HA_RSCTMP: join(dir, 'run') }
    const host = {
      run: (request: RunRequest) => run({ ...request, env: { ...request.env, ...env } }),
    } as Host
    const script = join(import.meta.dirname, '../../etc-examples/routed-address/routed-address')
    const seen = await resourceD(script, ['203.0.113.10'], contextOf('routed-address')).monitor(host)
    if (isRefusal) expectRefusal(seen, 'running', `refused the login (${code})`, 'tandem check --live')
    else expect(seen).toEqual({ status: 'running' })
  })
})
