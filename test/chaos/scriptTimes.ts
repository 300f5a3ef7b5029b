/** How long the test's own stop scripts ran. A limit for Tandem must not count that: it grows with the load of the machine. */

const line = /(\d\d):(\d\d):(\d\d\.\d+) .*?(?:Running (\w+::\w+) stop$|(\w+::\w+) stop: done$)/gm
const dayMs = 86_400_000

/** The sum of the longest stop of each script. `logs`: a text for each node. */
export function stopScriptsMs(logs: readonly string[]): number {
  const longest = new Map<string, number>()
  for (const text of logs) {
    const begun = new Map<string, number>()
    for (const [, hours, minutes, seconds, begins, ends] of text.matchAll(line)) {
      const atMs = Math.round(1_000 * (3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds)))
      if (begins !== undefined) begun.set(begins, atMs)
      if (ends === undefined) continue
      const script = ends.split('::')[0]!
      const tookMs = (atMs - (begun.get(ends) ?? atMs) + dayMs) % dayMs
      longest.set(script, Math.max(longest.get(script) ?? 0, tookMs))
    }
  }
  return [...longest.values()].reduce((a, b) => a + b, 0)
}
