/** Measures the gaps between heartbeats and the stops of groups. Answers `tandem timing`, and warns of slow stops and of a slow tandemd. */
import type { Daemon, Feature, NodeHooks, NodeTools } from '../../daemon/feature.ts'
import { newStopTimes } from '../../daemon/resources/stopTimes.ts'
import { ownGraceMs } from '../../membership/grace.ts'
import type { GapCurves } from '../../protocol/overview.ts'
import { nowMs } from '../../system/clock.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import { timingReport } from './advice.ts'
import { delayProblems } from './delays.ts'
import { openGapMeter } from './gapMeter.ts'

export interface TimingFeature extends Feature {
  readonly curves: () => GapCurves
}

export function timingFeature({ dirs, say, settings, node }: Daemon, history: HistoryFeature): TimingFeature {
  const gaps = openGapMeter(dirs.stateDir, nowMs, Date.now, text => say('WARN', text))
  const stopTimes = newStopTimes()
  history.giveAll(stopTimes)

  function graceS(): number | undefined {
    const c = node().state()
    const ms = ownGraceMs(c.config.timing)
    return Number.isFinite(ms) ? ms / 1000 : undefined
  }

  function join(tools: NodeTools): NodeHooks {
    const joinedMs = nowMs()
    return {
      fromBeat(event) {
        // A new connection may begin with an older read mark, which has not waited for this node.
        const own = event.type === 'readMark' && event.atMs < joinedMs ? { ...event, atMs: joinedMs } : event
        gaps.see(own, tools.settings.timing, tools.heartbeat.links)
      },
      status(status) {
        const limitS = graceS()
        return { ...status, manager: { ...(limitS !== undefined && { graceS: limitS }), ...gaps.delays() } }
      },
    }
  }

  return {
    answers: {
      timing: ({ days }) => ({
        timing: timingReport(
          settings(),
          gaps.days(days, settings().timing.keepaliveMs),
          stopTimes.of,
          node().pingGaps(),
          graceS(),
        ),
      }),
    },
    join,
    problems: () => [...delayProblems(gaps.delays(), graceS), ...stopTimes.problems(settings())],
    close: gaps.save,
    curves: gaps.curves,
  }
}
