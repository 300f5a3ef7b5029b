/** A pair on two containers with systemd and the package: an address and the unit `shop`, and a client at the switch. */
import { spawn } from 'node:child_process'
import { onTestFinished } from 'vitest'
import { type Holders, watchHolders } from '../../hosts/holders.ts'
import { type GuestName, guests } from '../../lab/laboratory.ts'
import { until } from '../../lab/pair.ts'
import type { Containers } from '../containers.ts'
import { hostnames, openServers } from '../servers.ts'
import { report } from '../site.ts'

export const units = ['tandemd', 'tandem-beat', 'tandem-lease'] as const
export const asked = ['IPv4', 'ARP'] as const

export const times = {
  1: 'keepalive 100ms\nwarntime 500ms\ndeadtime 1',
  4: 'keepalive 250ms\nwarntime 2\ndeadtime 4',
  10: 'keepalive 1\nwarntime 3\ndeadtime 10',
} as const
export type Deadtime = keyof typeof times

const haCf = (deadtime: Deadtime) =>
  `${times[deadtime]}\ninitdead 30\nbcast eth0 eth1\nping 10.77.0.254\nauto_failback off\nnode alpha beta\n`

const install = `set -e
dpkg --install /share/tandem_*.deb >/dev/null
printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >/etc/systemd/system/shop.service
systemctl daemon-reload
echo 'alpha name=web data=none 10.77.0.100/24/eth0 shop' >/etc/ha.d/haresources
(umask 077; printf 'auth 1\\n1 sha256 ${'5c0e'.repeat(16)}\\n' >/etc/ha.d/authkeys)`

export interface Site {
  readonly lab: Containers
  readonly holders: Holders
  /** Starts both nodes anew, with these times. */
  begin(deadtime: Deadtime): Promise<GuestName>
  /** Returns the active node, when both say "all well" and no last resort waits. */
  untilWell(): Promise<GuestName>
  /** Lets each start of Tandem's units wait that long. */
  delayStarts(host: GuestName, seconds: number): Promise<unknown>
  /** Differs after each start of `shop`. */
  runOfShop(host: GuestName): Promise<string>
  printLogs(): Promise<void>
  close(): Promise<void>
}

export async function openSite(): Promise<Site> {
  const lab = await openServers(['needrestart'])
  const onBoth = (command: string) => Promise.all(guests.map(guest => lab.sh(guest, command)))
  const macs = await onBoth('cat /sys/class/net/eth0/address')
  const holders = await watchHolders(lab.lan, { n1: macs[0]!, n2: macs[1]! })
  await onBoth(install)

  async function activeIfWell(): Promise<GuestName | undefined> {
    const said = await onBoth('! systemctl -q is-active tandem-last-resort && tandem status --json || echo {}')
    const on = said
      .map(text => JSON.parse(text.replace(/(?<=.)\s*\{\}$/s, '')))
      .map(({ state, groups }) => state === 'ok' && groups[0].on.join())
    return guests.find(guest => on.every(name => name === hostnames[guest]))
  }
  const untilWell = () => until('"all well" on both nodes', 120_000, activeIfWell, 500)

  return {
    lab,
    holders,
    untilWell,
    async begin(deadtime) {
      await onBoth(`systemctl stop ${units.join(' ')}; printf '${haCf(deadtime)}' >/etc/ha.d/ha.cf`)
      await onBoth('systemctl enable --now tandemd || { tandem check; exit 1; }')
      return untilWell()
    },
    delayStarts: (host, seconds) =>
      lab.sh(
        host,
        `for unit in ${units.join(' ')}; do
          mkdir -p /etc/systemd/system/$unit.service.d; cd /etc/systemd/system/$unit.service.d
          ${seconds > 0 ? `printf '[Service]\\nExecStartPre=/bin/sleep ${seconds}\\n' >late.conf` : 'rm -f late.conf'}
        done; systemctl daemon-reload`,
      ),
    runOfShop: host => lab.sh(host, 'systemctl show -p InvocationID -p ActiveState shop'),
    async printLogs() {
      const command = 'tandem status; journalctl -n 120 -o short-precise -u "tandem*" -u shop | cut -c8-260'
      for (const guest of guests) report(`--- ${guest}\n${await lab.sh(guest, command).catch(String)}`)
    },
    async close() {
      await holders.close()
      await lab.close()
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
