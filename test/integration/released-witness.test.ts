/** A pair with a witness is upgraded in place from a release, and taken back. `test/lab/witness` does that with real DRBD. */
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { holdersIn, service, silences, unanswered, watchHolders } from '../hosts/holders.ts'
import { needs } from '../needs.ts'
import { history, latestRelease as release, withRelease } from '../released/releases.ts'
import {
  calls,
  configure,
  log,
  type NodeTestbed,
  outlast,
  peer,
  restartBeat,
  restartManager,
  runs,
  shutDown,
  startDaemon,
  type TestNode,
  untilStatus,
} from './nodeTestbed.ts'
import { nft } from './shortTimes.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

const deadtimeMs = 5_000
const files = {
  haCf: `keepalive 250ms\nwarntime 3\ndeadtime ${deadtimeMs}ms\ninitdead 20\nbcast eth0\nauto_failback off\nnode alpha beta\nwitness gamma\n`,
  haresources: `alpha name=web svc::web ${service.ipv4}/24/eth0 ${service.ipv6}/64/eth0\n`,
}

describe('a pair with a witness, from the latest release', needs('nftables', history(release)), () => {
  useNodes({ names: ['alpha', 'beta', 'gamma'], eachTest: 'new hosts' })

  /** Returns a function that gives a host other programs, and one that waits until the status of each host fits the releases. */
  async function start(programs: NodeTestbed) {
    const hosts = [alpha, beta, gamma]
    const upgraded = new Set(programs === testbed ? hosts : [])

    async function untilCalm(): Promise<void> {
      for (const host of hosts) {
        const codes = upgraded.has(host) && upgraded.size < hosts.length ? 'UPGRADE' : ''
        const isCalm = (status: Status): boolean =>
          status.problems.map(({ code }) => code).join() === codes &&
          status.nodes.every(({ state }) => state === 'up') &&
          (host === gamma || runs('web', 'alpha')(status))
        await untilStatus(host, codes || 'all well', isCalm, 30_000)
      }
    }

    async function change(host: TestNode, to: NodeTestbed): Promise<void> {
      await restartManager(to, host)
      await untilStatus(
        host,
        'the new manager',
        status => peer(status, host === gamma ? 'alpha' : 'gamma').state === 'up',
      )
      await restartBeat(host)
      upgraded[to === testbed ? 'add' : 'delete'](host)
    }

    for (const host of hosts) configure(host, host === gamma ? { haCf: files.haCf } : files)
    for (const host of hosts) startDaemon(programs, host)
    await untilCalm()
    return { hosts, change, untilCalm }
  }

  test('upgrades in two opposite orders, and the ways back, neither stop nor move the group', async () => {
    const old = withRelease(testbed, release)
    const holders = await watchHolders(testbed.lan, { alpha: alpha.host.mac, beta: beta.host.mac })
    onTestFinished(() => holders.close())
    const { hosts, change, untilCalm } = await start(old)
    const beganMs = await holders.untilOnly('alpha')

    for (const order of [hosts, hosts.toReversed()])
      for (const programs of [testbed, old])
        for (const host of order) {
          await change(host, programs)
          await untilCalm()
        }

    await outlast(hosts, deadtimeMs)
    const seen = await holders.since(beganMs)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])
    expect(new Set(seen.flatMap(holdersIn))).toEqual(new Set(['alpha']))
    expect(unanswered(seen, 'alpha'), silences(seen, 'alpha').join(', ')).toBe(0)
  })

  test('a node that was off while the active one went back does not stop the group when it returns', async () => {
    const { change, untilCalm } = await start(testbed)
    await shutDown(beta, alpha)
    await change(alpha, withRelease(testbed, release))
    await outlast(alpha, deadtimeMs)
    // So beta surely sends before it has heard which release alpha has.
    await nft(beta, 'table inet deaf { chain input { type filter hook input priority 0; udp dport 694 drop; }; }')
    startDaemon(testbed, beta)
    await outlast(beta, 1_000)
    await nft(beta, 'delete table inet deaf')
    await untilCalm()
    expect([calls(alpha), calls(beta)], log(alpha)).toEqual([['start web'], []])
  })
})
