/** Invalid input from outside: datagrams, requests to the control socket, and changed configuration files. */
import { randomBytes } from 'node:crypto'
import { appendFileSync, statSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { inNetwork } from '../hosts/place.ts'
import { run, signal } from '../hosts/shell.ts'
import {
  calls,
  configure,
  ended,
  group,
  quickPair as haCf,
  impatient,
  key,
  logMark,
  peer,
  pidOf,
  powerLoss,
  runs,
  serves,
  sleep,
  startDaemon,
  startNodes,
  status,
  type,
  until,
  untilStatus,
  well,
} from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

const haresources = 'alpha svc::web\nbeta svc::db\n'

useNodes({ names: ['alpha', 'beta', 'mallory'], eachTest: 'clean hosts' })
beforeEach(async () => {
  await startNodes(lab, [alpha, beta], { haCf, haresources })
})

/** Runs a Node.js program on the host mallory, which is no node of the cluster. Returns its output. */
const mallory = (program: string, input = ''): Promise<string> =>
  run(inNetwork(lab.node('mallory').host.place, [process.execPath, '-e', program]), input)

/** The heartbeats that the node with this address broadcasts within that time. */
async function record(address: string, forMs: number): Promise<Buffer[]> {
  const output = await mallory(`
    const socket = require('node:dgram').createSocket({ type: 'udp4', reuseAddr: true })
    socket.on('message', (m, from) => { if (from.address === '${address}') console.log(m.toString('hex')) })
    socket.bind(694)
    setTimeout(() => process.exit(0), ${forMs})`)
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
    const since = [logMark(alpha), logMark(beta)]
    const real = await record('10.77.0.1', 500)
    expect(real.length).toBeGreaterThan(1)
    const flipped = (datagram: Buffer, at: number): Buffer => {
      const copy = Buffer.from(datagram)
      copy[at]! ^= 1
      return copy
    }
    const [first] = real as [Buffer]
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
        expect.arrayContaining(['not-tandem', 'short', 'wrong-key']),
      )
      expect((await type(node, 'status')).out).toContain('datagrams refused:')
    }
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
    const messages = since.map(text => text()).join('')
    expect(messages).not.toMatch(/dead|goes to|CRIT|ERROR/)
    expect(messages).toContain('are not signed with a key of this node')
    expect(messages.match(/10\.77\.0\.3/g)?.length).toBeLessThan(10) // one message a minute for each kind
  })

  test('replayed heartbeats have no effect, neither those of the running heartbeat process nor older ones', async () => {
    const old = await record('10.77.0.1', 1_000)
    await broadcast(old)
    const before = (await untilStatus(beta, 'the refused copies', seen => total(seen.beat.refused) > 0)).beat.refused
    expect(total(before)).toBeGreaterThanOrEqual(old.length - 1)

    signal(pidOf(alpha, 'beat')!, 'SIGKILL')
    await untilStatus(beta, 'a new heartbeat process of alpha', seen => peer(seen, 'alpha').generation === 2)
    await lab.cut('alpha')
    await untilStatus(beta, 'alpha dead', seen => peer(seen, 'alpha').state === 'dead')
    for (let i = 0; i < 10; i++) {
      await broadcast(old)
      await sleep(50)
    }
    const seen = (await status(beta))!
    expect(peer(seen, 'alpha')).toMatchObject({ state: 'dead', generation: 2 })
    expect(runs('svc::web', 'beta')(seen)).toBe(true)
    expect(total(seen.beat.refused)).toBeGreaterThan(total(before) + 5 * old.length)
    await lab.heal('alpha')
    const healed = await untilStatus(beta, 'svc::web on beta only', one => runs('svc::web', 'beta')(one) && well(one))
    expect(peer(healed, 'alpha').state).toBe('up')
    await until('svc::web stopped on alpha', 5_000, () => !serves(alpha, 'web'))
  })

  test('nodes with different keys do not hear each other, and status shows the reason', async () => {
    signal(pidOf(beta, 'tandemd')!, 'SIGTERM')
    await ended(beta.daemon!)
    const since = logMark(alpha)
    configure(beta, { authkeys: key('6') })
    startDaemon(lab, beta)
    await until('the reason in the log', 5_000, () =>
      since().includes('are not signed with a key of this node (the sender signs with its key 1): compare authkeys'),
    )
    expect((await status(alpha))!.problems).toContainEqual({
      level: 'warning',
      code: 'HEARTBEAT',
      text: expect.stringMatching(/^heartbeats from 10\.77\.0\.2 .* compare authkeys on all nodes$/),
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
    expect(await send(Buffer.concat([randomBytes(5_000), Buffer.from('\n')]))).toContain('"code":2')
    const idle = Array.from({ length: 50 }, () => connect(join(alpha.runDir, 'control.sock')).on('error', () => {}))
    await sleep(100)
    for (const socket of idle) socket.destroy()
    expect((await untilStatus(alpha, 'the status', well)).node).toBe('alpha')
  })
})

describe('reload', () => {
  const longDeadtime = haCf.replace('deadtime 1500ms', 'deadtime 4s')
  const other = {
    key: { haCf: longDeadtime, authkeys: key('6') },
    port: { haCf: `udpport 695\n${longDeadtime}` },
    'cluster name': { haCf: `cluster production\n${longDeadtime}` },
    link: { haCf: longDeadtime.replace('bcast eth0', 'bcast eth1') },
  }
  test.each(Object.entries(other))(
    'with another %s is refused if the other nodes would not hear this one, and nothing changes',
    async (_, files) => {
      for (const node of [alpha, beta]) {
        configure(node, { haCf: longDeadtime })
        expect((await type(node, 'reload')).code).toBe(0)
      }
      await sleep(1_500) // each node uses the former deadtime until the other one knows the new one
      for (const node of [alpha, beta]) {
        const since = [logMark(alpha), logMark(beta)]
        configure(node, files)
        const { code, err } = await type(node, 'reload')
        expect(code).toBe(4)
        expect(err).toMatch(/would not hear each other.* to change that while the cluster runs: /)
        await sleep(4_100)
        for (const one of [alpha, beta]) await untilStatus(one, 'all well', well)
        for (const read of since)
          expect(
            read()
              .split('\n')
              .filter(line => /is dead|goes to|Running .* (start|stop)|isolated/.test(line)),
          ).toEqual([])
      }
      expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
    },
  )

  test('can change key and link on all nodes in three steps, without any effect on the groups', async () => {
    const former = `1 sha256 ${'5'.repeat(64)}\n`
    const later = `2 sha256 ${'6'.repeat(64)}\n`
    const oneLink = haCf.replace('bcast eth0', 'bcast eth1')
    const steps = [
      { haCf: haCf.replace('bcast eth0', 'bcast eth0 eth1'), authkeys: `auth 1\n${former}${later}` },
      { haCf: oneLink, authkeys: `auth 2\n${former}${later}` },
      { haCf: oneLink, authkeys: `auth 2\n${later}` },
    ]
    for (const files of steps)
      for (const node of [alpha, beta]) {
        configure(node, files)
        expect((await type(node, 'reload')).code).toBe(0)
      }
    for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
  })

  test('keeps the old settings if the files have errors, and applies valid files without restarting a resource', async () => {
    const before = (await status(alpha))!
    appendFileSync(join(alpha.configDir, 'ha.cf'), 'deadtimes 5\n')
    writeFileSync(join(alpha.configDir, 'haresources'), 'alpha svc::web\nbeta svc::db\ngamma svc::extra\n')
    const refused = await type(alpha, 'reload')
    expect(refused.code).toBe(1)
    expect(refused.err).toMatch(/ha\.cf:8:1: error\[HA\d+\]: .*deadtimes/)
    expect(refused.err).toMatch(/haresources:3:1: error\[/)
    expect(refused.err).toContain('the files have errors; the old settings stay')
    expect((await status(alpha))!.state).toBe('ok')

    const good = {
      haCf: haCf.replace('failback off', 'failback on'),
      haresources: `${haresources}beta svc::extra\n`,
    }
    configure(alpha, good)
    expect(await type(alpha, 'reload')).toMatchObject({ code: 0, out: 'reloaded\n' })
    await untilStatus(alpha, 'the warning DIFFERS', seen => seen.problems.some(({ code }) => code === 'DIFFERS'))
    await untilStatus(alpha, 'the new group, stopped', seen => seen.headline.includes('DOWN: svc::extra is stopped'))
    configure(beta, good)
    signal(pidOf(beta, 'tandemd')!, 'SIGHUP')
    const seen = await untilStatus(beta, 'the new group on beta', one => well(one) && runs('svc::extra', 'beta')(one))
    expect(seen.autoFailback).toBe(true)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db', 'start extra']])
    expect((await status(alpha))!.beat.pid).toBe(before.beat.pid)
  })

  test('applies a changed status_group to the socket', async () => {
    const groupOf = () => statSync(join(alpha.runDir, 'monitor.sock')).gid
    expect(groupOf()).toBe(0)
    configure(alpha, { haCf: `${haCf}status_group daemon\n`, haresources })
    expect((await type(alpha, 'reload')).code).toBe(0)
    await until('the new group of the socket', 5_000, () => groupOf() === 1)
  })

  test('by SIGHUP logs the errors of the files with their lines', async () => {
    const since = logMark(alpha)
    appendFileSync(join(alpha.configDir, 'ha.cf'), 'deadtimes 5\n')
    signal(pidOf(alpha, 'tandemd')!, 'SIGHUP')
    await until('the reason in the log', 3_000, () => /ERROR: .*ha\.cf:8:1: \[HA\d+\] .*deadtimes.*fix: /.test(since()))
    expect(since()).toContain('ERROR: reload refused: the files have errors; the old settings stay')
  })

  test('on the only running node does not interrupt the groups that it has taken over', async () => {
    await powerLoss(lab, beta)
    await untilStatus(alpha, 'db on alpha', runs('svc::db', 'alpha'))
    configure(alpha, { haCf: impatient(haCf) })
    expect((await type(alpha, 'reload')).code).toBe(0)
    const { nodes } = await untilStatus(alpha, 'beta dead again', seen => peer(seen, 'beta').state === 'dead')
    expect(nodes).toHaveLength(2)
    // The home of svc::db is dead. Alpha is its owner again when it has found the group running.
    const seen = await untilStatus(
      alpha,
      'both groups',
      one => runs('svc::web', 'alpha')(one) && group(one, 'svc::db').owner === 'alpha',
    )
    expect(calls(alpha)).toEqual(['start web', 'start db'])
    expect(group(seen, 'svc::db')).toMatchObject({ on: ['alpha'], because: 'beta died' })
    signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
    await ended(alpha.daemon!)
    startDaemon(lab, alpha)
    await untilStatus(
      alpha,
      'both groups again',
      one => runs('svc::web', 'alpha')(one) && runs('svc::db', 'alpha')(one),
    )
    await untilStatus(alpha, 'beta dead', one => peer(one, 'beta').state === 'dead')
    await sleep(500)
    expect(calls(alpha)).toEqual(['start web', 'start db'])
    const { out } = await type(alpha, 'history')
    for (const once of ['node beta: is dead', 'Status update for node beta', 'svc::db goes to alpha: beta died'])
      expect(out.split(once), once).toHaveLength(2)
    expect(out).not.toContain('stays on')
  })

  test('starts a resource that was added to a group, and is refused if the line of a running group is gone', async () => {
    configure(alpha, { haresources: 'alpha svc::web svc::extra\nbeta svc::db\n' })
    expect((await type(alpha, 'reload')).code).toBe(0)
    await untilStatus(alpha, 'svc::extra', runs('svc::web', 'alpha'))
    configure(alpha, { haresources: 'beta svc::db\n' })
    expect(await type(alpha, 'reload')).toMatchObject({
      code: 4,
      err: expect.stringContaining(
        'svc::web runs here, and the new haresources does not list it; if that is intended, type first: tandem stop svc::web',
      ),
    })
    expect(calls(alpha)).toEqual(['start web', 'start extra'])
    expect(group((await status(alpha))!, 'svc::web').state).toBe('running')
  })
})
