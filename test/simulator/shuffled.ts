/** A random order that a seed determines. */
import { type Random, whole } from '../../src/forecast/hosts/random.ts'

/** Returns the items in random order. `sort` with a random comparison is not used: its result depends on the Node.js version. */
export function shuffled<T>(random: Random, items: readonly T[]): readonly T[] {
  const rest = [...items]
  return items.map(() => rest.splice(whole(random, 0, rest.length - 1), 1)[0]!)
}
