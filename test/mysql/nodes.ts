/** The recipe mysql-pair on two whole nodes: first copy, switchovers, power losses, and a promotion with accepted loss of data. */
import { readFileSync } from 'node:fs'
import type { Page, TypeOn } from '../docs/page.ts'
import { playSection } from '../docs/troubleshooting.ts'
import { runIn } from '../hosts/host.ts'
import {
  group,
  type NodeTestbed,
  openNodes,
  powerLoss,
  powerOn,
  runs,
  startDaemon,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import {
  type Member,
  name,
  newMember,
  problemsOf,
  startServer,
  startTandem,
  untilReplicated,
  writeHosts,
} from './member.ts'
import { isMysql, product, programOf } from './products.ts'
import { runTandem } from './typed.ts'
import { typeOn } from './wholePair.ts'

/** The service address in haresources, which the clients use. */
const address = '10.77.0.50'

export interface Nodes {
  readonly powerLosses: number
  readonly switchovers: number
  readonly rows: number
  readonly lost: number
  /** Time from each power loss until the first row was written through the service address. */
  readonly outageMs: readonly number[]
  /** The text in status before the first power loss about what happens if the primary fails. */
  readonly ifDies: string
  /** The important messages of the commands and of status. */
  readonly messages: readonly string[]
}

interface TestCluster {
  readonly testbed: NodeTestbed
  primary: Member
  replica: Member
  /** Number of rows that were acknowledged and must still exist. */
  rows: number
  readonly print: (line: string) => void
}

export async function nodes(times: number, print: (line: string) => void): Promise<Nodes> {
  const testbed = await openNodes(['db1', 'db2'])
  try {
    await testbed.gateway()
    const [primary, replica] = [
      await newMember(testbed, testbed.node('db1'), 1),
      await newMember(testbed, testbed.node('db2'), 2),
    ]
    return await runTest({ testbed, primary, replica, rows: 0, print }, times)
  } finally {
    await testbed.close()
  }
}

async function runTest(cluster: TestCluster, times: number): Promise<Nodes> {
  const began = performance.now()
  const messages: string[] = []
  const record = (...texts: string[]): void => {
    for (const text of texts) cluster.print(`${((performance.now() - began) / 1_000).toFixed(1)} s: ${text}`)
    messages.push(...texts)
  }
  record(await firstCopy(cluster))
  const outageMs: number[] = []
  let ifDies = ''
  for (let i = 0; i < times; i += 1) {
    ifDies ||= (await untilReplicated(cluster.primary, cluster.replica)).ifDies
    await write(cluster, 20)
    record(await switchOver(cluster))
    await write(cluster, 20)
    outageMs.push(await failPrimary(cluster))
    await rejoin(cluster)
    await untilReplicated(cluster.primary, cluster.replica)
    record(`${i + 1} of ${times}: a switchover and a power loss; the next row was written after ${outageMs.at(-1)} ms`)
  }
  if (times > 1) record(await returnOfPrimary(cluster))
  record(
    ...(await playSection('A database has diverged', asOnPage(cluster), page => acceptLoss(cluster, page), { varies })),
  )
  const servers = [cluster.primary, cluster.replica].map(({ server }) => server)
  const counts = await Promise.all(servers.map(server => server.value('SELECT COUNT(*) FROM app.t')))
  const lost = Math.max(...counts.map(count => Math.abs(cluster.rows - Number(count))))
  return {
    powerLosses: times + (times > 1 ? 2 : 1),
    switchovers: times,
    rows: cluster.rows,
    lost,
    outageMs,
    ifDies,
    messages,
  }
}

/** The database existed before the replication, so an operator has to copy it once, as the recipe says. */
async function firstCopy(cluster: TestCluster): Promise<string> {
  const { testbed, primary, replica } = cluster
  await primary.server.force(
    'SET sql_log_bin=0',
    'CREATE DATABASE app',
    'CREATE TABLE app.t (id INT NOT NULL PRIMARY KEY, text VARCHAR(60)) ENGINE=InnoDB',
  )
  for (const one of [primary, replica]) startTandem(testbed, one, 'mysql-pair')
  await untilStatus(primary.node, 'the first start', runs(name, primary.node.name), 60_000)
  await write(cluster, 5)
  await untilStatus(replica.node, 'the command for the first copy in status', status =>
    /type on db2: tandem mysql reseed/.test(problemsOf(status)),
  )
  await untilStatus(primary.node, 'that command on the primary too', ({ problems }) =>
    problems.some(
      ({ text, fix = '' }) => /db2 .* lacks databases/.test(text) && /on db2: tandem mysql reseed/.test(fix),
    ),
  )
  const { code, out } = await runTandem(testbed, replica.node, 'mysql', 'reseed')
  if (code !== 0 || !/copying from db1[\s\S]*copied from db1: .* MB in .* s; replication runs/.test(out))
    throw new Error(`reseed: ${code} ${out}`)
  await untilReplicated(primary, replica)
  return lastLine(out)
}

/** Writes rows through the service address, from the host of the primary. */
async function write(cluster: TestCluster, count: number): Promise<void> {
  const { primary, rows } = cluster
  const inserts = Array.from({ length: count }, (_, i) => `INSERT INTO app.t VALUES (${rows + i + 1}, 'x')`)
  await runSql(primary, `${inserts.join(';')};`)
  cluster.rows += count
}

const runSql = ({ node }: Member, statements: string): Promise<string> =>
  runIn(
    node.host,
    [
      programOf(product(), isMysql() ? 'mysql' : 'mariadb'),
      '--no-defaults',
      '-h',
      address,
      '-u',
      'app',
      '-papp-secret',
      '-N',
      '-e',
      statements,
    ],
    30_000,
  )

async function switchOver(cluster: TestCluster): Promise<string> {
  const { testbed, replica } = cluster
  const { code, out } = await runTandem(testbed, replica.node, 'switchover', name)
  if (code !== 0) throw new Error(`switchover: ${code} ${out}`)
  swapRoles(cluster)
  await untilReplicated(cluster.primary, cluster.replica)
  return lastLine(out)
}

/** Ends the power of the primary, and waits for the takeover and the next row. */
async function failPrimary(cluster: TestCluster): Promise<number> {
  const { testbed, primary, replica } = cluster
  const began = performance.now()
  await powerLoss(testbed, primary.node)
  await untilStatus(replica.node, 'the takeover', runs(name, replica.node.name), 60_000)
  swapRoles(cluster)
  await write(cluster, 1)
  return Math.round(performance.now() - began)
}

async function rejoin({ testbed, replica }: TestCluster): Promise<void> {
  await powerOn(replica.node)
  await writeHosts(testbed, replica.node)
  await testbed.heal(replica.node.name)
  await startServer(replica)
  startDaemon(testbed, replica.node)
}

/** The replica is disconnected, the primary commits a row alone and loses power: the replica must refuse the promotion. Returns the reason. */
async function causeRefusal({ testbed, primary, replica }: TestCluster, row: number): Promise<string> {
  await untilReplicated(primary, replica)
  await testbed.cut(replica.node.name, 'eth0') // heartbeats also use eth1
  await primary.server.run(`INSERT INTO app.t VALUES (${row}, 'seen by one only')`)
  await powerLoss(testbed, primary.node)
  await testbed.heal(replica.node.name, 'eth0')
  const status = await untilStatus(replica.node, 'a refusal', seen => group(seen, name).state === 'failed', 30_000)
  const refusal = group(status, name).why ?? ''
  if (
    !/the (last|newest) commits may be missing on \w+\. To promote it although data may be lost, type on \w+: tandem mysql promote/.test(
      refusal,
    )
  )
    throw new Error(`refused because "${refusal}"`)
  return refusal
}

/** The old primary comes back with all rows: it must become primary again without an operator. */
async function returnOfPrimary(cluster: TestCluster): Promise<string> {
  const { testbed, primary, replica } = cluster
  await causeRefusal(cluster, 1_000_001)
  await powerOn(primary.node)
  await writeHosts(testbed, primary.node)
  await testbed.heal(primary.node.name)
  await startServer(primary)
  startDaemon(testbed, primary.node)
  await untilStatus(primary.node, 'the group on the old primary', runs(name, primary.node.name), 60_000)
  cluster.rows += 1
  await write(cluster, 1)
  await untilReplicated(primary, replica)
  return `${primary.node.name} came back with all rows and is primary again`
}

/** GTIDs, also in the name of a file, and the size of a copy. */
const varies = [/errant-\S+/g, /\b\d-\d-\d+\b|[0-9a-f-]{36}:[\d-]+/g, /[\d.]+ MB/g]

const asOnPage =
  (cluster: TestCluster): TypeOn =>
  async (host, command) => {
    const { stateDir } = cluster.testbed.node(host)
    const { code, out } = await typeOn(cluster, host, command)
    return { code, output: out.replaceAll(stateDir, '/var/lib/tandem') }
  }

/** After a refusal, an operator accepts the loss of data. */
async function acceptLoss(cluster: TestCluster, page: Page): Promise<string[]> {
  const { testbed, replica } = cluster
  const refusal = await causeRefusal(cluster, 1_000_000)
  const words = ['mysql', 'promote', '--accept-data-loss']
  const without = await runTandem(testbed, replica.node, ...words)
  if (without.code === 0) throw new Error(`promoted without a reason: ${without.out}`)
  const promoted = await page.play('db2# tandem mysql promote')
  swapRoles(cluster)
  await untilStatus(cluster.primary.node, 'the reason in status', seen =>
    /although .*may be missing on \w+ \(accepted by an operator: db1 does not boot\)/.test(problemsOf(seen)),
  )
  await write(cluster, 3)
  return [refusal, without.out.split('\n')[0]!, lastLine(promoted), ...(await rebuild(cluster, page))]
}

/** The old primary has a row that the new one lacks: it must not replicate until it is rebuilt, and the row is saved in a file. */
async function rebuild(cluster: TestCluster, page: Page): Promise<string[]> {
  const { replica } = cluster
  await rejoin(cluster)
  const status = await untilStatus(
    replica.node,
    'the warning about the extra row',
    seen => /has transactions that the primary does not have/.test(problemsOf(seen)),
    60_000,
  )
  const [sentence = '', file = ''] = /They are saved in (\S+)\. /.exec(problemsOf(status)) ?? []
  if (!readFileSync(file, 'utf8').includes('seen by one only')) throw new Error(`the row is not in "${file}"`)
  await page.play('db1# tandem mysql forget')
  const out = await page.play('db1# tandem mysql reseed')
  if (!readFileSync(file, 'utf8').includes('seen by one only')) throw new Error(`the new copy has changed "${file}"`)
  await untilReplicated(cluster.primary, cluster.replica)
  return [sentence, lastLine(out)]
}

function swapRoles(cluster: TestCluster): void {
  const { primary, replica } = cluster
  cluster.primary = replica
  cluster.replica = primary
}

const lastLine = (text: string): string => text.split('\n').at(-1) ?? ''
