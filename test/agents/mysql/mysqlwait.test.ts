/** The start waits until the database accepts writes, and fails at its time limit. */

import { beforeEach, describe, expect, test } from 'vitest'
import type { Bound } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { isProblem } from '../../../src/agents/base/results.ts'
import { tryContract } from '../../../src/agents/contract.ts'
import { keys, mysqlwait } from '../../../src/agents/mysql/mysqlwait.ts'
import { DatabaseError, type OpenDatabase } from '../../../src/agents/mysql/sql/session.ts'
import { performJob } from '../../../src/agents/perform.ts'
import type { GroupName, NodeId } from '../../../src/common/types.ts'
import { operationsWith } from '../../../src/config/operations.ts'
import { keepUnsaved, type TextFiles } from '../../../src/system/durableFiles.ts'
import { type FakeClock, fakeClock } from '../fakes.ts'

const resource = 'mysqlwait::10.0.0.50'
const context = {
  resource,
  group: resource as GroupName,
  node: 'app1' as NodeId,
  configDir: '/conf',
  directives: new Map<string, string>(),
}
const operations = operationsWith(new Map([['password', 'secret']]), keys)
const bound = mysqlwait.bind(['10.0.0.50'], { ...context, operations }) as Bound

let clock: FakeClock
let pages: Map<string, string>
let isRunFull: boolean
let notes: string[]
/** The value of read_only, or the error of the connection. */
let database: string | DatabaseError
let connections: string[]
let host: Host

beforeEach(() => {
  clock = fakeClock()
  pages = new Map()
  isRunFull = false
  notes = []
  connections = []
  database = 'OFF'
  const openDatabase: OpenDatabase = async ({ host: to, port, user, password }) => {
    connections.push(`${user}:${password}@${to}:${port}`)
    const answer = database
    if (typeof answer !== 'string') throw answer
    return { close: () => undefined, query: async () => [{ Variable_name: 'read_only', Value: answer }] }
  }
  const files: TextFiles = {
    path: name => name,
    read: name => pages.get(name),
    async write(name, text) {
      if (isRunFull) throw new Error('ENOSPC')
      pages.set(name, text)
    },
    remove: name => void pages.delete(name),
  }
  host = {
    clock,
    use: () => openDatabase,
    note: (text: string) => void notes.push(text),
    alone: (_name: string, work: () => Promise<unknown>) => work(),
    sinceBoot: keepUnsaved(files, () => undefined),
  } as unknown as Host
})
const start = () => bound.start(host, { holdUntilMs: undefined })
const notRunning = new DatabaseError('not-running', 'no database listens at 10.0.0.50:3306')

test('keeps the contract of all agents', async () => {
  expect(await tryContract(bound, host)).toMatchObject({ breaches: [], endedBy: undefined, left: 'stopped' })
  expect(connections[0]).toBe('tandem:secret@10.0.0.50:3306')
})

test('waits while the database is not running or read-only, and logs each reason once', async () => {
  database = notRunning
  let outcome: unknown
  void start().then(ended => {
    outcome = ended
  })
  await clock.advance(3_000)
  database = 'ON'
  await clock.advance(3_000)
  expect(outcome).toBeUndefined()
  expect(await bound.monitor(host)).toEqual({ status: 'stopped' })
  database = 'OFF'
  await clock.advance(1_000)
  expect(outcome).toEqual({ ok: true })
  expect(await bound.monitor(host)).toEqual({ status: 'running' })
  expect(notes).toEqual([
    `${resource}: the start waits until the database accepts writes: no database listens at 10.0.0.50:3306`,
    `${resource}: the start waits until the database accepts writes: the database at 10.0.0.50:3306 is read-only`,
    `${resource}: the database accepts writes now, so the start continues`,
  ])
})

test('fails after start_timeout with the last answer', async () => {
  const shortLimit = { ...operations, startTimeoutMs: 10_000 }
  const withTimeLimit = mysqlwait.bind(['10.0.0.50'], { ...context, operations: shortLimit }) as Bound
  database = 'ON'
  const ended = withTimeLimit.start(host, { holdUntilMs: undefined })
  await clock.advance(11_000)
  expect(await ended).toEqual({
    ok: false,
    why: 'the database accepted no writes within start_timeout 10 s: the database at 10.0.0.50:3306 is read-only',
  })
  expect(await withTimeLimit.monitor(host)).toEqual({ status: 'stopped' })
})

test('the time in which this process stands still does not count for start_timeout', async () => {
  const short = mysqlwait.bind(['10.0.0.50'], { ...context, operations: { ...operations, startTimeoutMs: 10_000 } })
  database = 'ON'
  const ended = performJob({ op: 'start', first: 0, last: 0 } as never, [short as Bound], host)
  await clock.advance(1_200)
  clock.stall(13_000)
  await clock.advance(3_000)
  database = 'OFF'
  await clock.advance(2_000)
  expect(await ended).toEqual({ ok: true })
})

test('a database that fails after the start is shown by status, and is no failure of the resource', async () => {
  await start()
  database = 'ON'
  expect(await bound.monitor(host)).toEqual({ status: 'running' })
  const line = 'the database at 10.0.0.50:3306 is read-only'
  expect(await bound.tending!.tend(host, () => 'held')).toEqual({ lines: [line], problems: [line] })
  expect(await bound.tending!.tend(host, () => 'not-held')).toEqual({ lines: [line], problems: [] })
})

test.each(['NO_LOCK', 'NO_LOCK_NO_ADMIN'])('read_only = %s of MariaDB 12 means read-only', async value => {
  database = value
  expect((await bound.tending!.tend(host, () => 'held')).problems).toEqual([expect.stringContaining('is read-only')])
})

test('can be started and stopped while the run folder is full', async () => {
  isRunFull = true
  expect(await start()).toEqual({ ok: true })
  expect(await bound.monitor(host)).toEqual({ status: 'running' })
  expect(await bound.stop(host)).toEqual({ ok: true })
  expect(await bound.monitor(host)).toEqual({ status: 'stopped' })
})

test.each([
  [1045, `correct the password of the account tandem in agents.ini, [${resource}]`],
  [1130, 'on that database server, create the account tandem and let it log in from this host'],
  [1040, 'raise max_connections'],
  [3118, 'unlock the account tandem'],
])(
  'a database that refuses Tandem with error %i holds up no start, and each node says what to do',
  async (errno, fix) => {
    const text = 'the database at 10.0.0.50:3306: no'
    database = new DatabaseError('error', text, errno)
    let outcome: unknown
    void start().then(ended => (outcome = ended))
    await clock.advance(0)
    expect(outcome).toEqual({ ok: true })
    for (const stand of ['held', 'not-held'] as const)
      expect((await bound.tending!.tend(host, () => stand)).problems).toMatchObject([
        { text, fix: expect.stringContaining(fix) },
      ])
    expect(await bound.ready!(host)).toEqual([])
    expect(await bound.advice!(host)).toEqual([{ level: 'error', text: expect.stringContaining(fix) }])
  },
)

describe('readiness', () => {
  test.each([
    ['OFF' as const, []],
    [
      'ON' as const,
      [
        {
          level: 'warning',
          text: 'a start would wait until the database accepts writes: the database at 10.0.0.50:3306 is read-only',
        },
      ],
    ],
  ])('%s', async (answer, hindrances) => {
    database = answer
    expect(await bound.ready!(host)).toEqual(hindrances)
  })
})

test.each([
  [['10.0.0.50:3307'], true],
  [['[2001:db8::5]:3307'], true],
  [['db.example.org'], true],
  [[], false],
  [['10.0.0.50:0'], false],
  [['10.0.0.50:99999'], false],
  [['10.0.0.50', 'more'], false],
])('%s: %s', (args, good) => {
  const result = mysqlwait.bind(args, { ...context, operations })
  expect(isProblem(result)).toBe(!good)
  if (isProblem(result)) expect(result.problem).toMatch(/write mysqlwait::ADDRESS\[:PORT\], as in mysqlwait::10/)
})
