/** Two database servers, each with the real `mysqlrole` agent, without the manager. */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Bound, DataReport, GroupPresence } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import { isProblem } from '../../src/agents/base/results.ts'
import { createHost } from '../../src/agents/host.ts'
import { keys, readMysqlSettings } from '../../src/agents/mysql/config/settings.ts'
import { mysqlrole } from '../../src/agents/mysql/mysqlrole.ts'
import { memoryFiles } from '../../src/agents/mysql/pair/memory.ts'
import type { Pair } from '../../src/agents/mysql/pair/pair.ts'
import { type Rebuilt, type ReseedOptions, reseed } from '../../src/agents/mysql/reseed/reseed.ts'
import type { GroupName, NodeId, Outcome } from '../../src/common/types.ts'
import { type KeyValue, operationsWith } from '../../src/config/operations.ts'
import { isMysql, type Product, product, withProduct } from './products.ts'
import { newServer, type Server } from './server.ts'

/** Keys of agents.ini. */
export type Values = Readonly<Record<string, KeyValue>>

export interface AgentNode {
  readonly name: string
  readonly server: Server
  readonly host: Host
  readonly bound: Bound
  readonly pair: Pair
  /** Binds the agent again with other keys, as `tandem reload` does. */
  reload(values: Values): void
  /** Log messages of the agent. */
  readonly notes: string[]
  stand: GroupPresence
  start(): Promise<Outcome>
  stop(): Promise<Outcome>
  tend(): Promise<DataReport>
  reseed(options?: Partial<ReseedOptions>): Promise<Rebuilt>
  /** Does the same as `tandem mysql promote --accept-data-loss --reason`. */
  accept(reason: string): Promise<void>
}

export interface AgentPair {
  readonly dir: string
  readonly alpha: AgentNode
  readonly beta: AgentNode
  other(node: AgentNode): AgentNode
  close(): Promise<void>
}

/** Long time limits, because the machine may be busy. */
const slowMachine = { answer_within: 20_000, semi_sync_timeout: 60_000 }
const resource = 'mysqlrole::main'

/** Starts two empty servers with the option files of `tandem setup`, and the accounts that the agent and the tests need. */
export async function openAgentPair(
  values: Values = {},
  prepare?: (server: Server) => void,
  ofAlpha: Product = product(),
): Promise<AgentPair> {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-mysql-'))
  // The servers run as another user, who must be able to read the folder.
  chmodSync(dir, 0o755)
  const port = 20_000 + (process.pid % 10_000)
  const servers = {
    alpha: withProduct(ofAlpha, () => newServer(dir, 'alpha', 1, '127.0.77.1', port, undefined, 'setup')),
    beta: newServer(dir, 'beta', 2, '127.0.77.2', port, undefined, 'setup'),
  }
  const remove = async (): Promise<void> => {
    await Promise.all(Object.values(servers).map(server => server.kill()))
    rmSync(dir, { recursive: true, force: true })
  }
  try {
    for (const server of Object.values(servers)) prepare?.(server)
    await Promise.all(Object.values(servers).map(server => server.start().then(() => server.force(...accounts()))))
  } catch (error) {
    await remove()
    throw error
  }
  const databases = Object.values(servers).map(({ name, host }) => `${name}=${host}:${port}`)
  const [alpha, beta] = (['alpha', 'beta'] as const).map(name => {
    const own = { databases: databases.join(', '), socket: servers[name].socket, ...slowMachine, ...values }
    return agentNode(join(dir, `${name}-state`), name, servers[name], own)
  }) as [AgentNode & { close(): void }, AgentNode & { close(): void }]
  return {
    dir,
    alpha,
    beta,
    other: node => (node === alpha ? beta : alpha),
    async close() {
      alpha.close()
      beta.close()
      await remove()
    },
  }
}

/** For any host, so that a test can change an account with one statement. `member.ts` has those of the recipe. */
const openAccounts = [
  "CREATE USER tandem@'%' IDENTIFIED BY 'tandem-secret' PASSWORD EXPIRE NEVER",
  "GRANT ALL ON *.* TO tandem@'%' WITH GRANT OPTION",
  "CREATE USER repl@'%' IDENTIFIED BY 'repl-secret' PASSWORD EXPIRE NEVER",
  "GRANT REPLICATION SLAVE ON *.* TO repl@'%'",
  "CREATE USER looker@'%' IDENTIFIED BY 'looker-secret'", // may only log in
]

/** The accounts of Tandem, and one for the application. */
export const accounts = (ofTandem: readonly string[] = openAccounts): string[] => [
  'SET SESSION sql_log_bin = 0',
  ...ofTandem,
  // The packages make only root@localhost.
  ...(isMysql()
    ? []
    : ["DELETE FROM mysql.global_priv WHERE User = 'root' AND Host <> 'localhost'", 'FLUSH PRIVILEGES']),
  "CREATE USER app@'%' IDENTIFIED BY 'app-secret'",
  "GRANT SELECT, INSERT, CREATE, DELETE ON *.* TO app@'%'",
]

function agentNode(
  stateDir: string,
  name: string,
  server: Server,
  own: Readonly<Record<string, KeyValue>>,
): AgentNode & { close(): void } {
  const notes: string[] = []
  const host = createHost({
    runDir: join(stateDir, 'run'),
    stateDir,
    leaseSeconds: 0,
    report: ({ text }) => void notes.push(text),
  })
  const bind = (values: Values) => {
    const secrets = 'credentials' in values ? {} : { password: 'tandem-secret', replication_password: 'repl-secret' }
    const operations = operationsWith(new Map(Object.entries({ ...secrets, ...values })), keys)
    const settings = readMysqlSettings(['main'], resource, name, operations)
    if (isProblem(settings)) throw new Error(settings.problem)
    const bound = mysqlrole.bind(['main'], {
      resource,
      group: resource as GroupName,
      node: name as NodeId,
      configDir: stateDir,
      directives: new Map(),
      operations,
    })
    if (isProblem(bound)) throw new Error(bound.problem)
    return { bound, pair: { resource, node: name, settings, memory: memoryFiles(host, settings.name) } }
  }
  let { bound, pair } = bind(own)
  const node: AgentNode & { close(): void } = {
    name,
    server,
    host,
    get bound() {
      return bound
    },
    get pair() {
      return { ...pair, host }
    },
    reload(values) {
      ;({ bound, pair } = bind({ ...own, ...values }))
    },
    notes,
    stand: 'not-held',
    async start() {
      node.stand = 'leave-alone'
      const outcome = await bound.start(host, { holdUntilMs: undefined })
      node.stand = outcome.ok ? 'held' : 'not-held'
      return outcome
    },
    async stop() {
      node.stand = 'leave-alone'
      const outcome = await bound.stop(host)
      node.stand = 'not-held'
      return outcome
    },
    accept: reason => pair.memory.accept({ reason, at: new Date().toISOString() }),
    reseed: options => reseed(node.pair, { acceptDataLoss: true, dryRun: false, tell: () => undefined, ...options }),
    tend: () => bound.tending!.tend(host, () => node.stand),
    close: () => host.close(),
  }
  return node
}
