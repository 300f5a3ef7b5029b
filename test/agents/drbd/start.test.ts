import { describe, expect, test } from 'vitest'
import { rememberBehind } from '../../../src/agents/drbd/behind.ts'
import { usualOperations } from '../../../src/config/operations.ts'
import { bindDrbd, type FakeDrbd, fakeHost, whyOf } from './fakeDrbd.ts'

async function started(more: Partial<FakeDrbd>) {
  const fake = fakeHost(more)
  const beganMs = fake.clock.nowMs()
  const outcome = await fake.finish(bindDrbd().start(fake.host, { holdUntilMs: undefined }))
  return { ...fake, outcome, why: whyOf(outcome), tookMs: fake.clock.nowMs() - beganMs }
}

describe('start without a connection, when an operator has declared the peer lost', () => {
  async function forced(more: Partial<FakeDrbd>, isLost = true, isBarred = false) {
    const { host, drbd, runs, finish } = fakeHost({ connection: 'Connecting', ...more })
    if (isBarred) await rememberBehind(host, 'r0', 'uncounted', 'no answer')
    drbd.answers.set('drbdadm primary', () => ({ code: runs.at(-1)!.includes('--force') ? 0 : 17, output: '' }))
    const cluster = { isLost: () => isLost, isAlive: () => false } as never
    const bound = bindDrbd(['r0'], { homes: ['alpha', 'beta'] as never })
    const { ok } = await finish(bound.start({ ...host, cluster }, { holdUntilMs: undefined }))
    return { ok, isForced: runs.includes('drbdadm primary --force r0') }
  }

  test.each(['Outdated', 'Consistent'])('%s is forced, but not without that order', async disk => {
    expect(await forced({ disk })).toEqual({ ok: true, isForced: true })
    expect(await forced({ disk }, false)).toEqual({ ok: false, isForced: false })
  })

  test('a copy that only Tandem bars is forced too', async () => {
    expect(await forced({}, true, true)).toEqual({ ok: true, isForced: true })
    expect(await forced({}, false, true)).toEqual({ ok: false, isForced: false })
  })

  test.each(['Inconsistent', 'Failed'])('%s is never forced', async disk => {
    expect(await forced({ disk })).toEqual({ ok: false, isForced: false })
  })

  test('nothing is forced if DRBD reaches the peer after all', async () => {
    expect(await forced({ disk: 'Outdated', connection: 'Connected' })).toEqual({ ok: false, isForced: false })
  })
})

describe('start, by the state of the disk', () => {
  test('UpToDate is made primary', async () => {
    const { outcome, drbd } = await started({})
    expect(outcome).toEqual({ ok: true })
    expect(drbd.role).toBe('Primary')
  })

  test('a primary is left alone', async () => {
    const { outcome, runs } = await started({ role: 'Primary', disk: 'Diskless' })
    expect(outcome).toEqual({ ok: true })
    expect(runs).toEqual(['drbdsetup events2 --now r0'])
  })

  test.each([
    ['Inconsistent', 'drbdadm adjust r0'],
    ['Outdated', 'the peer has newer data'],
    ['Failed', 'drbdadm attach r0'],
  ])('%s is refused at once, without a command', async (disk, expected) => {
    const { why, runs, tookMs } = await started({ disk, connection: 'Connecting' })
    expect(why).toContain(expected)
    expect(why).toContain(disk)
    expect(runs).not.toContain('drbdadm primary r0')
    expect(tookMs).toBeLessThan(1_000)
  })

  test('Consistent: DRBD and its fence-peer handler decide', async () => {
    const { why, runs } = await started({ disk: 'Consistent', connection: 'Connecting' })
    expect(runs).toContain('drbdadm primary r0')
    expect(why).toContain('Need access to UpToDate data')
  })

  test('waits for a running resync, but no longer than sync_wait', async () => {
    const target = { disk: 'Inconsistent', replication: 'SyncTarget', peerRole: 'Secondary' }
    const slow = await started(target)
    expect(slow.why).toContain('a resync from its peer is running')
    expect(slow.tookMs).toBeGreaterThanOrEqual(10_000)
    const { host, drbd, clock, finish, changed } = fakeHost(target)
    clock.after(4_000, () => {
      drbd.disk = 'UpToDate'
      changed()
    })
    expect(await finish(bindDrbd().start(host, { holdUntilMs: undefined }))).toEqual({ ok: true })
    expect(drbd.role).toBe('Primary')
  })

  test('exit code 17 fails at once', async () => {
    const { host, drbd, runs, finish } = fakeHost()
    drbd.answers.set('drbdadm primary', () => {
      drbd.disk = 'Outdated'
      return { code: 17, output: '0: State change failed: (-2) Need access to UpToDate data\n' }
    })
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain('the peer has newer data')
    expect(runs.filter(run => run === 'drbdadm primary r0')).toHaveLength(1)
  })

  test('waits until DRBD notices that a primary peer has died', async () => {
    const { host, drbd, clock, finish, changed } = fakeHost({ peerRole: 'Primary' })
    clock.after(3_200, () => {
      drbd.connection = 'Connecting'
      changed()
    })
    const beganMs = clock.nowMs()
    expect(await finish(bindDrbd().start(host, { holdUntilMs: undefined }))).toEqual({ ok: true })
    expect(clock.nowMs() - beganMs).toBeLessThan(3_500)
  })

  test('fails when the peer is still primary after the time that DRBD needs to notice its death', async () => {
    const { why, tookMs } = await started({ peerRole: 'Primary' })
    expect(why).toContain('the peer is still primary of r0 after 4.5 s; type on the peer: drbdadm secondary r0')
    expect(tookMs).toBeGreaterThanOrEqual(4_500) // ping-int 2 s, ping-timeout 0.5 s, timeout 2 s
    expect(tookMs).toBeLessThan(6_000)
  })

  test('does not become primary beside a primary peer, even if the configuration allows two of them', async () => {
    const { host, drbd, runs, finish } = fakeHost({ peerRole: 'Primary' })
    drbd.answers.set('drbdadm primary', () => {
      drbd.role = 'Primary'
      return { code: 0, output: '' }
    })
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain(
      'the peer is still primary of r0 after 4.5 s; type on the peer: drbdadm secondary r0',
    )
    expect(runs).not.toContain('drbdadm primary r0')
  })

  test('fails at once if the fence-peer handler could not outdate the peer', async () => {
    const { host, drbd, runs, finish } = fakeHost({ connection: 'Connecting' })
    drbd.answers.set('drbdadm primary', () => ({
      code: 11,
      output: '0: State change failed: (-7) Refusing to be Primary while peer is not outdated\n',
    }))
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain('fence-peer handler')
    expect(runs.filter(run => run === 'drbdadm primary r0')).toHaveLength(1)
  })

  test('ends a hanging drbdadm at the time limit of the start', async () => {
    const { host, drbd, clock, finish } = fakeHost()
    drbd.answers.set('drbdadm primary', () => 'hangs')
    const beganMs = clock.nowMs()
    const bound = bindDrbd(['r0'], { operations: { ...usualOperations, startTimeoutMs: 20_000 } })
    expect(whyOf(await finish(bound.start(host, { holdUntilMs: undefined })))).toContain('still running after')
    expect(clock.nowMs() - beganMs).toBeLessThanOrEqual(20_500)
  })
})

describe('start, with a split brain', () => {
  const log = '[ 9.1] block drbd0: Split-Brain detected but unresolved, dropping connection!\n'
  test('fails while it is unresolved, and the error contains the commands to type', async () => {
    const { why, runs } = await started({ connection: 'StandAlone', log })
    expect(why).toContain('has a split brain')
    expect(why).toContain('drbdadm connect --discard-my-data r0')
    expect(runs).not.toContain('drbdadm primary r0')
  })
  test('succeeds after it was resolved', async () => {
    const solved = `${log}[10.0] block drbd0: Split-Brain detected, manually solved. Sync from this node\n`
    expect((await started({ connection: 'StandAlone', log: solved })).outcome).toEqual({ ok: true })
  })
  test('succeeds if the resource is only StandAlone, and logs that the peer gets no copy', async () => {
    const { outcome, notes } = await started({ connection: 'StandAlone' })
    expect(outcome).toEqual({ ok: true })
    expect(notes).toEqual([
      expect.stringContaining('the peer gets no copy of new data until you type on this node: drbdadm adjust r0'),
    ])
  })
})

describe('start, when the resource is down', () => {
  test('loads the module, brings it up and waits for the peer', async () => {
    const fake = fakeHost({ isUp: false, loaded: false, connection: 'Connecting' })
    const { host, drbd, runs, clock, finish } = fake
    clock.after(2_000, () => {
      drbd.connection = 'Connected'
    })
    expect(await finish(bindDrbd().start(host, { holdUntilMs: undefined }))).toEqual({ ok: true })
    expect(runs.filter(run => /modprobe|drbdadm/.test(run))).toEqual([
      'modprobe drbd',
      'drbdadm up r0',
      'drbdadm primary r0',
    ])
    expect(clock.nowMs()).toBeGreaterThanOrEqual(1_002_000)
  })

  test('does not become primary if the peer connects as primary meanwhile, even if two of them are allowed', async () => {
    const { host, drbd, runs, clock, finish } = fakeHost({ isUp: false, connection: 'Connecting', peerRole: 'Primary' })
    drbd.answers.set('drbdadm primary', () => ({ code: 0, output: '' }))
    clock.after(2_000, () => {
      drbd.connection = 'Connected'
    })
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain(
      'the peer is still primary of r0',
    )
    expect(runs).not.toContain('drbdadm primary r0')
  })

  test('waits for the peer no longer than connect_wait', async () => {
    const { outcome, tookMs } = await started({ isUp: false, connection: 'Connecting' })
    expect(outcome).toEqual({ ok: true })
    expect(tookMs).toBeGreaterThanOrEqual(5_000)
    expect(tookMs).toBeLessThan(6_000)
  })

  /** Tandem has brought the resource up before the start, as after a boot. */
  async function startedBeside(isAlive: boolean, more: Partial<FakeDrbd>, connectMs = 2_000) {
    const { host, drbd, clock, finish } = fakeHost({ connection: 'Connecting', peerDisk: 'DUnknown', ...more })
    const beganMs = clock.nowMs()
    clock.after(connectMs, () =>
      Object.assign(drbd, { connection: 'Connected', disk: 'UpToDate', peerDisk: 'UpToDate' }),
    )
    const bound = bindDrbd(['r0'], { node: 'alpha', homes: ['alpha', 'beta'] })
    const beside = { ...host, cluster: { isLost: () => false, isAlive: node => isAlive && node === 'beta' } }
    expect(await finish(bound.start(beside, { holdUntilMs: undefined }))).toEqual({ ok: true })
    return clock.nowMs() - beganMs
  }

  test.each(['Consistent', 'UpToDate'])(
    'a %s copy that is up waits for its connection to a living node',
    async disk => {
      expect(await startedBeside(true, { disk })).toBeGreaterThanOrEqual(2_000)
    },
  )

  test('a Consistent copy also waits for the next tries of DRBD, because the handler would keep it from connecting', async () =>
    expect(await startedBeside(true, { disk: 'Consistent' }, 25_000)).toBeGreaterThanOrEqual(25_000))

  test.each([
    ['a dead node', false, {}],
    ['a copy that is known to be outdated', true, { peerDisk: 'Outdated' }],
    ['a connection that DRBD does not try', true, { connection: 'StandAlone' }],
  ])('it does not wait for %s', async (_, isAlive, more) => {
    expect(await startedBeside(isAlive, more)).toBeLessThan(1_000)
  })

  test('fails without a module', async () => {
    const { host, drbd, finish } = fakeHost({ loaded: false })
    drbd.answers.set('modprobe drbd', () => ({ code: 1, output: 'modprobe: FATAL: Module drbd not found\n' }))
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toMatch(
      /cannot load the kernel module drbd: .*Module drbd not found.*drbd-dkms/,
    )
  })

  test.each([
    [1, "'r0' not defined in your config (for this host).", '/etc/drbd.d has no resource r0 for this host'],
    [1, 'no resources defined!', 'has no resource r0'],
    [10, 'drbd.d/r0.res:1: Parse error: ..', '"drbdadm dump" shows what DRBD reads'],
    [1, 'No valid meta data found', 'drbdadm create-md r0'],
  ])('explains exit code %i: %s', async (code, output, expected) => {
    const { host, drbd, finish } = fakeHost({ isUp: false })
    drbd.answers.set('drbdadm up', () => ({ code, output: `${output}\n` }))
    const why = whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))
    expect(why).toContain(output)
    expect(why).toContain(expected)
  })

  test('attaches a detached disk', async () => {
    const { outcome, runs } = await started({ disk: 'Diskless' })
    expect(outcome).toEqual({ ok: true })
    expect(runs).toContain('drbdadm attach r0')
  })
})

test('a copy whose blocks are not counted is noted in the file of earlier releases', async () => {
  const { host } = fakeHost({})
  await rememberBehind(host, 'r0', 'uncounted', 'no answer')
  expect(host.lasting.read('drbd-r0.unchecked')).toBe('no answer\n')
})
