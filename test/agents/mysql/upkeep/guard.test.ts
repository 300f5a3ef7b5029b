/** The agent beside a record of who has the data, with fake databases. `npm run suite -- mysql --only witness` has real ones. */
import { beforeEach, describe, expect, test } from 'vitest'
import type { Bound, GroupPresence } from '../../../../src/agents/base/agent.ts'
import type { AgentNotices, OwnRecord, RecordStanding } from '../../../../src/agents/base/clusterView.ts'
import type { Host } from '../../../../src/agents/base/host.ts'
import { keys } from '../../../../src/agents/mysql/config/settings.ts'
import { mysqlrole } from '../../../../src/agents/mysql/mysqlrole.ts'
import { memoryFiles } from '../../../../src/agents/mysql/pair/memory.ts'
import { endlessMs } from '../../../../src/agents/mysql/server/databaseState.ts'
import { DatabaseError, type OpenDatabase, type Row } from '../../../../src/agents/mysql/sql/session.ts'
import type { GroupName, NodeId } from '../../../../src/common/types.ts'
import { operationsWith } from '../../../../src/config/operations.ts'
import { hostFacts } from '../../../../src/files/readFiles.ts'
import { recordedResource } from '../../../../src/resources/safetyClass.ts'
import { read } from '../../../config/reading.ts'
import { installed } from '../../../madeUpHost/host.ts'
import { goodVariables, healthyRow, healthySighting } from '../fixtures.ts'

installed({})

const [enabled, timeout] = ['rpl_semi_sync_master_enabled', 'rpl_semi_sync_master_timeout']
const resource = 'mysqlrole::main'
const at = (gtid: string) => ({ gtid_binlog_state: gtid, gtid_binlog_pos: gtid, gtid_slave_pos: gtid })

let alpha: Record<string, string>
let beta: Record<string, string>
let replica: Row | undefined
let world: {
  nowMs: number
  waitsSinceMs?: number
  standing: RecordStanding
  stand: GroupPresence
  isAllowed: boolean
  isGone: boolean
  syncReport?: 'alone' | 'in-sync' | undefined
  isMaintained?: boolean
  /** The commits that alpha has confirmed without an acknowledgement. */
  slips?: number
  isDown?: boolean
  betaSaysAlone?: boolean
}
let stored: Map<string, string>
/** Changes of alpha's server and of the sync report, in order. */
let events: string[]

beforeEach(() => {
  alpha = { ...goodVariables, ...at('0-1-50'), read_only: 'OFF', [enabled]: 'ON', [timeout]: String(endlessMs) }
  beta = { ...goodVariables, ...at('0-1-50'), server_id: '2', read_only: 'ON' }
  replica = { ...healthyRow, Master_Host: 'a' }
  world = { nowMs: 1_000_000, standing: 'both', stand: 'held', isAllowed: false, isGone: false, syncReport: 'in-sync' }
  events = []
  stored = new Map()
})

const rowsOf = (values: object) => Object.entries(values).map(([Variable_name, Value]) => ({ Variable_name, Value }))

const openDatabase: OpenDatabase = async ({ socket }) => ({
  close() {},
  async query(text, values = []) {
    const server = socket === undefined ? beta : alpha
    if (world.isDown && server === alpha) throw new DatabaseError('not-running', 'no database listens')
    const clients = replica?.['Slave_IO_Running'] === 'Yes' ? 1 : 0
    if (text.startsWith('SHOW GLOBAL VARIABLES')) return rowsOf(server)
    if (text === 'SHOW ALL SLAVES STATUS') return server === beta && replica ? [replica] : []
    if (text.startsWith('SHOW GLOBAL STATUS'))
      return rowsOf({
        rpl_semi_sync_master_status: server[enabled],
        rpl_semi_sync_master_clients: clients,
        rpl_semi_sync_master_no_tx: world.slips ?? 0,
      })
    if (text.includes('TIME AS seconds') && world.waitsSinceMs !== undefined) {
      const seconds = Math.floor((world.nowMs - world.waitsSinceMs) / 1_000)
      return [{ id: 9, user: 'app', seconds, state: 'Waiting for semi-sync ACK from slave' }]
    }
    const [, name, value] = /^SET GLOBAL (\w+)=(.*)$/.exec(text.replace('?', String(values[0]))) ?? []
    if (name !== undefined && server[name] !== value && [enabled, timeout, 'read_only'].includes(name)) {
      server[name] = value!
      events.push(`${name.replace('rpl_semi_sync_master_', '')}=${value}`)
    }
    return []
  },
})

function find(syncReport: typeof world.syncReport): void {
  if (world.syncReport !== syncReport) events.push(syncReport ?? 'withdrawn')
  world.syncReport = syncReport
}

const record: OwnRecord = {
  standing: () => world.standing,
  goAlone() {
    find('alone')
    return world.isAllowed ? { is: 'allowed' } : { is: 'pending', why: 'the witness is away' }
  },
  foundInSync: () => find('in-sync'),
  syncReport: () => world.syncReport,
  withdraw: () => find(undefined),
  isPartnerGone: () => world.isGone,
  mayRunOnPartner: () => false,
}

const notices: AgentNotices = {
  post: (_, text) => void events.push(text === undefined ? 'no notice' : 'notice'),
  of: () => (world.betaSaysAlone ? 'yes' : undefined),
}

function agent(hasNotices = false) {
  const sinceBoot = {
    read: (name: string) => stored.get(name),
    write: async (name: string, text: string) => void stored.set(name, text),
    remove: (name: string) => void stored.delete(name),
    path: (name: string) => name,
  }
  const files = { read: () => undefined, write: async () => {}, remove() {}, path: (name: string) => name }
  const after = (delayMs: number, call: () => void) => {
    const timer = setImmediate(() => {
      world.nowMs += delayMs
      call()
    })
    return () => clearImmediate(timer)
  }
  const host = {
    clock: { nowMs: () => world.nowMs, after },
    use: () => openDatabase,
    cluster: {
      recordOf: () => record,
      isLost: () => false,
      isMaintainedHere: () => world.isMaintained,
      ...(hasNotices && { notices }),
    },
    livedUntilMs: () => undefined,
    cutOff: () => new AbortController().signal,
    ...{ lasting: files, sinceBoot, note() {} },
  } as unknown as Host
  const operations = operationsWith(new Map([['databases', 'alpha=a beta=b']]), keys)
  const context = { resource, group: 'db' as GroupName, node: 'alpha' as NodeId, configDir: '/conf', operations }
  const bound = mysqlrole.bind(['main'], { ...context, directives: new Map() }) as Bound
  const guard = bound.tending!.guard!(host, () => world.stand)
  async function run(ms: number): Promise<void> {
    for (const untilMs = world.nowMs + ms; world.nowMs < untilMs;) {
      const pauseMs = await guard.step()
      world.nowMs += pauseMs
    }
  }
  return { run, bound, host }
}

describe('commits go on alone', () => {
  test.for(['held', 'leave-alone'] as const)('after semi_sync_timeout, and only when allowed (%s)', async stand => {
    const { run } = agent()
    Object.assign(world, { stand, waitsSinceMs: world.nowMs })
    await run(9_000)
    expect(events).toEqual([])
    await run(60_000)
    expect(events).toEqual(['alone'])
    world.isAllowed = true
    await run(1)
    expect(events).toEqual(['alone', 'enabled=OFF'])
  })

  test('not for a long statement that has just begun its commit', async () => {
    Object.assign(world, { isAllowed: true, waitsSinceMs: world.nowMs - 600_000 })
    await agent().run(2_000)
    expect(events).toEqual([])
  })

  test.for(['node is gone', 'semi-sync is off'])('at once beside a replica whose %s', async how => {
    Object.assign(world, { isAllowed: true, isGone: how === 'node is gone' })
    if (!world.isGone) [replica, beta['rpl_semi_sync_slave_enabled']] = [undefined, 'OFF']
    await agent().run(1)
    expect(events).toEqual(['alone', 'enabled=OFF'])
  })

  test('not because somebody has switched semi-sync off', async () => {
    alpha[enabled] = 'OFF'
    await agent().run(1)
    expect(events).toEqual(['alone', 'enabled=ON'])
  })

  test('never on a node without the group, whose server is writable by mistake', async () => {
    Object.assign(world, { stand: 'not-held', isAllowed: true, isGone: true })
    await agent().run(2_000)
    expect(events).toEqual([])
  })
})

/** alpha has confirmed a commit that beta has not received. */
function slip(): void {
  world.slips = (world.slips ?? 0) + 1
  Object.assign(alpha, at('0-1-51'))
}

const catchUp = (): unknown => Object.assign(replica!, { Gtid_IO_Pos: '0-1-51' })

describe('a commit that the server has confirmed without the replica', () => {
  test('takes the replica out of the record until it has that commit', async () => {
    const { run } = agent()
    slip()
    await run(5_000)
    expect(events).toEqual(['alone'])
    catchUp()
    await run(5_000)
    expect(events).toEqual(['alone', 'in-sync'])
  })

  test('counts once, also after a restart of tandemd, and is not forgotten by one', async () => {
    slip()
    catchUp()
    await agent().run(2_000)
    ;[events, world.syncReport] = [[], undefined]
    await agent().run(2_000)
    expect(events).toEqual(['in-sync'])
    ;[world.syncReport, replica] = [undefined, undefined]
    slip()
    await agent().run(2_000)
    expect(events).toEqual(['in-sync', 'alone'])
  })

  test('ends the wait of the next ones, which their driver would kill too', async () => {
    Object.assign(world, { isAllowed: true, waitsSinceMs: world.nowMs })
    slip()
    await agent().run(9_000)
    expect(events).toEqual(['alone', 'enabled=OFF'])
  })

  test.for([
    ['held', true, ['alone']],
    ['held', false, []],
    ['leave-alone', true, []],
  ] as const)('is assumed if the server ends (%s, commits held up: %s)', async ([stand, isHeldUp, expected]) => {
    Object.assign(world, { stand, waitsSinceMs: isHeldUp ? world.nowMs : undefined })
    const { run } = agent()
    await run(3_000)
    world.isDown = true
    await run(2_000)
    expect(events).toEqual(expected)
  })

  test('is told to the other hosts before the check of the resource reports that end', async () => {
    world.waitsSinceMs = world.nowMs
    const { run, bound, host } = agent()
    await run(3_000)
    world.isDown = true
    const checked = bound.monitor(host).then(({ status }) => events.push(status))
    await new Promise(process.nextTick)
    await Promise.all([run(1), checked])
    expect(events).toEqual(['alone', 'stopped'])
  })
})

describe('without a record', () => {
  beforeEach(() => {
    Object.assign(world, { standing: 'none', syncReport: undefined })
    alpha[timeout] = '10000'
  })

  test.for(['a KILL', 'work by hand'])('a notice stands from %s until the replica has all commits', async cause => {
    const { run } = agent(true)
    await run(2_000)
    expect(events).toEqual([])
    if (cause === 'a KILL') slip()
    else Object.assign(alpha, { [enabled]: 'OFF' }, at('0-1-51'))
    await run(2_000)
    alpha[enabled] = 'ON'
    await run(2_000)
    expect(events).toEqual(['notice'])
    catchUp()
    await run(2_000)
    expect(events).toEqual(['notice', 'no notice'])
  })

  test('the node of the replica keeps that notice beyond the death of its sender', async () => {
    Object.assign(world, { stand: 'not-held', betaSaysAlone: true })
    const { run, host } = agent(true)
    const memory = memoryFiles(host, 'main')
    await memory.saveSighting({ ...healthySighting, source: 'beta' })
    await run(1)
    world.betaSaysAlone = false
    await run(2_000)
    expect(memory.sighting()?.inSync).toBe(false)
  })
})

test.for([false, true])(
  'in maintenance the primary is alone until an in-sync check after it (server down: %s)',
  async isDown => {
    Object.assign(world, { stand: 'leave-alone', isMaintained: true, isAllowed: true, isDown })
    const { run } = agent()
    await run(5_000)
    expect(events).toEqual(['alone'])
    Object.assign(world, { stand: 'held', isMaintained: false, isDown: false })
    Object.assign(alpha, at('0-1-51'))
    await run(5_000)
    expect(events).toEqual(['alone'])
    catchUp()
    await run(1)
    expect(events).toEqual(['alone', 'in-sync'])
  },
)

test('the first record comes after the endless timeout, and after the replica has received everything', async () => {
  Object.assign(world, { standing: 'due', syncReport: undefined })
  Object.assign(alpha, { [timeout]: '10000' }, at('0-1-51'))
  const { run } = agent()
  await run(5_000)
  expect(events).toEqual([`timeout=${endlessMs}`])
  replica = { ...replica, Gtid_IO_Pos: '0-1-51' }
  await run(1)
  expect(events).toEqual([`timeout=${endlessMs}`, 'in-sync'])
})

test('without the record the timeout is finite again, and a commit that waited before is let go', async () => {
  Object.assign(world, { standing: 'none', waitsSinceMs: world.nowMs })
  const { run } = agent()
  await run(9_000)
  expect(events).toEqual(['withdrawn', 'timeout=10000'])
  await run(2_000)
  expect(events.at(-1)).toBe('enabled=OFF')
})

test('a stopped primary reports a partner that has all its commits', async () => {
  Object.assign(world, { standing: 'self', stand: 'not-held', syncReport: 'alone' })
  Object.assign(alpha, { read_only: 'ON' }, at('0-1-51'))
  const { run } = agent()
  await run(2_000)
  expect(events).toEqual(['withdrawn'])
  Object.assign(beta, at('0-1-51'))
  await run(1)
  expect(events).toEqual(['withdrawn', 'in-sync'])
})

test('a promotion without a replica makes the server writable only when allowed', async () => {
  Object.assign(alpha, { read_only: 'ON', [enabled]: 'OFF' })
  replica = undefined
  const { bound, host } = agent()
  expect(await bound.start(host, { holdUntilMs: undefined })).toMatchObject({
    ok: false,
    why: 'the database of alpha may not confirm commits alone: the witness is away',
  })
  expect(events).toEqual(['alone'])
  world.isAllowed = true
  expect(await bound.start(host, { holdUntilMs: undefined })).toEqual({ ok: true })
  expect(events).toEqual(['alone', 'read_only=OFF'])
})

test('a stop leaves the finite timeout behind, after the last commit', async () => {
  const { bound, host } = agent()
  expect(await bound.stop(host)).toEqual({ ok: true })
  expect(events).toEqual(['read_only=ON', 'timeout=10000'])
})

test.for([
  [resource, '', resource],
  [resource, '\nsemi_sync = off', undefined],
  [resource, ' gamma=c', undefined],
  [`${resource} mysqlrole::other`, '', undefined],
  [`${resource} drbddisk::r0`, '', 'drbddisk::r0'],
])('the record of "%s" with %j in agents.ini belongs to %s', ([line, more, owner]) => {
  const { addressFacts: _, ...host } = hostFacts('/nowhere', () => undefined, 'alpha')
  const agentsIni = `[mysqlrole]\ndatabases = alpha=a beta=b${more}\n`
  const { settings } = read({ haResources: `alpha ${line}\n`, agentsIni }, host)
  expect(recordedResource(settings!.groups[0]!)?.name).toBe(owner)
})

test('a replica with all GTIDs leaves the record while it may lack rows, and returns after its new copy', async () => {
  const file = 'mysqlrole-main.gaps.json.unsaved'
  const gap = { node: 'alpha', lacks: 'beta', kind: 'skip', setting: 'its GTIDs reset', rows: 'rows' }
  stored.set(file, JSON.stringify([gap]))
  const { run } = agent()
  await run(10_000)
  expect(events).toEqual(['alone'])
  stored.delete(file)
  await run(1_000)
  expect(events).toEqual(['alone', 'in-sync'])
})
