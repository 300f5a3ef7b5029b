/** The recipe four-nodes: an application that waits for the database of another cluster. Both can move without stopping the other. */
import type { GroupStatus, Status } from '../../src/protocol/status.ts'
import {
  configure,
  group,
  type NodeTestbed,
  openNodes,
  patienceMs,
  powerLoss,
  runs,
  serves,
  startDaemon,
  type TestNode,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import {
  name as database,
  type Member,
  newMember,
  problemsOf,
  recipe,
  startTandem,
  untilReplicated,
  writeHosts,
} from './member.ts'

const application = 'mysqlwait::10.77.0.50'
const folder = 'four-nodes/application'

export interface FourNodes {
  /** The text in status while the application waited. */
  readonly waiting: string
  /** Time from the power loss of its node until the application ran on the other node. */
  readonly appMovedMs: number
}

export async function fourNodes(print: (line: string) => void): Promise<FourNodes> {
  const testbed = await openNodes(['db1', 'db2', 'app1', 'app2'])
  try {
    await testbed.gateway()
    return await runTest(testbed, print)
  } finally {
    await testbed.close()
  }
}

async function runTest(testbed: NodeTestbed, print: (line: string) => void): Promise<FourNodes> {
  const [app1, app2] = [testbed.node('app1'), testbed.node('app2')]
  for (const app of [app1, app2]) await startApplication(testbed, app)
  const seen = await untilStatus(app1, 'the waiting application', waits, 30_000)
  const waiting = (group(seen, application).data ?? []).join('; ')
  if (serves(app1, 'app') || serves(app2, 'app')) throw new Error('the application runs without a database')
  print(`app1 waits: ${waiting}`)
  const [db1, db2] = [
    await newMember(testbed, testbed.node('db1'), 1),
    await newMember(testbed, testbed.node('db2'), 2),
  ]
  for (const one of [db1, db2]) startTandem(testbed, one, 'four-nodes/database')
  await untilStatus(app1, 'the application on app1', runs(application, 'app1'), 60_000)
  if (!serves(app1, 'app')) throw new Error('status reports the application as running, but it does not run')
  print('the database accepts writes: the application runs on app1')
  await untilReplicated(db1, db2)
  await failDatabaseNode(testbed, db1, db2, app1)
  print('the database has moved, and the application kept running')
  const appMovedMs = await failApplicationNode(testbed, app1, app2)
  print(`app1 died: the application runs on app2 after ${appMovedMs} ms`)
  return { waiting, appMovedMs }
}

/** Uses the files of the recipe with a script instead of the web server. */
async function startApplication(testbed: NodeTestbed, node: TestNode): Promise<void> {
  await writeHosts(testbed, node)
  const haresources = recipe(`${folder}/haresources`).replace('webui::apache2::http://127.0.0.1/', 'svc::app')
  const [haCf, agentsIni] = [recipe(`${folder}/ha.cf`), recipe(`${folder}/agents.ini`)]
  configure(node, { haCf, haresources, agentsIni })
  startDaemon(testbed, node)
}

/** Matches each problem of the database: silent, not running, read-only. */
const databaseProblem = /10\.77\.0\.50:3306/
const applicationGroup = (status: Status): GroupStatus => group(status, application)
const waits = (status: Status): boolean =>
  applicationGroup(status).state === 'starting' &&
  /^(no database|no connection to the database at)/.test((applicationGroup(status).data ?? []).join())

async function failDatabaseNode(testbed: NodeTestbed, primary: Member, replica: Member, app: TestNode): Promise<void> {
  const before = applicationGroup((await untilStatus(app, 'the running application', runs(application, app.name)))!)
  await powerLoss(testbed, primary.node)
  await untilStatus(
    app,
    'the database problem in status',
    status => databaseProblem.test(problemsOf(status)),
    patienceMs,
  )
  await untilStatus(replica.node, 'the takeover of the database', runs(database, replica.node.name), 60_000)
  const after = await untilStatus(
    app,
    'the end of the database problem',
    status => !databaseProblem.test(problemsOf(status)),
    20_000,
  )
  if (applicationGroup(after).epoch.counter !== before.epoch.counter)
    throw new Error('the application was restarted or moved')
}

async function failApplicationNode(testbed: NodeTestbed, from: TestNode, to: TestNode): Promise<number> {
  const began = performance.now()
  await powerLoss(testbed, from)
  await untilStatus(to, 'the application on the other node', runs(application, to.name), 60_000)
  if (!serves(to, 'app')) throw new Error('status reports the application as running, but it does not run')
  return Math.round(performance.now() - began)
}
