/** Keeps the file of the `metrics` line in ha.cf up to date. */
import { hiddenIn } from '../../config/hider.ts'
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { keepMetricsFile } from './metricsFile.ts'

export function metricsFeature({ say, hide, settings, status }: Daemon): Feature {
  const file = keepMetricsFile(() => status().then(now => hiddenIn(now, hide())), say)
  return { started: () => file.use(settings().metricsFile), problems: file.problems }
}
