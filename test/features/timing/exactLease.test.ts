/** The advice of `tandem timing` on a node that has the exact lease. */
import { expect, test } from 'vitest'
import { newStopTimes } from '../../../src/daemon/resources/stopTimes.ts'
import { timingReport } from '../../../src/features/timing/advice.ts'
import { renderTiming } from '../../../src/features/timing/command.ts'
import { read, settingsOf } from '../../config/reading.ts'

const rest = 'bcast eth0 eth1\nnode alpha beta\nauto_failback off\nping 10.0.0.254\n'
const address = 'alpha 10.0.0.100/24/eth0\n'
const withNftables = { whyNoExactLease: (): string | undefined => undefined }

function report({
  gapMs = 110,
  managerDelayMs = 20,
  times = 'deadtime 1',
  haResources = address,
  host = withNftables,
  ping = { gapMs: 0, isTooPoor: false },
}) {
  const beta = { measuredMs: 3_600_000, counts: { [gapMs]: 36_000 }, outages: 0, longestOutageMs: 0, links: {} }
  const day = { day: '2026-11-21', keepaliveMs: 100, peers: { beta }, beatDelayMs: 5, managerDelayMs }
  return timingReport(
    settingsOf({ haCf: `keepalive 100ms\n${times}\n${rest}`, haResources }, host),
    [day],
    () => 400,
    ping,
  )
}

test('deadtime 1 is safe, also if the address is removed slowly', () => {
  expect(report({})).toMatchObject({ verdict: 'safe', advice: { warntimeS: 0.3, deadtimeS: 1 } })
  expect(renderTiming(report({}), 100)).toMatch(/for the exact lease.*deadtime 1 s is safe here; keep it/s)
})

test('the status warns of a slow stop only if the lease does not end the group', () => {
  const codes = (haResources: string) => {
    const settings = settingsOf({ haCf: `keepalive 100ms\ndeadtime 1\n${rest}`, haResources }, withNftables)
    const resources = settings.groups[0]!.resources.map(({ name }) => name)
    const times = newStopTimes()
    times.add({ atMs: 400, job: { op: 'stop', resources, beganAtMs: 0, ok: true } } as never)
    return times.problems(settings).map(({ code }) => code)
  }
  expect([codes(address), codes('alpha data=none 10.0.0.100/24/eth0 nginx\n')]).toEqual([[], ['SLOW-STOP']])
})

test('a ping node that is too poor gets times that suit it', () => {
  const ping = { gapMs: 1_040, isTooPoor: true }
  const { verdict, advice } = report({ ping })
  expect([verdict, advice]).toEqual(['too-short', { warntimeS: 1.6, deadtimeS: 2.5 }])
  expect(renderTiming(report({ ping }), 100)).toMatch(/gap of ping answers +1\.04 s +2\.5 s/)
  const times = 'warntime 1600ms\ndeadtime 2500ms'
  expect(report({ times, ping: { ...ping, isTooPoor: false } })).toMatchObject({ verdict: 'safe', advice })
})

test('a ping node that is slow but good enough changes no verdict', () =>
  expect(report({ ping: { gapMs: 440, isTooPoor: false } }).verdict).toBe('safe'))

test.each([300, 900, 7_000])('a delay of tandemd of %i ms needs no longer deadtime', managerDelayMs =>
  expect(report({ managerDelayMs })).toMatchObject({ verdict: 'safe', advice: { deadtimeS: 1 } }),
)

test('without nftables it is too short', () =>
  expect(report({ host: { whyNoExactLease: () => 'nft is missing' } })).toMatchObject({
    verdict: 'too-short',
    advice: { deadtimeS: 3 },
  }))

test.each([
  [{ gapMs: 600 }, { warntimeS: 0.9, deadtimeS: 1.4 }],
  // Only a long deadtime prolongs the grace.
  [{ managerDelayMs: 9_000 }, { warntimeS: 1, deadtimeS: 18 }],
])('%j is too much; the advice %j passes tandem check', (measured, advice) => {
  expect(report(measured)).toMatchObject({ verdict: 'too-short', advice })
  const haCf = `keepalive 100ms\nwarntime ${advice.warntimeS * 1000}ms\ndeadtime ${advice.deadtimeS * 1000}ms\n${rest}`
  expect(read({ haCf, haResources: address }, withNftables).problems).toEqual([])
})

test('a group with data is not advised times of which tandem check would warn', () => {
  const advised = (haResources: string) => report({ times: 'deadtime 10', haResources }).advice?.deadtimeS
  expect([advised(address), advised('alpha Filesystem::/dev/sdb::/srv::ext4\n')]).toEqual([3, 5])
})

test('guests with a witness and replicated data can have deadtime 3 if they do not pause, however slow their stop is', () => {
  function advised(gapMs: number, more = '') {
    const peer = { measuredMs: 3_600_000, counts: { [gapMs]: 7_200 }, outages: 0, longestOutageMs: 0, links: {} }
    const day = {
      day: '2026-11-21',
      keepaliveMs: 500,
      peers: { beta: peer, gamma: peer },
      beatDelayMs: 5,
      managerDelayMs: 20,
    }
    const haCf = `keepalive 500ms\nwarntime 2\ndeadtime 6\nbcast eth0\nnode alpha beta\nwitness gamma\n${more}`
    const haResources = 'alpha drbddisk::r0 Filesystem::/dev/drbd0::/srv::ext4 10.0.0.100/24/eth0\n'
    return timingReport(settingsOf({ haCf, haResources }, withNftables), [day], () => 8_000).advice!.deadtimeS
  }
  expect([advised(520), advised(2_900), advised(520, 'watchdog /dev/watchdog\n')]).toEqual([3, 7, 11])
})
