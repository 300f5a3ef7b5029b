/** The package of Tandem only recommends some programs, so a machine can have the package without them. */
import { expect, test } from 'vitest'
import type { Installer } from '../../../src/common/packages.ts'
import type { Remote } from '../../../src/remote/remote.ts'
import type { Machine } from '../../../src/tools/setup/machine.ts'
import { planInstall } from '../../../src/tools/setup/prepare.ts'
import { programsOn } from '../../../src/tools/setup/programs.ts'
import { renderSteps, type Step } from '../../../src/tools/setup/steps.ts'

/** It has Tandem and these programs, and can install everything. */
function machine(programs: readonly string[], installer: Installer = 'apt'): Machine {
  const run: Remote['run'] = async argv => {
    const sought = /^sh -ec command -v (\w+) sh$/.exec(argv.join(' '))?.[1]
    return { code: sought === undefined || programs.includes(sought) ? 0 : 127, stdout: '', stderr: '' }
  }
  return { name: 'beta', version: '0.2.0', installer, remote: { name: 'beta', run } } as Machine
}

const said = (steps: Step[]): string => steps.map(({ says }) => says).join()

test.each([
  [[], 'apt', 'install nginx, iputils-ping and nftables with apt'],
  [['ping'], 'apt', 'install nginx and nftables with apt'],
  [['ping', 'nft'], 'apt', 'install nginx with apt'],
  [[], 'dnf', 'install nginx, iputils and nftables with dnf'],
] as const)('setup on a machine with %j and %s', async (has, installer, says) => {
  const one = machine(has, installer)
  expect(said(await planInstall(one, one, {}, ['ping', 'nft'], ['nginx']))).toBe(says)
})

test('the plan names each package that apt would add, and DRBD comes without the mail server that it recommends', async () => {
  const run: Remote['run'] = async argv => {
    const recommended = argv.join(' ').includes('--no-install-recommends') ? [] : ['postfix']
    const names = argv.includes('drbd-utils') ? ['drbd-utils', ...recommended] : ['rsync', 'libpopt0:amd64']
    return {
      code: argv[2]?.startsWith('command -v') ? 127 : 0,
      stdout: names.map(name => `Inst ${name} (1.0 Debian)\n`).join(''),
      stderr: '',
    }
  }
  const one = { ...machine([]), remote: { name: 'beta', run } } as Machine
  expect(renderSteps(await planInstall(one, one, {}, ['drbdadm', 'rsync']))).toBe(`On beta:
  - install rsync with apt
    (that also installs or upgrades libpopt0)
  - install drbd-utils with apt
`)
})

test('a new node gets the programs that this node has', async () => {
  const here = machine(['ping', 'nft'])
  expect(said(await planInstall(here, machine([]), {}, await programsOn(here)))).toBe(
    'install iputils-ping and nftables with apt',
  )
})
