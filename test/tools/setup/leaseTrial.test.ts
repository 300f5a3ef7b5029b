import { expect, test } from 'vitest'
import type { Machine } from '../../../src/tools/setup/machine.ts'
import { planLease } from '../../../src/tools/setup/pace.ts'

test.each([
  ['LOOPBACK,UP,LOWER_UP', []],
  ['LOOPBACK,NOARP,UP,LOWER_UP', ['lo has the flag NOARP on beta']],
])('the trial of the exact lease on a machine whose lo is %s', async (flags, failures) => {
  const run = async ([program]: string[]) => ({
    code: 0,
    stdout: program === 'ip' ? `1: lo: <${flags}>` : '',
    stderr: '',
  })
  const failed: string[] = []
  await planLease({ name: 'beta', remote: { name: 'beta', run } } as unknown as Machine, false, why => failed.push(why))
  expect(failed).toEqual(failures)
})
