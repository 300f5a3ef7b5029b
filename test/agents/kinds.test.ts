import { describe, expect, test } from 'vitest'
import { type BindContext, type Bound, scriptTimeouts, type Timeouts } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import { explainOcf, judgeOcf, ocf, parseOcf } from '../../src/agents/ocf/ocf.ts'
import { judgeByCode, judgeByText, lsb, resourceD } from '../../src/agents/scripts/scripts.ts'
import { judgeUnit } from '../../src/agents/systemd/family.ts'
import { unitName } from '../../src/agents/systemd/lookup.ts'
import { readUnit } from '../../src/agents/systemd/show.ts'
import { systemd } from '../../src/agents/systemd/systemd.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { type Operations, usualOperations } from '../../src/config/operations.ts'
import { logName } from '../../src/system/logs.ts'
import { explain, type Ran } from '../../src/system/ran.ts'
import type { RunRequest } from '../../src/system/runner.ts'
import { installed } from '../madeUpHost/host.ts'

installed({})

const exited = (code: number, output = ''): Ran => ({
  command: '/x status',
  ok: code === 0,
  end: { by: 'exit', code },
  output,
})
const hung: Ran = { command: '/x status', ok: false, end: { by: 'timeout', afterMs: 20_000 }, output: '' }

const context: BindContext = {
  resource: 'thing::a',
  group: 'web' as GroupName,
  node: 'alpha' as NodeId,
  configDir: '/etc/ha.d',
  directives: new Map([
    ['keepalive', '500ms'],
    ['logfile', '/var/log/ha-log'],
    ['odd name', 'x'],
  ]),
}

/** Answers each request, and records it. */
function hostAnswering(answer: (request: RunRequest) => Ran) {
  const requests: RunRequest[] = []
  const host = {
    run: async (request: RunRequest) => {
      requests.push(request)
      return answer(request)
    },
    clock: { nowMs: () => 0, after: () => () => {} },
  } as unknown as Host
  return { host, requests }
}
const noLease = { holdUntilMs: undefined }

describe('the message about an ended program', () => {
  test.each([
    [exited(5), '/x status: exit code 5'],
    [exited(1, 'one\nno such disk\n\n'), '/x status: exit code 1, it said: no such disk'],
    [hung, '/x status: still running after 20 s, killed'],
    [{ ...hung, end: { by: 'signal', signal: 'SIGSEGV' } } as Ran, '/x status: killed by SIGSEGV'],
    [{ ...hung, end: { by: 'missing', file: '/x' } } as Ran, '/x status: /x is not installed'],
    [{ ...hung, end: { by: 'refused', why: 'EAGAIN' } } as Ran, '/x status: could not be started, EAGAIN'],
    [exited(1, `\u001b[31m${'x'.repeat(500)}`), expect.stringMatching(/^.{1,240}$/)],
  ])('is correct in case %#', (ran, sentence) => {
    expect(explain(ran)).toEqual(sentence)
  })
})

describe('time limits', () => {
  const operations: Operations = { ...usualOperations, startTimeoutMs: 1, stopTimeoutMs: 2, monitorTimeoutMs: 3 }
  const kinds: readonly (readonly [string, (context: BindContext) => Bound, Timeouts])[] = [
    ['resource.d', context => resourceD('/x', [], context), scriptTimeouts],
    ['LSB', context => lsb('/x', [], context), scriptTimeouts],
    ['OCF', context => ocf({ provider: 'heartbeat', type: 'x', parameters: {} }, context), scriptTimeouts],
    ['systemd', context => systemd('x.service', context), { startMs: 100_000, stopMs: 100_000, monitorMs: 20_000 }],
  ]
  const active = 'LoadState=loaded\nActiveState=inactive\nSubState=dead\nResult=success\n'
  const notRunning: Readonly<Record<string, number>> = { lsb: 3, ocf: 7 }
  const limitsOf = async (bound: Bound): Promise<Timeouts> => {
    const { host, requests } = hostAnswering(() => exited(notRunning[bound.kind] ?? 0, active))
    const last = async (work: Promise<unknown>): Promise<number> => {
      await work
      return requests.at(-1)!.timeoutMs
    }
    return {
      startMs: await last(bound.start(host, noLease)),
      stopMs: await last(bound.stop(host)),
      monitorMs: await last(bound.monitor(host)),
    }
  }

  test.each(kinds)('%s: the default of its kind, or the value of agents.ini', async (_, bind, usual) => {
    expect(bind(context).timeouts).toEqual(usual)
    expect(await limitsOf(bind(context))).toEqual(usual)
    const bound = bind({ ...context, operations })
    expect(bound.timeouts).toEqual({ startMs: 1, stopMs: 2, monitorMs: 3 })
    expect(await limitsOf(bound)).toEqual(bound.timeouts)
  })

  test('an OCF agent gets its limit as a variable', async () => {
    const { host, requests } = hostAnswering(() => exited(0))
    await ocf({ provider: 'x', type: 'y', parameters: {} }, { ...context, operations }).stop(host)
    expect(requests[0]?.env?.['OCF_RESKEY_CRM_meta_timeout']).toBe('2')
  })
})

describe('resource.d', () => {
  test.each([
    ['running', 3, 'running'],
    ['Apache is Running', 0, 'running'],
    ['INFO:  Running OK', 0, 'running'],
    ['OK', 1, 'running'],
    ['not running', 0, 'stopped'],
    ['NOT currently Running', 0, 'stopped'],
    ['it is not\nto be seen running', 0, 'running'], // "not" is not followed by a blank on its line
    ['stopped', 0, 'stopped'],
    ['ok', 0, 'stopped'],
    ['', 0, 'stopped'],
  ])('"%s" with exit code %i: %s', (output, code, status) => {
    expect(judgeByText(exited(code, output)).status).toBe(status)
  })
  test('a status that hangs is unknown', () => {
    expect(judgeByText(hung)).toEqual({ status: 'unknown', why: expect.stringContaining('killed') })
  })
  test('gets its arguments, then the action, and the environment of Heartbeat', async () => {
    const { host, requests } = hostAnswering(() => exited(0, 'stopped'))
    await resourceD('/etc/ha.d/resource.d/thing', ['a', 'b'], context).start(host, noLease)
    expect(requests.map(({ args }) => args)).toEqual([
      ['a', 'b', 'status'],
      ['a', 'b', 'start'],
    ])
    expect(requests[1]?.env).toMatchObject({
      HA_CURHOST: 'alpha',
      HA_DIR: '/etc/ha.d',
      HA_RESOURCEDIR: '/etc/ha.d/resource.d',
      HA_keepalive: '500ms',
      HA_LOGFILE: '/var/log/ha-log',
      OCF_ROOT: '/usr/lib/ocf',
    })
    expect(Object.keys(requests[1]?.env ?? {})).not.toContain('HA_odd name')
  })
  test('a running resource is not started again', async () => {
    const { host, requests } = hostAnswering(() => exited(0, 'running'))
    expect(await resourceD('/x', [], context).start(host, noLease)).toEqual({ ok: true })
    expect(requests).toHaveLength(1)
  })
})

describe('LSB', () => {
  test.each([
    [0, 'running'],
    [1, 'stopped'],
    [2, 'stopped'],
    [3, 'stopped'],
    [4, 'unknown'],
    [5, 'unknown'],
    [150, 'unknown'],
  ])('%i: %s', (code, status) => {
    expect(judgeByCode(exited(code)).status).toBe(status)
  })
  test('scripts do not redirect to systemd, and exit code 7 of stop is a success', async () => {
    const { host, requests } = hostAnswering(() => exited(7))
    const bound = lsb('/etc/init.d/thing', [], context)
    expect(await bound.stop(host)).toEqual({ ok: true })
    expect(await bound.start(host, noLease)).toEqual({
      ok: false,
      hasExited: true,
      why: expect.stringContaining('(program is not running)'),
    })
    expect(requests[0]?.env).toMatchObject({ SYSTEMCTL_SKIP_REDIRECT: '1' })
  })
})

describe('OCF', () => {
  test.each([
    [0, 'running'],
    [7, 'stopped'],
    [5, 'stopped'],
    [8, 'running'],
    [190, 'running'],
    [191, 'running'],
    [9, 'unknown'],
    [1, 'unknown'],
    [2, 'unknown'],
    [6, 'unknown'],
  ])('monitor %i: %s', (code, status) => {
    expect(judgeOcf(exited(code)).status).toBe(status)
  })
  test('the error contains the last exit reason', () => {
    const output = "ocf-exit-reason:first\nnoise\nocf-exit-reason:Couldn't find device [/dev/x]\nmore\n"
    expect(explainOcf(exited(5, output))).toBe("/x status: exit code 5: Couldn't find device [/dev/x]")
  })
  test('exit code 5 is put down to a missing program only if the agent does not say otherwise', () => {
    for (const output of ['', "ocf-exit-reason:Setup problem: couldn't find command: mail"])
      expect(explainOcf(exited(5, output))).toContain('a program that the agent needs is not installed on this node')
  })
  test('the arguments name provider, type and parameters', () => {
    expect(parseOcf(['linbit:drbd', 'drbd_resource=r0', 'options=a=b'])).toEqual({
      provider: 'linbit',
      type: 'drbd',
      parameters: { drbd_resource: 'r0', options: 'a=b' },
    })
    expect(parseOcf(['Dummy'])).toMatchObject({ provider: 'heartbeat', type: 'Dummy' })
    for (const words of [
      [],
      ['../x'],
      ['heartbeat:..'],
      ['a:b:c'],
      ['Dummy', 'novalue'],
      ['Dummy', '=x'],
      ['Dummy', 'a b=c'],
    ]) {
      expect(parseOcf(words)).toEqual({ problem: expect.any(String) })
    }
  })
  test('the agent gets its parameters in the environment', async () => {
    const { host, requests } = hostAnswering(() => exited(0))
    await ocf({ provider: 'heartbeat', type: 'Dummy', parameters: { state: '/x' } }, context).monitor(host)
    expect(requests[0]).toMatchObject({
      file: '/usr/lib/ocf/resource.d/heartbeat/Dummy',
      args: ['monitor'],
      timeoutMs: 20_000,
    })
    expect(requests[0]?.env).toMatchObject({
      OCF_ROOT: '/usr/lib/ocf',
      OCF_RESKEY_state: '/x',
      OCF_RESOURCE_INSTANCE: expect.stringMatching(/^Dummy_[0-9a-f]{10}$/),
      OCF_RESKEY_CRM_meta_interval: '0',
      OCF_RESKEY_CRM_meta_timeout: '20000',
    })
    expect(Object.keys(requests[0]?.env ?? {}).join()).not.toMatch(/clone|master|promoted|notify/)
  })
  test('a stop succeeds after a start that was refused because the program is not installed', async () => {
    let code = 5
    const { host } = hostAnswering(() => exited(code))
    const bound = ocf({ provider: 'heartbeat', type: 'named', parameters: {} }, context)
    expect(await bound.stop(host)).toMatchObject({ ok: false }) // it may have been running before the program was removed
    expect(await bound.start(host, noLease)).toMatchObject({ ok: false })
    expect(await bound.stop(host)).toEqual({ ok: true })
    code = 0
    expect(await bound.start(host, noLease)).toEqual({ ok: true })
    code = 5
    expect(await bound.stop(host)).toMatchObject({ ok: false })
  })
  test('the monitor of Delay does not wait longer than its time limit, unless haresources says so', async () => {
    const { host, requests } = hostAnswering(() => exited(0))
    for (const parameters of [{ startdelay: '5' }, { mondelay: '3' }])
      await ocf({ provider: 'heartbeat', type: 'Delay', parameters }, context).monitor(host)
    expect(requests.map(({ env }) => env?.['OCF_RESKEY_mondelay'])).toEqual(['0', '3'])
  })
})

describe('systemd', () => {
  const shown = (load: string, active: string) =>
    exited(0, `LoadState=${load}\nActiveState=${active}\nSubState=sub\nResult=success\n`)
  test.each([
    ['loaded', 'active', 'running'],
    ['loaded', 'reloading', 'running'],
    ['loaded', 'inactive', 'stopped'],
    ['loaded', 'failed', 'stopped'],
    ['not-found', 'inactive', 'stopped'],
    ['loaded', 'deactivating', 'unknown'],
  ])('%s, %s: %s', (load, active, status) => {
    const unit = readUnit(shown(load, active))
    expect('unknown' in unit ? unit : judgeUnit('x.service', unit).status).toBe(status)
  })
  test('the state is unknown if systemctl fails', () => {
    expect(readUnit(exited(1, 'System has not been booted with systemd as init system'))).toEqual({
      unknown: expect.stringContaining('not been booted'),
    })
  })
  test('a masked unit is not started', async () => {
    const { host, requests } = hostAnswering(() => shown('masked', 'inactive'))
    expect(await systemd('x.service', context).start(host, noLease)).toEqual({
      ok: false,
      why: 'x.service is masked; type: systemctl unmask x.service',
      commands: [{ text: 'type', command: 'systemctl unmask x.service' }],
    })
    expect(requests).toHaveLength(1)
  })
  test('a start that systemd ends at the limit of the unit counts as killed', async () => {
    const said =
      'Job for x.service failed because a timeout was exceeded.\nSee "systemctl status x.service" for details.\n'
    const { host } = hostAnswering(({ action }) => (action === 'start' ? exited(1, said) : shown('loaded', 'inactive')))
    const outcome = await systemd('x.service', context).start(host, noLease)
    expect(outcome).toMatchObject({ ok: false, isKilled: true })
  })
  test('a unit name without a type is a service', () => {
    expect(unitName('nginx')).toBe('nginx.service')
    expect(unitName('srv-data.mount')).toBe('srv-data.mount')
    expect(unitName('getty@tty1')).toBe('getty@tty1.service')
    expect(unitName('--force')).toEqual({ problem: expect.any(String) })
    expect(unitName('a/b')).toEqual({ problem: expect.any(String) })
  })
})

test('log files are named by resource and action, and stay in their folder', () => {
  expect(logName('IPaddr2::10.0.0.9/24/eth0', 'start')).toBe('IPaddr2::10.0.0.9%2f24%2feth0.start.log')
  expect(logName('../../etc/passwd', 'stop')).not.toContain('/')
  expect(logName('a/b', 'stop')).not.toBe(logName('a_b', 'stop'))
  expect(logName('x'.repeat(1_000), 'stop').length).toBeLessThan(255)
})
