/** A pair, perhaps with a witness, on containers with systemd and the package: an address and the unit `shop`, and a client at the switch. */

import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { onTestFinished } from 'vitest'
import { ask } from '../../../src/cli/frame/client.ts'
import { keyOfWitness } from '../../files/witnessKey.ts'
import { type Holders, watchHolders } from '../../hosts/holders.ts'
import { nowMs } from '../../hosts/shell.ts'
import { type GuestName, guests } from '../../lab/lab.ts'
import { until } from '../../lab/pair.ts'
import type { Containers, Host } from '../containers.ts'
import { hostnames, openServers } from '../servers.ts'
import { report } from '../site.ts'
import { type Deadtime, units } from './generate.ts'

export type { Host }
export const asked = ['IPv4', 'ARP'] as const

export const times = {
  1: 'keepalive 100ms\nwarntime 500ms\ndeadtime 1',
  4: 'keepalive 250ms\nwarntime 2\ndeadtime 4',
  10: 'keepalive 1\nwarntime 3\ndeadtime 10',
} as const

const haCf = (deadtime: Deadtime, hasWitness: boolean) =>
  `${times[deadtime]}\ninitdead 30\nbcast eth0 eth1\n${hasWitness ? 'witness gamma' : 'ping 10.77.0.254'}
auto_failback off\nnode alpha beta\nalert program /usr/local/bin/note-alert\n`

const services = {
  shop: 'sleep infinity',
  cache: 'sleep infinity',
  mail: 'sleep infinity',
  fails: 'missing',
  ends: 'sleep 2',
}

const authkeys = `auth 1\n1 sha256 ${'5c0e'.repeat(16)}`

const install = `set -e
dpkg --install /share/tandem_*.deb >/dev/null
${Object.entries(services)
  .map(
    ([name, run]) => `printf '[Service]\\nType=exec\\nExecStart=/bin/${run}\\n' >/etc/systemd/system/${name}.service`,
  )
  .join('\n')}
systemctl daemon-reload
printf '#!/bin/sh\\necho $(date +%%s%%3N) $TANDEM_ALERT_TYPE $(head -n 1) >>/var/log/alerts\\n' >/usr/local/bin/note-alert
chmod 755 /usr/local/bin/note-alert; touch /var/log/alerts
# An administrator exempts the clustered service.
echo '$nrconf{override_rc}{qr(^(shop|cache|mail))} = 0;' >/etc/needrestart/conf.d/shop.conf
[ $(hostname) = gamma ] || echo 'alpha name=web data=none 10.77.0.100/24/eth0 shop' >/etc/ha.d/haresources
(umask 077; if [ $(hostname) = gamma ]; then echo '${keyOfWitness(authkeys, 'gamma')}'; else echo '${authkeys}'; fi >/etc/ha.d/authkeys)`

const dropIn = (names: readonly string[], seconds: number) => `for unit in ${names.join(' ')}; do
  mkdir -p /etc/systemd/system/$unit.service.d; cd /etc/systemd/system/$unit.service.d
  ${seconds > 0 ? `printf '[Service]\\nExecStartPre=/bin/sleep ${seconds}\\n' >late.conf` : 'rm -f late.conf'}
done; systemctl daemon-reload`

const freezing = `sub set { for (qw(init.scope system.slice tandem.slice)) { open my $f, ">", "$_/cgroup.freeze" or die $!; print $f @_ } }
  set 1; select undef, undef, undef, shift; set 0`

export interface Site {
  readonly containers: Containers
  readonly hosts: readonly Host[]
  readonly holders: Holders
  /** Starts all hosts anew, with these times. */
  begin(deadtime: Deadtime): Promise<GuestName>
  /** Returns the active node, when both say "all well" and no last resort waits. */
  untilWell(): Promise<GuestName>
  /** Lets each start of Tandem's units wait that long. */
  delayStarts(host: Host, seconds: number): Promise<unknown>
  delayAgents(host: Host, seconds: number): Promise<unknown>
  /** As a snapshot: all processes stand still for that long, and systemd wakes first. */
  pause(host: Host, seconds: number): Promise<unknown>
  /** In order. */
  powerOff(host: Host): Promise<void>
  alerts(host: Host): Promise<readonly { atMs: number; type: string; subject: string }[]>
  /** Differs after each start of `shop`. */
  runOfShop(host: GuestName): Promise<string>
  printLogs(): Promise<void>
  close(): Promise<void>
}

export async function openSite(hasWitness = false): Promise<Site> {
  const containers = await openServers(['needrestart'], [], hasWitness)
  const hosts: readonly Host[] = hasWitness ? [...guests, 'n3'] : guests
  const onAll = (command: string) => Promise.all(hosts.map(host => containers.sh(host, command)))
  const onBoth = (command: string) => Promise.all(guests.map(guest => containers.sh(guest, command)))
  const macs = await onBoth('cat /sys/class/net/eth0/address')
  const holders = await watchHolders(containers.lan, { n1: macs[0]!, n2: macs[1]! })
  await onAll(install)

  async function activeIfWell(): Promise<GuestName | undefined> {
    const on = await Promise.all(
      guests.map(async guest => {
        const root = containers.rootOf(guest)
        if (existsSync(`${root}/sys/fs/cgroup/system.slice/tandem-last-resort.service`)) return false
        const reply = await ask(`${root}/run/tandem`, { verb: 'status' })
        const status = reply.ok ? reply.answer.status : undefined
        return status?.state === 'ok' && status.groups[0]!.on.join()
      }),
    )
    return guests.find(guest => on.every(name => name === hostnames[guest]))
  }
  const untilWell = () => until('"all well" on both nodes', 120_000, activeIfWell, 500)

  return {
    containers,
    hosts,
    holders,
    untilWell,
    async begin(deadtime) {
      await onAll(`systemctl stop ${units.join(' ')}; printf '${haCf(deadtime, hasWitness)}' >/etc/ha.d/ha.cf`)
      await onAll('systemctl enable --now tandemd || { tandem check; exit 1; }')
      return untilWell()
    },
    delayStarts: (host, seconds) => containers.sh(host, dropIn(units, seconds)),
    delayAgents: (host, seconds) => containers.sh(host, dropIn(['shop', 'cache', 'mail'], seconds)),
    pause: (host, seconds) => containers.sh(host, `cd /sys/fs/cgroup; perl -e '${freezing}' ${seconds}`),
    async powerOff(host) {
      await containers.sh(host, 'systemctl --no-block start poweroff.target')
      await until(`the end of ${host}`, 120_000, async () => containers.isOff(host) || undefined, 100)
      await containers.crash(host)
    },
    async alerts(host) {
      const lines = (await containers.sh(host, 'cat /var/log/alerts')).matchAll(/^(\d+) (\w+) (.*)$/gm)
      return [...lines].map(([, time, type, subject]) => ({ atMs: Number(time) - Date.now() + nowMs(), type, subject }))
    },
    runOfShop: host => containers.sh(host, 'systemctl show -p InvocationID -p ActiveState shop'),
    async printLogs() {
      const command = 'tandem status -v; journalctl -n 120 -o short-precise -u "tandem*" -u shop | cut -c8-260'
      for (const host of hosts) report(`--- ${host}\n${await containers.sh(host, command).catch(String)}`)
    },
    async close() {
      await holders.close()
      await containers.close()
    },
  }
}

/** Until the returned function is called, or the test is over. */
export function startBusyLoops(count: number): () => void {
  const loops = Array.from({ length: count }, () => spawn('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore' }))
  const end = () => {
    for (const loop of loops) loop.kill()
  }
  onTestFinished(end)
  return end
}
