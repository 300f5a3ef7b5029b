/** Pacemaker on the guests, with LINBIT's agent and handlers for DRBD. qdevice is its witness; without boards, sbd fences. */
import { address, mountPoint } from '../../test/lab/files.ts'
import { type GuestName, guests, hasNine, type Lab, other } from '../../test/lab/lab.ts'
import { until } from '../../test/lab/pair.ts'
import { boardOf } from '../../test/lab/protection.ts'
import { addressOf } from '../../test/lab/settings.ts'
import { drbdOfSetup, type Guards } from '../../test/lab/setupFiles.ts'
import { corosyncConf, keys, packages, primitive, readCrmMon } from '../products/pacemaker.ts'
import type { Manager } from './manager.ts'
import type { Mark, PacemakerPlayer } from './pair.ts'
import { script } from './services.ts'

export const pacemakerPackages = {
  ...packages,
  sbd: 'sbd',
  'corosync-qdevice': 'corosync-qdevice',
  'corosync-qnetd': 'corosync-qnetd',
}

const log = '/var/log/pacemaker/pacemaker.log'
export const showNotices = `grep -a 'pacemaker-controld.*notice' ${log} | tail -n 200`

/** The default of sbd. Pacemaker must wait twice as long. */
export const watchdogS = 5
export const waitForSbd = { 'stonith-watchdog-timeout': 2 * watchdogS }

export function qnetd(server: string, folder: string): string[] {
  const ownFiles = `lock_file=${folder}/qnetd.pid,local_socket_file=${folder}/qnetd.sock`
  return ['corosync-qnetd', '-f', '-s', 'off', '-l', server, '-S', ownFiles]
}

/**
 * sbd does not start if `sync_timeout` (30 s) is above the time of its watchdog (5 s). To shorten the times of qdevice is the quicker
 * of the two ways out.
 */
export const qdevice = (server: string, isShort: boolean): string => `device {
    model: net
    votes: 1
    ${isShort ? 'timeout: 2000\n    sync_timeout: 5000' : ''}
    net {
      host: ${server}
      algorithm: ffsplit
      tls: off
    }
  }`

const board = (guest: GuestName): string =>
  primitive(
    `board-${guest}`,
    'stonith:fence_redfish',
    { ...boardOf(guest), password: 'secret', pcmk_host_list: guest },
    60,
  )

/**
 * The time limits of DRBD are those that its agent advises. A board only switches off,
 * as with Tandem, because a guest that boots slows the other one down.
 */
const configuration = ({ hasBoards }: Guards): string => `<configuration>
<crm_config>${keys('cluster_property_set', 'options', hasBoards ? { 'stonith-action': 'off' } : waitForSbd)}</crm_config>
<resources>
  ${hasBoards ? guests.map(board).join('\n') : ''}
  <clone id="copies">
    ${keys('meta_attributes', 'copies', { promotable: 'true', notify: 'true', 'clone-max': 2 })}
    <primitive id="drbd" class="ocf" provider="linbit" type="drbd">
      ${keys('instance_attributes', 'drbd', { drbd_resource: 'r0' })}
      <operations>
        <op id="drbd-start" name="start" interval="0" timeout="240s"/>
        <op id="drbd-promote" name="promote" interval="0" timeout="90s"/>
        <op id="drbd-primary" name="monitor" interval="10s" role="Promoted"/>
        <op id="drbd-secondary" name="monitor" interval="20s" role="Unpromoted"/>
      </operations>
    </primitive>
  </clone>
  <group id="web">
    ${keys('meta_attributes', 'web', { 'resource-stickiness': 100 })}
    ${primitive('Filesystem', 'ocf:heartbeat:Filesystem', { device: '/dev/drbd0', directory: mountPoint, fstype: 'ext4' }, 20)}
    ${primitive(script, `lsb:${script}`, {}, 15)}
    ${primitive('IPaddr2', 'ocf:heartbeat:IPaddr2', { ip: address, cidr_netmask: 24, nic: 'eth0' }, 10)}
  </group>
</resources>
<constraints>
  <rsc_colocation id="together" rsc="web" with-rsc="copies" with-rsc-role="Promoted" score="INFINITY"/>
  <rsc_order id="disk-first" first="copies" first-action="promote" then="web" then-action="start"/>
</constraints>
</configuration>`

const handlers = (isNine: boolean): string =>
  isNine
    ? 'fence-peer "/usr/lib/drbd/crm-fence-peer.9.sh"; unfence-peer "/usr/lib/drbd/crm-unfence-peer.9.sh";'
    : 'fence-peer "/usr/lib/drbd/crm-fence-peer.sh"; after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";'

export function marksInLog(text: string): Mark[] {
  return text.split('\n').flatMap(line => {
    const [, started] = /Result of (?:start|promote) operation for (\w+) on \w+: ok/.exec(line) ?? []
    const phase = /state is now lost/.test(line) ? 'silence' : /was terminated/.test(line) ? 'fencing' : started
    const atMs = Date.parse(`${new Date().getFullYear()} ${line.split(/\s+/, 3).join(' ')}`)
    return phase === undefined ? [] : { phase, atMs }
  })
}

export async function startPacemaker(lab: Lab, { tokenMs }: PacemakerPlayer, guards: Guards): Promise<Manager> {
  const { hasWitness, hasBoards } = guards
  const isNine = await hasNine(lab)
  const nodes = guests.map(name => ({ name, address: addressOf(name) }))
  const files = {
    '/etc/corosync/corosync.conf': corosyncConf(
      nodes,
      hasWitness ? qdevice(addressOf('w'), !hasBoards || tokenMs !== undefined) : undefined,
      tokenMs,
    ),
    '/etc/drbd.d/r0.res': drbdOfSetup(isNine).replace(/fence-peer .*/, handlers(isNine)),
    '/etc/modprobe.d/softdog.conf': 'options softdog nowayout=0\n',
    '/etc/modules-load.d/softdog.conf': 'softdog\n',
  }
  const units = `corosync pacemaker ${hasWitness ? 'corosync-qdevice' : ''}`
  const start = `set -e
rm -f /etc/systemd/system/*.requires/sbd.service /var/lib/pacemaker/cib/*
modprobe softdog
SYSTEMCTL_SKIP_SYSV=1 systemctl enable -q ${units} ${hasBoards ? '' : 'sbd'}
sync
systemctl start ${units}`
  const endWitness = hasWitness
    ? lab.runOnNetwork(['sh', '-c', 'exec "$@" 2>&1', 'sh', ...qnetd(addressOf('w'), lab.dir)], () => {})
    : undefined
  await Promise.all(
    guests.map(async guest => {
      for (const [path, text] of Object.entries(files)) await lab.write(guest, path, text)
      await lab.sh(guest, start)
    }),
  )
  // Its tools fail while the daemons start.
  const ask = (guest: GuestName, command: string): Promise<string> => lab.sh(guest, command, 20_000).catch(() => '')
  const look = (): Promise<string> => ask('n1', 'crm_mon --output-as=xml --include=bans')
  await until('a cluster of Pacemaker', 180_000, async () => readCrmMon(await look()).online === 2, 2_000)
  await lab.sh('n1', `cibadmin --modify --allow-create --xml-text '${configuration(guards)}'`)
  return {
    async wellOn() {
      const xml = await look()
      const { coordinator, online, started } = readCrmMon(xml)
      const isWhole = online === 2 && started === (hasBoards ? 5 : 3) && xml.includes('role="Unpromoted"')
      if (!isWhole || coordinator === undefined || xml.includes('<ban ')) return undefined
      const rest = await ask('n1', `crmadmin --status ${coordinator}; drbdadm dstate r0`)
      const active = /role="Promoted"[^>]*>\s*<node name="(\w+)"/.exec(xml)?.[1] as GuestName | undefined
      if (active === undefined || !/S_IDLE.*UpToDate\/UpToDate/s.test(rest)) return undefined
      if (xml.match(/"master-drbd" value="10000"/g)?.length === 2) return active
      // The agent would give the copy this score only at its next check, up to 20 s after the resync.
      await ask(other(active), 'attrd_updater --name master-drbd --update 10000')
      return undefined
    },
    marks: async guest => marksInLog(await lab.sh(guest, showNotices)),
    diagnosis: `crm_mon -1 -A -L; grep -aE 'notice|warning|error' ${log} | tail -n 40`,
    endWitness,
  }
}
