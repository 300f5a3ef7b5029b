/** Reports incidents as the `alert` lines of ha.cf say, and answers `tandem alert test`. */
import type { Daemon, Feature } from '../../daemon/feature.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import { openAlerts } from './alerts.ts'

export function alertsFeature({ dirs, say, settings, node }: Daemon, history: HistoryFeature): Feature {
  const alerts = openAlerts({ ...dirs, say: text => say('WARN', text) })
  history.giveNew(alerts)
  return {
    answers: { 'alert-test': alerts.test },
    started: () => alerts.use(settings(), node()),
    problems: alerts.problems,
    close: alerts.close,
  }
}
