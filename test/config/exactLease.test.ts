import { expect, test, vi } from 'vitest'
import { leaseKind } from '../../src/common/lease.ts'
import { goodHaCf, read } from './reading.ts'

const rest = goodHaCf.replace(/^(keepalive|deadtime) .*\n/gm, '')
const short = `${rest}keepalive 100ms\ndeadtime 1\n`
const haResources = 'alpha 10.0.0.100/24/eth0\n'
const works = { whyNoExactLease: () => undefined }
const fails = { whyNoExactLease: () => 'nft is not installed' }

test('where nftables works, short times have the exact lease and no warning', () => {
  const { settings, problems } = read({ haCf: short, haResources }, works)
  expect([settings?.timing.exactLease, problems]).toEqual([true, []])
})

test('where it fails, the warning says why, and the nodes still agree on their files', () => {
  const { settings, problems } = read({ haCf: short, haResources }, fails)
  expect(settings?.timing).not.toHaveProperty('exactLease')
  expect(problems).toMatchObject([
    {
      code: 'HA125',
      why: 'if tandemd is killed, two nodes might have the same address; the exact lease would prevent that, but nft is not installed',
      fix: 'write deadtime 3 or more; or make nftables work, and type: tandem reload',
    },
  ])
  expect(settings?.configDigest).toBe(read({ haCf: short }, works).settings?.configDigest)
})

test('long times have the exact lease too, and without it their lifetime and no warning', () => {
  const long = `${rest}keepalive 100ms\ndeadtime 4\n`
  const found = [read({ haCf: long, haResources }, works), read({ haCf: long, haResources }, fails)]
  found.push(read({ haCf: `${long}exact_lease off\n`, haResources }, works))
  expect(found.map(({ settings }) => leaseKind(settings!.timing))).toEqual(['exact', 'lifetime', 'lifetime'])
  expect(found.flatMap(({ problems }) => problems)).toEqual([])
  expect(new Set(found.map(({ settings }) => settings!.configDigest)).size).toBe(1)
})

test('nftables is not tried at times that allow no lease', () => {
  const whyNoExactLease = vi.fn(() => undefined)
  const { settings } = read({ haCf: `${rest}keepalive 100ms\ndeadtime 900ms\n` }, { whyNoExactLease })
  expect(settings?.timing).not.toHaveProperty('exactLease')
  expect(whyNoExactLease).not.toHaveBeenCalled()
})

test('a witness needs no nftables', () => {
  const { problems } = read({ haCf: `${short}witness gamma\n` }, { ...fails, nodeName: 'gamma' })
  expect(problems.map(({ code }) => code)).not.toContain('HA125')
})

test('a node without addresses has no exact lease', () => {
  expect(read({ haCf: short, haResources: 'alpha apache2\n' }, works).settings?.timing).not.toHaveProperty('exactLease')
})

test('exact_lease off is like a host without nftables, which is not even tried', () => {
  const whyNoExactLease = vi.fn(() => undefined)
  const { settings, problems } = read({ haCf: `${short}exact_lease off\n`, haResources }, { whyNoExactLease })
  const without = read({ haCf: short, haResources }, fails).settings!
  expect([settings!.exactLease, without.exactLease]).toEqual([false, true])
  expect([settings!.timing, settings!.configDigest]).toEqual([without.timing, without.configDigest])
  expect(whyNoExactLease).not.toHaveBeenCalled()
  expect(problems).toMatchObject([
    {
      level: 'warning',
      why: expect.stringMatching(/but ha.cf turns it off$/),
      fix: 'write deadtime 3 or more; or remove "exact_lease off", and type: tandem reload',
    },
  ])
})

test.each(['on', 'off'])('exact_lease %s gets a note where the times allow no such lease', value => {
  const { notes } = read({ haCf: `${rest}keepalive 100ms\ndeadtime 900ms\nexact_lease ${value}\n` }, works)
  expect(notes).toMatchObject([{ code: 'HA112', line: 7 }])
})
