import * as v from 'valibot'
import { describe, expect, test } from 'vitest'
import type { Assignment } from '../../../src/common/types.ts'
import { newRecorder, newStamp } from '../../../src/features/history/recorder.ts'
import type { HistoryRecord } from '../../../src/protocol/record.ts'
import { type ControlRequest, RequestSchema } from '../../../src/protocol/requests.ts'
import { loginName } from '../../../src/system/login.ts'
import { alpha, beta, type Core, db, newCore, web, wellCore } from '../../daemon/cores.ts'

/** Passes on what a core has said, as the daemon does. */
function recording(core: Core) {
  const records: HistoryRecord[] = []
  const stamp = newStamp('alpha', 'b00710ad', () => new Date(Date.UTC(2026, 10, 21)))
  const recorder = newRecorder(stamp, record => records.push(record))
  let read = core.effects.length
  recorder.look(core.cluster(), core.nowMs())
  return {
    recorder,
    records,
    /** What has come since, and its records. */
    look(): readonly HistoryRecord[] {
      const from = records.length
      for (const effect of core.effects.slice(read))
        if (effect.type === 'note') recorder.noted(effect.note, core.cluster(), core.nowMs())
      read = core.effects.length
      recorder.look(core.cluster(), core.nowMs())
      return records.slice(from)
    },
  }
}
const codes = (records: readonly HistoryRecord[]): string[] => records.map(({ code }) => code)

describe('the records of a death and its consequences', () => {
  const core = wellCore()
  const told = recording(core)
  core.silence(9_000)
  const late = told.look()
  core.silence(2_000)
  const dead = told.look()
  core.obey()
  const started = told.look()

  test('are in the order of the events', () => {
    expect([codes(late), codes(dead), codes(started)]).toEqual([
      ['node-late'],
      ['node-dead', 'assigned'],
      ['job-done', 'group-running'],
    ])
  })

  test('contain the time of the last heartbeat and the allowed silence', () => {
    const [death] = dead
    expect(death).toMatchObject({ v: 1, node: 'alpha', boot: 'b00710ad', peer: beta, limitMs: 10_000, level: 'WARN' })
    expect(death!.atMs - death!.lastHeardAtMs!).toBeGreaterThanOrEqual(10_000)
    expect(death!.text).toContain('is dead')
  })

  test('contain the whole decision', () => {
    const { move, event, group } = dead[1]!
    const { minter, counter } = core.cluster().groups.get(db)!.assignment.epoch
    expect([event, group]).toEqual([`db/${counter}.${minter}`, 'db'])
    expect(move).toMatchObject({ from: beta, to: alpha, by: 'policy', rule: 'owner-dead', decidedHere: true })
    expect(move!.because).toBe('beta died')
    expect(move!.ruleText).toMatch(/^When the node of a group is dead.*\.$/)
    expect(move!.inputs).toHaveLength(2)
  })

  test('assign every job to its move', () => {
    expect(started[0]).toMatchObject({ event: dead[1]!.event, group: db, level: 'debug' })
    expect(started[0]!.job).toEqual({ op: 'start', resources: ['db'], beganAtMs: core.nowMs(), ok: true })
    expect(started[1]).toMatchObject({ event: dead[1]!.event, text: 'db is running here' })
  })
})

describe('an order', () => {
  test('is recorded with its words and its moves', () => {
    const core = wellCore()
    const told = recording(core)
    core.order({ verb: 'takeover', scope: 'all' })
    const [order, move] = told.look()
    expect(order).toMatchObject({ code: 'ordered', groups: [db], words: 'takeover all' })
    expect(move).toMatchObject({ code: 'assigned', group: db, move: { rule: 'takeover', from: beta, to: alpha } })
    core.hear({ db: { state: 'stopping' } })
    core.hear({ db: { state: 'stopped' } })
    const [stopped] = told.look()
    expect(stopped).toMatchObject({ code: 'claim', claim: 'stopped', peer: beta, event: move!.event })
  })

  test.each([
    [{ verb: 'standby' }, 'ordered', 'ordered here: standby'],
    [{ verb: 'disarm', forMs: 60_000 }, 'ordered', 'ordered here: disarm --for 60s'],
    [{ verb: 'maintenance-off', group: 'none' }, 'refused', 'refused: maintenance off none'],
  ])('%j names its user, as one line of text', (typed, code, text) => {
    const core = wellCore()
    const told = recording(core)
    const sent = { verb: 'order', order: { ...typed, user: 'anna\n\u001b[2J' }, wait: false, timeoutMs: 0 }
    core.order((v.parse(RequestSchema, sent) as ControlRequest<'order'>).order)
    const [record] = told.look()
    expect(record).toMatchObject({ code, user: 'anna??[2J', text: expect.stringContaining(', by the user anna??[2J') })
    expect(record!.text).toContain(text)
  })

  test('behind sudo has the user who has logged in', () => {
    expect(loginName({ SUDO_USER: 'anna' })).toBe('anna')
  })

  test('is recorded with the reason if it is refused', () => {
    const core = wellCore()
    const told = recording(core)
    core.order({ verb: 'clear', group: 'nothing' as typeof web })
    expect(told.look()).toMatchObject([{ code: 'refused', words: 'clear', why: expect.stringContaining('no group') }])
  })
})

test('a move in the first report of another node is marked as earlier', () => {
  const assignment = { owner: beta, epoch: { counter: 7, minter: beta }, by: 'policy', because: 'owner-dead' } as const
  const core = newCore()
  const told = recording(core)
  core.obey()
  core.hear({ web: { assignment, state: 'running' } })
  const [move] = told.look().filter(({ code }) => code === 'assigned')
  expect(move).toMatchObject({ event: 'web/7.beta', move: { earlier: true } })
  expect(move!.text).toBe('web was already moved to beta before this node learnt of it (decided by beta): alpha died')
})

test('so is the move after its own death, however late the manager reads it', () => {
  const assignment = { owner: beta, epoch: { counter: 7, minter: beta }, by: 'policy', because: 'owner-dead' } as const
  const core = newCore()
  const told = recording(core)
  core.obey()
  core.hear({ web: { assignment, state: 'running' } })
  core.silence(2_000)
  expect(told.look().find(({ code }) => code === 'assigned')).toMatchObject({ move: { earlier: true } })
})

test('an address that was lost and came back is recorded with its group', () => {
  const core = wellCore()
  const told = recording(core)
  told.recorder.address(web, { type: 'expired', text: 'the kernel removed 10.0.0.9' }, core.nowMs())
  told.recorder.address(web, { type: 'restored', text: '10.0.0.9 is back' }, core.nowMs())
  expect(told.records).toMatchObject([
    { code: 'address-lost', group: web, level: 'WARN', text: 'the kernel removed 10.0.0.9' },
    { code: 'address-back', group: web, level: 'info', text: '10.0.0.9 is back' },
  ])
})

describe('a start that fails', () => {
  test('belongs to the move that it was started for, not to the next one', () => {
    const core = wellCore()
    const told = recording(core)
    core.order({ verb: 'takeover', scope: 'all' })
    core.hear({ db: { state: 'stopped' } })
    const event = told.look().find(({ code }) => code === 'assigned')!.event
    core.finish(db, { ok: false, why: 'no luck' })
    const after = told.look()
    expect(after.find(({ code }) => code === 'job-failed')).toMatchObject({ event, job: { ok: false, why: 'no luck' } })
    expect(after.find(({ code }) => code === 'group-failed')).toMatchObject({ event, level: 'CRIT', why: 'no luck' })
    core.obey()
    const [stopped, back] = told.look().filter(({ code }) => code === 'job-done' || code === 'assigned')
    expect(stopped).toMatchObject({ event, job: { op: 'stop' } })
    expect(back!.event).not.toBe(event)
    expect(back!.move?.rejected[0]).toMatchObject({
      choice: 'stay',
      node: alpha,
      why: 'alpha failed to start it: no luck',
    })
  })
})

describe('a group that waits', () => {
  test('is recorded once after two keepalives, and again when it no longer waits', () => {
    const core = newCore()
    const told = recording(core)
    core.obey()
    core.silence(1_000)
    expect(codes(told.look())).toEqual([])
    core.silence(500)
    told.look()
    core.silence(3_000)
    const waits = told.look().filter(({ code }) => code === 'waits')
    expect(waits.map(({ group }) => group)).toEqual([web, db])
    expect(waits[0]).toMatchObject({
      level: 'WARN',
      event: 'web/0.alpha',
      why: expect.stringContaining('waits for the first heartbeat of beta'),
    })
    core.silence(3_000)
    expect(codes(told.look())).toEqual([])
    core.hear()
    core.obey()
    expect(codes(told.look())).toContain('waits-no-longer')
  })

  test('names the living node where a stop failed, because only there the order helps', () => {
    const core = newCore()
    const told = recording(core)
    core.obey()
    core.hear({ web: { state: 'blocked' } })
    told.look()
    core.silence(2_500)
    expect(told.look().find(({ code }) => code === 'waits')?.why).toContain(
      'make sure that it is stopped there, then type there: tandem clear web',
    )
  })
})

describe('repeated records', () => {
  test('are limited to a few per minute, and the others are counted; deaths and moves are never dropped', () => {
    const core = wellCore()
    const told = recording(core)
    for (let i = 0; i < 9; i++) {
      core.silence(3_500)
      core.hear()
      told.look()
    }
    expect(codes(told.records).filter(code => code === 'node-late')).toHaveLength(5)
    core.silence(2_500)
    for (let i = 0; i < 9; i++) core.hear()
    for (let i = 0; i < 20; i++) core.hear()
    core.silence(3_500)
    told.look()
    const lates = told.records.filter(({ code }) => code === 'node-late')
    expect(lates).toHaveLength(6)
    expect(lates[5]!.unkept).toBe(4)
  })
})

test.each(['full-moon', 'constructor'])('a move for a reason that only a later version knows (%s)', because => {
  const core = wellCore()
  const told = recording(core)
  const { epoch } = core.cluster().groups.get(web)!.assignment
  const assignment: Assignment = {
    owner: beta,
    epoch: { counter: epoch.counter + 1, minter: beta },
    by: 'policy',
    because: because as Assignment['because'],
  }
  core.hear({ web: { assignment } })
  const [record] = told.look()
  const why = 'a later version of tandem decided this, for a reason that this version does not know'
  expect(record).toMatchObject({ code: 'assigned', text: `web goes to beta: ${why}`, move: { because: why } })
})
