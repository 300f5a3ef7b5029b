import { mkdtempSync, rmSync, statSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text as allOf } from 'node:stream/consumers'
import { setImmediate as nextRound, setTimeout as sleep } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type ControlSockets, openControl } from '../../../src/daemon/control/sockets.ts'
import { needs } from '../../needs.ts'

let runDir: string
let sockets: ControlSockets
const asked: unknown[] = []

beforeEach(async () => {
  asked.length = 0
  runDir = mkdtempSync(join(tmpdir(), 'tandem-control-'))
  sockets = await openControl(runDir, async (request, tell) => {
    asked.push(request)
    tell({ note: 'working' })
    if (request.verb === 'reload') throw new Error('no such luck')
    return { code: 0 }
  })
})
afterEach(() => {
  sockets.close()
  rmSync(runDir, { recursive: true, force: true })
})

/** All lines that come back for these bytes. */
const say = (bytes: string, name = 'control.sock'): Promise<unknown[]> =>
  new Promise((resolve, reject) => {
    const socket = connect(join(runDir, name))
    let text = ''
    socket.on('data', chunk => {
      text += chunk
    })
    socket.on('error', reject)
    socket.on('close', () =>
      resolve(
        text
          .split('\n')
          .filter(Boolean)
          .map(line => JSON.parse(line)),
      ),
    )
    socket.write(bytes)
  })

describe('control sockets', () => {
  test('control.sock is for root only; the group may read on monitor.sock', () => {
    expect(statSync(join(runDir, 'control.sock')).mode & 0o777).toBe(0o600)
    expect(statSync(join(runDir, 'monitor.sock')).mode & 0o777).toBe(0o660)
  })

  test('the socket for the web page is in a folder that only root can enter, and refuses orders', async () => {
    expect(statSync(join(runDir, 'private')).mode & 0o777).toBe(0o700)
    expect(await say('{"verb":"reload"}\n', 'private/page/monitor.sock')).toMatchObject([{ code: 4 }])
    expect(await say('{"verb":"overview"}\n', 'private/page/monitor.sock')).toHaveLength(2)
  })

  test('a response has several lines, and the last one says done', async () => {
    const order = { verb: 'order', order: { verb: 'takeover', scope: 'all' }, wait: true, timeoutMs: 1000 }
    expect(await say(`${JSON.stringify(order)}\n`)).toEqual([{ note: 'working' }, { code: 0, done: true }])
    expect(asked).toEqual([order])
  })

  test('an exception in the daemon becomes an answer with code 1', async () => {
    expect(await say('{"verb":"reload"}\n')).toContainEqual({ code: 1, text: 'no such luck', done: true })
  })

  test.each([
    ['{"verb":"order","order":{"verb":"takeover","scope":"everything"},"wait":true,"timeoutMs":1}', /invalid request/],
    ['{"verb":"order","order":{"verb":"takeover","scope":"all"},"wait":true,"timeoutMs":-1}', /invalid request/],
    ['{"verb":"fence"}', /invalid request/],
    ['null', /invalid request/],
    ['hello', /not a line of JSON/],
    ['x'.repeat(70_000), /more than/],
  ])('an invalid request is refused: %.40s', async (line, why) => {
    const [last] = await say(`${line}\n`)
    expect(last).toMatchObject({ code: 2, done: true })
    expect((last as { text: string }).text).toMatch(why)
    expect(asked).toEqual([])
  })

  test('monitor.sock refuses orders', async () => {
    const [last] = await say('{"verb":"order","order":{"verb":"standby"},"wait":false,"timeoutMs":1}\n', 'monitor.sock')
    expect(last).toMatchObject({ code: 4 })
    expect(asked).toEqual([])
    expect(await say('{"verb":"status"}\n', 'monitor.sock')).toHaveLength(2)
  })

  test.each([
    [0, { verb: 'model' }],
    [0, { verb: 'parameter', name: 'deadtime' }],
    [0, { verb: 'timing', days: 1 }],
    [0, { verb: 'records', query: { limit: 1 } }],
    [4, { verb: 'reload' }],
    [4, { verb: 'alert-test' }],
    [4, { verb: 'fence-test' }],
    [4, { verb: 'fence-off', node: 'beta', reason: 'hangs' }],
    [4, { verb: 'fence-prove', node: 'beta' }],
    [4, { verb: 'drill', step: 'list' }],
  ])('monitor.sock answers with code %i to %j', async (code, request) => {
    expect((await say(`${JSON.stringify(request)}\n`, 'monitor.sock')).at(-1)).toMatchObject({ code })
    expect(asked).toEqual(code === 0 ? [request] : [])
  })

  test('a group can be let in to read, and shut out again', needs('root'), async () => {
    const group = () => statSync(join(runDir, 'monitor.sock')).gid
    await sockets.letRead('daemon')
    expect(group()).toBe(1)
    await expect(sockets.letRead('no-such-group')).rejects.toThrow(/^chgrp: invalid group: /)
    await sockets.letRead(undefined)
    expect(group()).toBe(0)
  })

  test.each(['control.sock', 'monitor.sock'])('%s: many open connections do not lock out new clients', async name => {
    const others = Array.from({ length: 100 }, () => connect(join(runDir, name)).on('error', () => {}))
    await Promise.all(others.map(other => new Promise(resolve => other.once('connect', resolve))))
    expect(await say('{"verb":"status"}\n', name)).toContainEqual({ code: 0, done: true })
    for (const other of others) other.destroy()
  })

  test('a client that sends no request, or does not read the answer, is disconnected', async () => {
    sockets.close()
    const text = 'x'.repeat(4 * 1024 * 1024)
    sockets = await openControl(runDir, async () => ({ text }), { requestMs: 200, answerMs: 500 })
    const open = () => connect(join(runDir, 'monitor.sock')).on('error', () => {})
    await new Promise(resolve => open().resume().on('close', resolve))
    const slow = open()
    slow.write('{"verb":"status"}\n')
    await sleep(1_500)
    let bytes = 0
    await new Promise(resolve => {
      slow.on('close', resolve)
      slow.on('data', data => {
        bytes += data.length
      })
    })
    expect(bytes).toBeLessThan(text.length)
  })

  test('a request that has waited during a stall of this process is answered', async () => {
    const socket = connect(join(runDir, 'control.sock'))
    await sleep(100)
    await nextRound() // the timers come first after the stall
    socket.write('{"verb":"status"}\n')
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5_100)
    expect(await allOf(socket)).toContain('"code":0')
  })

  test('a reload may take longer than other requests, because it tries new keys first', async () => {
    sockets.close()
    const slowly = () => sleep(600).then(() => ({ code: 0 }))
    sockets = await openControl(runDir, slowly, { requestMs: 200, answerMs: 200 })
    expect(await say('{"verb":"reload"}\n')).toEqual([{ code: 0, done: true }])
  })

  test('a second daemon refuses to start while the first one answers', async () => {
    await expect(openControl(runDir, async () => ({}))).rejects.toThrow(/another tandemd/)
  })
})
