/** A host with a database server and Tandem, with the files of a recipe in etc-examples. Only addresses, passwords, paths and one time differ. */
import assert from 'node:assert/strict'
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { GroupStatus, Status } from '../../src/protocol/status.ts'
import { processesOf, runIn, spawnIn } from '../hosts/host.ts'
import {
  configure,
  group,
  type NodeTestbed,
  patienceMs,
  runs,
  startDaemon,
  type TestNode,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { accounts } from './pair.ts'
import { connectBoard, withBoards } from './powerSwitch.ts'
import { product } from './products.ts'
import { newServer, type Server } from './server.ts'

export const name = 'mysqlrole::main'

export interface Member {
  readonly node: TestNode
  readonly server: Server
}

export const recipe = (path: string): string =>
  readFileSync(join(process.cwd(), 'etc-examples', path), 'utf8')
    .replaceAll('10.0.0.254', '10.78.0.254')
    .replaceAll('10.0.0.', '10.77.0.')
    .replace('"SECRET"', '"tandem-secret"')
    .replace('"OTHER SECRET"', '"repl-secret"')
    .replace('"THIRD SECRET"', '"looker-secret"')

/** Starts the server and creates the accounts. Tandem is not started yet. */
export async function newMember(
  testbed: NodeTestbed,
  node: TestNode,
  id: number,
  prepare?: (server: Server) => void,
): Promise<Member> {
  for (const dir of [testbed.dir, node.host.dir]) chmodSync(dir, 0o755) // the servers run as another user
  await writeHosts(testbed, node)
  const server = newServer(testbed.dir, `${node.name}-db`, id, node.host.address, 3306, (file, args) =>
    spawnIn(node.host, [file, ...args], 'database.log'),
  )
  prepare?.(server)
  await startServer({ node, server })
  await server.force(...accounts())
  return { node, server }
}

/** Writes the names of all nodes to the hosts file, connects the management board, and installs the client programs. Necessary after each boot. */
export async function writeHosts(testbed: NodeTestbed, node: TestNode): Promise<void> {
  const { host } = node
  connectBoard(testbed, node)
  const path = join(testbed.dir, 'hosts')
  const lines = [...testbed.nodes.values()].map(({ name: one, host: { address } }) => `${address} ${one}\n`)
  writeFileSync(path, `127.0.0.1 localhost\n${lines.join('')}`)
  await runIn(host, ['mount', '--bind', path, '/etc/hosts'])
  const { home } = product()
  if (home === undefined) return
  const programs = join(testbed.dir, 'programs')
  mkdirSync(programs, { recursive: true })
  for (const name of readdirSync(join(home, 'bin')).filter(one => /^(mysql|mariadb)/.test(one)))
    writeFileSync(join(programs, name), `#!/bin/sh\nexec '${join(home, 'bin', name)}' "$@"\n`, { mode: 0o755 })
  await runIn(host, ['mount', '--bind', programs, '/usr/local/sbin'])
}

/** Starts the server on all addresses, because clients use the service address. */
export const startServer = ({ server }: Member): Promise<void> => server.start(['--bind-address=0.0.0.0'])

/**
 * Writes the files of the recipe and starts Tandem.
 * @param folder the recipe, relative to etc-examples
 * @param edit changes the text of ha.cf and of agents.ini
 */
export function startTandem(
  testbed: NodeTestbed,
  { node, server }: Member,
  folder: string,
  keys = '',
  edit = (text: string) => text,
): void {
  const [haCf, haresources] = ['ha.cf', 'haresources'].map(file => recipe(`${folder}/${file}`)) as [string, string]
  const options = join(node.configDir, 'tandem.cnf')
  const agentsIni = recipe(`${folder}/agents.ini`)
    .replace(`[${name}]\n`, `[${name}]\nsocket = ${join(server.dir, 's.sock')}\n${keys}\n`)
    .replace('/etc/mysql/tandem.cnf', options)
    .replace('semi_sync_timeout = 30s', 'semi_sync_timeout = 10s') // several tests wait for its end
  if (agentsIni.includes(options)) writeFileSync(options, recipe(`${folder}/tandem.cnf`), { mode: 0o600 })
  configure(node, { haCf: withBoards(testbed, edit(haCf)), haresources, agentsIni: edit(agentsIni) })
  startDaemon(testbed, node)
}

const everyCommit = /has every transaction/

/** Waits until each commit waits for the replica. Returns the status of the group on the primary. */
export async function untilReplicated(primary: Member, replica: Member): Promise<GroupStatus> {
  const isReplicated = (status: Status): boolean =>
    runs(name, primary.node.name)(status) && everyCommit.test(group(status, name).ifDies)
  const seen = await untilStatus(primary.node, 'replication without gaps', isReplicated, 60_000)
  await untilStatus(replica.node, 'the same status on the replica', isReplicated, patienceMs)
  return group(seen, name)
}

export const problemsOf = (status: Status): string => status.problems.map(({ text }) => text).join('\n')

/** `Server.signal` would reach only the program that has entered the host. */
export function pidOfServer({ node }: Member): number {
  const found = processesOf(node.host).filter(({ command }) => /^\S*(mariadbd|mysqld) /.test(command))
  assert.equal(found.length, 1)
  return found[0]!.pid
}
