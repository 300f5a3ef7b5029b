/** `bin/last-resort` stops what the daemons have left running. It runs in real time, so the times are noted by the programs around it, not by the test. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir, uptime } from 'node:os'
import { join, resolve } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { LastStop } from '../../src/agents/base/agent.ts'
import { hiderOf } from '../../src/config/hider.ts'
import { type HeldGroups, keepHeldFile } from '../../src/daemon/host/held.ts'
import { aliveFileWriter } from '../../src/daemon/host/service.ts'
import { startTimeOf } from '../../src/system/processes.ts'
import { holding, name, stopOf, timing } from '../daemon/host/holding.ts'
import { asUnit } from '../hosts/installed.ts'
import { patienceMs } from '../hosts/shell.ts'
import { systemctl } from '../hosts/systemctl.ts'

/** Prints the time since the boot in hundredths of a second. That is the clock of the last-resort stop. */
const clock = `sed 's/ .*//; s/[.]//' /proc/uptime`

/** For systemctl: carries out the first line of the file `changes`, if its time has come. */
const nextChange = `if [ -s changes ] && read -r afterMs change <changes && [ $((10 * ($(${clock}) - $(cat began)))) -ge $afterMs ]; then
  sed -i 1d changes; eval "$change"
fi`

const noLease = { timing: { ...timing, deadtimeMs: 3_000 }, graceMs: Number.POSITIVE_INFINITY }
/** The times of a new pair with this deadtime. */
const timesOf = (deadtimeMs: number) => ({
  timing: { ...timing, keepaliveMs: deadtimeMs > 1_000 ? 250 : 100, deadtimeMs },
  graceMs: 14_000,
  hangLimitMs: 11_000,
})

describe('the last-resort stop', () => {
  let folder = ''
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'tandem-last-resort-'))
    mkdirSync(join(folder, 'bin'))
    installSystemctl()
    state('activating')
    aliveFileWriter(folder)()
  })
  afterEach(() => rmSync(folder, { recursive: true }))

  const state = (word: string): void => writeFileSync(join(folder, 'state'), `${word}\n`)
  const log = (): readonly string[] =>
    existsSync(join(folder, 'log')) ? readFileSync(join(folder, 'log'), 'utf8').trim().split('\n') : []
  function program(file: string, text: string): string {
    const path = join(folder, 'bin', file)
    writeFileSync(path, `#!/bin/sh\n${text}\n`)
    chmodSync(path, 0o755)
    return path
  }
  function installSystemctl(verbs = {}): void {
    const shown = { Job: 'cat job', Result: 'cat result', SubState: 'cat phase', MainPID: 'echo 0' }
    const units = {
      before: `cd "${folder}"; echo "$@" >>asked; exec 2>/dev/null`,
      properties: { ...shown, ActiveState: `${nextChange}; cat state` },
      verbs: { start: 'echo active >state', stop: 'echo inactive >state', kill: ':', ...verbs },
    }
    program('systemctl', systemctl(units))
  }
  const noting = (file: string): string => program(file, `echo "${file} $1 $HA_X" >>"${folder}/log"`)
  const hanging = (limitMs: number): LastStop =>
    ({ ...stopOf(program('hangs', 'sleep 60'), 'stop'), limitMs }) as LastStop
  function hold(what: HeldGroups, runDir = folder): void {
    const word = keepHeldFile(runDir)
    word.tell(what)
    word.close()
  }
  /** Makes a change when the last-resort stop has run for so long, at its next question to systemd. One change for each question. */
  function later(afterMs: number, change: { readonly state?: string; readonly held?: HeldGroups }): void {
    const next = mkdtempSync(join(folder, 'change-'))
    if (change.state) writeFileSync(join(next, 'state'), `${change.state}\n`)
    if (change.held) hold(change.held, next)
    appendFileSync(join(folder, 'changes'), `${afterMs} mv ${next}/* .\n`)
  }
  /** The time from the start of the last-resort stop to the one in this file. */
  const msUntil = (file: string): number =>
    10 * (Number(readFileSync(join(folder, file), 'utf8')) - Number(readFileSync(join(folder, 'began'), 'utf8')))
  function run(more: NodeJS.ProcessEnv = {}): Promise<{ code: number | null; text: string; tookMs: number }> {
    const env = {
      PATH: `${folder}/bin:${process.env['PATH']}`,
      TANDEM_RUN_DIR: folder,
      TANDEM_BEAT_DIR: folder,
      ...more,
    }
    const timed = `${clock} >"${folder}/began"; "$0"; code=$?; ${clock} >"${folder}/ended"; exit $code`
    const [file = '', ...args] = [...asUnit, 'sh', '-c', timed, resolve('bin', 'last-resort')]
    const child = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    let text = ''
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', part => (text += part))
    return new Promise(done => {
      child.on('close', code => done({ code, text, tookMs: msUntil('ended') }))
    })
  }

  test('reads a file that could only be written at the second attempt', async () => {
    const runDir = join(folder, 'not-yet')
    const word = keepHeldFile(runDir)
    word.tell(holding({ a: [] }))
    expect(existsSync(runDir)).toBe(false)
    mkdirSync(runDir)
    await vi.waitFor(() => expect(readFileSync(join(runDir, 'held'), 'utf8')).toContain('group a'), {
      timeout: patienceMs,
    })
    word.close()
  })

  test('knows the times and the stop commands of the files that a reload has just read', async () => {
    const word = keepHeldFile(folder)
    word.tell(holding({ a: [stopOf('/web', 'stop')] }, 7))
    word.tell({
      ...holding({ a: [stopOf('/web', 'stop'), stopOf('/disk', 'stop')] }, 7),
      timing: { ...timing, deadtimeMs: 9_000 },
    })
    word.close()
    const text = readFileSync(join(folder, 'held'), 'utf8')
    expect(text).toContain('timing 200 9000')
    expect(text).toContain('%2Fdisk stop')
  })

  test('gives a script its secret, and does not print it', async () => {
    const group = 'db::admin::hunter2'
    const word = keepHeldFile(folder, hiderOf({ resources: [group, 'app::password=hunter3'] }))
    const stop = stopOf(program('db', `echo "$@" >>"${folder}/log"`), 'admin', 'hunter2', 'stop')
    word.tell({ ...holding({ [group]: [stop] }), untouched: [name('app::password=hunter3')] })
    word.close()
    state('failed')
    const { text } = await run()
    expect(log()).toEqual(['admin hunter2 stop'])
    expect(text).toContain(`db::admin::***: ${folder}/bin/db admin *** stop: stopped`)
    expect(text).toContain('were not stopped: app::password=***.')
    expect(text).not.toContain('hunter')
  })

  test('does nothing if no group is held', async () => {
    hold(holding({}))
    expect(await run()).toMatchObject({ code: 0, text: '' })
  })

  test('does nothing while heartbeats are sent', async () => {
    state('active')
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
    // Without address leases (short deadtime), the same holds while only tandemd is missing: other nodes take over nothing while
    // they receive heartbeats.
    state('activating')
    hold({ ...holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid), ...noLease })
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
  })

  /** Opens the socket of the heartbeat process. Returns a list of all that the last-resort stop writes to it. */
  async function heartbeats(): Promise<readonly string[]> {
    const told: string[] = []
    const server = createServer(socket => {
      socket.write('{"type":"hello"}\n')
      socket.on('data', text => told.push(`${text}`))
    })
    await new Promise<void>(done => server.listen(join(folder, 'beat.sock'), done))
    onTestFinished(() => void server.close())
    return told
  }

  test('stops everything a second before two deadtimes have passed if the daemon does not come back, and the heartbeats tell the peers', async () => {
    state('activating')
    const told = await heartbeats()
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    const { code, text, tookMs } = await run()
    expect({ code, log: log(), told }).toEqual({ code: 0, log: ['web stop a b%'], told: ['{"type":"left"}\n'] })
    expect(text).toContain('did not come back in time')
    expect(readFileSync(join(folder, 'asked'), 'utf8')).toContain('stop tandemd.service\n')
    expect(tookMs).toBeGreaterThan(timing.deadtimeMs - 1_200) // it waits longer than if both daemons had ended
    expect(tookMs).toBeLessThan(2 * timing.deadtimeMs - 1_000)
  })

  test('tells nothing to the socket to which a link of the heartbeat process leads', async () => {
    state('activating')
    const told = await heartbeats()
    renameSync(join(folder, 'beat.sock'), join(folder, 'other.sock'))
    symlinkSync('other.sock', join(folder, 'beat.sock'))
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    expect((await run()).text).toContain('could not be told')
    expect(told).toEqual([])
  })

  test('kills a daemon that hangs, but not the heartbeats, which still have to tell the peers', async () => {
    installSystemctl({ start: ':', stop: ':', kill: 'if grep -q kill-who=main asked; then echo inactive >state; fi' })
    const told = await heartbeats()
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    expect(await run()).toMatchObject({ code: 0 })
    expect({ log: log(), told }).toEqual({ log: ['web stop a b%'], told: ['{"type":"left"}\n'] })
    const killed = readFileSync(join(folder, 'asked'), 'utf8').match(/^kill .*$/gm)
    const kill = (who: string) => `kill -s KILL --kill-who=${who} tandemd.service`
    expect(killed).toEqual([kill('control'), kill('main')])
  })

  test.each([
    ['still runs', 1, []],
    ['has ended', 0, ['{"type":"left"}\n']],
  ])('asks the socket of a daemon that %s if systemd does not answer', async (_, code, expected) => {
    program('systemctl', 'exit 1')
    const told = await heartbeats()
    const daemon = createServer()
    if (code === 1) await new Promise<void>(done => daemon.listen(join(folder, 'control.sock'), done))
    onTestFinished(() => void daemon.close())
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    expect(await run()).toMatchObject({ code })
    expect({ log: log(), told }).toEqual({ log: ['web stop a b%'], told: expected })
  })

  test('does nothing if the daemon comes back at the last moment', async () => {
    state('activating')
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    later(2_000, { state: 'active' })
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
  })

  /** Makes the last sign of life of the daemon this old. Returns the time from it to the one in a file. */
  function hungFor(ms: number): (file: string) => number {
    const atS = uptime() - ms / 1_000
    writeFileSync(join(folder, 'alive'), `${atS.toFixed(2)}\n`)
    return file => 10 * Number(readFileSync(join(folder, file), 'utf8')) - 1_000 * atS
  }

  test('waits for a daemon that needs 10 s to start, at a deadtime of 1 s', async () => {
    hold({ ...holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid), ...timesOf(1_000) })
    later(10_000, { state: 'active' })
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
  })

  test.each([
    [1_000, 12_500],
    [4_000, 13_900],
  ])(
    'at a deadtime of %i ms, stops a service after %i ms without a sign of the daemon and before the peer takes over, whoever has killed it',
    async (deadtimeMs, earliestMs) => {
      const times = timesOf(deadtimeMs)
      hold({ ...holding({ a: [stopOf(program('web', `${clock} >"${folder}/stopped"`))] }, process.pid), ...times })
      const sinceSign = hungFor(11_000)
      expect((await run()).text).toContain('all resources are stopped')
      expect(sinceSign('stopped')).toBeGreaterThan(earliestMs)
      expect(sinceSign('stopped')).toBeLessThan(times.graceMs + 0.75 * deadtimeMs - times.timing.keepaliveMs)
    },
  )

  test('leaves a group that has only an address until the end of the grace', async () => {
    const told = await heartbeats()
    hold({ ...holding({ a: [address().stop] }, process.pid), ...timesOf(1_000) })
    const sinceSign = hungFor(11_000)
    await run()
    expect(sinceSign('gone')).toBeGreaterThan(13_900)
    expect(sinceSign('ended')).toBeLessThan(17_000)
    expect(told).toEqual(['{"type":"left"}\n'])
  })

  test('stops everything a keepalive before 1.75 deadtimes have passed, although new daemons show signs of life', async () => {
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    const sinceSign = hungFor(0)
    const signs = setInterval(aliveFileWriter(folder), 1_000)
    onTestFinished(() => clearInterval(signs))
    expect((await run()).text).toContain('did not come back in time')
    expect(log()).toEqual(['web stop a b%'])
    expect(sinceSign('ended')).toBeGreaterThan(5_000)
    expect(sinceSign('ended')).toBeLessThan(1.75 * timing.deadtimeMs - timing.keepaliveMs)
  })

  test('leaves a slow orderly stop to the daemon, although the heartbeats were restarted meanwhile', async () => {
    state('deactivating')
    writeFileSync(join(folder, 'phase'), 'stop\n')
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
    writeFileSync(join(folder, 'phase'), 'stop-sigterm\n') // systemd ends tandemd, because its stop took too long
    expect(await run()).toMatchObject({ code: 0, text: expect.stringContaining('did not come back in time') })
    expect(log()).toEqual(['web stop a b%'])
  })

  test('does nothing if both processes come back in time', async () => {
    const groups = { a: [stopOf(noting('web'), 'stop')] }
    state('active')
    hold(holding(groups, 999_999_999))
    later(500, { held: holding(groups, process.pid) })
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
  })

  test('gives the heartbeat process its full time if it is restarted after a slow restart of the daemon', async () => {
    const groups = { a: [stopOf(noting('web'), 'stop')] }
    hold(holding(groups, process.pid))
    later(2_500, { held: holding(groups, 999_999_999) }) // longer than the 2 s that both daemons get if they end together
    later(2_500, { state: 'active', held: holding(groups, process.pid) })
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
  })

  test('stops everything within a deadtime if the heartbeat process ends after the daemon', async () => {
    const groups = { a: [stopOf(noting('web'), 'stop')] }
    hold(holding(groups, process.pid))
    later(800, { held: holding(groups, 999_999_999) })
    expect((await run()).tookMs).toBeLessThan(timing.deadtimeMs)
    expect(log()).toEqual(['web stop a b%'])
  })

  test('does nothing if both run again, although the full run folder has the former heartbeat process', async () => {
    state('active')
    const signs = setInterval(aliveFileWriter(folder), 300)
    onTestFinished(() => clearInterval(signs))
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, 999_999_999))
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
  })

  test('stops everything within a deadtime if the heartbeat process is back, but the daemon hangs', async () => {
    state('active')
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, 999_999_999))
    expect((await run()).tookMs).toBeLessThan(timing.deadtimeMs - timing.keepaliveMs)
    expect(log()).toEqual(['web stop a b%'])
  })

  /** Starts a stand-in for tandem-lease with these answers. Like the real one, it must get the processor on a busy host. */
  async function lease(...answers: string[]): Promise<void> {
    const standIn = [process.execPath, resolve('test', 'integration', 'leaseAnswers.mjs'), join(folder, 'lease.sock')]
    const [file = '', ...args] = [...asUnit, ...standIn, ...answers]
    const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    onTestFinished(() => void child.stdin.end())
    await once(child.stdout, 'data')
  }

  test('waits longer than a deadtime for the heartbeat process if the lease runs longer, but not until its end', async () => {
    await lease('6000\n')
    hold({ ...holding({ a: [stopOf(noting('web'), 'stop')] }, 999_999_999), ...timesOf(1_000) })
    const { tookMs } = await run()
    expect(log()).toEqual(['web stop a b%'])
    expect(tookMs).toBeGreaterThan(2_300)
    expect(tookMs).toBeLessThan(6_000)
  })

  test('asks the lease again: it may have had no answer at first', async () => {
    await lease('', '0\n', '12000\n')
    const groups = { a: [stopOf(noting('web'), 'stop')] }
    hold({ ...holding(groups, 999_999_999), ...timesOf(4_000) })
    later(3_000, { state: 'active', held: holding(groups, process.pid) })
    expect(await run()).toMatchObject({ code: 0, text: '' })
  })

  test.each([
    [['restarted'], 10_000, 5_500, 8_000],
    [['paused'], 10_000, 5_500, 8_000],
    [['restarted'], 1_000, 2_500, 5_500],
    [['restarted', 'crashed'], 10_000, 2_500, 5_500],
  ])(
    'after the ends %j, with a lease of 8 s and a limit of %i ms, the stop begins after %i ms',
    async (ends, restartLimitMs, fromMs, untilMs) => {
      for (const end of ends) writeFileSync(join(folder, end), '') // from bin/ended
      await lease('8000\n')
      hold({
        ...holding({ a: [stopOf(program('web', `${clock} >"${folder}/stopped"`))] }, 999_999_999),
        ...timesOf(1_000),
        restartLimitMs,
      })
      await run()
      expect(msUntil('stopped')).toBeGreaterThan(fromMs)
      expect(msUntil('stopped')).toBeLessThan(untilMs)
    },
  )

  test('waits on while each daemon comes back, and is restarted in order', async () => {
    writeFileSync(join(folder, 'restarted'), '')
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    const signs = setInterval(aliveFileWriter(folder), 1_000)
    onTestFinished(() => clearInterval(signs))
    later(2 * timing.deadtimeMs, { state: 'active' })
    expect(await run()).toMatchObject({ code: 0, text: '' })
  })

  test('a new daemon names the former heartbeat process until it is connected', () => {
    hold(holding({ a: [] }, process.pid))
    hold(holding({ a: [] }))
    expect(readFileSync(join(folder, 'held'), 'utf8')).toContain(`\nbeat ${process.pid} `)
  })

  test.each(['', '0\n', '300\n', '60000', 'soon\n'])('keeps to the deadtime if the lease answers %j', async answer => {
    await lease(answer)
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, 999_999_999))
    const { tookMs } = await run()
    expect(log()).toEqual(['web stop a b%'])
    expect(tookMs).toBeGreaterThan(0.4 * timing.deadtimeMs - 200)
    expect(tookMs).toBeLessThan(timing.deadtimeMs - timing.keepaliveMs)
  })

  test('stops everything in order before the peer takes over, and then lets the daemons start again', async () => {
    hold(holding({ a: [stopOf(noting('web'), 'stop'), stopOf(noting('disk'), 'stop')] }, 999_999_999))
    const { code, text, tookMs } = await run()
    expect({ code, log: log() }).toEqual({ code: 0, log: ['web stop a b%', 'disk stop a b%'] })
    expect(text).toContain('did not come back in time')
    expect(tookMs).toBeGreaterThan(0.4 * timing.deadtimeMs - 200)
    expect(tookMs).toBeLessThan(timing.deadtimeMs)
    expect(existsSync(join(folder, 'held'))).toBe(false)
    const asked = readFileSync(join(folder, 'asked'), 'utf8').split('\n')
    expect(asked.indexOf('--no-block stop tandemd.service tandem-beat.service')).toBeGreaterThan(-1)
    expect(asked.at(-2)).toBe('--no-block start tandemd.service')
  })

  test('kills a program at its own time limit, logs it, and goes on with the others', async () => {
    hold(
      holding({
        a: [hanging(1_000), stopOf(noting('disk'), 'stop')],
        b: [stopOf(noting('web'), 'stop')],
      }),
    )
    const { code, text, tookMs } = await run()
    expect({ code, log: [...log()].sort() }).toEqual({ code: 1, log: ['disk stop a b%', 'web stop a b%'] })
    expect(text).toContain('could NOT be stopped: 1.')
    expect(tookMs).toBeLessThan(timing.deadtimeMs + 4_000)
    expect(existsSync(join(folder, 'held'))).toBe(true)
  })

  /** An address on a fake `ip`. `removedMs`: how long after the start of the last-resort stop it was removed. */
  function address(ipSeconds = 0): { readonly stop: LastStop; removedMs(): number } {
    const gone = join(folder, 'gone')
    const show = `[ -e "${gone}" ] || echo "9: eth9    inet 10.99.0.1/24 scope global eth9"`
    program('ip', `sleep ${ipSeconds}; case "$*" in *"addr show"*) ${show} ;; "addr del"*) ${clock} >"${gone}" ;; esac`)
    return { stop: { by: 'address', address: '10.99.0.1' }, removedMs: () => msUntil('gone') }
  }
  const slow = (seconds: number): LastStop =>
    stopOf(program('slow', `sleep ${seconds}; echo slow >>"${folder}/log"`), 'stop')

  test.each(['failed', 'inactive'])(
    'lets a slow stop finish, but removes the address before the peer takes over, if the daemon stays %s',
    async word => {
      state(word)
      const { stop, removedMs } = address()
      hold(holding({ a: [slow(6), stopOf(noting('disk'), 'stop'), stop] }, 999_999_999))
      const { code, text } = await run()
      expect({ code, log: log() }).toEqual({ code: 0, log: ['slow', 'disk stop a b%'] })
      expect(text).toMatch(/another node may take over from now on.*all resources are stopped/s)
      expect(removedMs()).toBeLessThan(timing.deadtimeMs)
    },
  )

  test('removes the address earlier on a host where programs start slowly', async () => {
    state('failed')
    const { stop, removedMs } = address(0.4)
    hold(holding({ a: [slow(5), stop] }, 999_999_999))
    await run()
    expect(removedMs()).toBeLessThan(timing.deadtimeMs)
  })

  test('removes the address earlier if the heartbeats had stopped before the watchdog killed their process', async () => {
    state('failed')
    writeFileSync(join(folder, 'hung'), '') // from bin/ended
    const { stop, removedMs } = address()
    hold(holding({ a: [slow(5), stop] }, 999_999_999))
    await run()
    expect(removedMs()).toBeLessThan(0.85 * timing.deadtimeMs)
    expect(existsSync(join(folder, 'hung'))).toBe(false)
  })

  test.each<[string, () => unknown]>([
    ['the daemon has hung for the whole grace', () => hungFor(5_000)],
    ['it is unknown for how long the daemon has hung', () => rmSync(join(folder, 'alive'))],
  ])('removes the address within a deadtime if %s', async (_, prepare) => {
    const { stop, removedMs } = address()
    hold(holding({ a: [slow(5), stop] }, process.pid))
    prepare()
    await run()
    expect(removedMs()).toBeLessThan(timing.deadtimeMs)
  })

  test('reports nothing as stopped while a stop of the daemon is still under way', async () => {
    state('failed')
    const earlier = spawn('sleep', ['60'], { stdio: 'ignore' })
    onTestFinished(() => void earlier.kill('SIGKILL'))
    mkdirSync(join(folder, 'agents'))
    writeFileSync(join(folder, 'agents', 'web.running'), `${earlier.pid} ${startTimeOf(earlier.pid!)} stop\n`)
    const told = await heartbeats()
    hold(holding({ a: [{ ...stopOf(noting('web'), 'stop'), limitMs: 2_000 } as LastStop] }, process.pid))
    const { code, text } = await run()
    expect({ code, told }).toEqual({ code: 1, told: [] })
    expect(text).toContain(`process ${earlier.pid} has not ended`)
    expect(text).not.toContain('all resources are stopped')
  })

  test('unmounts a file system although a slow stop has used all the time', async () => {
    state('failed')
    const user = spawn('sh', ['-c', 'trap "" TERM; echo ready; while :; do sleep 0.1; done'])
    onTestFinished(() => void user.kill('SIGKILL'))
    await once(user.stdout, 'data')
    const proc = join(folder, 'proc')
    for (const of of ['self', `${user.pid}`]) mkdirSync(join(proc, of), { recursive: true })
    symlinkSync('/data/db', join(proc, `${user.pid}`, 'cwd'))
    const root = '25 1 98:1 / / rw - ext4 /dev/sda1 rw\n'
    writeFileSync(join(proc, 'self', 'mountinfo'), `${root}36 35 98:0 / /data rw - ext4 /dev/sdb1 rw\n`)
    program('umount', `kill -0 ${user.pid} 2>/dev/null && exit 32; printf '${root}' >"${proc}/self/mountinfo"`)
    const disk: LastStop = { by: 'umount', directory: '/data', limitMs: 60_000 }
    hold(holding({ a: [hanging(timing.deadtimeMs), disk] }))
    expect((await run({ TANDEM_PROC: proc })).text).toContain('umount /data: stopped')
  })

  test('an address may still be there if the command ip fails', async () => {
    state('failed')
    program('ip', 'exit 1')
    hold(holding({ a: [{ by: 'address', address: '10.99.0.1' }] }))
    expect(await run()).toMatchObject({ code: 1, text: expect.stringContaining('address 10.99.0.1: NOT stopped') })
  })

  test('removes a link-local address only from its interface, and counts it as gone with that interface', async () => {
    state('failed')
    const there = join(folder, 'there')
    writeFileSync(there, '')
    const answers = `*"link show") echo "9: eth9@if2: <UP>" ;;
      *"show dev eth9 to fe80::1") [ ! -e "${there}" ] || echo "9: eth9    inet6 fe80::1/128 scope link" ;;
      "addr del fe80::1/128 dev eth9") rm "${there}" ;; *) exit 1 ;;`
    program('ip', `case "$*" in ${answers} esac`)
    hold(holding({ a: ['eth9', 'eth8'].map(device => ({ by: 'address', address: `fe80::1%${device}` })) }))
    expect([(await run()).code, existsSync(there)]).toEqual([0, false])
  })

  test('removes an address although the command ip fails at first', async () => {
    state('failed')
    const [first, there] = [join(folder, 'first'), join(folder, 'there')]
    for (const file of [first, there]) writeFileSync(file, '')
    const show = `rm "${first}" 2>/dev/null && exit 1; [ ! -e "${there}" ] || echo "9: eth9    inet 10.99.0.1/24 scope global eth9"`
    program('ip', `case "$*" in *show*) ${show} ;; "addr del 10.99.0.1/24 dev eth9") rm "${there}" ;; esac`)
    hold(holding({ a: [{ by: 'address', address: '10.99.0.1' }] }))
    expect(await run()).toMatchObject({ code: 0, text: expect.stringContaining('address 10.99.0.1: stopped') })
  })

  test.each([
    ['at first', 3, 0, ['web stop a b%', 'web stop a b%']],
    ['for long', 1_000_000, 1, []],
  ])('goes on if the host %s has no room for another process', async (_, failures, code, stopped) => {
    state('failed')
    // The first process is for systemctl.
    const text = `my $n = 0; *CORE::GLOBAL::fork = sub { $n++ && $n < ${failures} + 2 ? undef : CORE::fork }; 1;`
    writeFileSync(join(folder, 'Exhausted.pm'), text)
    hold(holding({ a: [stopOf(noting('web'), 'stop')], b: [stopOf(noting('web'), 'stop')] }, 999_999_999))
    const result = await run({ PERL5LIB: folder, PERL5OPT: '-MExhausted' })
    expect({ code: result.code, log: log() }).toEqual({ code, log: stopped })
    expect(result.text).toContain(code === 0 ? 'all resources are stopped' : 'could NOT be stopped: 2.')
  })

  test('tells the peers nothing if a resource could not be stopped, or a group is in maintenance', async () => {
    state('failed')
    const told = await heartbeats()
    hold({ ...holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid), untouched: [name('a b')] })
    const kept = await run()
    expect({ code: kept.code, log: log() }).toEqual({ code: 0, log: ['web stop a b%'] })
    expect(kept.text).toContain('in maintenance were not stopped: a b.')
    expect(readFileSync(join(folder, 'held'), 'utf8')).toBe('untouched a%20b\n')
    hold(holding({ a: [stopOf(program('fails', 'exit 1'), 'stop')] }, process.pid))
    expect((await run()).text).toContain('could NOT be stopped: 1.')
    expect(told).toEqual([])
  })

  test.each([0, 1, 2])('tells the peers nothing if of three stops in a group number %i fails', async failing => {
    state('failed')
    const told = await heartbeats()
    const stops = [0, 1, 2].map(at => stopOf(program(`stop${at}`, `exit ${Number(at === failing)}`), 'stop'))
    hold(holding({ a: stops }, process.pid))
    expect((await run()).text).toContain('could NOT be stopped: 1.')
    expect(told).toEqual([])
  })

  test('does not start the daemon after an operator has stopped it, although a group could not be stopped', async () => {
    state('inactive')
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, 999_999_999))
    expect(await run()).toMatchObject({ code: 0, text: expect.stringContaining('all resources are stopped') })
    expect(log()).toEqual(['web stop a b%'])
    expect(readFileSync(join(folder, 'asked'), 'utf8')).not.toContain('start tandemd')
    expect(readFileSync(join(folder, 'asked'), 'utf8')).toContain('stop tandem-lease.service\n')
  })

  test('waits for a daemon that is restarted together with the heartbeats', async () => {
    state('inactive')
    writeFileSync(join(folder, 'job'), '77\n')
    const groups = { a: [stopOf(noting('web'), 'stop')] }
    hold(holding(groups, 999_999_999))
    later(1_500, { state: 'active', held: holding(groups, process.pid) })
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
  })

  test('starts the daemon if systemd has given up because it could not execute the condition of the start', async () => {
    state('inactive')
    writeFileSync(join(folder, 'result'), 'exec-condition\n')
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    expect(await run()).toMatchObject({ code: 0, text: '' })
    expect(log()).toEqual([])
    expect(readFileSync(join(folder, 'asked'), 'utf8')).toContain('start tandemd.service\n')
  })

  test('stops everything if an operator stops the daemon while it starts, and the heartbeats go on', async () => {
    state('inactive')
    const told = await heartbeats()
    hold({ ...holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid), ...noLease })
    expect(await run()).toMatchObject({ code: 0, text: expect.stringContaining('all resources are stopped') })
    expect({ log: log(), told }).toEqual({ log: ['web stop a b%'], told: ['{"type":"left"}\n'] })
  })

  test('ends a start that goes on without the daemon, before it stops the resource', async () => {
    state('failed')
    const script = `until grep -q stop "${folder}/log"; do sleep 0.05; done; echo started >>"${folder}/log"`
    const start = spawn('sh', ['-c', script], { detached: true, stdio: 'ignore' })
    const ended = new Promise(done => start.on('exit', done))
    mkdirSync(join(folder, 'agents'))
    writeFileSync(join(folder, 'agents', 'web.running'), `${start.pid} ${startTimeOf(start.pid!)} start\n`)
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    expect(await run()).toMatchObject({ code: 0 })
    await ended
    expect(log()).toEqual(['web stop a b%'])
  })

  test('does not wait for the end of the heartbeats if the daemons failed for good, and does not start them', async () => {
    state('failed')
    hold(holding({ a: [stopOf(noting('web'), 'stop')] }, process.pid))
    const { code, text } = await run()
    expect({ code, log: log() }).toEqual({ code: 0, log: ['web stop a b%'] })
    expect(text).toContain('cannot be started again')
    expect(readFileSync(join(folder, 'asked'), 'utf8')).not.toContain('start tandemd')
  })
})
