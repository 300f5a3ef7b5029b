/** A host with a database server and Tandem, with the files of a recipe in etc-examples. Only addresses, passwords, paths and one time differ. */

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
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
import { recipeBlock } from './optionFile.ts'
import { accounts } from './pair.ts'
import { connectBoard, withBoards } from './powerSwitch.ts'
import { product } from './products.ts'
import { newServer, type Server } from './server.ts'

export const name = 'mysqlrole::main'

export interface Member {
  readonly node: TestNode
  readonly server: Server
}

const adapted = (text: string): string =>
  text
    .replaceAll('10.0.0.254', '10.78.0.254')
    .replaceAll('10.0.0.', '10.77.0.')
    .replace(/(?<=["'])SECRET/g, 'tandem-secret')
    .replaceAll('OTHER SECRET', 'repl-secret')
    .replaceAll('THIRD SECRET', 'looker-secret')

export const recipe = (path: string): string => adapted(readFileSync(join(process.cwd(), 'etc-examples', path), 'utf8'))

const withCertificate = ({ dir }: NodeTestbed, text: string): string =>
  text
    .replaceAll('/etc/mysql/pair.pem', `${dir}/tandem-tls/trusted.pem`)
    .replaceAll('/etc/mysql/tandem-tls', `${dir}/tandem-tls`)

const block = (testbed: NodeTestbed, first: string, folder?: string): string[] =>
  recipeBlock(first, folder).map(line => withCertificate(testbed, adapted(line)))

/** Those of a block of the recipe. */
export const statements = (testbed: NodeTestbed, first: string, folder?: string): string[] =>
  block(testbed, first, folder).join(' ').split(';').filter(Boolean)

/** The accounts that the recipe makes for Tandem. */
export const ownAccounts = ['localhost', '10.77.0.1', '10.77.0.2'].map(host => `tandem@'${host}'`)

/** Takes the steps of the recipe for the certificate and the addresses. Returns its accounts. */
function closeServer(testbed: NodeTestbed, node: TestNode, server: Server): string[] {
  const making = block(testbed, 'mkdir /etc/mysql').filter(line => !line.startsWith('scp'))
  if (!existsSync(`${testbed.dir}/tandem-tls`))
    execFileSync('sh', ['-ec', [...making, `chmod 644 ${testbed.dir}/tandem-tls/*`].join('\n')], { stdio: 'pipe' })
  const lines = block(testbed, 'bind_address').join('\n').replace('10.77.0.1', node.host.address)
  server.configure(text => `${text}${lines}\n`)
  return [
    ...statements(testbed, 'SET SESSION'),
    ...statements(testbed, 'CREATE USER reader'),
    ...statements(testbed, 'CREATE USER looker', 'four-nodes'),
  ]
}

/**
 * Starts the server and creates the accounts. Tandem is not started yet.
 * @param isOpen without TLS, and with accounts for any host: for the rivals in a benchmark.
 */
export async function newMember(
  testbed: NodeTestbed,
  node: TestNode,
  id: number,
  prepare?: (server: Server) => void,
  isOpen = false,
): Promise<Member> {
  for (const dir of [testbed.dir, node.host.dir]) chmodSync(dir, 0o755) // the servers run as another user
  await writeHosts(testbed, node)
  const server = newServer(testbed.dir, `${node.name}-db`, id, node.host.address, 3306, (file, args) =>
    spawnIn(node.host, [file, ...args], 'database.log'),
  )
  if (isOpen) server.configure(text => `${text}bind_address = 0.0.0.0\n`)
  const ofTandem = isOpen ? undefined : closeServer(testbed, node, server)
  prepare?.(server)
  await startServer({ node, server })
  await server.force(...accounts(ofTandem))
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

export async function startServer({ node, server }: Member): Promise<void> {
  await runIn(node.host, ['sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind'])
  await server.start()
}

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
  const logins = withCertificate(testbed, recipe('mysql-pair/tandem.cnf'))
  const isOpen = !existsSync(`${testbed.dir}/tandem-tls`)
  writeFileSync(options, isOpen ? logins.replace(/^ssl-.*\n/gm, '') : logins, { mode: 0o600 })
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
