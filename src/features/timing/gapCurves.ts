/** The silences on each heartbeat link during the last hour, for the curves of the web page. They are kept only in memory. */
import type { GapCurves } from '../../protocol/overview.ts'
import type { LinkStatus } from '../../protocol/status.ts'

export interface GapSamples {
  /** Takes the present figures of the links to each peer. */
  add(peers: Iterable<readonly [node: string, links: readonly LinkStatus[]]>): void
  curves(): GapCurves
}

const pointsMax = 60
const keptS = 3_600

/** @param everyS the time between two calls of `add`. */
export function newGapSamples(everyS: number): GapSamples {
  let series = new Map<string, { readonly node: string; readonly link: string; readonly samples: number[] }>()
  let count = 0
  let computed: GapCurves | undefined
  return {
    add(peers) {
      const before = series
      series = new Map() // links that a reload has removed are forgotten
      for (const [node, links] of peers)
        for (const { name, lastS, recentGapS = 0 } of links) {
          if (lastS === undefined) continue
          const key = `${node} ${name}`
          const one = before.get(key) ?? { node, link: name, samples: [] }
          if (one.samples.push(Math.max(lastS, recentGapS)) > keptS / everyS) one.samples.shift()
          series.set(key, one)
        }
      count += 1
      computed = undefined
    },
    curves() {
      const longest = Math.max(1, ...[...series.values()].map(({ samples }) => samples.length))
      const size = Math.ceil(longest / pointsMax)
      computed ??= {
        stepS: size * everyS,
        links: [...series.values()].map(({ samples, ...names }) => ({
          ...names,
          gapsS: pointsOf(samples, size, count),
        })),
      }
      return computed
    },
  }
}

/** The highest of each `size` samples. `count` numbers the last sample, so that a sample stays in the same point as time passes. */
function pointsOf(samples: readonly number[], size: number, count: number): readonly number[] {
  const points: number[] = []
  samples.forEach((gapS, at) => {
    if (at === 0 || (count - samples.length + at) % size === 0) points.push(gapS)
    else points.push(Math.max(points.pop()!, gapS))
  })
  return points.slice(-pointsMax)
}
