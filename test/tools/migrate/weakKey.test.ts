import { expect, test } from 'vitest'
import { withKeysForHeartbeat } from '../../../src/tools/migrate/migrate.ts'
import { read } from '../../config/reading.ts'

test('for a key with crc, migrate advises a method that Heartbeat can read too', () => {
  const fixes = read({ authKeys: 'auth 1\n1 crc\n' })
    .problems.map(({ fix }) => fix)
    .join()
  expect(fixes).toContain('sha256')
  expect(withKeysForHeartbeat(fixes)).toMatch(/^(?!.*sha256).*sha1/)
})
