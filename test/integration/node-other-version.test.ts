/** A node that cannot read the heartbeats of its peer must expect a take-over. It gives way, but not to a recording. */
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { spawnIn } from '../hosts/host.ts'
import {
  calls,
  configure,
  hasAddress,
  killAll,
  logFromNow,
  type NodeTestbed,
  outlast,
  powerLoss,
  runs,
  serves,
  startDaemon,
  startNodes,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const deadtimeMs = 6_000
const address = '10.77.0.100'
const files = {
  haCf: 'keepalive 200ms\nwarntime 2s\ndeadtime 6s\ninitdead 8s\nauto_failback off\nbcast eth0\nnode alpha beta\n',
  haresources: `alpha ${address}/24/eth0 svc::web\n`,
}
const group = `${address}/24/eth0`

/** Records the heartbeats of one address in a file, and sends them again and again once the file `replay` exists. */
const recorder = `
const { existsSync, writeFileSync } = require('node:fs')
const [from, dir] = process.argv.slice(1)
const socket = require('node:dgram').createSocket('udp4')
const recorded = []
socket.on('message', (bytes, { address }) => {
  if (address === from && recorded.length < 10 && recorded.push(bytes) === 10) writeFileSync(dir + '/recorded', '')
})
socket.bind(694, () => socket.setBroadcast(true))
let sent = 0
setInterval(() => existsSync(dir + '/replay') && socket.send(recorded[sent++ % 10], 694, '10.77.0.255'), 50)
setTimeout(process.exit, 90_000)`

describe('beside a node with a far later version of the heartbeats', () => {
  let later: NodeTestbed

  useNodes({ names: ['alpha', 'beta', 'client'], eachTest: 'clean hosts' })
  beforeAll(() => {
    later = { ...testbed, dist: join(testbed.dir, 'later/dist') }
    cpSync(testbed.dist, later.dist, { recursive: true })
    cpSync('bin', join(later.dist, '../bin'), { recursive: true, verbatimSymlinks: true })
    const beat = join(later.dist, 'tandem-beat.cjs')
    const versions = /oldest: ?oldestVersion, ?newest: ?\d+/
    expect(readFileSync(beat, 'utf8')).toMatch(versions)
    writeFileSync(beat, readFileSync(beat, 'utf8').replace(versions, 'oldest: 9, newest: 9'))
  })

  const holds = async (node: TestNode) => serves(node, 'web') || (await hasAddress(node, address))
  async function restart(node: TestNode, programs: NodeTestbed): Promise<void> {
    await killAll(node)
    startDaemon(programs, node)
  }
  const neverBoth = (forMs: number): Promise<void> =>
    outlast([alpha, beta], forMs, async () =>
      expect((await holds(beta)) && (await holds(alpha)), 'both nodes hold the group').toBe(false),
    )

  test('the holder stops its group, says why, and serves again when the versions fit', async () => {
    await startNodes(testbed, [alpha, beta], files)
    await restart(beta, later)
    await neverBoth(8_000 + deadtimeMs)
    expect(await holds(alpha)).toBe(false)
    const said = (await type(alpha, 'status')).out.replace(/\s+/g, ' ')
    expect(said).toMatch(/versions of Tandem differ.* beta .*type/)
    expect(said).not.toMatch(/authkeys|firewall/)
    expect((await type(alpha, 'takeover', 'all', '--accept-two-holders', '--reason', 'test')).code).toBe(4)

    await restart(beta, testbed)
    for (const node of [alpha, beta]) await untilStatus(node, 'all well', well, 30_000)
  })

  test('a replay stops neither the pair nor its survivor, also after restarts', async () => {
    const { host } = testbed.node('client')
    spawnIn(host, [process.execPath, '-e', recorder, '10.77.0.1', host.dir], 'recorder.log')
    await startNodes(later, [alpha, beta], files)
    await until('the recording', 20_000, () => existsSync(join(host.dir, 'recorded')))
    for (const node of [alpha, beta]) await killAll(node)
    for (const node of [alpha, beta]) configure(node, files)
    await startNodes(testbed, [alpha, beta], files)
    const logged = logFromNow(beta)
    writeFileSync(join(host.dir, 'replay'), '')
    await untilStatus(beta, 'the replay', ({ beat }) => (beat.refused?.['version'] ?? 0) > 20, 20_000)
    await powerLoss(testbed, alpha)
    await untilStatus(beta, 'the take-over', runs(group, 'beta'), 30_000)
    await restart(beta, testbed)
    await untilStatus(beta, 'the replay', ({ beat }) => (beat.refused?.['version'] ?? 0) > 40, 20_000)
    expect(calls(beta)).toEqual(['start web'])
    expect(logged()).not.toMatch(/isolated/)
  })
})
