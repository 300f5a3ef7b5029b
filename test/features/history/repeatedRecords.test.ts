import { describe, expect, test } from 'vitest'
import { recordOnce } from '../../../src/features/history/repeatedRecords.ts'
import type { HistoryRecord } from '../../../src/protocol/record.ts'

const move = (event: string, to = 'beta'): HistoryRecord =>
  ({ code: 'assigned', event, move: { to } }) as unknown as HistoryRecord
const other = { code: 'node-up' } as HistoryRecord

test('a move that is already recorded is dropped, even if it comes before the old records are read', async () => {
  const added: HistoryRecord[] = []
  const past = Promise.resolve([move('web/1.alpha'), other])
  const { add } = recordOnce(past, record => added.push(record))
  for (const record of [other, move('web/1.alpha'), move('web/2.beta')]) add(record)
  expect(added).toEqual([])
  await past
  expect(added).toEqual([other, move('web/2.beta')])
  for (const record of [move('web/2.beta'), move('web/1.alpha', 'gamma'), other]) add(record)
  expect(added.slice(2)).toEqual([move('web/1.alpha', 'gamma'), other])
})

describe('after a reload', () => {
  const node = (code: string, atMs: number, more: Partial<HistoryRecord> = {}): HistoryRecord =>
    ({ code, atMs, boot: 'one', peer: 'beta', ...more }) as HistoryRecord
  const up = (atMs: number, generation = 1) => node('node-up', atMs, { generation })
  const dead = (atMs: number, lastHeardAtMs: number) => node('node-dead', atMs, { lastHeardAtMs })

  /** Which records are kept if `past` is on disk already. */
  async function kept(past: readonly HistoryRecord[], ...records: readonly HistoryRecord[]) {
    const added: HistoryRecord[] = []
    const { add } = recordOnce(Promise.resolve(past), record => added.push(record))
    records.forEach(add)
    await Promise.resolve()
    return added
  }

  test('a node that is still up is not recorded again; a new start of that node is', async () => {
    expect(await kept([up(10)], up(20), up(30), up(40, 2))).toEqual([up(40, 2)])
  })

  test('a node that is still dead is not recorded again; its return and its next death are', async () => {
    expect(await kept([up(10), dead(30, 20)], dead(40, 20), up(50), dead(70, 60))).toEqual([up(50), dead(70, 60)])
    expect(await kept([dead(30, 20)], dead(70, 60))).toEqual([dead(70, 60)])
  })

  test('after a reboot of this node everything is recorded', async () => {
    const [again, gone] = [up(5), dead(9, 5)].map(record => ({ ...record, boot: 'two' }))
    expect(await kept([up(10)], again!)).toEqual([again])
    expect(await kept([dead(30, 20)], gone!)).toEqual([gone])
  })
})

test('at the end of the process all records that were kept back are passed on', () => {
  const added: HistoryRecord[] = []
  const { add, flush } = recordOnce(new Promise(() => undefined), record => added.push(record))
  add(other)
  flush()
  expect(added).toEqual([other])
})
