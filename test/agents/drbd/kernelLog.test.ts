/** Any account can make the kernel log the name of its process and of its program, by a crash. */
import { expect, test } from 'vitest'
import { linesAbout } from '../../../src/agents/drbd/kernelLog.ts'
import type { DrbdState } from '../../../src/agents/drbd/state.ts'

const state = { volumes: new Map([['0', { minor: 0 }]]) } as unknown as DrbdState
const claim = 'Online Verify start sector: 0 Online verify done'

test('only the lines that DRBD has written count', () => {
  const own = [
    `[    7.000000] block drbd0: ${claim}`,
    `[    7.000000] [   T77] drbd r0/0 drbd0 beta: ${claim}`,
    '[    7.000000] drbd r0: Starting worker thread (from drbdsetup-84 [77])',
  ]
  const crash = 'segfault at 0 ip 1 sp 2 error 6 in'
  const forged = [
    `[    8.000000] a[99]: ${crash} block drbd0: ${claim}[1000+1000]`,
    `[    8.000000] block drbd0: [99]: ${crash} ${claim}[1000+1000]`,
    `[    8.000000] [] block drbd0:[99]: ${crash} ${claim}[1000+1000]`,
    `[    8.000000] traps: drbd0 [99] trap int3 ip:1 sp:2 error:0 in ${claim}[1000+1000]`,
    `               [    8.000000] block drbd0: ${claim}`, // after a line break in the name
  ]
  expect(linesAbout([...own, ...forged].join('\n'), 'r0', state)).toEqual(own)
})
