/** Idle TCP clients of a service address get a reset when it leaves its node, and only then. */
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { endInput, inNetwork, type Place, startReady } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { needs, ofHost } from '../needs.ts'
import { configure, leased, restartManager, runIn, runs, startNodes, type, untilStatus, well } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const canDestroy =
  !existsSync('/proc/config.gz') || gunzipSync(readFileSync('/proc/config.gz')).includes('CONFIG_INET_DIAG_DESTROY=y')

const haCf = `${leased}bcast eth1\nauto_failback off\nnode alpha beta\n`
const linesWith = (mask: number): string =>
  `alpha name=web 10.77.0.100/${mask}/eth0 IPv6addr::fd77::100/64/eth0 IPv6addr::fe80::100/64/eth0\nalpha name=other 10.77.0.101/24/eth0\n`
/** Port 81 has a socket for both families, to which IPv4 clients have mapped addresses. */
const ofWeb = ['10.77.0.100:80', '10.77.0.100:81', 'fd77::100:81', 'fe80::100%br0:81']
const others = ['10.77.0.101:80', '10.77.0.1:80', '10.77.0.1:81', 'fd77::1:81']
const each = (places: readonly string[], ...events: string[]) => Object.fromEntries(places.map(one => [one, events]))

async function tcpPeer(place: Place, ...words: string[]) {
  const program = [process.execPath, join(import.meta.dirname, 'tcpPeer.mjs'), ...words]
  const { process: child, lines } = await startReady(inNetwork(place, program))
  onTestFinished(() => endInput(child))
  return async (line = ''): Promise<unknown> => {
    child.stdin!.write(`${line}\n`)
    return JSON.parse((await once(lines, 'line'))[0])
  }
}

describe('idle clients', needs('root', ofHost(canDestroy, 'CONFIG_INET_DIAG_DESTROY')), () => {
  useNodes({ eachTest: 'new hosts' })
  beforeEach(async () => {
    const addresses = ['10.77.0.254/24', 'fd77::fe/64 nodad', 'fe80::fe/64 nodad']
    await run(inNetwork(testbed.lan, ['ip', '-batch', '-']), addresses.map(one => `addr add ${one} dev br0\n`).join(''))
    await startNodes(testbed, [alpha, beta], { haCf, haresources: linesWith(24) })
  })

  async function connectAll() {
    for (const { host } of [alpha, beta]) await tcpPeer(host.place, 'serve', '0.0.0.0:80', ':::81')
    return tcpPeer(testbed.lan, 'connect', ...ofWeb, ...others)
  }

  test('get one reset at a move, and reach the next node although they return at once; other connections stay', async () => {
    // This ss does not end, so the clients have time to return before the address is gone.
    const slowSs = `cd ${alpha.host.dir}; ss=$(command -v ss); cp $ss real
      printf '#!/bin/sh\\n%s/real "$@"\\nexec sleep 60\\n' $PWD >slow; chmod +x slow; mount --bind slow $ss`
    await runIn(alpha.host, ['sh', '-ec', slowSs])
    const clients = await connectAll()
    await tcpPeer(alpha.host.place, 'serve', '10.77.0.100:82')
    expect(await type(alpha, 'move', 'web', '--to', 'beta')).toMatchObject({ code: 0 })
    await expect.poll(clients).toEqual({ ...each(ofWeb, 'open', 'ECONNRESET', 'open'), ...each(others, 'open') })
    expect(await clients('ask')).toEqual({
      ...each(ofWeb, 'open', 'ECONNRESET', 'open', 'answer'),
      ...each(others, 'open', 'answer'),
    })
    expect([await type(alpha, 'status', 'web', '--here'), await type(beta, 'status', 'web', '--here')]).toMatchObject([
      { code: 7 },
      { code: 0 },
    ])

    // The address works again on its first node, and so does a socket that listens on it.
    expect(await type(alpha, 'move', 'web', '--to', 'alpha')).toMatchObject({ code: 0 })
    const later = await tcpPeer(testbed.lan, 'connect', '10.77.0.100:82', 'fd77::100:81')
    expect(await later('ask')).toEqual(each(['10.77.0.100:82', 'fd77::100:81'], 'open', 'answer'))
  })

  test('keep their connections at a restart of the manager and at a new mask, and get a reset at standby', async () => {
    const clients = await connectAll()
    await restartManager(testbed, alpha)
    await untilStatus(alpha, 'the new manager', well)
    for (const node of [alpha, beta]) configure(node, { haresources: linesWith(25) })
    for (const node of [beta, alpha]) await type(node, 'reload')
    const { groups } = await untilStatus(alpha, 'the new line', now => well(now) && runs('web', 'alpha')(now))
    expect(groups[0]!.line[0]).toContain('/25')
    expect(await clients('ask')).toEqual(each([...ofWeb, ...others], 'open', 'answer'))

    expect(await type(alpha, 'standby')).toMatchObject({ code: 0 })
    await expect.poll(clients).toEqual({
      ...each(others, 'open', 'answer'),
      ...each([...ofWeb, '10.77.0.101:80'], 'open', 'answer', 'ECONNRESET', 'open'),
    })
  })
})
