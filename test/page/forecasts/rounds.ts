/** The random rounds of the comparison: a cluster, and one failure. A seed determines them. */
import { pick, type Random, randomFor, whole } from '../../../src/forecast/hosts/random.ts'
import type { Action } from '../../../src/forecast/types.ts'
import { shuffled } from '../../simulator/shuffled.ts'

/** pair: two nodes and nothing else. The others add a ping node, a third node, a witness, or power switches. */
export type Shape = 'pair' | 'ping' | 'three' | 'witness' | 'fenced'
/** `cable`: the active node loses its cable to the clients. `standby-off`: the node that waits loses power. */
type Failure = 'off' | 'freeze' | 'isolate' | 'cable' | 'cut-heartbeats' | 'fail' | 'break' | 'standby-off'

export interface Round {
  readonly name: string
  readonly shape: Shape
  readonly nodes: readonly string[]
  /** The interfaces with heartbeats. The clients are on eth0. */
  readonly links: readonly string[]
  readonly deadtimeMs: number
  readonly startMs: number
  readonly stopMs: number
  /** The group starts on `home`, and is then moved to `active`. So `home` has measured its start and its stop. */
  readonly home: string
  readonly active: string
  /** The name of the service in haresources. */
  readonly resource: string
  readonly action: Action
  /** The failure comes this long after the forecast was read, so at a random point between two heartbeats and two checks. */
  readonly delayMs: number
}

const kinds: readonly (readonly [Shape, Failure])[] = [
  ['pair', 'off'],
  ['pair', 'freeze'],
  ['pair', 'isolate'],
  ['pair', 'cut-heartbeats'],
  ['pair', 'fail'],
  ['pair', 'break'],
  ['ping', 'off'],
  ['ping', 'freeze'],
  ['ping', 'isolate'],
  ['ping', 'cable'],
  ['ping', 'cut-heartbeats'],
  ['ping', 'standby-off'],
  ['three', 'off'],
  ['three', 'freeze'],
  ['three', 'isolate'],
  ['three', 'break'],
  ['witness', 'off'],
  ['witness', 'isolate'],
  ['fenced', 'off'],
  ['fenced', 'freeze'],
]

/** A frozen node is switched off only in the second turn of 30 s. The short form has no time for that. */
const isSlow = ([shape, failure]: (typeof kinds)[number]): boolean => shape === 'fenced' && failure === 'freeze'

/** Each kind of failure comes once, in random order, before any comes again. */
export function roundsOf(seed: number, count: number): readonly Round[] {
  const random = randomFor(seed, 'forecasts')
  const deck = count < kinds.length ? kinds.filter(kind => !isSlow(kind)) : kinds
  const drawn = Array.from({ length: Math.ceil(count / deck.length) }, () => shuffled(random, deck)).flat()
  return drawn.slice(0, count).map(([shape, failure], at) => roundOf(random, at + 1, shape, failure))
}

function roundOf(random: Random, number: number, shape: Shape, failure: Failure): Round {
  const nodes = ['alpha', 'beta', 'gamma'].slice(0, shape === 'three' || shape === 'witness' ? 3 : 2)
  const [home, active] = shuffled(random, shape === 'witness' ? nodes.slice(0, 2) : nodes) as [string, string]
  // The moment of a failure between two checks is random. The start must be long, or that alone would exceed the tolerance.
  const startMs = 100 * (failure === 'fail' || failure === 'break' ? whole(random, 28, 35) : whole(random, 8, 25))
  const stopMs = 100 * whole(random, 2, 8)
  const resource = `service::${startMs / 1000}::${stopMs / 1000}`
  const some = pick(random, [['eth0'], ['eth0', 'eth1']])
  const links = failure === 'cut-heartbeats' ? ['eth1'] : failure === 'cable' ? ['eth0', 'eth1'] : some
  const actions: Readonly<Record<Failure, Action>> = {
    off: { verb: 'off', node: active },
    freeze: { verb: 'freeze', node: active },
    isolate: { verb: 'isolate', node: active },
    cable: { verb: 'cut', network: 'eth0', node: active },
    'cut-heartbeats': { verb: 'cut-heartbeats' },
    fail: { verb: 'fail', resource },
    break: { verb: 'break', resource },
    'standby-off': { verb: 'off', node: home },
  }
  const [deadtimeMs, delayMs] = [500 * whole(random, 8, 12), whole(random, 0, 600)]
  const facts = { shape, nodes, links, deadtimeMs, startMs, stopMs, home, active, resource, delayMs }
  return { name: `${number}: ${shape}, ${failure}`, ...facts, action: actions[failure] }
}
