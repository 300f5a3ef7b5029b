/** What the counters cost, and how they pass through the state file. The stories `restore-*` show what they are for. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { countEveryMs } from '../../src/core/counters.ts'
import { savedOf, storedOf } from '../../src/daemon/state/savedState.ts'
import { openStateFile } from '../../src/daemon/state/stateFile.ts'
import { act } from '../simulator/faults.ts'
import { readSetting } from '../simulator/story.ts'
import { SimulatedWorld } from '../simulator/world.ts'

const withWitness = (resource: string) => `world nodes=3 witness=gamma writes=on groups=web:${resource},10.0.0.9`

function played(setting: string, ...lines: (string | number)[]) {
  const world = new SimulatedWorld(readSetting(setting))
  const play = (...more: (string | number)[]) => {
    for (const line of more) typeof line === 'number' ? world.run(world.nowMs + 1_000 * line) : act(world, line)
  }
  play('start all', 20, ...lines)
  const copies = () => world.hosts.flatMap(({ manager }) => manager!.cluster.copies)
  return { world, play, copies }
}

/** For each host: how often its state differs from the one before, in a minute. */
function changesPerMinute(setting: string): number[] {
  const { world } = played(setting, 15) // the releases of the peers go with the save at 30 s
  const seen = world.hosts.map(() => new Set<string>())
  for (let ms = 0; ms < 60_000; ms += 5) {
    world.run(world.nowMs + 5)
    for (const [at, { disk }] of world.hosts.entries()) seen[at]!.add(JSON.stringify(disk.saved))
  }
  return seen.map(({ size }) => size - 1)
}

test.each([withWitness('disk::r0'), withWitness('keep::/srv'), 'world nodes=2 groups=web:10.0.0.9'])(
  'without replicated data the state does not change: %s',
  setting => expect(new Set(changesPerMinute(setting))).toEqual(new Set([0])),
)

test('with replicated data it changes at most twice in a round', () => {
  for (const changes of changesPerMinute(withWitness('drbddisk::r0'))) {
    expect(changes).toBeGreaterThanOrEqual(60_000 / countEveryMs - 1)
    expect(changes).toBeLessThanOrEqual((2 * 60_000) / countEveryMs)
  }
})

test.each(['alpha', 'beta', 'gamma'])('%s keeps no counters for a while; no copy is invalid', node => {
  const { play, copies } = played(withWitness('drbddisk::r0'), `forget-records ${node}`, `start ${node}`, 30)
  play(`crash ${node}`, `no-records ${node} no`, 5)
  play(`forget-records ${node}`, `no-records ${node} no`, `start ${node}`, 30)
  expect(copies()).toEqual([])
})

test('the state file keeps counters and an invalid copy, and also a dirty flag for that copy', async () => {
  const { world } = played(withWitness('drbddisk::r0'), 'backup all', 15, 'restore alpha blackout', 'start alpha')
  act(world, 'start gamma')
  world.run(world.nowMs + 5_000)
  const { saved } = world.hosts[0]!.disk
  const dir = mkdtempSync(join(tmpdir(), 'tandem-counters-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  const [file, now] = [join(dir, 'state.json'), { boot: 'one', monotonicMs: 1, wallMs: 1 }]
  await (await openStateFile(dir)).save(storedOf(saved!, now))
  const { kept, trouble } = await openStateFile(dir)
  expect(trouble).toBeUndefined()
  expect(savedOf(kept, { ...now, boot: 'two' })).toMatchObject({
    counters: saved!.counters,
    copies: [{ invalid: 'restored', surplus: 'perhaps' }],
  })
  const stored = JSON.parse(readFileSync(file, 'utf8'))
  expect(stored).toMatchObject({ version: 6, readableBy: 5, marked: ['web'], newestData: [] })
})
