/** Plays scripts of play.pl, and tells what a client, tandemd and tandem-beat have seen. Times count from the start of a script. */
import { lengthsMs } from '../../../src/agents/address/gateRules.ts'
import { termsLine } from '../../../src/agents/address/lease.ts'
import type { RenewerState } from '../../../src/agents/address/renewer.ts'
import type { Timing } from '../../../src/common/types.ts'
import { eventsIn, playerOf } from '../perlScenes.ts'

/** The clock of FakeKernel.pm at the start. */
export const zeroMs = 1_000_000
export const [one, other] = ['10.0.0.9@2', 'fd00::9@2']

/** A lease of 850 ms by nftables, and one of 7 s by the lifetime of the address. */
export const exact: Timing = {
  keepaliveMs: 100,
  warntimeMs: 500,
  deadtimeMs: 1_000,
  initdeadMs: 20_000,
  exactLease: true,
}
export const byLifetime: Timing = { keepaliveMs: 1_000, warntimeMs: 3_000, deadtimeMs: 10_000, initdeadMs: 20_000 }

export const terms = (timing: Timing) => `tandemd ${termsLine(timing, false)}`

/** The process runs, and has its terms. */
export const started = (timing: Timing) => `lengths ${lengthsMs(timing).join(' ')}\nstart\n${terms(timing)}`

/** As tandemd starts an address. */
export const keeping = (
  timing: Timing,
  leaseMs: number,
  seconds = timing.exactLease ? 12 : Math.floor(leaseMs / 1_000),
) => `
  ${started(timing)}
  ${timing.exactLease ? `tables ${one} leased` : ''}
  tandemd renew +${leaseMs} 0
  tandemd keep ${one} leased
  tandemd look
  add ${one} ${seconds}`

export const times = (count: number, script: string) => `${script}\n`.repeat(count)

function seenIn(text: string) {
  const events = eventsIn(text, zeroMs)
  const of = (wanted: string) => events.filter(({ kind }) => kind === wanted)
  const states = (name = one) => events.filter(({ what }) => what === name)
  return {
    events,
    of,
    /** What became of the address, in order: `answers`, `silent` or `gone`. */
    story: (name = one) => states(name).map(({ kind }) => kind),
    /** When the address answered for the last time. */
    lastAnswerMs: (name = one) =>
      states(name)[states(name).findLastIndex(({ kind }) => kind === 'answers') + 1]?.atMs ?? Number.POSITIVE_INFINITY,
    goneAtMs: (name = one) => states(name).findLast(({ kind }) => kind === 'gone')?.atMs ?? Number.POSITIVE_INFINITY,
    markMs: (name: string) => of('mark').find(({ what }) => what === name)!.atMs,
    reports: (): RenewerState[] => of('tandemd').map(({ what }) => JSON.parse(what)),
  }
}

export type Seen = ReturnType<typeof seenIn>

export const playAll = playerOf('test/bin/renewer/play.pl', seenIn)
