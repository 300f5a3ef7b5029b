/** Keeps the file of the `metrics` line in ha.cf up to date. */
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { withHiddenPasswords } from '../../daemon/status/hiddenPasswords.ts'
import { keepMetricsFile } from './metricsFile.ts'

export function metricsFeature({ say, settings, status }: Daemon): Feature {
  const file = keepMetricsFile(() => status().then(now => withHiddenPasswords(now, settings().groups)), say)
  return { started: () => file.use(settings().metricsFile), problems: file.problems }
}
