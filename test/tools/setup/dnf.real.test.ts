/** What `tandem setup` does with the real rpm. `npm run suite -- rpm` runs the whole command with the real dnf. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Remote } from '../../../src/remote/remote.ts'
import { runProgram } from '../../../src/system/runProgram.ts'
import { packInstalledRpm } from '../../../src/tools/setup/installedRpm.ts'
import type { Machine } from '../../../src/tools/setup/machine.ts'
import { findPackage } from '../../../src/tools/setup/ownPackage.ts'
import { needs } from '../../needs.ts'

const folder = mkdtempSync(join(tmpdir(), 'tandem-dnf-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** A machine on which these shell scripts stand in for programs. */
function remoteWith(programs: Record<string, string> = {}): Remote {
  const bin = mkdtempSync(join(folder, 'bin-'))
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  const env = { PATH: `${bin}:/usr/bin:/bin`, HOME: folder, LC_ALL: 'C' }
  return { name: 'beta', run: (argv, options) => runProgram(argv, options?.input, { env }), close: () => {} }
}

const rhel = (more: Partial<Machine> = {}): Machine =>
  ({ name: 'beta', installer: 'dnf', architecture: 'x86_64', remote: remoteWith(), ...more }) as Machine

describe('with the real rpm', needs('root', 'rpm'), () => {
  const env = { PATH: process.env['PATH'], HOME: folder }
  const rpm = (...args: string[]) => spawnSync('rpm', args, { env, encoding: 'utf8' })
  const file = join(folder, 'RPMS/aarch64/tandem-1.2-3.aarch64.rpm')
  beforeAll(() => {
    const spec = `Name: tandem\nVersion: 1.2\nRelease: 3\nSummary: -\nLicense: MIT\n%description
%install\nmkdir -p %{buildroot}/opt/t; cd %{buildroot}/opt/t; printf abcde >'a b'; : >empty; echo 1 >a-b; ln -s empty link
%files\n/opt/t\n`
    writeFileSync(join(folder, 'spec'), spec)
    const defines = ['--define', `_topdir ${folder}`, '--define', '_binary_payload w9.gzdio']
    execFileSync('rpmbuild', ['-bb', '--target', 'aarch64', ...defines, join(folder, 'spec')], { env, stdio: 'pipe' })
  }, 90_000)

  function install(name: string, from: string): string {
    const root = join(folder, name)
    mkdirSync(root)
    expect(rpm('--root', root, '-i', '--nodeps', '--ignorearch', from)).toMatchObject({ status: 0 })
    return root
  }
  async function packAgain(root: string): Promise<string> {
    await packInstalledRpm(remoteWith(), 'tandem', `${root}.rpm`, root)
    return `${root}.rpm`
  }

  test('an installed package is packed again, and so is that copy', async () => {
    const copy = await packAgain(install('second', await packAgain(install('first', file))))
    expect(rpm('-K', copy).stdout).toContain('digests OK')
    expect(rpm('-qp', '--dump', copy).stdout).toBe(rpm('-qp', '--dump', file).stdout)
  })

  test('a changed file fails the checksum, and a missing one is named', async () => {
    const root = install('changed', file)
    writeFileSync(join(root, 'opt/t/a b'), 'edcba')
    expect(rpm('-K', await packAgain(root)).stdout).toContain('NOT OK')
    rmSync(join(root, 'opt/t/empty'))
    await expect(packInstalledRpm(remoteWith(), 'tandem', `${root}.rpm`, root)).rejects.toThrow('opt/t/empty')
    await expect(packInstalledRpm(remoteWith(), 'other', `${root}.rpm`, root)).rejects.toThrow(
      /^package other is not installed$/,
    )
  })

  test('--package takes an RPM for the architecture of the machine', async () => {
    expect(await findPackage(file, rhel(), rhel({ architecture: 'aarch64' }))).toMatchObject({ version: '1.2-3' })
    await expect(findPackage(file, rhel(), rhel())).rejects.toThrow('a Node.js for aarch64, but beta is x86_64')
    await expect(findPackage(join(folder, 'spec'), rhel(), rhel())).rejects.toThrow(
      /is not the package of Tandem.*\n.*x86_64\.rpm/,
    )
    await expect(findPackage(join(folder, 'none'), rhel(), rhel())).rejects.toThrow('no such file')
  })
})
