/** What the service manager is told, and that silence follows when no turn does. */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { hangLimitMs, openService } from '../../../src/daemon/host/service.ts'

let monotonicMs = 0

function advance(ms: number): void {
  for (let passed = 0; passed < ms; passed += 10) {
    monotonicMs += 10
    vi.advanceTimersByTime(10)
  }
}

describe('the service manager', () => {
  let told: string[] = []
  const open = () => openService('7', (fd, text) => told.push(`${fd} ${text.replaceAll('\n', ' ')}`))
  beforeEach(() => {
    told = []
    vi.useFakeTimers()
    vi.spyOn(process.hrtime, 'bigint').mockImplementation(() => BigInt(monotonicMs * 1e6))
  })
  afterEach(() => void vi.restoreAllMocks().useRealTimers())

  test('is told that the daemon is ready, and each new limit at once', () => {
    const service = open()
    service.alive(5_000)
    service.ready()
    for (const limitMs of [5_000, 11_000, 11_000, 5_000]) service.alive(limitMs)
    expect(told).toEqual([
      '7 WATCHDOG_USEC=5000000 WATCHDOG=1',
      '7 READY=1',
      '7 WATCHDOG_USEC=11000000 WATCHDOG=1',
      '7 WATCHDOG_USEC=5000000 WATCHDOG=1',
    ])
  })

  test.each([10, 330, 600, 60_000])(
    'with a round each %i ms, gets at most three signs of life a second, and enough for a hang of 10 s',
    roundMs => {
      const signs: number[] = []
      const service = openService(
        '7',
        (_, text) => told.push(text),
        () => signs.push(monotonicMs),
      )
      service.watch(() => service.alive(11_000))
      for (let passed = 0; passed < 60_000; passed += roundMs) {
        service.alive(11_000)
        advance(roundMs)
      }
      const gaps = signs.map((atMs, nth) => (signs[nth + 1] ?? monotonicMs) - atMs)
      expect(Math.max(...gaps) + 10_000).toBeLessThan(10_750)
      expect(signs.length).toBeLessThanOrEqual(180)
      expect(told).toHaveLength(signs.length)
    },
  )

  test('gets no sign of life without a round; poke asks for one', () => {
    const service = open()
    let poked = 0
    service.watch(() => poked++)
    service.alive(11_000)
    told = []
    advance(10_000)
    expect(poked).toBeGreaterThan(10)
    expect(told).toEqual([])
  })

  test('gives more time to stop as long as the core has rounds', () => {
    const service = open()
    service.alive(11_000)
    service.stopping()
    advance(1_000)
    service.alive(11_000)
    expect(told.at(-1)).toBe('7 WATCHDOG=1 EXTEND_TIMEOUT_USEC=15000000')
  })

  test('may stop reading without harm', () => {
    const service = openService('7', () => {
      throw Object.assign(new Error('EAGAIN'), { code: 'EAGAIN' })
    })
    expect(() => service.ready()).not.toThrow()
  })
})

test.each([
  [1_000, 11_000],
  [14_000, 11_000],
  [30_000, 19_000],
  [120_000, 34_000],
])('at a deadtime of %i ms, tandemd may hang for %i ms', (deadtimeMs, limitMs) => {
  expect(hangLimitMs({ keepaliveMs: 100, warntimeMs: 500, deadtimeMs, initdeadMs: deadtimeMs })).toBe(limitMs)
})

test('without a service manager nothing is written, whatever the variable contains', () => {
  const write = () => expect.unreachable()
  for (const fd of [undefined, '', 'x']) openService(fd, write).ready()
})

const notify = resolve('bin', 'notify')
describe('bin/notify', () => {
  const listen = String.raw`
    use Socket; socket(S, AF_UNIX, SOCK_DGRAM, 0); bind(S, pack_sockaddr_un("\0tandem-test-$$")) or die "$!\n";
    $ENV{NOTIFY_SOCKET} = "\@tandem-test-$$"; system @ARGV; recv(S, $text, 99, MSG_DONTWAIT); print "heard $text\n"`
  const run = (...words: readonly string[]) =>
    execFileSync('perl', ['-MSocket', '-e', listen, '--', notify, ...words], { encoding: 'utf8' })

  test('gives the connected socket to Node and to no other process', () => {
    const script = `const fd = process.env.TANDEM_NOTIFY_FD
      require('fs').writeSync(Number(fd), 'READY=1')
      const { status } = require('child_process').spawnSync('sh', ['-c', 'test -e /proc/self/fd/' + fd])
      console.log(process.env.NOTIFY_SOCKET, status)`
    expect(run(process.execPath, '-e', script)).toBe('undefined 1\nheard READY=1\n')
  })

  test('runs the program if there is no service manager', () => {
    const env = { PATH: process.env['PATH'] }
    expect(execFileSync(notify, ['sh', '-c', 'echo "[$TANDEM_NOTIFY_FD]"'], { env, encoding: 'utf8' })).toBe('[]\n')
  })
})

test('systemd soon kills a daemon that hangs while it stops: there is no watchdog then', () => {
  const text = readFileSync('debian/tandem.tandemd.service', 'utf8')
  expect(text).toMatch(/^TimeoutStopSec=15s$/m)
})

test('systemd tries to start each unit for at least a minute, even if it fails quickly', () => {
  for (const unit of ['tandem-beat', 'tandemd']) {
    const text = readFileSync(`debian/tandem.${unit}.service`, 'utf8')
    const number = (name: string) => Number(new RegExp(`^${name}=(\\d+)(?:ms)?$`, 'm').exec(text)?.[1])
    expect((number('StartLimitBurst') * number('RestartSec')) / 1_000).toBeGreaterThanOrEqual(60)
    // One that takes long to fail ends some day too: the last-resort stop waits for that.
    expect(number('StartLimitIntervalSec') / number('StartLimitBurst')).toBeGreaterThan(1)
  }
})

// The suite `deb` shows these effects under the real systemd.
test.each([
  ['tandemd', 'RuntimeDirectoryPreserve=yes', 'the last-resort stop reads there what still runs'],
  ['tandemd', 'KillMode=process', 'the resources outlive a restart'],
  ['tandemd', 'OOMPolicy=continue', 'a killed resource does not end the daemon'],
  ['tandemd', 'ExecStop=/usr/lib/tandem/bin/service-stop $MAINPID', 'a restart stops no resource'],
  ['tandemd', 'Upholds=tandem-beat.service', 'a node with resources sends heartbeats'],
  ['tandemd', 'RestartPreventExitStatus=6', 'wrong files lead to the last-resort stop at once'],
  ['tandemd', 'WantedBy=multi-user.target', 'it starts at the boot'],
  ...['tandemd', 'tandem-beat'].flatMap(unit => [
    [unit, 'Restart=always', 'it comes back after a crash'],
    [unit, 'ExecStopPost=-+/usr/lib/tandem/bin/ended', 'the last-resort stop watches each end'],
    [unit, 'OnFailure=tandem-last-resort.service', 'the resources stop if it fails for good'],
    [unit, 'Nice=-10', 'a busy host does not delay it'],
  ]),
  ['tandemd', 'WatchdogSignal=SIGKILL', 'it ends although it hangs'],
  ['tandem-beat', 'WatchdogSignal=SIGTERM', 'it restarts with a bridge after a pause of the host'],
  ['tandem-beat', 'TimeoutAbortSec=300ms', 'it ends although it hangs'],
  ['tandem-beat', 'AmbientCapabilities=CAP_NET_BIND_SERVICE', 'it can open port 694'],
  ['tandem-beat', 'Before=tandemd.service', 'at a shutdown the heartbeats outlast the resources'],
  ['tandem-lease', 'Before=tandemd.service', 'at a shutdown the addresses outlast the other resources'],
  ['tandem-lease', 'Restart=always', 'it comes back after a crash'],
  ['tandem-lease', 'KillMode=process', 'its copy keeps the addresses during a restart'],
  ['tandem-lease', 'RestartSec=0', 'it is back before the lease ends'],
  ['tandem-lease', 'RuntimeDirectoryPreserve=yes', 'its end leaves the files of tandemd'],
  ['tandem-lease', 'OOMScoreAdjust=-1000', 'a lack of memory does not end it'],
  ['tandem-lease', 'MemorySwapMax=0', 'it never waits for the swap'],
  ['tandem-watchdog', 'DefaultDependencies=no', 'a shutdown that hangs is still reset'],
  ['tandem-watchdog', 'KillSignal=SIGINT', 'a stop switches the device off'],
])('%s has %s, so that %s', (unit, line) => {
  const lines = readFileSync(`debian/tandem.${unit}.service`, 'utf8').split('\n')
  expect(lines.filter(one => one.startsWith(line.replace(/=.*/, '=')))).toEqual([line])
})

test('tandemd brings tandem-lease, and no restart of another unit reaches it', () => {
  expect(readFileSync('debian/tandem.tandemd.service', 'utf8')).toMatch(/^Wants=.* tandem-lease\.service/m)
  expect(readFileSync('debian/tandem.tandem-lease.service', 'utf8')).not.toMatch(/^(PartOf|BindsTo|Requires)=/m)
})

test('the slice protects as much memory as its services together', () => {
  const mibOf = (file: string) => Number(/^MemoryMin=(\d+)M$/m.exec(readFileSync(`debian/${file}`, 'utf8'))?.[1] ?? 0)
  const services = readdirSync('debian').filter(file => file.endsWith('.service'))
  expect(services.reduce((sum, file) => sum + mibOf(file), 0)).toBe(mibOf('tandem.slice'))
})

test('the units start the files that the package installs', () => {
  const installed = readFileSync('debian/tandem.install', 'utf8')
  for (const unit of ['tandem-beat', 'tandemd', 'tandem-lease', 'tandem-last-resort', 'tandem-watchdog']) {
    const text = readFileSync(`debian/tandem.${unit}.service`, 'utf8')
    for (const [, name] of text.matchAll(/\/usr\/lib\/tandem\/(bin\/[a-z-]+)/g)) expect(installed).toContain(`${name} `)
  }
})

test('the units have no setting that systemd 252 of Debian 12 does not know', () => {
  for (const unit of ['tandemd', 'tandem-beat', 'tandem-lease', 'tandem-last-resort', 'tandem-watchdog'])
    expect(readFileSync(`debian/tandem.${unit}.service`, 'utf8')).not.toMatch(
      /^(RestartMode|RestartSteps|RestartMaxDelaySec|OpenFile|MemoryPressureWatch|DelegateSubgroup)=/m, // from 253 and 254
    )
})
