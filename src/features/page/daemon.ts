/** Answers the server of the web page. */
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { withHiddenPasswords } from '../../daemon/status/hiddenPasswords.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import type { TimingFeature } from '../timing/daemon.ts'
import { newOverviews } from './overview.ts'

export function pageFeature(daemon: Daemon, { recent }: HistoryFeature, { curves }: TimingFeature): Feature {
  const { status, settings, node } = daemon
  const { answer, look, changed } = newOverviews({ status, state: () => node().state(), recent, curves })
  return {
    answers: {
      overview: async ({ after }) => ({ overview: withHiddenPasswords(await answer(after), settings().groups) }),
    },
    join: () => ({ settled: look, noted: changed, rehearsed: changed }),
  }
}
