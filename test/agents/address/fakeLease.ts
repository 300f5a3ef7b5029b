/** The real lease and gate, with a simulated renewer and nft. */
import { openGate } from '../../../src/agents/address/gate.ts'
import { removalLine } from '../../../src/agents/address/gateRules.ts'
import { openLease } from '../../../src/agents/address/lease.ts'
import type { Timing } from '../../../src/common/types.ts'
import { type Clock, pause } from '../../../src/system/clock.ts'
import type { LongLived } from '../../../src/system/longLived.ts'
import type { fakeRenewer } from './fakeRenewer.ts'

export const exact = {
  keepaliveMs: 100,
  warntimeMs: 500,
  deadtimeMs: 1_000,
  initdeadMs: 9_000,
  exactLease: true,
} as const

export function fakeLease(
  clock: Clock,
  renewer: ReturnType<typeof fakeRenewer>,
  timing: Timing,
  note: (text: string) => void,
) {
  const nft = { asked: [] as string[], limitMs: 0, delayMs: 0, isBroken: false, isLate: false }
  const child: LongLived = {
    async ask(text, _isLast, patience) {
      nft.asked.push(text)
      nft.limitMs = patience?.withinMs ?? 0
      if (nft.delayMs > 0) await pause(clock, nft.delayMs)
      if (nft.isLate) return { noAnswer: 'nft did not answer', ended: Promise.resolve() }
      if (nft.isBroken) return { lines: ['Error: it is broken'], complaints: [] }
      const { gateTrouble = 'missing', generation = 0 } = renewer.says
      const trouble = text.startsWith(removalLine) ? 'missing' : gateTrouble === 'missing' ? '' : gateTrouble
      renewer.says = { ...renewer.says, gateTrouble: trouble, generation: generation + 1 }
      return { lines: [], complaints: [] }
    },
    wake() {},
    close() {},
    missing: false,
  }
  const gate = openGate({ clock, timing, nft: child, note })
  return { nft, lease: openLease({ clock, timing, realtime: false, gate, openRenewer: () => renewer.link, note }) }
}
