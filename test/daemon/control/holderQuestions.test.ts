/** The question before a move, between managers whose reports reach each other at once. */
import { beforeEach, expect, test } from 'vitest'
import type { Group, Health, NodeId, Report } from '../../../src/common/types.ts'
import type { Cluster } from '../../../src/core/state.ts'
import { type HolderQuestions, openHolderQuestions } from '../../../src/daemon/control/holderQuestions.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'

const disk = { name: 'Filesystem::/dev/sdb::/data', agent: 'Filesystem', args: ['/dev/sdb', '/data'], address: false }
const groupOf = (name: string, resources = [disk]) => ({ name, homes: [], resources }) as unknown as Group
const [db, files, web] = [groupOf('db'), groupOf('files'), groupOf('web', [])]
const names = ['alpha', 'beta', 'gamma'] as const
type Name = (typeof names)[number]

let clock: FakeClock
let nodes: Record<Name, HolderQuestions>
let reports: Partial<Record<Name, Report>>
let health: Record<Name, Health>
let look: (groups: readonly Group[]) => Promise<string | undefined>
let said: string[]
let expected: (node: Name, groups: readonly string[]) => Promise<unknown>

/** alpha runs all groups. */
const reportOf = (name: Name): Report =>
  ({
    release: 6,
    claims: new Map([db, files, web].map(one => [one.name, { state: name === 'alpha' ? 'running' : 'stopped' }])),
  }) as unknown as Report

const stateOf = (self: Name): Cluster =>
  ({
    config: { self, nodes: names, groups: [db, files, web] },
    groups: new Map([db, files, web].map(one => [one.name, { run: { known: true, live: self === 'alpha' ? 1 : 0 } }])),
    disk: { saved: {} },
    members: {
      peers: new Map(
        names.filter(node => node !== self).map(node => [node, { node, health: health[node], report: reports[node] }]),
      ),
    },
  }) as unknown as Cluster

beforeEach(() => {
  clock = fakeClock()
  reports = {}
  said = []
  health = { alpha: 'up', beta: 'up', gamma: 'up' }
  look = async groups => (groups.includes(db) ? 'dö is held\u001b' : undefined)
  const open = (name: Name): HolderQuestions =>
    openHolderQuestions({
      clock,
      keys: { send: 1, secrets: new Map([[1, Buffer.alloc(32, 5)]]) },
      state: () => stateOf(name),
      lookHere: groups => look(groups),
      expectHere: groups => expected(name, groups),
      say: text => void said.push(text),
      publish(report) {
        reports[name] = report
        clock.after(1, () => {
          for (const other of names) nodes[other].look()
        })
      },
    })
  nodes = { alpha: open('alpha'), beta: open('beta'), gamma: open('gamma') }
  for (const name of names) nodes[name].publish(reportOf(name))
})

async function after<T>(ms: number, work: Promise<T>): Promise<T | 'pending'> {
  const stepMs = ms / 20
  for (let passed = 0; passed < ms; passed += stepMs) await clock.advance(stepMs)
  return Promise.race([work, Promise.resolve('pending' as const)])
}
const peerRequests = (): readonly string[] => names.flatMap(name => reports[name]?.peerRequest ?? [])

test('each of several questions gets its own answer, and nothing stays in the heartbeats', async () => {
  const asked = [nodes.beta.whyHeld([files]), nodes.beta.whyHeld([db]), nodes.gamma.whyHeld([db, web])]
  expect(await after(200, Promise.all(asked))).toEqual([undefined, 'dö is held?', 'dö is held?'])
  expect([peerRequests(), said]).toEqual([[], []])
})

test('before a move, each node prepares the groups that it gets, but one that hangs delays the order only briefly', async () => {
  const arrivals = [
    { group: web, to: 'beta' as NodeId },
    { group: db, to: 'gamma' as NodeId },
  ]
  expected = async (node, groups) => said.push(`${node} ${groups}`)
  for (const node of [nodes.alpha, nodes.beta]) {
    expect(await after(20, node.prepare(arrivals))).toBeUndefined()
    expect([peerRequests(), said.splice(0)]).toEqual([[], ['beta web', 'gamma db']])
  }
  expected = () => new Promise(() => {})
  const asked = nodes.alpha.prepare(arrivals)
  expect(await after(100, asked)).toBe('pending')
  expect(await after(100, asked)).toBeUndefined()
  expect(peerRequests()).toEqual([])
})

test('groups without a file system need no question', async () => {
  const asked = nodes.beta.whyHeld([web])
  expect([await asked, peerRequests()]).toEqual([undefined, []])
})

test('a search that hangs delays the order for a limited time', async () => {
  look = () => new Promise(() => {})
  const asked = Promise.all([nodes.alpha.whyHeld([db]), nodes.beta.whyHeld([db])])
  expect(await after(29_000, asked)).toBe('pending')
  expect(await after(2_000, asked)).toEqual([undefined, undefined])
  expect([peerRequests(), said.length]).toEqual([[], 2])
})

test('the wait ends when the node dies', async () => {
  look = () => new Promise(() => {})
  const asked = nodes.beta.whyHeld([db])
  expect(await after(200, asked)).toBe('pending')
  health.alpha = 'dead'
  expect(await after(200, asked)).toBeUndefined()
})

test('an answer expires if the manager that has asked is gone', async () => {
  void nodes.beta.whyHeld([db])
  await clock.advance(0)
  nodes.beta.close()
  await after(100, Promise.resolve())
  expect(reports.alpha?.peerRequest).toContain('sealed')
  await after(31_000, Promise.resolve())
  expect(reports.alpha?.peerRequest).toBeUndefined()
})

test('a notice reaches the others, and leaves the heartbeats when it is withdrawn or nobody hears it', () => {
  nodes.alpha.notices.post('errors', ['PING'])
  expect(nodes.beta.notices.of('alpha', 'errors')).toEqual(['PING'])
  nodes.alpha.notices.post('errors', [])
  expect(reports.alpha!.peerRequest).toBeUndefined()
  health = { alpha: 'up', beta: 'dead', gamma: 'dead' }
  nodes.alpha.notices.post('errors', ['PING'])
  expect(reports.alpha!.peerRequest).toBeUndefined()
})
