/** Commits that wait for a replica: whatever Tandem does to their server, no client may be told of one that the other server lacks. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { openDatabase } from '../../src/agents/mysql/sql/session.ts'
import { type Case, onPair, rowsOn } from './cases.ts'
import { ensureOk, swapRoles, type TestPair, until, untilInSync } from './course.ts'
import type { AgentNode } from './pair.ts'
import { isMysql, product } from './products.ts'
import type { Server } from './server.ts'
import { tallyOf } from './tally.ts'
import { connectAsRoot } from './variations.ts'

/** No wait ends by itself in these tests. */
const patient = { semi_sync_timeout: 600_000, drain_timeout: 15_000, answer_within: 5_000 }

/** Eight clients at the own address of the server. Each writes until its connection ends. */
async function startClients({ host, port }: Server, user = 'app', hasCommit = false) {
  const confirmed: number[] = []
  let next = 0
  const open = () => openDatabase({ host, port, user, password: 'app-secret' }, 600_000)
  const sessions = await Promise.all(Array.from({ length: 8 }, open))
  const ended = sessions.map(async session => {
    for (; ; await sleep(5)) {
      const id = ++next
      const write = () => session.query("INSERT INTO app.t VALUES (?, 'x')", [id])
      const commit = () => session.query('COMMIT')
      const error = await (hasCommit ? session.query('BEGIN').then(write).then(commit) : write()).then(
        () => void confirmed.push(id),
        (error: { kind: string }) => error,
      )
      if (error !== undefined && error.kind !== 'error') return session.close()
    }
  })
  return { confirmed, ended: Promise.all(ended) }
}

const untilWaiting = ({ server }: AgentNode): Promise<unknown> =>
  until('a commit that waits', async () => {
    const waiting =
      "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE '%semi-sync ACK%' AND TIME > 0"
    return (await server.value(waiting)) !== '0'
  })

/** @param demote makes Tandem close the primary, while commits wait there. */
const takeOverAfter = (demote: (pair: TestPair) => Promise<unknown>, user?: string): Case['run'] =>
  onPair(async pair => {
    const { primary, replica } = pair
    await primary.server.run("CREATE USER boss@'%' IDENTIFIED BY 'app-secret'", "GRANT ALL ON *.* TO boss@'%'")
    const { confirmed, ended } = await startClients(primary.server, user)
    await until('confirmed rows', async () => confirmed.length > 50)
    await untilInSync(pair)
    await replica.server.run('STOP SLAVE IO_THREAD')
    await untilWaiting(primary)
    await demote(pair)
    primary.server.signal('SIGTERM') // as systemd does when Tandem has ended
    await ended
    await until('the end of the server', async () => primary.server.hasEnded())
    ensureOk(await replica.start(), 'the take-over')
    assert.equal((await tallyOf(replica.server, confirmed)).lost, 0, 'confirmed rows are lost')
    swapRoles(pair)
    await primary.server.start()
    assert.ok('from' in (await primary.reseed()))
    await untilInSync(pair)
  }, patient)

const stop = async ({ primary }: TestPair): Promise<void> => ensureOk(await primary.stop(), 'the stop')

const waitingSession = "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE '%semi-sync ACK%'"
const killWaiting = (what: string) => async (server: Server) =>
  server.run(`KILL ${what} ${await server.value(waitingSession)}`)

/** What may end a wait, as in the table of the manual, and the servers that then confirm commits. */
const endsOfWait: readonly (readonly [string, RegExp, (server: Server) => Promise<void>])[] = [
  ['KILL QUERY', /MariaDB/, killWaiting('QUERY')],
  ['KILL CONNECTION', /MariaDB/, killWaiting('CONNECTION')],
  ['a time limit for statements', /none/, () => sleep(4_000)],
  [
    'semi-sync that is switched off and on',
    /./,
    server => server.run(...['OFF', 'ON'].map(to => `SET GLOBAL rpl_semi_sync_master_enabled = ${to}`)),
  ],
]

const countsConfirmed = ([way, confirms, end]: (typeof endsOfWait)[number]): Case => ({
  name: `waiting commits: the server counts those that ${way} confirms, if any`,
  run: onPair(async ({ primary: { server }, primary, replica }) => {
    if (way.includes('time limit'))
      await server.run(`SET GLOBAL ${isMysql() ? 'max_execution_time = 4000' : 'max_statement_time = 4'}`)
    await replica.server.run('STOP SLAVE IO_THREAD')
    // The time limit of a statement ends before its own commit, so it can reach only COMMIT.
    const { confirmed } = await startClients(server, 'app', true)
    const counted = () =>
      server.root(async session => (await session.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync%no_tx'"))[0]!['Value'])
    const before = await counted()
    // After the first end, one session waits for a whole group of commits.
    for (const _ of [1, 2, 3]) await untilWaiting(primary).then(() => end(server))
    await sleep(500)
    const isConfirming = confirms.test(product().flavour)
    assert.deepEqual([confirmed.length > 0, (await counted()) !== before], [isConfirming, isConfirming])
  }, patient),
})

export const waitingCommits: readonly Case[] = [
  ...endsOfWait.map(countsConfirmed),
  { name: 'waiting commits are not confirmed by a stop and a shutdown', run: takeOverAfter(stop) },
  { name: 'waiting commits of a privileged account are not confirmed by a stop', run: takeOverAfter(stop, 'boss') },
  {
    name: 'waiting commits are not confirmed when a check finds a primary without its group',
    run: takeOverAfter(({ primary }) => {
      primary.stand = 'not-held'
      return primary.tend()
    }),
  },
  {
    name: 'waiting commits that the replica then receives let the stop end without harm to the server',
    run: onPair(
      async ({ primary, replica }) => {
        await primary.server.run("CREATE USER boss@'%' IDENTIFIED BY 'app-secret'", "GRANT ALL ON *.* TO boss@'%'")
        const { confirmed, ended } = await startClients(primary.server, 'boss')
        await replica.server.run('STOP SLAVE IO_THREAD')
        await untilWaiting(primary)
        const stopping = primary.stop()
        await sleep(2_000)
        await replica.server.run('START SLAVE IO_THREAD')
        ensureOk(await stopping, 'the stop')
        await ended
        assert.equal(primary.server.hasEnded(), false)
        ensureOk(await replica.start(), 'the start')
        assert.equal((await tallyOf(replica.server, confirmed)).lost, 0)
      },
      { ...patient, answer_within: 20_000 },
    ),
  },
  {
    name: 'waiting commits are not confirmed by a promotion that ends the lock of a backup',
    run: onPair(async ({ primary, replica }) => {
      const backup = await connectAsRoot(replica.server)
      await backup.query('LOCK TABLES app.large READ')
      ensureOk(await primary.stop(), 'the stop')
      const { confirmed } = await startClients(replica.server)
      const starting = replica.start()
      await until('a writable server', async () => /^(0|OFF)$/.test(await replica.server.value('SELECT @@read_only')))
      await Promise.race([starting, sleep(3_000)])
      assert.deepEqual(confirmed, [], 'rows were confirmed before the former primary was a replica')
      assert.equal(await rowsOn(replica), 0, 'a reader has seen such rows')
      const isStarted = starting.then(() => true)
      await until('the promotion', () => Promise.race([isStarted, primary.tend().then(() => false)]))
      ensureOk(await starting, 'the start')
      backup.close()
    }, patient),
  },
]
