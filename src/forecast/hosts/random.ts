/** Returns random numbers in [0, 1). A seed determines the sequence, so every run can be repeated. */
export type Random = () => number

/** The mulberry32 generator, chosen because it is small and fast. */
function generator(seed: number): Random {
  let a = seed >>> 0
  return () => {
    a = (a + 0x6d2b79f5) | 0
    let t = Math.imul(a ^ (a >>> 15), 1 | a)
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32
  }
}

/**
 * Returns a separate sequence of random numbers for each `use`, a text that names the purpose. So removing one fault from a
 * schedule does not change the random numbers of the others. Do not change the text of a `use`: the same seed would then give a
 * different run.
 */
export function randomFor(seed: number, use: string): Random {
  let hash = 0x811c9dc5 ^ Math.imul(seed, 0x9e3779b1)
  for (let i = 0; i < use.length; i++) hash = Math.imul(hash ^ use.charCodeAt(i), 0x01000193)
  return generator(hash ^ (hash >>> 15))
}

export const between = (random: Random, low: number, high: number): number => low + random() * (high - low)
export const whole = (random: Random, low: number, high: number): number => Math.floor(between(random, low, high + 1))
export const pick = <T>(random: Random, from: readonly T[]): T => from[Math.floor(random() * from.length)]!
export const chance = (random: Random, probability: number): boolean => random() < probability
