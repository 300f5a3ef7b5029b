/** The recipe mysql-pair on whole nodes, with an application that writes all the time and an administrator who types commands. */
import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { AdviceStep } from '../../src/common/advice.ts'
import type { Finding, Status } from '../../src/protocol/status.ts'
import { spawnIn } from '../hosts/host.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  ended,
  group,
  type NodeTestbed,
  openNodes,
  powerLoss,
  powerOn,
  runs,
  startDaemon,
  status,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { type Release, withRelease } from '../released/releases.ts'
import { until } from './course.ts'
import { type Member, name, newMember, startServer, startTandem, untilReplicated, writeHosts } from './member.ts'

export const serviceAddress = '10.77.0.50'

export interface Typed {
  readonly code: number | null
  readonly out: string
}

export type WholePair = Awaited<ReturnType<typeof openWholePair>>

export async function openWholePair(keys = '', release?: Release, semiSyncMs = 10_000) {
  const nodes = await openNodes(['db1', 'db2'])
  const testbed = release === undefined ? nodes : withRelease(nodes, release)
  const mounts: string[] = []
  const confirmed: { readonly id: number; readonly atMs: number }[] = []
  let client: ReturnType<typeof spawn> | undefined
  async function close(): Promise<void> {
    client?.kill()
    for (const node of testbed.nodes.values()) if (node.host.power !== undefined) await powerLoss(testbed, node)
    for (const folder of mounts) execFileSync('umount', ['--lazy', folder])
    await testbed.close()
  }
  try {
    await testbed.gateway()
    await run(inNetwork(testbed.lan, ['ip', 'link', 'set', 'br0', 'address', '02:00:00:77:00:c8']))
    await run(inNetwork(testbed.lan, ['ip', 'addr', 'add', '10.77.0.200/24', 'dev', 'br0']))
    const members = [
      await memberWithSmallDisk(testbed, 'db1', 1, mounts),
      await memberWithSmallDisk(testbed, 'db2', 2, mounts),
    ]
    for (const one of members)
      startTandem(testbed, one, 'mysql-pair', keys, text =>
        text.replace(/(?<=^semi_sync_timeout = ).*/m, `${semiSyncMs / 1_000}s`),
      )
    const roles = { primary: members[0]!, replica: members[1]! }
    await untilReplicated(roles.primary, roles.replica)
    await roles.primary.server.run(
      'CREATE DATABASE app',
      'CREATE TABLE app.t (id INT PRIMARY KEY, text VARCHAR(60)) ENGINE=InnoDB',
    )
    const script = join(import.meta.dirname, 'client.mjs')
    const [file, ...args] = inNetwork(testbed.lan, [process.execPath, script, serviceAddress, '1'])
    client = spawn(file!, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    createInterface({ input: client.stdout! }).on('line', line => {
      const [id, atMs] = line.split(' ').map(Number)
      confirmed.push({ id: id!, atMs: atMs! })
    })
    const pair = { testbed, members, confirmed, close, ...roles }
    await untilServed(pair)
    return pair
  } catch (error) {
    await close()
    throw error
  }
}

const logsOf = (testbed: NodeTestbed, node: string): string => join(testbed.dir, `${node}-logs`)

/** The logs of the server are on a small disk, which outlasts a power loss. */
async function memberWithSmallDisk(
  testbed: NodeTestbed,
  nodeName: string,
  id: number,
  mounts: string[],
): Promise<Member> {
  const [node, folder] = [testbed.node(nodeName), logsOf(testbed, nodeName)]
  mkdirSync(folder)
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=96m,mode=777', 'tmpfs', folder])
  mounts.push(folder)
  await powerLoss(testbed, node) // a host gets its mounts when it boots
  await powerOn(node)
  await testbed.heal(nodeName)
  return newMember(testbed, node, id, server =>
    server.configure(text => `${text}log_bin=${folder}/mysql-bin\nrelay_log=${folder}/relay-bin\n`),
  )
}

export function fillDisk({ testbed }: WholePair, { node }: Member): void {
  try {
    writeFileSync(join(logsOf(testbed, node.name), 'filler'), Buffer.alloc(100 * 2 ** 20))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
  }
}

export const makeRoom = ({ testbed }: WholePair, { node }: Member): void =>
  rmSync(join(logsOf(testbed, node.name), 'filler'), { force: true })

/** Waits until the application has got this many more rows confirmed. */
export async function untilServed({ confirmed }: Pick<WholePair, 'confirmed'>, rows = 5, ms = 120_000): Promise<void> {
  const sinceMs = Date.now()
  await until('confirmed rows', async () => (confirmed.at(-rows)?.atMs ?? 0) > sinceMs, ms)
}

/** The longest time without a confirmed row. */
export function longestGapMs({ confirmed }: WholePair, sinceMs: number): number {
  const times = [sinceMs, ...confirmed.map(({ atMs }) => atMs).filter(atMs => atMs > sinceMs), Date.now()]
  return times.reduce((longest, atMs, at) => Math.max(longest, atMs - (times[at - 1] ?? atMs)), 0)
}

/** The confirmed rows that the primary lacks. */
export async function lostRows({ confirmed, primary }: WholePair): Promise<number[]> {
  const wanted = confirmed.map(({ id }) => id)
  const rows = await primary.server.root(session => session.query('SELECT id FROM app.t'))
  const there = new Set(rows.map(row => Number(row['id'])))
  return wanted.filter(id => !there.has(id))
}

let count = 0

/** Types a line into a shell on that node. There, `tandem` knows the folders of the test. */
export async function typeOn({ testbed }: Pick<WholePair, 'testbed'>, nodeName: string, line: string): Promise<Typed> {
  const { runDir, configDir, stateDir, host } = testbed.node(nodeName)
  const program = `'${process.execPath}' '${join(testbed.dist, 'tandem.cjs')}' --run-dir '${runDir}' "$@"`
  const folders = `--config-dir '${configDir}' --state-dir '${stateDir}'`
  const tandem = `tandem() { case $1 in mysql|switchover) ${program} ${folders};; *) ${program};; esac; }`
  const log = `shell-${++count}.log`
  const code = await ended(spawnIn(host, ['sh', '-c', `${tandem}\n${line}`], log))
  return { code, out: readFileSync(join(host.dir, log), 'utf8').trim() }
}

export async function typeOk(pair: WholePair, node: string, line: string): Promise<string> {
  const { code, out } = await typeOn(pair, node, line)
  if (code !== 0) throw new Error(`on ${node}, "${line}" ended with ${code}: ${out}`)
  return out
}

/** Types the command of a step. If that prints the command to go on with, types that too. Returns all output. */
export async function follow(
  pair: WholePair,
  from: Member,
  { command, on = from.node.name }: AdviceStep,
): Promise<string> {
  const out = await typeOk(pair, on, command!)
  const [, next] = /^To go on with this copy, type: (.*)$/m.exec(out) ?? []
  return next === undefined ? out : `${out}\n${await typeOk(pair, on, next)}`
}

export const problemIn = (seen: Status, words: RegExp): Finding | undefined =>
  seen.problems.find(({ text }) => words.test(text))

export const untilProblem = async ({ node }: Member, words: RegExp): Promise<Finding> =>
  problemIn(await untilStatus(node, `the problem ${words}`, seen => !!problemIn(seen, words), 90_000), words)!

export const stepOf = ({ commands = [], text }: Finding, words: RegExp): AdviceStep => {
  const step = commands.find(({ command }) => words.test(command ?? ''))
  if (step === undefined) throw new Error(`no command ${words} for: ${text}`)
  return step
}

export async function untilWell(pair: WholePair): Promise<void> {
  await untilReplicated(pair.primary, pair.replica)
  const isWell = (seen: Status): boolean =>
    seen.state === 'ok' && !seen.problems.some(({ code }) => /^(DATA|COMMITS-WAIT|REPLICA-WAITS|EVENTS)$/.test(code))
  for (const { node } of pair.members) await untilStatus(node, 'all well', isWell, 90_000)
  await untilServed(pair)
}

export async function untilSwapped(pair: WholePair): Promise<void> {
  const { primary, replica } = pair
  await untilStatus(replica.node, `the group on ${replica.node.name}`, runs(name, replica.node.name), 120_000)
  Object.assign(pair, { primary: replica, replica: primary })
  await untilServed(pair)
}

export async function crash(pair: WholePair): Promise<void> {
  await powerLoss(pair.testbed, pair.primary.node)
  await untilSwapped(pair)
}

export async function reboot({ testbed, members }: WholePair, member: Member): Promise<void> {
  // A host that boots during the attempt of its peer is switched off again.
  const isFenced = ({ nodes }: Status): boolean => nodes.some(({ death }) => death === 'fenced')
  await untilStatus(members.find(one => one !== member)!.node, 'the confirmed "off"', isFenced, 90_000)
  await bootAgain({ testbed }, member)
}

export async function bootAgain(
  { testbed }: Pick<WholePair, 'testbed'>,
  member: Member,
  withServer = true,
): Promise<void> {
  await powerOn(member.node)
  await writeHosts(testbed, member.node)
  await testbed.heal(member.node.name)
  if (withServer) await startServer(member)
  startDaemon(testbed, member.node)
}

/** A former primary may have a commit of which no client was told. Then this does what `status` advises: a new copy. */
export async function rejoin(pair: WholePair): Promise<void> {
  const { replica } = pair
  const needsCopy = /has transactions that|\((1236|13114): /
  const isDecided = (seen: Status): boolean =>
    !!problemIn(seen, needsCopy) || seen.groups.some(({ ifDies }) => /has every transaction/.test(ifDies))
  await untilStatus(replica.node, 'the return of the replica', isDecided, 150_000)
  const problem = problemIn((await status(replica.node))!, needsCopy)
  if (problem !== undefined)
    await follow(pair, replica, stepOf(await untilProblem(replica, /They are saved|\((1236|13114): /), /reseed/))
  if (group((await status(replica.node))!, name).failedOn.length > 0)
    await typeOk(pair, replica.node.name, `tandem clear ${name}`)
  await untilWell(pair)
}
