import { expect, test } from 'vitest'
import { installCommand, installerOf, serviceAdvice } from '../../src/common/packages.ts'

test.each([
  [['/usr/bin/apt-get'], 'apt'],
  [['/usr/bin/dnf'], 'dnf'],
  [['/usr/bin/apt-get', '/usr/bin/dnf'], 'apt'],
  [[], 'apt'],
])('a host with %j installs with %s', (programs: string[], installer) =>
  expect(installerOf(path => programs.includes(path))).toBe(installer),
)

test.each([
  ['iputils-ping', 'iputils'],
  ['iproute2', 'iproute'],
  ['nfs-common', 'nfs-utils'],
  ['rsync', 'rsync'],
])('the package %s of Debian is %s in RHEL', (debian, rhel) => {
  expect(installCommand('apt', debian)).toBe(`apt-get install ${debian}`)
  expect(installCommand('dnf', debian)).toBe(`dnf install ${rhel}`)
})

test.each([
  ['dnf', 'httpd', 'dnf install httpd'],
  ['dnf', 'postgresql', 'dnf install postgresql-server'],
  ['dnf', 'apache2', 'dnf install httpd, and write httpd in haresources: RHEL calls this service httpd'],
  ['apt', 'httpd', 'apt-get install apache2, and write apache2 in haresources: Debian calls this service apache2'],
  ['dnf', 'constructor', undefined],
] as const)('with %s, the advice for the service %s', (installer, service, advice) =>
  expect(serviceAdvice(installer, service)).toBe(advice),
)
