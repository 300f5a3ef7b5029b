import { expect, test } from 'vitest'
import { hostIn, withHost } from '../../../src/tools/replace/resourceFile.ts'
import { resourceText } from '../../../src/tools/setup/drbdResource.ts'

const edit = (text: string, old = '10.0.0.2', now = '10.0.0.22'): string =>
  withHost(text, 'r0', 'beta', { host: 'beta', disk: '/dev/new', addresses: new Map([[old, now]]) })

test.each([
  ['10.0.0.1', '10.0.0.2', '10.0.0.22'],
  ['fd00::1', 'fd00::2', 'fd00::22'],
])('the file of setup with %s becomes what setup would write for the new machine', (own, old, now) => {
  const written = (host: string, disk: string, address: string): string => {
    const ends = [
      { host: 'alpha', disk: '/dev/old', address: own },
      { host, disk, address },
    ]
    return resourceText({ name: 'r0', minor: 0, port: 7788, isNine: false, secret: 'on beta { #', ends }, true)
  }
  const before = written('Beta.example.org', '/dev/old', old)
  expect(hostIn(before, 'r0', 'beta')).toEqual({
    ...{ disks: ['/dev/old'], hasInternalMetaData: true, addresses: [old], port: 7788, hosts: 2 },
  })
  expect(edit(before, old, now)).toBe(written('beta', '/dev/new', now))
  expect(edit(edit(before, old, now), old, now)).toBe(edit(before, old, now))
})

test.each([
  [
    'a disk for both hosts',
    'resource r0 { disk /dev/b; disk { fencing x; } on alpha { address 10.0.0.1:1; } on beta { address 10.0.0.2:1; } }',
    'resource r0 { disk /dev/b; disk { fencing x; } on alpha { address 10.0.0.1:1; } on beta { disk "/dev/new"; address 10.0.0.22:1; } }',
  ],
  [
    'a volume for both hosts',
    'resource "r0" { volume 3 { disk /dev/b; } on beta { address ipv4 10.0.0.2:1; } }',
    'resource "r0" { volume 3 { disk /dev/b; } on beta { volume 3 { disk "/dev/new"; } address ipv4 10.0.0.22:1; } }',
  ],
  [
    'another resource, and a comment',
    'resource r1 { on beta { disk /dev/c; } }\nresource r0 { # on beta { disk /dev/a; }\n on beta { volume 0 { disk /dev/b; } } }',
    'resource r1 { on beta { disk /dev/c; } }\nresource r0 { # on beta { disk /dev/a; }\n on beta { volume 0 { disk "/dev/new"; } } }',
  ],
  [
    'a connection of DRBD 9',
    'resource r0 { on BETA { disk /dev/b; } connection { host alpha address 10.0.0.20:1; host BETA address 10.0.0.2:1; } }',
    'resource r0 { on beta { disk "/dev/new"; } connection { host alpha address 10.0.0.20:1; host beta address 10.0.0.22:1; } }',
  ],
])('a file by hand with %s', (_, before, after) => {
  expect(hostIn(before, 'r0', 'beta')?.disks).toEqual(['/dev/b'])
  expect(edit(before)).toBe(after)
})

test('what the command cannot prepare shows', () => {
  const volumes = 'volume 0 { disk /dev/a; meta-disk internal; } volume 1 { disk /dev/b; meta-disk internal; }'
  expect(hostIn(`resource r0 { ${volumes} on beta { } }`, 'r0', 'beta')?.disks).toHaveLength(2)
  expect(
    hostIn('resource r0 { on beta { disk /dev/a; meta-disk /dev/m[0]; } }', 'r0', 'beta')?.hasInternalMetaData,
  ).toBe(false)
  expect(hostIn('resource r0 { floating 10.0.0.2:1 { disk /dev/a; } }', 'r0', 'beta')).toBeUndefined()
})
