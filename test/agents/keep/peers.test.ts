/** A kept folder on alpha beside a living node beta, whose ssh and rsync the test plays. The clock moves only when a test says so. */
import { readFileSync, rmSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import type { Host } from '../../../src/agents/base/host.ts'
import type { Kept } from '../../../src/agents/keep/folder.ts'
import { newReceiver } from '../../../src/agents/keep/receiver.ts'
import { findHindrances } from '../../../src/agents/keep/report.ts'
import type { KeepAnswer, NodeRequest } from '../../../src/agents/keep/requests.ts'
import { startSender } from '../../../src/agents/keep/sender.ts'
import { restore, takeFolder } from '../../../src/agents/keep/start.ts'
import { openStore, readRecord } from '../../../src/agents/keep/store.ts'
import { type ClaimState, claimStates, type NodeId } from '../../../src/common/types.ts'
import type { Cluster } from '../../../src/core/state.ts'
import { clusterView } from '../../../src/daemon/resources/clusterView.ts'
import type { Stamp } from '../../../src/resources/keptCopy.ts'
import type { Ran } from '../../../src/system/ran.ts'
import { installed } from '../../madeUpHost/host.ts'
import { context, keptHere, put } from './keptHere.ts'

installed({ '/usr/bin/ssh': '', '/usr/bin/rsync': '' })

const beta = 'beta' as NodeId
const hangs: Ran = { command: 'ssh', ok: false, end: { by: 'timeout', afterMs: 5_000 }, output: '' }
const answers = (answer: KeepAnswer): Ran => ({
  command: 'ssh',
  ok: true,
  end: { by: 'exit', code: 0 },
  output: JSON.stringify(answer),
})
const idle = { isRunning: false, isForeign: false }

/** @param state of the group in the last heartbeat of beta */
function besideBeta(respond: (request: NodeRequest) => Ran, state: ClaimState, health = 'up', nowMs = () => 0): Kept {
  const kept = keptHere()
  const peer = { health, left: false, report: { claims: new Map([[context.group, { state }]]) } }
  const run: Host['run'] = async ({ args }) =>
    respond(JSON.parse(Buffer.from(/tandem-keep \w+ (\w+)/.exec(args.join(' '))![1]!, 'hex').toString()))
  const host: Host = {
    ...kept.host,
    clock: { ...kept.host.clock, nowMs },
    cluster: clusterView(() => ({ config: {}, members: { peers: new Map([[beta, peer]]) } }) as unknown as Cluster),
    exists: path => !path.endsWith('ssh_config'),
    alone: (_, work) => work(),
    run,
  }
  put(`${kept.path}/state`, 'first')
  return { ...kept, peers: [beta], host }
}

const restoreOn = (kept: Kept): Promise<KeepAnswer> => restore(kept, 'current', newReceiver(kept))

test.each(claimStates.filter(state => state !== 'stopped'))(
  'no copy is restored while ssh gets no answer from a node whose heartbeats say "%s"',
  async state => {
    const kept = besideBeta(() => hangs, state)
    expect(await restoreOn(kept)).toEqual({ why: expect.stringMatching(/on beta .*first type: tandem stop app$/) })
    expect(await readRecord(kept)).toBeUndefined()
  },
)

test.each([
  ['has stopped the group, and ssh fails', hangs, 'stopped', 'up'],
  ['has died with the group', hangs, 'running', 'dead'],
  ['answers that it does not use the folder', answers({ holding: idle }), 'blocked', 'up'],
] as const)('a copy is restored if the other node %s', async (_, ran, state, health) =>
  expect((await restoreOn(besideBeta(() => ran, state, health))).lines?.[0]).toContain('is now the newest copy'),
)

/** Alpha has no files, and gets the group by that move, if any. Beta has files with which the group has never started. */
function besideFirstFiles(counter: number | undefined): Kept {
  const kept = besideBeta(() => answers({ holding: { ...idle, isForeign: true } }), 'stopped')
  rmSync(kept.path, { recursive: true })
  const cluster = {
    ...kept.host.cluster!,
    ownEpoch: () => (counter === undefined ? undefined : { counter, minter: beta }),
  }
  return { ...kept, host: { ...kept.host, cluster } }
}

test('after a failed first start, another node starts without the files only by an order', async () => {
  const kept = besideFirstFiles(1)
  await expect(takeFolder(kept, 1_000)).rejects.toThrow(/only beta has files.*on beta: tandem clear app.*keep restore/)
  expect(await readRecord(kept)).toBeUndefined()
  await restoreOn(kept)
  expect(await takeFolder(kept, 1_000)).toEqual([])
})

test('the home may begin with an empty folder, whatever lies on another node', async () =>
  expect(await takeFolder(besideFirstFiles(0), 1_000)).toEqual([]))

test('a node is ready beside such files only if it would start', async () => {
  for (const counter of [undefined, 1])
    expect(await findHindrances(besideFirstFiles(counter))).toMatchObject([
      { level: 'error', text: expect.stringMatching(/first copy .* from beta/) },
    ])
  expect(await findHindrances(besideFirstFiles(0))).toEqual([])
})

test('each change leaves the node a second after the copy before it, and not sooner', async () => {
  let nowMs = 0
  const copies: string[] = []
  const respond = (request: NodeRequest): Ran => {
    if (request.verb === 'offer') copies.push(`${readFileSync(`${kept.path}/state`)} at ${nowMs}`)
    return answers(request.verb === 'commit' ? { holding: { ...idle, stamp: request.stamp } } : {})
  }
  let readings = 0
  const kept = besideBeta(respond, 'stopped', 'up', () => {
    readings += 1
    return nowMs
  })
  await openStore(kept)
  const sender = startSender(kept)
  onTestFinished(sender.end)
  await expect.poll(() => copies).toEqual(['first at 0'])
  for (const text of ['second one', 'the third one']) {
    put(`${kept.path}/state`, text)
    nowMs += 999
    const before = readings
    await expect.poll(() => readings).toBeGreaterThan(before + 3)
    nowMs += 1
    await expect.poll(() => copies.at(-1)).toBe(`${text} at ${nowMs}`)
  }
  expect(copies).toHaveLength(3)
})

test('a node that has restarted gets its whole copy without a change, and not only at the next move', async () => {
  let nowMs = 0
  const stamps: Stamp[] = []
  function respond(request: NodeRequest): Ran {
    if (request.verb === 'commit') stamps.push(request.stamp)
    return answers({ holding: { ...idle, stamp: stamps.at(-1) }, lacksBase: request.verb === 'state' })
  }
  const kept = besideBeta(respond, 'stopped', 'up', () => nowMs)
  await openStore(kept)
  const sender = startSender(kept)
  onTestFinished(sender.end)
  const copiesLater = (): number => {
    nowMs += 1_000
    return stamps.length
  }
  await expect.poll(copiesLater).toBeGreaterThan(1)
})

test('a node whose copy takes more than two minutes has an old copy', async () => {
  let nowMs = 0
  const plain = besideBeta(
    () => hangs,
    'stopped',
    'up',
    () => nowMs,
  )
  const kept = { ...plain, host: { ...plain.host, run: () => new Promise<Ran>(() => {}) } }
  await openStore(kept)
  const sender = startSender(kept)
  onTestFinished(sender.end)
  const missedLater = (): Stamp | undefined => {
    nowMs += 10_000
    return sender.peers[0]!.missed
  }
  await expect.poll(missedLater).toBeDefined()
  expect(nowMs).toBeGreaterThan(120_000)
})

test('a stall of this process does not cost a stop its last copy', async () => {
  const respond = (request: NodeRequest): Ran =>
    answers(request.verb === 'commit' ? { holding: { ...idle, stamp: request.stamp } } : {})
  const kept = besideBeta(respond, 'stopped')
  await openStore(kept)
  const sender = startSender(kept)
  onTestFinished(sender.end)
  const missed = sender.push(3_000)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_100)
  expect(await missed).toEqual(new Map())
})
