import { expect, test } from 'vitest'
import { type MountSpec, parseMountSpec } from '../../../src/agents/filesystem/mountSpec.ts'
import { repairAdvice } from '../../../src/agents/filesystem/repair.ts'
import type { GroupName } from '../../../src/common/types.ts'

function stepsAfter(device: string, line: string): readonly string[] {
  const before = line.split(' ').map(name => {
    const [agent = '', ...args] = name.split('::')
    return { name, agent, args, address: false }
  })
  const spec = parseMountSpec([device, '/data']) as MountSpec
  return repairAdvice('fsck', spec, { group: 'db' as GroupName, before }).commands.map(one => one.command ?? one.text)
}

test.each([
  ['/dev/drbd0', 'drbddisk::r0', ['drbdadm primary r0', 'fsck', 'drbdadm secondary r0']],
  ['/dev/drbd0', 'drbddisk', ['drbdadm primary all', 'fsck', 'drbdadm secondary all']],
  ['/dev/drbd0', 'ocf::linbit:drbd::drbd_resource=r1', ['drbdadm primary r1', 'fsck', 'drbdadm secondary r1']],
  ['/dev/sdb1', 'drbddisk::r0 MailTo::root', ['fsck']],
  [
    '/dev/vg/data',
    'drbddisk::r0 LVM::vg',
    ['drbdadm primary r0', 'then start LVM::vg by hand', 'fsck', 'then stop LVM::vg by hand', 'drbdadm secondary r0'],
  ],
])('the repair of %s after %s is done in maintenance', (device, line, steps) =>
  expect(stepsAfter(device, line)).toEqual([
    'tandem maintenance on db --for 24h',
    ...steps,
    'tandem maintenance off db',
  ]),
)
