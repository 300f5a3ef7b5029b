/** When the watchdog resets a host: the times that tandem-beat tells `bin/watchdog`, and what that program does with them. */
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { openWatchdogLink, takenInMs, type WatchdogLink } from '../../src/beat/watchdog.ts'

const timing = { keepaliveMs: 1_000, warntimeMs: 3_000, deadtimeMs: 10_000, initdeadMs: 60_000 }
const shortest = { ...timing, deadtimeMs: 5_000 }

describe('how long this node may hold its groups, counted from a heartbeat', () => {
  test.each([
    ['all is well', timing, { managerAgeS: 0 }, 10],
    ['tandemd is restarted', timing, { managerAgeS: 4 }, 10],
    ['tandemd starts slowly after a crash', timing, { managerAgeS: 9 }, 10],
    ['tandemd does not come back: other nodes wait for the grace time and deadtime', timing, { managerAgeS: 15 }, 4],
    ['long after that', timing, { managerAgeS: 25 }, -6],
    [
      'tandemd does not come back, but its addresses do not expire: no node takes over',
      shortest,
      { managerAgeS: 99 },
      5,
    ],
    ['this node is cut off', timing, { managerAgeS: 0, takenInS: 4 }, 4],
    ['it is cut off, and tandemd hangs', timing, { managerAgeS: 3, takenInS: 1 }, 1],
  ])('%s', (_what, times, { managerAgeS, ...more }, seconds) => {
    const nowMs = 1_000_000
    const takenAtMs = 'takenInS' in more ? nowMs + more.takenInS * 1_000 : undefined
    expect(takenInMs({ managerTurnMs: nowMs - managerAgeS * 1_000, takenAtMs }, times, nowMs)).toBe(seconds * 1_000)
  })
})

test.each([
  ['the witness still answers', [30, 1], 9],
  ['no peer answers any more', [30, 7], 3],
  ['no peer has answered this heartbeat process yet', [undefined, undefined], 2],
  ['one of three peers answers, so the others are no majority', [1, 30, 30], 9],
  ['only one of four peers answers', [1, 6, 30, undefined], 4],
])('while the manager is away, answers extend its last limit: %s', (_what, agesS, seconds) => {
  const nowMs = 1_000_000
  const peers = agesS.map(ageS => ({ lastHeard: { echoedSentAtMs: ageS && nowMs - ageS * 1_000 } }))
  const signs = { managerTurnMs: nowMs - 7_000, takenAtMs: nowMs + 2_000, supportMs: 10_000, peers }
  expect(takenInMs(signs, timing, nowMs)).toBe(seconds * 1_000)
})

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
  const connected = () => vi.waitFor(() => expect(beat.isOpen()).toBe(true), { timeout: 10_000 })
  const fed = (letter: string) => vi.waitFor(() => expect(textOf('device').at(-1)).toBe(letter), { timeout: 5_000 })

  test('resets the host if a group still runs when another node may start it, and not before', async () => {
    hold('timing 1000 10000', 'group web')
    void start()
    await connected()
    beat.tell(2_500, timing)
    await fed('.')
    expect(textOf('reset')).toBe('')
    const sinceMs = performance.now()
    await vi.waitFor(() => expect(textOf('reset')).toBe('b'), { timeout: 5_000 })
    expect(performance.now() - sinceMs).toBeGreaterThan(1_000)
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
    await vi.waitFor(() => expect(textOf('device').length).toBeGreaterThan(length), { timeout: 5_000 })
  })

  test('does not reset a host whose connection has just come back, before a peer has confirmed a heartbeat', async () => {
    hold('group web')
    void start()
    await connected()
    beat.tell(10_000, timing)
    await fed('.')
    const { length } = textOf('device')
    beat.tell(-20_000, timing)
    await vi.waitFor(() => expect(textOf('device').length).toBeGreaterThan(length + 1), { timeout: 5_000 })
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
