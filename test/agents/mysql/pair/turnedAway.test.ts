import { expect, test } from 'vitest'
import { cureOfError } from '../../../../src/agents/mysql/pair/turnedAway.ts'

test.each([
  ["Access denied for user 'tandem'@'localhost' (using password: YES)", /^correct the password of tandem/],
  ['self-signed certificate in certificate chain', /^correct the files for TLS/],
  ['Could not initialize master info structure', /^look for the cause in the log of the database server/],
])('the advice for "%s"', (error, advice) => expect(cureOfError(error, {}, 'alpha').fix).toMatch(advice))
