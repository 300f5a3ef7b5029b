/**
 * Checks the hashes of states. Two states with the same hash must behave the same; otherwise the search would skip new states.
 * Random walks reach the same hash at different times, with other datagram numbers. Then all next events of both states are
 * compared.
 */
import { randomFor, whole } from '../../src/forecast/hosts/random.ts'
import { choices, happen, wordsOf } from './choices.ts'
import { Violation } from './law.ts'
import { rootsOf } from './search.ts'
import type { Setting } from './setting.ts'
import { StateHash } from './stateHash.ts'
import type { World } from './world.ts'

export interface Comparison {
  /** The number of pairs of different states with the same hash. */
  readonly pairs: number
  readonly unlike: readonly string[]
}

export function compareEqualHashes(setting: Setting, walks: number, steps: number): Comparison {
  const stateHash = new StateHash(setting)
  const hashOf = (world: World): string => {
    stateHash.hash(world)
    return `${stateHash.high}/${stateHash.low}`
  }
  const next = (world: World): Map<string, World | string> =>
    new Map<string, World | string>(
      [...choices(setting, world, false), ...choices(setting, world, true)].map(choice => {
        try {
          return [wordsOf(setting, choice), happen(setting, world, choice)]
        } catch (error) {
          if (!(error instanceof Violation)) throw error
          return [wordsOf(setting, choice), error.message]
        }
      }),
    )
  const first = new Map<string, World>()
  const unlike: string[] = []
  let pairs = 0
  const roots = rootsOf(setting)
  for (let walk = 0; walk < walks; walk++) {
    const random = randomFor(walk, setting.name)
    let { world } = roots[walk % roots.length]!
    for (let step = 0; step < steps; step++) {
      const hash = hashOf(world)
      const earlier = first.get(hash)
      const nextHere = next(world)
      if (earlier === undefined) first.set(hash, world)
      else if (earlier.nowMs !== world.nowMs) {
        pairs++
        const nextThere = next(earlier)
        for (const [words, after] of nextHere) {
          const other = nextThere.get(words)
          const hashes = [after, other].map(one => (typeof one === 'object' ? hashOf(one) : one))
          if (hashes[0] !== hashes[1]) unlike.push(`walk ${walk}, step ${step}: ${words}`)
        }
        if (nextHere.size !== nextThere.size) unlike.push(`walk ${walk}, step ${step}: other choices`)
      }
      const open = [...nextHere].filter((entry): entry is [string, World] => typeof entry[1] === 'object')
      const free = new Set(choices(setting, world, false).map(choice => wordsOf(setting, choice)))
      // Prefer normal events, because the number of faults is limited.
      const usual = random() < 0.95 ? open.filter(([words]) => free.has(words)) : open
      const among = usual.length > 0 ? usual : open
      if (among.length === 0) break
      world = among[whole(random, 0, among.length - 1)]![1]
    }
  }
  return { pairs, unlike }
}
