/** `tandem fence confirm NODE`: for which nodes it is refused, and where else it must be typed. The stories have the rest. */
import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../src/common/types.ts'
import type { ClusterConfig } from '../../src/core/events.ts'
import { confirmFenced } from '../../src/core/fencing.ts'
import { type Cluster, nothingSaved } from '../../src/core/state.ts'
import { boot } from '../../src/core/step.ts'
import type { Peer } from '../../src/membership/membership.ts'
import { newCore } from '../daemon/cores.ts'
import { alpha, beta, pair } from './config.ts'

const gamma = 'gamma' as string as NodeId
const fenced: ClusterConfig = { ...pair, fencing: true }

function clusterWith(config: ClusterConfig, changes: Readonly<Record<string, Partial<Peer>>> = {}): Cluster {
  const c = boot(config, nothingSaved, 0)
  const peers = new Map([...c.members.peers].map(([node, peer]) => [node, { ...peer, ...changes[node] }]))
  return { ...c, members: { ...c.members, peers } }
}

const answerTo = (c: Cluster, node: NodeId) => confirmFenced(c, { verb: 'fence-confirm', node, reason: 'no power' })[1]

describe('an order that confirms that a node is off', () => {
  test.each([
    ['ha.cf has no fence line', pair, {}, beta],
    ['alpha is this node', fenced, {}, alpha],
    ['no node gamma; ha.cf lists alpha, beta', fenced, {}, gamma],
    ['waits for the first heartbeat of beta; try again 20 s after', fenced, {}, beta],
    ['beta is not dead', fenced, { health: 'late' }, beta],
    ['beta has been shut down', fenced, { health: 'dead', left: true }, beta],
  ] as const)('is refused: %s', (why, config, change, node) => {
    expect(answerTo(clusterWith(config, { beta: change }), node)).toEqual({
      ok: false,
      why: expect.stringContaining(why),
    })
  })

  test('counts only on this node, so the answer names the other running nodes', () => {
    const three = { ...fenced, nodes: [alpha, beta, gamma] }
    const changes = { beta: { health: 'dead' }, gamma: { health: 'up' } } as const
    const text = 'beta counts as off on this node; gamma cannot know that: type the same order there too'
    expect(answerTo(clusterWith(three, changes), beta)).toEqual({ ok: true, groups: [], text })
    expect(answerTo(clusterWith(fenced, { beta: { health: 'dead' } }), beta)).toMatchObject({
      text: 'beta counts as off on this node',
    })
  })
})

describe('both nodes hold groups, and do not hear each other', () => {
  test.each([
    ['both name alpha first', false, false, 5, 0],
    ['both name beta first', true, true, 5, 1],
    ['only alpha names beta first', true, false, 5, 0],
    ['only beta names beta first', false, true, 5, 0],
    ['beta may not know yet that alpha names beta first', true, true, 0, 2],
    ['beta may not know yet that alpha no longer names beta first', false, true, 0, 2],
  ])('%s', (_what, here, there, seconds, turn) => {
    const core = newCore([], { fencing: true, ...(here && { reversed: true }) })
    for (let second = 0; second <= seconds; second++) core.hear({}, { reversed: there })
    for (let second = 0; second < 11; second++) core.silence(1_000)
    const [request] = core.effects.filter(effect => effect.type === 'fence')
    expect(request!.holdOffMs / 30_000).toBeCloseTo(turn, 0)
    expect(core.cluster().lastReport!.reversed).toBe(here)
  })
})
