/** A pair with a witness, on whole nodes. Its clients write at the own address of a server, where no lease protects them. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { appendFileSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type Pace, timesOf } from '../../src/tools/setup/times.ts'
import { processesOf, runIn } from '../hosts/host.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { lastResort } from '../integration/lastResort.ts'
import {
  configure,
  freeze,
  killAll,
  log,
  type NodeTestbed,
  openNodes,
  outlast,
  powerLoss,
  runs,
  shutDown,
  startDaemon,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { until } from './course.ts'
import {
  type Member,
  name,
  newMember,
  pidOfServer,
  recipe,
  startServer,
  startTandem,
  untilReplicated,
  writeHosts,
} from './member.ts'
import { isMysql } from './products.ts'
import {
  bootAgain,
  follow,
  lostRows,
  problemIn,
  stepOf,
  typeOk,
  untilProblem,
  untilServed,
  type WholePair,
} from './wholePair.ts'

const timeoutMs = 10_000

interface Choices {
  readonly pace?: Pace
  /** Another built source tree. */
  readonly tree?: string
  /** Where the client writes. Default: at the own address of db1, the first primary. */
  readonly address?: string
  /** Starts the server of a node. */
  readonly member?: typeof newMember
  /** Makes the first server the primary of the second. Default: by Tandem. */
  readonly manage?: typeof underTandem
}

/** Starts Tandem on both members and on the host `third`, without power switches. */
export async function startWithWitness(testbed: NodeTestbed, members: readonly Member[], pace: Pace): Promise<void> {
  const { keepaliveMs, warntimeMs, deadtimeMs } = timesOf[pace]
  const haCf = `node db1 db2 third\nwitness third\nkeepalive ${keepaliveMs}ms\nwarntime ${warntimeMs}ms\ndeadtime ${deadtimeMs}ms\ninitdead 20\nbcast eth0 eth1\nauto_failback off\n`
  const withWitness = (text: string): string =>
    /^node /m.test(text) ? haCf : text.replace(/^semi_sync_timeout = .*/m, `semi_sync_timeout = ${timeoutMs}ms`)
  const third = testbed.node('third')
  await writeHosts(testbed, third)
  configure(third, { haCf, haresources: recipe('mysql-pair/haresources') })
  startDaemon(testbed, third)
  for (const one of members) startTandem(testbed, one, 'mysql-pair', '', withWitness)
}

async function underTandem(testbed: NodeTestbed, primary: Member, replica: Member, pace: Pace): Promise<void> {
  await startWithWitness(testbed, [primary, replica], pace)
  await untilReplicated(primary, replica)
}

/** Runs a scene while a client writes. */
export async function onPairWithWitness<T>(
  scene: (pair: WholePair) => Promise<T>,
  { pace = 'witnessed', tree, address, member = newMember, manage = underTandem }: Choices = {},
): Promise<T> {
  const testbed = { ...(await openNodes(['db1', 'db2', 'third'])), ...(tree && { dist: join(tree, 'dist') }) }
  let client: ChildProcess | undefined
  try {
    await run(inNetwork(testbed.lan, ['ip', 'link', 'set', 'br0', 'address', '02:00:00:77:00:c8']))
    await run(inNetwork(testbed.lan, ['ip', 'addr', 'add', '10.77.0.200/24', 'dev', 'br0']))
    const members = [await member(testbed, testbed.node('db1'), 1), await member(testbed, testbed.node('db2'), 2)]
    const [primary, replica] = [members[0]!, members[1]!]
    await manage(testbed, primary, replica, pace)
    await primary.server.run('CREATE DATABASE app', 'CREATE TABLE app.t (id INT PRIMARY KEY, text VARCHAR(60))')
    const words = [process.execPath, join(import.meta.dirname, 'client.mjs'), address ?? primary.server.host, '1']
    const [file, ...args] = inNetwork(testbed.lan, words)
    client = spawn(file!, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    const confirmed: WholePair['confirmed'] = []
    createInterface({ input: client.stdout! }).on('line', line => {
      const [id, atMs] = line.split(' ').map(Number)
      confirmed.push({ id: id!, atMs: atMs! })
    })
    await untilServed({ confirmed })
    return await scene({ testbed, members, primary, replica, confirmed, close: testbed.close })
  } catch (error) {
    for (const node of testbed.nodes.values()) console.log(log(node).split('\n').slice(-40).join('\n'))
    throw error
  } finally {
    client?.kill()
    await testbed.close()
  }
}

const timeoutOf = async ({ server }: Member): Promise<number> =>
  Number(await server.value('SELECT @@rpl_semi_sync_master_timeout'))

const untilEndless = (member: Member) => until('the endless timeout', async () => (await timeoutOf(member)) > timeoutMs)

/** Cuts the replication, and lets four commits wait. The result counts those that were confirmed, once each has its answer. */
async function holdCommits({ primary, replica }: WholePair): Promise<() => Promise<number>> {
  await untilEndless(primary)
  const rule = `type filter hook input priority 0; ip saddr ${primary.server.host} tcp sport 3306 drop;`
  await runIn(replica.node.host, ['nft', `table ip cut { chain cut { ${rule} }; }`])
  let answers: PromiseSettledResult<void>[] | undefined
  const commits = [1, 2, 3, 4].map(id => primary.server.run(`INSERT INTO app.t VALUES (-${id}, 'waits')`))
  void Promise.allSettled(commits).then(all => (answers = all))
  const waiting = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%waits%' AND TIME > 0"
  await until('waiting commits', async () => (await primary.server.value(waiting)) === '4')
  return async () => {
    await until('the end of the waiting commits', async () => answers !== undefined, 30_000)
    return answers!.filter(({ status }) => status === 'fulfilled').length
  }
}

const untilPrimary = ({ node }: Member): Promise<unknown> =>
  untilStatus(node, `the group on ${node.name}`, runs(name, node.name), 60_000)

async function losesNothing(pair: WholePair): Promise<void> {
  await untilPrimary(pair.replica)
  assert.deepEqual(await lostRows({ ...pair, primary: pair.replica }), [])
}

async function crashWithWaitingCommits(pair: WholePair): Promise<void> {
  await holdCommits(pair)
  await powerLoss(pair.testbed, pair.primary.node)
  await untilPrimary(pair.replica)
  await runIn(pair.replica.node.host, ['nft', 'delete table ip cut'])
  await pair.replica.server.run('REPLACE INTO app.t VALUES (0, UUID())')
}

const reseedAsAdvised = async (pair: WholePair, member: Member): Promise<string> =>
  follow(pair, member, stepOf(await untilProblem(member, /They are saved/), /reseed/))

export const witnessScenes: Readonly<Record<string, (pair: WholePair) => Promise<void>>> = {
  async 'a frozen primary that wakes after the take-over confirms nothing'(pair) {
    const { primary, replica } = pair
    const server = pidOfServer(primary)
    const others = processesOf(primary.node.host).flatMap(({ pid }) => (pid === server ? [] : pid))
    const [wakeServer, wakeManager] = [freeze([server]), freeze(others)]
    await untilPrimary(replica)
    // The manager comes last, so that its stop of the group cannot help.
    wakeServer()
    await outlast(replica.node, timeoutMs + 5_000)
    await losesNothing(pair)
    wakeManager()
    await untilStatus(primary.node, 'the stop on the former primary', runs(name, replica.node.name), 60_000)
    await losesNothing(pair)
  },

  async 'the last resort makes the primary read-only, and leaves the finite timeout behind'(pair) {
    const { testbed, primary } = pair
    await untilEndless(primary)
    await killAll(primary.node)
    await lastResort(testbed, primary.node)
    assert.deepEqual([await primary.server.value('SELECT @@read_only + 0'), await timeoutOf(primary)], ['1', timeoutMs])
    await losesNothing(pair)
  },

  async 'the last resort ends waiting commits, and confirms none'(pair) {
    const { testbed, primary } = pair
    const confirmed = await holdCommits(pair)
    await killAll(primary.node)
    await lastResort(testbed, primary.node)
    assert.equal(await confirmed(), 0)
  },

  async 'the last resort also ends a server whose socket file is gone'({ testbed, primary }) {
    await untilEndless(primary)
    await killAll(primary.node)
    rmSync(primary.server.socket)
    await lastResort(testbed, primary.node)
    await until('the end of the server', async () => primary.server.hasEnded(), 10_000)
  },

  async 'at an orderly stop of the server, MariaDB confirms no waiting commit, and MySQL all, as the manual says'(
    pair,
  ) {
    const confirmed = await holdCommits(pair)
    process.kill(pidOfServer(pair.primary), 'SIGTERM')
    assert.equal((await confirmed()) > 0, isMysql())
  },

  async 'a replaced server that its unit starts again after a SIGKILL confirms nothing'(pair) {
    const { primary, replica } = pair
    const confirmed = await holdCommits(pair)
    await killAll(primary.node)
    process.kill(pidOfServer(primary), 'SIGKILL')
    await untilPrimary(replica)
    const before = pair.confirmed.length
    await startServer(primary)
    await outlast(replica.node, 3_000)
    assert.deepEqual([await confirmed(), pair.confirmed.length], [0, before])
    await losesNothing(pair)
  },

  async 'after a power loss with waiting commits, MariaDB rejoins by itself, and MySQL by the command of status'(pair) {
    // The second time, the history has transactions of both servers.
    for (const roles of [pair, { ...pair, primary: pair.replica, replica: pair.primary }]) {
      const { primary, replica } = roles
      await crashWithWaitingCommits(roles)
      await bootAgain(pair, primary)
      if (isMysql()) await reseedAsAdvised(pair, primary)
      await untilReplicated(replica, primary)
      await losesNothing(roles)
      assert.equal(await primary.server.value('SELECT COUNT(*) FROM app.t WHERE id < 0'), '0')
      if (isMysql()) continue
      const warning = await untilProblem(primary, /has undone/)
      assert.match(readFileSync(/saved in (\S+\.sql)/.exec(warning.text)![1]!, 'utf8'), /waits/)
      await follow(pair, primary, stepOf(warning, /^rm /))
      await untilStatus(primary.node, 'the end of the warning', seen => !problemIn(seen, /has undone/))
    }
  },

  async 'with auto_rejoin off, a former primary keeps its last commits'(pair) {
    const { primary, replica } = pair
    await crashWithWaitingCommits(pair)
    const file = join(primary.node.configDir, 'agents.ini')
    appendFileSync(file, 'auto_rejoin = off\n')
    await bootAgain(pair, primary)
    await untilProblem(primary, /They are saved/)
    await outlast(primary.node, 6_000)
    assert.doesNotMatch(log(primary.node), /take back|taken them back/)
    await reseedAsAdvised(pair, primary)
    await untilReplicated(replica, primary)
  },

  async 'a former primary does not rejoin by itself with a commit that it has confirmed alone'(pair) {
    const { testbed, primary, replica } = pair
    await primary.server.run('RENAME TABLE app.t TO app.quiet') // so that this commit is the only one
    await untilEndless(primary)
    const chains = ['input', 'output'].map(
      hook => `chain ${hook} { type filter hook ${hook} priority 0; policy drop; };`,
    )
    await runIn(replica.node.host, ['nft', `table ip cut { ${chains.join(' ')} }`])
    await primary.server.run("INSERT INTO app.quiet VALUES (-1, 'confirmed')")
    await powerLoss(testbed, primary.node)
    await runIn(replica.node.host, ['nft', 'delete table ip cut'])
    await outlast(replica.node, 5_000)
    await untilStatus(
      replica.node,
      'the death of db1',
      ({ nodes }) => nodes.some(({ state }) => state === 'dead'),
      60_000,
    )
    await typeOk(pair, 'db2', 'tandem takeover all --accept-lost-nodes --reason test')
    await untilPrimary(replica)
    await bootAgain(pair, primary)
    await untilProblem(primary, /They are saved/)
    await outlast(primary.node, 6_000)
    assert.equal(await primary.server.value('SELECT text FROM app.quiet WHERE id = -1'), 'confirmed')
    await reseedAsAdvised(pair, primary)
    await untilReplicated(replica, primary)
  },

  async 'commits go on when the replica dies'(pair) {
    await powerLoss(pair.testbed, pair.replica.node)
    await untilServed(pair, 5, 30_000)
    // Tandem logs when its statement returns. MySQL lets the commits go up to a second before that.
    const isLogged = async (): Promise<boolean> => log(pair.primary.node).includes('commits no longer wait for db2')
    await until('the reason in the log', isLogged, 30_000)
  },

  async 'commits go on while the replica hangs, and it takes over with all rows when it has caught up'(pair) {
    const { testbed, primary, replica } = pair
    const wake = freeze([pidOfServer(replica)])
    await untilServed(pair, 5, 30_000)
    wake()
    await untilReplicated(primary, replica)
    await untilServed(pair)
    await powerLoss(testbed, primary.node)
    await losesNothing(pair)
  },

  async 'a new copy, two moves and a shutdown of the primary lose no row, and leave the finite timeout behind'(pair) {
    const { primary, replica } = pair
    await typeOk(pair, replica.node.name, 'tandem mysql reseed --accept-data-loss --reason test')
    assert.match(log(primary.node), /commits no longer wait for db2, because it has switched semi-sync off/)
    await untilReplicated(primary, replica)
    await typeOk(pair, replica.node.name, `tandem switchover ${name}`)
    await untilReplicated(replica, primary)
    await typeOk(pair, primary.node.name, `tandem switchover ${name}`)
    await untilReplicated(primary, replica)
    await shutDown(primary.node, replica.node)
    await losesNothing(pair)
    assert.equal(await timeoutOf(primary), timeoutMs)
    await replica.server.run('DELETE FROM app.t')
  },

  async 'in maintenance commits go on without the replica, and a stop of tandemd leaves the finite timeout behind'(
    pair,
  ) {
    const { primary, replica } = pair
    await untilEndless(primary)
    await typeOk(pair, primary.node.name, 'tandem maintenance on --reason backup')
    await replica.server.run('STOP SLAVE')
    await untilServed(pair, 5, 30_000)
    await shutDown(primary.node, replica.node)
    assert.equal(await timeoutOf(primary), timeoutMs)
  },
}
