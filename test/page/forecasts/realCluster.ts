/** Real daemons in network namespaces for one round: starts them, lets the failure happen, and measures what a client sees. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { ask } from '../../../src/cli/frame/client.ts'
import type { Order } from '../../../src/core/events.ts'
import type { Action } from '../../../src/forecast/types.ts'
import { type Host, processesOf, runIn } from '../../hosts/host.ts'
import { endInput, inNetwork, startReady } from '../../hosts/place.ts'
import { rootOf } from '../../hosts/processes.ts'
import { history, tandem, writeFiles } from '../../hosts/product.ts'
import { serviceAddress } from '../../hosts/setup.ts'
import { nowMs, signal, sleep, until, wake } from '../../hosts/shell.ts'
import {
  clientAddress,
  crash,
  cut,
  cutHeartbeatLink,
  hostNamed,
  openTestbed,
  type Testbed,
} from '../../hosts/testbed.ts'
import type { Round } from './rounds.ts'

/** What happens after a failure: the nodes on which the group runs in the end, the reason for its last move, and the outage. */
export interface Outcome {
  readonly nodes: readonly string[]
  /** The code of the rule and its sentence. Missing if the group has not moved. */
  readonly reason?: string
  readonly outageMs: number
}

export interface RealCluster {
  /** The run folder of the node that has measured the start and the stop of the service. */
  readonly runDir: string
  /** Lets the failure of the round happen, and waits until the cluster has settled. */
  fail(): Promise<Outcome>
  close(): Promise<void>
}

const keepaliveMs = 200
/** The power switches need this long to answer, and to switch a node off. */
const fenceMs = { ask: 500, off: 2_000 }
/** A shorter time without an answer is no outage: the machine is shared with the other rounds. */
const noOutageMs = 500

const runDirOf = (host: Host): string => `${rootOf(host.power!.init)}/run/tandem`

export async function startCluster(round: Round): Promise<RealCluster> {
  const testbed = await openTestbed({
    names: round.nodes,
    observerScript: resolve('test/hosts/observer.pl'),
    heartbeatLink: true,
  })
  const product = tandem(resolve('.'))
  const answers: { readonly atMs: number; readonly host: string }[] = []
  const probe = await startReady(
    inNetwork(testbed.client, ['perl', resolve('test/page/forecasts/probe.pl'), serviceAddress]),
  )
  probe.lines.on('line', line => answers.push({ atMs: Number(line.split(' ')[0]), host: line.split(' ')[1]! }))
  const [home, active] = [hostNamed(testbed, round.home), hostNamed(testbed, round.active)]
  const frozen = new Map<Host, readonly number[]>()
  const thaw = (host: Host): void => {
    for (const pid of frozen.get(host) ?? []) wake(pid)
    frozen.delete(host)
  }

  async function close(): Promise<void> {
    for (const host of testbed.hosts) {
      product.release(host)
      thaw(host)
    }
    await endInput(probe.process)
    await testbed.close()
  }

  async function powerLoss(host: Host): Promise<number> {
    const [atMs] = await Promise.all([crash(testbed, host), sleep(0).then(() => thaw(host))])
    writeFileSync(`${testbed.dir}/${host.name}.off`, '')
    await cutHeartbeatLink(testbed, host)
    return atMs
  }

  /** Returns the time of the failure. */
  async function inject(action: Action): Promise<number> {
    const host = 'node' in action ? hostNamed(testbed, action.node) : active
    const unplug = (...ports: string[]) =>
      testbed.switchCommands.stdin!.write(ports.map(port => `link set ${port} down\n`).join(''))
    const pids = processesOf(host).map(({ pid }) => pid)
    const service = processesOf(host).find(({ command }) => command.includes('sockaddr_in(7008'))
    if (action.verb === 'break') writeFileSync(`${rootOf(host.power!.init)}/run/broken`, '')
    const atMs = nowMs()
    if (action.verb === 'off') return powerLoss(host)
    if (action.verb === 'isolate') unplug(host.port, `q-${host.name}`)
    else if (action.verb === 'cut') unplug(host.port)
    else if (action.verb === 'cut-heartbeats') await cutHeartbeatLink(testbed, host)
    else if (action.verb === 'freeze') {
      frozen.set(host, pids)
      for (const pid of pids) signal(pid, 'SIGSTOP')
      await cut(testbed, host) // the kernel of a frozen host answers nothing either
      await cutHeartbeatLink(testbed, host)
    } else signal(service!.pid, 'SIGKILL')
    return atMs
  }

  const isSteady = (forMs: number, by?: string): boolean => {
    const fromMs = nowMs() - forMs
    const recent = answers.filter(({ atMs, host }) => atMs > fromMs && (by === undefined || host === by))
    return outageOf([fromMs, ...recent.map(({ atMs }) => atMs), nowMs()]) === 0
  }

  async function fail(): Promise<Outcome> {
    await sleep(round.delayMs)
    const failedAtMs = await inject(round.action)
    // The forecast has no say in how long to wait. Each decision about a silent node is made within a deadtime.
    const leastMs = round.deadtimeMs + round.startMs + 2_000
    await until(
      'a service that answers again',
      90_000,
      async () => {
        for (const host of testbed.hosts.filter(
          ({ name, power }) => power && existsSync(`${testbed.dir}/${name}.order`),
        )) {
          await sleep(fenceMs.off)
          await powerLoss(host)
        }
        return nowMs() > failedAtMs + leastMs && isSteady(1_500)
      },
      100,
    )
    const lastBefore = answers.findLastIndex(({ atMs }) => atMs <= failedAtMs)
    const outageMs = outageOf(answers.slice(lastBefore).map(({ atMs }) => atMs))
    const awake = testbed.hosts.filter(host => host.power && !frozen.has(host))
    const records = (await Promise.all(awake.map(host => history(host, ['assigned'])))).flat()
    const [last] = records
      .filter(({ atMs, move }) => atMs > failedAtMs && move?.decidedHere)
      .sort((a, b) => b.atMs - a.atMs)
    const nodes = awake.filter(
      host => runsService(host) && testbed.observer.holders(serviceAddress).includes(host.name),
    )
    return {
      nodes: nodes.map(({ name }) => name),
      ...(last && { reason: `${last.move!.rule}: ${last.move!.because}` }),
      outageMs,
    }
  }

  try {
    await Promise.all(testbed.hosts.map(host => configure(testbed, host, round)))
    for (const host of testbed.hosts) product.start(host)
    await until('the first start', 60_000, () => answers.length > 0)
    const order = { verb: 'move', group: 'web', to: round.active } as Order
    await until(
      'the move',
      60_000,
      async () => {
        const moved = await ask(
          runDirOf(home),
          { verb: 'order', order, wait: true, timeoutMs: 30_000 },
          { timeoutMs: 35_000 },
        )
        return moved.ok && moved.answer.code === 0
      },
      500,
    )
    await until(
      'a steady cluster',
      60_000,
      async () => {
        const status = await product.status(home)
        return status?.headline === 'all well' && isSteady(noOutageMs + 200, active.name)
      },
      100,
    )
    return { runDir: runDirOf(home), fail, close }
  } catch (error) {
    const log = readFileSync(`${home.dir}/tandemd.log`, 'utf8').split('\n').slice(-20).join('\n')
    await close()
    throw new Error(`${(error as Error).message}; the log of ${home.name} ends with:\n${log}`)
  }
}

const runsService = (host: Host): boolean =>
  processesOf(host).some(({ command }) => command.includes('sockaddr_in(7008'))

/** The sum of all gaps between these times that count as an outage. */
const outageOf = (times: readonly number[]): number =>
  Math.round(
    times.map((ms, at) => ms - (times[at - 1] ?? ms)).reduce((sum, gap) => sum + (gap < noOutageMs ? 0 : gap), 0),
  )

async function configure(
  testbed: Testbed,
  host: Host,
  { shape, nodes, links, deadtimeMs, home, resource }: Round,
): Promise<void> {
  const fenceProgram = `${testbed.dir}/fence_lab`
  const fenceScript = [
    '#!/bin/sh',
    'while read -r line; do export "$line"; done',
    `cd ${testbed.dir}`,
    '[ "$action" = off ] && { : >"$plug.order"; until [ -e "$plug.off" ]; do sleep 0.1; done; exit 0; }',
    `sleep ${fenceMs.ask / 1000}`,
    '[ ! -e "$plug.off" ] || exit 2',
  ]
  writeFileSync(fenceProgram, `${fenceScript.join('\n')}\n`, { mode: 0o755 })
  const own = {
    pair: [],
    three: [],
    ping: [`ping ${clientAddress}`],
    witness: ['witness gamma'],
    fenced: nodes.map(node => `fence ${node} ${fenceProgram} plug=${node}`),
  }
  const haCf = [
    `node ${nodes.filter(node => shape !== 'witness' || node !== 'gamma').join(' ')}`,
    ...[`keepalive ${keepaliveMs}ms`, 'warntime 1500ms', `deadtime ${deadtimeMs}ms`, 'initdead 60'],
    ...[`bcast ${links.join(' ')}`, 'auto_failback off', ...own[shape]],
  ]
  writeFiles(host, resolve('etc-examples/demo'), {
    haCf: `${haCf.join('\n')}\n`,
    haresources: `${home} name=web ${resource} ${serviceAddress}/24/eth0\n`,
    scripts: { service: readFileSync('test/page/forecasts/service.sh', 'utf8') },
  })
  writeFileSync(`${host.dir}/ha.d/agents.ini`, '[default]\nmonitor_interval = 300ms\n', { mode: 0o600 })
  writeFileSync(`${host.dir}/hosts`, testbed.hosts.map(({ address, name }) => `${address} ${name}\n`).join(''))
  await runIn(host, ['mount', '--bind', `${host.dir}/hosts`, '/etc/hosts'])
}
