/** What the daemon makes of the record of who has the data: in its state file, for its agents, and in `tandem status`. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { watchCopies } from '../../../src/agents/drbd/care.ts'
import type { Saved } from '../../../src/core/events.ts'
import { savedOf, storedOf } from '../../../src/daemon/state/savedState.ts'
import { openStateFile } from '../../../src/daemon/state/stateFile.ts'
import { recordProblems } from '../../../src/views/records.ts'
import { away, type Sample, stateOf } from '../../agents/drbd/nine.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { alpha, beta } from '../../core/config.ts'
import { type Host, rivals, threeHosts, web } from '../../core/threeHosts.ts'

/** alpha goes on alone, and all three hosts know it. */
function withLonePrimary() {
  const hosts = threeHosts()
  hosts.primary.goAlone()
  hosts.talk(hosts.primary, hosts.secondary, hosts.witness)
  return hosts
}

describe('the state file', () => {
  const now = { boot: 'one', monotonicMs: 1, wallMs: 1 }
  function stateFolder() {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-records-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    const file = join(dir, 'state.json')
    return {
      file,
      write: async (saved: Saved) => (await openStateFile(dir)).save(storedOf(saved, now)),
      read: async () => savedOf((await openStateFile(dir)).kept, { ...now, boot: 'two' }),
      json: () => JSON.parse(readFileSync(file, 'utf8')),
    }
  }

  test('keeps the records over a reboot, and makes no pledge of them', async () => {
    const { primary, witness } = withLonePrimary()
    for (const { onDisk } of [primary, witness]) {
      const { write, read } = stateFolder()
      await write(onDisk)
      expect((await read()).records).toEqual(onDisk.records)
      expect(await read()).toMatchObject({ records: { isWhole: true, list: [{ only: alpha }] }, pledgedTo: [] })
    }
  })

  test('bars the old copy also without the records, until both nodes have all data again', async () => {
    const { primary, secondary, witness, talk } = withLonePrimary()
    const folders = new Map([primary, secondary, witness].map(host => [host, stateFolder()]))
    async function savedOn(host: Host) {
      await folders.get(host)!.write(host.onDisk)
      const { readableBy, newestData, marked = [] } = folders.get(host)!.json()
      return { readableBy, newestData, marked }
    }
    expect(await savedOn(primary)).toMatchObject({ readableBy: 5, newestData: [web], marked: [] })
    expect(await savedOn(secondary)).toMatchObject({ newestData: [], marked: [web] })
    primary.foundInSync()
    talk(primary, secondary, witness)
    for (const host of folders.keys())
      expect(await savedOn(host)).toEqual({ readableBy: 5, newestData: [], marked: [] })
  })

  test('of version 3 with a pledge opens, and the witness keeps that pledge', async () => {
    const { file, read, write } = stateFolder()
    const three = { version: 3, readableBy: 1, generation: 4, epochCeiling: 16, standby: false }
    writeFileSync(file, JSON.stringify({ ...three, newestData: [], halts: [], exempt: [beta] }))
    const { witness, restarted } = threeHosts()
    const upgraded = restarted({ ...witness, onDisk: await read() })
    expect(upgraded.c.lastReport).toMatchObject({ pledgedTo: [beta], lacksRecords: true })
    await write(upgraded.onDisk)
    expect(await read()).toMatchObject({ pledgedTo: [beta], records: { isWhole: false } })
  })

  test('loses the records when the witness has gone from ha.cf', async () => {
    const { onDisk } = withLonePrimary().secondary
    const { write, read } = stateFolder()
    await write(onDisk)
    await write({ ...onDisk, records: undefined })
    expect(await read()).not.toHaveProperty('records')
    expect((await read()).pledgedTo ?? []).toEqual([])
  })

  test('does not turn the dirty flag for version 3 into one that outlasts the record', () => {
    const { primary, secondary, witness, pass, restarted } = withLonePrimary()
    const next = restarted(secondary)
    primary.foundInSync()
    pass(6, primary, next, witness)
    expect([next.record(), next.onDisk.dirty ?? []]).toEqual(['both', []])
  })
})

describe('an agent', () => {
  test('takes a running partner for a writer only if the record has that partner alone', () => {
    expect(threeHosts().secondary.view().holderAfter(web, 0)).toBeUndefined()
    expect(withLonePrimary().secondary.view().holderAfter(web, 0)).toBe(alpha)
  })

  test('also does so if no new record could be saved, unless the partner is frozen', () => {
    const { primary, secondary, witness, pass } = threeHosts()
    primary.disk = 'full'
    primary.goAlone()
    pass(2, primary, secondary, witness)
    expect([secondary.record(), secondary.view().holderAfter(web, 0)]).toEqual(['both', alpha])
    primary.view().report(web, 'frozen', true)
    secondary.hear(primary)
    expect(secondary.view().holderAfter(web, 0)).toBeUndefined()
  })

  test('does not take a pledge of the witness to a dead partner for writes', () => {
    const { secondary, witness, pass } = threeHosts()
    pass(12, secondary)
    secondary.hear(witness, { pledgedTo: [alpha] })
    expect(secondary.view().holderAfter(web, 0)).toBeUndefined()
  })

  test('learns from the witness alone that its node has been replaced, once it misses its partner', () => {
    const { primary, secondary, witness, talk, pass } = rivals()
    secondary.goAlone()
    talk(secondary, witness)
    primary.hear(witness)
    expect(primary.view().replacedBy(web)).toBeUndefined()
    pass(4, primary)
    expect(primary.view().replacedBy(web)).toBe(beta)
  })
})

describe('the care for a DRBD primary', () => {
  const connected: Sample = { peers: { beta: {} } }
  const frozen: Sample = { suspended: 'fencing', peers: { beta: away } }
  function cared({ primary, group, clock: cores }: ReturnType<typeof threeHosts>, isFenced = false) {
    const clock = fakeClock(cores.nowMs)
    const drbd = { events: connected, kernel: connected, resumed: 0 }
    const ok = async () => ({ ok: true }) as const
    const end = watchCopies({
      ...{ groups: [group], clock, cluster: { ...primary.view(), isFenced: () => isFenced } },
      ...{ outdate: ok, giveUp: ok, checkCopy: ok, isBarred: () => false, say() {}, unreplicated() {} },
      ...{
        hasReconnected: () => false,
        hasNoSuccessor: () => false,
        unknownCopies: () => [],
        optionsOf: () => undefined,
      },
      copies: () => [['r0', stateOf(drbd.events)]],
      readNow: async () => stateOf(drbd.kernel),
      resume() {
        drbd.resumed++
        return ok()
      },
    })
    onTestFinished(end)
    return { drbd, wait: (ms: number) => clock.advance(ms) }
  }

  test('asks the kernel before it lets the partner back, because the events may be late', async () => {
    const hosts = withLonePrimary()
    const { primary, witness, talk } = hosts
    const { drbd, wait } = cared(hosts)
    drbd.kernel = { peers: { beta: away } }
    await wait(3_000)
    talk(primary, witness)
    expect(witness.record()).toBe(alpha)
    drbd.kernel = connected
    await wait(1_000)
    talk(primary, witness)
    expect(witness.record()).toBe('both')
  })

  test('leaves out a partner that is connected, but has lost its disk', async () => {
    const hosts = threeHosts()
    const { drbd, wait } = cared(hosts)
    drbd.events = drbd.kernel = { peers: { beta: { disks: ['Diskless'] } } }
    await wait(1_000)
    hosts.talk(hosts.primary, hosts.witness)
    expect(hosts.witness.record()).toBe(alpha)
  })

  test.each([true, false])('ends a freeze only when the record allows it; the peer is fenced: %s', async isFenced => {
    const hosts = threeHosts()
    const { drbd, wait } = cared(hosts, isFenced)
    drbd.events = drbd.kernel = frozen
    await wait(20_000)
    expect(drbd.resumed).toBe(0)
    hosts.talk(hosts.primary, hosts.witness)
    await wait(6_000)
    expect(drbd.resumed).toBe(1)
  })
})

describe('status', () => {
  test('warns of an earlier release, and names its host', () => {
    const { primary, witness } = threeHosts()
    expect(recordProblems(primary.c)).toEqual([])
    primary.hear(witness, { release: undefined })
    expect(recordProblems(primary.c)).toMatchObject([
      { code: 'UPGRADE', text: expect.stringContaining('an earlier release runs on gamma') },
    ])
  })

  test('warns on the primary that its writes would wait, if it cannot save a record', () => {
    const { primary, secondary } = threeHosts()
    for (const host of [primary, secondary]) {
      host.disk = 'full'
      host.post({ type: 'not-saved', why: 'ENOSPC' })
    }
    expect(recordProblems(primary.c)).toMatchObject([
      {
        code: 'RECORD',
        text: expect.stringMatching(/the writes of web wait: .* alpha cannot write its state folder$/),
      },
    ])
    expect(recordProblems(secondary.c)).toEqual([])
  })

  test('calls it an error when the writes do wait', () => {
    const { primary, secondary, pass } = threeHosts()
    secondary.disk = 'hangs'
    pass(11, primary, secondary)
    primary.goAlone()
    expect(recordProblems(primary.c)).toMatchObject([
      { level: 'error', code: 'RECORD', text: expect.stringMatching(/may confirm no write .* gamma is away$/) },
    ])
  })

  test('does not warn a second time of a host that is away', () => {
    const { primary, secondary, pass } = threeHosts()
    secondary.disk = 'hangs'
    pass(11, primary, secondary)
    expect([primary.record(), primary.c.groups.get(web)?.run.live]).toEqual(['both', 1])
    expect(recordProblems(primary.c)).toEqual([])
  })
})
