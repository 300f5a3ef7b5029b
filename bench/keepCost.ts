/** What a change and a move cost with `keep`: a folder of the largest size against a small one. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { mostEntries } from '../src/agents/keep/scan.ts'
import { closeOnSignal } from '../test/hosts/setup.ts'
import { nowMs, peek, sleep, until } from '../test/hosts/shell.ts'
import { spread } from '../test/hosts/stats.ts'
import {
  configure,
  type NodeTestbed,
  openNodes,
  runs,
  startDaemon,
  type TestNode,
  type,
  untilStatus,
} from '../test/integration/nodeTestbed.ts'
import { onDisk, setUpKeep } from '../test/monitoring/keepHosts.ts'
import type { Study } from './study.ts'
import { processorSeconds } from './usage.ts'

const mostRatio = 2
const sizes = [100, mostEntries]
const changeEveryMs = 2_000
const limitMs = 300_000
const [folder, store] = ['/srv/site', '/srv/.site.keep']
const changing = `${folder}/0/0`
const haCf = 'keepalive 1\ndeadtime 10\ninitdead 20\nbcast eth0\nauto_failback off\nnode alpha beta\n'

/** It notes when it starts and stops, and what it finds. Its stop writes once more, so that the last copy is never empty. */
const service = `#!/bin/sh
cd "$HA_DIR/../svc"
case $1 in
start) date +%s%3N >started; cp ${changing} found; : >up ;;
stop) [ ! -e up ] || { date +%s%3N | tee ${changing} >stopped; rm up; } ;;
status) if [ -e up ]; then echo running; else echo stopped; fi ;;
esac
`

interface Pair {
  active: TestNode
  standby: TestNode
  readonly outagesMs: number[]
}

const noted = (node: TestNode, name: string): number => Number(readFileSync(join(node.host.dir, 'svc', name), 'utf8'))
const secondsOf = ({ active, standby }: Pair): number => processorSeconds(active.host) + processorSeconds(standby.host)

async function startPair(testbed: NodeTestbed, files: number, say: (text: string) => void): Promise<Pair> {
  const nodes = [testbed.node('alpha'), testbed.node('beta')] as const
  const [active, standby] = nodes
  for (const node of nodes) {
    configure(node, { haCf, haresources: `alpha name=app keep::${folder} site\n` })
    writeFileSync(join(node.configDir, 'resource.d/site'), service, { mode: 0o755 })
  }
  await setUpKeep(testbed)
  for (let file = 0; file < files; file++) {
    const sub = onDisk(active, `${folder}/${Math.floor(file / 100)}`)
    if (file % 100 === 0) mkdirSync(sub, { recursive: true })
    writeFileSync(`${sub}/${file}`, String(file).padEnd(1_000))
  }
  for (const node of nodes) startDaemon(testbed, node)
  const beganMs = nowMs()
  const sayDone = (what: string): void =>
    say(`${files} files: ${what} after ${Math.round((nowMs() - beganMs) / 1_000)} s`)
  await until('the start', limitMs, () => existsSync(join(active.host.dir, 'svc/up')), 500)
  sayDone('the service runs')
  await until('the first copy', limitMs, () => existsSync(onDisk(standby, changing)), 500)
  sayDone('the first copy has arrived')
  const last = `incoming/${Math.floor((files - 1) / 100)}/${files - 1}`
  const has = (node: TestNode): boolean => ['daily', last].every(name => existsSync(onDisk(node, `${store}/${name}`)))
  const isWritten = (node: TestNode): boolean => existsSync(onDisk(node, `${store}/rsyncd.conf`))
  await until('the other copies', limitMs, () => nodes.every(node => has(node) && !isWritten(node)), 500)
  sayDone('the spare and saved copies are there')
  return { active, standby, outagesMs: [] }
}

async function change(pairs: readonly Pair[], times: number): Promise<void> {
  for (let left = times; left > 0; left--) {
    const text = String(Date.now())
    for (const { active } of pairs) writeFileSync(onDisk(active, changing), text)
    await sleep(changeEveryMs)
    for (const { standby } of pairs) await until('the change', limitMs, () => peek(onDisk(standby, changing)) === text)
  }
}

async function move(pair: Pair): Promise<void> {
  const { active, standby } = pair
  const { code, out } = await type(active, 'move', 'app', '--to', standby.name)
  if (code !== 0) throw new Error(`the move has failed: ${out}`)
  await untilStatus(standby, 'the move', runs('app', standby.name), limitMs)
  if (noted(standby, 'found') !== noted(active, 'stopped')) throw new Error('a move has lost the last write')
  pair.outagesMs.push(noted(standby, 'started') - noted(active, 'stopped'))
  ;[pair.active, pair.standby] = [standby, active]
}

/** Both pairs run in the same seconds, and move in turns, so that other load on the machine hits both. */
export async function keepCost(seconds: number, moves: number, say: (text: string) => void): Promise<Study> {
  const testbeds: NodeTestbed[] = []
  const close = async (): Promise<void> => void (await Promise.all(testbeds.map(testbed => testbed.close())))
  closeOnSignal(close)
  try {
    const pairs: Pair[] = []
    for (const files of sizes) {
      testbeds.push(await openNodes())
      pairs.push(await startPair(testbeds.at(-1)!, files, say))
    }
    await change(pairs, 3)
    const [before, changes] = [pairs.map(secondsOf), Math.ceil((1_000 * seconds) / changeEveryMs)]
    await change(pairs, changes)
    const usedMs = pairs.map((pair, at) => (1_000 * (secondsOf(pair) - before[at]!)) / changes)
    say(`ms for each change: ${usedMs.map(Math.round).join(', ')}`)
    for (let left = moves; left > 0; left--) {
      for (const pair of pairs) await move(pair)
      say(`outages in ms: ${pairs.map(({ outagesMs }) => outagesMs.at(-1)).join(', ')}`)
      await change(pairs, 1)
    }
    const outages = (of: (all: number[]) => number): number[] => pairs.map(({ outagesMs }) => of(outagesMs))
    return report([
      ['processor time for each change', usedMs],
      [`outage of a move, median of ${moves}`, outages(all => spread(all).median)],
      ['outage of the slowest move', outages(all => Math.max(...all))],
      ['outage of the first move and the first move back, mean', outages(all => (all[0]! + (all[1] ?? all[0]!)) / 2)],
    ])
  } finally {
    await close()
  }
}

function report(measured: readonly (readonly [string, readonly number[]])[]): Study {
  const rows = measured.map(([figure, [small = 0, large = 0]]) => ({
    figure,
    smallMs: Math.round(small),
    largeMs: Math.round(large),
    ratio: Math.round((100 * large) / small) / 100,
  }))
  const failures = rows.flatMap(({ figure, ratio }) =>
    ratio <= mostRatio ? [] : `${figure}: the ratio ${ratio} is above ${mostRatio}`,
  )
  const text = [
    `| ms | ${sizes.map(files => `${files} files`).join(' | ')} | ratio |`,
    '|---|---|---|---|',
    ...rows.map(({ figure, smallMs, largeMs, ratio }) => `| ${figure} | ${smallMs} | ${largeMs} | ${ratio} |`),
    ...failures.map(one => `FAILED ${one}`),
  ]
  return { figures: rows, text: text.join('\n'), failures }
}
