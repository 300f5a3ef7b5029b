/** Who can write to a read-only MariaDB. `npm run suite -- mysql --case writers` asks real servers. */
import { expect, test } from 'vitest'
import { writersIn, writersText } from '../../../../src/agents/mysql/server/writers.ts'

const word = (kind: string, ...parts: string[]): string =>
  [kind, ...parts.map(one => Buffer.from(one).toString('hex'))].join(':')

test('the local administrators, Tandem and the accepted ones are left out', () => {
  const accounts = ['root@localhost', 'root@::1', 'root@%', 'mysql@localhost', 'tandem@%', 'dba@%', 'app@localhost']
  const words = accounts.map(name => word('account', ...name.split('@')))
  expect(writersIn(words, 'tandem', ['dba@%']).map(({ name }) => name)).toEqual(['root@%', 'app@localhost'])
})

test.for([
  [word('account', 'a`b:c', '%'), 'a`b:c@%', 'REVOKE READ_ONLY ADMIN ON *.* FROM `a``b:c`@`%`'],
  [word('account', 'app', '%', 'boss'), 'app@% (by the role boss)', 'REVOKE `boss` FROM `app`@`%`'],
  [word('account', 'PUBLIC', ''), 'each account (PUBLIC)', 'REVOKE READ_ONLY ADMIN ON *.* FROM PUBLIC'],
  [
    word('procedure', 'shop', 'add', 'root@localhost'),
    'the procedure shop.add (as root@localhost)',
    'ALTER PROCEDURE `shop`.`add` SQL SECURITY INVOKER',
  ],
] as const)('each writer has its cure: %#', ([one, text, cure]) => {
  expect(writersIn([one], 'tandem')).toMatchObject([{ text, cure }])
})

test('a long list is cut off', () => {
  const words = Array.from({ length: 25 }, (_, at) => word('account', `u${at}`, '%'))
  expect(writersText(writersIn(words, 'tandem'))).toContain('u19@% and 5 more can write')
})
