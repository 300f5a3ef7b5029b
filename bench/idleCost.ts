/**
 * What an idle pair costs with the files of `tandem setup` for an address and a check. Four pairs run in the same seconds: this
 * tree, a release, keepalived with as many checks, and this tree with `metrics` and a reader of the status, whose syncs are counted.
 */
import { appendFileSync, writeFileSync } from 'node:fs'
import { textsFor } from '../src/tools/setup/texts.ts'
import { type Host, processesOf } from '../test/hosts/host.ts'
import { tandem, writeFiles } from '../test/hosts/product.ts'
import { closeOnSignal } from '../test/hosts/setup.ts'
import { nowMs, peek, sleep, until } from '../test/hosts/shell.ts'
import { spread } from '../test/hosts/stats.ts'
import { clientAddress, openTestbed, type Testbed } from '../test/hosts/testbed.ts'
import { putFile, seal, spawnConfined } from './products/confinement.ts'
import { address, startWebServer, toInstall } from './products/contender.ts'
import type { Study } from './study.ts'
import { memoryOf, processorSeconds, secondsOf } from './usage.ts'

export interface IdlePlan {
  readonly root: string
  /** The built tree of a release. */
  readonly release: string
  readonly minutes: number
  say(text: string): void
}

/** A little above what the manual reports, so that only a step back fails. */
const most = { toKeepalived: [4.4, 3.6], syncsInHour: 24, growth: 1.05, toRelease: 1.4 }
/** What the daemons do once after their start is not idle work. */
const warmUpMs = 15_000
const lookEveryMs = 5_000
/** Garbage collection makes the memory rise and fall, so a figure is the median of the looks of a minute. */
const looksInMinute = 60_000 / lookEveryMs
const earlyMinute = 5

type Start = (host: Host, all: readonly Host[]) => Promise<void>

interface Pair {
  readonly testbed: Testbed
  /** The processes of the web server, which all products check alike. */
  readonly servers: ReadonlyMap<Host, readonly number[]>
}

const startTandem =
  (tree: string, isTraced = false): Start =>
  async (host, all) => {
    const check = { resource: 'healthy::web', text: 'tcp://127.0.0.1:80' }
    const { haCf, haResources, agentsIni } = textsFor({
      resources: [`${address}/24/eth0`, check.resource],
      check,
      pace: 'addresses',
      nodes: all.map(({ name }) => name),
      links: [all.map(one => ({ device: 'eth0', address: one.address }))],
      ping: clientAddress,
      group: 'web',
    })
    writeFiles(host, `${tree}/etc-examples/demo`, { haCf, haresources: haResources })
    writeFileSync(`${host.dir}/ha.d/agents.ini`, agentsIni ?? '')
    if (isTraced) appendFileSync(`${host.dir}/ha.d/ha.cf`, `metrics ${host.dir}/tandem.prom\n`)
    const calls = 'trace=fsync,fdatasync,sync,syncfs'
    const strace = ['strace', '-f', '--seccomp-bpf', '-qq', '-y', '-e', calls, '-e', 'signal=none', '-A', '-o']
    tandem(tree, isTraced ? [...strace, `${host.dir}/syncs`] : []).start(host)
  }

/** keepalived refuses an interval below a second, so two checks a second take two scripts. */
const startKeepalived: Start = async host => {
  const script = (name: string): string =>
    `vrrp_script ${name} {\n script "/bin/bash -c ': </dev/tcp/127.0.0.1/80'"\n}\n`
  const instance = `interface eth0\nvirtual_router_id 51\nvirtual_ipaddress {\n${address}/24\n}\ntrack_script {\none\ntwo\n}`
  await seal(host, ['/etc/keepalived'])
  const text = `${script('one')}${script('two')}vrrp_instance web {\n${instance}\n}\n`
  await putFile(host, '/etc/keepalived/keepalived.conf', text)
  spawnConfined(host, ['keepalived', '--dont-fork', '--log-console', '--no-syslog'], 'keepalived.log')
}

async function startPair(root: string, start: Start, testbeds: Testbed[]): Promise<Pair> {
  const testbed = await openTestbed({ names: ['alpha', 'beta'], observerScript: `${root}/test/hosts/observer.pl` })
  testbeds.push(testbed)
  const servers = new Map<Host, number[]>()
  for (const host of testbed.hosts) {
    const before = new Set(processesOf(host).map(({ pid }) => pid))
    await startWebServer(root, host)
    servers.set(
      host,
      processesOf(host).flatMap(({ pid }) => (before.has(pid) ? [] : pid)),
    )
    await start(host, testbed.hosts)
  }
  await until('a holder of the address', 120_000, () => testbed.observer.holders(address).length === 1, 250)
  return { testbed, servers }
}

const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0)
const rounded = (value: number): number => Math.round(value * 100) / 100
const syncsOf = ({ dir }: Host): number => peek(`${dir}/syncs`)?.match(/sync(fs)?\(/g)?.length ?? 0

/** The active host first. */
const byRole = ({ testbed }: Pair): readonly Host[] =>
  testbed.hosts.toSorted(one => (testbed.observer.holders(address).includes(one.name) ? -1 : 1))

const seconds = (pair: Pair, host: Host): number => processorSeconds(host) - sum(pair.servers.get(host)!.map(secondsOf))

export async function idleCost(plan: IdlePlan): Promise<Study> {
  const obstacle = await toInstall({ keepalived: 'keepalived', strace: 'strace', nft: 'nftables' })
  if (obstacle !== undefined) throw new Error(obstacle)
  const { root, release } = plan
  const testbeds: Testbed[] = []
  const close = async (): Promise<void> => void (await Promise.all(testbeds.map(testbed => testbed.close())))
  closeOnSignal(close)
  try {
    const pairs: Pair[] = []
    for (const start of [startTandem(root), startTandem(release), startKeepalived, startTandem(root, true)])
      pairs.push(await startPair(root, start, testbeds))
    await sleep(warmUpMs)
    return await measure(plan, pairs.slice(0, -1), pairs.at(-1)!.testbed)
  } finally {
    await close()
  }
}

async function measure({ root, minutes, say }: IdlePlan, pairs: readonly Pair[], traced: Testbed): Promise<Study> {
  const nodes = pairs.flatMap(pair =>
    byRole(pair).map(host => ({ pair, host, before: seconds(pair, host), mib: [] as number[] })),
  )
  const testbeds = [...pairs.map(({ testbed }) => testbed), traced]
  for (const testbed of testbeds) testbed.observer.forget()
  const syncsBefore = traced.hosts.map(syncsOf)
  const fromMs = nowMs()
  const soFar = (): Figures => ({
    minutes: Math.round((nowMs() - fromMs) / 60_000),
    percent: nodes.map(one => rounded(((seconds(one.pair, one.host) - one.before) * 100_000) / (nowMs() - fromMs))),
    earlyMib: nodes.map(({ mib }) => lastMinute(mib.slice(0, earlyMinute * looksInMinute))),
    mib: nodes.map(({ mib }) => lastMinute(mib)),
    syncs: traced.hosts.map((host, at) => syncsOf(host) - syncsBefore[at]!),
    addressChanges: testbeds.map(({ observer }) => observer.holdings.length),
  })
  for (let look = 1; look <= minutes * looksInMinute; look++) {
    await sleep(Math.max(0, fromMs + look * lookEveryMs - nowMs()))
    for (const { host, mib } of nodes) mib.push(memoryOf(host).dirtyKib / 1024)
    await Promise.all(traced.hosts.map(tandem(root).status))
    if (look % looksInMinute === 0) say(JSON.stringify(soFar()))
  }
  return report(soFar())
}

const lastMinute = (looks: readonly number[]): number => rounded(spread(looks.slice(-looksInMinute)).median)

/** The first lists have the active and the waiting node of this tree, of the release and of keepalived. */
interface Figures {
  readonly percent: readonly number[]
  readonly earlyMib: readonly number[]
  readonly mib: readonly number[]
  readonly minutes: number
  readonly syncs: readonly number[]
  readonly addressChanges: readonly number[]
}

function report(figures: Figures): Study {
  const { percent, earlyMib, mib, syncs, minutes, addressChanges } = figures
  const limits = ['active', 'waiting'].flatMap((role, at): [string, number, number][] => [
    [`${role} node: processor time, to keepalived`, percent[at]! / percent[at + 4]!, most.toKeepalived[at]!],
    [`${role} node: memory, to that after ${earlyMinute} minutes`, mib[at]! / earlyMib[at]!, most.growth],
    [`${role} node: memory, to the release`, mib[at]! / mib[at + 2]!, most.toRelease],
  ])
  limits.push(['syncs of a node in an hour, with metrics', (Math.max(...syncs) * 60) / minutes, most.syncsInHour])
  const failures = limits.flatMap(([what, is, limit]) =>
    is <= limit ? [] : `${what}: ${rounded(is)} is above ${limit}`,
  )
  if (addressChanges[0]! + addressChanges.at(-1)! > 0) failures.push('the address did not stay on its node')
  const both = (list: readonly number[], at: number): string => `${list[2 * at]}; ${list[2 * at + 1]}`
  const text = [
    `| ${minutes} minutes; active; waiting | % of a core | private MiB after ${earlyMinute} minutes | at the end |`,
    '|---|---|---|---|',
    ...['this tree', 'the release', 'keepalived'].map(
      (name, at) => `| ${name} | ${both(percent, at)} | ${both(earlyMib, at)} | ${both(mib, at)} |`,
    ),
    '',
    ...limits.map(([what, is, limit]) => `${what}: ${rounded(is)} (at most ${limit})`),
    ...failures.map(one => `FAILED ${one}`),
  ]
  return { figures, text: text.join('\n'), failures }
}
