import { describe, expect, test } from 'vitest'
import { keys, readMysqlSettings } from '../../../../src/agents/mysql/config/settings.ts'
import { type KeyValue, operationsWith } from '../../../../src/config/operations.ts'

const read = (values: Readonly<Record<string, KeyValue>>, args = ['main'], node = 'alpha') =>
  readMysqlSettings(args, `mysqlrole::${args.join('::')}`, node, operationsWith(new Map(Object.entries(values)), keys))

describe('databases', () => {
  test('addresses, and the defaults of the other keys', () => {
    expect(read({ databases: 'alpha=10.0.0.1, Beta=[fd77::2]:3307' })).toMatchObject({
      name: 'main',
      addresses: new Map([
        ['alpha', { host: '10.0.0.1', port: 3306 }],
        ['beta', { host: 'fd77::2', port: 3307 }],
      ]),
      socket: '/run/mysqld/mysqld.sock',
      maxLagMs: 60_000,
      drainTimeoutMs: 60_000,
      answerWithinMs: 5_000,
      semiSync: true,
      semiSyncTimeoutMs: 10_000,
    })
  })

  test.each([
    [
      '',
      'agents.ini, [mysqlrole::main], databases: no value; write, for example: databases = alpha=10.0.0.1:3306, beta=10.0.0.2:3306',
    ],
    ['alpha=10.0.0.1', 'only one node, and at least two are needed'],
    ['alpha=10.0.0.1 alpha=10.0.0.2', 'alpha is named twice'],
    ['alpha:10.0.0.1', '"alpha:10.0.0.1" is not NODE=ADDRESS:PORT'],
    ['alpha=10.0.0.1:99999 beta=10.0.0.2', 'is not NODE=ADDRESS:PORT'],
    ['beta=10.0.0.1 gamma=10.0.0.2', 'alpha is missing; add "alpha=ADDRESS:3306"'],
  ])('%j: %s', (databases, expected) =>
    expect(read({ databases })).toEqual({ problem: expect.stringContaining(expected) }),
  )

  test('the name must be valid in file names', () => {
    expect(read({ databases: 'alpha=x beta=y' }, ['../x'])).toHaveProperty('problem')
    expect(read({ databases: 'alpha=x beta=y' }, ['a', 'b'])).toHaveProperty('problem')
    expect(read({ databases: 'alpha=x beta=y' }, [])).toMatchObject({ name: 'database' })
  })
})
