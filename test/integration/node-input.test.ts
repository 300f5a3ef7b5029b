/** Invalid input from outside: datagrams, and requests to the control socket. */
import { connect } from 'node:net'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { inNetwork } from '../hosts/place.ts'
import { run, signal } from '../hosts/shell.ts'
import { seeded } from '../seed.ts'
import {
  calls,
  configure,
  ended,
  quickPair as haCf,
  key,
  logFromNow,
  outlast,
  patienceMs,
  peer,
  pidOf,
  runs,
  serves,
  startDaemon,
  startNodes,
  status,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const haresources = 'alpha svc::web\nbeta svc::db\n'

useNodes({ names: ['alpha', 'beta', 'mallory'], eachTest: 'clean hosts' })
beforeEach(async () => {
  await startNodes(testbed, [alpha, beta], { haCf, haresources })
})

const bytesFrom =
  (random: () => number) =>
  (count: number): Buffer =>
    Buffer.from(Array.from({ length: count }, () => 256 * random()))

/** Runs a Node.js program on the host mallory, which is no node of the cluster. Returns its output. */
const mallory = (program: string, input = ''): Promise<string> =>
  run(inNetwork(testbed.node('mallory').host.place, [process.execPath, '-e', program]), input)

/** The next heartbeats that the node with this address broadcasts. */
async function record(address: string, count: number): Promise<Buffer[]> {
  const output = await mallory(`
    const socket = require('node:dgram').createSocket({ type: 'udp4', reuseAddr: true })
    let left = ${count}
    socket.on('message', (m, from) => {
      if (from.address !== '${address}') return
      console.log(m.toString('hex'))
      if (--left === 0) socket.close()
    })
    socket.bind(694)`)
  return output
    .split('\n')
    .filter(line => line !== '')
    .map(line => Buffer.from(line, 'hex'))
}

/** Broadcasts the datagrams on eth0 one after the other. */
async function broadcast(datagrams: readonly Buffer[]): Promise<void> {
  const lines = datagrams.map(datagram => datagram.toString('hex')).join('\n')
  await mallory(
    `
    const socket = require('node:dgram').createSocket('udp4')
    const lines = require('node:fs').readFileSync(0, 'utf8').split('\\n')
    socket.bind(() => {
      socket.setBroadcast(true)
      const next = () => {
        const line = lines.shift()
        if (line === undefined) return socket.close()
        socket.send(Buffer.from(line, 'hex'), 694, '10.77.0.255', next)
      }
      next()
    })`,
    lines,
  )
}

const total = (refused: Readonly<Record<string, number>>): number =>
  Object.values(refused).reduce((sum, count) => sum + count, 0)

describe('datagrams', () => {
  test('random, oversized, truncated and wrongly signed datagrams are counted and have no other effect', async () => {
    const since = [logFromNow(alpha), logFromNow(beta)]
    const real = await record('10.77.0.1', 1)
    const flipped = (datagram: Buffer, at: number): Buffer => {
      const copy = Buffer.from(datagram)
      copy[at]! ^= 1
      return copy
    }
    const [first] = real as [Buffer]
    const randomBytes = bytesFrom(seeded('datagrams'))
    const bad = [
      ...Array.from({ length: 500 }, (_, i) => randomBytes(1 + (i % 1400))),
      ...Array.from({ length: 20 }, () => Buffer.concat([first, randomBytes(1401)])),
      ...Array.from({ length: 50 }, (_, i) => first.subarray(0, 1 + ((i * 7) % (first.length - 1)))),
      ...Array.from({ length: 50 }, (_, i) => flipped(first, i % first.length)),
      ...Array.from({ length: 50 }, (_, i) => flipped(first, first.length - 1 - (i % 32))),
      Buffer.from('###\nt=status\nst=active\nsrc=alpha\n%%%\n'), // a heartbeat of Heartbeat 3.0.6
    ]
    await broadcast(bad)
    for (const node of [alpha, beta]) {
      const seen = await untilStatus(node, 'the refused datagrams', one => total(one.beat.refused) >= bad.length)
      expect(seen.state).toBe('ok')
      expect(total(seen.beat.refused)).toBe(bad.length)
      expect(Object.keys(seen.beat.refused).sort()).toEqual(
        // A sender with another key and the name of the receiver belongs to another cluster.
        expect.arrayContaining(['not-tandem', 'short', node === alpha ? 'wrong-cluster' : 'wrong-key']),
      )
      expect((await type(node, 'status', '-v')).out).toContain('datagrams refused:')
    }
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
    const messages = since.map(text => text()).join('')
    expect(messages).not.toMatch(/dead|goes to|CRIT|ERROR/)
    expect(messages).toContain('are not signed with a key of this node')
    expect(messages.match(/10\.77\.0\.3/g)?.length).toBeLessThan(10) // one message a minute for each kind
  })

  test('replayed heartbeats have no effect, neither those of the running heartbeat process nor older ones', async () => {
    const old = await record('10.77.0.1', 10)
    await broadcast(old)
    const before = (await untilStatus(beta, 'the refused copies', seen => total(seen.beat.refused) >= old.length - 1))
      .beat.refused

    signal(pidOf(alpha, 'beat')!, 'SIGKILL')
    await untilStatus(beta, 'a new heartbeat process of alpha', seen => peer(seen, 'alpha').generation === 2)
    await testbed.cut('alpha')
    await untilStatus(beta, 'alpha dead', seen => peer(seen, 'alpha').state === 'dead')
    for (let i = 0; i < 10; i++) await broadcast(old)
    await outlast(beta, seen => total(seen.beat.refused) > total(before) + 5 * old.length)
    const seen = (await status(beta))!
    expect(peer(seen, 'alpha')).toMatchObject({ state: 'dead', generation: 2 })
    expect(runs('svc::web', 'beta')(seen)).toBe(true)
    await testbed.heal('alpha')
    const healed = await untilStatus(beta, 'svc::web on beta only', one => runs('svc::web', 'beta')(one) && well(one))
    expect(peer(healed, 'alpha').state).toBe('up')
    await until('svc::web stopped on alpha', patienceMs, () => !serves(alpha, 'web'))
  })

  test('nodes with different keys do not hear each other, and status shows the reason', async () => {
    signal(pidOf(beta, 'tandemd')!, 'SIGTERM')
    await ended(beta.daemon!)
    const since = logFromNow(alpha)
    configure(beta, { authkeys: key('6') })
    startDaemon(testbed, beta)
    await until('the reason in the log', patienceMs, () =>
      since().includes('are not signed with a key of this node (the sender signs with its key 1): check that authkeys'),
    )
    expect((await status(alpha))!.problems).toContainEqual({
      level: 'warning',
      code: 'HEARTBEAT',
      text: expect.stringMatching(
        /^heartbeats from 10\.77\.0\.2 .* check that authkeys is the same on all nodes but a witness/,
      ),
    })
    configure(beta, { authkeys: key('5') })
    expect((await type(beta, 'reload')).code).toBe(0)
    await untilStatus(alpha, 'all well', well)
  })
})

describe('the control socket', () => {
  /** Sends the bytes. Returns the answer when the manager has closed the connection. */
  const send = (bytes: string | Buffer): Promise<string> =>
    new Promise(resolve => {
      let text = ''
      const socket = connect(join(alpha.runDir, 'control.sock'))
      socket.on('data', chunk => {
        text += chunk
      })
      socket.on('error', () => resolve(text))
      socket.on('close', () => resolve(text))
      socket.write(bytes)
    })

  test('refuses invalid requests with a reason and keeps working', async () => {
    expect(await send('nonsense\n')).toContain('not a line of JSON')
    expect(await send('{"verb":"explode"}\n')).toContain('invalid request')
    expect(
      await send('{"verb":"order","order":{"verb":"takeover","scope":"web"},"wait":true,"timeoutMs":1}\n'),
    ).toContain('"code":2')
    expect(await send(`{"verb":"${'x'.repeat(100_000)}"}\n`)).toContain('a line of more than')
    expect(await send(Buffer.concat([bytesFrom(seeded('request'))(5_000), Buffer.from('\n')]))).toContain('"code":2')
    const idle = Array.from({ length: 50 }, () => connect(join(alpha.runDir, 'control.sock')).on('error', () => {}))
    await outlast(alpha, 100)
    for (const socket of idle) socket.destroy()
    expect((await untilStatus(alpha, 'the status', well)).node).toBe('alpha')
  })
})
