/** What takes too long, or is too rare, for the tests with real systemd in test/systemd/units.test.ts. */

import { describe, expect, test } from 'vitest'
import type { BindContext } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { cannot, might } from '../../../src/agents/base/results.ts'
import { agentFacts } from '../../../src/agents/builtins.ts'
import { usefulLine } from '../../../src/agents/systemd/journal.ts'
import { systemd } from '../../../src/agents/systemd/systemd.ts'
import type { Outcome } from '../../../src/common/types.ts'
import { usualOperations } from '../../../src/config/operations.ts'
import { readSettings } from '../../../src/config/readSettings.ts'
import type { Ran } from '../../../src/system/ran.ts'
import type { RunRequest } from '../../../src/system/runner.ts'
import { fakeClock } from '../fakes.ts'

type Properties = Record<string, string>
const minuteMs = 60_000
const noLease = { holdUntilMs: undefined }

/** A systemd whose starts and stops never end by themselves; the test changes the units. */
function slowSystemd(units: Record<string, Properties>, operations: Partial<BindContext['operations']> = {}) {
  const clock = fakeClock()
  const cutOff = new AbortController()
  const jobs = { listed: '', stops: [] as string[][], stopEnds: false, kills: 0 }
  const shown = (name: string): string =>
    Object.entries({ Id: name, LoadState: 'loaded', ActiveState: 'inactive', Result: 'success', ...units[name] })
      .map(([key, value]) => `${key}=${value}\n`)
      .join('')
  function run(request: RunRequest): Promise<Ran> {
    const [, verb, , , ...names] = request.args
    const ended = (end: Ran['end'], output = ''): Ran => ({ command: 'systemctl', ok: end.by === 'exit', end, output })
    if (verb === 'show') return Promise.resolve(ended({ by: 'exit', code: 0 }, names.map(shown).join('\n')))
    if (verb === 'list-jobs') return Promise.resolve(ended({ by: 'exit', code: 0 }, jobs.listed))
    if (verb === 'kill') jobs.kills += 1
    if (verb === 'kill') return Promise.resolve(ended({ by: 'exit', code: 0 }))
    if (verb === 'stop') jobs.stops.push(request.args.slice(2))
    if (verb === 'stop' && jobs.stopEnds) return Promise.resolve(ended({ by: 'exit', code: 0 }))
    return new Promise(resolve => {
      clock.after(request.timeoutMs, () => resolve(ended({ by: 'timeout', afterMs: request.timeoutMs })))
      request.cancel?.addEventListener('abort', () => resolve(ended({ by: 'refused', why: 'cancelled' })))
    })
  }
  const host = { clock, run, note: () => {}, exists: () => false, cutOff: () => cutOff.signal } as unknown as Host
  const context = { resource: 'db', operations: { ...usualOperations, ...operations } } as BindContext
  const bound = systemd('db.service', context)
  function begin(work: Promise<Outcome>): () => Outcome | undefined {
    let outcome: Outcome | undefined
    void work.then(result => {
      outcome = result
    })
    return () => outcome
  }
  return {
    bound,
    host,
    clock,
    cutOff,
    jobs,
    start: () => begin(bound.start(host, noLease)),
    stop: () => begin(bound.stop(host)),
  }
}

describe('a waiting node that lacks the program of a unit', () => {
  async function hindrances(path: string, unit: Properties = {}, more: Partial<BindContext> = {}) {
    const ExecStart = `{ path=${path} ; argv[]=${path} -f ; ignore_errors=${unit.ignores ?? 'no'} ; pid=0 }`
    const { host } = slowSystemd({ 'db.service': { ExecStart, ...unit } })
    const answer = (code: number, output = '') => ({ ok: code === 0, end: { by: 'exit', code }, output })
    const run = async (request: RunRequest) =>
      request.file === 'test'
        ? answer(request.args[1] === '/usr/bin/there' ? 0 : 1)
        : request.file === 'realpath'
          ? answer(0, request.args.slice(2).join('\n'))
          : request.args[1] === 'show'
            ? host.run(request)
            : answer(0)
    const bound = systemd('db.service', { resource: 'db', ...more } as BindContext)
    return (await bound.ready!({ ...host, run, read: () => undefined } as Host)).map(one => JSON.stringify(one))
  }
  const afterScript = { line: [{ name: 'mounter' }, { name: 'db' }] } as Partial<BindContext>

  test('is not ready, and the program is named', async () => {
    expect(await hindrances('/opt/my shop/run')).toEqual([JSON.stringify(cannot(lacks('/opt/my shop/run')))])
    expect(await hindrances('/usr/sbin/dbd', {}, afterScript)).toEqual([JSON.stringify(cannot(lacks('/usr/sbin/dbd')))])
  })

  test.each<Properties>([
    { ignores: 'yes', Type: 'forking' },
    { BindReadOnlyPaths: '/dev/log:/var/lib/db/dev/log:rbind' },
    { ExecStart: '{ path=/usr/bin/there ; argv[]=/bin/sh -c set -f; exec /usr/sbin/dbd $OPTS ; ignore_errors=no }' },
  ])('is not ready with %o either', async unit =>
    expect(await hindrances('/usr/sbin/dbd', unit)).toEqual([JSON.stringify(cannot(lacks('/usr/sbin/dbd')))]),
  )

  test('is warned of a unit that starts one of another group', async () => {
    const ofOtherGroups = () => new Map(Object.entries({ cache: 'second', nginx: 'third' }))
    expect(await hindrances('/usr/bin/there', { Requires: 'sysinit.target cache.service' }, { ofOtherGroups })).toEqual(
      [expect.stringContaining('db.service starts cache.service of the group second, which may then run on two nodes')],
    )
  })

  test('only warns if an earlier resource may bring the program', async () =>
    expect(await hindrances('/opt/run', {}, afterScript)).toEqual([JSON.stringify(might(lacks('/opt/run')))]))

  test.each<[string, string, Properties, Partial<BindContext>?]>([
    ['is there', '/usr/bin/there', {}],
    ['may fail', '/opt/run', { ignores: 'yes', Type: 'oneshot', RemainAfterExit: 'yes' }],
    ['is in another root', '/opt/run', { RootDirectory: '/jail' }],
    ['is bound into the unit', '/opt/app/run', { BindReadOnlyPaths: '/srv/v2:/opt/app:rbind' }],
    ['moves with the group', '/srv/data/run', {}, { movingFolders: ['/srv/data'] }],
  ])('is ready if the program %s', async (_, path, unit, more) =>
    expect(await hindrances(path, unit, more)).toEqual([]),
  )

  const lacks = (path: string) => `db.service runs ${path}, which is missing; install that program`
})

describe('the remains of a unit without a limit', () => {
  const stopping = {
    ActiveState: 'deactivating',
    TimeoutStopUSec: 'infinity',
    MainPID: '0',
    ExecMainPID: '7',
    ControlPID: '0',
  }

  test.each([
    ['a main process that has ended', {}, [0, 1]],
    ['a main process that lives', { MainPID: '7' }, [0, 0]],
    ['no known main process', { ExecMainPID: '0' }, [0, 0]],
    ['a stop that was ordered before', { Job: '17' }, [0, 0]],
    ['a stop command that still runs', { ControlPID: '8' }, [0, 0]],
  ])('with %s', async (_, more, kills) => {
    const { stop, clock, jobs } = slowSystemd({ 'db.service': { ...stopping, ...more } })
    stop()
    const killsAfter = (ms: number) => clock.advance(ms).then(() => jobs.kills)
    expect([await killsAfter(10_000), await killsAfter(10_000)]).toEqual(kills)
  })

  test.each([
    ['a wrapper', {}],
    ['a long ExecStop', { ControlPID: '8' }],
  ])('are not killed if the main process ends only during the stop: %s', async (_, more) => {
    const db = { ...stopping, ActiveState: 'active', MainPID: '7' }
    const { stop, clock, jobs } = slowSystemd({ 'db.service': db })
    stop()
    await clock.advance(1_000)
    Object.assign(db, stopping, more)
    await clock.advance(5 * minuteMs)
    expect(jobs.kills).toBe(0)
  })
})

describe('time limits', () => {
  test.each([
    ['15min', 910_000],
    ['1h 30min 500ms', 5_410_500],
    ['5s', 100_000],
    ['infinity', 24 * 86_400_000],
    ['1month 2w', 24 * 86_400_000],
    ['soon', 100_000],
  ])('TimeoutStartUSec=%s gives %i ms', async (limit, ms) => {
    const { bound, host } = slowSystemd({ 'db.service': { TimeoutStartUSec: limit } })
    await bound.monitor(host)
    expect(bound.timeouts.startMs).toBe(ms)
  })

  test('a start goes on beyond the limit while systemd lets it', async () => {
    const db = { TimeoutStartUSec: '2min', ActiveState: 'activating' }
    const { clock, start } = slowSystemd({ 'db.service': db })
    const outcome = start()
    await clock.advance(3 * minuteMs)
    expect(outcome()).toBeUndefined()
    db.ActiveState = 'active'
    await clock.advance(2_000)
    expect(outcome()).toEqual({ ok: true })
  })

  test('a start that only waits for another unit ends at the limit', async () => {
    const { clock, start } = slowSystemd({ 'db.service': { TimeoutStartUSec: '2min', Job: '17' } })
    const outcome = start()
    await clock.advance(3 * minuteMs)
    expect(outcome()).toEqual({ ok: false, why: 'db.service has not started within 130 s', isKilled: true })
  })

  test('the limit of agents.ini is kept exactly', async () => {
    const db = { TimeoutStartUSec: 'infinity', ActiveState: 'activating' }
    const { clock, start } = slowSystemd({ 'db.service': db }, { startTimeoutMs: 30_000 })
    const outcome = start()
    await clock.advance(30_000)
    expect(outcome()).toEqual({ ok: false, why: 'systemctl: still running after 30 s, killed' })
  })

  test('a start without a limit ends when the node is cut off', async () => {
    const { clock, cutOff, start } = slowSystemd({ 'db.service': { TimeoutStartUSec: 'infinity' } })
    const outcome = start()
    await clock.advance(2 * minuteMs)
    expect(outcome()).toBeUndefined()
    cutOff.abort()
    await clock.advance(1_000)
    expect(outcome()).toEqual({ ok: false, why: 'db.service was still starting when this node was cut off' })
  })

  test.each([
    ['7 tandemd.service stop running\n 8 db.service start waiting\n9 other.service start waiting', true],
    ['7 tandemd.service stop running\n8 db.service start waiting\n9 db@1.service start waiting', true],
    ['7 tandemd.service stop running\n8 db.service stop waiting', true],
    ['7 tandemd.service stop running\n8 db.service start waiting\n9 db@1.service start running', false],
    ['7 tandemd.service stop running', false],
    ['7 tandemd.service restart running\n8 db.service start waiting', false],
    ['8 db.service start waiting', false],
  ])('a start is withdrawn only if it waits for the stop of tandemd: %j', async (listed, isWithdrawn) => {
    const { clock, jobs, start } = slowSystemd({ 'db.service': { ConsistsOf: 'db@1.service' } })
    const outcome = start()
    await clock.advance(minuteMs / 2)
    jobs.listed = listed
    await clock.advance(minuteMs / 2)
    expect(outcome()).toEqual(isWithdrawn ? expect.objectContaining({ ok: false, isWithdrawn }) : undefined)
  })

  test('a stop that waits for the stop of tandemd is ordered again, without that wait', async () => {
    const units: Record<string, Properties> = {}
    const { clock, jobs, stop } = slowSystemd(units)
    const outcome = stop()
    await clock.advance(10_000)
    units['tandemd.service'] = { ActiveState: 'deactivating' }
    Object.assign(jobs, { listed: '7 tandemd.service stop running\n8 db.service stop waiting', stopEnds: true })
    await clock.advance(10_000)
    expect(jobs.stops).toEqual([['db.service'], ['--job-mode=ignore-dependencies', 'db.service']])
    expect(outcome()).toEqual({ ok: true })
  })

  test('a stop fails if a part keeps its job', async () => {
    const { clock, jobs, stop } = slowSystemd({
      'db.service': { ConsistsOf: 'db@1.service' },
      'db@1.service': { Job: '9' },
    })
    jobs.stopEnds = true
    const outcome = stop()
    await clock.advance(10 * minuteMs)
    expect(outcome()).toEqual({ ok: false, why: 'after the stop, systemd still has a job for db@1.service' })
  })

  test('the last resort gets the parts, and their limits', async () => {
    const { bound, host } = slowSystemd({
      'db.service': { ConsistsOf: 'db@1.service', TimeoutStopUSec: '1min 30s', TriggeredBy: 'db.socket' },
      'db@1.service': { TimeoutStopUSec: '1h' },
    })
    await bound.monitor(host)
    const others = ['db.socket', 'db@1.service']
    expect(bound.lastStop?.(host)).toEqual({ by: 'unit', unit: 'db.service', others, limitMs: 3_700_000 })
  })
})

describe('parts', () => {
  const shell = {
    Type: 'oneshot',
    ActiveState: 'active',
    Wants: 'a.service b.service',
    ConsistsOf: 'a.service b.service',
  }
  const statusWith = async (b: Properties): Promise<string> => {
    const { bound, host } = slowSystemd({ 'db.service': shell, 'a.service': { ActiveState: 'active' }, 'b.service': b })
    return (await bound.monitor(host)).status
  }
  test('one that was added after the start is no failure', async () =>
    expect(await statusWith({ InactiveExitTimestampMonotonic: '0' })).toBe('running'))
  test.each<Properties>([
    { InactiveExitTimestampMonotonic: '5' },
    { InactiveExitTimestampMonotonic: '0', AssertResult: 'no', AssertTimestampMonotonic: '5' },
    { ActiveState: 'activating', SubState: 'auto-restart' },
    { ActiveState: 'failed', Type: 'oneshot', RemainAfterExit: 'no' },
  ])('one with %j is', async b => expect(await statusWith(b)).toBe('unknown'))
})

test.each([
  ['nginx: [emerg] bind() to 0.0.0.0:80 failed\nnginx: [emerg] still could not bind()', /^nginx: .*0.0.0.0:80 failed$/],
  ['reading the settings\ngiving up', /^giving up$/],
  ['x.service: Failed to locate executable /bin/x: No such file or directory', /^Failed to locate executable/],
  ['', /^Main process exited, code=exited, status=1/],
  ['0 [Warning] Could not increase the number of files\n0 [ERROR] InnoDB: no redo log', /no redo log/],
  ['Error: pg_ctl start exited with status 1:\nUTC [7] FATAL:  the locale is missing', /locale is missing/],
])('the useful line of a journal with %j', (said, line) => {
  const end =
    "x.service: Main process exited, code=exited, status=1/FAILURE\nx.service: Failed with result 'exit-code'."
  expect(usefulLine('x.service', `Starting x.service...\n${said}\n${end}\nFailed to start x.service.\n`)).toMatch(line)
})

test('haresources takes the escapes of systemd in a name, and no other backslash', () => {
  const codesOf = (name: string): readonly string[] => {
    const files = {
      haCf: { name: 'ha.cf', text: 'node alpha beta\nbcast eth0\n' },
      haResources: { name: 'haresources', text: `alpha ${name}\n` },
      authKeys: { name: 'authkeys', text: undefined },
    }
    return readSettings(files, { nodeName: 'alpha', hasScript: () => true, factsOf: agentFacts.factsOf }).problems.map(
      ({ code }) => code,
    )
  }
  expect(codesOf('srv-my\\x2ddata.mount')).not.toContain('HA211')
  expect(codesOf('srv-my\\data.mount')).toContain('HA211')
})

describe('a unit that was started before its file system was mounted', () => {
  const line = [
    { name: 'fs', agent: 'Filesystem', args: ['/dev/drbd0', '/data'] },
    { name: 'db', agent: 'db', args: [] },
  ]

  /** `faults.silent` names the unit about which systemd does not answer. */
  function early() {
    const clock = fakeClock()
    const faults = { silent: '', refusesKill: false }
    const db = { ActiveState: 'active', ControlGroup: '/db', TasksCurrent: '6', InvocationID: 'first' }
    const units = {
      'db.service': Object.assign(db, { InactiveExitTimestampMonotonic: '1000000' }),
      '/data': { ActiveState: 'active', Where: '/data', ActiveEnterTimestampMonotonic: '9000000' },
    }
    const calls: string[] = []
    async function run({ args: [, verb, , , ...names] }) {
      const ended = (code, output = '') => ({ command: 'systemctl', ok: code === 0, end: { by: 'exit', code }, output })
      if (verb !== 'show') calls.push(verb)
      if (names.includes(faults.silent) || (verb === 'kill' && faults.refusesKill)) return ended(1, 'Timed out')
      if (verb !== 'show') Object.assign(db, { ActiveState: 'inactive', ControlGroup: '' })
      const shown = name => Object.entries({ Id: name, LoadState: 'loaded', ...units[name] }).map(one => one.join('='))
      return ended(0, names.map(name => shown(name).join('\n')).join('\n\n'))
    }
    const host = { clock, run, exists: () => true, read: () => undefined, note() {} }
    const bound = systemd('db.service', { resource: 'db', operations: usualOperations, line })
    async function stop() {
      const stopping = bound.stop(host)
      await clock.advance(5 * minuteMs)
      return stopping
    }
    return { faults, calls, stop, monitor: purpose => bound.monitor(host, purpose) }
  }
  const broken = { status: 'unknown', why: 'db.service was started before /data was mounted', isBroken: true }

  test('is killed before its stop, also if no monitor has seen it', async () => {
    const { stop, calls } = early()
    expect([await stop(), calls]).toEqual([{ ok: true }, ['kill', 'stop']])
  })

  test.each([
    [{ refusesKill: true }, /^db.service still has processes after SIGKILL.*Timed out/],
    [{ silent: 'db.service' }, /Timed out/],
  ])('gets no orderly stop with %o', async (fault, why) => {
    const { faults, monitor, stop, calls } = early()
    expect(await monitor('probe')).toEqual(broken)
    Object.assign(faults, fault)
    expect((await stop()).why).toMatch(why)
    expect(calls).not.toContain('stop')
  })

  test('is found when systemd answers again, and not forgotten when it does not', async () => {
    const { faults, monitor } = early()
    faults.silent = '/data'
    await monitor('probe')
    faults.silent = ''
    expect(await monitor()).toEqual(broken)
    faults.silent = '/data'
    expect(await monitor('probe')).toEqual(broken)
  })
})
