import { describe, expect, test } from 'vitest'
import { takenInMs } from '../../src/beat/watchdog.ts'
import { ownGraceMs } from '../../src/membership/grace.ts'

const timing = { keepaliveMs: 1_000, warntimeMs: 3_000, deadtimeMs: 10_000, initdeadMs: 60_000 }
const shortest = { ...timing, deadtimeMs: 5_000 }

describe('how long this node may hold its groups, counted from a heartbeat', () => {
  test.each([
    ['all is well', timing, { managerAgeS: 0 }, 10],
    ['tandemd is restarted', timing, { managerAgeS: 4 }, 10],
    ['tandemd starts slowly after a crash', timing, { managerAgeS: 9 }, 10],
    ['tandemd does not come back: other nodes wait for the grace time and deadtime', timing, { managerAgeS: 15 }, 8],
    ['long after that', timing, { managerAgeS: 25 }, -2],
    [
      'tandemd does not come back, but its addresses do not expire: no node takes over',
      shortest,
      { managerAgeS: 99 },
      5,
    ],
    ['this node is cut off', timing, { managerAgeS: 0, takenInS: 4 }, 4],
    ['it is cut off, and tandemd hangs', timing, { managerAgeS: 3, takenInS: 1 }, 1],
  ])('%s', (_what, times, { managerAgeS, ...more }, seconds) => {
    const nowMs = 1_000_000
    const takenAtMs = 'takenInS' in more ? nowMs + more.takenInS * 1_000 : undefined
    expect(
      takenInMs({ managerSeenAtMs: nowMs - managerAgeS * 1_000, takenAtMs, graceMs: ownGraceMs(times) }, times, nowMs),
    ).toBe(seconds * 1_000)
  })
})

test.each([
  ['the witness still answers', [30, 1], 9],
  ['no peer answers any more', [30, 7], 3],
  ['no peer has answered this heartbeat process yet', [undefined, undefined], 2],
  ['one of three peers answers, so the others are no quorum', [1, 30, 30], 9],
  ['only one of four peers answers', [1, 6, 30, undefined], 4],
])('while the manager is away, answers extend its last limit: %s', (_what, agesS, seconds) => {
  const nowMs = 1_000_000
  const peers = agesS.map(ageS => ({ lastHeard: { echoedSentAtMs: ageS && nowMs - ageS * 1_000 } }))
  const signs = { managerSeenAtMs: nowMs - 7_000, takenAtMs: nowMs + 2_000, supportMs: 10_000, graceMs: 10_000, peers }
  expect(takenInMs(signs, timing, nowMs)).toBe(seconds * 1_000)
})
