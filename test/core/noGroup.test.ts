import { expect, test } from 'vitest'
import { noGroup } from '../../src/core/refusals.ts'
import type { Cluster } from '../../src/core/state.ts'

test.each([
  [
    { self: 'gamma', witness: 'gamma', groups: [] },
    'the witness does not know the groups: type this command on another node',
  ],
  [{ self: 'alpha', groups: [] }, 'no group lb; haresources is empty'],
  [{ self: 'alpha', groups: [{ name: 'mail' }] }, 'no group lb; haresources has mail'],
])('the refusal of an unknown group is a whole sentence (%#)', (config, text) =>
  expect(noGroup({ config } as unknown as Cluster, 'lb')).toBe(text),
)
