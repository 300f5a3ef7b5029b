/** Whole Tandem nodes for tests: manager, heartbeat process, configuration files and state folder. Each host consists of namespaces. */

import type { ChildProcess } from 'node:child_process'
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ask } from '../../src/cli/frame/client.ts'
import type { GroupStatus, NodeStatus, Status } from '../../src/protocol/status.ts'
import { readText } from '../../src/system/optionalFiles.ts'
import { isWell } from '../../src/views/groupStates.ts'
import { type Shown as Said, type as typeWords } from '../cli/fake.ts'
import { keyOfWitness } from '../files/witnessKey.ts'
import { daemonsAmong, daemonsOf, startTandemd } from '../hosts/daemons.ts'
import { boot, closeHost, type Host, newHost, powerOff, processesOf, runIn, waitUntilDark } from '../hosts/host.ts'
import { asUnit, copyPrograms, launcher } from '../hosts/installed.ts'
import { inNetwork, newPlace, type Place } from '../hosts/place.ts'
import { isAlive } from '../hosts/processes.ts'
import { patienceMs, peek, run, signal, sleep, until, wake, whileAnswering } from '../hosts/shell.ts'

export interface NodeTestbed {
  readonly dir: string
  /** The folder with tandemd.cjs and the other programs, as `npm run build` has made them. `bin/` is beside it. */
  readonly dist: string
  /** The network namespace with the switches. Each cable of a node ends there at the interface `port`. */
  readonly lan: Place
  readonly nodes: ReadonlyMap<string, TestNode>
  node(name: string): TestNode
  /** Disconnects one interface, or all, from its switch. The carrier stays. */
  cut(name: string, device?: string): Promise<void>
  heal(name: string, device?: string): Promise<void>
  /** Gives the switch of eth1 an address that answers pings, and returns it. Use it as a ping node. */
  gateway(): Promise<string>
  close(): Promise<void>
}

export interface TestNode {
  readonly name: string
  readonly host: Host
  readonly configDir: string
  readonly stateDir: string
  readonly runDir: string
  daemon: ChildProcess | undefined
}

export const key = (digit: string): string => `auth 1\n1 sha256 ${digit.repeat(64)}\n`
/** How long the heartbeats and the addresses of a node go on without its manager. */
export const graceMs = 14_000
/** Short time limits. Addresses have the exact lease, or none without nftables. */
export const quick = 'keepalive 100ms\nwarntime 700ms\ndeadtime 1500ms\ninitdead 8s\n'
/** The same ha.cf with initdead 2s, for tests in which a node starts alone. */
export const impatient = (haCf: string): string => haCf.replace(/initdead .*/, 'initdead 2s')
/** Two nodes with one link, without automatic failback. */
export const quickPair = `${quick}bcast eth0\nauto_failback off\nnode alpha beta\n`
/** The line for a test with storage that has no protection, if it expects a take-over or "all well". */
export const takesStorage = 'unfenced_takeover yes\n'
export const leased = 'keepalive 200ms\nwarntime 1s\ndeadtime 4s\ninitdead 8s\n'
const devices = ['eth0', 'eth1']

/** Hosts with eth0 (10.77.0.N/24, fd77::N/64) and eth1 (10.78.0.N/24, fd78::N/64). Each of the two networks has its own switch. */
export async function openNodes(names: readonly string[] = ['alpha', 'beta']): Promise<NodeTestbed> {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-node-'))
  const closers: (() => Promise<unknown>)[] = [async () => rmSync(dir, { recursive: true, force: true })]
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) await closer().catch(error => console.error(String(error)))
  }
  try {
    const dist = copyPrograms(join(dir, 'tandem'))
    const lan = await newPlace()
    closers.push(lan.close)
    const nodes = new Map<string, TestNode>()
    for (const [i, name] of names.entries()) {
      const host = await newHost(name, i + 1, dir)
      closers.push(() => closeHost(host))
      nodes.set(name, newNode(host))
    }
    await connectHosts(lan, [...nodes.values()])
    for (const node of nodes.values()) await powerOn(node)
    const switchPort = (change: 'nomaster' | 'master') => async (name: string, device?: string) => {
      for (const one of device === undefined ? devices : [device]) {
        // Outside its bridge, a port would answer ARP for the addresses of the switch.
        const more = change === 'master' ? [`br${devices.indexOf(one)}`] : ['arp', 'off']
        await run(inNetwork(lan, ['ip', 'link', 'set', port(name, one), change, ...more]))
      }
    }
    const node = (name: string): TestNode => nodes.get(name)!
    const gateway = async (): Promise<string> => {
      // Set a fixed hardware address: without one, a bridge changes it when a port is added or removed.
      await run(inNetwork(lan, ['ip', 'link', 'set', 'br1', 'address', '02:00:00:78:00:fe']))
      await run(inNetwork(lan, ['ip', 'addr', 'replace', '10.78.0.254/24', 'dev', 'br1']))
      return '10.78.0.254'
    }
    return { dir, dist, lan, nodes, node, gateway, cut: switchPort('nomaster'), heal: switchPort('master'), close }
  } catch (error) {
    await close()
    throw error
  }
}

function newNode(host: Host): TestNode {
  const [configDir, stateDir, runDir] = ['ha.d', 'state', 'run'].map(name => join(host.dir, name)) as [
    string,
    string,
    string,
  ]
  for (const dir of [join(configDir, 'resource.d'), stateDir, runDir, join(host.dir, 'svc')])
    mkdirSync(dir, { recursive: true })
  return { name: host.name, host, configDir, stateDir, runDir, daemon: undefined }
}

/** The interface at the switch that belongs to this interface of the node. */
export const port = (name: string, device: string): string => `${name}-${device}`

const macOf = (host: Host, device: string): string => (device === 'eth0' ? `address ${host.mac}` : '')

async function connectHosts(lan: Place, nodes: readonly TestNode[]): Promise<void> {
  const commands = devices.flatMap((device, i) => [
    `link add br${i} type bridge stp_state 0 forward_delay 0 mcast_snooping 0`,
    `link set br${i} up`,
    ...nodes.flatMap(({ name, host }) => [
      `link add ${port(name, device)} type veth peer name ${device} ${macOf(host, device)} netns ${host.place.pid}`,
      `link set ${port(name, device)} master br${i} up`,
    ]),
  ])
  await run(inNetwork(lan, ['ip', '-batch', '-']), `${commands.join('\n')}\n`)
  for (const { host } of nodes) {
    const noDad = 'echo 0 >/proc/sys/net/ipv6/conf/all/accept_dad; echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad'
    await run(inNetwork(host.place, ['sh', '-c', `${noDad}; ip link set eth0 up; ip link set eth1 up`]))
  }
}

/** The network namespace outlives a power loss, and with it the tables of the exact lease. A host may lack them, or nft. */
const removeGate = ({ host }: TestNode): Promise<string> =>
  run(inNetwork(host.place, ['sh', '-c', 'for family in inet arp; do nft delete table $family tandem; done; true']))

/** Boots the host, with an empty run folder and without service addresses. */
export async function powerOn(node: TestNode): Promise<void> {
  const { host } = node
  const number = host.address.split('.')[3]
  await boot(host)
  await removeGate(node)
  rmSync(node.runDir, { recursive: true, force: true })
  mkdirSync(node.runDir)
  for (const service of ['web', 'db', 'extra']) rmSync(join(host.dir, 'svc', `${service}.up`), { force: true })
  const commands = [
    'addr flush dev eth1',
    `addr add 10.78.0.${number}/24 brd + dev eth1`,
    ...devices.map((device, i) => `addr replace fd7${7 + i}::${number}/64 dev ${device} nodad`),
  ]
  await run(inNetwork(host.place, ['ip', '-force', '-batch', '-']), `${commands.join('\n')}\n`)
}

/** Kills all processes of the host at once and disconnects its cables. */
export async function powerLoss(testbed: NodeTestbed, node: TestNode): Promise<void> {
  const init = node.host.power?.init ?? 0
  await testbed.cut(node.name)
  powerOff(node.host)
  await waitUntilDark(node.host, init)
  node.daemon = undefined
}

/** Boots every host that is off and connects all cables. */
export async function switchOn(testbed: NodeTestbed): Promise<void> {
  for (const node of testbed.nodes.values()) {
    if (node.host.power === undefined) await powerOn(node)
    await testbed.heal(node.name)
  }
}

export interface Files {
  readonly haCf?: string
  readonly haresources?: string
  readonly authkeys?: string
  readonly agentsIni?: string
}

/** Writes the given files and the resource script `svc`. An agents.ini that is not given is removed. */
export function configure(node: TestNode, { haCf, haresources, authkeys, agentsIni }: Files): void {
  const write = (file: string, text: string, mode: number): void => {
    writeFileSync(join(node.configDir, file), text)
    chmodSync(join(node.configDir, file), mode)
  }
  if (haCf !== undefined) write('ha.cf', haCf, 0o644)
  if (haresources !== undefined) write('haresources', haresources, 0o644)
  const present = haCf ?? readText(join(node.configDir, 'ha.cf'))
  const isWitness = new RegExp(`^witness ${node.name}\\b`, 'm').test(present)
  write('authkeys', authkeys ?? (isWitness ? keyOfWitness(key('5'), node.name) : key('5')), 0o600)
  if (agentsIni === undefined) rmSync(join(node.configDir, 'agents.ini'), { force: true })
  else write('agents.ini', agentsIni, 0o600)
  // A script that is being started cannot be written.
  if (readText(join(node.configDir, 'resource.d/svc')) !== svcScript) write('resource.d/svc', svcScript, 0o755)
  else chmodSync(join(node.configDir, 'resource.d/svc'), 0o755)
}

/** `svc::web` runs while the file svc/web.up exists. Files such as svc/web.start-fails simulate faults, see `misbehave`. */
const svcScript = `#!/bin/sh
cd "$HA_DIR/../svc" 2>/dev/null || cd /etc/svc-knobs || exit 1
[ "$2" = status ] || echo "$2 $1" >>calls
[ -e "$1.$2-hangs" ] && sleep 600
[ -e "$1.$2-slow" ] && sleep 3
while [ -e "$1.$2-waits" ]; do sleep 0.1; done
[ -e "$1.$2-fails" ] && { echo "no luck with $1" >&2; exit 1; }
case $2 in
start) [ -e "$1.lies" ] || : >"$1.up" ;;
stop) [ -e "$1.stays" ] || rm -f "$1.up" ;;
status) if [ -e "$1.up" ]; then echo running; else echo stopped; fi ;;
esac
`

export const misbehave = (node: TestNode, how: string): void => writeFileSync(join(node.host.dir, 'svc', how), '')
export const behave = (node: TestNode, how: string): void => rmSync(join(node.host.dir, 'svc', how), { force: true })
/** The start and stop calls of all `svc` resources in order, for example `start web`. */
export const calls = (node: TestNode): string[] =>
  (peek(join(node.host.dir, 'svc', 'calls')) ?? '').split('\n').filter(line => line !== '')
export const forgetCalls = (node: TestNode): void => rmSync(join(node.host.dir, 'svc', 'calls'), { force: true })
export const serves = (node: TestNode, name: string): boolean => existsSync(join(node.host.dir, 'svc', `${name}.up`))

export interface StartOptions {
  /** A folder that comes first in the PATH of the daemon. */
  readonly path?: string
  /** A program that reads the output of the daemon; its own output goes to the log file. */
  readonly reader?: string
}

/** Starts bin/tandemd, which starts the heartbeat process. */
export function startDaemon(testbed: NodeTestbed, node: TestNode, { path, reader }: StartOptions = {}): ChildProcess {
  const before = path === undefined ? [] : ['env', `PATH=${path}:${process.env['PATH']}`]
  const shell = reader === undefined ? [] : ['sh', '-c', `"$@" 2>&1 | ${reader}`, 'sh']
  node.daemon = startTandemd(node, [...asUnit, ...shell, ...before, launcher(testbed, 'tandemd')])
  return node.daemon
}

/** Configures and starts the given nodes. Returns when the status of each one meets the condition. */
export async function startNodes(
  testbed: NodeTestbed,
  nodes: Iterable<TestNode>,
  files: Files,
  condition: (status: Status) => boolean = well,
): Promise<void> {
  const all = [...nodes]
  for (const node of all) configure(node, files)
  for (const node of all) startDaemon(testbed, node)
  for (const node of all) await untilStatus(node, 'the start', condition, 30_000)
}

export const ended = (child: ChildProcess): Promise<number | null> =>
  child.exitCode !== null || child.signalCode !== null
    ? Promise.resolve(child.exitCode)
    : new Promise(resolve => child.once('exit', code => resolve(code)))

/** As `systemctl restart tandemd`: the resources and the heartbeat process run on. */
export async function restartManager(testbed: NodeTestbed, node: TestNode): Promise<void> {
  signal(pidOf(node, 'tandemd')!, 'SIGUSR2')
  await ended(node.daemon!)
  startDaemon(testbed, node)
}

/** As `systemctl stop tandemd`. Returns when the other node knows. */
export async function shutDown(node: TestNode, other: TestNode): Promise<void> {
  signal(pidOf(node, 'tandemd')!, 'SIGTERM')
  await ended(node.daemon!)
  await untilStatus(other, `the end of ${node.name}`, now => peer(now, node.name).state === 'dead')
}

/** Stops these processes. The result lets them go on. */
export function freeze(pids: readonly number[]): () => void {
  for (const pid of pids) signal(pid, 'SIGSTOP')
  return () => pids.forEach(wake)
}

export const freezeManager = (node: TestNode): (() => void) => freeze([pidOf(node, 'tandemd')!])

/** As `systemctl restart tandem-beat`. */
export async function restartBeat(node: TestNode): Promise<void> {
  let old: number | undefined
  await until('a heartbeat process', 30_000, () => {
    old = pidOf(node, 'beat')
    return old !== undefined
  })
  signal(old!, 'SIGTERM')
  await until('the next heartbeat process', 30_000, () => (pidOf(node, 'beat') ?? old) !== old)
}

export const log = (node: TestNode): string => readFileSync(join(node.host.dir, 'tandemd.log'), 'utf8')
/** Returns a function that reads what was logged after this call. */
export function logFromNow(node: TestNode): () => string {
  const from = existsSync(join(node.host.dir, 'tandemd.log')) ? log(node).length : 0
  return () => log(node).slice(from)
}

/**
 * Kills the manager and the heartbeat process. Resources stay as they are. `tandem-lease` removes the addresses when their lease is
 * over; if it is killed too, that is left to the kernel.
 */
export async function killAll(node: TestNode, { withRenewer = false } = {}): Promise<void> {
  function found(): number[] {
    const all = processesOf(node.host)
    // A new helper is still `chrt` or `perl` for a moment.
    const starting = (file: string) =>
      all.flatMap(({ pid, command }) => (`${command} `.includes(`${file} `) ? pid : []))
    return [
      ...daemonsAmong(all, 'tandemd'), // first, because it replaces the others when they end
      ...daemonsAmong(all, 'tandem-beat'),
      ...starting('/tandem-beat.cjs'),
      ...(withRenewer ? [...daemonsAmong(all, 'tandem-lease'), ...starting('/bin/lease')] : []),
    ]
  }
  // tandemd may start one of the others just before its end.
  for (let pids = found(); pids.length > 0; pids = found().filter(isAlive)) {
    for (const pid of pids) signal(pid, 'SIGKILL')
    for (const pid of pids) await until(`end of ${pid} on ${node.name}`, patienceMs, () => !isAlive(pid))
  }
}

/** The processes of `tandem-lease`, as seen from outside the host. */
export const renewerOf = (node: TestNode): number[] => daemonsOf(node.host, 'tandem-lease')

/** The process id as seen from outside the host; undefined if the process does not run. */
export const pidOf = (node: TestNode, name: 'tandemd' | 'beat'): number | undefined =>
  daemonsOf(node.host, name === 'beat' ? 'tandem-beat' : name)[0]

/** undefined if the manager does not answer. */
export async function status(node: TestNode): Promise<Status | undefined> {
  const reply = await ask(node.runDir, { verb: 'status' }, { timeoutMs: 3_000 })
  return reply.ok ? reply.answer.status : undefined
}

/** Each question makes the daemon compute a whole status. */
const statusEveryMs = 100

/**
 * Waits until the status meets the condition. At the time limit, the error shows the last status and the end of the log.
 * @param limitMs by default `patienceMs` after the first answer, because a busy machine needs seconds to start tandemd.
 */
export async function untilStatus(
  node: TestNode,
  what: string,
  condition: (status: Status) => boolean,
  limitMs?: number,
): Promise<Status> {
  let last: Status | undefined
  const isMet = async (): Promise<boolean> => {
    last = await status(node)
    return last !== undefined && condition(last)
  }
  const wait = async (): Promise<void> => {
    let wasMet = false
    if (limitMs === undefined)
      await until(
        what,
        30_000,
        async () => {
          wasMet = await isMet()
          return last !== undefined
        },
        statusEveryMs,
      )
    if (!wasMet) await until(what, limitMs ?? patienceMs, isMet, statusEveryMs)
  }
  await wait().catch((error: Error) => {
    throw new Error(
      `${error.message}; status of ${node.name}: ${JSON.stringify(last?.problems)} ${JSON.stringify(last?.nodes)} ${JSON.stringify(last?.groups)}; end of its log:\n${log(node).split('\n').slice(-30).join('\n')}`,
    )
  })
  return last!
}

/**
 * The way to show that something does not happen: returns when each of these daemons has worked beyond the deadline. A host that
 * stands still does not get there, as it would with a sleep. Assert afterwards, or in `meanwhile`, which gets each status.
 *
 *     await outlast(beta, silentFor('alpha', 2 * deadtimeMs))
 *     await outlast([alpha, beta], leaseMs, now => expect(group(now, 'web').on).toEqual(['alpha']))
 *
 * @param deadline a condition on the status, or milliseconds from now, in which the daemon answers, by its own clock
 */
export async function outlast(
  nodes: TestNode | readonly TestNode[],
  deadline: number | ((status: Status) => boolean),
  meanwhile: (status: Status) => unknown = () => {},
): Promise<void> {
  const follow = async (node: TestNode): Promise<void> => {
    const look = async (): Promise<Status | undefined> => {
      const now = await status(node)
      if (now !== undefined) await meanwhile(now)
      return now
    }
    if (typeof deadline !== 'number') {
      const isPast = (): Promise<boolean> => look().then(now => now !== undefined && deadline(now))
      await until(`a deadline on ${node.name}`, 3 * patienceMs, isPast, statusEveryMs)
    }
    await whileAnswering(node.name, typeof deadline === 'number' ? deadline : 0, () =>
      look().then(now => now && Date.parse(now.time)),
    )
  }
  await Promise.all([nodes].flat().map(follow))
}

/** A condition on the status: the last heartbeat of that node is at least so old. */
export const silentFor = (name: string, ms: number) => (status: Status) =>
  (peer(status, name).silentS ?? 0) * 1000 >= ms

export const group = (status: Status, name: string): GroupStatus => status.groups.find(one => one.name === name)!
export const peer = (status: Status, name: string): NodeStatus => status.nodes.find(one => one.name === name)!
/** A condition on the status: the group runs on the node `on` and on no other node. */
export const runs = (name: string, on: string) => (status: Status) => {
  const { state, on: holders, resources } = group(status, name)
  const isComplete = status.node !== on || resources.every(resource => resource.state === 'running')
  return ['running', 'alone'].includes(state) && holders.length === 1 && holders[0] === on && isComplete
}
export const well = (status: Status): boolean => status.state === 'ok'
/** For a witness that has the key of the nodes on purpose. */
export const wellButOpen = (status: Status): boolean =>
  well(status) ||
  (status.groups.every(isWell) &&
    status.nodes.every(({ state }) => state === 'up') &&
    status.problems.flatMap(({ level, code }) => (level === 'error' ? code : [])).join() === 'OPEN')

/** Runs a `tandem` command in this process, for the daemon of that node. */
export const type = (node: TestNode, ...words: string[]): Promise<Said> =>
  typeWords(['tandem', '--run-dir', node.runDir, ...words], { columns: 100 })

/** Whether the address is configured on the host. */
export async function hasAddress(node: TestNode, address: string): Promise<boolean> {
  return (await run(inNetwork(node.host.place, ['ip', '-o', 'addr', 'show']))).includes(` ${address}/`)
}

export const ip = (node: TestNode, words: string): Promise<string> =>
  run(inNetwork(node.host.place, ['ip', ...words.split(' ')]))

/** Kills all daemons, and removes their state, their `svc` resources and the addresses 10.77.0.1NN. */
export async function clean(testbed: NodeTestbed): Promise<void> {
  for (const node of testbed.nodes.values()) {
    await killAll(node, { withRenewer: true })
    node.daemon = undefined
    for (const dir of [node.stateDir, node.runDir, join(node.host.dir, 'svc')]) {
      rmSync(dir, { recursive: true, force: true })
      mkdirSync(dir)
    }
    await run(
      inNetwork(node.host.place, [
        'sh',
        '-c',
        // Not `del`, which fails if the lease has just ended.
        'ip -o addr | grep -o "10.77.0.1[0-9][0-9]" | while read a; do ip addr flush dev eth0 to $a; done',
      ]),
    )
    await removeGate(node)
    appendFileSync(join(node.host.dir, 'tandemd.log'), '\n')
  }
}

export type { Said }
export { launcher, patienceMs, runIn, sleep, until }
