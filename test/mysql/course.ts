/** A primary and a replica, with clients that write all the time: the start of most tests, and their common steps. */

import { setTimeout as sleep } from 'node:timers/promises'
import { hasReached } from '../../src/agents/mysql/sql/gtids.ts'
import { said } from '../agents/mysql/said.ts'
import { type AgentNode, type AgentPair, openAgentPair, type Values } from './pair.ts'
import { type Product, product } from './products.ts'
import type { Server } from './server.ts'
import { startWriter, type Writer } from './writer.ts'

export interface TestPair {
  readonly agentPair: AgentPair
  primary: AgentNode
  replica: AgentNode
  /** Whether clients can connect to the primary, as they could through a service address. */
  acceptsClients: boolean
  writer: Writer | undefined
}

/** Starts alpha as the primary and beta as its replica. Each commit waits for beta. */
export async function openPair(
  values: Values = {},
  clients = 0,
  prepare?: (server: Server) => void,
  ofAlpha?: Product,
): Promise<TestPair> {
  const agentPair = await openAgentPair(values, prepare, ofAlpha)
  const pair: TestPair = {
    agentPair,
    primary: agentPair.alpha,
    replica: agentPair.beta,
    acceptsClients: true,
    writer: undefined,
  }
  try {
    ensureOk(await agentPair.alpha.start(), 'the first start')
    await agentPair.beta.tend() // starts to replicate before alpha has data, so no copy is needed
    await agentPair.alpha.server.run(
      'CREATE DATABASE app',
      'CREATE TABLE app.t (id INT NOT NULL, text VARCHAR(60), KEY (id)) ENGINE=InnoDB',
      'CREATE TABLE app.large (id INT AUTO_INCREMENT PRIMARY KEY, text LONGTEXT) ENGINE=InnoDB',
    )
    await untilInSync(pair)
    if (clients > 0) pair.writer = startWriter(() => (pair.acceptsClients ? pair.primary.server : undefined), clients)
    return pair
  } catch (error) {
    await agentPair.close()
    throw error
  }
}

export function ensureOk(outcome: { readonly ok: boolean; readonly why?: string }, what: string): void {
  if (!outcome.ok) throw new Error(`${what} failed: ${outcome.why}`)
}

/** Lets both nodes check their databases, as their managers do, until each commit waits for the replica. */
export async function untilInSync({ primary, replica }: TestPair, withinMs = 60_000): Promise<void> {
  const untilMs = Date.now() + withinMs
  for (;;) {
    await replica.tend()
    const { ifDies, lacking, problems } = await primary.tend()
    const seen = await replica.tend()
    if (/^\w+ (has every transaction that was acknowledged$|can be primary)/.test(seen.ifDies ?? '')) return
    if (Date.now() > untilMs)
      throw new Error(`not in sync: ${ifDies ?? lacking}; ${[...said({ problems }), ...said(seen)].join('; ')}`)
    await sleep(150)
  }
}

export function swapRoles(pair: TestPair): void {
  const { primary, replica } = pair
  pair.primary = replica
  pair.replica = primary
}

/** Waits until this many more rows are acknowledged. */
export async function untilWritten({ writer }: TestPair, rows: number, withinMs = 90_000): Promise<void> {
  const goal = writer!.acknowledged().length + rows
  const untilMs = Date.now() + withinMs
  while (writer!.acknowledged().length < goal) {
    if (Date.now() > untilMs)
      throw new Error(`clients cannot write: ${goal - writer!.acknowledged().length} rows missing`)
    await sleep(2)
  }
}

/** Waits until the replica has all transactions of the primary. */
export async function untilEqual({ primary, replica }: TestPair, withinMs = 90_000): Promise<void> {
  const untilMs = Date.now() + withinMs
  for (;;) {
    const goal = await primary.server.value('SELECT @@gtid_binlog_pos')
    if (hasReached(product().flavour, await replica.server.value('SELECT @@gtid_slave_pos'), goal)) return
    if (Date.now() > untilMs) throw new Error(`${replica.name} does not reach the position of ${primary.name}`)
    await sleep(50)
  }
}

/** Waits until `find` returns something true, and returns that. */
export async function until<T>(what: string, find: () => Promise<T>, withinMs = 90_000): Promise<NonNullable<T>> {
  const untilMs = Date.now() + withinMs
  for (;;) {
    const found = await find()
    if (found) return found
    if (Date.now() > untilMs) throw new Error(`waited in vain for ${what}`)
    await sleep(30)
  }
}
