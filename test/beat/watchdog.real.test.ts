/** What `bin/watchdog` does with the times that tandem-beat tells it. That program knows only real time. */
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { openWatchdogLink, type WatchdogLink } from '../../src/beat/watchdog.ts'
import { eventually } from '../eventually.ts'

const timing = { keepaliveMs: 1_000, warntimeMs: 3_000, deadtimeMs: 10_000, initdeadMs: 60_000 }

describe('bin/watchdog', () => {
  let folder = ''
  let beat: WatchdogLink
  let end: () => void = () => undefined
  const textOf = (name: string): string =>
    existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : ''
  const hold = (...lines: readonly string[]): void => writeFileSync(join(folder, 'held'), `${lines.join('\n')}\n`)

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'tandem-watchdog-'))
    writeFileSync(join(folder, 'ha.cf'), `keepalive 1\nwatchdog ${folder}/device # softdog\n`)
    writeFileSync(join(folder, 'device'), '')
    beat = await openWatchdogLink(folder)
  })
  afterEach(() => {
    end()
    beat.close()
    rmSync(folder, { recursive: true })
  })

  /** Starts the program with a file in place of the device. `least`: the shortest time in seconds that its driver knows. */
  function start(least = 1): Promise<{ code: number | null; output: string }> {
    const ioctl = `BEGIN { *CORE::GLOBAL::ioctl = sub (*$$) { $_[2] = pack 'i', ${least} if unpack('i', $_[2]) < ${least}; 1 } }`
    const env = { ...process.env, TANDEM_RUN_DIR: folder, TANDEM_BEAT_DIR: folder, TANDEM_HA_CF: join(folder, 'ha.cf') }
    const child = spawn('perl', ['-e', `${ioctl} do $ARGV[0]; die $@ if $@`, resolve('bin/watchdog')], {
      env: { ...env, TANDEM_SYSRQ: join(folder, 'reset') },
    })
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', part => (output += part))
    end = () => child.kill('SIGKILL')
    stop = signal => child.kill(signal)
    return new Promise(done => child.on('close', code => done({ code, output })))
  }
  let stop: (signal: NodeJS.Signals) => void
  const connected = () => eventually(() => expect(beat.isOpen()).toBe(true))
  const fed = (letter: string) => eventually(() => expect(textOf('device').at(-1)).toBe(letter))

  test('resets the host if a group still runs when another node may start it, and not before', async () => {
    hold('timing 1000 10000', 'group web')
    void start()
    await connected()
    const sinceMs = performance.now()
    beat.tell(2_500, timing)
    await fed('.')
    await eventually(() => expect(textOf('reset')).toBe('b'))
    expect(performance.now() - sinceMs).toBeGreaterThan(1_900) // it resets half a second before the limit
    const { length } = textOf('device')
    await new Promise(done => setTimeout(done, 1_000))
    expect(textOf('device')).toHaveLength(length) // if the reset fails, the device does it
  })

  test('does not feed the device when that would delay its reset beyond the limit, and again when the limit is extended', async () => {
    hold('group web')
    void start()
    await connected()
    beat.tell(5_000, timing)
    await fed('.')
    const { length } = textOf('device')
    await new Promise(done => setTimeout(done, 1_100))
    expect(textOf('device')).toHaveLength(length)
    beat.tell(10_000, timing)
    await eventually(() => expect(textOf('device').length).toBeGreaterThan(length))
  })

  test('does not reset a host whose connection has just come back, before a peer has confirmed a heartbeat', async () => {
    hold('group web')
    void start()
    await connected()
    beat.tell(10_000, timing)
    await fed('.')
    const { length } = textOf('device')
    beat.tell(-20_000, timing)
    await eventually(() => expect(textOf('device').length).toBeGreaterThan(length + 1))
    expect(textOf('reset')).toBe('')
  })

  test.each([
    ['nothing runs here', [], 600],
    ['only groups in maintenance run here', ['timing 1000 10000', 'untouched web'], 600],
    ['this node has left the cluster in order', ['group web'], undefined],
  ])('feeds the device if %s, and the end of the program switches it off', async (_what, held, leftMs) => {
    if (held.length > 0) hold(...held)
    const ended = start()
    await connected()
    beat.tell(leftMs, timing)
    await new Promise(done => setTimeout(done, 1_200))
    stop('SIGTERM')
    await ended
    expect([textOf('reset'), textOf('device').at(-1)]).toEqual(['', 'V'])
  })

  test('systemctl stop switches the device off also while a group runs', async () => {
    hold('group web')
    const ended = start()
    await connected()
    beat.tell(10_000, timing)
    await fed('.')
    stop('SIGINT')
    expect((await ended).code).toBe(0)
    expect(textOf('device').at(-1)).toBe('V')
  })

  test('ends with a reason if the device would be too late', async () => {
    const ended = start(60)
    await connected()
    beat.tell(10_000, timing)
    const { code, output } = await ended
    expect([code, textOf('device').at(-1)]).toEqual([6, 'V'])
    expect(output).toContain('device cannot reset this host after 5 s, only after 60 s')
  })
})
