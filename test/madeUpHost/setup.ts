/** Runs before each file of unit tests: puts it on the made-up host, and fails a test that reaches for an installed program. */
import { afterAll, afterEach, expect, vi } from 'vitest'
import { enterBareHost, takeComplaints } from './host.ts'

/** Other variables, such as SUDO_USER, NO_COLOR or SSH_AUTH_SOCK, would change what Tandem does. */
const kept = /^(PATH|TMPDIR|TZ|LC_ALL|RETELL|TEST|MODE|DEV|PROD|SSR|BASE_URL|VITEST.*|NODE_.*|TANDEM_.*)$/
for (const name of Object.keys(process.env)) if (!kept.test(name)) delete process.env[name]
process.env['HOME'] = '/nonexistent'
process.umask(0o022)
enterBareHost()

function refuseComplaints(): void {
  const complaints = takeComplaints()
  if (complaints.length === 0) return
  throw new Error(
    `this unit test depends on what is installed: it ${complaints.join(', ')}. ` +
      'Say what the host has with `installed` of test/madeUpHost/host.ts, or move the test to a file NAME.real.test.ts',
  )
}

afterEach(refuseComplaints)

const folder = process.cwd()

// The next file runs in the same process.
afterAll(() => {
  const left = { hasVirtualClock: vi.isFakeTimers(), folder: process.cwd(), exitCode: process.exitCode }
  vi.useRealTimers().restoreAllMocks().unstubAllEnvs().unstubAllGlobals()
  process.chdir(folder)
  process.exitCode = undefined
  refuseComplaints()
  expect(left, 'what this file leaves to the next one').toEqual({ hasVirtualClock: false, folder })
})
