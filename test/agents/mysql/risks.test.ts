/** Settings and unknown replicas that can keep rows from a replica. `npm run suite -- mysql --only settings` plays them on real servers. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { wholeProblem } from '../../../src/agents/base/agent.ts'
import { memoryFiles } from '../../../src/agents/mysql/pair/memory.ts'
import type { Gap } from '../../../src/agents/mysql/pair/missingRows.ts'
import { decidePromotion, type Situation } from '../../../src/agents/mysql/pair/promotionRule.ts'
import type { DatabaseState } from '../../../src/agents/mysql/server/databaseState.ts'
import { readInDepth } from '../../../src/agents/mysql/server/readInDepth.ts'
import { readFilters } from '../../../src/agents/mysql/sql/riskySettings.ts'
import { DatabaseError, type Row, type Session } from '../../../src/agents/mysql/sql/session.ts'
import { statusOf } from '../../../src/agents/mysql/upkeep/status.ts'
import { sightingOf } from '../../../src/agents/mysql/upkeep/upkeep.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import type { TextFiles } from '../../../src/system/durableFiles.ts'
import { goodVariables, healthyRow, healthySighting, mariadb, situation } from './fixtures.ts'

const primary = (variables: Record<string, string> = {}, clients = 1): DatabaseState =>
  mariadb({
    readOnly: false,
    state: '0-1-50',
    variables: { rpl_semi_sync_master_enabled: 'ON', ...variables },
    semiSync: { rpl_semi_sync_master_status: 'ON', rpl_semi_sync_master_clients: String(clients) },
  })

const replica = (row: Row = {}): DatabaseState =>
  mariadb({
    id: 2,
    state: '0-1-50',
    applied: '0-1-50',
    replica: { ...healthyRow, ...row },
    semiSync: { rpl_semi_sync_slave_status: 'ON' },
  })

const beside = (alpha: DatabaseState, own = replica(), accepted = ''): Situation =>
  situation({
    own,
    others: new Map([['alpha', alpha]]),
    settings: { ...situation().settings, acceptedFilters: readFilters(accepted) as string[] },
  })

/** The decision after the primary has died. */
const afterCrash = (before: Situation, { settings } = before) =>
  decidePromotion({ ...before, settings, others: new Map([['alpha', undefined]]), sighting: sightingOf(before, 0) })

describe('accept_filters', () => {
  test.each([
    ['replicate_ignore_db=a,b', ['replicate_ignore_db=a', 'replicate_ignore_db=b']],
    ['replicate_do_db=b,a, BINLOG_IGNORE_DB = c', ['replicate_do_db=a,b', 'binlog_ignore_db=c']],
    ['slave_skip_errors=1062 replicate_rewrite_db=(a,b)', ['replica_skip_errors=1062', 'replicate_rewrite_db=a->b']],
    ['on', { wrong: 'on' }],
    ['replicate_ignore_db=', { wrong: 'replicate_ignore_db=' }],
    ['binlog_do_db=a server_id=1', { wrong: 'server_id=1' }],
  ])('reads %s', (text, found) => expect(readFilters(text)).toEqual(found))

  test('does not accept a shorter list of what is kept', () => {
    const keeping = (list: string) => beside(primary(), replica({ Replicate_Do_DB: list }), 'replicate_do_db=a,b')
    expect(afterCrash(keeping('b,a'))).toMatchObject({ do: 'promote' })
    expect(afterCrash(keeping('a'))).toMatchObject({ refused: 'at-risk' })
  })

  test('can still be written after the primary has died with its filter', () => {
    const alpha = primary({ binlog_ignore_db: 'cache' })
    expect(afterCrash(beside(alpha))).toMatchObject({ why: expect.stringContaining('binlog_ignore_db=cache on alpha') })
    expect(afterCrash(beside(alpha), beside(alpha, replica(), 'binlog_ignore_db=cache'))).toMatchObject({
      do: 'promote',
    })
  })
})

test.each([{ rpl_semi_sync_master_timeout: '500' }, { rpl_semi_sync_master_wait_no_slave: 'OFF' }])(
  'until %o is set back, it prevents a take-over but no planned move',
  variables => {
    const seen = beside(primary(variables))
    expect(statusOf(seen, 'not-held').lacking).toContain(Object.keys(variables)[0])
    expect(afterCrash(seen)).toMatchObject({ refused: 'at-risk' })
    expect(decidePromotion(beside({ ...primary(variables), readOnly: true }))).toMatchObject({ do: 'promote' })
  },
)

describe('readers of the binary log', () => {
  const status = (clients: number, hosts: string[], ids: string[] | undefined, variables = {}) => {
    const readers = { hosts, clients, registered: ids?.map(id => ({ id, server: id })) }
    return statusOf(beside({ ...primary(variables, clients), readers }), 'not-held')
  }

  test.each([
    ['beside the replica', 2, ['10.0.0.2', '10.0.0.9'], ['2', '9']],
    ['in place of a replica that believes that it is connected', 1, ['10.0.0.9'], ['9']],
    ['without registering', 2, ['beta.example.org', '10.0.0.9'], ['2']],
    ['on a server that does not list its replicas', 2, ['10.0.0.2', '10.0.0.9'], undefined],
  ])('one that confirms %s is named', (_, clients, hosts, ids) => {
    const { ifDies, problems } = status(clients, hosts, ids)
    expect(ifDies).toBeUndefined()
    expect(problems.map(wholeProblem)).toMatchObject([
      { text: expect.stringContaining('(at 10.0.0.9'), commands: [{ on: '10.0.0.9' }, {}] },
    ])
  })

  test('one without semi-sync is welcome, and so is one if commits wait for both', () => {
    const both = { rpl_semi_sync_master_wait_for_slave_count: '2' }
    for (const told of [status(1, ['10.0.0.2', 'x'], ['2', '9']), status(2, ['10.0.0.2', 'x'], ['2', '9'], both)])
      expect(told).toMatchObject({ problems: [], ifDies: 'beta has every transaction that was acknowledged' })
  })

  /** What a primary of MySQL lists at one moment. */
  type Moment = readonly [clients: number, threads: readonly Row[], registered: readonly string[]]
  const reading = (id: number, uuid?: string): Row => ({ id, host: '10.0.0.2:50', state: 'Sending to client', uuid })
  const ending = (id: number): Row => ({ ...reading(id), state: 'Waiting to finalize termination' })
  const third = { ...reading(9, '9'), host: '10.0.0.9:50' }

  /** The first moment lasts until the threads have been listed. */
  async function problemsAt(first: Moment, later = first): Promise<readonly unknown[]> {
    let [clients, threads, registered] = first
    const named = (all: object): Row[] =>
      Object.entries(all).map(([Variable_name, Value]) => ({ Variable_name, Value }))
    const session: Session = {
      close: () => undefined,
      async query(text) {
        if (text.startsWith('SHOW GLOBAL VARIABLES')) return named({ ...goodVariables, version: '8.4.2' })
        if (text.startsWith('SHOW GLOBAL STATUS')) return named({ Rpl_semi_sync_master_clients: clients })
        if (text === 'SHOW REPLICAS') return registered.map(id => ({ Server_Id: id, Replica_UUID: id }))
        if (text.includes('user_variables_by_thread')) return threads.filter(({ uuid }) => uuid)
        if (!text.includes('Binlog Dump')) return []
        const listed = threads
        ;[clients, threads, registered] = later
        return listed
      },
    }
    const { readers } = await readInDepth(session, work => work(session))
    return statusOf(beside({ ...primary({}, first[0]), readers }), 'not-held').problems
  }

  test.each<[string, Moment, Moment?]>([
    ['is ending', [2, [ending(1), reading(2)], ['2']]],
    ['is ending beside a replica without semi-sync', [2, [ending(1), reading(2), third], ['2', '9']]],
    ['the server has overlooked', [2, [reading(1, '2'), reading(2, '2')], ['2']]],
    ['ends between two queries', [1, [reading(1)], ['2']], [0, [], []]],
  ])('a former connection of the replica that %s is no other replica', async (_, first, later) => {
    expect(await problemsAt(first, later)).toEqual([])
  })

  test.each<[string, Moment]>([
    ['beside a connection that is ending', [3, [ending(1), reading(2, '2'), third], ['2', '9']]],
    ['on the host of the replica, without registering', [2, [reading(1), reading(2, '2')], ['2']]],
  ])('one that confirms %s is found', async (_, moment) => {
    expect(await problemsAt(moment)).toMatchObject([{ text: expect.stringContaining('does not know') }])
  })
})

test('a binary log that hangs is not asked again, and nothing is promised', async () => {
  let waiting = 0
  const session: Session = {
    close: () => undefined,
    async query(text) {
      if (text.startsWith('SHOW GLOBAL VARIABLES'))
        return Object.entries(goodVariables).map(([Variable_name, Value]) => ({ Variable_name, Value }))
      if (text !== 'SHOW MASTER STATUS') return text.includes('PROCESSLIST') && waiting > 0 ? [{ ID: 7 }] : []
      waiting += 1
      throw new DatabaseError('silent', 'no answer')
    },
  }
  await readInDepth(session, work => work(session))
  const { unread } = await readInDepth(session, work => work(session))
  expect(waiting).toBe(1)
  expect(statusOf(beside({ ...primary(), unread }), 'not-held').lacking).toContain('SHOW MASTER STATUS hangs')
})

describe('a server that is started again as soon as it has been read', () => {
  beforeEach(() => void vi.useFakeTimers())
  afterEach(() => void vi.useRealTimers())

  async function startAndRead(hostname: string, ignored = '') {
    const nowS = () => Math.floor(Date.now() / 1_000)
    const startedAtS = nowS()
    const session: Session = {
      close: () => undefined,
      async query(text) {
        if (text.startsWith('SHOW GLOBAL VARIABLES'))
          return Object.entries({ ...goodVariables, hostname }).map(([Variable_name, Value]) => ({
            Variable_name,
            Value,
          }))
        if (text.startsWith('SHOW GLOBAL STATUS')) return [{ Variable_name: 'Uptime', Value: nowS() - startedAtS }]
        if (text === 'SHOW MASTER STATUS') return [{ Binlog_Ignore_DB: ignored }]
        return text.includes('started_at') ? [{ started_at: startedAtS }] : []
      },
    }
    const reading = readInDepth(session, work => work(session))
    await vi.runAllTimersAsync()
    return reading
  }

  test('is known to have restarted', async () => {
    const [first, second] = [await startAndRead('restarted'), await startAndRead('restarted')]
    expect(second.startedAtS).toBeGreaterThan(first.startedAtS!)
  })

  test('shows its new filter of the binary log', async () => {
    const states = [await startAndRead('filtered'), await startAndRead('filtered', 'other')]
    expect(states.map(({ values }) => values.get('binlog_ignore_db'))).toEqual(['', 'other'])
  })
})

describe('the records', () => {
  function folder(name: string): TextFiles & { isFull: boolean } {
    const texts = new Map<string, string>()
    return {
      isFull: false,
      read: file => texts.get(file),
      async write(file, text) {
        if (this.isFull) throw new Error('ENOSPC')
        texts.set(file, text)
      },
      remove: file => void texts.delete(file),
      path: file => `/${name}/${file}`,
    }
  }
  function open() {
    const [lasting, sinceBoot] = [folder('state'), folder('run')]
    const files = memoryFiles({ lasting, sinceBoot, clock: monotonicClock }, 'main')
    const decide = (own = situation().own) =>
      decidePromotion(situation({ own, records: files.risks.records(['alpha', 'beta']) }))
    return { lasting, sinceBoot, files, decide }
  }
  const filtered = replica({ Replicate_Ignore_DB: 'app' })
  const gap: Gap = { node: 'beta', lacks: 'beta', kind: 'filter', setting: 'replicate_ignore_db=app', rows: 'rows' }

  test('of an older release make a filter an inherited one, even before the first check', async () => {
    const [withRole, withSighting] = [open(), open()]
    await withRole.lasting.write('mysqlrole-main.json', '{"role":"replica"}')
    await withSighting.files.saveSighting(healthySighting)
    for (const { decide } of [withRole, withSighting]) expect(decide(filtered)).toMatchObject({ do: 'promote' })
  })

  test('of a new installation do not', async () => {
    const { files, decide } = open()
    await files.begin('replica')
    expect(decide(filtered)).toMatchObject({ refused: 'at-risk' })
  })

  test('keep a gap while the state folder is full, and save it later', async () => {
    const { lasting, files, decide } = open()
    lasting.isFull = true
    await files.risks.saveGaps([gap])
    expect(decide()).toMatchObject({ refused: 'at-risk' })
    lasting.isFull = false
    await files.risks.saveGaps(files.risks.records([]).gaps)
    expect(files.risks.records([])).toMatchObject({ gaps: [gap], path: '/state/mysqlrole-main.gaps.json' })
  })

  test.each(['', '{}', '[{"lacks":"beta"}]'])(
    'with the damaged text %j refuse until the file is deleted',
    async text => {
      const { lasting, decide } = open()
      await lasting.write('mysqlrole-main.gaps.json', text)
      expect(decide()).toMatchObject({ why: expect.stringContaining('damaged') })
      lasting.remove('mysqlrole-main.gaps.json')
      expect(decide()).toMatchObject({ do: 'promote' })
    },
  )
})
