/** Cold start of two nodes, one of which ran longer. This node is alpha. web is at home on alpha, db on beta. */
import { describe, expect, test } from 'vitest'
import type { Claim, GroupName } from '../../src/common/types.ts'
import type { Cluster } from '../../src/core/state.ts'
import { groupStatus } from '../../src/views/groupStatus.ts'
import { alpha, beta, type Core, db, newCore, web } from '../daemon/cores.ts'

const ownerOf = (core: Core, name: GroupName) => core.cluster().groups.get(name)!.assignment
const claimsNewest = (core: Core, name: GroupName): boolean => core.cluster().lastReport!.claims.get(name)!.newest
const saved = ({ disk }: Cluster): readonly GroupName[] => disk.saved.newestData
const both = [web, db]
const runs = (core: Core, name: GroupName): boolean => core.cluster().groups.get(name)!.run.up > 0
const why = (core: Core, name: GroupName): string | undefined =>
  groupStatus(core.cluster(), core.cluster().config.groups.find(group => group.name === name)!, {
    nowMs: core.nowMs(),
    leaseS: () => undefined,
    sinceMs: () => undefined,
    formerOwner: () => undefined,
  }).why

/** All groups are probed, and beta was heard twice. The second heartbeat confirms that beta hears this node. */
function met(
  ours: readonly GroupName[],
  theirs: readonly GroupName[],
  { state }: Pick<Claim, 'state'> = { state: 'stopped' },
): Core {
  const core = newCore(ours)
  const claims = { web: { newest: theirs.includes(web) }, db: { state, newest: theirs.includes(db) } }
  core.obey()
  core.hear(claims)
  core.hear(claims)
  core.obey()
  return core
}

describe('if this node ran last', () => {
  test('it takes groups that are at home on the other node, and claims the newest data until they run', () => {
    const core = newCore(both)
    expect([claimsNewest(core, web), claimsNewest(core, db)]).toEqual([true, true])
    core.obey()
    core.hear({ db: { state: 'stopped' } })
    expect(ownerOf(core, db)).toMatchObject({ owner: alpha, by: 'policy', because: 'newest-data' })
    const decision = {
      rule: 'newest-data',
      rejected: [
        {
          choice: 'stay',
          node: beta,
          why: 'alpha ran last and has the newest data',
        },
      ],
    }
    expect(core.effects).toContainEqual({
      type: 'note',
      note: expect.objectContaining({ code: 'assigned', group: db, decision: expect.objectContaining(decision) }),
    })
    expect([claimsNewest(core, web), claimsNewest(core, db)]).toEqual([true, true])
    expect(saved(core.cluster())).toEqual(both)
    core.hear()
    core.obey()
    expect([runs(core, web), runs(core, db), claimsNewest(core, db)]).toEqual([true, true, false])
    expect(saved(core.cluster())).toEqual([])
  })

  test('it waits until the other node has probed its groups, and takes none that run there', () => {
    expect(ownerOf(met(both, [], { state: 'unknown' }), db).owner).toBe(beta)
    const core = met(both, [], { state: 'running' })
    expect(ownerOf(core, db).owner).toBe(beta)
    expect(saved(core.cluster())).toEqual([])
  })

  test('it keeps a group that it cannot start, and refuses an order that moves it', () => {
    const core = newCore(both)
    core.obey()
    core.hear({ db: { state: 'stopped' } })
    core.hear()
    core.finish(db, { ok: false, why: 'no luck' })
    core.obey()
    core.hear()
    expect(ownerOf(core, db)).toMatchObject({ owner: alpha, because: 'newest-data' })
    expect(runs(core, db)).toBe(false)
    core.order({ verb: 'move', group: db, to: beta })
    expect(core.effects.findLast(({ type }) => type === 'answer')).toMatchObject({
      answer: { ok: false, why: expect.stringContaining('alpha was running when beta was not') },
    })
  })

  test('it takes nothing if its state folder is not writable', () => {
    const core = newCore(both)
    core.obey()
    core.post({ type: 'not-saved', why: 'ENOSPC' })
    core.hear({ db: { state: 'stopped' } })
    expect(ownerOf(core, db).owner).toBe(beta)
  })
})

describe('if the other node ran last', () => {
  test('its groups start here only after it is dead', () => {
    const core = met([], both)
    expect([runs(core, web), claimsNewest(core, web)]).toEqual([false, false])
    expect(why(core, web)).toContain('beta was running when this node was not, and may have newer data')
    core.silence(20_000)
    core.obey()
    expect(runs(core, web)).toBe(true)
  })

  test('the status shows why it has not started a group', () => {
    const core = met([], both)
    core.hear({ web: { newest: true }, db: { state: 'stopped' } }, { standby: true })
    expect(why(core, web)).toContain('beta must start the group first, but is in standby; once you have checked')
  })

  test('an order that accepts the risk starts the group here', () => {
    const core = met([], both)
    core.order({ verb: 'takeover', scope: 'local' })
    core.obey()
    expect(runs(core, web)).toBe(false)
    core.order({ verb: 'takeover', scope: 'local', accept: 'stale-disk' })
    core.obey()
    expect(runs(core, web)).toBe(true)
  })

  test('this node does not wait for a group that the other node has run and given away since', () => {
    const core = met([], both)
    const given = { owner: alpha, epoch: { counter: 40, minter: beta }, by: 'policy', because: 'failback' } as const
    core.hear({ web: { assignment: given, newest: false }, db: { state: 'stopped' } })
    core.obey()
    expect(runs(core, web)).toBe(true)
  })

  test('this node waits if the other node gave the group away but has not run it since the cold start', () => {
    const core = met([], both)
    const given = { owner: alpha, epoch: { counter: 40, minter: beta }, by: 'policy', because: 'failback' } as const
    core.hear({ web: { assignment: given, newest: true }, db: { state: 'stopped' } })
    core.obey()
    expect(runs(core, web)).toBe(false)
  })
})

test('if both nodes claim the newest data of a group, it starts at its home', () => {
  const core = met(both, both)
  expect(ownerOf(core, db).owner).toBe(beta)
  expect(runs(core, web)).toBe(true)
})

test('if each node has the newest data of one group, each starts only that group', () => {
  const core = met([db], [web])
  expect([ownerOf(core, db).owner, runs(core, db), runs(core, web)]).toEqual([alpha, true, false])
  expect([claimsNewest(core, db), saved(core.cluster())]).toEqual([false, []])
  expect(why(core, web)).toContain('beta was running when this node was not, and may have newer data')
})
