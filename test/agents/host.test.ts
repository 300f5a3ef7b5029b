import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runCommand } from '../../src/agents/drbd/commands.ts'
import { createHost } from '../../src/agents/host.ts'
import { clientMissing } from '../../src/agents/mysql/server/clientPrograms.ts'
import { ownInstaller } from '../../src/system/installAdvice.ts'
import { explain } from '../../src/system/ran.ts'
import { installed } from '../madeUpHost/host.ts'
import { fakeChildren } from './fakes.ts'

installed({})

function newHost() {
  const runDir = mkdtempSync(join(tmpdir(), 'tandem-host-'))
  const host = createHost({ runDir, leaseSeconds: 0, report: () => {}, spawnChild: fakeChildren(() => {}).spawn })
  onTestFinished(() => {
    host.close()
    rmSync(runDir, { recursive: true })
  })
  return host
}

const tool = () => ({ close: vi.fn() })

test('a tool is made once for each host, and closed with it', () => {
  const [host, other] = [newHost(), newHost()]
  const made = host.use(tool)
  expect(host.use(tool)).toBe(made)
  expect(other.use(tool)).not.toBe(made)
  other.close()
  expect(made.close).not.toHaveBeenCalled()
  host.close()
  expect(made.close).toHaveBeenCalledOnce()
})

test('a tool that is first used after the host was closed is closed at once', () => {
  const host = newHost()
  host.close()
  expect(host.use(tool).close).toHaveBeenCalledOnce()
})

test.each([
  ['drbdadm', 'drbd-utils'],
  ['modprobe', 'kmod'],
] as const)('if DRBD lacks %s, the message names the package %s', async (file, name) => {
  const real = newHost()
  const host: typeof real = { ...real, run: request => real.run({ ...request, file: `/nowhere/${request.file}` }) }
  const ran = await runCommand({ host, resource: 'drbddisk', action: 'monitor', untilMs: Infinity }, file, [])
  expect(explain(ran)).toMatch(new RegExp(`is not installed; \\S+ install ${name}$`))
})

test.each([
  ['mariadb-dump', { apt: 'apt-get install mariadb-client', dnf: 'dnf install mariadb' }],
  ['mysqlbinlog', { apt: 'apt-get install default-mysql-client', dnf: 'dnf install mariadb' }],
])('if %s is missing, the message names its package', (program, advice) =>
  expect(clientMissing(program)).toBe(`${program} is not installed; ${advice[ownInstaller()]}`),
)
