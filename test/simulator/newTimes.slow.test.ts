/** Generated changes of keepalive, warntime and deadtime. The nodes reload in any order, and a client loses no answer. */
import { expect, test } from 'vitest'
import { leaseFor } from '../../src/common/lease.ts'
import { instancesOf } from '../../src/forecast/hosts/machine.ts'
import { between, pick, type Random, randomFor } from '../../src/forecast/hosts/random.ts'
import { seed } from '../seed.ts'
import { act } from './faults.ts'
import { readSetting } from './story.ts'
import { SimulatedWorld } from './world.ts'

function timesOf(random: Random, isExact: boolean): { words: string; deadtimeMs: number } {
  const deadtimeMs = pick(random, isExact ? [1_000, 1_000, 2_000, 4_000, 10_000, 30_000] : [4_000, 10_000, 30_000])
  const keepalives = [100, 200, 250, 500, 1_000, 2_000]
  const keepaliveMs = pick(
    random,
    keepalives.filter(ms => 40 * ms >= deadtimeMs && leaseFor({ keepaliveMs: ms, deadtimeMs }, isExact) !== 'none'),
  )
  const warntimeMs = Math.max(2.5 * keepaliveMs, pick(random, [0.3, 0.5]) * deadtimeMs)
  const words = `keepalive=${keepaliveMs / 1000} warntime=${warntimeMs / 1000} deadtime=${deadtimeMs / 1000}`
  return { words, deadtimeMs }
}

/** Returns what happened, if the address did not answer on alpha at some moment. */
function lossIn(round: number): string | undefined {
  const random = randomFor(1_000 * seed + round, 'times')
  const isExact = round % 4 !== 0
  const [before, after] = [timesOf(random, isExact), timesOf(random, isExact)]
  const cluster = pick(random, ['nodes=2', 'nodes=2 policy=ask pings=gateway', 'nodes=3', 'nodes=3 witness=gamma'])
  const story = [`world seed=${round} ${cluster} ${before.words} ${isExact ? 'lease=exact ' : ''}groups=web:10.0.0.9`]
  const world = new SimulatedWorld(readSetting(story[0]!))
  const address = () => instancesOf(world.hosts[0]!.machine, world.hosts[0]!.files.groups[0]!)[0]!
  let lostMs = 0
  function run(forMs: number): void {
    story.push(`run ${forMs / 1000}s`)
    for (const endMs = world.nowMs + forMs; world.nowMs < endMs;) {
      world.run(world.nowMs + 10)
      if (address().untilMs <= world.nowMs) lostMs += 10
    }
  }
  function perform(line: string): void {
    story.push(line)
    act(world, line)
  }
  perform('start all')
  run(5_000 + 10 * Math.round(between(random, 0, 200)))
  lostMs = 0
  const nodes = world.hosts.map(({ node }) => ({ node, at: random() })).sort((a, b) => a.at - b.at)
  for (const { node } of nodes) {
    perform(`edit ${node} ${after.words}`)
    perform(`reload ${node}`)
    run(pick(random, [10, 300, 1_200, 6_000]))
  }
  run(3_000 + Math.min(12_000, Math.max(before.deadtimeMs, after.deadtimeMs)))
  return lostMs === 0 ? undefined : `${lostMs} ms lost: ${story.join('; ')}`
}

test('in 150 changes of the times, the address answers all the time', () => {
  expect(Array.from({ length: 150 }, (_, round) => lossIn(round) ?? []).flat()).toEqual([])
}, 300_000)
