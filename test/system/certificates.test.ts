import { createPublicKey } from 'node:crypto'
import { expect, test } from 'vitest'
import { certificatesIn, newCertificate, newPrivateKey } from '../../src/system/certificates.ts'

test.each([1, 30])('a certificate with %i more names has each, signs itself, and outlasts the pair', count => {
  const key = newPrivateKey()
  const more = Array.from({ length: count }, (_, at) => `10.0.1.${at}`)
  const [one, other] = certificatesIn([1, 2].map(() => newCertificate(key, ['alpha', 'fd77::1', ...more])).join(''))
  expect(one.verify(createPublicKey(key))).toBe(true)
  expect([one.checkHost('alpha'), one.checkIP('fd77:0::1'), one.checkIP(more.at(-1)!)]).not.toContain(undefined)
  expect(one.checkIP('10.0.0.3')).toBeUndefined()
  expect([one.validFromDate.getUTCFullYear(), one.validToDate.getUTCFullYear()]).toEqual([1990, 2199])
  expect(one.subject).not.toBe(other.subject)
})
