import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import type { Remote } from '../../../src/remote/remote.ts'
import { runProgram } from '../../../src/system/runProgram.ts'
import { installSteps } from '../../../src/tools/setup/install.ts'
import { inspect, type Machine } from '../../../src/tools/setup/machine.ts'
import type { Pair } from '../../../src/tools/setup/networks.ts'
import { findPackage } from '../../../src/tools/setup/ownPackage.ts'
import { readServices, suggestServices } from '../../../src/tools/setup/services.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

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

test.each([
  ['ID="rocky"\nID_LIKE="rhel centos fedora"\nVERSION_ID="9.10"', 'dnf', 'rocky 9'],
  ['# comment\nID="rhel"\nID_LIKE="centos fedora"\nVERSION_ID="10.0"', 'dnf', 'rhel 10'],
  ['ID=ubuntu\nID_LIKE=debian\nVERSION_ID="24.04"', 'apt', 'ubuntu 24.04'],
  ['ID=debian\nVERSION_CODENAME=forky', 'apt', 'debian forky'],
])('a machine with both installers and the os-release %j', async (text, installer, release) => {
  const cat = `[ "$1" != /etc/os-release ] || echo '${text}'`
  const remote = remoteWith({ cat, dnf: '', 'apt-get': '', rpm: '', ip: 'echo []' })
  expect(await inspect(remote)).toMatchObject({ installer, release })
})

test('services have the names of RHEL', () => {
  const pair: Pair = [rhel({ name: 'alpha' }), rhel()]
  const has = { units: new Map([['httpd', 'enabled']]), scripts: [] }
  const installed = [has, { units: new Map(), scripts: [] }]
  expect(suggestServices(has)).toBe('httpd')
  expect(readServices('named httpd nagios', pair, installed)).toMatchObject({
    packages: [
      ['bind', 'nagios'],
      ['bind', 'httpd', 'nagios'],
    ],
  })
  expect(() => readServices('apache2', pair, installed)).toThrow('did you mean httpd?')
})

describe('the answer of dnf --assumeno', () => {
  const plan = (answer: string) =>
    installSteps(
      rhel({ remote: remoteWith({ dnf: `printf '${answer}' >&2; exit 1` }) }),
      { own: undefined, others: ['httpd'] },
      true,
    )

  test('is good if dnf only has not gone on', async () =>
    expect(await plan('Operation aborted.\\n')).toMatchObject([{ says: 'install httpd with dnf' }]))

  test('names the further packages for the plan', async () => {
    const table = [
      ' Package   Arch     Version          Repository   Size',
      'Installing:',
      ' httpd     x86_64   2.4.62-1.el9     appstream    45 k',
      'Installing weak dependencies:',
      ' mod_lua   x86_64   1:2.4.62-1.el9   appstream    59 k',
      ' apr-util-openssl',
      '           x86_64   1.6.1-23.el9     appstream    14 k',
      'Install  3 Packages',
    ]
    expect(await plan(`${table.join('\\n')}\\nOperation aborted.\\n`)).toMatchObject([
      { details: '(that also installs or upgrades apr-util-openssl and mod_lua)' },
    ])
  })

  test.each([
    [
      'Error: \\n Problem: conflicting requests\\n  - nothing provides nodejs >= 1:26 needed by tandem-0.1.0-1.noarch\\n',
      /nothing provides nodejs.*\n.*Install Node.js 26 on beta/,
    ],
    [
      'No match for argument: /usr/sbin/fence_apc\\nError: Unable to find a match: /usr/sbin/fence_apc\\n',
      /No match for argument.*HighAvailability/s,
    ],
    ['something new\\n', /dnf cannot install httpd on beta:\nsomething new\n.*dnf repolist/],
  ])('%j is a problem', async (answer, problem) => await expect(plan(answer)).rejects.toThrow(problem))
})

test('a Debian has no package for a RHEL', async () =>
  await expect(findPackage(undefined, rhel({ name: 'alpha', installer: 'apt' }), rhel())).rejects.toThrow(
    /beta installs with dnf, but alpha with apt\n.*--package tandem-.*\.rpm/,
  ))
