/** A pair on a machine with busy loops: power losses must be taken over in time, and reloads must not disturb the service. */
import { spawn } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { mistakes } from '../test/config/largeFiles.ts'
import { type Host, runIn } from '../test/hosts/host.ts'
import { type MeasuredCluster, roles, tenths } from '../test/hosts/measuredCluster.ts'
import { answeredByTwo } from '../test/hosts/observer.ts'
import { rootOf } from '../test/hosts/processes.ts'
import { history, type Timing } from '../test/hosts/product.ts'
import { nowMs, peek, sleep, until } from '../test/hosts/shell.ts'
import { clientAddress, crash, forget, reboot } from '../test/hosts/testbed.ts'
import { seeded } from '../test/seed.ts'
import { type ClusterSpec, timingLines, waitUntilIdle } from './clusterSpec.ts'
import type { Round } from './rounds.ts'

const random = seeded('bench busy')

const timing: Timing = { keepaliveMs: 1000, warntimeMs: 5000, deadtimeMs: 10_000 }
const address = '10.77.0.100'
const services = ['one', 'two', 'three']
const servedWithinMs = timing.deadtimeMs + 10_000

const script = `#!/bin/sh
mark=/run/\${0##*/}.up
case $1 in
start) touch "$mark" ;;
stop) rm -f "$mark" ;;
status) if [ -e "$mark" ]; then echo running; else echo stopped; exit 3; fi ;;
esac
`

/** A common small cluster: a ping node, and one group of an address and three scripts. */
export const usualPair: ClusterSpec = {
  names: ['alpha', 'beta'],
  timing,
  files: {
    haCf: `${timingLines(timing)}initdead 30\nucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nping ${clientAddress}\nauto_failback off\nnode alpha beta\n`,
    haresources: `alpha name=web ${address}/24/eth0 ${services.join(' ')}\n`,
    scripts: Object.fromEntries(services.map(name => [name, script])),
  },
  address,
  probeMs: 100,
}

/** Runs the work beside that many busy loops. The loops also end if this process is killed. */
export async function besideBusyLoops<T>(count: number, work: () => Promise<T>): Promise<T> {
  const loop = ['--pdeathsig', 'KILL', 'sh', '-c', 'while :; do :; done']
  const loops = Array.from({ length: count }, () => spawn('setpriv', loop, { stdio: 'ignore' }))
  try {
    return await work()
  } finally {
    for (const one of loops) one.kill('SIGKILL')
  }
}

const runsScripts = ({ power }: Host): boolean =>
  services.every(name => existsSync(`${rootOf(power?.init)}/run/${name}.up`))

/** The end of the log of the host, to explain a failure. */
const endOfLog = (host: Host): string => (peek(`${host.dir}/tandemd.log`) ?? '').split('\n').slice(-25).join('\n')

async function waitForHolder(cluster: MeasuredCluster): Promise<void> {
  await waitUntilIdle(cluster)
  await until('one holder', 30_000, () => cluster.testbed.observer.holders(address).length === 1)
}

/** Power loss of the active node. `served_ms`: until the other node answers the client and has started all scripts. */
export const losePower: Round = {
  spec: usualPair,
  async run(cluster) {
    const { testbed, product } = cluster
    await waitForHolder(cluster)
    await sleep(2000 + random() * timing.keepaliveMs)
    const { active, standby } = roles(cluster)
    forget(testbed)
    product.release(active)
    const faultMs = await crash(testbed, active)
    const isServed = (): boolean => testbed.observer.answers.at(-1)?.host === standby.name && runsScripts(standby)
    await until(`${standby.name} to serve`, 6 * timing.deadtimeMs, isServed).catch((error: Error) => {
      throw new Error(`${error.message}\n${endOfLog(standby)}`)
    })
    const servedMs = nowMs() - faultMs
    if (servedMs > servedWithinMs) console.error(endOfLog(standby))
    const takenMs = nowMs()
    await reboot(testbed, active)
    product.start(active)
    await waitUntilIdle(cluster)
    const later = testbed.observer.holdings.filter(({ host, atMs }) => host === standby.name && atMs > takenMs)
    if (later.length > 0) console.error(endOfLog(standby))
    return {
      served_ms: tenths(servedMs),
      later_changes: later.length,
      answered_by_both: answeredByTwo(testbed.observer.whoHas),
    }
  },
  wrong({ served_ms, later_changes, answered_by_both }) {
    if (answered_by_both !== 0) return 'both hosts answered for the address'
    if (later_changes !== 0) return 'the new holder lost the address'
    return Number(served_ms) <= servedWithinMs ? undefined : `served after ${served_ms} ms`
  },
}

const brokenBytes = 200_000
const fileNames = ['haresources', 'ha.cf', 'agents.ini', 'authkeys']
const brokenFiles = Object.entries(mistakes).flatMap(([kind, text], at) =>
  fileNames.map((_, nth) => ({ kind, text, file: fileNames[(at + nth) % fileNames.length]! })),
)

/**
 * Three reloads: one of a broken file on the active node, and one of correct files on each node. The kinds of broken files take
 * turns. Nothing may happen to the address from the first round to the last, so the records of the observer are kept.
 */
export function reloads(root: string): Round {
  let nth = 0
  let sinceMs = Number.NaN
  async function reload(host: Host): Promise<{ readonly said: string; readonly ms: number }> {
    const fromMs = nowMs()
    const argv = ['sh', '-c', '"$0" --run-dir /run/tandem reload 2>&1 | tail -n 1', `${root}/bin/tandem`]
    return { said: (await runIn(host, argv, 90_000)).trim(), ms: tenths(nowMs() - fromMs) }
  }
  return {
    spec: usualPair,
    async run(cluster) {
      const { observer } = cluster.testbed
      await waitForHolder(cluster)
      if (nth === 0) sinceMs = nowMs()
      const { active, standby } = roles(cluster)
      const { kind, text, file } = brokenFiles[nth++ % brokenFiles.length]!
      const path = `${active.dir}/ha.d/${file}`
      const before = existsSync(path) ? readFileSync(path, 'utf8') : undefined
      writeFileSync(path, (before ?? '') + text(brokenBytes), { mode: 0o600 })
      const broken = await reload(active)
      if (before === undefined) rmSync(path)
      else writeFileSync(path, before)
      await sleep(random() * 5000)
      const good = [await reload(active), await reload(standby)]
      await sleep(timing.deadtimeMs) // a lease that is no longer renewed ends within this time
      const isNew = ({ atMs }: { readonly atMs: number }): boolean => atMs > sinceMs
      const records = await Promise.all([active, standby].map(host => history(host, ['assigned', 'node-dead'])))
      const changes = observer.holdings.filter(isNew).length
      const decisions = records.flat().filter(isNew).length
      sinceMs = Math.max(sinceMs, ...[...observer.holdings, ...records.flat()].map(({ atMs }) => atMs))
      observer.answers.length = 0
      if (changes + decisions > 0) console.error(`after ${kind} in ${file}:\n${endOfLog(active)}`)
      return {
        refused: broken.said.includes('the files have errors'),
        refusal_ms: broken.ms,
        reloaded: good.every(({ said }) => said === 'reloaded'),
        reload_ms: Math.max(...good.map(({ ms }) => ms)),
        address_changes: changes,
        moves_or_deaths: decisions,
      }
    },
    wrong({ refused, reloaded, address_changes, moves_or_deaths }) {
      if (address_changes !== 0) return 'the address was lost or moved'
      if (moves_or_deaths !== 0) return 'a group moved, or a node was called dead'
      if (!refused) return 'the broken file was not refused'
      return reloaded ? undefined : 'the correct files were not reloaded'
    },
  }
}
