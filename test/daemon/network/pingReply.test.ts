import { describe, expect, test } from 'vitest'
import { readPingLine, sendTimes } from '../../../src/daemon/network/pings.ts'

describe('the output of iputils ping', () => {
  test.each([
    [
      '[1795253959.606679] 64 bytes from 10.9.0.2: icmp_seq=2 ttl=64 time=0.048 ms',
      '10.9.0.2',
      1795253959606.679,
      0.048,
    ],
    ['[1795253959.606679] 64 bytes from 10.9.0.2: icmp_seq=2 ttl=64 time=123 ms', '10.9.0.2', 1795253959606.679, 123],
    ['[1.5] 64 bytes from fe80::1%eth0: icmp_seq=65535 ttl=255 time=1.50 ms', 'fe80::1%eth0', 1500, 1.5],
    ['[1.5] 64 bytes from fd09::2: icmp_seq=1 ttl=64 time=0.098 ms (DUP!)', 'fd09::2', 1500, 0.098],
    ['[1.5] 64 bytes from 10.9.0.2: icmp_seq=2 ident=7 ttl=64 time=0.048 ms', '10.9.0.2', 1500, 0.048],
  ])('%s', (line, from, printedAtMs, tookMs) => {
    const ttl = from.startsWith('fe80') ? 255 : 64
    expect(readPingLine(line)).toEqual({
      type: 'reply',
      from,
      ttl,
      printedAtMs: expect.closeTo(printedAtMs, 3),
      tookMs,
    })
  })

  test.each([
    '',
    'PING 10.9.0.2 (10.9.0.2) 56(84) bytes of data.',
    'PING fd09::2(fd09::2) 56 data bytes',
    '[1795253962.646606] no answer yet for icmp_seq=1',
    '[1795253965.206833] From 10.9.0.1 icmp_seq=1 Destination Host Unreachable',
    'From fd09::1 icmp_seq=3 Destination unreachable: Address unreachable',
    '--- 10.9.0.77 ping statistics ---',
    '10 packets transmitted, 0 received, +6 errors, 100% packet loss, time 4627ms',
    'rtt min/avg/max/mdev = 0.048/0.095/0.229/0.077 ms',
    'pipe 7',
  ])('a normal line without a reply: %s', line => {
    expect(readPingLine(line)).toEqual({ type: 'other' })
  })

  const good = '[1.5] 64 bytes from 10.9.0.2: icmp_seq=2 ttl=64 time=0.048 ms'
  test.each([
    good.replace('[1.5] ', ''),
    good.replace('[1.5]', '[now]'),
    `${good} (BAD CHECKSUM!)`,
    `${good} (DIFFERENT ADDRESS!)`,
    good.replace('0.048', '-5'),
    good.replace('0.048', '1e3'),
    good.replace('time=0.048 ms', '(truncated)'),
    good.replace('0.048', '9'.repeat(10)),
    good.replace('10.9.0.2', 'x'.repeat(300)),
    'a word',
    'no answer yet for icmp_seq=1 64 bytes from 10.9.0.2',
  ])('an invalid line: %s', line => {
    expect(readPingLine(line)).toEqual({ type: 'invalid' })
  })
})

/** A date that starts at a million when the monotonic clock says a thousand. */
function clocks() {
  const at = { monoMs: 1_000, dateMs: 1_000_000 }
  const times = sendTimes(
    () => at.monoMs,
    () => Math.floor(at.dateMs),
  )
  const pass = (ms: number): void => {
    at.monoMs += ms
    at.dateMs += ms
  }
  return { at, times, pass }
}

test('a reply that is read at once was sent as long ago as it took', () => {
  const { at, times, pass } = clocks()
  pass(700.5)
  const sentAtMs = times.sentAtMs({ printedAtMs: at.dateMs, tookMs: 20 })
  expect(sentAtMs).toBeLessThanOrEqual(1_680.5)
  expect(sentAtMs).toBeGreaterThan(1_678)
})

test('a reply that is read late is old', () => {
  const { at, times, pass } = clocks()
  const printedAtMs = at.dateMs
  pass(9_000)
  expect(times.sentAtMs({ printedAtMs, tookMs: 20 })).toBeCloseTo(979, 3)
})

test.each([3_600_000, 40, -40, -3_600_000])('a wall clock that is set by %i ms never makes a reply newer', jumpMs => {
  for (const printedFirst of [true, false]) {
    const { at, times, pass } = clocks()
    pass(500)
    const before = at.dateMs
    if (!printedFirst) at.dateMs += jumpMs
    const printedAtMs = printedFirst ? before : at.dateMs
    if (printedFirst) at.dateMs += jumpMs
    pass(2_000)
    expect(times.sentAtMs({ printedAtMs, tookMs: 20 })).toBeLessThanOrEqual(1_480)
    // The next one is as good as ever.
    pass(1_000)
    expect(times.sentAtMs({ printedAtMs: at.dateMs, tookMs: 20 })).toBeCloseTo(at.monoMs - 21, 3)
  }
})

test('no send time is in the future', () => {
  const { at, times } = clocks()
  expect(times.sentAtMs({ printedAtMs: at.dateMs + 5_000, tookMs: 0 })).toBeLessThanOrEqual(at.monoMs)
})
