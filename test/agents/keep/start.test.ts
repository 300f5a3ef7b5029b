/** The start of a kept folder on alpha, which has no copy. The test plays the answers of beta and gamma. */
import { expect, test } from 'vitest'
import type { Host } from '../../../src/agents/base/host.ts'
import type { Kept } from '../../../src/agents/keep/folder.ts'
import { findHindrances } from '../../../src/agents/keep/report.ts'
import { takeFolder } from '../../../src/agents/keep/start.ts'
import { readRecord } from '../../../src/agents/keep/store.ts'
import type { NodeId } from '../../../src/common/types.ts'
import type { Cluster } from '../../../src/core/state.ts'
import { clusterView } from '../../../src/daemon/resources/clusterView.ts'
import { judgeCopy } from '../../../src/resources/keptCopy.ts'
import { installed } from '../../madeUpHost/host.ts'
import { context, keptHere } from './keptHere.ts'

installed({ '/usr/bin/ssh': '', '/usr/bin/rsync': '' })

type Peer = 'dead' | 'silent' | 'ready' | 'empty' | 'running'
const idle = { isRunning: false, isForeign: false }

const running = {
  ...idle,
  isRunning: true,
  stamp: { epoch: { counter: 1, minter: 'beta' }, number: 1, writer: 'beta', madeAtMs: 0 },
}
const answers = { empty: { holding: idle }, running: { holding: running } }

/** A peer that is `ready` does not answer either, but its heartbeats say that it could start the group. */
const peerThat = (is: Peer) => ({
  health: is === 'dead' ? is : 'up',
  report: { claims: new Map([[context.group, { unready: is !== 'ready' }]]) },
})

function beside(peers: Record<string, Peer>, counter: number, run = {}): Kept {
  const kept = keptHere()
  const cluster = {
    config: { self: kept.self },
    groups: new Map([
      [context.group, { run, assignment: { owner: kept.self, epoch: { counter, minter: kept.self } } }],
    ]),
    members: {
      peers: new Map(Object.entries(peers).map(([node, is]) => [node, { node, ...peerThat(is) }])),
    },
  }
  const host: Host = {
    ...kept.host,
    cluster: clusterView(() => cluster as unknown as Cluster),
    exists: path => !path.endsWith('ssh_config'),
    alone: (_, work) => work(),
    run: async ({ args }) => ({
      command: 'ssh',
      ok: true,
      end: { by: 'exit', code: 0 },
      output: JSON.stringify(answers[peers[args.at(-2)!]] ?? { why: 'no login' }),
    }),
  }
  return { ...kept, peers: Object.keys(peers) as NodeId[], host }
}

test.each([
  [{ beta: 'silent' }, /cannot ask beta for one: no login$/],
  [{ beta: 'dead' }, /may have one: beta; .* tandem keep restore \S+ current$/],
  [{ beta: 'empty', gamma: 'dead' }, /may have one: gamma; .* tandem keep restore \S+ current$/],
] as const)('a group that has moved does not start beside %o', async (peers, why) => {
  const kept = beside(peers, 3)
  await expect(takeFolder(kept, 1_000)).rejects.toThrow(why)
  expect(await readRecord(kept)).toBeUndefined()
})

test('a group that has never moved does not start beside a node that could start it', () =>
  expect(takeFolder(beside({ beta: 'ready' }, 0), 1_000)).rejects.toThrow('cannot ask beta for one'))

test.each([
  [{ beta: 'running' }, /has not got its first copy/],
  [{ beta: 'dead' }, /may have one: beta/],
] as const)('the node does not call itself ready beside %o', async (peers, why) =>
  expect(await findHindrances(beside(peers, 0))).toMatchObject([{ level: 'error', text: expect.stringMatching(why) }]),
)

test.each([
  ['a group that has never moved', { beta: 'dead' }, 0, {}, 'older'],
  ['a group that has never moved', { beta: 'silent' }, 0, {}, 'older'],
  ['a group that ran here until its line got the folder', { beta: 'silent' }, 3, { trial: {} }, 'older'],
  ['a group of which no node has a copy', { beta: 'empty' }, 3, {}, 'accept'],
] as const)('%s starts beside %o', async (_, peers, counter, run, verdict) => {
  const kept = beside(peers, counter, run)
  await takeFolder(kept, 1_000)
  const oldest = { epoch: { counter: 0, minter: '0' as NodeId }, number: 1, writer: kept.self, madeAtMs: 0 }
  const { stamp } = (await readRecord(kept))!
  expect(judgeCopy({ ...idle, stamp: oldest }, { ...stamp, number: 1_000 })).toBe(verdict)
})
