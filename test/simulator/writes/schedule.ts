/** The family of seeds in which a client writes: its clusters, and its faults. */
import type { Group, NodeId, Resource } from '../../../src/common/types.ts'
import { between, chance, pick, type Random, randomFor, whole } from '../../../src/forecast/hosts/random.ts'
import type { Setting } from '../../../src/forecast/hosts/setting.ts'
import type { Fault } from '../faults.ts'
import { shuffled } from '../shuffled.ts'
import { dataResource } from './kinds.ts'

/** Gives each group of a pair with a witness one kind of data, and perhaps an address. */
export function withData(setting: Setting): Setting {
  const random = randomFor(setting.seed, 'data')
  const groups = setting.groups.slice(0, chance(random, 0.75) ? 1 : 2).map((group, at): Group => {
    const kind = pick(random, [
      'drbddisk::r',
      'drbddisk::r',
      'drbddisk::r',
      'drbddisk::r',
      'drbddisk::quorum',
      'keep::/srv/',
    ])
    // A draw of its own, so that the other seeds keep their data.
    const name = chance(randomFor(setting.seed, `database ${at}`), 0.25) ? 'mysqlrole::db' : kind
    const address: Resource = { name: `10.0.${at}.1`, agent: 'IPaddr2', args: [], address: true }
    return { ...group, resources: [dataResource(`${name}${at}`), ...(chance(random, 0.7) ? [address] : [])] }
  })
  return { ...setting, groups, fencing: chance(random, 0.2) }
}

/** A fault, and its repair. */
type Incident = (a: NodeId, b: NodeId, random: Random) => readonly [fault: string, repair?: string]

const incidents: readonly Incident[] = [
  a => [`pause node ${a}`, `resume node ${a}`],
  a => [`pause node ${a}`, `resume node ${a}`],
  a => [`crash ${a}`, `start ${a}`],
  a => [`crash ${a}`, `start ${a}`],
  a => [`shutdown ${a}`, `start ${a}`],
  a => [`shutdown ${a}`, `start ${a}`],
  a => [`unplug ${a}`, `plug ${a}`],
  a => [`unplug ${a}`, `plug ${a}`],
  (a, b) => [`cut ${a} ${b}`, `mend ${a} ${b}`],
  (a, b) => [`cut ${a} > ${b}`, `mend ${a} > ${b}`],
  () => ['replication cut', 'replication mend'],
  (a, _, random) => [pick(random, [`kill manager ${a}`, `kill beat ${a}`, `kill both ${a}`, `restart beat ${a}`])],
  a => [`leave ${a}`, `start ${a}`],
  a => [`pause manager ${a}`, `resume manager ${a}`],
  (a, _, random) => [`state ${a} ${pick(random, ['full', 'full', 'hangs'])}`, `state ${a} ok`],
  a => [`rebuild ${a}`, `start ${a}`],
  a => [`order ${a} give-away all`],
  a => [`order ${a} takeover all`],
  a => [`order ${a} standby`, `order ${a} unstandby`],
  a => [`order ${a} stop web0`, `order ${a} start web0`],
  a => [`reload ${a}`],
  (_, __, random) => [pick(random, ['loss 0.3', 'delay 50 600', 'duplicate 0.3', 'slow 0.1 1000 8000']), 'normal'],
]

/**
 * Up to three incidents last at once. The pauses between two actions are about as long as the things that a cluster waits for, so
 * that each action can meet each phase of the one before.
 */
export function writesOf({ seed, nodes, witness, timing }: Setting): readonly Fault[] {
  const random = randomFor(seed, 'writes')
  const { keepaliveMs, deadtimeMs } = timing
  const pausesMs = [50, keepaliveMs, 4 * keepaliveMs, deadtimeMs, deadtimeMs + 8_000, deadtimeMs + 8_000]
  const kinds = Array.from({ length: whole(random, 2, 5) }, () => pick(random, incidents))
  const pair = nodes.filter(node => node !== witness)
  const faults: Fault[] = [{ when: { atMs: 0 }, words: 'start all' }]
  const repairs: string[] = []
  for (let atMs = between(random, 10_000, 15_000); atMs < 105_000; ) {
    const when = { atMs: Math.round(atMs) }
    if (chance(random, repairs.length / 3))
      faults.push({ when, words: repairs.splice(whole(random, 0, repairs.length - 1), 1)[0]! })
    else {
      const [a, b] = shuffled(random, chance(random, 0.5) ? pair : nodes)
      const [words, repair] = pick(random, kinds)(a!, b!, random)
      faults.push({ when, words })
      if (repair !== undefined) repairs.push(repair)
    }
    atMs += pick(random, pausesMs) * between(random, 0.7, 1.5)
  }
  return faults
}
