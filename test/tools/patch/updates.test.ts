import { expect, test } from 'vitest'
import { whyMajor } from '../../../src/tools/patch/updates.ts'

const judge = ([name, from, to]) => whyMajor('beta', [{ name, from, to }])

test.for([
  ['base-files', '12.4+deb12u11', '13.8+deb13u1'],
  ['libc6', '2.39-0ubuntu8', '2.41-6ubuntu1'],
  ['rocky-release', '9.5-1.el9', '10.0-1.el10'],
  ['mariadb-server', '1:10.11.11-0+deb12u1', '1:11.8.3-0+deb13u1'],
  ['MariaDB-server', '11.4.5-1.el9', '11.8.2-1.el9'],
  ['mysql-community-server', '8.0.41-1', '8.4.4-1'],
  ['postgresql', '17+278', '18+283'],
  ['postgresql-18', '', '18.0-1'],
])('%s from "%s" to %s is refused', update => expect(judge(update)).toContain('The second year'))

test.for([
  ['base-files', '13.8+deb13u1', '13.8+deb13u2'],
  ['libc6', '2.41-12', '2.41-12+deb13u1'],
  ['rocky-release', '9.5-1.el9', '9.6-1.el9'],
  ['mariadb-server', '1:11.8.2-1', '1:11.8.3-0+deb13u1'],
  ['postgresql-17', '17.5-1', '17.6-0+deb13u1'],
  ['postgresql-17-postgis-3', '', '3.5.2'],
  ['linux-image-6.12.48+deb13-amd64', '', '6.12.48-1'],
  ['nginx', '1.26.3-3', '1.28.0-1'],
])('%s from "%s" to %s is an update', update => expect(judge(update)).toBeUndefined())
