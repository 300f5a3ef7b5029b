import { expect, test } from 'vitest'
import { newGuardCheck } from '../../../src/agents/builtins.ts'
import { isProtectedByDrbd } from '../../../src/agents/drbd/protection.ts'
import { settingsOf } from '../../config/reading.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

const pair = 'on alpha { disk /dev/sdb; } on beta { disk /dev/sdb; }'
const handler = 'disk { fencing resource-and-stonith; } handlers { fence-peer /usr/bin/tandem-drbd-fence; }'
const dump = `resource plain { ${pair} }
resource asks { ${pair} ${handler} }
resource votes {
  options { quorum majority; }
  on alpha {
    node-id 0; disk /dev/sdb; }
  on beta { node-id 1; disk /dev/sdb; }
  on gamma { node-id 2; disk none; }
  connection-mesh { hosts alpha beta gamma; }
}`

const groupOf = (line: string) => settingsOf({ haResources: `alpha ${line}\n` }).groups[0]!

test.each([
  // the line, and whether DRBD protects it without and with a quorum of the cluster
  ['drbddisk::plain', false, false],
  ['drbddisk::asks', false, true],
  ['drbddisk::votes Filesystem::/dev/drbd0::/data::ext4', true, true],
  ['ocf::linbit:drbd::drbd_resource=asks', false, true],
  ['drbddisk::votes::plain', false, false],
  ['drbddisk::votes drbddisk::asks', false, true],
  ['drbddisk', false, false],
  ['Filesystem::/dev/drbd0::/data::ext4', false, false],
  ['drbddisk::missing', undefined, undefined],
])('%s: %s, %s', (line, ...expected) =>
  expect([false, true].map(quorum => isProtectedByDrbd(dump, groupOf(line), quorum))).toEqual(expected),
)

test('a host without drbdadm cannot tell', () => expect(newGuardCheck()(groupOf('drbddisk'), true)).toBeUndefined())
