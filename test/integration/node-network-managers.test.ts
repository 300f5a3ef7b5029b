/** The real NetworkManager and systemd-networkd configure the interface of a running address anew, with a real DHCP server. */
import { spawn } from 'node:child_process'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { networkManager, startNetworkd, startNetworkManager } from '../hosts/networkManagers.ts'
import { shell } from '../hosts/ownSystem.ts'
import { inNetwork } from '../hosts/place.ts'
import { nowMs } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { rounds } from '../size.ts'
import { group, ip, outlast, runs, startNodes, until, well } from './nodeTestbed.ts'
import { atRouter, limitMs, onBoth } from './routedPair.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const service = '10.78.0.100'
const deadtimeMs = 4_000

const times = 'keepalive 200ms\nwarntime 1\ndeadtime 4\ninitdead 60\n'

useNodes({ eachTest: 'new hosts' })
beforeEach(() => testbed.gateway())

/** Asks for a renewal every 3 s. Returns a function that counts the leases. */
function startDhcp(): () => number {
  const words = `dnsmasq --no-daemon --conf-file=/dev/null --leasefile-ro --port=0 --no-ping --interface=br1 --dhcp-authoritative
    --dhcp-range=10.78.0.11,10.78.0.11,2m --dhcp-option=option:T1,3 --dhcp-option=option:T2,60`
  const [file, ...args] = inNetwork(testbed.lan, words.split(/\s+/))
  const server = spawn(file!, args, { stdio: ['ignore', 'ignore', 'pipe'] })
  onTestFinished(() => void server.kill())
  let log = ''
  server.stderr.on('data', text => (log += text))
  return () => log.split('DHCPACK').length - 1
}

const isServed = (): Promise<boolean> =>
  atRouter(`ping -n -c1 -W0.2 ${service}`).then(
    () => true,
    () => false,
  )

async function play(start: () => Promise<void>, acts: readonly string[]): Promise<void> {
  const leases = startDhcp()
  await start()
  await until('the first lease', limitMs, async () => (await ip(alpha, 'route show default')).includes('10.78.0.254'))
  const haCf = `${times}bcast eth0\nping 10.78.0.254\nauto_failback off\nnode alpha beta\n`
  await startNodes(
    testbed,
    [alpha, beta],
    { haCf, haresources: `alpha name=web ${service}/24/eth1\n` },
    runs('web', 'alpha'),
  )
  const outagesMs = acts.map(() => 0)
  for (let left = rounds({ short: 1, long: 10 }); left > 0; left--)
    for (const [at, act] of acts.entries()) {
      const before = leases()
      let [servedMs, isOver] = [nowMs(), false]
      const watched = (async () => {
        for (let isUp = true; !isOver || (!isUp && nowMs() - servedMs < limitMs);) {
          isUp = await isServed()
          outagesMs[at] = Math.max(outagesMs[at]!, nowMs() - servedMs)
          if (isUp) servedMs = nowMs()
        }
      })()
      await shell(alpha, act)
      await until('a new lease', limitMs, () => leases() > before)
      await outlast(alpha, 1_000)
      isOver = true
      await watched
      await onBoth('all well', now => well(now) && group(now, 'web').on.join() === 'alpha')
    }
  console.log(acts.map((act, at) => `${act}: at most ${Math.round(outagesMs[at]!)} ms between two answers`).join('\n'))
  expect(Math.max(...outagesMs)).toBeLessThan(deadtimeMs)
}

const long = { timeout: 900_000 }

test('NetworkManager', { ...needs(networkManager, 'dbus-daemon', 'dnsmasq-base'), ...long }, () =>
  play(
    () => startNetworkManager(testbed, alpha, 'method=auto'),
    ['nmcli device reapply eth1', 'nmcli connection up lan'],
  ),
)

test('systemd-networkd', { ...needs('systemd', 'dbus-daemon', 'dnsmasq-base'), ...long }, () =>
  play(() => startNetworkd(testbed, alpha), ['networkctl renew eth1', 'networkctl reconfigure eth1']),
)
