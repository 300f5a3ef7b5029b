/**
 * The case `coreStart`: the processor time of the core alone for the start of a cluster, with 100 groups against 10. A forecast
 * plays the start; the events of one node are then replayed one by one, in a new process with the compiler options of tandemd.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { serialize } from 'node:v8'
import { build } from 'esbuild'
import type { Event } from '../src/core/events.ts'
import { modelFromText } from '../src/forecast/modelFromText.ts'
import { ForecastWorld } from '../src/forecast/world.ts'
import { spread } from '../test/hosts/stats.ts'
import type { Recording } from './coreReplay.ts'
import { clusterOf } from './scale.ts'
import type { Study } from './study.ts'

const [few, many] = [10, 100]
/** Ten times the groups may cost ten times as much. */
const mostRatio = many / few
const startMs = 15_000

function record(nodes: number, groups: number): Recording {
  const { haCf, haresources } = clusterOf(nodes, groups, 'shared').files
  const world = new ForecastWorld(modelFromText({ haCf, haResources: haresources }))
  const events: [Event, number][] = []
  let first: Omit<Recording, 'events'> | undefined
  const { stepped } = world.rules
  world.rules.stepped = (host, event, before, after) => {
    if (host === world.hosts[0]) {
      first ??= { config: before.config, saved: before.disk.saved, bornAtMs: before.members.bornAtMs }
      events.push([event, host.localMs])
    }
    stepped(host, event, before, after)
  }
  for (const host of world.hosts) host.powerOn()
  world.run(startMs)
  return { ...first!, events }
}

export async function coreStart(root: string, nodes: readonly number[], runs: number): Promise<Study> {
  const outfile = `${root}/dist/bench/coreReplay.cjs`
  await build({ entryPoints: [`${root}/bench/coreReplay.ts`], outfile, bundle: true, platform: 'node' })
  const launch = readFileSync(`${root}/bin/tandemd`, 'utf8').split('exec "$node"').at(-1)!
  const options = launch.match(/--[\w=-]+/g)!
  const replay = (input: Buffer): number =>
    Number(execFileSync(process.execPath, [...options, outfile], { input, encoding: 'utf8' }))
  const rows = nodes.map(count => {
    const inputs = [few, many].map(groups => serialize(record(count, groups)))
    const times = Array.from({ length: runs }, () => inputs.map(replay))
    const [fewMs, manyMs] = inputs.map((_, at) => spread(times.map(pair => pair[at]!)).median) as [number, number]
    return { nodes: count, fewMs, manyMs, ratio: manyMs / fewMs }
  })
  const failures = rows
    .filter(({ ratio }) => !(ratio <= mostRatio))
    .map(row => `${row.nodes} nodes: the ratio ${row.ratio.toFixed(1)} is above ${mostRatio}`)
  const text = [
    `| nodes | ${few} groups, ms | ${many} groups, ms | ratio |`,
    '|---|---|---|---|',
    ...rows.map(
      row => `| ${row.nodes} | ${row.fewMs.toFixed(0)} | ${row.manyMs.toFixed(0)} | ${row.ratio.toFixed(1)} |`,
    ),
    ...failures.map(one => `FAILED ${one}`),
  ].join('\n')
  return { figures: rows, text, failures }
}
