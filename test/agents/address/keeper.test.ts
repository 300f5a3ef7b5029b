/** Adding, removing and watching service addresses. */
import { beforeEach, describe, expect, test } from 'vitest'
import type { ServiceAddress } from '../../../src/agents/base/addresses.ts'
import { type FakeKeeper, fakeKeeper, nine, ten } from './fakeKeeper.ts'

let fake: FakeKeeper
beforeEach(() => {
  fake = fakeKeeper()
})

describe('changes by other programs', () => {
  const deleted = 'Deleted 2: eth0    inet 10.9.0.9/32 brd 10.9.0.255 scope global dynamic eth0'

  test('a start announces an address that another program has added before', async () => {
    fake.kernel.entries.push({ address: '10.9.0.1', prefix: 24, device: 'eth0', expiresMs: undefined })
    fake.kernel.entries.push({ address: '10.9.0.9', prefix: 32, device: 'eth0', expiresMs: undefined })
    expect(await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)).toEqual({ ok: true })
    expect(fake.announced).toEqual([['10.9.0.9']])
  })

  test.each([
    ['at once', '2: eth0    inet 10.9.0.9/32 scope global eth0', 1],
    ['later, if ip monitor has missed that', '', 31],
  ])('an address that was made permanent before the renewer saw it gets a lease %s', async (_, line, seconds) => {
    fake.kernel.entries.push({ address: '10.9.0.1', prefix: 24, device: 'eth0', expiresMs: undefined })
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 500)
    Object.assign(fake.kernel.entries[1]!, { expiresMs: undefined, deprecated: false })
    fake.keeper.monitorLine(line)
    await fake.clock.advance(seconds * 1_000)
    await fake.soon(fake.keeper.renew(fake.inMs(60_000)), 0)
    expect(fake.kernel.entries[1]).toMatchObject({ deprecated: true, expiresMs: expect.any(Number) })
  })

  test('a removed address is added again and announced at once', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    fake.kernel.entries.length = 0
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(20)
    expect(fake.types()).toEqual(['taken-away', 'restored'])
    expect(fake.kernel.has('10.9.0.9')).toBe(true)
  })

  test.each([
    ['before it listens', 0, 300],
    ['among too many events', 1_000, 30_000],
  ])('a removal that ip monitor misses %s is found by the next look at the network', async (_, atMs, lookMs) => {
    fake = fakeKeeper(0)
    await fake.soon(fake.keeper.add([nine], undefined), atMs)
    fake.kernel.entries.length = 0
    await fake.clock.advance(lookMs)
    expect(fake.types()).toEqual(['taken-away', 'restored'])
    expect(fake.kernel.has('10.9.0.9')).toBe(true)
  })

  test('a removed address is not added again if it may be held for less than a second', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(2_500)), 1_600)
    fake.kernel.entries.length = 0
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(20)
    expect(fake.types()).toEqual(['taken-away'])
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
  })

  test('a removed address is added again without a lease too', async () => {
    fake = fakeKeeper(0)
    await fake.soon(fake.keeper.add([nine], undefined), 0)
    fake.kernel.entries.length = 0
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(20)
    expect(fake.kernel.has('10.9.0.9')).toBe(true)
    expect(fake.kernel.entries[0]?.expiresMs).toBeUndefined()
  })

  test('without a lease too, it is added again as soon as that works', async () => {
    fake = fakeKeeper(0)
    const { device: _, prefix: __, ...plain } = nine
    await fake.soon(fake.keeper.add([plain], undefined), 0)
    fake.kernel.refused.add('10.9.0.9')
    fake.kernel.entries.length = 0
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(2_000)
    expect(fake.types()).toEqual(['taken-away', 'lost'])
    fake.kernel.refused.clear()
    await fake.clock.advance(1_000)
    expect(fake.types()).toEqual(['taken-away', 'lost', 'restored'])
    fake.kernel.entries.length = 0
    fake.kernel.hangs = true
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(500)
    fake.kernel.hangs = false
    await fake.clock.advance(2_000)
    expect(fake.kernel.has('10.9.0.9')).toBe(true)
  })

  test('a removed address returns to its interface, although the routes lead to another one meanwhile', async () => {
    fake.kernel.devices.push('eth1')
    const { device: _, ...plain } = nine
    await fake.soon(fake.keeper.add([plain], fake.inMs(60_000)), 0)
    fake.kernel.routes = [{ dst: 'default', dev: 'eth1' }]
    fake.kernel.entries.length = 0
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(20)
    expect(fake.kernel.entries).toMatchObject([{ address: '10.9.0.9', device: 'eth0' }])
  })

  test('in maintenance a removed address is not added again, and it is reported when an operator has added it', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    const renew = () =>
      fake.soon(
        fake.keeper.renew(fake.inMs(60_000), () => false),
        0,
      )
    await renew()
    const removed = fake.kernel.entries.splice(0)
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(20)
    await renew()
    expect(fake.types()).toEqual(['taken-away'])
    fake.kernel.entries.push(...removed)
    await renew()
    expect(fake.types()).toEqual(['taken-away', 'restored'])
  })

  test('an address that cannot be added again is reported as lost, with the reason', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    fake.kernel.entries.length = 0
    fake.kernel.refused.add('10.9.0.9')
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(100)
    expect(fake.reports.at(-1)).toMatchObject({ type: 'lost', text: expect.stringContaining('Permission denied') })
  })

  test('removals by this node and other addresses are ignored', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    await fake.soon(fake.keeper.remove([nine]), 0)
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0) // before the event about the removal arrives
    fake.announced.length = 0
    fake.keeper.monitorLine(deleted)
    fake.keeper.monitorLine('Deleted 2: eth0    inet 10.9.0.77/32 scope global eth0')
    fake.keeper.monitorLine('2: eth0    inet 10.9.0.9/32 brd 10.9.0.255 scope global dynamic eth0')
    await fake.clock.advance(100)
    expect(fake.types()).toEqual([])
    expect(fake.announced).toEqual([])
  })

  test('the addresses are checked after events may have been missed', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    fake.kernel.entries.length = 0
    fake.keeper.monitorEnded('ended with exit code 1')
    await fake.clock.advance(20)
    expect(fake.types()).toEqual(['note', 'taken-away', 'restored'])
  })

  test('where NetworkManager is in charge, a removed address waits for the address of the host', async () => {
    const own = { address: '10.9.0.1', prefix: 24, device: 'eth0', expiresMs: undefined }
    fake = fakeKeeper(0)
    fake.kernel.isManaged = true
    fake.kernel.entries.push(own)
    await fake.soon(fake.keeper.add([nine], undefined), 0)
    fake.kernel.entries.length = 0
    fake.keeper.monitorLine(deleted)
    await fake.clock.advance(60_000)
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
    expect(fake.keeper.handicap('10.9.0.9')).toContain('when NetworkManager has given eth0 its address')
    fake.kernel.entries.push(own)
    fake.keeper.monitorLine('2: eth0    inet 10.9.0.1/24 scope global eth0')
    await fake.clock.advance(500)
    expect([fake.kernel.has('10.9.0.9'), fake.keeper.handicap('10.9.0.9')]).toEqual([true, undefined])
  })

  test('a renewal that comes before the check of a removed address does not add it again', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    fake.kernel.entries.length = 0
    fake.keeper.monitorLine(deleted)
    await fake.soon(
      fake.keeper.renew(fake.inMs(60_000), () => false),
      1_000,
    )
    expect(fake.kernel.has('10.9.0.9')).toBe(false)
  })

  test('the addresses are announced again when the carrier is back', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    fake.announced.length = 0
    fake.keeper.monitorLine('2: eth0: <NO-CARRIER,BROADCAST,UP> mtu 1500 qdisc noqueue state DOWN')
    fake.keeper.monitorLine('2: eth0@if3: <BROADCAST,UP,LOWER_UP> mtu 1500 qdisc noqueue state UP')
    await fake.clock.advance(20)
    expect(fake.announced).toEqual([['10.9.0.9']])
  })
})

describe('a large batch', () => {
  const fifty = Array.from({ length: 50 }, (_, i): ServiceAddress => ({ ...nine, address: `10.9.0.${100 + i}` }))
  const addedLine = (address: string, device = 'eth0'): string =>
    `2: ${device}    inet ${address}/32 scope global ${device}`
  /** The keeper receives these events while `ip` is still running. */
  function duringAdd(...lines: readonly string[]): void {
    const respond = fake.kernel.respond
    fake.kernel.respond = (text, events) => {
      if (text.includes('addr replace')) for (const line of lines) fake.keeper.monitorLine(line)
      respond(text, events)
    }
  }

  test('each address is announced once when it is added, and all of them at the end', async () => {
    duringAdd(addedLine('10.9.0.101'), addedLine('10.9.0.100'))
    expect(await fake.soon(fake.keeper.add(fifty, fake.inMs(60_000)), 0)).toEqual({ ok: true })
    expect(fake.announcedOnce).toEqual(['10.9.0.101', '10.9.0.100'])
    expect(fake.announced).toEqual([fifty.map(({ address }) => address)])
  })

  test('early announcements skip other addresses, other interfaces, present addresses and later events', async () => {
    await fake.soon(fake.keeper.add([{ ...nine, address: '10.9.0.120' }], fake.inMs(60_000)), 0)
    duringAdd(addedLine('10.9.0.9'), addedLine('10.9.0.100', 'eth1'), addedLine('10.9.0.120'))
    await fake.soon(fake.keeper.add([...fifty, ten], fake.inMs(60_000)), 0)
    fake.keeper.monitorLine(addedLine('10.9.0.100'))
    expect(fake.announcedOnce).toEqual([])
  })

  test('ip gets the time to add or remove hundreds of addresses, and is not killed halfway', async () => {
    const all = Array.from({ length: 200 }, (_, i) => ({
      ...nine,
      prefix: 16,
      address: `10.9.${1 + (i >> 7)}.${1 + (i & 127)}`,
    }))
    const { respond } = fake.kernel
    fake.kernel.respond = (text, events) =>
      /addr (replace|del)/.test(text) ? fake.clock.after(300, () => respond(text, events)) : respond(text, events)
    expect(await fake.soon(fake.keeper.add(all, fake.inMs(60_000)), 2_000)).toEqual({ ok: true })
    expect(await fake.soon(fake.keeper.remove(all), 2_000)).toEqual({ ok: true })
    expect([fake.ip.kills, fake.writes(/addr replace/).length, fake.writes(/addr del/).length]).toEqual([0, 1, 1])
  })

  test('a smaller batch is announced at the end only', async () => {
    duringAdd(addedLine('10.9.0.100'))
    await fake.soon(fake.keeper.add(fifty.slice(0, 49), fake.inMs(60_000)), 0)
    expect(fake.announcedOnce).toEqual([])
    expect(fake.announced).toHaveLength(1)
  })
})

describe('adding and removing', () => {
  test('new addresses are added in one batch; present ones are not announced', async () => {
    fake.kernel.entries.push({
      address: '10.9.0.9',
      prefix: 24,
      device: 'eth0',
      expiresMs: undefined,
      deprecated: true,
    })
    expect(await fake.soon(fake.keeper.add([nine, ten], fake.inMs(60_000)), 0)).toEqual({ ok: true })
    expect(fake.writes(/replace/)).toHaveLength(1)
    expect(fake.announced).toEqual([['10.9.0.10']])
    expect(fake.kernel.entries.map(({ prefix }) => prefix)).toEqual([24, 32])
    expect(fake.sysctls.get('ipv4/conf/eth0/promote_secondaries')).toBe('1') // the /24 may be the primary one
  })

  test('requests of many groups go in one batch, and each gets its own answer', async () => {
    const eleven: ServiceAddress = { ...nine, address: '10.9.0.11' }
    const held = [nine, ten, eleven].map(one => fake.keeper.add([one], fake.inMs(60_000)))
    expect(await fake.soon(Promise.all(held), 0)).toEqual([{ ok: true }, { ok: true }, { ok: true }])
    expect(fake.writes(/replace/)).toHaveLength(1)
    expect(fake.announced).toEqual([['10.9.0.9', '10.9.0.10', '10.9.0.11']])
  })

  test('a group that fails does not fail the others of the batch', async () => {
    fake.kernel.refused.add('10.9.0.10')
    const held = Promise.all([fake.keeper.add([nine], fake.inMs(60_000)), fake.keeper.add([ten], fake.inMs(60_000))])
    expect(await fake.soon(held)).toEqual([
      { ok: true },
      { ok: false, why: '10.9.0.10 could not be added: RTNETLINK answers: Permission denied' },
    ])
    expect(fake.keeper.held().map(({ address }) => address)).toEqual(['10.9.0.9'])
    const mixed = Promise.all([
      fake.keeper.add([{ ...ten, device: 'eth7' }], undefined),
      fake.keeper.add([nine], undefined),
    ])
    expect(await fake.soon(mixed)).toMatchObject([
      { ok: false, why: 'there is no interface eth7 on this node' },
      { ok: true },
    ])
  })

  test('only requests with a time limit get a lease', async () => {
    const held = Promise.all([fake.keeper.add([nine], fake.inMs(60_000)), fake.keeper.add([ten], undefined)])
    expect(await fake.soon(held, 0)).toEqual([{ ok: true }, { ok: true }])
    expect(fake.kernel.entries.map(({ expiresMs }) => expiresMs)).toEqual([fake.inMs(3_000), undefined])
    expect([...fake.renewer.kept.keys()]).toEqual(['10.9.0.9@2'])
    expect(fake.keeper.remaining('10.9.0.10')).toBeUndefined()
  })

  test('the time limit of the last request in a batch counts', async () => {
    const held = Promise.all([fake.keeper.add([nine], fake.inMs(60_000)), fake.keeper.add([ten], fake.inMs(2_000))])
    await fake.soon(held, 0)
    expect(fake.keeper.remaining('10.9.0.9')).toBe(2)
  })

  test('a failure names the address and the reason', async () => {
    fake.kernel.refused.add('10.9.0.10')
    expect(await fake.soon(fake.keeper.add([nine, ten], fake.inMs(60_000)))).toEqual({
      ok: false,
      why: '10.9.0.10 could not be added: RTNETLINK answers: Permission denied',
    })
    expect(fake.keeper.held().map(({ address }) => address)).toEqual(['10.9.0.9'])
  })

  test('a removal succeeds only if the address is no longer shown', async () => {
    await fake.soon(fake.keeper.add([nine], fake.inMs(60_000)), 0)
    fake.kernel.refused.add('10.9.0.9')
    expect(await fake.soon(fake.keeper.remove([nine]))).toMatchObject({
      ok: false,
      why: expect.stringContaining('10.9.0.9 could not be removed'),
    })
    expect(fake.keeper.held()).toEqual([]) // and it is no longer renewed
    await fake.clock.advance(3_000)
    expect(await fake.soon(fake.keeper.remove([nine]))).toEqual({ ok: true })
  })

  test('a restarted manager reads the rest of the lease, and renews it', async () => {
    fake.kernel.entries.push({
      address: '10.9.0.9',
      prefix: 32,
      device: 'eth0',
      expiresMs: fake.inMs(3_000),
      deprecated: true,
    })
    await fake.soon(fake.keeper.resume([nine, ten]), 0)
    expect(await fake.soon(fake.keeper.adopt([nine, ten]), 0)).toEqual([{ status: 'running' }, { status: 'stopped' }])
    expect(fake.keeper.held()).toEqual([
      { address: '10.9.0.9', device: 'eth0', prefix: 32, writtenPrefix: 24, remainingSeconds: 2 },
    ])
    await fake.soon(fake.keeper.renew(fake.inMs(3_000)), 0)
    expect(fake.keeper.remaining('10.9.0.9')).toBe(3)
  })
})

test('status checks that wait together ask ip once, and each gets its own result', async () => {
  fake.kernel.entries.push({
    address: '10.9.0.10',
    prefix: 32,
    device: 'eth0',
    expiresMs: fake.inMs(3_000),
    deprecated: true,
  })
  const seen = await fake.soon(Promise.all([nine, ten].map(one => fake.keeper.adopt([one]))), 0)
  expect(seen).toEqual([[{ status: 'stopped' }], [{ status: 'running' }]])
  expect(fake.keeper.held().map(({ address }) => address)).toEqual(['10.9.0.10'])
  expect(fake.writes(/addr show/)).toHaveLength(1)
})
