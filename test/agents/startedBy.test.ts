import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Bound } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import { keys } from '../../src/agents/mysql/config/settings.ts'
import { bindHere } from '../../src/agents/startedBy.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { operationsWith } from '../../src/config/operations.ts'
import { monotonicClock } from '../../src/system/clock.ts'
import { keepUnsaved, textFiles } from '../../src/system/durableFiles.ts'
import { filesHere } from '../../src/system/program.ts'
import { type RunRequest, runner } from '../../src/system/runner.ts'
import { eventually } from '../eventually.ts'
import { installed } from '../madeUpHost/host.ts'

installed({})

let dir: string
let script: string
let isRunFull: boolean
/** Not used: bindHere already has the host. */
const host = {} as Host

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-starter-'))
  mkdirSync(join(dir, 'resource.d'))
  script = join(dir, 'resource.d/svc')
  install(script)
  isRunFull = false
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

/** The resource runs while the file `up` exists. */
function install(path: string): void {
  const text = `#!/bin/sh
case $2 in
start) : >${dir}/starting; while [ -e ${dir}/slow ]; do sleep 0.05; done; : >${dir}/up ;;
stop) rm -f ${dir}/up ;;
status) [ -e ${dir}/up ] && echo running || echo stopped ;;
esac
`
  writeFileSync(path, text)
  chmodSync(path, 0o755)
}

/** As after a restart of the manager. A new run folder simulates a reboot. */
function bind(runDir = 'run', name = 'svc::db', isHome = true): Bound {
  const logs = join(dir, runDir)
  const files = textFiles(logs)
  const here = {
    clock: monotonicClock,
    run: runner(logs, monotonicClock),
    sinceBoot: keepUnsaved(
      {
        ...files,
        write: async (file: string, text: string) => {
          if (isRunFull) throw new Error('ENOSPC')
          await files.write(file, text)
        },
      },
      () => {},
    ),
    lasting: textFiles(join(dir, 'state')),
    ...filesHere,
    note: () => {},
    read: () => undefined,
  } as unknown as Host
  const context = {
    resource: name,
    group: 'db' as GroupName,
    node: 'alpha' as NodeId,
    configDir: dir,
    directives: new Map(),
  }
  const [agent = '', ...args] = name.split('::')
  return bindHere({ name, agent, args, address: false }, context, here, isHome)
}
const start = (bound: Bound) => bound.start(host, { holdUntilMs: undefined })
const stop = (bound: Bound) => bound.stop(host)
const statusOf = async (bound: Bound) => (await bound.monitor(host)).status

describe('a script whose stop fails while its service is down', () => {
  const failing = (action: string) =>
    writeFileSync(script, readFileSync(script, 'utf8').replace(`${action})`, '$& exit 1;'))

  test('counts as stopped if the service has run, and has ended by itself', async () => {
    const bound = bind()
    await start(bound)
    failing('stop')
    rmSync(join(dir, 'up'))
    expect(await statusOf(bound)).toBe('stopped')
    expect(await stop(bound)).toEqual({ ok: true })
  })

  test.each([true, false])('does not after a failed start; a status check between them: %s', async isChecked => {
    const bound = bind()
    await start(bound)
    await stop(bound)
    for (const action of ['start', 'stop']) failing(action)
    expect(await start(bound)).toMatchObject({ ok: false })
    if (isChecked) expect(await statusOf(bound)).toBe('stopped')
    expect(await stop(bound)).toMatchObject({ ok: false })
  })
})

describe('a missing script', () => {
  test.each([
    ['removed', () => rmSync(script), 'gone; put it back'],
    ['not executable', () => chmodSync(script, 0o644), 'not executable; type: chmod +x'],
  ])(
    '%s after the start: the status is unknown and stop fails, also after a restart of the manager',
    async (_, damage, why) => {
      expect(await start(bind())).toEqual({ ok: true })
      damage()
      const bound = bind()
      expect(await bound.monitor(host)).toMatchObject({ status: 'unknown', blind: true })
      expect(await stop(bound)).toEqual({
        ok: false,
        why: expect.stringContaining(why),
        commands: expect.arrayContaining([expect.objectContaining({ command: expect.stringMatching(/^rm /) })]),
      })
      expect(bound.noAgent?.()).toMatchObject({ mayRun: true })
      // The last-resort stop must fail, or the resource would count as released.
      expect(bound.lastStop?.(host)).toMatchObject({ by: 'program', file: 'false' })
      install(script)
      expect(await statusOf(bound)).toBe('running')
      expect(await stop(bound)).toEqual({ ok: true })
      expect(existsSync(join(dir, 'up'))).toBe(false)
    },
  )

  test('removed while its status runs', async () => {
    const bound = bind()
    await start(bound)
    writeFileSync(script, `#!/bin/sh\nrm ${script}\necho status: stopped\n`)
    expect(await statusOf(bound)).toBe('unknown')
  })

  test('removed after a manager that had not started the resource found it running', async () => {
    writeFileSync(join(dir, 'up'), '')
    expect(await statusOf(bind())).toBe('running')
    rmSync(script)
    expect(await statusOf(bind())).toBe('unknown')
  })

  test('the resource is stopped if it was not started since the last boot, or was found stopped later', async () => {
    const bound = bind()
    await start(bound)
    rmSync(script)
    expect(await statusOf(bind('run after a reboot'))).toBe('stopped')
    install(script)
    rmSync(join(dir, 'up'))
    expect(await statusOf(bound)).toBe('stopped')
    rmSync(script)
    expect(await statusOf(bind())).toBe('stopped')
    expect(await stop(bind())).toEqual({ ok: true })
    expect(await start(bind())).toEqual({ ok: false, why: expect.stringContaining('no resource script svc') })
  })

  test('start succeeds while the resource may run; removing its record ends that', async () => {
    await start(bind())
    rmSync(script)
    expect(await start(bind())).toEqual({ ok: true })
    const file = / rm (.*)$/.exec(bind().noAgent?.()?.fix ?? '')?.[1]
    rmSync(file!)
    expect(await statusOf(bind())).toBe('stopped')
  })
})

test('on a node that is no home of the group, only a resource that Tandem has started counts', async () => {
  writeFileSync(join(dir, 'up'), '')
  const elsewhere = bind('run', 'svc::db', false)
  expect([await statusOf(elsewhere), await stop(elsewhere)]).toEqual(['stopped', { ok: true }])
  expect(existsSync(join(dir, 'up'))).toBe(true)
  rmSync(script)
  expect([await statusOf(elsewhere), elsewhere.noAgent?.()]).toEqual(['stopped', undefined])

  install(script)
  expect(await statusOf(bind())).toBe('running') // the node is a home now
  expect(await statusOf(elsewhere)).toBe('running') // no home any more, but the record of the resource remains
  expect([await stop(elsewhere), existsSync(join(dir, 'up'))]).toEqual([{ ok: true }, false])
})

test('a built-in agent replaces a removed script of the same name', async () => {
  const own = join(dir, 'resource.d/Filesystem')
  writeFileSync(own, '#!/bin/sh\necho running\n', { mode: 0o755 })
  const bound = bind('run', `Filesystem::tmpfs::${dir}/data::tmpfs`)
  expect([await start(bound), bound.lastStop?.(host)?.by]).toEqual([{ ok: true }, 'program'])
  rmSync(own)
  expect([bound.noAgent?.(), bound.lastStop?.(host)?.by]).toEqual([undefined, 'umount'])
})

test('a running database role without its credentials cannot be checked, and the reason names the file', async () => {
  const files = { read: () => 'built-in database\n', path: () => '/run/record' }
  const here = { ...filesHere, sinceBoot: files, lasting: files } as unknown as Host
  const values = new Map([
    ['databases', 'alpha=10.0.0.1 beta=10.0.0.2'],
    ['credentials', `${dir}/tandem.cnf`],
  ])
  const context = { resource: 'mysqlrole', group: 'db' as GroupName, node: 'alpha' as NodeId, configDir: dir }
  const resource = { name: 'mysqlrole', agent: 'mysqlrole', args: [], address: false }
  const bound = bindHere(
    resource,
    { ...context, directives: new Map(), operations: operationsWith(values, keys) },
    here,
  )
  const why = expect.stringContaining(`${dir}/tandem.cnf does not exist`)
  expect(await bound.monitor(host)).toEqual({ status: 'unknown', why, blind: true })
  expect(await bound.stop(host)).toEqual({ ok: false, why })
})

describe('a name of both a unit and an init script', () => {
  /**
   * @param unit ActiveState of the unit
   * @param script exit code of the script's status
   */
  function fakeHost(unit: string, script: number) {
    const pages = new Map<string, string>()
    const stopped: string[] = []
    const here = {
      clock: monotonicClock,
      sinceBoot: {
        read: (name: string) => pages.get(name),
        write: async (name: string, text: string) => void pages.set(name, text),
        path: (name: string) => `/run/tandem/agents/${name}`,
      },
      note() {},
      lasting: { read: () => 'has said running', write: async () => undefined },
      isExecutable: (path: string) => path === '/etc/init.d/nginx',
      exists: (path: string) => path === '/run/systemd/system' || path === '/lib/systemd/system/nginx.service',
      async run({ file, args }: RunRequest) {
        if (args.includes('stop')) stopped.push(file)
        const output = `LoadState=loaded\nActiveState=${unit}\n`
        const code = file === 'systemctl' || args.includes('stop') ? 0 : script
        return { command: file, ok: code === 0, end: { by: 'exit', code }, output }
      },
    } as unknown as Host
    const context = { resource: 'nginx', group: 'web' as GroupName, node: 'alpha' as NodeId, configDir: '/etc/ha.d' }
    const bind = () =>
      bindHere({ name: 'nginx', agent: 'nginx', args: [], address: false }, { ...context, directives: new Map() }, here)
    return { bind, stopped }
  }

  test('means the unit', async () => {
    const { bind, stopped } = fakeHost('active', 3)
    expect(await statusOf(bind())).toBe('running')
    await stop(bind())
    expect(stopped).toEqual(['systemctl'])
  })

  test('means the unit after a reboot', async () => {
    expect(await statusOf(fakeHost('inactive', 0).bind())).toBe('stopped')
  })
})

test('a monitor during a start does not change the record', async () => {
  writeFileSync(join(dir, 'slow'), '')
  const bound = bind()
  const starting = start(bound)
  await eventually(() => expect(existsSync(join(dir, 'starting'))).toBe(true))
  expect(await statusOf(bound)).toBe('stopped')
  rmSync(join(dir, 'slow'))
  expect(await starting).toEqual({ ok: true })
  rmSync(script)
  expect(await statusOf(bind())).toBe('unknown')
})

test('while the run folder is full, a script without status still counts as running until it is stopped', async () => {
  writeFileSync(script, '#!/bin/sh\n')
  const bound = bind()
  isRunFull = true
  expect([await start(bound), await statusOf(bound)]).toEqual([{ ok: true }, 'running'])
  isRunFull = false
  expect([await statusOf(bound), await statusOf(bind())]).toEqual(['running', 'running'])
  isRunFull = true
  expect([await stop(bound), await statusOf(bound)]).toEqual([{ ok: true }, 'stopped'])
})
