/** Which mount namespace and which systemd unit a process belongs to. */

import { shellWord } from '../../common/shellWord.ts'
import type { Host } from '../base/host.ts'
import { unescapeOctal } from '../base/mountPaths.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import processProgram from './processes.pl' with { type: 'text' }

export interface Process {
  readonly pid: number
  readonly command: string
  /** The path of its control group. */
  readonly cgroup: string
}

export interface FoundProcess extends Process {
  /** Its mount namespace; undefined: that of this host. */
  readonly namespace: string | undefined
  /** After chroot(2) its list of mounts is incomplete. */
  readonly isChrooted: boolean
  /** `manager`: it descends from tandemd. `script`: a resource script or OCF agent has left it behind. */
  readonly origin: 'manager' | 'script' | 'other'
  readonly opensDevice: boolean
}

/** @param device a block device, or empty. */
export async function findProcesses(
  host: Host,
  request: PerlRequest,
  device: string,
  pids: readonly number[],
): Promise<readonly FoundProcess[]> {
  const { output } = await runPerl(
    host,
    request,
    processProgram,
    [process.pid, device, ...pids].map(String),
    request.withinMs,
  )
  return output.split('\n').flatMap(line => {
    const [word, pid, command = '', namespace, root, origin, opens, cgroups] = line.split(' ').map(unescapeOctal)
    if (word !== 'process' || cgroups === undefined) return []
    const cgroup = cgroupIn(cgroups)
    const isLeft = origin === 'other' && unitOf(cgroup) === 'tandemd.service'
    return {
      pid: Number(pid),
      command,
      cgroup,
      namespace: namespace === '-' ? undefined : namespace,
      isChrooted: root === 'chrooted',
      origin: isLeft ? 'script' : (origin as FoundProcess['origin']),
      opensDevice: opens === 'opens',
    }
  })
}

/** The control group that systemd uses, in the text of /proc/PID/cgroup. */
export const cgroupIn = (text: string): string =>
  [...text.matchAll(/^(?:0:|\d+:name=systemd):(\/.+)$/gm)].map(([, path]) => path)[0] ?? '/'

/** The unit of the system. Below it, a container or a user may have units of its own. */
export function unitOf(cgroup: string): string | undefined {
  const name = cgroup.split('/').find(part => part !== '' && !part.endsWith('.slice'))
  return name !== undefined && /\.(service|scope|socket|mount|swap)$/.test(name) && name !== 'init.scope'
    ? name
    : undefined
}

/** Containers have control groups of their own, whoever has started them. `tools`: the programs that stop them. */
const containers: readonly { readonly cgroup: RegExp; readonly tools: RegExp; readonly stop?: string }[] = [
  { cgroup: /\/docker[-/]([0-9a-f]{12})/, tools: /docker/, stop: 'docker stop' },
  { cgroup: /\/libpod-(?:conmon-)?([0-9a-f]{12})/, tools: /podman/, stop: 'podman stop' },
  { cgroup: /\/lxc\.(?:payload|monitor)\.([^/]+)/, tools: /\blx[cd]\b|incus/, stop: 'lxc-stop -n' },
  { cgroup: /\/machine-(.+?)\.scope/, tools: /machinectl|nspawn|virsh|libvirt|VirtualDomain/ },
]

export const containerOf = ({ cgroup }: Process) => containers.find(one => one.cgroup.test(cgroup))

/** For messages: `sleep (641) of the unit backup.service`. */
export function describeProcess({ command, pid, cgroup }: Process): string {
  const unit = unitOf(cgroup)
  return `${command} (${pid})${unit === undefined ? '' : ` of the unit ${unit}`}`
}

/** The command that ends the process. A unit that stands for a login, or for Tandem, must not be stopped for that. */
export function endCommand(one: Process): string {
  const container = containerOf(one)
  if (container?.stop) return `${container.stop} ${shellWord(container.cgroup.exec(one.cgroup)![1]!)}`
  const unit = unitOf(one.cgroup)
  return unit === undefined || /^(session-|user@|(tandemd|sshd?|crond?)\.)/.test(unit)
    ? `kill ${one.pid}`
    : `systemctl stop ${shellWord(unit)}`
}
