/** The outdating of a copy, against answers of the real DRBD 9.3.3 in `recorded/`. */
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Host } from '../../../src/agents/base/host.ts'
import { drbdCopies } from '../../../src/agents/drbd/copies.ts'
import { drbdEvents } from '../../../src/agents/drbd/events.ts'
import { settingsOf } from '../../config/reading.ts'
import { bindDrbd, fakeHost, filesInMemory, whyOf } from './fakeDrbd.ts'
import { away, events, none } from './nine.ts'
import { eventsIn, recorded, statesAfter } from './recordings.ts'

const cut = eventsIn('two-link-cut-secondary')
const outdated = eventsIn('two-outdated')
const down = eventsIn('two-down')
const well = eventsIn('two-well-secondary')
const fine = { code: 0, output: '' }

const { groups } = settingsOf({ haResources: 'alpha name=web drbddisk::r0\n' })
const web = groups[0]!.name

/** The waiting node. Its drbdsetup outdates nothing until a test says otherwise. */
function waitingNode(first: string, files: Partial<Pick<Host, 'lasting' | 'sinceBoot'>> = {}) {
  const fake = fakeHost({ version: 9 })
  const host = { ...fake.host, ...files }
  const { answers } = fake.drbd
  let now = first
  answers.set('drbdsetup events2', () => ({ code: 0, output: now }))
  answers.set('drbdadm outdate', () => recorded('two-link-cut-secondary', 'drbdadm -v outdate r0'))
  answers.set('drbdsetup outdate', () => ({ code: 11, output: 'State change failed\n' }))
  host.use(drbdEvents).states = () => statesAfter(now)
  const bound = bindDrbd()
  return {
    host,
    answers,
    runs: fake.runs,
    clock: fake.clock,
    copies: drbdCopies(new Map([[web, [bound]]]), host, groups),
    show(next: string) {
      now = next
      fake.changed()
    },
    outdatings: () => fake.runs.filter(run => run.includes('outdate')),
    outdate: async () => whyOf(await fake.finish(bound.outdate(host, 'r0'))),
    start: async () => whyOf(await fake.finish(bound.start(host))),
    ready: () => fake.finish(bound.ready!(host)),
  }
}

test('a copy that is up is outdated by drbdsetup, because drbdadm cannot do that', async () => {
  const node = waitingNode(cut)
  node.answers.set('drbdsetup outdate', () => {
    node.show(outdated)
    return fine
  })
  expect(await node.outdate()).toBe('it succeeded')
  expect(node.outdatings()).toEqual(['drbdsetup outdate 0'])
  expect(await node.start()).toContain('r0 is Outdated on this node')
})

test('each volume is outdated by its minor number, and each must be outdated afterwards', async () => {
  const withDisks = (...disks: string[]): string =>
    events({ role: 'Secondary', disks, peers: { alpha: away } }).replaceAll('minor:', 'minor:1')
  const node = waitingNode(withDisks('UpToDate', 'UpToDate'))
  node.answers.set('drbdsetup outdate', () => {
    node.show(withDisks('Outdated', 'UpToDate'))
    return fine
  })
  expect(await node.outdate()).toContain('but r0 is UpToDate')
  expect(node.outdatings()).toEqual(['drbdsetup outdate 10', 'drbdsetup outdate 11'])
})

test('a copy that is down is outdated by drbdadm', async () => {
  const node = waitingNode(down)
  for (const command of ['drbdadm outdate', 'drbdadm dstate'])
    node.answers.set(command, () => recorded('two-down', `${command} r0`))
  expect(await node.outdate()).toBe('it succeeded')
  expect(node.outdatings()).toEqual(['drbdadm outdate r0'])
  expect(node.copies.problems()).toEqual([])
})

describe('a disk that has failed, and cannot note that it misses writes', () => {
  const detached = (state: string): string => state.replace(' disk:UpToDate', ' disk:Diskless')
  const primary = events({ peers: { beta: {} } })
  const barred = /lacks the data that were written while its disk was detached/

  function seeing(...states: string[]) {
    const node = waitingNode(states[0]!)
    for (const state of states) node.show(state)
    return node
  }

  test.each([
    ['a secondary', detached(well)],
    ['a primary that wrote to the other disk', detached(primary)],
  ])('does not take over when it works again, also after a reboot: %s', async (_what, state) => {
    const node = seeing(state)
    await node.clock.advance(1)
    node.show(cut)
    expect(await node.start()).toMatch(barred)
    expect(await waitingNode(cut, { lasting: node.host.lasting }).start()).toMatch(barred)
  })

  test('does not keep its own group from moving away', () =>
    expect(seeing(detached(primary)).copies.whyNoMove(web, 'beta' as never)).toBeUndefined())

  test.each([
    ['it has caught up', [detached(well), well]],
    ['it was the last good one', [detached(well).replace('peer-disk:UpToDate', 'peer-disk:Diskless')]],
    ['nobody was primary', [detached(well).replace('role:Primary', 'role:Secondary')]],
  ])('may take over if %s', async (_what, states) => {
    const node = seeing(...states)
    await node.clock.advance(1)
    node.show(cut)
    expect(await node.start()).toBe('it succeeded')
  })

  test('is barred if the other node runs the group without a connection', async () => {
    const node = waitingNode(detached(cut))
    const cluster = { report: () => {}, holderAfter: () => 'alpha' } as never
    const end = node.copies.watch({ clock: node.clock, cluster, say: () => {}, unreplicated: () => {} })
    await node.clock.advance(3_000)
    end()
    node.show(cut)
    expect(await node.start()).toMatch(/lacks data/)
  })
})

test('two outdated copies that are connected get advice of their own', async () => {
  const both = events({ role: 'Secondary', disks: ['Outdated'], peers: { alpha: { disks: ['Outdated'] } } })
  expect(await waitingNode(both).start()).toMatch(
    /so is the connected copy.*drbdadm disconnect r0 && drbdadm primary --force r0; drbdadm adjust r0/,
  )
})

describe('a copy whose state is unknown, because drbdsetup does not run', () => {
  async function unknownFor(ms: number, writesAlone: boolean) {
    const node = waitingNode(well)
    const follow = (following: boolean) => Object.assign(node.host.use(drbdEvents), { following })
    follow(false)
    node.answers.set('drbdsetup events2', () => ({ code: 127, output: '' }))
    const holderAfter = (_: string, afterMs: number) => (node.clock.nowMs() > afterMs ? 'alpha' : undefined)
    const cluster = { report: () => {}, holderAfter, writesAlone: () => writesAlone } as never
    const end = node.copies.watch({ clock: node.clock, cluster, say: () => {}, unreplicated: () => {} })
    await node.clock.advance(ms)
    end()
    node.show(well) // each end of drbdsetup is announced, with the old state
    return { ...node, follow }
  }

  test('is barred if the other node writes alone, until it has caught up', async () => {
    const node = await unknownFor(15_000, true)
    expect(node.copies.lacking(web)).toContain('lacks data that the peer has written')
    node.follow(true)
    node.show(well)
    expect(node.copies.problems()).toEqual([])
  })

  test.each([
    ['the other node has a connected copy', 15_000, false],
    ['the module is just being loaded', 5_000, true],
  ])('is left alone if %s', async (_what, ms, writesAlone) => {
    const node = await unknownFor(ms, writesAlone)
    expect([node.outdatings(), node.copies.problems()]).toEqual([[], []])
  })
})

describe('a copy that could not be outdated', () => {
  const barred = /r0 on this node .* could not mark it as outdated/

  async function afterFailure(files: Parameters<typeof waitingNode>[1] = {}) {
    const node = waitingNode(cut, files)
    expect(await node.outdate()).not.toBe('it succeeded')
    return node
  }

  test('is not made primary, and the advice names the way out', async () => {
    const node = await afterFailure()
    const why = await node.start()
    expect(why).toMatch(barred)
    expect(why).toContain('drbdadm primary --force r0')
    expect(node.runs).not.toContain('drbdadm primary r0')
  })

  test.each([
    ['up', cut],
    ['down', down],
  ])('is an error in the status, which promises no take-over, while it is %s', async (_what, state) => {
    const node = await afterFailure()
    node.show(state)
    const error = { level: 'error', text: expect.stringMatching(barred) }
    expect(node.copies.problems()[0]).toMatchObject(error)
    expect(node.copies.lacking(web)).toMatch(barred)
    expect(await node.ready()).toMatchObject([error])
  })

  test('stays barred after a reboot', async () => {
    const { lasting } = (await afterFailure()).host
    expect(await waitingNode(cut, { lasting }).start()).toMatch(barred)
  })

  test('is barred also if the state folder is full', async () => {
    const lasting = { ...filesInMemory(), write: () => Promise.reject(new Error('ENOSPC')) }
    expect(await (await afterFailure({ lasting })).start()).toMatch(barred)
  })

  test('is free after a resync also if the state folder has become read-only', async () => {
    const remove = (): never => {
      throw new Error('EROFS')
    }
    const node = await afterFailure({ lasting: { ...filesInMemory(), remove } })
    node.show(well)
    node.show(cut)
    expect(await node.start()).toBe('it succeeded')
  })

  test.each([
    ['it has caught up', well],
    ['DRBD has outdated it after all', outdated],
    ['an operator has made it primary', cut.replace('role:Secondary', 'role:Primary')],
  ])('may take over at a later crash once %s', async (_what, state) => {
    const node = await afterFailure()
    node.show(state)
    node.show(cut)
    expect(await node.start()).toBe('it succeeded')
  })

  test.each([
    ['a connection that ends before the resync', well.replaceAll('replication:Established', 'replication:WFBitMapT')],
    ['a detached disk', cut.replace('disk:UpToDate', 'disk:Diskless')],
    ['a connection to a host without a disk', events({ role: 'Secondary', peers: { alpha: away, gamma: none } })],
    ['a connection to another old copy', events({ role: 'Secondary', peers: { alpha: away, gamma: {} } })],
  ])('stays barred after %s', async (_what, state) => {
    const node = await afterFailure()
    node.show(state)
    node.show(cut)
    expect(await node.start()).toMatch(barred)
  })
})

describe('a copy that has connected again', () => {
  const missed = recorded('statistics-missed-writes', 'drbdsetup events2 --now --statistics r0').output
  const inSync = missed.replace(/ out-of-sync:\d+/g, '')
  const apart = eventsIn('three-successor-of-frozen-primary')
  const barred = /lacks data although DRBD calls it UpToDate/

  /** @param counts the answer with `--statistics`; undefined: drbdsetup fails. */
  async function afterReconnect(counts: string | undefined, before = apart, isDoubted = false) {
    const node = waitingNode(before)
    let now = before
    const show = (next: string): void => {
      now = next
      node.show(next)
    }
    const asked = () => node.runs.filter(run => run.includes('--statistics')).length
    node.answers.set('drbdsetup events2', () => {
      const output = node.runs.at(-1)!.includes('--statistics') ? counts : now
      return output === undefined ? { code: 20, output: '' } : { code: 0, output }
    })
    const cluster = { report: () => {}, holderAfter: () => undefined, knowsNoSuccessor: () => isDoubted } as never
    const watch = () => node.copies.watch({ clock: node.clock, cluster, say: () => {}, unreplicated: () => {} })
    const end = watch()
    await node.clock.advance(1_000)
    show(inSync)
    await node.clock.advance(15_000)
    end()
    /** As after a restart of the daemon. */
    async function watchAnew(next: string) {
      counts = next
      const end = watch()
      await node.clock.advance(15_000)
      end()
    }
    return { ...node, show, asked, watchAnew }
  }

  test('is barred if DRBD counts blocks that it has not copied', async () => {
    const node = await afterReconnect(missed)
    expect(node.copies.problems()).toMatchObject([
      { level: 'error', fix: expect.stringContaining('drbdadm invalidate r0') },
    ])
    expect(node.copies.lacking(web)).toMatch(barred)
    expect(node.copies.whyNoMove(web, groups[0]!.homes[1]!)).toMatch(barred)
    node.show(apart)
    expect(await node.start()).toMatch(barred)
  })

  test.each([
    ['WFBitMapT', barred],
    ['SyncTarget', barred],
    ['StartingSyncT', /^it succeeded$/],
  ])('is free again only after a full resync: %s', async (replication, start) => {
    const node = await afterReconnect(missed)
    node.show(inSync.replaceAll('replication:Established', `replication:${replication}`))
    node.show(apart)
    expect(await node.start()).toMatch(start)
  })

  test('is checked once, and stays free if DRBD counts none', async () => {
    const node = await afterReconnect(missed.replace('out-of-sync:24', 'out-of-sync:0'))
    expect([node.asked(), node.copies.problems()]).toEqual([1, []])
  })

  test('is checked again if DRBD does not answer', async () =>
    expect((await afterReconnect(undefined)).asked()).toBe(2))

  test.each([
    ['out-of-sync:0', /^$/],
    ['out-of-sync:24', barred],
  ])('is barred until DRBD answers, also across a restart: %s', async (count, then) => {
    const node = await afterReconnect(undefined)
    expect(node.copies.problems()).toMatchObject([{ level: 'error', text: expect.stringContaining('may lack data') }])
    expect(node.copies.lacking(web)).toContain('may lack data')
    await node.watchAnew(missed.replace('out-of-sync:24', count))
    expect(node.copies.lacking(web) ?? '').toMatch(then)
  })

  test.each([
    ['a verify', inSync.replaceAll('replication:Established', 'replication:VerifyT')],
    ['the promotion of the other copy', inSync.replaceAll('role:Primary', 'role:Secondary')],
    ['the start of the daemon', inSync],
  ])('is also checked after %s', async (_what, before) =>
    expect((await afterReconnect(missed, before)).copies.lacking(web)).toMatch(barred),
  )

  test('is checked again and again while the primary says that no copy could take over', async () => {
    const node = await afterReconnect(missed.replace('out-of-sync:24', 'out-of-sync:0'), apart, true)
    expect(node.asked()).toBeGreaterThan(3)
  })
})

describe('a copy that has just connected to the primary', () => {
  const missed = recorded('statistics-missed-writes', 'drbdsetup events2 --now --statistics r0').output
  const equal = missed.replace('out-of-sync:24', 'out-of-sync:0')
  const apart = (state: string): string =>
    state
      .replace('connection:Connected role:Primary', 'connection:Connecting role:Unknown')
      .replace('replication:Established peer-disk:UpToDate', 'replication:Off peer-disk:DUnknown')
  const demoted = (state: string): string => state.replace('role:Primary', 'role:Secondary')
  const reconnected = /has connected to n1 again, and is not checked yet/
  const differs = /lacks data although DRBD calls it UpToDate/

  /** Only the answer with `--statistics` has the counts. */
  function seeing(...states: string[]) {
    const node = waitingNode(states[0]!)
    let now = ''
    const shown = (): string => now.replace(/ out-of-sync:\d+/g, '')
    node.answers.set('drbdsetup events2', () => ({
      code: 0,
      output: node.runs.at(-1)!.includes('--statistics') ? now : shown(),
    }))
    function show(next: string): void {
      now = next
      node.show(shown())
    }
    for (const state of states) show(state)
    let syncReport: string | undefined
    const records = {
      syncReport: () => syncReport,
      foundInSync: () => (syncReport = 'in-sync'),
      withdraw: () => (syncReport = undefined),
    }
    const cluster = { report: () => {}, holderAfter: () => undefined, knowsNoSuccessor: () => false, records } as never
    onTestFinished(node.copies.watch({ clock: node.clock, cluster, say: () => {}, unreplicated: () => {} }))
    return { ...node, show, syncReport: records.syncReport }
  }

  // DRBD copies from an UpToDate disk to a primary that has crashed.
  test.each([
    ['differs', [apart(equal), missed, apart(missed)]],
    ['has reconnected', [apart(equal), equal, apart(equal)]],
  ])('is outdated when the primary goes away, if it %s', async (_what, states) => {
    const node = seeing(...states)
    await node.clock.advance(1_000)
    expect(node.outdatings()).toEqual(['drbdsetup outdate 0'])
  })

  test('says so if DRBD does not outdate it', async () => {
    const node = seeing(apart(equal), missed, apart(missed))
    await node.clock.advance(1_000)
    expect(node.copies.lacking(web)).toMatch(/could not mark it as outdated/)
    expect(node.copies.problems()[0]).toMatchObject({ level: 'error', text: expect.stringContaining('could not mark') })
  })

  test('is not outdated when the primary goes away after the check', async () => {
    const node = seeing(apart(equal), equal)
    await node.clock.advance(20_000)
    node.show(apart(equal))
    await node.clock.advance(20_000)
    expect(node.outdatings()).toEqual([])
  })

  test('does not count as having all data while it is barred', async () => {
    const node = seeing(equal)
    await node.clock.advance(20_000)
    expect(node.syncReport()).toBe('in-sync')
    for (const state of [apart(equal), missed]) node.show(state)
    await node.clock.advance(20_000)
    expect(node.syncReport()).toBeUndefined()
  })

  test('promises no take-over until it is checked', async () => {
    const node = seeing(apart(equal), equal)
    await node.clock.advance(1)
    expect(node.copies.lacking(web)).toMatch(reconnected)
    expect(node.copies.problems()).toMatchObject([{ level: 'warning' }])
    await node.clock.advance(20_000)
    expect([node.copies.lacking(web), node.copies.problems()]).toEqual([undefined, []])
    node.show(apart(equal))
    expect(await node.start()).toBe('it succeeded')
  })

  // A primary that dies at once never tells what it has not sent. With DRBD's default times, it seems to be there for 10.5 s.
  test.each([0, 1_400, 5_000, 11_000])('does not take over if the connection ends after %i ms', async ms => {
    const node = seeing(apart(equal), equal)
    await node.clock.advance(ms)
    node.show(apart(equal))
    await node.clock.advance(20_000)
    expect(await node.start()).toMatch(reconnected)
    expect(await waitingNode(apart(equal), { lasting: node.host.lasting }).start()).toMatch(reconnected)
  })

  test('is also barred if the daemon first sees it during the resync', async () => {
    const node = seeing(equal.replaceAll('replication:Established', 'replication:WFBitMapT'), equal, apart(equal))
    expect(await node.start()).toMatch(reconnected)
  })

  test('stays barred if the count was there when the connection ended, although the next one clears it', async () => {
    const node = seeing(apart(equal), missed, apart(missed))
    await node.clock.advance(1_000)
    node.show(equal)
    await node.clock.advance(20_000)
    expect(node.copies.lacking(web)).toMatch(differs)
  })

  test('is free when the lost primary is back as a secondary', async () => {
    const node = seeing(apart(equal), equal, apart(equal))
    await node.clock.advance(1_000)
    node.show(demoted(equal))
    await node.clock.advance(1_000)
    expect(node.copies.problems()).toEqual([])
  })

  test.each([
    ['equal', equal, /^it succeeded$/],
    ['not equal', missed, differs],
  ])('is checked by a start if the primary has made way: %s', async (_what, state, start) =>
    expect(await seeing(apart(equal), state, demoted(state)).start()).toMatch(start),
  )

  test.each([
    ['the start of the daemon', [equal]],
    ['the promotion of a connected peer', [apart(equal), demoted(equal), equal]],
    ['a verify', [equal, equal.replaceAll('replication:Established', 'replication:VerifyT'), equal]],
  ])('is not what %s makes of a copy', async (_what, states) =>
    expect(await seeing(...states, apart(equal)).start()).toBe('it succeeded'),
  )
})
