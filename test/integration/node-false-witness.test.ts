/** A witness in other hands: the test changes its files, or takes the place of its tandemd and writes its heartbeats. */
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { type BeatSettings, toWire } from '../../src/beat/lines.ts'
import { formatLine } from '../../src/beat/wireNames.ts'
import { witnessKeyId } from '../../src/common/keyIds.ts'
import {
  claimFlags,
  claimStates,
  type GroupName,
  type NodeId,
  nodeFlags,
  noNodeFlags,
  type Report,
} from '../../src/common/types.ts'
import { heartbeatSettings } from '../../src/daemon/state/settingsFor.ts'
import { readPresent } from '../../src/files/configuration.ts'
import { nowMs, signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  calls,
  configure,
  ended,
  group,
  hasAddress,
  key,
  leased,
  log,
  logFromNow,
  outlast,
  peer,
  pidOf,
  powerLoss,
  runs,
  startDaemon,
  status,
  type,
  untilStatus,
  wellButOpen,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

const address = '10.77.0.110'
const haresources = `alpha name=web ${address}/24/eth0 svc::web\n`
const haCfWith = (link: string) => `${leased}${link}\nauto_failback off\nnode alpha beta\nwitness gamma\n`
const web = 'web' as GroupName
const nodes = ['alpha', 'beta', 'gamma'] as NodeId[]
const epoch = { counter: 2 ** 40, minter: nodes[1]! }

const settingsOn = ({ configDir, name }: typeof alpha) => readPresent(configDir, name).settings!

/** What the nodes have logged since all hosts are up. A node that starts a warntime before the others is rightly isolated until then. */
let logged = (): string => ''

async function start(keys: 'one key' | 'a key of its own', link = 'bcast eth0'): Promise<void> {
  const haCf = haCfWith(link)
  for (const node of [alpha, beta]) configure(node, { haCf, haresources })
  configure(gamma, { haCf, ...(keys === 'one key' && { authkeys: key('5') }) })
  for (const node of [alpha, beta, gamma]) startDaemon(testbed, node)
  for (const node of [alpha, beta, gamma]) await untilStatus(node, 'the start', wellButOpen, 60_000)
  const logs = [alpha, beta].map(logFromNow)
  logged = () => logs.map(read => read()).join('')
  // A new witness begins with pledges to both nodes.
  await outlast([alpha, beta, gamma], 2_000)
  await untilStatus(beta, 'their end', seen => group(seen, 'web').takeover?.promised === true)
}

let hangUp = (): void => {}

/** Ends tandemd of the witness, and gives the orders to its heartbeat process from now on. */
async function takeOverWitness() {
  const own = settingsOn(gamma)
  signal(pidOf(gamma, 'tandemd')!, 'SIGKILL')
  await ended(gamma.daemon!)
  const socket = connect(join(gamma.runDir, 'beat.sock')).resume()
  const send = (line: object) => socket.write(formatLine(line))
  const alive = setInterval(() => send({ type: 'alive', activeAtMs: nowMs() }), 100)
  hangUp = () => {
    clearInterval(alive)
    socket.destroy()
  }
  const settings = { ...heartbeatSettings(own, 1, false), groups: [web] }
  const honest: Report = {
    ...{ ...noNodeFlags, readsPeerRequests: true, longGrace: true, keepsRecords: true, lacksRecords: true },
    ...{ nodes, splitPolicy: 'take', configDigest: own.configDigest, groupsDigest: settingsOn(alpha).groupsDigest },
    ...{ dead: new Set(), idle: new Set(), pings: 0, claims: new Map() },
  }
  const say = (lie: Partial<Report>, more: Partial<BeatSettings> = {}): void => {
    send({ type: 'settings', settings: { ...settings, ...more } })
    send({ type: 'report', report: toWire({ ...honest, ...lie }), activeAtMs: nowMs() })
  }
  return { say, settings }
}

const claiming = (more: object): Partial<Report> => {
  const flags = Object.fromEntries(claimFlags.map(flag => [flag, false]))
  const assignment = { owner: 'alpha', epoch: { counter: 0, minter: 'alpha' }, by: 'policy', because: 'moved' }
  return { claims: new Map([[web, { ...flags, assignment, state: 'stopped', stopOrders: 0, ...more } as never]]) }
}

const notices = { 'taken-back': ['1', '1', '2', 'FALSE'], errors: ['FALSE'] }
const record = { id: 1, highestBallot: epoch, ballot: epoch, only: nodes[1], isInSync: true }

/** Each field of a report. The type makes the compiler ask for a new one. */
const lies: Record<Exclude<keyof Report, (typeof nodeFlags)[number]>, readonly Partial<Report>[]> = {
  claims: [
    claiming({ stopOrders: 1 }),
    claiming({ assignment: { owner: 'beta', epoch, by: 'operator', because: 'moved' } }),
    claiming({ assignment: { owner: 'gamma', epoch, by: 'operator', because: 'moved' }, state: 'running' }),
    claiming(Object.fromEntries(claimFlags.map(flag => [flag, true]))),
    ...claimStates.map(state => claiming({ state })),
  ],
  suspension: [
    { ...claiming({}), suspension: { epoch, disarmedEndMs: 2 ** 40, maintainedEndMs: 2 ** 40, groups: [web] } },
  ],
  peerRequest: [{ peerRequest: JSON.stringify({ notices, question: { id: 'a', groups: [] } }) }],
  dead: [{ dead: new Set(nodes) }],
  idle: [{ idle: new Set(nodes) }],
  pledgedTo: [{ pledgedTo: nodes }],
  records: [{ lacksRecords: false, records: [record] }],
  counters: [999, 2 ** 48 - 1].map(count => ({
    hasCounters: true,
    counters: nodes.slice(0, 2).map(node => ({ node, count })),
  })),
  copies: [{ counters: [], copies: [{ id: 1, choice: epoch, order: 'gives-up', isSaved: true, isPartial: false }] }],
  splitPolicy: [{ splitPolicy: 'wait' }],
  configDigest: [{ configDigest: 1 }],
  groupsDigest: [{ groupsDigest: 1 }],
  fenceTurnMs: [{ fenceTurnMs: 2_000 }],
  pings: [{ pings: 255 }],
  // The heartbeat process writes the list from its settings.
  nodes: [],
}

async function expectUndisturbed(): Promise<void> {
  await outlast([alpha, beta], 1_000)
  expect([calls(alpha), calls(beta)], log(alpha)).toEqual([['start web'], []])
  expect(await hasAddress(alpha, address)).toBe(true)
  for (const node of [alpha, beta]) expect((await status(node))!.suspended).toBeUndefined()
  expect(logged()).not.toMatch(/goes to|FALSE|isolated|cannot read|gone back/)
}

async function expectMove(): Promise<void> {
  const moved = await type(alpha, 'move', 'web', '--to', 'beta')
  expect(moved.code, moved.err).toBe(0)
  await untilStatus(beta, 'the move', runs('web', 'beta'))
}

describe('a false witness', { ...needs('root'), timeout: 120_000 }, () => {
  useNodes({ names: ['alpha', 'beta', 'gamma'], eachTest: 'new hosts' })
  // Runs before the hosts are removed: a heartbeat process that is killed with unread lines resets the connection.
  afterEach(() => hangUp())

  test('that calls itself a node, and has haresources, gives no order', async () => {
    await start('one key')
    for (const words of ['disarm --for 10m --reason why', 'maintenance on --for 10m --reason why', 'arm'])
      expect(await type(gamma, ...words.split(' '))).toMatchObject({
        code: 4,
        err: expect.stringContaining('give the order on alpha or beta'),
      })
    signal(pidOf(gamma, 'tandemd')!, 'SIGTERM')
    await ended(gamma.daemon!)
    configure(gamma, {
      haCf: haCfWith('bcast eth0').replace('witness gamma', 'node gamma\nspare beta'),
      haresources,
    })
    startDaemon(testbed, gamma)
    await untilStatus(gamma, 'the group, seen from a node', runs('web', 'alpha'))
    const orders = [
      'stop web',
      'start web',
      'move web --to beta',
      'standby',
      'clear',
      'disarm --for 10m --reason why',
      'maintenance on --for 10m --reason why',
    ]
    // The orders wait for nodes that never obey.
    for (const words of orders) await type(gamma, ...words.split(' '), '--timeout', '1')
    for (const words of orders) expect(log(gamma)).toContain(`ordered here: ${words.split(' --')[0]}`)
    await expectUndisturbed()
    await powerLoss(testbed, alpha)
    await untilStatus(beta, 'the take-over', runs('web', 'beta'))
  })

  test('stops and moves nothing with any field of a heartbeat, and holds up no move', async () => {
    await start('a key of its own')
    const { say, settings } = await takeOverWitness()
    const flags = nodeFlags.flatMap(flag => [{ [flag]: true }, { [flag]: false }])
    for (const lie of [...Object.values(lies).flat(), ...flags]) {
      say(lie)
      await outlast([alpha, beta], 250)
    }
    const timing = { ...settings.timing, keepaliveMs: 20, deadtimeMs: 2 ** 31 }
    say({ ...claiming({ state: 'blocked' }), lowDisk: true }, { timing, nodes: [...nodes, 'delta' as NodeId] })
    // These two show that the nodes still get what the test writes.
    for (const code of ['ROOM', 'DIFFERS'])
      await untilStatus(beta, code, ({ problems }) => problems.some(one => one.code === code))
    await expectUndisturbed()
    expect(log(gamma)).not.toContain('ignored a')
    await expectMove()
  })

  test('that tells of a restore is named, also after a reload, and can be removed as the status advises', async () => {
    await start('a key of its own')
    const { say } = await takeOverWitness()
    say(lies.counters[0]!)
    for (const node of [alpha, beta])
      await untilStatus(node, 'the error', ({ problems }) => problems.some(({ code }) => code === 'WITNESS'))
    for (const node of [beta, alpha]) {
      expect((await type(node, 'reload')).code).toBe(0)
      await expectUndisturbed()
      expect((await status(node))!.problems.map(({ code }) => code)).toContain('WITNESS')
    }
    for (const node of [beta, alpha]) {
      configure(node, { haCf: haCfWith('bcast eth0').replace('witness gamma\n', ''), haresources })
      const reloaded = await type(node, 'reload')
      expect(reloaded.code, reloaded.err).toBe(0)
    }
    await untilStatus(beta, 'the pair', ({ nodes }) => nodes.length === 2)
    await expectUndisturbed()
  })

  /** beta is off, and the witness tells alpha in its name that an operator has stopped the group. */
  async function poseAsBeta(): Promise<(more?: Partial<BeatSettings>) => void> {
    await powerLoss(testbed, beta)
    await untilStatus(gamma, 'the death of beta', seen => peer(seen, 'beta').state === 'dead')
    await outlast([alpha, gamma], 1_000)
    const { say } = await takeOverWitness()
    return more => say(claiming({ stopOrders: 1 }), { self: nodes[1]!, witness: nodes[1], ...more })
  }

  test('with the key of the nodes can pretend to be one', async () => {
    await start('one key')
    ;(await poseAsBeta())()
    await untilStatus(alpha, 'the stop', () => calls(alpha).includes('stop web'))
    expect(logged()).not.toContain('isolated')
  })

  test.for(['bcast eth0', 'mcast eth0 225.0.0.1 694 1 0', 'ucast eth0 10.77.0.1 10.77.0.2 10.77.0.3'])(
    'with a key of its own cannot, over %s',
    async link => {
      await start('a key of its own', link)
      const secret = heartbeatSettings(settingsOn(gamma), 1, false).keys!.secrets[witnessKeyId(1)]!
      const pose = await poseAsBeta()
      pose()
      await outlast(alpha, 5_000)
      pose({ keys: { send: 1, secrets: { 1: secret } } })
      await untilStatus(alpha, 'refused heartbeats', seen => (seen.beat.refused['wrong-key'] ?? 0) > 5)
      expect([calls(alpha), peer((await status(alpha))!, 'beta').state], log(alpha)).toEqual([['start web'], 'dead'])
    },
  )
})
