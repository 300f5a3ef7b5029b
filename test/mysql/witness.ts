/** A pair with a witness, on whole nodes. Its clients write at the own address of a server, where no lease protects them. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { processesOf } from '../hosts/host.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  configure,
  freeze,
  log,
  openNodes,
  outlast,
  powerLoss,
  runs,
  shutDown,
  startDaemon,
  untilStatus,
} from '../integration/nodeLab.ts'
import { until } from './course.ts'
import { type Member, name, newMember, recipe, startTandem, untilReplicated, writeHosts } from './member.ts'
import { lostRows, typeOk, untilServed, type WholePair } from './wholePair.ts'

const timeoutMs = 10_000
const haCf =
  'node db1 db2 third\nwitness third\nkeepalive 200ms\nwarntime 1\ndeadtime 3\ninitdead 20\nbcast eth0 eth1\nauto_failback off\n'

const withWitness = (text: string): string =>
  /^node /m.test(text) ? haCf : text.replace(/^semi_sync_timeout = .*/m, `semi_sync_timeout = ${timeoutMs}ms`)

/** Runs a scene while a client writes at the address of db1, the first primary. */
export async function onPairWithWitness(scene: (pair: WholePair) => Promise<void>): Promise<void> {
  const lab = await openNodes(['db1', 'db2', 'third'])
  let client: ChildProcess | undefined
  try {
    await run(inNetwork(lab.lan, ['ip', 'link', 'set', 'br0', 'address', '02:00:00:77:00:c8']))
    await run(inNetwork(lab.lan, ['ip', 'addr', 'add', '10.77.0.200/24', 'dev', 'br0']))
    const members = [await newMember(lab, lab.node('db1'), 1), await newMember(lab, lab.node('db2'), 2)]
    const [primary, replica, third] = [members[0]!, members[1]!, lab.node('third')]
    await writeHosts(lab, third)
    configure(third, { haCf, haresources: recipe('mysql-pair/haresources') })
    startDaemon(lab, third)
    for (const one of members) startTandem(lab, one, 'mysql-pair', '', withWitness)
    await untilReplicated(primary, replica)
    await primary.server.run('CREATE DATABASE app', 'CREATE TABLE app.t (id INT PRIMARY KEY, text VARCHAR(60))')
    const words = [process.execPath, join(import.meta.dirname, 'client.mjs'), primary.server.host, '1']
    const [file, ...args] = inNetwork(lab.lan, words)
    client = spawn(file!, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    const confirmed: WholePair['confirmed'] = []
    createInterface({ input: client.stdout! }).on('line', line => {
      const [id, atMs] = line.split(' ').map(Number)
      confirmed.push({ id: id!, atMs: atMs! })
    })
    await untilServed({ confirmed })
    await scene({ lab, members, primary, replica, confirmed, close: lab.close })
  } catch (error) {
    for (const node of lab.nodes.values()) console.log(log(node).split('\n').slice(-40).join('\n'))
    throw error
  } finally {
    client?.kill()
    await lab.close()
  }
}

const timeoutOf = async ({ server }: Member): Promise<number> =>
  Number(await server.value('SELECT @@rpl_semi_sync_master_timeout'))

const untilPrimary = ({ node }: Member): Promise<unknown> =>
  untilStatus(node, `the group on ${node.name}`, runs(name, node.name), 60_000)

async function losesNothing(pair: WholePair): Promise<void> {
  await untilPrimary(pair.replica)
  assert.deepEqual(await lostRows({ ...pair, primary: pair.replica }), [])
}

export const witnessScenes: Readonly<Record<string, (pair: WholePair) => Promise<void>>> = {
  async 'a frozen primary that wakes after the take-over confirms nothing'(pair) {
    const { primary, replica } = pair
    const all = processesOf(primary.node.host)
    const pidsOf = (isServer: boolean): number[] =>
      all.filter(({ command }) => /^\S*(mariadbd|mysqld) /.test(command) === isServer).map(({ pid }) => pid)
    assert.equal(pidsOf(true).length, 1)
    const [wakeServer, wakeManager] = [freeze(pidsOf(true)), freeze(pidsOf(false))]
    await untilPrimary(replica)
    // The manager comes last, so that its stop of the group cannot help.
    wakeServer()
    await outlast(replica.node, timeoutMs + 5_000)
    await losesNothing(pair)
    wakeManager()
    await untilStatus(primary.node, 'the stop on the former primary', runs(name, replica.node.name), 60_000)
    await losesNothing(pair)
  },

  async 'commits go on when the replica dies'(pair) {
    await powerLoss(pair.lab, pair.replica.node)
    await untilServed(pair, 5, 30_000)
    assert.match(log(pair.primary.node), /commits no longer wait for db2/)
  },

  async 'commits go on while the replica hangs, and it takes over with all rows when it has caught up'(pair) {
    const { lab, primary, replica } = pair
    replica.server.signal('SIGSTOP')
    await untilServed(pair, 5, 30_000)
    replica.server.signal('SIGCONT')
    await untilReplicated(primary, replica)
    await untilServed(pair)
    await powerLoss(lab, primary.node)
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
    await until('the endless timeout', async () => (await timeoutOf(primary)) > timeoutMs)
    await typeOk(pair, primary.node.name, 'tandem maintenance on --reason backup')
    await replica.server.run('STOP SLAVE')
    await untilServed(pair, 5, 30_000)
    await shutDown(primary.node, replica.node)
    assert.equal(await timeoutOf(primary), timeoutMs)
  },
}
