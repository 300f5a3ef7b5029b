/** What happens around a setting: a move, the key that accepts it, an upgrade, and a replica that Tandem does not know. */
import assert from 'node:assert/strict'
import { readFileSync, rmSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readState } from '../../src/agents/mysql/server/databaseState.ts'
import { formatGtids, subtract } from '../../src/agents/mysql/sql/gtids.ts'
import { statementsFor } from '../../src/agents/mysql/sql/statements.ts'
import { ensureOk, swapRoles, type TestPair, until, untilEqual, untilInSync } from './course.ts'
import { type AgentNode, accounts } from './pair.ts'
import { isMysql } from './products.ts'
import { newServer, type Server } from './server.ts'
import {
  crash,
  ignoring,
  newTables,
  problemsIn,
  rebuild,
  reports,
  restart,
  restoreByHand,
  rowsOn,
  stateOf,
  tidy,
  typeCures,
  untilDrained,
  untilSettled,
  write,
} from './settingSteps.ts'

interface Story {
  readonly name: string
  readonly only?: RegExp
  /** The settings that it plays. */
  readonly tries?: readonly string[]
  run(pair: TestPair): Promise<void>
}

const ignore = ({ replica }: TestPair, databases: string): Promise<void> => replica.server.run(...ignoring(databases))

async function refusalOf(node: AgentNode): Promise<string> {
  const outcome = await node.start()
  return outcome.ok ? 'PROMOTED' : outcome.why
}

async function assertBoth(pair: TestPair, fate: RegExp, problems: RegExp): Promise<void> {
  for (const report of await reports(pair)) {
    assert.match(report.ifDies ?? report.lacking ?? '', fate)
    assert.match(problemsIn(report), problems)
  }
}

const nodesOf = ({ agentPair }: TestPair): AgentNode[] => [agentPair.alpha, agentPair.beta]

/** Leaves the files of a node as a release wrote them that did not know filters. */
async function asBeforeUpgrade({ host }: AgentNode): Promise<void> {
  for (const files of [host.lasting, host.sinceBoot])
    for (const kind of ['inherited', 'gaps', 'marks'])
      rmSync(files.path(`mysqlrole-main.${kind}.json`), { force: true })
  if (host.sinceBoot.read('mysqlrole-main.json') === undefined) return
  const { risks: _, ...old } = JSON.parse(readFileSync(host.sinceBoot.path('mysqlrole-main.json'), 'utf8'))
  await host.sinceBoot.write('mysqlrole-main.json', JSON.stringify(old))
}

async function withThird(pair: TestPair, work: (third: Server) => Promise<void>): Promise<void> {
  const { host, port } = pair.primary.server
  const third = newServer(pair.agentPair.dir, 'third', 3, '127.0.77.3', port)
  try {
    await third.startUnlisted(['--replicate-wild-do-table=none.%', '--slave-skip-errors=all'])
    await third.force(...accounts())
    const { position } = await pair.primary.server.root(readState)
    const more = isMysql()
      ? "MASTER_AUTO_POSITION=1, GET_MASTER_PUBLIC_KEY=1, MASTER_BIND='127.0.77.3'"
      : 'MASTER_USE_GTID=slave_pos'
    await third.run(
      `SET GLOBAL ${isMysql() ? 'gtid_purged' : 'gtid_slave_pos'}='${position}'`,
      `CHANGE MASTER TO MASTER_HOST='${host}', MASTER_PORT=${port}, MASTER_USER='repl', MASTER_PASSWORD='repl-secret', MASTER_CONNECT_RETRY=1, MASTER_SSL=0, ${more}`,
      'START SLAVE',
    )
    await untilClients(pair, 2)
    await work(third)
  } finally {
    await third.kill()
    rmSync(third.dir, { recursive: true })
  }
}

const untilClients = ({ primary }: TestPair, count: number): Promise<unknown> =>
  until(`${count} semi-sync replicas`, async () => (await primary.server.root(readState)).semiSync?.clients === count)

async function move(pair: TestPair): Promise<void> {
  ensureOk(await pair.primary.stop(), 'the stop')
  ensureOk(await pair.replica.start(), 'the start')
  swapRoles(pair)
}

/** The replica stops at a row that it already has. `goOn` gets it past that, and the primary crashes. */
const afterError = (
  name: string,
  more: Pick<Story, 'only' | 'tries'>,
  goOn: (pair: TestPair) => Promise<readonly string[]>,
  skips = true,
): Story => ({
  name: `after an error: ${name}`,
  ...more,
  async run(pair) {
    const { primary, replica } = pair
    await replica.server.force('SET sql_log_bin=0', "INSERT INTO app.t VALUES (50, 'of the replica')")
    await primary.server.run("INSERT INTO app.t VALUES (49, 'confirmed'), (50, 'confirmed')")
    await until('the error', async () => (await stateOf(replica)).replica?.applier === 'stopped')
    await reports(pair)
    await replica.server.force(...(await goOn(pair)), 'START SLAVE')
    await untilSettled(pair)
    await write(primary.server)
    await untilDrained(pair)
    if (!skips) return tidy(pair)
    const told = await reports(pair)
    await crash(primary)
    assert.match(await refusalOf(replica), /skipped transactions|SOURCE_LOG_POS/)
    for (const report of told) assert.match(report.lacking ?? '', /skipped transactions|SOURCE_LOG_POS/)
    await primary.server.start()
    ensureOk(await primary.start(), 'the start of the former primary')
    await rebuild(pair)
    await tidy(pair)
  },
})

/** MySQL: the one transaction that the replica lacks. */
async function failedGtid({ primary, replica }: TestPair): Promise<string> {
  return formatGtids('MySQL', subtract((await stateOf(primary)).gtids, (await stateOf(replica)).gtids))
}

const withoutGtids = (): string => (isMysql() ? 'MASTER_AUTO_POSITION=0' : 'MASTER_USE_GTID=no')

const skips: readonly Story[] = [
  afterError('a repair is no skip', {}, async () => ['SET sql_log_bin=0', 'DELETE FROM app.t WHERE id = 50'], false),
  afterError('the skip counter', { only: /mariadb/ }, async () => [
    'STOP SLAVE',
    'SET GLOBAL sql_slave_skip_counter=1',
  ]),
  afterError('gtid_slave_pos', { only: /mariadb/, tries: ['gtid_slave_pos'] }, async ({ primary }) => [
    'STOP SLAVE',
    `SET GLOBAL gtid_slave_pos='${(await stateOf(primary)).position}'`,
  ]),
  afterError('an empty transaction', { only: /mysql/, tries: ['gtid_next'] }, async pair => [
    `SET gtid_next='${await failedGtid(pair)}'`,
    'BEGIN',
    'COMMIT',
    'SET gtid_next=AUTOMATIC',
  ]),
  afterError('gtid_purged', { only: /mysql/ }, async pair => [`SET GLOBAL gtid_purged='+${await failedGtid(pair)}'`]),
  afterError('a later position in the binary log', { tries: ['MASTER_LOG_FILE', 'MASTER_LOG_POS'] }, async pair => {
    const { file, offset } = (await stateOf(pair.replica)).replica!.readTo
    return ['STOP SLAVE', `CHANGE MASTER TO ${withoutGtids()}, MASTER_LOG_FILE='${file}', MASTER_LOG_POS=${offset}`]
  }),
  afterError(
    'a later position in the relay log',
    { tries: ['RELAY_LOG_FILE', 'RELAY_LOG_POS'] },
    async ({ replica }) => {
      await replica.server.run('STOP SLAVE')
      const base = join(replica.server.dir, 'data', (await stateOf(replica)).replica!.relayFile.replace(/\.\d+$/, ''))
      const file = readFileSync(`${base}.index`, 'utf8').trim().split('/').at(-1)!
      const offset = statSync(join(dirname(base), file)).size
      return [`CHANGE MASTER TO ${withoutGtids()}, RELAY_LOG_FILE='${file}', RELAY_LOG_POS=${offset}`]
    },
  ),
]

export const stories: readonly Story[] = [
  ...skips,
  {
    name: 'reset: a primary that gives its GTIDs anew has no successor',
    tries: ['gtid_binlog_state'],
    async run(pair) {
      const { primary, replica } = pair
      await write(primary.server)
      await untilEqual(pair)
      await reports(pair)
      await primary.server.run(
        statementsFor((await stateOf(primary)).version).resetAll.findLast(([text]) => text.startsWith('RESET'))![0],
      )
      await assertBoth(pair, /NOT/, /(had its GTIDs reset|gtid_purged=).*tandem mysql reseed/)
      await crash(primary)
      assert.match(await refusalOf(replica), /had its GTIDs reset|gtid_purged=/)
      await primary.server.start()
      await primary.accept('its data are the right ones')
      ensureOk(await primary.start(), 'the start of the former primary')
      await primary.server.run('SET GLOBAL rpl_semi_sync_master_enabled=OFF', ...newTables)
      await rebuild(pair)
      await untilInSync(pair)
      // The move ends the note of the forced start. MariaDB keeps GTIDs from before the reset, which only a new copy removes.
      await move(pair)
      await rebuild(pair)
      await tidy(pair)
    },
  },
  {
    name: 'third replica: it confirms commits that the replica never gets',
    run: pair =>
      withThird(pair, async third => {
        const { primary, replica } = pair
        const told = await reports(pair)
        // As if its packets were lost between two checks.
        await replica.server.run('STOP SLAVE IO_THREAD')
        await write(primary.server)
        await crash(primary)
        await third.kill()
        assert.match(
          await refusalOf(replica),
          /does not know/,
          `${(await rowsOn(replica)).length} of 21 rows are there`,
        )
        for (const report of told) {
          assert.equal(report.ifDies, undefined)
          // The third MySQL has an address of its own, which only some resolvers call localhost.
          assert.match(
            problemsIn(report),
            /at (127\.0\.77\.3 or )?localhost, with server_id 3.*rpl_semi_sync_\w+_enabled/,
          )
        }
        await primary.server.start()
        ensureOk(await primary.start(), 'the start of the former primary')
        await tidy(pair)
      }),
  },
  {
    name: 'third replica: it is welcome without semi-sync, and does not prevent a promotion beside its source',
    async run(pair) {
      await withThird(pair, async third => {
        await typeCures(pair, [third])
        await until('the third server', async () => (await third.root(readState)).replica?.receiver === 'running')
        await write(pair.primary.server)
        await untilClients(pair, 1)
        await tidy(pair)
        await third.run('STOP SLAVE', 'SET GLOBAL rpl_semi_sync_slave_enabled=ON', 'START SLAVE')
        await untilClients(pair, 2)
        await assertBoth(pair, /NOT/, /does not know/)
        await write(pair.primary.server)
        await move(pair)
      })
      await tidy(pair)
    },
  },
  {
    name: 'filter: one that has met no transaction leaves nothing behind',
    async run(pair) {
      await reports(pair)
      await ignore(pair, 'app')
      await assertBoth(pair, /NOT/, /rows of the database app.*accept_filters = replicate_ignore_db=app/)
      await typeCures(pair)
      await tidy(pair)
    },
  },
  {
    name: 'new copy: it does not make up for a setting that comes right after it',
    async run(pair) {
      // The second of the clock turns at another point of each round.
      for (let round = 0; round < 4; round++) {
        await rebuild(pair)
        await pair.primary.server.run('SET GLOBAL binlog_format=STATEMENT')
        await reports(pair)
        await pair.primary.server.run('SET GLOBAL binlog_format=ROW')
        await untilSettled(pair)
        await assertBoth(pair, /NOT/, /may lack .*binlog_format/)
        await restoreByHand(pair)
        await tidy(pair)
      }
    },
  },
  {
    name: 'filter: a planned move is refused, also after its removal, until an operator accepts the loss',
    async run(pair) {
      await ignore(pair, 'app')
      await write(pair.primary.server)
      await untilDrained(pair)
      await reports(pair)
      await ignore(pair, '')
      await assertBoth(pair, /NOT/, /may lack the rows of the database app/)
      ensureOk(await pair.primary.stop(), 'the stop')
      assert.match(await refusalOf(pair.replica), /may lack the rows of the database app.*tandem mysql promote/)
      await pair.replica.accept('the rows were a test')
      ensureOk(await pair.replica.start(), 'the forced start')
      swapRoles(pair)
      await rebuild(pair)
      await untilInSync(pair)
      await move(pair)
      await tidy(pair)
    },
  },
  {
    name: 'filter: the key accepts it for a crash and a planned move, and accepts no other',
    async run(pair) {
      for (const node of nodesOf(pair)) node.reload({ accept_filters: 'replicate_ignore_db=other' })
      for (const crashes of [false, true]) {
        const { primary, replica } = pair
        await ignore(pair, 'other')
        await untilInSync(pair)
        await primary.server.run(
          `INSERT INTO app.t VALUES (${crashes ? 1 : 2}, '')`,
          "INSERT INTO other.t VALUES (1, '')",
        )
        await assertBoth(pair, /can be primary, but may lack the rows of the database other/, /^$/)
        await (crashes ? crash(primary) : primary.stop())
        ensureOk(await replica.start(), 'the start')
        assert.equal((await rowsOn(replica)).length, crashes ? 3 : 2)
        if (crashes) await primary.server.start()
        swapRoles(pair)
        await untilInSync(pair)
        await replica.server.run("INSERT INTO app.large (text) VALUES ('')")
        await untilEqual(pair)
      }
      await ignore(pair, 'other,app')
      await assertBoth(pair, /NOT/, /^\w+: replicate_ignore_db=app can keep [^\n]*$/)
      await ignore(pair, '')
      await restart(pair, pair.primary)
      for (const node of nodesOf(pair)) node.reload({})
      await rebuild(pair)
      await tidy(pair)
    },
  },
  {
    name: 'filter: one that is there at the upgrade keeps its fail-over, and a later one does not',
    async run(pair) {
      const { primary, replica } = pair
      await ignore(pair, 'other')
      for (const node of nodesOf(pair)) await asBeforeUpgrade(node)
      const warning = /rows of the database other.*upgrade.*accept_filters = replicate_ignore_db=other/
      await assertBoth(pair, /can be primary, but may lack the rows of the database other/, warning)
      for (const { problems } of await reports(pair))
        assert.ok(problems.every(one => typeof one === 'object' && one.level === 'warning'))
      await ignore(pair, 'other,app')
      await assertBoth(pair, /NOT.*replicate_ignore_db=app/, warning)
      await ignore(pair, 'other')
      await reports(pair)
      await write(primary.server)
      await assertBoth(pair, /can be primary/, warning)
      await crash(primary)
      ensureOk(await replica.start(), 'the start')
      await primary.server.start()
      swapRoles(pair)
      await restart(pair, replica)
      await tidy(pair)
    },
  },
]
