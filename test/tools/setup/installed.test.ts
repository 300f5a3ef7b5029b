import { expect, test } from 'vitest'
import { notFinished } from '../../../src/remote/remote.ts'
import type { Machine } from '../../../src/tools/setup/machine.ts'
import { findInstalled } from '../../../src/tools/setup/services.ts'

test.each(Object.entries({ ...notFinished, failed: 1 }))(
  'a list of services that ends as %s is not an empty one',
  async (_, code) => {
    const run = async () => ({ code, stdout: '', stderr: '' })
    const found = findInstalled({ name: 'beta', remote: { run } } as unknown as Machine)
    await expect(found).rejects.toThrow(/^cannot list the services of beta/)
  },
)
