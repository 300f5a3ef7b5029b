/** Two guests and a witness with the files that `tandem setup --disk --witness` writes, and the faults of these three hosts. */

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { resourceText } from '../../../src/tools/setup/drbdResource.ts'
import { haCfFor } from '../../../src/tools/setup/texts.ts'
import type { Pace } from '../../../src/tools/setup/times.ts'
import { labFolder } from '../../machines/folder.mjs'
import { authkeys, group, journalServer, mountPoint, opsviewWeb } from '../files.ts'
import { type GuestName, guests, hasNine, type Laboratory, openLaboratory } from '../laboratory.ts'
import { type Pair, sleep, until } from '../pair.ts'
import { bootWitness, installed, installPackage, startWitness } from '../protection.ts'
import { openPackages, type Packages } from './packages.ts'

export type HostName = GuestName | 'w'
export const hosts: readonly HostName[] = [...guests, 'w']

export const addressOf = (host: HostName): string => `10.77.0.${{ n1: 1, n2: 2, w: 254 }[host]}`

/** One direction between two hosts. The clients always reach both guests. */
export interface Cut {
  readonly from: HostName
  readonly to: HostName
  /** Default: all packets. */
  readonly only?: 'replication' | 'heartbeats'
}

export interface Site {
  readonly pair: Pair
  readonly packages: Packages
  readonly isNine: boolean
  readonly deadtimeMs: number
  stateOf(host: HostName): 'on' | 'frozen' | 'off'
  freeze(host: HostName): Promise<void>
  switchOff(host: HostName): Promise<void>
  /** Resolves when the host is off. A shutdown that hangs ends with a power loss. */
  shutDown(host: HostName): Promise<void>
  /** Thaws the host, or switches it on. Does not wait for Tandem. */
  bringBack(host: HostName): Promise<void>
  /** From now on, exactly these cuts exist. */
  setCuts(cuts: readonly Cut[]): void
  /** Boots all hosts with the disks that they had before Tandem first started. */
  renew(): Promise<void>
  /** Status and logs of all hosts. */
  diagnosis(): Promise<string>
}

/** Below this, the addresses would have no lease. */
const shortDeadtimeMs = 5_000

const shortened = (text: string): string =>
  text
    .replace(/^keepalive .*/m, 'keepalive 500ms')
    .replace(/^warntime .*/m, 'warntime 2')
    .replace(/^deadtime .*/m, `deadtime ${shortDeadtimeMs / 1_000}`)
    .replace(/^initdead .*/m, 'initdead 20')
    .replace(/ping-int .*/, 'ping-int 1; ping-timeout 15; timeout 25; connect-int 1;')

export interface SiteOptions {
  /** A built source tree on this machine. */
  readonly product: string
  /** These times of `tandem setup`, with its times for DRBD. Default: `deadtime 5`, and a DRBD that notices a cut soon. */
  readonly pace?: Pace | undefined
  /**
   * The clock of a frozen guest goes on, so after a thaw systemd would kill the daemons for having hung. Without this option it does
   * not, as on a host whose clock stands still in a pause: then the daemons go on with what they knew before.
   */
  readonly hasServiceWatchdogs: boolean
}

function filesOf(isNine: boolean, pace: Pace | undefined) {
  // The guests have no exact lease, and a lease by lifetime fits into deadtime 3 only with more heartbeats.
  const timed = (text: string): string => (pace ? text.replace('keepalive 250ms', 'keepalive 100ms') : shortened(text))
  const haCf = haCfFor({
    nodes: guests,
    links: [guests.map(guest => ({ device: 'eth0', address: addressOf(guest) }))],
    protection: { witness: { name: 'w', device: 'eth0', address: addressOf('w') } },
    pace: pace ?? 'usual',
  })
  const ends = guests.map(host => ({ host, disk: '/dev/ubdb', address: addressOf(host) }))
  return { haCf: timed(haCf), drbd: timed(resourceText({ name: 'r0', minor: 0, port: 7788, isNine, ends }, true)) }
}

/** As with setup, the address is last. */
const haResources = `n1 name=web drbddisk::r0 Filesystem::/dev/drbd0::${mountPoint}::ext4 opsview-web ${group}\n`

async function install(
  lab: Laboratory,
  { product, hasServiceWatchdogs }: SiteOptions,
  { haCf, drbd }: ReturnType<typeof filesOf>,
): Promise<void> {
  const watchdogs = `[Service]\nExecStartPre=systemctl service-watchdogs ${hasServiceWatchdogs ? 'yes' : 'no'}\n`
  const onBoth = (command: string) => Promise.all(guests.map(guest => lab.sh(guest, command)))
  const files: readonly (readonly [string, string, string?])[] = [
    ['/etc/ha.d/ha.cf', `${haCf}logfile /var/log/ha-log\n`],
    ['/etc/ha.d/haresources', haResources],
    ['/etc/ha.d/authkeys', authkeys, '600'],
    ['/etc/ha.d/resource.d/opsview-web', opsviewWeb(false), '755'],
    ['/etc/ha.d/journal.pl', journalServer],
    ['/etc/drbd.d/global_common.conf', 'global { usage-count no; }\n'],
    ['/etc/drbd.d/r0.res', drbd],
    ['/etc/systemd/system/tandemd.service.d/lab.conf', watchdogs],
  ]
  await Promise.all(guests.flatMap(guest => files.map(([path, text, mode]) => lab.write(guest, path, text, mode))))
  await onBoth(`${installPackage(product)}
ln -sf ${installed}/bin/tandem ${installed}/bin/tandem-drbd-fence /usr/bin
systemctl enable -q --no-reload tandemd
mkdir -p ${mountPoint}
modprobe drbd
drbdadm create-md --force r0 </dev/null # with room for one peer, as most disks have it
sed -i '/fencing /s/^/#/' /etc/drbd.d/r0.res # the handler needs tandemd
drbdadm up r0`)
  await until('the connection of DRBD', 120_000, async () => (await lab.sh('n1', 'drbdadm cstate r0')) === 'Connected')
  // The disks have only zeros, so no initial copy is needed.
  await lab.sh('n1', 'drbdsetup new-current-uuid --clear-bitmap 0 && drbdadm primary r0')
  await lab.sh('n1', 'mkfs.ext4 -qF /dev/drbd0 && drbdadm secondary r0')
  for (const guest of guests) await lab.sh(guest, 'drbdadm down r0')
  await onBoth("sed -i '/fencing /s/^#//' /etc/drbd.d/r0.res && sync")
}

const packets = {
  replication: ['tcp sport 7788', 'tcp dport 7788'],
  heartbeats: ['udp sport 694', 'udp dport 694'],
} as const

/** The witness shares its address with the clients, so only its heartbeats are cut. */
function rulesFor(cuts: readonly Cut[]): string {
  const chains = ['input', 'forward', 'output'].map(
    hook => `add chain bridge cuts ${hook} { type filter hook ${hook} priority 0; }`,
  )
  const rules = cuts.flatMap(({ from, to, only }) => {
    const [enters, leaves] = [`iifname ${from}-e0`, `oifname ${to}-e0`]
    const way = from === 'w' ? `output ${leaves}` : to === 'w' ? `input ${enters}` : `forward ${enters} ${leaves}`
    const kind = from === 'w' || to === 'w' ? 'heartbeats' : only
    return (kind === undefined ? [''] : packets[kind]).map(match => `add rule bridge cuts ${way} ${match} drop`)
  })
  return ['add table bridge cuts', ...chains, ...rules].join('\n')
}

/** Empty if the process has ended. */
function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/task/${pid}/${name}`, 'utf8')
  } catch {
    return ''
  }
}

const processesBelow = (pid: number): number[] =>
  (procFile(pid, 'children').match(/\d+/g) ?? []).map(Number).flatMap(child => [child, ...processesBelow(child)])

function signal(pids: readonly number[], name: NodeJS.Signals): void {
  for (const pid of pids)
    try {
      process.kill(pid, name)
    } catch (error) {
      // A process may end after it was listed. Any other error means that the fault was not made.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
    }
}

/** The hosts are off until `renew`. */
export async function openSite(options: SiteOptions): Promise<Site> {
  const { product, pace } = options
  const lab = await openLaboratory(labFolder, { disk: '32M' })
  const isNine = await hasNine(lab)
  const files = filesOf(isNine, pace)
  const deadtimeMs = Number(/^deadtime (\d+)/m.exec(files.haCf)![1]) * 1_000
  const states: Record<HostName, ReturnType<Site['stateOf']>> = { n1: 'on', n2: 'on', w: 'off' }
  let witness: ReturnType<typeof bootWitness> | undefined
  const witnessLog: string[] = []
  const onLine = (line: string): void => void witnessLog.push(line)
  const ofWitness = (): number[] => (witness === undefined ? [] : processesBelow(witness.pid))
  const onWitness = (text: string): number[] => ofWitness().filter(pid => procFile(pid, 'cmdline').includes(text))
  const managers = (): number[] => onWitness('dist/tandemd.cjs')
  const packages = openPackages(lab, product, onWitness)

  function copyDisks(from: string, to: string): void {
    for (const path of guests.flatMap(guest => ['system', 'disk0'].map(disk => join(lab.dir, guest, disk))))
      execFileSync('cp', ['--sparse=always', `${path}.${from}`, `${path}.${to}`])
  }

  async function untilEnded(hasEnded: () => Promise<boolean>): Promise<void> {
    for (const endMs = Date.now() + 5 * deadtimeMs; Date.now() < endMs && !(await hasEnded()); ) await sleep(100)
  }

  const site: Site = {
    pair: { lab, root: installed },
    packages,
    isNine,
    deadtimeMs,
    stateOf: host => states[host],
    async freeze(host) {
      states[host] = 'frozen'
      if (host === 'w') signal(ofWitness(), 'SIGSTOP')
      else await lab.control('freeze', host)
    },
    async switchOff(host) {
      states[host] = 'off'
      if (host !== 'w') return lab.switchOff(host)
      const pids = ofWitness()
      witness?.()
      witness = undefined
      await untilEnded(async () => pids.every(pid => procFile(pid, 'cmdline') === ''))
    },
    async shutDown(host) {
      if (host === 'w') signal(managers().slice(0, 1), 'SIGTERM')
      else {
        const order = 'until systemctl poweroff --no-block; do sleep 0.3; done' // systemd may not listen yet
        // The shell ends with the machine. The next step checks that it is off.
        lab.sh(host, order).catch(() => undefined)
      }
      await untilEnded(async () => (host === 'w' ? managers().length === 0 : lab.isOff(host)))
      await site.switchOff(host)
    },
    async bringBack(host) {
      const before = states[host]
      states[host] = 'on'
      if (before === 'on') return
      if (host !== 'w') await lab.control(before === 'off' ? 'start' : 'thaw', host)
      else if (before === 'off') witness = bootWitness(lab, packages.ofWitness, onLine)
      else signal(ofWitness(), 'SIGCONT')
    },
    setCuts: cuts => lab.filter(rulesFor(cuts)),
    async renew() {
      await Promise.all(hosts.map(site.switchOff))
      site.setCuts([])
      copyDisks('new', 'img')
      packages.reset()
      witnessLog.length = 0
      witness = startWitness(lab, packages.ofWitness, files.haCf.replaceAll(' eth0 ', ' br0 '), onLine)
      states.w = 'on'
      await Promise.all(guests.map(site.bringBack))
    },
    async diagnosis() {
      const command =
        '(timeout 5 drbdsetup events2 --now --statistics; tandem status; tail -50 /var/log/ha-log; journalctl -u tandem-last-resort -n 10 --no-pager; dmesg | tail -30) 2>&1; :'
      const ofGuest = async (guest: GuestName): Promise<string> =>
        `--- ${guest}\n${states[guest] === 'on' ? await lab.sh(guest, command, 30_000).catch(String) : states[guest]}`
      return [...(await Promise.all(guests.map(ofGuest))), '--- w', ...witnessLog.slice(-30)].join('\n')
    },
  }
  console.log(`DRBD ${await lab.sh('n1', 'modinfo -F version drbd')}, the programs of ${product}`)
  await install(lab, options, files)
  await Promise.all(guests.map(site.switchOff))
  copyDisks('img', 'new')
  return site
}
