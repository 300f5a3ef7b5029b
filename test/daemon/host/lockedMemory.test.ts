/** What the log advises if memory cannot be locked. */
import { expect, test } from 'vitest'
import { memoryTeller } from '../../../src/daemon/host/leaseInUse.ts'

test.each([
  ['on a host', '         0          0 4294967295\n', ['CAP_IPC_LOCK']],
  ['with a kernel that has no user namespaces', undefined, ['CAP_IPC_LOCK']],
  ['in an unprivileged container', '         0     100000      65536\n', ['lxc.prlimit.memlock']],
])('the advice names what counts %s', (_, uidMap, words) => {
  const said: string[] = []
  const tell = memoryTeller(
    (_level, text) => said.push(text),
    () => uidMap,
  )
  tell({ lockedKiB: 0, whyUnlocked: 'Cannot allocate memory' })
  expect(said.join().match(/CAP_IPC_LOCK|lxc\.prlimit\.memlock/g)).toEqual(words)
})
