import { describe, expect, test } from 'vitest'
import { agentFacts } from '../../src/agents/builtins.ts'
import { describeSettings } from '../../src/cli/check/check.ts'
import type { HostFacts } from '../../src/config/inputs.ts'
import { unprotectedNames } from '../../src/config/protection.ts'
import { assumeWatchdog } from '../../src/config/watchdog.ts'
import { goodHaCf, read } from './reading.ts'

const haResources = `alpha name=disk Filesystem::/dev/sdb1::/data::ext4 nginx
alpha name=mirror drbddisk::r0 Filesystem::/dev/drbd0::/mirror::ext4
alpha name=db mysqlrole::main
alpha name=web 10.0.0.100/24/eth0 keep::/srv/small apache2
`
const agentsIni = '[mysqlrole]\ndatabases = alpha=10.0.1.1:3307 beta=10.0.1.2:3307\n'
const all = ['disk', 'mirror', 'db']
const ping = 'ping 10.0.0.254\n'
const witness = 'witness gamma\n'
const watchdog = `${witness}watchdog /dev/watchdog\n`
const fences = ['alpha', 'beta'].map((node, at) => `fence ${node} fence_redfish ip=10.1.0.${at + 1}\n`).join('')

const reading = (lines: string, host: Partial<HostFacts> = {}) =>
  read(
    { haCf: goodHaCf.replace('split_policy take\n', '') + lines, haResources, agentsIni },
    { ...agentFacts, ...host },
  )

describe('the groups that wait for an operator', () => {
  test.each<[string, string, Partial<HostFacts>, string[]]>([
    ['the files of Heartbeat', '', {}, all],
    ['a ping node', ping, {}, all],
    ['"split_policy take"', 'split_policy take\n', {}, all],
    ['a disk quorum of DRBD', ping, { isGuarded: () => true }, ['disk', 'db']],
    ['a witness', witness, {}, ['disk']],
    ['a witness, but DRBD without its handler', witness, { isGuarded: () => false }, ['disk', 'mirror']],
    ['a witness, and a drbdadm that does not tell', witness, { isGuarded: () => 'unknown' }, ['disk', 'mirror']],
    ['a witness and a hardware watchdog', watchdog, { watchdog: assumeWatchdog, isGuarded: () => false }, []],
    ['a witness and softdog', watchdog, { watchdog: () => ({ ...assumeWatchdog(), isHardware: false }) }, ['disk']],
    ['fence lines', fences, {}, []],
    ['"unfenced_takeover yes"', `${ping}unfenced_takeover yes\n`, {}, []],
    ['"unfenced_takeover no", which is a choice', `${ping}unfenced_takeover no\n`, {}, []],
    ['"split_policy wait", which is a choice', 'split_policy wait\n', {}, []],
  ])('with %s', (_, lines, host, names) => {
    const { settings, problems } = reading(lines, host)
    expect(unprotectedNames(settings!.groups)).toEqual(names)
    const warnings = problems.filter(({ code }) => code === 'HA163').map(({ text }) => text)
    expect(warnings).toEqual(names.length > 0 ? [expect.stringMatching(`of ${names.join('.*')}, so`)] : [])
  })
})

test.each([
  ['beta', ['disk', 'mirror', 'db']],
  ['gamma', ['disk', 'db']],
])('only a node that may run a group needs the answer of its DRBD: %s', (nodeName, names) => {
  const { settings } = reading('node gamma\nspare beta\n', { nodeName, isGuarded: () => 'unknown' })
  expect(unprotectedNames(settings!.groups)).toEqual(names)
})

test('the nodes compare a line that is written, but not what protects their storage', () => {
  const digests = (lines: string, host?: Partial<HostFacts>) => {
    const { configDigest, groupsDigest } = reading(ping + lines, host).settings!
    return [configDigest, groupsDigest]
  }
  expect(digests('', { isGuarded: () => true })).toEqual(digests(''))
  expect(digests('unfenced_takeover no\n')).not.toEqual(digests(''))
})

test.each([
  ['', 'only an operator moves disk, mirror and db from a silent node, because no fencing protects the data'],
  ['unfenced_takeover no\n', 'only an operator moves groups with data from a silent node (unfenced_takeover no)'],
  ['unfenced_takeover yes\n', 'are taken from a silent node, even if it still writes (unfenced_takeover yes)'],
])('tandem check names the choice %j', (line, text) =>
  expect(describeSettings(reading(ping + line).settings!)).toContain(text),
)

test.each([
  ['systemd::srv.mount', ['db']],
  ['srv.automount', ['db']],
  ['ocf::heartbeat:mdraid::md_dev=/dev/md0', ['db']],
  ['iSCSILogicalUnit', ['db']],
  ['ocf::heartbeat:VirtualDomain::config=/etc/a.xml', ['db']],
  ['data=none systemd::srv.mount', []],
  ['systemd::mount.service', []],
])('with %s, these groups wait: %j', (line, names) => {
  const { settings } = read({ haCf: goodHaCf, haResources: `alpha name=db ${line}\n` }, agentFacts)
  expect(unprotectedNames(settings!.groups)).toEqual(names)
})
