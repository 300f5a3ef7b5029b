/** A rehearsal with real pings, on loopback. */
import { setImmediate as nextRound } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { longestRoundMs } from '../../../src/core/silence.ts'
import { noNetwork } from '../../../src/daemon/network/interfaces.ts'
import { openProber } from '../../../src/daemon/network/prober.ts'
import { rehearse } from '../../../src/daemon/network/rehearse.ts'
import { nothingKnown } from '../../../src/daemon/network/silentPeer.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { needs } from '../../needs.ts'

test('a stall of this process does not change the verdict', needs('root'), async () => {
  const check = {
    refresh: async () => {},
    addressesOf: () => [],
    resolved: () => [],
    surroundings: () => ({ network: noNetwork, shared: [] }),
    questions: () => [{ how: 'ping', of: 'node', address: '127.0.0.2', device: undefined }],
  }
  const prober = openProber()
  onTestFinished(prober.close)
  const options = {
    tools: { clock: monotonicClock, prober, activeInterfaces: () => [] },
    settings: { links: [], groups: [], pings: [] },
    peer: 'beta',
    check,
    onPeer: new Map(),
    sources: [],
    before: nothingKnown,
    cancel: new AbortController().signal,
  } as never
  const usual = await rehearse(options)
  const stalled = rehearse(options)
  await nextRound()
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, longestRoundMs + 100)
  expect((await stalled).verdict).toEqual(usual.verdict)
})
