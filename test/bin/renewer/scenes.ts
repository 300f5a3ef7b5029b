/** What bin/lease must do, as scripts for play.pl, each with its judge. The mutants play them too. */
import { expect } from 'vitest'
import type { Scene as PerlScene } from '../perlScenes.ts'
import { byLifetime, exact, keeping, one, other, type Seen, started, terms, times, zeroMs } from './play.ts'

type Scene = PerlScene<Seen>

const extended = (count: number) => times(count, 'wait 100\nbeat until +850')
const lastReport = (seen: Seen) => seen.reports().at(-1)!

const answersUntil =
  (fromMs: number, untilMs: number, story = ['answers', 'silent', 'gone']) =>
  (seen: Seen) => {
    expect(seen.story()).toEqual(story)
    expect(seen.lastAnswerMs()).toBeGreaterThanOrEqual(fromMs)
    expect(seen.lastAnswerMs()).toBeLessThanOrEqual(untilMs)
  }
const answersAlways = (seen: Seen) => expect(seen.story()).toEqual(['answers'])
const removed = ['answers', 'gone']

const leases: readonly Scene[] = [
  [
    'an address answers as long as its lease is extended; then it is silent, and is removed',
    `${keeping(exact, 850)}\n${extended(300)}\nwait 2000\ntandemd look`,
    seen => {
      answersUntil(30_750, 30_850)(seen)
      expect(seen.goneAtMs()).toBeLessThanOrEqual(30_855)
      expect(lastReport(seen)).toMatchObject({ ended: [one], endedAtMs: zeroMs + 30_850, isRemoving: false })
    },
  ],
  [
    'no lease is longer than the terms allow',
    `${keeping(exact, 850)}\nbeat until +3600000\nwait 20000`,
    answersUntil(11_900, 12_000),
  ],
  [
    'only `cut` shortens a lease',
    `${keeping(exact, 850)}\nbeat until +9000\nwait 100\nbeat until +500\ntandemd renew +500 0\nwait 2900\nbeat cut +500\nwait 5000`,
    answersUntil(3_400, 3_500),
  ],
  ...['beat until +850', 'tandemd renew +850 0'].map(
    (line): Scene => [
      `"${line}" after the end of the lease revives nothing`,
      `${keeping(exact, 850)}\nfreeze 900\n${line}\nwait 500`,
      answersUntil(750, 850),
    ],
  ),
  [
    'an ended address gets no lease before tandemd knows of its end',
    `${keeping(exact, 850)}\nwait 1000\ntandemd renew +850 0\ntandemd keep ${one} leased\ntandemd hello\ntandemd hello`,
    seen => expect(seen.reports().slice(1)).toMatchObject([{ ended: [one] }, { kept: [] }]),
  ],
  [
    'nor while it is still on its interface, where it stays silent beside an address that has a lease',
    `${keeping(exact, 850)}\nfault refuse-removal ${times(9, '1').replaceAll('\n', ' ')}\nwait 900\ntandemd look
     tandemd renew +850 0\ntandemd keep ${one} leased ${other} leased\ntandemd look\ntandemd hello\nwait 3000`,
    seen => {
      expect(seen.reports().slice(2)).toMatchObject([{ ended: [one], isRemoving: true }, { kept: [other] }])
      answersUntil(750, 850)(seen)
      expect(seen.goneAtMs()).toBeLessThan(2_500)
    },
  ],
  [
    'the next address inherits no lease, neither from the last one nor from tandem-beat',
    `${keeping(exact, 850)}\nbeat until +9000\ntandemd keep\nbeat until +9000\ntandemd renew +500 0\ntandemd look`,
    seen => expect(lastReport(seen).untilMs).toBe(zeroMs + 500),
  ],
  [
    'a process without terms takes no order',
    `start\ntandemd renew +850 0\ntandemd keep ${one} leased\ntandemd hello`,
    seen => expect(lastReport(seen)).toMatchObject({ hasOrder: false, kept: [], ended: [] }),
  ],
  [
    'an address in maintenance answers by the longer lease',
    `${started(exact)}\ntables ${one} maintained ${other} leased\ntandemd renew +850 +6000
     tandemd keep ${one} maintained ${other} leased\ntandemd look\nadd ${one} 12\nadd ${other} 12\nwait 8000`,
    seen => {
      answersUntil(5_900, 6_000)(seen)
      expect(seen.lastAnswerMs(other)).toBeLessThanOrEqual(850)
    },
  ],
]

const gate: readonly Scene[] = [
  [
    'a long lease has no gap, although the rules have few long timers',
    `${keeping(exact, 850)}\nbeat until +2900\nwait 4000`,
    answersUntil(2_800, 2_900),
  ],
  ...[20, 100, 500].map(
    (ms): Scene => [
      `a sender that is frozen for ${ms} ms before its frame does not prolong the lease`,
      `${keeping(exact, 850)}\nfault freeze-before-leased ${ms}\nbeat until +852\nwait 0\nkill\nwait 2000`,
      answersUntil(750, 852, ['answers', 'silent']),
    ],
  ),
  [
    'a frame that comes after its ticket is sent again at once',
    `${keeping(exact, 850)}\nwait 500\nfault freeze-before-leased 30\nbeat until +850\nwait 0\nkill\nwait 2000`,
    answersUntil(1_200, 1_350, ['answers', 'silent']),
  ],
  [
    'a frame that the kernel holds up does not count under a later ticket',
    `${keeping(exact, 850)}\nfault delay-leased 700\nbeat until +852\nwait 690\ntandemd again\nwait 0\nkill\nwait 2000`,
    answersUntil(750, 852, ['answers', 'silent']),
  ],
  [
    'a sender that is always slow gets a longer ticket',
    `${keeping(exact, 850)}\nfault freeze-before-leased ${times(99, '60').replaceAll('\n', ' ')}\n${extended(20)}`,
    answersAlways,
  ],
  [
    'a renewal that has failed is repeated before the lease is over',
    `${keeping(exact, 850)}\nwait 500\nfault lose-frame 1 1 1\nbeat until +850\nwait 700`,
    answersAlways,
  ],
  [
    'new tables drop no packet',
    `${keeping(exact, 850)}\nflush\n${extended(20)}\ntables ${one} leased\n${extended(20)}`,
    answersAlways,
  ],
  [
    'without tables an address is removed at the end of its lease, and tandem-beat hears of its lifetime',
    `${keeping(exact, 850)}\nwait 200\nflush\nbeat until +850\nwait 2000`,
    seen => {
      answersUntil(1_050, 1_055, removed)(seen)
      expect(seen.of('beat').find(({ atMs }) => atMs === 200)?.what).toMatch(/^kept 1012\d\d\d$/)
    },
  ],
  [
    'tables that are left from other terms silence nothing',
    `${keeping(exact, 850)}\n${terms(byLifetime)}\n${times(10, 'beat until +7000\nwait 1000')}`,
    answersAlways,
  ],
  [
    'an address that needs no lease any more answers on',
    `${keeping(exact, 850)}\ntandemd keep\nwait 3000`,
    answersAlways,
  ],
  [
    'a timer that has run out during a pause is reported',
    `${keeping(exact, 850)}\nbeat until +2900\nwait 0\nfreeze 1500\ntandemd look`,
    seen =>
      expect(lastReport(seen)).toMatchObject({
        silentAtMs: zeroMs + 850,
        reopenedAtMs: zeroMs + 1_500,
        silentClasses: ['leased'],
      }),
  ],
  [
    'without tandemd, tandem-beat hears each second that this process lives',
    `${keeping(exact, 850)}\nbeat until +9000\nwait 6000`,
    seen => expect(seen.of('beat').filter(({ atMs }) => atMs > 2_000).length).toBeGreaterThanOrEqual(4),
  ],
]

const lifetimes: readonly Scene[] = [
  [
    'without nftables an address answers as long as its lease, and no lifetime outlasts that',
    `${keeping(byLifetime, 7_000)}\n${times(30, 'wait 1000\nbeat until +6500')}\nwait 3000\nkill\nwait 20000`,
    answersUntil(34_000, 36_500, removed),
  ],
  [
    'a lifetime that the kernel has set late is set again',
    `${keeping(byLifetime, 7_000)}\nfault wait-for-lock 1500\nwait 1755\nkill\nwait 20000`,
    answersUntil(5_000, 7_200, removed),
  ],
  [
    '`cut` shortens the lifetimes',
    `${keeping(byLifetime, 7_000)}\nwait 1000\nbeat cut +3000\nwait 100\nkill\nwait 20000`,
    answersUntil(3_000, 4_000, removed),
  ],
  [
    'so do shorter terms',
    `${keeping(byLifetime, 7_000)}\nwait 1000\ntandemd terms lifetime 2\nwait 100\nkill\nwait 20000`,
    answersUntil(3_000, 3_100, removed),
  ],
  ...[0, 300].map(
    (ms): Scene => [
      `a second address that begins with a short lifetime, ${ms} ms after the order, is renewed in time`,
      `${keeping(byLifetime, 7_000)}\nwait 400\nbeat until +7000\ntandemd keep ${one} leased ${other} leased\nwait ${ms}
       add ${other} 1\nwait 3000`,
      seen => expect(seen.story(other)).toEqual(['answers']),
    ],
  ),
  [
    'an address that is being stopped is left alone, and tandemd hears of a job that began before',
    `${keeping(byLifetime, 7_000)}\nwait 100\nfault wait-for-lock 100\nwait 200\ntandemd keep ${one} stopping\ntandemd look\nwait 200\ntandemd look
     mark released\nbeat cut +6000\nwait 1000`,
    seen => {
      expect(seen.reports().slice(1)).toMatchObject([{ isRenewing: true }, { isRenewing: false }])
      const later = seen.of('call').filter(({ atMs }) => atMs >= seen.markMs('released'))
      expect(later.filter(({ what }) => what.startsWith('set_lifetime'))).toEqual([])
    },
  ],
  [
    'an address that an operator has removed is not added again',
    `${keeping(byLifetime, 7_000)}\nwait 500\ndelete ${one}\n${times(10, 'wait 1000\nbeat until +7000')}`,
    answersUntil(500, 500, removed),
  ],
  [
    'an address of the host with another mask is not removed',
    `${keeping(exact, 850)}\nflush\nwait 200\nadd ${one} 9999 32 0\nwait 2000`,
    answersAlways,
  ],
  [
    'an expired lifetime is reported',
    `${keeping(byLifetime, 7_000)}\nwait 400\nbeat until +12000\nfreeze 7500\ntandemd look`,
    seen => expect(lastReport(seen).silentAtMs - zeroMs).toBeGreaterThan(6_000),
  ],
  ...['refuse-removal', 'interrupt-list', 'stop-child'].map(
    (fault): Scene => [
      `a removal is repeated after the fault "${fault}"`,
      `${keeping(exact, 850)}\nwait 800\nflush\nfault ${fault} 1\nwait 2000`,
      answersUntil(850, 1_000, removed),
    ],
  ),
]

const successors: readonly Scene[] = [
  ...[exact, byLifetime].map(
    (timing): Scene => [
      `after a hand-over at deadtime ${timing.deadtimeMs} ms, tandem-beat alone keeps the address for the whole bridge`,
      `${keeping(timing, 850, 2)}\nbeat until +11000\nwait 300\n${times(3, 'hand-over\nwait 2500')}\nbeat until +6000\nwait 9000`,
      seen => {
        expect(seen.story().lastIndexOf('answers')).toBe(0)
        expect(seen.lastAnswerMs()).toBeGreaterThan(12_500)
        expect(seen.lastAnswerMs()).toBeLessThan(13_820)
      },
    ],
  ),
  [
    'an address that has ended before a hand-over is still reported',
    `${keeping(exact, 850)}\nwait 1000\nhand-over\ntandemd renew +850 0\ntandemd keep ${one} leased\ntandemd hello`,
    seen => expect(lastReport(seen)).toMatchObject({ hasOrder: true, ended: [one], kept: [] }),
  ],
  [
    'and one that is reported, but still on its interface, is removed',
    `${keeping(byLifetime, 7_000)}\nwait 400\nfault refuse-removal 1\ntandemd end ${one}\ntandemd keep\ntandemd look\nhand-over\nwait 1000`,
    answersUntil(400, 600, removed),
  ],
  [
    'the next process removes the addresses at the end of the lease that the kernel shows',
    `${keeping(exact, 850)}\nwait 100\nstart\nflush\nwait 3000`,
    answersUntil(750, 855, removed),
  ],
  [
    'it takes no timer of a saved ruleset for a lease',
    `${keeping(exact, 850)}\nwait 100\nkill\ntimer 1 +604800000\ntimer 2 +604800000\nstart\nwait 3000`,
    answersUntil(100, 1_105, removed),
  ],
]

const pings: readonly Scene[] = [
  [
    'only the true reply of a ping node counts, from the time of its request',
    `${keeping(exact, 850)}\ntandemd pings 10.0.0.1\nbeat ping\nwait 30\nreply 10.0.0.2\nreply 10.0.0.1 other-nonce\nwait 30
     reply 10.0.0.1\nreply 10.0.0.1`,
    seen =>
      expect(seen.of('beat').filter(({ what }) => what.startsWith('pinged'))).toMatchObject([
        { atMs: 60, what: `pinged ${zeroMs}` },
      ]),
  ],
]

export const scenes = [...leases, ...gate, ...lifetimes, ...successors, ...pings]
