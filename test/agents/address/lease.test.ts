/** The leases of service addresses: how long they last, and what renews them. */
import { beforeEach, describe, expect, test } from 'vitest'
import { type FakeKeeper, fakeKeeper, nine, ten } from './fakeKeeper.ts'

let fake: FakeKeeper
beforeEach(() => {
  fake = fakeKeeper()
})

describe('the lease', () => {
  test.each([
    [60_000, 3],
    [2_999, 2],
    [1_000, 1],
  ])('held until %i ms from now: %i s', async (holdMs, seconds) => {
    expect(await fake.soon(fake.keeper.add([nine], fake.inMs(holdMs)), 0)).toEqual({ ok: true })
    expect(fake.writes(/replace/)).toEqual([expect.stringContaining(`valid_lft ${seconds} preferred_lft 0\n`)])
    expect(fake.keeper.remaining('10.9.0.9')).toBe(Math.round(holdMs / 1_000))
  })

  test('nothing is added for less than a second', async () => {
    expect(await fake.soon(fake.keeper.add([nine], fake.inMs(999)), 10_100)).toMatchObject({
      ok: false,
      why: expect.stringContaining('another node might soon take over'),
    })
    expect(fake.writes(/replace/)).toEqual([])
  })

  test('a start whose time has passed on a slow host waits for a renewal that allows a lease', async () => {
    const start = fake.keeper.add([nine], fake.inMs(999))
    await fake.soon(fake.keeper.renew(fake.inMs(500)), 1_000)
    expect(fake.writes(/replace/)).toEqual([])
    await fake.soon(fake.keeper.renew(fake.inMs(2_500)), 100)
    expect(await fake.soon(start, 10_000)).toEqual({ ok: true })
    expect(fake.writes(/replace/)).toEqual([expect.stringContaining('valid_lft 2 ')])
  })

  test('that start fails at once if the group shall no longer run here', async () => {
    const start = fake.keeper.add([nine], fake.inMs(999))
    await fake.soon(Promise.resolve())
    void fake.keeper.renew(fake.inMs(3_000), () => false)
    expect(await fake.soon(start, 100)).toMatchObject({ ok: false })
    expect(fake.writes(/replace/)).toEqual([])
  })

  test('there is no lease if deadtime is too short for one, or if the request has no time limit', async () => {
    await fake.soon(fake.keeper.add([nine], undefined), 0)
    expect(fake.kernel.entries[0]?.expiresMs).toBeUndefined()
    fake = fakeKeeper(0)
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    await fake.soon(fake.keeper.renew(fake.inMs(60_000)), 0)
    expect(fake.kernel.entries[0]?.expiresMs).toBeUndefined()
    expect(fake.writes(/replace/)).toHaveLength(1)
  })

  test('there is none for an address that is the source of routes, not even after a renewal', async () => {
    const lasting = { ...nine, lasts: true } as const
    await fake.soon(fake.keeper.add([lasting, ten], fake.inMs(60_000)), 0)
    await fake.soon(fake.keeper.renew(fake.inMs(60_000)), 0)
    expect(fake.kernel.entries.map(({ expiresMs }) => expiresMs !== undefined)).toEqual([false, true])
  })

  test('a renewal needs no `ip`, and two waiting renewals are one', async () => {
    await fake.soon(fake.keeper.add([nine, ten], fake.inMs(3_000)), 1_000)
    fake.renewer.lines.length = 0
    fake.ip.written.length = 0
    await fake.soon(Promise.all([fake.keeper.renew(fake.inMs(2_900)), fake.keeper.renew(fake.inMs(3_000))]), 0)
    expect([fake.renewer.lines, fake.ip.written]).toEqual([[`renew ${fake.inMs(3_000)} 0`, 'look'], []])
    expect(fake.keeper.remaining('10.9.0.10')).toBe(3)
  })

  test('lines that got no answer reach a renewer that has taken over from another', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(3_000)), 0)
    fake.keeper.usePingNodes(['10.9.0.254'])
    for (const isDown of [true, false]) {
      fake.renewer.isDown = isDown
      await fake.soon(fake.keeper.renew(fake.inMs(3_000)), 0)
    }
    expect(fake.renewer.lines).toContain('pings 10.9.0.254')
  })

  test('a refresh shows what the heartbeat process has allowed while the manager paused', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(3_000)), 1_000)
    fake.renewer.until.leased = fake.inMs(7_000)
    expect(fake.keeper.remaining(nine.address)).toBeLessThanOrEqual(3)
    await fake.soon(fake.keeper.refresh(), 0)
    expect(fake.keeper.remaining(nine.address)).toBe(7)
  })

  test('some addresses may be held longer than the others, also after a start', async () => {
    await fake.soon(fake.keeper.add([nine, ten], fake.inMs(2_000)), 0)
    const longer = { untilMs: fake.inMs(9_000), covers: (address: string) => address === ten.address }
    const remaining = () => [nine, ten].map(({ address }) => fake.keeper.remaining(address))
    await fake.soon(
      fake.keeper.renew(fake.inMs(2_500), () => true, longer),
      0,
    )
    expect(remaining()).toEqual([2.5, 9])
    await fake.soon(fake.keeper.add([nine], fake.inMs(2_500)), 0)
    expect(remaining()).toEqual([2.5, 9])
    await fake.soon(fake.keeper.renew(fake.inMs(500)), 0)
    expect(remaining()).toEqual([2.5, 2.5])
  })

  test('an address that is found without a lease gets one, even if the first attempt fails', async () => {
    fake.kernel.entries.push({ address: '10.9.0.1', prefix: 24, device: 'eth0', expiresMs: undefined })
    fake.kernel.entries.push({ address: '10.9.0.9', prefix: 32, device: 'eth0', expiresMs: undefined })
    await fake.soon(fake.keeper.adopt([nine]), 0)
    fake.kernel.refused.add(nine.address)
    await fake.soon(fake.keeper.renew(fake.inMs(3_000)), 0)
    fake.kernel.refused.clear()
    await fake.soon(fake.keeper.renew(fake.inMs(3_000)), 0)
    expect([fake.kernel.entries[1]?.expiresMs, fake.keeper.remaining(nine.address)]).toEqual([fake.inMs(3_000), 3])
  })

  test('a stop removes an address only when the renewer has finished with it', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    fake.renewer.says = { isRenewing: true }
    const stop = fake.keeper.remove([nine])
    await fake.clock.advance(1_000)
    expect([fake.writes(/addr del/), [...fake.renewer.kept.values()]]).toEqual([[], ['stopping']])
    fake.renewer.says = {}
    expect(await fake.soon(stop, 100)).toEqual({ ok: true })
    expect([fake.kernel.has(nine.address), fake.renewer.kept.size]).toEqual([false, 0])
  })

  test.each([
    [0, 100],
    [2_000, 1_000],
  ])('a renewer that has failed for %i ms gets its order within %i ms, without a renewal', async (downMs, withinMs) => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(600_000)), 0)
    fake.renewer.isDown = true
    await fake.soon(fake.keeper.renew(fake.inMs(600_000)), downMs)
    fake.renewer.restart()
    fake.renewer.isDown = false
    await fake.soon(Promise.resolve(), withinMs)
    expect(fake.renewer.hasOrder).toBe(true)
  })

  test('without a renewer no address is started, but a stop works', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(600_000)), 0)
    fake.renewer.isDown = true
    expect(await fake.soon(fake.keeper.remove([nine]), 0)).toEqual({ ok: true })
    const outcome = await fake.soon(fake.keeper.add([ten], fake.inMs(600_000)), 80_000)
    expect([outcome, fake.writes(/replace 10.9.0.10/)]).toEqual([{ ok: false, why: 'tandem-lease has ended' }, []])
  })

  test('a renewal adds an expired address again only if that is allowed', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(3_000)), 3_500)
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
    await fake.soon(fake.keeper.renew(fake.inMs(500)), 0)
    expect(fake.types()).toEqual(['expired'])
    expect(fake.keeper.isMissing(nine.address)).toBe(true)
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
    await fake.soon(fake.keeper.renew(fake.inMs(5_000)), 0)
    expect(fake.types()).toEqual(['expired', 'restored'])
    expect(fake.keeper.isMissing(nine.address)).toBe(false)
    expect(fake.announced).toEqual([['10.9.0.9'], ['10.9.0.9']])
  })

  test('in maintenance an expired address is added again, but not one that was removed before its lease ended', async () => {
    await fake.soon(fake.keeper.add([nine, ten], fake.inMs(3_000)), 0)
    const renew = (forMs: number, thenMs: number) =>
      fake.soon(
        fake.keeper.renew(fake.inMs(forMs), (_, hasExpired) => hasExpired === true),
        thenMs,
      )
    await renew(3_000, 0)
    fake.kernel.entries.splice(
      fake.kernel.entries.findIndex(({ address }) => address === ten.address),
      1,
    )
    fake.keeper.monitorLine('Deleted 2: eth0    inet 10.9.0.10/32 scope global dynamic eth0')
    await fake.clock.advance(4_000)
    expect(fake.kernel.has(nine.address)).toBe(false)
    await renew(5_000, 100)
    expect([fake.kernel.has(nine.address), fake.kernel.has(ten.address)]).toEqual([true, false])
  })

  test('a manager that hung reports when the address was lost, not when it noticed that', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(3_000)), 4_900)
    await fake.soon(fake.keeper.renew(fake.inMs(5_000)), 0)
    expect(fake.reports).toMatchObject([
      { type: 'expired', text: expect.stringMatching(/did not renew its lease in time \(1\.9 s ago\)$/) },
      { type: 'restored', text: '10.9.0.9 is back on eth0, after 1.900 s' },
    ])
  })

  test('an expired address is not added again while its group may run on another node; the others are renewed', async () => {
    await fake.soon(fake.keeper.add([nine, ten], fake.inMs(3_000)), 3_500)
    await fake.soon(
      fake.keeper.renew(fake.inMs(5_000), address => address === '10.9.0.10'),
      0,
    )
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
    expect(fake.kernel.has('10.9.0.10')).toBe(true)
    await fake.soon(
      fake.keeper.renew(fake.inMs(5_000), () => true),
      0,
    )
    expect(fake.kernel.has('10.9.0.9')).toBe(true)
  })

  test('the start of another address does not bring back one whose lease has ended; only a renewal does', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(3_000)), 3_500)
    await fake.soon(fake.keeper.add([ten], fake.inMs(5_000)), 0)
    fake.keeper.monitorLine('Deleted 2: eth0    inet 10.9.0.9/24 scope global eth0')
    await fake.soon(Promise.resolve(), 2_000)
    expect([fake.kernel.has('10.9.0.9'), fake.kernel.has('10.9.0.10')]).toEqual([false, true])
    await fake.soon(fake.keeper.renew(fake.inMs(5_000)), 0)
    expect(fake.kernel.has('10.9.0.9')).toBe(true)
  })

  test('the latest time limit counts for an address that is added again, even if it is an earlier one', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    await fake.soon(fake.keeper.renew(fake.inMs(1_500)), 0)
    fake.kernel.entries.length = 0
    fake.keeper.monitorLine('Deleted 2: eth0    inet 10.9.0.9/32 scope global eth0')
    await fake.clock.advance(20)
    expect(fake.writes(/replace/).at(-1)).toContain('valid_lft 1 ')
  })
})

describe('an `ip` process that does not answer', () => {
  test('is killed after 200 ms, and the next renewal reads the addresses with a new one', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 300)
    fake.kernel.hangs = true
    fake.keeper.monitorEnded('ended with exit code 1')
    await fake.clock.advance(160)
    expect(fake.ip.kills).toBe(0)
    await fake.clock.advance(60)
    expect(fake.ip.kills).toBe(1)
    fake.kernel.hangs = false
    fake.ip.written.length = 0
    await fake.soon(fake.keeper.renew(fake.inMs(60_000)), 0)
    expect([fake.ip.starts, fake.ip.written]).toEqual([2, ['addr show\n']])
  })

  test('does not end a lease, and a renewal that comes too late does not add an address again', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(3_000)), 0)
    fake.kernel.hangs = true
    for (let round = 0; round < 6; round++) {
      void fake.keeper.renew(fake.inMs(3_000))
      await fake.clock.advance(1_000)
    }
    expect(fake.kernel.has('10.9.0.9')).toBe(true)
    await fake.clock.advance(2_100)
    fake.kernel.hangs = false
    await fake.soon(fake.keeper.renew(fake.inMs(0)), 20_000)
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
  })

  test('is replaced: adding an address is tried once more, with the rest of the lease', async () => {
    fake.kernel.isSilent = true
    const adding = fake.keeper.add([nine], fake.inMs(2_100))
    await fake.clock.advance(150)
    fake.kernel.isSilent = false
    expect(await fake.soon(adding)).toEqual({ ok: true })
    expect(fake.ip.starts).toBe(2)
    expect(fake.writes(/replace/).at(-1)).toContain('valid_lft 1 ')
  })

  test('is asked until the time limit of a start, a stop or a check', async () => {
    fake.kernel.hangs = true
    const why = expect.stringMatching(/^ip did not answer within \d+ ms, killed$/)
    expect(await fake.soon(fake.keeper.add([nine], undefined), 80_000)).toEqual({ ok: false, why })
    expect(await fake.soon(fake.keeper.look([nine]), 40_000)).toEqual([{ status: 'unknown', why }])
    const stop = fake.keeper.remove([nine])
    await fake.clock.advance(40_000)
    fake.kernel.hangs = false
    expect(await fake.soon(stop, 20_000)).toEqual({ ok: true })
  })

  test('is read late: the lease counts from the command, not from the answer', async () => {
    const { respond } = fake.kernel
    fake.kernel.respond = (text, events) =>
      respond(text, { ...events, line: line => void fake.clock.after(150, () => events.line(line)) })
    await fake.soon(fake.keeper.add([nine], fake.inMs(3_000)), 2_000)
    expect(fake.keeper.remaining(nine.address)).toBe(1)
  })

  test('has added an address without saying so: the next attempt announces it', async () => {
    const { respond } = fake.kernel
    fake.kernel.respond = (text, events) => {
      fake.kernel.isSilent = text.includes('replace') && fake.ip.kills === 0
      respond(text, events)
    }
    expect(await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)))).toEqual({ ok: true })
    expect(fake.announced).toEqual([['10.9.0.9']])
  })

  test('gets more time only at the cost of the lease, which ends in time even if the command takes all of it', async () => {
    const { respond } = fake.kernel
    fake.kernel.respond = (text, events) => {
      if (!text.includes('replace')) respond(text, events)
      else if (fake.ip.kills > 0) fake.clock.after(700, () => respond(text, events))
    }
    const untilMs = fake.inMs(3_500)
    expect(await fake.soon(fake.keeper.add([nine], untilMs))).toEqual({ ok: true })
    expect(fake.kernel.entries[0]?.expiresMs).toBeLessThanOrEqual(untilMs)
  })
})

describe('an `ip` process that waits in the kernel, and carries out its command after it was killed', () => {
  /** Holds back the command of a second start. Returns a function that lets the process go on, and end. */
  async function holdBackStart(holdMs: number): Promise<() => void> {
    await fake.soon(fake.keeper.add([nine], fake.inMs(holdMs)), 0)
    const stuck = fake.ip.events!
    const { ended } = stuck
    stuck.ended = () => {}
    const { respond } = fake.kernel
    fake.kernel.respond = (text, events) => void (text.includes('replace') || respond(text, events))
    void fake.keeper.add([nine], fake.inMs(holdMs))
    await fake.clock.advance(190)
    fake.kernel.respond = respond
    const order = fake.writes(/replace/).at(-1)!
    await fake.clock.advance(20)
    return () => {
      fake.kernel.respond(order, stuck)
      ended('was killed by SIGKILL', false)
    }
  }

  test('does not bring an address back after its lease', async () => {
    const goOn = await holdBackStart(3_500)
    await fake.clock.advance(5_000)
    goOn()
    expect(fake.kernel.has('10.9.0.9')).toBe(true)
    await fake.clock.advance(0)
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
  })

  test('does not extend a lease', async () => {
    const untilMs = fake.inMs(3_500)
    const goOn = await holdBackStart(3_500)
    await fake.clock.advance(2_000)
    goOn()
    await fake.clock.advance(untilMs - fake.inMs(0))
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
  })

  test('delays the success of a stop until it has ended', async () => {
    const goOn = await holdBackStart(60_000)
    let isStopped = false
    void fake.keeper.remove([nine]).then(({ ok }) => {
      isStopped = ok
    })
    await fake.clock.advance(2_000)
    expect(isStopped).toBe(false)
    goOn()
    await fake.clock.advance(200)
    expect([isStopped, fake.kernel.has('10.9.0.9')]).toEqual([true, false])
  })
})
