/** The features of tandemd. Their problems and their fields appear in the status in this order. */
import type { Daemon, Feature } from '../daemon/feature.ts'
import { alertsFeature } from '../features/alerts/daemon.ts'
import { causesFeature } from '../features/causes/daemon.ts'
import { clonesFeature } from '../features/clones/daemon.ts'
import { drbdFeature } from '../features/drbd/daemon.ts'
import { drillFeature } from '../features/drill/daemon.ts'
import { historyFeature } from '../features/history/daemon.ts'
import { hooksFeature } from '../features/hooks/daemon.ts'
import { keepalivedFeature } from '../features/keepalived/daemon.ts'
import { metricsFeature } from '../features/metrics/daemon.ts'
import { pageFeature } from '../features/page/daemon.ts'
import { patchFeature } from '../features/patch/daemon.ts'
import { sameSettingsFeature } from '../features/sameSettings/daemon.ts'
import { simulateFeature } from '../features/simulate/daemon.ts'
import { timingFeature } from '../features/timing/daemon.ts'

export async function openFeatures(daemon: Daemon): Promise<readonly Feature[]> {
  const history = await historyFeature(daemon)
  const timing = timingFeature(daemon, history)
  return [
    timing,
    metricsFeature(daemon),
    alertsFeature(daemon, history),
    hooksFeature(daemon),
    drillFeature(daemon),
    sameSettingsFeature(daemon, history),
    clonesFeature(),
    keepalivedFeature(daemon),
    patchFeature(daemon, history),
    drbdFeature(daemon),
    history,
    pageFeature(daemon, history, timing),
    simulateFeature(daemon, history),
    causesFeature(daemon), // it needs the problems of all others
  ]
}
