/** Planned work on a server of the pair, on whole nodes, while the application writes. */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Status } from '../../src/protocol/status.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  group,
  logFromNow,
  outlast,
  port,
  powerLoss,
  powerOn,
  restartManager,
  runs,
  shutDown,
  startDaemon,
  status,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { type Release, withRelease } from '../released/releases.ts'
import { until } from './course.ts'
import { type Member, name, startServer, writeHosts } from './member.ts'
import { connectAsRoot } from './variations.ts'
import {
  crash,
  longestGapMs,
  lostRows,
  reboot,
  typeOk,
  typeOn,
  untilServed,
  untilSwapped,
  untilWell,
  type WholePair,
} from './wholePair.ts'

export interface Departure {
  readonly name: string
  /** Lines for agents.ini. */
  readonly keys?: string
  readonly needsRelease?: Release
  /** Returns what was measured. */
  run(pair: WholePair, times: number): Promise<object>
}

const releaseWithoutClosing = '48f47f51'
const longestWaitMs = 2_000
/** Two checks of the databases, in which the primary could begin to wait again. */
const checkedMs = 4_500

const otherThan = ({ members }: WholePair, member: Member): Member => members.find(one => one !== member)!

const stopTandem = (pair: WholePair, member: Member): Promise<void> =>
  shutDown(member.node, otherThan(pair, member).node)

async function stopServer({ server }: Member): Promise<void> {
  await server.root(session => session.query('SHUTDOWN'))
  await until('the end of the server', async () => server.hasEnded())
}

/** In the order of systemd. */
async function powerOff(pair: WholePair, member: Member): Promise<void> {
  await stopTandem(pair, member)
  await stopServer(member)
  await powerLoss(pair.testbed, member.node)
}

/** Boots the host and starts its server, but not Tandem. */
async function boot({ testbed }: WholePair, member: Member): Promise<void> {
  await powerOn(member.node)
  await writeHosts(testbed, member.node)
  await testbed.heal(member.node.name)
  await startServer(member)
}

const waitsForReplica = async ({ primary }: WholePair): Promise<boolean> =>
  /^(1|ON)$/.test(await primary.server.value('SELECT @@rpl_semi_sync_master_enabled'))

async function staysAlone(pair: WholePair): Promise<void> {
  await untilStatus(pair.primary.node, 'the primary', runs(name, pair.primary.node.name))
  await outlast(pair.primary.node, checkedMs, now => {
    const { state, takeover } = group(now, name)
    assert.deepEqual([state, takeover?.promised ?? false], ['alone', false])
  })
  await untilServed(pair)
  const { out } = await typeOn(pair, pair.primary.node.name, 'tandem status -v')
  assert.match(out.replace(/\s+/g, ' '), /commits do not wait/)
}

/** The time between two confirmed rows includes the wait of the second commit. */
async function withoutWait(pair: WholePair, work: () => Promise<unknown>): Promise<number> {
  const sinceMs = Date.now()
  await work()
  await untilServed(pair)
  const gapMs = longestGapMs(pair, sinceMs)
  assert.ok(gapMs <= longestWaitMs, `no row was confirmed for ${gapMs} ms`)
  return gapMs
}

async function inRounds(pair: WholePair, times: number, round: (at: number) => Promise<void>): Promise<object> {
  const gapsMs: number[] = []
  for (let at = 0; at < times; at++) gapsMs.push(await withoutWait(pair, () => round(at).then(() => untilWell(pair))))
  const rows = pair.confirmed.length
  await crash(pair)
  assert.deepEqual(await lostRows(pair), [])
  return { gapsMs, rows }
}

/** The recipe lets a node wait a minute for a peer that it has not heard since its start. */
async function shortenInitdead(pair: WholePair): Promise<void> {
  for (const { node } of pair.members) {
    const file = join(node.configDir, 'ha.cf')
    writeFileSync(file, readFileSync(file, 'utf8').replace('initdead 60', 'initdead 12'))
    await typeOk(pair, node.name, 'tandem reload')
  }
  await untilWell(pair)
}

/** The primary has died: the replica must leave the group alone and say what to type, until the primary is back. */
async function waitsForPrimary(pair: WholePair): Promise<string> {
  const { primary, replica } = pair
  const advice = /tandem mysql promote|--accept-lost-nodes/
  const isWaiting = (now: Status): boolean => {
    assert.ok(!runs(name, replica.node.name)(now), 'the replica has taken over')
    return advice.test(group(now, name).why ?? '')
  }
  const { why } = group(await untilStatus(replica.node, 'what to type', isWaiting, 90_000), name)
  await outlast(replica.node, checkedMs, isWaiting)
  assert.match(await replica.server.value('SELECT @@read_only'), /^(1|ON)$/)
  await reboot(pair, primary)
  // The replica may also fetch the rest from the returned server, and take over then.
  const isServed = (now: Status): boolean => pair.members.some(({ node }) => runs(name, node.name)(now))
  if (runs(name, replica.node.name)(await untilStatus(primary.node, 'the group', isServed, 120_000)))
    await untilSwapped(pair)
  assert.deepEqual(await lostRows(pair), [])
  return why!
}

/** Each leaves the replica running, and the primary dead with rows that it has confirmed alone. */
const deaths: readonly ((pair: WholePair) => Promise<void>)[] = [
  async pair => {
    await powerOff(pair, pair.replica)
    await untilServed(pair)
    await powerLoss(pair.testbed, pair.primary.node)
    await boot(pair, pair.replica)
    startDaemon(pair.testbed, pair.replica.node)
  },
  async pair => {
    await stopTandem(pair, pair.replica)
    await pair.testbed.cut(pair.replica.node.name, 'eth0')
    await untilServed(pair)
    await powerLoss(pair.testbed, pair.primary.node)
    await pair.testbed.heal(pair.replica.node.name)
    startDaemon(pair.testbed, pair.replica.node)
  },
  async pair => {
    await stopTandem(pair, pair.replica)
    await pair.testbed.cut(pair.replica.node.name, 'eth0') // heartbeats also use eth1
    startDaemon(pair.testbed, pair.replica.node)
    await untilStatus(pair.replica.node, 'the primary', runs(name, pair.primary.node.name))
    await untilServed(pair)
    for (const { node } of pair.members) assert.ok(!group((await status(node))!, name).takeover?.promised)
    await powerLoss(pair.testbed, pair.primary.node)
    await pair.testbed.heal(pair.replica.node.name)
  },
]

async function startAgain(pair: WholePair): Promise<void> {
  startDaemon(pair.testbed, pair.replica.node)
  await untilWell(pair)
}

export const departures: readonly Departure[] = [
  {
    name: 'a reboot of the replica, with and without standby, holds up no commit, and a take-over comes afterwards',
    run: (pair, times) =>
      inRounds(pair, times, async at => {
        const { replica } = pair
        if (at % 2 === 1) await typeOk(pair, replica.node.name, 'tandem standby')
        await powerOff(pair, replica)
        await staysAlone(pair)
        await boot(pair, replica)
        startDaemon(pair.testbed, replica.node)
        await untilStatus(replica.node, 'the primary', runs(name, pair.primary.node.name))
        if (at % 2 === 1) await typeOk(pair, replica.node.name, 'tandem unstandby')
      }),
  },
  {
    name: 'a stop and start of Tandem on the replica holds up no commit, and replication goes on meanwhile',
    run: (pair, times) =>
      inRounds(pair, times, async () => {
        await stopTandem(pair, pair.replica)
        await staysAlone(pair)
        const { id } = pair.confirmed.at(-1)!
        await until(
          'the last row',
          async () => Number(await pair.replica.server.value('SELECT MAX(id) FROM app.t')) >= id,
        )
        startDaemon(pair.testbed, pair.replica.node)
      }),
  },
  {
    name: 'if the primary dies while the replica is away or behind, the group waits for it',
    async run(pair, times) {
      await shortenInitdead(pair)
      const said = new Set<string>()
      for (let at = 0; at < Math.max(times, deaths.length); at++) {
        await deaths[at % deaths.length]!(pair)
        said.add(await waitsForPrimary(pair))
        await untilWell(pair)
      }
      return { said: [...said], rows: pair.confirmed.length }
    },
  },
  {
    name: 'a replica that returns far behind is waited for only when it has caught up',
    async run(pair) {
      const { testbed, primary, replica } = pair
      await primary.server.run('CREATE TABLE app.large (text LONGTEXT)')
      await powerOff(pair, replica)
      for (let megabytes = 0; megabytes < 16; megabytes++)
        await primary.server.run("INSERT INTO app.large VALUES (REPEAT('x', 1048576))")
      await boot(pair, replica)
      await slowDown(testbed, replica.node.name)
      return { gapMs: await withoutWait(pair, () => startAgain(pair)) }
    },
  },
  {
    name: 'the primary stays alone over a reload, a restart of tandemd, and a restart of its server',
    async run(pair) {
      const { testbed, primary, replica } = pair
      const restartServer = async (): Promise<void> => {
        await stopServer(primary)
        await startServer(primary)
        await untilServed(pair, 5, 30_000)
        assert.equal(await waitsForReplica(pair), false)
        await staysAlone(pair)
      }
      const gapMs = await withoutWait(pair, async () => {
        await stopTandem(pair, replica)
        await typeOk(pair, primary.node.name, 'tandem reload')
        await staysAlone(pair)
        await restartManager(testbed, primary.node)
        await staysAlone(pair)
      })
      await stopServer(replica)
      await restartServer()
      await startServer(replica) // with semi-sync, as my.cnf says, but it does not replicate yet
      await restartServer()
      await startAgain(pair)
      assert.deepEqual(await lostRows(pair), [])
      return { gapMs }
    },
    keys: 'monitor_interval = 1s',
  },
  {
    name: 'a reboot of the primary costs only its move',
    async run(pair, times) {
      const gapsMs: number[] = []
      for (let at = 0; at < Math.max(times, 2); at++) {
        const [old, sinceMs] = [pair.primary, Date.now()]
        await stopTandem(pair, old)
        if (at % 2 === 0) await untilSwapped(pair) // a server that is slow to stop
        await stopServer(old)
        await powerLoss(pair.testbed, old.node)
        if (at % 2 === 1) await untilSwapped(pair)
        await staysAlone(pair)
        await boot(pair, old)
        await startAgain(pair)
        gapsMs.push(longestGapMs(pair, sinceMs))
        // The client gives up its connection to the old primary after 3 s.
        assert.ok(gapsMs.at(-1)! < 3_000 + longestWaitMs, `no row was confirmed for ${gapsMs.at(-1)} ms`)
      }
      assert.deepEqual(await lostRows(pair), [])
      return { gapsMs }
    },
  },
  {
    name: 'commits go on waiting for a replica that cannot save that it leaves, and for one that falls silent later',
    async run(pair) {
      const { testbed, replica } = pair
      const [folder, since] = [join(replica.node.stateDir, 'agents'), logFromNow(replica.node)]
      mkdirSync(folder, { recursive: true })
      renameSync(folder, `${folder}.aside`)
      writeFileSync(folder, '') // root could write into a folder without rights
      await stopTandem(pair, replica)
      assert.equal(await waitsForReplica(pair), true)
      assert.match(since(), /commits on db1 go on waiting for db2/)
      rmSync(folder)
      renameSync(`${folder}.aside`, folder)
      await startAgain(pair)
      await stopTandem(pair, replica)
      await startAgain(pair)
      const { length: rows } = pair.confirmed
      await powerLoss(testbed, replica.node)
      await outlast(pair.primary.node, 8_000)
      assert.equal(await waitsForReplica(pair), true)
      assert.ok(pair.confirmed.length <= rows + 20, 'commits have not waited')
      return {}
    },
  },
  {
    name: 'on the way back, release 0.5.0 promotes a replica that refuses all writes, and attaches it again',
    needsRelease: releaseWithoutClosing,
    async run(pair) {
      const { testbed, primary, replica } = pair
      const write = 'INSERT INTO app.t VALUES (-1, NULL)'
      await stopTandem(pair, replica)
      startDaemon(withRelease(testbed, releaseWithoutClosing), replica.node)
      await untilWell(pair)
      await assert.rejects(replica.server.run(write), /read.only/i)
      for (const { node, server } of [replica, primary]) {
        await typeOk(pair, pair.primary.node.name, `tandem switchover ${name}`)
        await untilSwapped(pair)
        assert.equal(pair.primary.node, node)
        await server.run(write, 'DELETE FROM app.t WHERE id = -1')
        await untilWell(pair)
      }
      return { rows: pair.confirmed.length }
    },
  },
  {
    name: 'a planned move to a replica with a new lock is refused, or ends within drain_timeout',
    keys: 'drain_timeout = 8s',
    async run(pair, times) {
      const outcomes: string[] = []
      const logs = pair.members.map(({ node }) => logFromNow(node))
      for (let at = 0; at < Math.max(times, 3); at++) {
        const { primary, replica } = pair
        const backup = await connectAsRoot(replica.server)
        await backup.query('FLUSH TABLES WITH READ LOCK')
        await untilServed(pair)
        const isSeen = at % 3 === 2 // by a check, but long before wait_limit
        if (isSeen) await outlast(primary.node, 3_000)
        const sinceMs = Date.now()
        const { code, out } = await typeOn(pair, primary.node.name, `tandem move ${name} --to ${replica.node.name}`)
        assert.ok(code === 4 ? /waits for a global lock/.test(out) : code === 0 && !isSeen, out)
        await (code === 0 ? untilSwapped(pair) : untilServed(pair))
        const gapMs = longestGapMs(pair, sinceMs)
        outcomes.push(`${code === 0 ? 'moved' : 'refused'}: ${gapMs} ms`)
        assert.ok(gapMs < (code === 0 ? 8_000 : longestWaitMs), outcomes.join())
        backup.close()
        await untilWell(pair)
        await outlast(pair.primary.node, 2_500) // the next check finds no lock
      }
      assert.doesNotMatch(logs.map(since => since()).join(), /its replication has stopped|unauthenticated user/)
      return { outcomes }
    },
  },
]

/** The node receives 2 MB a second. */
async function slowDown(testbed: WholePair['testbed'], node: string): Promise<void> {
  const limit = ['tbf', 'rate', '16mbit', 'burst', '64kb', 'latency', '20ms']
  await run(inNetwork(testbed.lan, ['tc', 'qdisc', 'add', 'dev', port(node, 'eth0'), 'root', ...limit]))
}
