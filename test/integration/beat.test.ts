/** The real heartbeat process, tandem-beat, on two hosts. The test acts as the manager of each one. */
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Link } from '../../src/config/settings.ts'
import { longestBytes } from '../../src/membership/packet.ts'
import { patienceMs } from '../hosts/shell.ts'
import { quiet } from '../membership/beat-world.ts'
import {
  addressOf,
  type Beat,
  type BeatTestbed,
  connectManager,
  type HostName,
  hostNames,
  linksOf,
  type Manager,
  mcast,
  nowMs,
  ofType,
  openBeatTestbed,
  peerOf,
  settingsOf,
  startHeartbeats,
  timing,
  ucast,
} from './beatTestbed.ts'

let testbed: BeatTestbed
let running: { beat: Beat; manager: Manager }[] = []

beforeAll(async () => {
  testbed = await openBeatTestbed()
})
afterAll(() => testbed?.remove())
afterEach(async () => {
  for (const { beat, manager } of running) {
    manager.close()
    beat.process.kill('SIGKILL')
    await beat.ended
  }
  running = []
})

type Node = { name: HostName; beat: Beat; manager: Manager }

async function launch(name: HostName, runDir?: string): Promise<Node> {
  const beat = await testbed.start(name, runDir)
  const manager = await connectManager(beat)
  running.push({ beat, manager })
  return { name, beat, manager }
}

const untilHeard = (node: Node, from = 0) =>
  node.manager.until(
    `heartbeat of ${peerOf(node.name)}`,
    ofType('heard', line => line.heard.from === peerOf(node.name)),
    from,
  )

/** Waits for so many more heartbeats of the peer. */
async function hearMore(node: Node, count: number): Promise<void> {
  for (let heard = 0; heard < count; heard++) await untilHeard(node, node.manager.lines.length)
}

async function startPair(links: (name: HostName) => Link[]): Promise<{ alice: Node; bob: Node }> {
  const [alice, bob] = await Promise.all(hostNames.map(name => launch(name)))
  for (const node of [alice!, bob!]) startHeartbeats(node.manager, settingsOf(node.name, links(node.name)))
  await Promise.all([untilHeard(alice!), untilHeard(bob!)])
  return { alice: alice!, bob: bob! }
}

test('bin/watchdog is told how long the groups may run: up to a deadtime, or the limit of the manager', async () => {
  const { alice } = await startPair(name => [linksOf['ucast']!(name)])
  const socket = connect(join(alice.beat.runDir, 'watchdog.sock'))
  onTestFinished(() => void socket.destroy())
  const toldMs: number[] = []
  createInterface({ input: socket }).on('line', line => toldMs.push(Number(line.split(' ')[0])))
  const untilTold = (limit: () => object, isMet: (ms: number) => boolean) =>
    vi.waitFor(() => {
      alice.manager.send({ type: 'alive', activeAtMs: nowMs(), mayBatch: false, ...limit() })
      expect(toldMs.slice(-1).filter(isMet), String(toldMs)).toHaveLength(1)
    }, patienceMs)
  await untilTold(
    () => ({}),
    ms => ms > timing.deadtimeMs / 2,
  )
  await untilTold(
    () => ({ takenAtMs: nowMs() + 500 }),
    ms => ms > 0 && ms <= 500,
  )
  expect(Math.max(...toldMs)).toBeLessThanOrEqual(timing.deadtimeMs)
})

describe('two heartbeat processes hear each other', () => {
  test.each(Object.keys(linksOf))('over %s', async kind => {
    const [alice, bob] = await Promise.all(hostNames.map(name => launch(name)))
    startHeartbeats(alice!.manager, settingsOf('alice', [linksOf[kind]!('alice')]))
    // The first heartbeats of alice find no listener.
    for (const _ of [1, 2]) await alice!.manager.until('a read mark', ofType('readMark'), alice!.manager.lines.length)
    startHeartbeats(bob!.manager, settingsOf('bob', [linksOf[kind]!('bob')]))
    await Promise.all([untilHeard(alice!), untilHeard(bob!)])
    for (const node of [alice!, bob!]) {
      const counted = await node.manager.until(
        'echo',
        ofType('heard', line => line.heard.echoedSentAtMs !== undefined),
      )
      expect(counted.heard.echoedSentAtMs).toBeGreaterThan(0)
      const reported = await node.manager.until(
        'report',
        ofType('heard', line => line.heard.report !== undefined),
      )
      expect(reported.heard.report).toMatchObject({ configDigest: 1, claims: [] })
      const stats = await node.manager.stats()
      expect(stats.links).toMatchObject([{ open: true, sendErrors: 0 }])
      expect(stats.peers[0]!.paths).toMatchObject([{ up: true, lost: 0, copies: 0 }])
    }
  })

  test('over all links at once; a heartbeat that arrives several times is reported once', async () => {
    const { alice } = await startPair(name => Object.values(linksOf).map(link => link(name)))
    const pathsUp = async () => (await alice.manager.stats()).peers[0]!.paths.map(path => path.up)
    await expect.poll(pathsUp, { timeout: patienceMs }).toEqual(Object.keys(linksOf).map(() => true))
    await untilHeard(alice, alice.manager.lines.length)
    await untilHeard(alice, alice.manager.lines.length) // all copies of the heartbeat before this one have arrived
    const seqs = alice.manager.lines.filter(ofType('heard')).map(line => line.heard.seq)
    expect(new Set(seqs).size).toBe(seqs.length)
  })

  test('two links with the same multicast group on different interfaces have separate states', async () => {
    const links = [mcast('225.0.0.7', 'eth0'), mcast('225.0.0.7', 'eth1')]
    const { alice, bob } = await startPair(() => links)
    const from = alice.manager.lines.length
    testbed.setDown('bob', 1)
    const down = await alice.manager.until(
      'loss',
      ofType('link', line => !line.up),
      from,
    )
    expect(down.link).toBe(links[1]!.name)
    testbed.setUp('bob', 1)
    expect((await bob.manager.stats()).peers[0]!.paths[0]!.up).toBe(true)
  })

  test('if both nodes have the same ha.cf, the ucast line with the own address is not opened', async () => {
    const links = hostNames.map(name => ucast('eth0', addressOf(name)))
    const { alice } = await startPair(() => links)
    const stats = await alice.manager.stats()
    expect(stats.links.map(link => link.open)).toEqual([false, true])
    expect(alice.manager.lines.filter(ofType('trouble'))).toEqual([])
  })
})

describe('the read mark messages to the manager', () => {
  test('come each keepalive, and within 500 ms after a peer has been silent for warntime and for deadtime', async () => {
    const { alice, bob } = await startPair(() => [linksOf['bcast']!('alice')])
    await hearMore(alice, 3)
    bob.beat.process.kill('SIGKILL')
    await bob.beat.ended
    const endedMs = nowMs()
    await alice.manager.until(
      'a read mark after deadtime',
      ofType('readMark', line => line.atMs >= endedMs + timing.deadtimeMs + 500),
    )
    const lastMs = alice.manager.lines.filter(ofType('heard')).at(-1)!.heard.atMs
    const readMarks = alice.manager.lines.filter(ofType('readMark')).map(line => line.atMs)
    for (const limitMs of [timing.warntimeMs, timing.deadtimeMs]) {
      const first = readMarks.find(atMs => atMs >= lastMs + limitMs)!
      expect(first - lastMs - limitMs).toBeLessThan(500)
    }
    expect(readMarks.length).toBeGreaterThan(20)
  })

  test('a heartbeat process that was paused reports the pause, and refuses the heartbeats that arrived meanwhile', async () => {
    const { alice } = await startPair(() => [linksOf['bcast']!('alice')])
    await hearMore(alice, 3)
    alice.beat.process.kill('SIGSTOP') // the heartbeat process has replaced its launcher
    await sleep(1500)
    const from = alice.manager.lines.length
    alice.beat.process.kill('SIGCONT')
    const readMark = await alice.manager.until(
      'late read mark',
      ofType('readMark', line => line.lateMs > 1000),
      from,
    )
    const heard = await alice.manager.until(
      'heartbeat',
      ofType('heard', line => line.heard.atMs >= readMark.atMs),
      from,
    )
    expect(heard.heard.echoedSentAtMs).toBeGreaterThanOrEqual(readMark.atMs - 1)
    const { pauses, refused } = await alice.manager.stats()
    expect(pauses).toBe(1)
    expect(refused['stale']).toBeGreaterThan(5)
  })
})

describe('invalid input and keys', () => {
  test('random, oversized and wrongly signed datagrams are counted by reason and change nothing', async () => {
    const { alice, bob } = await startPair(() => [linksOf['bcast']!('alice')])
    const script = join(testbed.dir, 'junk.mjs')
    writeFileSync(
      script,
      `import { createSocket } from 'node:dgram'
       const socket = createSocket('udp4')
       const ours = Buffer.concat([Buffer.from([0x54, 0x44, 0x4d, 1, 0, 0, 0, 0, 1]), Buffer.alloc(200)])
       const all = [Buffer.alloc(0), Buffer.alloc(300), Buffer.alloc(${longestBytes + 1}), ours, ours.subarray(0, 40)]
       socket.bind(async () => {
         socket.setBroadcast(true)
         // Slowly: if the receive buffer overflowed, the counts would be too low.
         for (let n = 0; n < 20; n += 1) {
           for (const bytes of all) await new Promise(sent => socket.send(bytes, 694, '10.7.0.255', () => setTimeout(sent, 2)))
         }
         socket.close()
       })`,
    )
    testbed.run('bob', process.execPath, script)
    const trouble = await alice.manager.until(
      'trouble',
      ofType('trouble', line => line.code === 'wrong-key'),
    )
    expect(trouble).toMatchObject({ source: addressOf('bob'), link: 'bcast eth0' })
    await expect
      .poll(async () => (await alice.manager.stats()).refused, { timeout: patienceMs })
      .toMatchObject({ short: 40, 'not-tandem': 20, long: 20, 'wrong-key': 20 })
    const { peers } = await alice.manager.stats()
    expect(peers[0]!.paths).toMatchObject([{ up: true, copies: 0 }])
    expect(alice.manager.lines.filter(ofType('trouble')).length).toBe(1)
    await untilHeard(alice, alice.manager.lines.length)
    await untilHeard(bob, bob.manager.lines.length)
  })

  test.each([
    ['communication prohibited', '13'],
    ['fragmentation needed', '4'],
    ['port unreachable', '3'],
  ])('false ICMP errors "%s" close no link and lose no heartbeat', async (_, code) => {
    const { alice, bob } = await startPair(name => [linksOf['ucast']!(name)])
    const from = alice.manager.lines.length
    const script = join(import.meta.dirname, 'icmp.pl')
    testbed.run('bob', 'perl', script, addressOf('alice'), addressOf('bob'), '694', code, '100', '1.5')
    expect((await alice.manager.stats()).links).toMatchObject([{ open: true, sendErrors: 0 }])
    expect(alice.manager.lines.slice(from).filter(ofType('trouble'))).toEqual([])
    for (const node of [alice, bob]) expect((await node.manager.stats()).peers[0]!.paths).toMatchObject([{ lost: 0 }])
  })

  test('with different keys, neither node hears the other, and both report the reason', async () => {
    const [alice, bob] = await Promise.all(hostNames.map(name => launch(name)))
    const link = linksOf['bcast']!('alice')
    startHeartbeats(alice!.manager, settingsOf('alice', [link]))
    startHeartbeats(bob!.manager, settingsOf('bob', [link], { keys: { send: 1, secrets: { 1: '33'.repeat(32) } } }))
    for (const { manager } of [alice!, bob!]) {
      await manager.until(
        'trouble',
        ofType('trouble', line => line.code === 'wrong-key'),
      )
      expect(manager.lines.filter(ofType('heard'))).toEqual([])
    }
  })

  test('the key can be replaced in three steps without losing a heartbeat', async () => {
    const link = linksOf['bcast']!('alice')
    const { alice, bob } = await startPair(() => [link])
    const fresh = '44'.repeat(32)
    const old = '5a'.repeat(32)
    const steps = [
      { send: 1, secrets: { 1: old, 2: fresh } },
      { send: 2, secrets: { 1: old, 2: fresh } },
      { send: 2, secrets: { 2: fresh } },
    ]
    for (const keys of steps) {
      for (const node of [alice, bob])
        node.manager.send({ type: 'settings', settings: settingsOf(node.name, [link], { keys }) })
      for (const node of [alice, bob]) await node.manager.stats() // the answer shows that it has the keys
      await Promise.all([hearMore(alice, 2), hearMore(bob, 2)])
    }
    for (const node of [alice, bob]) {
      const { refused, peers } = await node.manager.stats()
      expect(refused['wrong-key'] ?? 0).toBe(0)
      expect(peers[0]!.paths[0]!.lost).toBe(0)
    }
  })

  test('invalid lines from the manager are ignored and logged', async () => {
    const { alice } = await startPair(() => [linksOf['bcast']!('alice')])
    alice.manager.send({ type: 'report' } as never)
    alice.manager.send('nonsense' as never)
    await untilHeard(alice, alice.manager.lines.length)
    const dropped = () => alice.beat.errors().match(/ignored a line from tandemd/g)?.length
    await vi.waitFor(() => expect(dropped()).toBe(2), patienceMs)
  })
})

describe('interfaces', () => {
  test('an interface that goes down and up again: its links are reported as lost and as back', async () => {
    const links = [linksOf['bcast']!('alice'), ucast('eth1', 'fd07:1::2'), mcast('225.0.0.7', 'eth1')]
    const mirrored = [linksOf['bcast']!('bob'), ucast('eth1', 'fd07:1::1'), mcast('225.0.0.7', 'eth1')]
    const { alice } = await startPair(name => (name === 'alice' ? links : mirrored))
    const eth1 = links.slice(1).map(link => link.name)
    for (const link of eth1)
      await alice.manager.until(
        `${link} up`,
        ofType('link', line => line.link === link && line.up),
      )
    let from = alice.manager.lines.length
    testbed.setDown('alice', 1)
    for (const link of eth1) {
      await alice.manager.until(
        `${link} lost`,
        ofType('trouble', line => line.code === 'link-lost' && line.link === link),
        from,
      )
      await alice.manager.until(
        `${link} dead`,
        ofType('link', line => line.link === link && !line.up),
        from,
      )
    }
    from = alice.manager.lines.length
    testbed.setUp('alice', 1)
    for (const link of eth1) {
      await alice.manager.until(
        `${link} back`,
        ofType('trouble', line => line.code === 'link-back' && line.link === link),
        from,
      )
      await alice.manager.until(
        `${link} up`,
        ofType('link', line => line.link === link && line.up),
        from,
      )
    }
    const heard = alice.manager.lines.filter(ofType('heard')).map(line => line.heard.atMs)
    const gaps = heard.slice(1).map((atMs, index) => atMs - heard[index]!)
    expect(Math.max(...gaps)).toBeLessThan(timing.deadtimeMs)
  })

  test('an interface that is removed and created again between two checks: all its links go on', async () => {
    const nodes = await Promise.all(hostNames.map(name => launch(name)))
    const create = (): void => {
      const end = (name: HostName) => ['eth2', 'address', name === 'alice' ? '02:00:00:00:00:01' : '02:00:00:00:00:02']
      const bob = String(nodes[1]!.beat.process.pid)
      testbed.run('alice', 'ip', 'link', 'add', ...end('alice'), 'type', 'veth', 'peer', ...end('bob'), 'netns', bob)
      for (const name of hostNames) {
        testbed.run(name, 'ip', 'addr', 'add', `${addressOf(name, 2)}/24`, 'dev', 'eth2')
        testbed.setUp(name, 2)
      }
    }
    create()
    onTestFinished(() => void testbed.run('alice', 'ip', 'link', 'delete', 'eth2'))
    const links = (name: HostName) => [
      mcast('225.0.0.7', 'eth2'),
      mcast('ff02::7:7', 'eth2'),
      ucast('eth2', name === 'alice' ? 'fe80::7:2' : 'fe80::7:1'),
    ]
    for (const { name, manager } of nodes) startHeartbeats(manager, settingsOf(name, links(name)))
    const received = async ({ manager }: Node) => (await manager.stats()).peers[0]!.paths.map(path => path.received)
    const untilAllHave = (least: number) =>
      vi.waitFor(
        async () => {
          for (const node of nodes) expect(Math.min(...(await received(node)))).toBeGreaterThan(least)
        },
        { timeout: patienceMs, interval: 100 },
      )
    await untilAllHave(3)
    for (const { beat } of nodes) beat.process.kill('SIGSTOP')
    testbed.run('alice', 'ip', 'link', 'delete', 'eth2')
    create()
    for (const { beat } of nodes) beat.process.kill('SIGCONT')
    const most = Math.max(...(await Promise.all(nodes.map(received))).flat())
    await untilAllHave(most + 3)
  })

  test('an interface that does not exist is reported, and the other links work', async () => {
    const missing: Link = { ...linksOf['bcast']!('alice'), device: 'eth9', name: 'bcast eth9' as never }
    const { alice } = await startPair(name => [missing, linksOf['ucast']!(name)])
    const trouble = await alice.manager.until(
      'trouble',
      ofType('trouble', line => line.code === 'link-lost'),
    )
    expect(trouble.text).toContain('eth9')
  })
})

describe('the heartbeat process', () => {
  test('continues without a manager, and reports its state to the next one', async () => {
    const { alice, bob } = await startPair(() => [linksOf['bcast']!('alice')])
    alice.manager.close()
    await bob.manager.until(
      'old manager',
      ofType('heard', line => line.heard.managerAgeMs > 600),
    )
    const next = await connectManager(alice.beat)
    running.push({ beat: alice.beat, manager: next })
    const hello = await next.until('hello', ofType('hello'))
    const realtime = testbed.run('alice', 'chrt', '-p', String(hello.pid)).includes('SCHED_RR')
    expect(hello).toMatchObject({ hasSettings: true, gen: 1, realtime })
    expect(hello.boot).toMatch(/^[0-9a-f]{32}$/)
    await next.until(
      'link',
      ofType('link', line => line.up),
    )
    await next.until('heartbeat', ofType('heard'))
    startHeartbeats(next, settingsOf('alice', [linksOf['bcast']!('alice')], { gen: 9 }))
    const from = bob.manager.lines.length
    const fresh = await bob.manager.until(
      'fresh manager',
      ofType('heard', line => line.heard.managerAgeMs < 600),
      from,
    )
    expect(fresh.heard.gen).toBe(1)
  })

  test('the newest manager replaces the older one', async () => {
    const { beat, manager } = await launch('alice')
    const newer = await connectManager(beat)
    await newer.until(
      'hello',
      ofType('hello', line => !line.hasSettings),
    )
    manager.send({ type: 'stats?' })
    startHeartbeats(newer, settingsOf('alice', [linksOf['bcast']!('alice')]))
    await newer.until('a read mark', ofType('readMark'))
    expect(manager.lines.filter(ofType('readMark'))).toEqual([])
    newer.close()
  })

  test('disconnects a manager that hangs, before the lines for it fill the memory', async () => {
    const { beat, manager } = await launch('alice')
    startHeartbeats(manager, settingsOf('alice', [linksOf['bcast']!('alice')]))
    const { pid } = await manager.stats()
    const hanging = connect(join(beat.runDir, 'beat.sock')).pause()
    let disconnected = false
    hanging.on('error', () => {
      disconnected = true
    })
    await vi.waitFor(
      () => {
        hanging.write('{"type":"stats?"}\n'.repeat(1000))
        expect(disconnected).toBe(true)
      },
      { timeout: 30_000, interval: 20 },
    )
    const next = await connectManager(beat)
    expect(await next.until('hello', ofType('hello'))).toMatchObject({ pid, hasSettings: true })
    next.close()
  })

  test('has a socket for root only and a pid file, and removes both when it ends', async () => {
    const { beat, manager } = await launch('alice')
    const [socket, pid] = ['beat.sock', 'beat.pid'].map(name => join(beat.runDir, name))
    expect(statSync(socket!).mode & 0o777).toBe(0o600)
    const hello = await manager.until('hello', ofType('hello'))
    expect(readFileSync(pid!, 'utf8')).toBe(`${hello.pid}\n`)
    beat.process.kill('SIGTERM')
    expect(await beat.ended).toBe(0)
    expect(existsSync(socket!) || existsSync(pid!)).toBe(false)
  })

  test('sends the last report to the peer, then exits with code 0', async () => {
    const { alice, bob } = await startPair(() => [linksOf['bcast']!('alice')])
    const left = { ...quiet, leaving: true, left: true, dead: [], idle: [], claims: [] }
    alice.manager.send({ type: 'report', report: left, activeAtMs: nowMs() })
    alice.manager.send({ type: 'end' })
    expect(await alice.beat.ended).toBe(0)
    await bob.manager.until(
      'the last report',
      ofType('heard', line => line.heard.report?.left === true),
    )
  })

  test('replaces the socket of a process that has died, and exits if another process answers on it', async () => {
    const first = await launch('alice')
    const second = await testbed.start('alice', first.beat.runDir)
    expect(await second.ended).toBe(1)
    expect(second.errors()).toContain('another tandem-beat already runs')
    first.beat.process.kill('SIGKILL')
    await first.beat.ended
    expect(existsSync(join(first.beat.runDir, 'beat.sock'))).toBe(true)
    const third = await launch('alice', first.beat.runDir)
    expect((await third.manager.until('hello', ofType('hello'))).hasSettings).toBe(false)
  })

  test('starts if the run folder has no room for the pid file', async () => {
    const runDir = join(testbed.dir, 'full')
    mkdirSync(join(runDir, 'beat.pid'), { recursive: true }) // fails like a full disk
    const { beat, manager } = await launch('alice', runDir)
    await manager.until('hello', ofType('hello'))
    expect(beat.errors()).toContain('beat.pid')
  })

  test('exits with an error if its run folder is missing or if it cannot listen there', async () => {
    const beat = await testbed.start('alice', join(testbed.dir, 'nowhere'))
    expect(await beat.ended).toBe(1)
    expect(beat.errors()).toContain('tandem-beat:')
    const server = createServer().listen(join(testbed.dir, 'beat.sock'))
    const taken = await testbed.start('alice', testbed.dir)
    expect(await taken.ended).toBe(1)
    server.close()
  })
})
