import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { WatchdogFacts } from '../../src/config/inputs.ts'
import { watchdogFacts } from '../../src/files/watchdogFacts.ts'
import { briefly, haCfWith, read } from './reading.ts'

const well: WatchdogFacts = { isHardware: false, isForSystemd: false, cannotStop: false, isVirtual: false }
const line = 'watchdog /dev/watchdog'
const reading = (facts: WatchdogFacts | undefined, ...lines: readonly string[]) =>
  read({ haCf: haCfWith(line, ...lines) }, { watchdog: () => facts })

describe('a watchdog line', () => {
  test.each([
    [1, 5, 6],
    [2, 9, 10],
    [0.5, 3, 4],
    [0.1, 3, 4],
  ])('with keepalive %d needs a longer deadtime than %d s: %d s', (keepalive, short, enough) => {
    const times = (deadtime: number) => [`keepalive ${keepalive}`, `deadtime ${deadtime}`, `warntime ${deadtime / 2}`]
    const refused = reading(well, ...times(short)).problems.find(({ code }) => code === 'HA193')
    expect(refused).toMatchObject({ level: 'error', fix: `write deadtime ${enough} or more, or remove the line` })
    expect(reading(well, ...times(enough)).problems.map(({ code }) => code)).not.toContain('HA193')
  })

  test.each<[string, WatchdogFacts | undefined, string, string]>([
    ['no driver is loaded', undefined, 'HA194', 'modprobe softdog && echo softdog >/etc/modules-load.d/softdog.conf'],
    ['systemd uses the device', { ...well, isForSystemd: true }, 'HA195', 'remove RuntimeWatchdogSec'],
    ['it cannot be switched off', { ...well, cannotStop: true }, 'HA195', 'nowayout=0'],
    ['the host is a virtual machine', { ...well, isVirtual: true }, 'HA195', 'write fence lines'],
  ])('if %s: the node starts, with a warning', (_what, facts, code, fix) => {
    const { settings, problems } = reading(facts)
    expect(settings?.watchdog).toBe('/dev/watchdog')
    expect(problems).toEqual([expect.objectContaining({ level: 'warning', code, fix: expect.stringContaining(fix) })])
  })

  test('on a virtual machine is enough together with fence lines', () => {
    const fences = ['alpha', 'beta'].map((node, at) => `fence ${node} fence_pve ip=10.1.0.30 plug=${at}`).join('\n')
    expect(briefly(reading({ ...well, isVirtual: true }, fences))).toEqual([])
  })
})

test.each<[string, Partial<WatchdogFacts>, string, boolean]>([
  ['a hardware watchdog and a witness protect data', {}, 'witness gamma', false],
  ['a watchdog without a witness does not', {}, 'ping 10.0.0.254', true],
  ['softdog does not', { isHardware: false }, 'witness gamma', true],
  ['the watchdog of a virtual machine does not', { isVirtual: true }, 'witness gamma', true],
  ['a device that systemd uses does not', { isForSystemd: true }, 'witness gamma', true],
])('%s', (_what, facts, more, isWarned) => {
  const files = { haCf: haCfWith(line, more), haResources: 'alpha Filesystem::/dev/sdb1::/data::ext4\n' }
  const { settings, problems } = read(files, { watchdog: () => ({ ...well, isHardware: true, ...facts }) })
  expect(settings).toBeDefined()
  expect(problems.some(({ code }) => code === 'HA163')).toBe(isWarned)
})

describe('what the host shows of its watchdog', () => {
  function factsOf(files: Readonly<Record<string, string>>, device = '/dev/watchdog') {
    const root = mkdtempSync(join(tmpdir(), 'tandem-host-'))
    onTestFinished(() => rmSync(root, { recursive: true }))
    for (const [path, text] of Object.entries({ '/dev/watchdog': '', '/dev/watchdog1': '', ...files })) {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), text, { mode: 0o755 })
    }
    symlinkSync('watchdog1', join(root, '/dev/link'))
    return watchdogFacts(device, root)
  }
  const system = '/etc/systemd/system.conf'
  const own = '/etc/systemd/system.conf.d/50-own.conf'
  const ipmi = '/sys/module/ipmi_watchdog/parameters'
  const detect = '/usr/bin/systemd-detect-virt'

  test.each<[string, Readonly<Record<string, string>>, Partial<WatchdogFacts>]>([
    ['nothing special', { [system]: '#RuntimeWatchdogSec=off\n', '/sys/class/watchdog/watchdog0/nowayout': '0\n' }, {}],
    ['systemd feeds it', { [system]: '[Manager]\nRuntimeWatchdogSec=30\n' }, { isForSystemd: true }],
    ['switched off later', { [system]: 'RuntimeWatchdogSec=30\n', [own]: 'RuntimeWatchdogSec=0\n' }, {}],
    ['systemd has another one', { [own]: 'RuntimeWatchdogSec=1min\nWatchdogDevice=/dev/watchdog1\n' }, {}],
    ['hardware', { '/sys/class/watchdog/watchdog0/identity': 'iTCO_wdt\n' }, { isHardware: true }],
    ['softdog', { '/sys/class/watchdog/watchdog0/identity': 'Software Watchdog\n' }, {}],
    ['nowayout', { '/sys/class/watchdog/watchdog0/nowayout': '1\n' }, { cannotStop: true }],
    ['nowayout of another one', { '/sys/class/watchdog/watchdog1/nowayout': '1\n' }, {}],
    ['a virtual machine', { '/proc/cpuinfo': 'flags\t\t: fpu vme hypervisor lahf_lm\n' }, { isVirtual: true }],
    ['one that only systemd knows, as on ARM', { [detect]: '#!/bin/sh\necho qemu\n' }, { isVirtual: true }],
    ['one that only its firmware shows', { '/sys/class/dmi/id/sys_vendor': 'QEMU\n' }, { isVirtual: true }],
    ['a real machine', { [detect]: '#!/bin/sh\necho none; exit 1\n' }, {}],
    ['IPMI', { [`${ipmi}/action`]: 'reset\n', [`${ipmi}/nowayout`]: 'N\n' }, { isHardware: true }],
    ['IPMI with nowayout', { [`${ipmi}/nowayout`]: 'Y\n' }, { isHardware: true, cannotStop: true }],
    ['IPMI that resets nothing', { [`${ipmi}/action`]: 'none\n' }, {}],
    [
      'IPMI, and softdog after it',
      { [`${ipmi}/action`]: 'reset\n', '/sys/class/watchdog/watchdog1/identity': 'Software Watchdog\n' },
      { isHardware: true },
    ],
    [
      'softdog, which has taken the device before IPMI',
      { [`${ipmi}/nowayout`]: 'Y\n', '/sys/class/watchdog/watchdog0/identity': 'Software Watchdog\n' },
      {},
    ],
  ])('%s', (_what, files, found) => expect(factsOf(files)).toEqual({ ...well, ...found }))

  test('a link to a device', () =>
    expect(factsOf({ '/sys/class/watchdog/watchdog1/nowayout': '1\n' }, '/dev/link')?.cannotStop).toBe(true))

  test('systemd has the same device under its other name', () =>
    expect(factsOf({ '/dev/watchdog0': '', [own]: 'RuntimeWatchdogSec=9\n' }, '/dev/watchdog0')?.isForSystemd).toBe(
      true,
    ))

  test('no device', () => expect(factsOf({}, '/dev/watchdog2')).toBeUndefined())
})
