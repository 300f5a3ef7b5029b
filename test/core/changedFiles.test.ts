import { expect, test } from 'vitest'
import { contentsOf } from '../../src/common/digest.ts'
import { alpha, beta, groups, newCore, web } from '../daemon/cores.ts'

test('while haresources differ, a group that stays here keeps its addresses, although the other node owns it', () => {
  const [{ resources }, db] = groups as [(typeof groups)[0], (typeof groups)[1]]
  const withAddress = {
    name: web,
    homes: [alpha, beta],
    resources: [{ ...resources[0]!, address: true }, resources[1]!],
  }
  const core = newCore([], { groups: [withAddress, db] })
  core.obey()
  core.hear()
  core.obey()
  const restored = () => core.effects.flatMap(effect => (effect.type === 'hold' ? [effect.restore] : [])).at(-1)
  core.hear()
  expect(restored()).toEqual([web])

  const assignment = { owner: beta, epoch: { counter: 1, minter: beta }, by: 'operator', because: 'takeover' } as const
  const hear = (contentsOfDb: number): void => {
    const claims = {
      web: { state: 'stopped', assignment, contents: 1 },
      db: { state: 'running', contents: contentsOfDb },
    } as const
    for (let times = 0; times < 3; times++) core.hear(claims, { groupsDigest: 3 })
  }
  hear(contentsOf(db))
  expect(core.cluster().groups.get(web)).toMatchObject({ assignment, run: { live: 2 } })
  expect(restored()).toEqual([web])
  hear(2) // beta may run an address of web in its line of db
  expect(core.cluster().groups.get(web)).toMatchObject({ run: { live: 2 } })
  expect(restored()).toEqual([])
})
