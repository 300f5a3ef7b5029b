import { expect, test } from 'vitest'
import { checkSettings } from '../../src/config/readSettings.ts'
import { toModel } from '../../src/config/toModel.ts'
import { anyHost, briefly, filesOf, read, settingsOf } from './reading.ts'

const of213 = (problems: string[]) => problems.filter(one => one.includes('HA213'))
const checked = (haResources: string) => of213(briefly(checkSettings(filesOf({ haResources }), anyHost)))
const ties = (haResources: string) => settingsOf({ haResources }).groups.map(group => group.sharesDevice?.join(' '))
const two = (first: string, second: string, home = 'alpha') =>
  `alpha name=a Filesystem::${first}\n${home} name=b Filesystem::${second}\n`

test('subvolumes of one device belong in one group', () => {
  const [a, b] = ['a', 'b'].map(name => `Filesystem::/dev/sdb::/${name}::btrfs::subvol=${name}`)
  expect(checked(`alpha ${a} ${b}\n`)).toEqual([])
})

test.each([
  ['two subvolumes', two('/dev/sdb1::/a::btrfs::subvol=a', '/dev/sdb1::/b::btrfs::subvol=b')],
  ['exactly the same mount', two('/dev/sdb1::/a::ext4', '/dev/sdb1::/a::ext4')],
  ['a reader beside a writer', two('/dev/sdb1::/a::ext4::ro', '/dev/sdb1::/b::ext4::ro,rw')],
  ['DRBD with two homes', two('/dev/drbd0::/a', '/dev/drbd0::/b', 'beta')],
  ['two spellings of a label', two('-Ldata::/a', '/dev/disk/by-label/data::/b', 'beta')],
])('%s: check refuses it; tandemd warns, and ties the groups', (_, haResources) => {
  expect(checked(haResources)).toEqual([expect.stringMatching(/^error HA213 2:/)])
  expect(of213(briefly(read({ haResources })))).toEqual([expect.stringMatching(/^warning HA213 2:/)])
  expect(ties(haResources)).toEqual(['a b', 'a b'])
  expect(toModel(settingsOf({ haResources })).groups[1]!.sharesDevice).toEqual(['a', 'b'])
})

test.each([
  ['an export', two('nas:/x::/a::nfs', 'nas:/x::/b::nfs')],
  ['tmpfs', two('tmpfs::/a::tmpfs', 'tmpfs::/b::tmpfs')],
  ['a cluster file system', two('/dev/sdb1::/a::gfs2', '/dev/sdb1::/b::gfs2')],
  ['an ISO image', two('/dev/sr0::/a::iso9660', '/dev/sr0::/b::iso9660::ro')],
  ['a device that both only read', two('LABEL=x::/a::ext4::noatime,ro', 'LABEL=x::/b::ext4::ro')],
])('two groups may mount %s', (_, haResources) => {
  expect([checked(haResources), ties(haResources)]).toEqual([[], [undefined, undefined]])
})

test('/dev/sdb1 in one group of each node may be two disks: a warning, and the groups run apart', () => {
  const haResources = two('/dev/sdb1::/a', '/dev/sdb1::/b', 'beta')
  expect([checked(haResources), ties(haResources)]).toEqual([['warning HA213 2:13'], [undefined, undefined]])
})

test('a group with two devices ties all their groups; one with an address leads, in any order of the lines', () => {
  const lines = [
    'alpha name=a Filesystem::LABEL=x::/a',
    'alpha name=b 10.0.0.9 Filesystem::LABEL=y::/b',
    'alpha name=c Filesystem::LABEL=x::/c Filesystem::LABEL=y::/d',
  ]
  for (const order of [lines, lines.toReversed()]) expect(ties(order.join('\n'))).toEqual(Array(3).fill('b a c'))
})

const ocf = (parameters: string, type = 'heartbeat:Filesystem'): string =>
  `beta name=b ocf::${type}::${parameters.replaceAll(' ', '::')}\n`
const builtIn = 'alpha name=a Filesystem::LABEL=x::/a::ext4::ro\n'

test.each([
  ocf('device=LABEL=x directory=/b fstype=ext4'),
  ocf('options=ro,rw directory=/b device=/dev/disk/by-label/x'),
  ocf('device=-Lx directory=/b', 'Filesystem'),
  ocf('device=/dev/sdc device=LABEL=x directory=/b'),
])('the OCF agent counts too: %s', line => {
  expect([checked(builtIn + line), ties(builtIn + line)]).toEqual([['error HA213 2:13'], ['a b', 'a b']])
})

test.each([
  ocf('device=LABEL=x directory=/b options=ro'),
  ocf('device=LABEL=x directory=/b fstype=gfs2'),
  ocf('device=LABEL=y directory=/b'),
  ocf('device=LABEL=x', 'heartbeat:sfex'),
])('and has the same exceptions: %s', line => expect(checked(builtIn + line)).toEqual([]))
