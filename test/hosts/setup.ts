/** Creates a testbed with two hosts and the configuration files of Tandem. */

import type { MeasuredCluster } from './measuredCluster.ts'
import { configure, type Timing, tandem } from './product.ts'
import { openTestbed, type TestbedOptions } from './testbed.ts'

export const serviceAddress = '10.77.0.100'

export interface SetupOptions {
  /** The folder of the source tree, with built programs. */
  readonly root: string
  readonly timing: Timing
  /** The text of `haresources`. Default: the file of the example. */
  readonly haresources?: string
  readonly record?: TestbedOptions['record']
  /** See `MeasuredCluster`. */
  readonly live: boolean
  say(text: string): void
}

/** Starts no daemon. The caller must close the testbed. */
export async function setUp(options: SetupOptions): Promise<MeasuredCluster> {
  const { root, timing, live, say } = options
  const testbed = await openTestbed({
    names: ['alpha', 'beta'],
    observerScript: `${root}/test/hosts/observer.pl`,
    ...(options.record && { record: options.record }),
  })
  for (const host of testbed.hosts) configure(host, `${root}/etc-examples/demo`, timing, options.haresources)
  return { testbed, product: tandem(root), timing, address: serviceAddress, say, live }
}

export const endSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** After SIGINT, SIGTERM or SIGHUP: calls `close`, and then exits with the usual exit code of the signal. */
export function closeOnSignal(close: () => Promise<void>): void {
  for (const [name, code] of [
    ['SIGINT', 130],
    ['SIGTERM', 143],
    ['SIGHUP', 129],
  ] as const) {
    process.once(name, () => void close().finally(() => process.exit(code)))
  }
}
