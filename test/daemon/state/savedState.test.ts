import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as v from 'valibot'
import { expect, test } from 'vitest'
import { summaryOf } from '../../../src/common/suspension.ts'
import type { GroupName } from '../../../src/common/types.ts'
import type { OwnSuspension } from '../../../src/core/events.ts'
import { nothingSaved } from '../../../src/core/state.ts'
import {
  restoredSuspension,
  StoredSuspension,
  savedOf,
  savedSchema,
  storedOf,
  storedSuspension,
} from '../../../src/daemon/state/savedState.ts'
import { openStateFile } from '../../../src/daemon/state/stateFile.ts'
import type { Clocks } from '../../../src/system/clock.ts'
import { alpha, beta } from '../../core/config.ts'
import { web } from '../cores.ts'

const suspension: OwnSuspension = {
  epoch: { counter: 3, minter: alpha },
  disarmedEndMs: 5_000_000,
  maintainedEndMs: 0,
  boundEndMs: 4_000_000,
  groups: [web],
  peerPledges: [
    {
      node: beta,
      reported: { epoch: { counter: 3, minter: alpha }, disarmedEndMs: 4_900_000, maintainedEndMs: 0, groups: [] },
    },
  ],
  disarmedWhy: 'switch',
}
const written: Clocks = { boot: 'one', monotonicMs: 3_000_000, wallMs: 1_000_000_000 }
const kept = storedSuspension(suspension, written)

test('after a restart of the manager the ends of suspensions are unchanged, whatever the wall clock says', () => {
  expect(restoredSuspension(kept, { boot: 'one', monotonicMs: 3_100_000, wallMs: 9_999_999_999 })).toEqual(suspension)
})

test('after a restart of the kernel the wall clock shows how much time has passed', () => {
  const now = { boot: 'two', monotonicMs: 20_000, wallMs: written.wallMs + 600_000 }
  const ends = { disarmedEndMs: 20_000 + 2_000_000 - 600_000, boundEndMs: 20_000 + 1_000_000 - 600_000 }
  expect(restoredSuspension(kept, now)).toMatchObject({
    ...ends,
    peerPledges: [{ reported: { disarmedEndMs: 20_000 + 1_900_000 - 600_000 } }],
  })
  expect(restoredSuspension(kept, { ...now, wallMs: written.wallMs + 6_000_000 })).toMatchObject({
    disarmedEndMs: 0,
    boundEndMs: 0,
  })
})

test('a wall clock that was set back makes no suspension longer', () => {
  const now = { boot: 'two', monotonicMs: 20_000, wallMs: written.wallMs - 86_400_000 }
  expect(restoredSuspension(kept, now).disarmedEndMs).toBe(20_000 + 2_000_000)
})

test('a suspension that is over is stored alike at any time, and stays over after a restart of the kernel', () => {
  const after = (ms: number): Clocks => ({ boot: 'one', monotonicMs: 5_000_000 + ms, wallMs: written.wallMs + ms })
  const over = storedSuspension(suspension, after(1))
  expect(storedSuspension(suspension, after(30_000))).toEqual(over)
  expect(restoredSuspension(over, after(60_000))).toEqual(suspension)
  expect(restoredSuspension(over, { ...written, boot: 'two' })).toMatchObject({ disarmedEndMs: 0, boundEndMs: 0 })
})

test('lost nodes count until the kernel is restarted, or the order has ended', () => {
  const lost = new Map([[beta, { sinceMs: 5, reason: 'burnt', votes: true }]])
  const stored = storedOf({ ...nothingSaved, lost }, written)
  expect(savedOf(stored, written).lost).toEqual(lost)
  expect(savedOf(stored, { ...written, boot: 'two' }).lost).toBeUndefined()
  expect(savedOf({ ...stored, ...storedOf(nothingSaved, written) }, written).lost).toBeUndefined()
})

test('the last moves count until the kernel is restarted', () => {
  const move = { owner: alpha, epoch: { counter: 3, minter: beta }, by: 'operator', because: 'moved' } as const
  const saved = { ...nothingSaved, moves: new Map([[web, move]]) }
  expect(savedOf(storedOf(saved, written), written)).toEqual(saved)
  expect(savedOf(storedOf(saved, written), { ...written, boot: 'two' })).toEqual(nothingSaved)
})

test('suspensions are saved with the other state; a file without them can be read', async () => {
  const path = mkdtempSync(join(tmpdir(), 'tandem-kept-'))
  try {
    writeFileSync(join(path, 'state.json'), '{"generation":4,"epochCeiling":16,"standby":false,"newestData":["web"]}\n')
    const disk = await openStateFile(path)
    expect(disk.trouble).toBeUndefined()
    expect(disk.kept.suspension).toBeUndefined()
    await disk.save({ suspension: kept })
    expect(JSON.parse(readFileSync(join(path, 'state.json'), 'utf8'))).toMatchObject({
      generation: 4,
      suspension: kept,
    })
    expect(restoredSuspension((await openStateFile(path)).kept.suspension!, written)).toEqual(suspension)
  } finally {
    rmSync(path, { recursive: true, force: true })
  }
})

test('each group keeps its end over a reboot, also from a file of version 5', () => {
  const { epoch } = suspension
  const orders = [
    { epoch, endMs: 9_000_000, groups: ['db' as GroupName], why: 'restore' },
    { epoch, endMs: 4_000_000, groups: ['web' as GroupName] },
  ]
  const reported = { epoch, ...summaryOf(orders), details: { orders, seen: [epoch] } }
  const own = { ...reported, boundEndMs: 0, peerPledges: [{ node: alpha, reported }] }
  const stored = v.parse(StoredSuspension, JSON.parse(JSON.stringify(storedSuspension(own, written))))
  stored.promises[0]!.maintainedEndMs = 4_000_000 // version 5 has the earliest end here
  expect(restoredSuspension(stored, written)).toMatchObject({
    ...reported,
    peerPledges: [{ reported: { maintainedEndMs: 9_000_000 } }],
  })
  expect(restoredSuspension(stored, { ...written, boot: 'two', monotonicMs: 0 })).toMatchObject({
    isGuess: true,
    details: { orders: [{ endMs: 6_000_000, why: 'restore' }, { endMs: 1_000_000 }] },
  })
})

test('a ban is kept until the next reboot', () => {
  const bans = [{ group: 'web' as GroupName, moves: 1, leftAtMs: 5, cause: 'lapses' as const, untilMs: 600_005 }]
  const stored = v.parse(
    v.object(savedSchema),
    JSON.parse(JSON.stringify(storedOf({ ...nothingSaved, bans }, written))),
  )
  expect([savedOf(stored, written).bans, savedOf(stored, { ...written, boot: 'two' }).bans]).toEqual([bans, undefined])
})

test('the file keeps its own names for pledges and ballots, and the order of its keys', () => {
  const epoch = { counter: 2, minter: alpha }
  const times = { warntimeMs: 5, deadtimeMs: 10 }
  const text = JSON.stringify(
    storedOf(
      {
        ...nothingSaved,
        known: { ...times, pings: false, mayPledge: false, splitPolicy: 'ask' },
        pledgedTo: [alpha],
        pledgedBy: [alpha],
        records: { pair: [alpha], isWhole: true, list: [{ id: 1, highestBallot: epoch, ballot: epoch, isSafe: true }] },
      },
      written,
    ),
  )
  expect(text).toContain('"pings":false,"promises":false,"splitPolicy":"ask"')
  expect(text).toContain('"promises":["alpha"],"promisers":{"boot":"one","nodes":["alpha"]}')
  expect(text).toContain('{"id":1,"promised":{"counter":2,"minter":"alpha"},"ballot":')
  const saved = savedOf(JSON.parse(text), written)
  expect([saved.known!.mayPledge, saved.records!.list[0]!.highestBallot]).toEqual([false, epoch])
  expect(JSON.stringify(storedOf(saved, written))).toBe(text)
})
