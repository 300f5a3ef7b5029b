/** For how long bin/last-resort waits for the daemons. The usual times: keepalive 1 s, deadtime 10 s, grace 14 s. */
import { expect } from 'vitest'
import type { Scene } from '../perlScenes.ts'
import {
  address,
  alive,
  at,
  beatPid,
  ended,
  ends,
  type Fact,
  file,
  held,
  host,
  on,
  runs,
  type Seen,
  takes,
  tandemd,
  web,
} from './play.ts'

/** The program looks every 100 ms, and then asks systemd once more. */
const givesUpAt =
  (ms: number, why = 'did not come back in time') =>
  (seen: Seen) => {
    expect(seen.gaveUpMs).toBeGreaterThanOrEqual(ms)
    expect(seen.gaveUpMs).toBeLessThanOrEqual(ms + 150)
    expect(seen.of('say')[0]).toBe(
      `the daemons of Tandem ${why}: this node now stops its resources, so that another node can start them`,
    )
  }

const stopsNothing = (seen: Seen) => {
  expect(seen.story(/^(say|run|signal|sent|write) /)).toEqual([])
  expect(seen.code).toBe(0)
}

const noBeat = ends(beatPid)
const lease = (value: number | string): Fact => ['lease', value]
const timed = (times: string, groups = web) => held(groups, { times })
const noGrace = '1000 10000 0 11000 2500 10000'
const shortDeadtime = '100 1000 14000 11000 1000 10000'

/** tandem-beat ends at the start, so the wait ends after 3.6 s. The question that follows takes until about 4.6 s. */
const slowLastLook = (...facts: readonly Fact[]) => host(noBeat, ...facts) + at(3_590, takes('systemctl show', 1_000))

export const outcomes: readonly Scene<Seen>[] = [
  ['nothing is stopped without the file held', host(file('held')), stopsNothing],
  ['nor if only groups in maintenance run', host(held('untouched db'), noBeat), stopsNothing],
  [
    'nor if both daemons come back',
    host(noBeat) + at(2_000, runs(71), held(web, { beat: 71 }), tandemd('active')),
    seen => {
      stopsNothing(seen)
      expect(seen.msOf('exit')).toBeLessThan(3_100)
    },
  ],
  ['nor if tandemd stops its groups meanwhile', host(noBeat) + at(2_000, file('held')), stopsNothing],
  [
    'nor if it does so during a question to systemd',
    host(tandemd('failed'), takes('systemctl show', 500)) + at(700, file('held')),
    stopsNothing,
  ],
  ['a tandemd without tandem-beat is not enough', host(noBeat, tandemd('active')), givesUpAt(3_600)],
  [
    'without a grace, tandem-beat is enough',
    host(timed(noGrace)),
    seen => {
      stopsNothing(seen)
      expect(seen.msOf('exit')).toBeLessThan(100)
    },
  ],
  [
    'systemd is asked about once a second',
    host(noBeat) + at(3_000, file('held')),
    seen => expect(seen.of('ask')).toHaveLength(3),
  ],
  [
    'a systemd that does not answer delays the stop by its limit',
    host(noBeat, takes('systemctl show', 60_000)),
    givesUpAt(10_000),
  ],
  [
    'a tandemd that systemd has given up is not awaited',
    host(tandemd('failed')),
    givesUpAt(1_000, 'cannot be started again'),
  ],
  ['nor is one that was stopped', host(tandemd('inactive'), timed(noGrace)), givesUpAt(1_000, 'were stopped')],
  ['the moment between two starts is no end', host(tandemd('failed')) + at(500, tandemd('active')), stopsNothing],
  [
    'nor is the wait of a job',
    host(tandemd('inactive'), ['tandemd.service Job', 17]) + at(5_000, tandemd('active')),
    stopsNothing,
  ],
  [
    'a start is repeated if its condition could not be executed',
    host(tandemd('inactive'), ['tandemd.service Result', 'exec-condition']) +
      on('done systemctl --no-block start tandemd', 0, tandemd('active')),
    seen =>
      expect(seen.story(/^(say|run|exit) /)).toEqual(['run systemctl --no-block start tandemd.service', 'exit 0']),
  ],
  [
    'an answer of systemd does not count after a further end',
    host(tandemd('active'), takes('systemctl show', 500)) + at(200, tandemd('activating'), ended('crashed')),
    seen => expect(seen.gaveUpMs).toBeGreaterThan(14_000),
  ],
  [
    'the last look sees daemons that have just come back',
    host(timed('1000 10000 3200 11000 2500 10000', address)) + at(3_100, tandemd('active')),
    stopsNothing,
  ],
  [
    'and a tandem-beat that came during the last question',
    slowLastLook(tandemd('active')) + at(4_000, runs(71), held(web, { beat: 71 })),
    stopsNothing,
  ],
  [
    'and an orderly restart during that question',
    slowLastLook(ended('restarted')) +
      at(4_000, ended('restarted'), held(web, { beat: 71 })) +
      at(5_000, runs(72), held(web, { beat: 72 }), tandemd('active')),
    stopsNothing,
  ],
  [
    'a tandemd that stops its groups itself is left alone',
    host(tandemd('deactivating'), ['tandemd.service SubState', 'stop']),
    stopsNothing,
  ],
  [
    'but not without tandem-beat',
    host(noBeat, tandemd('deactivating'), ['tandemd.service SubState', 'stop']),
    givesUpAt(3_600),
  ],
  [
    'a new tandem-beat counts although a full run folder names the former one',
    host(noBeat, tandemd('active'), ['tandem-beat.service ActiveState', 'active']) + at(1_000, alive(1_000)),
    stopsNothing,
  ],
  [
    'but not while tandemd hangs',
    host(noBeat, tandemd('active'), ['tandem-beat.service ActiveState', 'active'], alive(-100)),
    givesUpAt(3_600),
  ],
]

export const withoutTandemd: readonly Scene<Seen>[] = [
  ['tandemd has until the end of its grace', host(alive(-4_000)), givesUpAt(10_000)],
  // 14 s - 0.25 s for the last look of tandem-beat - 0.1 s of keepalive + 1 s of deadtime - 2 s.
  ['services get 2 s before another node may take over', host(timed(shortDeadtime)), givesUpAt(12_650)],
  ['addresses need no such time', host(timed(shortDeadtime, address)), givesUpAt(14_000)],
  [
    'a tandemd that has noted nothing may have hung for as long as systemd allows',
    host(file('alive')),
    givesUpAt(3_000),
  ],
  [
    'a tandemd that crashes again and again puts off nothing',
    host(ended('crashed')) + at(5_000, alive(5_000), ended('crashed')),
    givesUpAt(14_000),
  ],
  [
    'nor does an orderly restart after a crash',
    host(ended('crashed')) + at(5_000, alive(5_000), ended('restarted')),
    givesUpAt(14_000),
  ],
  [
    'after an orderly restart, each tandemd has its own grace',
    host(ended('restarted')) + at(5_000, alive(5_000), ended('restarted')),
    givesUpAt(19_000),
  ],
]

export const withoutBeat: readonly Scene<Seen>[] = [
  // Another node may take over after 9 s: the last heartbeat may be a keepalive old.
  ['tandem-beat has 40 % of the time until another node may take over', host(noBeat), givesUpAt(3_600)],
  ['it has all that time if only addresses run', host(noBeat, held(address)), givesUpAt(9_000)],
  ['but not if they have no lease', host(noBeat, timed(noGrace, address)), givesUpAt(3_600)],
  ['it has at most 15 s', host(noBeat, timed('1000 120000 140000 11000 2500 10000')), givesUpAt(15_000)],
  ['and at least 0.4 s', host(noBeat, timed('100 500 14000 11000 1000 10000')), givesUpAt(400)],
  ['a zombie is no tandem-beat', host(runs(beatPid, -5_000, 'Z')), givesUpAt(3_600)],
  ['nor is another process with its pid', host(runs(beatPid, -20)), givesUpAt(3_600)],
  ['the time counts from when tandem-beat was last seen', host() + at(2_050, noBeat), givesUpAt(5_600)],
  ['or from the start of this program, however slow that was', host(noBeat, runs(99, -2_000)), givesUpAt(1_600)],
  ['a start in the future does not count', host(noBeat, runs(99, 2_000)), givesUpAt(3_600)],
  ...(['hung', 'paused'] as const).map(
    (how): Scene<Seen> => [
      `a tandem-beat that has ${how} was silent before its end`,
      host(noBeat, ended(how)),
      givesUpAt(2_600),
    ],
  ),
  [
    'after a hang that took all the time, the wait is shorter still',
    host(noBeat, ended('hung'), timed(shortDeadtime)),
    givesUpAt(100),
  ],
  [
    'after an orderly restart, a tandem-beat counts that came and went unseen',
    host(noBeat, ended('restarted')) + at(2_050, held(web, { beat: 71 })),
    givesUpAt(5_600),
  ],
  ['after a crash it does not', host(noBeat, ended('crashed')) + at(2_050, held(web, { beat: 71 })), givesUpAt(3_600)],
  ['no other node takes over while the lease runs', host(noBeat, lease(20_000)), givesUpAt(8_000)],
  ['tandem-lease is asked again', host(noBeat) + at(2_000, lease(20_000)), givesUpAt(8_000)],
  ['its answer counts after its end too', host(noBeat, lease(20_000)) + at(1_000, ['lease']), givesUpAt(8_000)],
  ['half an answer does not count', host(noBeat, lease('says 60000')), givesUpAt(3_600)],
  [
    'a tandem-lease that hangs delays no stop',
    host(noBeat, lease('hangs'), timed('1000 9900 14000 11000 2500 10000')) +
      at(3_000, ['lease']) +
      at(3_500, lease('hangs')),
    seen => expect(seen.gaveUpMs).toBeLessThan(3_650),
  ],
  [
    'an orderly restart that was announced may be slow',
    host(noBeat, ended('restarted'), lease(21_000)),
    givesUpAt(10_000),
  ],
  ['but it leaves 2 s for the stops', host(noBeat, ended('restarted'), lease(11_000)), givesUpAt(9_000)],
  ['one that was not announced may not', host(noBeat, ended('restarted'), lease(9_500)), givesUpAt(3_800)],
  ['nor may the restart after a crash', host(noBeat, ended('crashed'), lease(21_000)), givesUpAt(8_400)],
]
