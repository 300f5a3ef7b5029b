/** The same tests for every kind of agent, with real programs: repeated operations, errors, hanging programs, large output. */
import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import type { Bound, Kind } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import { isProblem } from '../../src/agents/base/results.ts'
import { drbd } from '../../src/agents/drbd/drbd.ts'
import { filesystem } from '../../src/agents/filesystem/filesystem.ts'
import { createHost } from '../../src/agents/host.ts'
import { ocf } from '../../src/agents/ocf/ocf.ts'
import { lsb, resourceD } from '../../src/agents/scripts/scripts.ts'
import { systemd as systemdAgent } from '../../src/agents/systemd/systemd.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { logName } from '../../src/system/logs.ts'
import { explain } from '../../src/system/ran.ts'
import { isAlive, statOf } from '../hosts/processes.ts'
import { patienceMs } from '../hosts/shell.ts'
import { needs } from '../needs.ts'

const dir = mkdtempSync(join(tmpdir(), 'tandem-agents-'))
const provider = `tandemtest${process.pid}`
const ocfDir = join('/usr/lib/ocf/resource.d', provider)
let host: Host & { close(): void }

beforeAll(() => {
  host = createHost({ runDir: dir, leaseSeconds: 0, report: () => {} })
})
afterAll(() => {
  host.close()
  rmSync(ocfDir, { recursive: true, force: true })
  rmSync(dir, { recursive: true, force: true })
})

/** Tests that leave processes running on purpose write their process ids here, so that they are killed afterwards. */
const leftovers = join(dir, 'leftovers')
afterEach(() => {
  if (!existsSync(leftovers)) return
  for (const line of readFileSync(leftovers, 'utf8').split('\n').filter(Boolean)) {
    try {
      process.kill(Number(line), 'SIGKILL')
    } catch {
      // It has ended already.
    }
  }
  rmSync(leftovers)
})

/** How a test script of this kind reports its status. */
interface StatusForm {
  readonly running: string
  readonly stopped: string
  readonly statusAction: string
}

interface KindUnderTest {
  readonly kind: Kind
  make(name: string, body: (form: StatusForm) => string): Bound
}

const context = (name: string) => ({
  resource: `${name}::a/b`,
  group: 'group' as GroupName,
  node: 'alpha' as NodeId,
  configDir: join(dir, 'ha.d'),
  directives: new Map([['keepalive', '500ms']]),
})

function script(path: string, body: string): string {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `#!/bin/sh\n${body}`)
  chmodSync(path, 0o755)
  return path
}

const kinds: readonly KindUnderTest[] = [
  {
    kind: 'resource.d',
    make(name, body) {
      const form = { running: 'echo running; exit 3', stopped: 'echo not running; exit 0', statusAction: 'status' }
      const path = script(join(dir, 'ha.d/resource.d', name), `op=$2\n${body(form)}`)
      return resourceD(path, ['a/b'], context(name))
    },
  },
  {
    kind: 'lsb',
    make(name, body) {
      const path = script(
        join(dir, 'init.d', name),
        `op=$1\n${body({ running: 'exit 0', stopped: 'exit 3', statusAction: 'status' })}`,
      )
      return lsb(path, [], context(name))
    },
  },
  {
    kind: 'ocf',
    make(name, body) {
      const form = { running: 'exit 0', stopped: 'exit 7', statusAction: 'monitor' }
      script(join(ocfDir, name), `op=$1\n${body(form)}`)
      return ocf({ provider, type: name, parameters: {} }, context(name))
    },
  },
  {
    kind: 'systemd',
    make(name, body) {
      // The real systemctl needs a booted systemd. The script replaces it and prints the same properties.
      const form = {
        running: 'printf "LoadState=loaded\\nActiveState=active\\nSubState=running\\nResult=success\\n"; exit 0',
        stopped: 'printf "LoadState=loaded\\nActiveState=inactive\\nSubState=dead\\nResult=success\\n"; exit 0',
        statusAction: 'show',
      }
      const path = script(join(dir, 'systemctl', name), `op=$2\n${body(form)}`)
      return systemdWith(path, name)
    },
  },
  {
    kind: 'filesystem',
    make(name, body) {
      // agents-filesystem.test.ts uses real mounts. Here the script replaces all programs, and a flag file replaces the list of mounts.
      const form = { running: 'exit 1', stopped: 'echo "directory directory /m - empty -"; exit 0' }
      const path = script(join(dir, 'mounts', name), `op=$1\n${body({ ...form, statusAction: 'perl' })}`)
      return filesystemWith(path, join(dir, `filesystem-${name}-runs`), name)
    },
  },
  {
    kind: 'drbd',
    make(name, body) {
      // Real DRBD needs its kernel module. Here the script replaces its tools, and reports two connected nodes.
      const events = (role: string): string =>
        `echo "exists resource name:r0 role:${role} suspended:no"
echo "exists connection name:r0 peer-node-id:0 conn-name:peer connection:Connected role:Secondary"
echo "exists device name:r0 volume:0 minor:0 disk:UpToDate"
echo "exists -"; exit 0`
      const form = { running: events('Primary'), stopped: events('Secondary'), statusAction: 'events2' }
      return drbdWith(script(join(dir, 'drbd', name), `op=$1\n${body(form)}`), name)
    },
  },
]

/** The real agent. The script replaces drbdadm and drbdsetup. */
function drbdWith(path: string, name: string): Bound {
  const bound = drbd.bind(['r0'], context(name))
  if (isProblem(bound)) throw new Error(bound.problem)
  const operations: Record<string, string> = { primary: 'start', secondary: 'stop', events2: 'events2' }
  const withScript = (real: Host): Host => ({
    ...real,
    exists: () => true,
    run: request => real.run({ ...request, file: path, args: [operations[request.args[0]!] ?? 'nothing'] }),
  })
  return {
    ...bound,
    start: (real, options) => bound.start(withScript(real), options),
    stop: real => bound.stop(withScript(real)),
    monitor: real => bound.monitor(withScript(real)),
  }
}

/** The real agent. The script replaces mount, umount and perl. */
function filesystemWith(path: string, flag: string, name: string): Bound {
  const bound = filesystem.bind(['tmpfs', '/m', 'tmpfs'], context(name))
  if (isProblem(bound)) throw new Error(bound.problem)
  const operations: Record<string, string> = { mount: 'start', umount: 'stop', perl: 'perl' }
  const withScript = (real: Host): Host => ({
    ...real,
    run(request) {
      const program = request.args[0]?.endsWith('/at-mount-point') ? request.args[1]! : request.file
      return real.run({ ...request, file: path, args: [operations[program] ?? ''] })
    },
    read: () => (existsSync(flag) ? '36 35 0:50 / /m rw - tmpfs tmpfs rw\n' : ''),
  })
  return {
    ...bound,
    start: (real, options) => bound.start(withScript(real), options),
    stop: real => bound.stop(withScript(real)),
    monitor: real => bound.monitor(withScript(real)),
  }
}

/** The real agent. The script replaces systemctl. */
function systemdWith(systemctl: string, name: string): Bound {
  const bound = systemdAgent(`${name}.service`, context(name))
  const withScript = (real: Host): Host => ({
    ...real,
    run: request => real.run(request.file === 'systemctl' ? { ...request, file: systemctl } : request),
  })
  return {
    ...bound,
    start: (real, options) => bound.start(withScript(real), options),
    stop: real => bound.stop(withScript(real)),
    monitor: real => bound.monitor(withScript(real)),
  }
}

/** The host with a shorter time limit for all programs, so that tests of hanging programs are short. */
function withTimeLimit(real: Host, timeoutMs: number): Host {
  return { ...real, run: request => real.run({ ...request, timeoutMs, graceMs: 500 }) }
}

const noLease = { holdUntilMs: undefined }

describe.each(kinds)('$kind', ({ kind, make }) => {
  const flag = (name: string): string => join(dir, `${kind}-${name}-runs`)
  /** A correct script. The resource runs while a flag file exists. `more`: commands to run at start. */
  const normal =
    (name: string, more = '') =>
    (form: StatusForm): string =>
      `
case $op in
  start) ${more} touch ${flag(name)} ;;
  stop) rm -f ${flag(name)} ;;
  ${form.statusAction}) if [ -e ${flag(name)} ]; then ${form.running}; else ${form.stopped}; fi ;;
  *) exit 3 ;;
esac
exit 0
`

  test('can be started twice and stopped twice, and monitor reports the right status', async () => {
    const bound = make('plain', normal('plain'))
    expect(bound.kind).toBe(kind)
    expect(await bound.monitor(host)).toMatchObject({ status: 'stopped' })
    expect(await bound.start(host, noLease)).toEqual({ ok: true })
    expect(await bound.monitor(host)).toEqual({ status: 'running' })
    expect(await bound.start(host, noLease)).toEqual({ ok: true })
    expect(await bound.stop(host)).toEqual({ ok: true })
    expect(await bound.monitor(host)).toMatchObject({ status: 'stopped' })
    expect(await bound.stop(host)).toEqual({ ok: true })
  })

  test('a failed start reports the reason, and the resource can be stopped', async () => {
    const bound = make('fails', normal('fails', 'echo the disk is on fire >&2; exit 1;'))
    const outcome = await bound.start(host, noLease)
    expect(outcome).toMatchObject({ ok: false, why: expect.stringMatching(/exit code 1.*the disk is on fire/) })
    expect(await bound.stop(host)).toEqual({ ok: true })
  })

  test('a start that hangs is killed at its time limit, with all its child processes', async () => {
    const pidFile = join(dir, `${kind}-hang-pid`)
    const bound = make(
      'hang',
      normal('hang', `trap '' TERM; (trap '' TERM; sleep 600) & echo $! >${pidFile}; wait; sleep 600;`),
    )
    const outcome = await bound.start(withTimeLimit(host, 1_000), noLease)
    expect(outcome).toMatchObject({ ok: false, why: expect.stringContaining('still running after 1 s, killed') })
    await expect.poll(() => isAlive(Number(readFileSync(pidFile, 'utf8'))), { timeout: patienceMs }).toBe(false)
  })

  test('a monitor that hangs reports the status unknown, not stopped', async () => {
    const bound = make('monitor-hangs', form => `case $op in ${form.statusAction}) sleep 600 ;; esac`)
    expect(await bound.monitor(withTimeLimit(host, 600))).toMatchObject({
      status: 'unknown',
      why: expect.stringContaining('killed'),
    })
  })

  test('200 MB of output are cut to a short log and a short message', async () => {
    const bound = make('flood', normal('flood', 'head -c 200000000 /dev/zero | tr "\\0" x; echo; echo failed; exit 1;'))
    const outcome = await bound.start(host, noLease)
    expect(outcome).toMatchObject({ ok: false, why: expect.stringContaining('exit code 1') })
    expect(outcome.ok ? '' : outcome.why).not.toMatch(/x{300}/)
    await expect.poll(() => logSize(bound, 'start'), { timeout: patienceMs }).toBeLessThanOrEqual(256 * 1024)
  })

  test('a start does not wait for a background process that keeps writing, and does not kill it', async () => {
    const rounds = join(dir, `${kind}-rounds`)
    writeFileSync(rounds, '')
    const writer = `(while :; do head -c 104857 /dev/zero | tr "\\0" y; echo >>${rounds}; sleep 0.1; done) & echo $! >>${leftovers};`
    const bound = make('background', normal('background', writer))
    // The background process never ends, and keeps the output open.
    expect(await bound.start(host, noLease)).toEqual({ ok: true })
    const [pid] = readFileSync(leftovers, 'utf8').split('\n').map(Number)
    await expect.poll(() => statSync(rounds).size).toBeGreaterThanOrEqual(30)
    expect(isAlive(pid!)).toBe(true)
    // The process has written 3 MiB. The log is truncated regularly, but may have grown since then by a second of output.
    await expect.poll(() => logSize(bound, 'start')).toBeLessThanOrEqual(256 * 1024 + 2 * 1024 * 1024)
    expect(await bound.monitor(host)).toEqual({ status: 'running' })
    expect(await bound.stop(host)).toEqual({ ok: true })
    expect(isAlive(pid!)).toBe(true)
  })

  test('a missing program is named in the error', async () => {
    const bound = make('missing', normal('missing'))
    const absent: Host = { ...host, run: request => host.run({ ...request, file: join(dir, 'no-such-program') }) }
    const outcome = await (kind === 'systemd' ? systemdAgent('x.service', context('x')) : bound).start(absent, noLease)
    expect(outcome).toMatchObject({ ok: false, why: expect.stringContaining('no-such-program is not installed') })
    // If systemd does not run, no unit can run.
    const status = kind === 'systemd' && !existsSync('/run/systemd/system') ? 'stopped' : 'unknown'
    expect((await (kind === 'systemd' ? systemdAgent('x.service', context('x')) : bound).monitor(absent)).status).toBe(
      status,
    )
  })
})

describe('the OCF agents of Debian', needs('resource-agents'), () => {
  test('Dummy can be started twice and stopped twice, and gets its parameter', async () => {
    const parameters = { state: join(dir, 'dummy.state') }
    const bound = ocf({ provider: 'heartbeat', type: 'Dummy', parameters }, context('ocf'))
    expect(await bound.monitor(host)).toEqual({ status: 'stopped' })
    expect(await bound.start(host, noLease)).toEqual({ ok: true })
    expect(existsSync(parameters.state)).toBe(true)
    expect(await bound.start(host, noLease)).toEqual({ ok: true })
    expect(await bound.monitor(host)).toEqual({ status: 'running' })
    expect(await bound.stop(host)).toEqual({ ok: true })
    expect(await bound.stop(host)).toEqual({ ok: true })
    expect(await bound.monitor(host)).toEqual({ status: 'stopped' })
  })
  test('the error of Filesystem is reported in one line', async () => {
    const parameters = { device: '/dev/nosuchdevice', directory: join(dir, 'mnt'), fstype: 'ext4' }
    const bound = ocf({ provider: 'heartbeat', type: 'Filesystem', parameters }, context('Filesystem'))
    const outcome = await bound.start(host, noLease)
    expect(outcome).toMatchObject({ ok: false, why: expect.stringMatching(/exit code \d: .*nosuchdevice/) })
  })
})

describe('an operation that an earlier manager left running', () => {
  const request = (action: string, timeoutMs: number) => ({
    resource: 'left::over',
    action,
    file: '/bin/sh',
    args: ['-c', 'echo done'],
    timeoutMs,
    graceMs: 500,
  })
  /** Starts a process and records it as an operation of a manager that has died. */
  function leaveRunning(seconds: number): number {
    const pid = Number(
      execFileSync('setsid', ['sh', '-c', `sleep ${seconds} >/dev/null 2>&1 & echo $!`], { encoding: 'utf8' }),
    )
    writeFileSync(leftovers, `${pid}\n`)
    const time = statOf(pid)!.startTicks
    writeFileSync(join(dir, 'agents/left::over.running'), `${pid} ${time} start\n`)
    return pid
  }

  test('ends before the next operation starts', async () => {
    const pid = leaveRunning(1)
    const ran = await host.run(request('monitor', 10_000))
    expect(ran).toMatchObject({ ok: true, output: 'done\n' })
    expect(isAlive(pid)).toBe(false)
  })
  test('is named in the error if it is still running at the time limit', async () => {
    const pid = leaveRunning(600)
    const ran = await host.run(request('monitor', 600))
    expect(explain(ran)).toContain(`an earlier start (process ${pid}) is still running`)
    expect(isAlive(pid)).toBe(true)
  })
  test('is ignored if its process id belongs to another process now', async () => {
    leaveRunning(600)
    writeFileSync(join(dir, 'agents/left::over.running'), `${process.pid} 1 start\n`)
    expect((await host.run(request('stop', 600))).ok).toBe(true)
  })
})

/** Runs these commands in a process of its own, as an agent with `action`, and prints their output, or that they failed. */
function runnerProgram(action: string, commands: string, mayStay = false): string {
  const program = join(dir, `run-${action}.cjs`)
  const self = join(import.meta.dirname, '../../src/system/runner.ts')
  const options = ['--bundle', '--platform=node', '--format=cjs', '--log-level=error']
  execFileSync('node_modules/.bin/esbuild', [self, ...options, `--outfile=${join(dir, 'runner.cjs')}`])
  writeFileSync(
    program,
    `const { runner } = require('./runner.cjs')
const clock = { nowMs: () => performance.now(), after: (ms, f) => { const t = setTimeout(f, ms); return () => clearTimeout(t) } }
runner(process.argv[2], clock)({ resource: 'r', action: '${action}', file: '/bin/sh', timeoutMs: 5000, mayStay: ${mayStay},
  args: ['-c', ${JSON.stringify(commands)}] }).then(ran => console.log(ran.ok ? ran.output : 'failed'))`,
  )
  return program
}

test.each([
  ['monitor', false, 'it is running\ndone\n\n'],
  ['stop', false, 'it is running\ndone\n\n'],
  ['start', false, 'it is running\ndone\n\n'],
  ['start', true, '\n'], // the text is lost, but the script has not failed
])('a %s can print its text while the run folder is full (it may leave processes: %s)', (action, mayStay, expected) => {
  const program = runnerProgram(action, 'set -e; echo it is running; echo done', mayStay)
  const full = join(dir, 'full')
  mkdirSync(full, { recursive: true })
  const fill = `mount -t tmpfs -o size=64k none ${full}; head -c 100000 /dev/zero >${full}/filler 2>/dev/null`
  const out = execFileSync('unshare', ['-m', 'sh', '-c', `${fill}; exec node ${program} ${full}/agents`])
  expect(`${out}`).toBe(expected)
})

describe('the environment of an agent', () => {
  test('is fixed: nothing is inherited from the manager', async () => {
    process.env['NODE_OPTIONS_LEAK'] = 'yes'
    const before = process.umask(0o077)
    try {
      const print = script(
        join(dir, 'print'),
        'env; echo "umask=$(umask)"; echo "cwd=$(pwd)"; echo "oom=$(cat /proc/self/oom_score_adj)"; readlink /proc/self/fd/0; ps -o pgid= -p $$; echo "pid=$$"',
      )
      const ran = await host.run({
        resource: 'print',
        action: 'monitor',
        file: print,
        args: [],
        timeoutMs: 5_000,
        env: { HA_x: '1' },
      })
      expect(explain(ran)).toContain('exit code 0')
      expect(ran.output).toContain('HA_x=1')
      expect(ran.output).toContain('LC_ALL=C')
      expect(ran.output).not.toContain('LEAK')
      expect(ran.output).not.toMatch(/^(HOME|NODE_\w+|INVOCATION_ID)=/m)
      expect(ran.output).toMatch(/umask=0?022/)
      expect(ran.output).toContain('cwd=/\n')
      expect(ran.output).toContain('oom=0')
      expect(ran.output).toContain('/dev/null')
      expect(ran.output).toMatch(/^\s*(\d+)\npid=\1$/m)
    } finally {
      process.umask(before)
      delete process.env['NODE_OPTIONS_LEAK']
    }
  })

  test('does not include the priorities and limits of the manager', async () => {
    const program = runnerProgram('a', 'nice; chrt -p $$; ulimit -S -c; cat /proc/self/oom_score_adj')
    const out = execFileSync(
      'sh',
      [
        '-c',
        `echo -500 >/proc/self/oom_score_adj 2>/dev/null; ulimit -S -c 0; TANDEM_CORE_LIMIT=16 exec nice -n -5 node ${program} ${join(dir, 'agents')}`,
      ],
      { encoding: 'utf8' },
    )
    expect(out).toMatch(/^0\n/)
    expect(out).toContain('SCHED_OTHER')
    expect(out.trim()).toMatch(/\n16\n0$/)
  })
})

function logSize(bound: Bound, action: string): number {
  return statSync(join(dir, 'agents', logName(bound.resource, action))).size
}
