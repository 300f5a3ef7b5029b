/** Measures the gaps between heartbeats and the stops of groups. Answers `tandem timing`, and warns of stops that are too slow. */
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { newStopTimes } from '../../daemon/resources/stopTimes.ts'
import type { GapCurves } from '../../protocol/overview.ts'
import { nowMs } from '../../system/clock.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import { timingReport } from './advice.ts'
import { openGapMeter } from './gapMeter.ts'

export interface TimingFeature extends Feature {
  readonly curves: () => GapCurves
}

export function timingFeature({ dirs, say, settings, node }: Daemon, history: HistoryFeature): TimingFeature {
  const gaps = openGapMeter(dirs.stateDir, nowMs, Date.now, text => say('WARN', text))
  const stopTimes = newStopTimes()
  history.giveAll(stopTimes)
  return {
    answers: {
      timing: ({ days }) => ({
        timing: timingReport(
          settings(),
          gaps.days(days, settings().timing.keepaliveMs),
          stopTimes.of,
          node().pingGaps(),
        ),
      }),
    },
    join: tools => ({ fromBeat: event => gaps.see(event, tools.settings.timing, tools.heartbeat.links) }),
    problems: () => stopTimes.problems(settings()),
    close: gaps.save,
    curves: gaps.curves,
  }
}
