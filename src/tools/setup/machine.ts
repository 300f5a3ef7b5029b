/** What a machine is and has before it becomes a node, and why it cannot become one. Nothing here changes the machine. */
import { parse } from 'ini'
import { failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { type Interface, readInterfaces } from '../../common/hostNetwork.ts'
import { type Installer, installCommand } from '../../common/packages.ts'
import { gatewaysIn } from '../../files/readFiles.ts'
import { failureOf, type Remote } from '../../remote/remote.ts'
import type { WhyNot } from './steps.ts'

export interface Machine {
  /** Has the name that the machine needs in ha.cf, also if ssh has reached it by another name. */
  readonly remote: Remote
  readonly name: string
  /** ID and VERSION_ID of os-release(5), as in `debian 13`. In the RHEL family without the minor version. */
  readonly release: string
  readonly installer: Installer
  /** As its installer calls it: `amd64` or `x86_64`. */
  readonly architecture: string
  /** Whether it has apt or dnf, and runs systemd. */
  readonly isSupported: boolean
  /** The version of the package tandem; empty if that is not installed. */
  readonly version: string
  /** The cluster managers that run, by their units. */
  readonly managers: readonly string[]
  /** The nodes that its ha.cf lists; undefined if it has no ha.cf. */
  readonly nodes: readonly string[] | undefined
  /** The text of ha.cf and haresources. */
  readonly configuration: string
  readonly hosts: string
  readonly interfaces: readonly Interface[]
  readonly gateways: readonly string[]
  /** `guest`: a virtual machine or a container, or not known. */
  readonly platform: 'real' | 'guest' | 'azure'
}

const { configDir } = usualFolders

/** Shell commands that print one fact each. They run in one call, because each call over ssh and sudo takes time. */
const questions = {
  name: 'uname -n',
  osRelease: 'cat /etc/os-release || cat /usr/lib/os-release',
  hasSystemd: 'test -d /run/systemd/system && echo yes',
  apt: 'command -v apt-get',
  dnf: 'command -v dnf',
  aptArchitecture: 'dpkg --print-architecture',
  dnfArchitecture: 'uname -m',
  dnfVersion: `command -v dnf >/dev/null && rpm -q --qf 'installed %{VERSION}-%{RELEASE}\\n' tandem | sed -n 's/^installed //p'`,
  aptVersion: `dpkg-query -W -f '\${db:Status-Status} \${Version}' tandem | sed -n 's/^installed //p'`,
  managers: 'for unit in tandemd heartbeat pacemaker corosync; do systemctl -q is-active $unit && echo $unit; done',
  haCf: `cat ${configDir}/ha.cf`,
  haResources: `cat ${configDir}/haresources`,
  hosts: 'cat /etc/hosts',
  interfaces: 'ip -j addr show',
  routes: 'ip -4 route show default; ip -6 route show default',
  virtualization: 'systemd-detect-virt',
  assetTag: 'cat /sys/class/dmi/id/chassis_asset_tag',
}

/** All guests of Azure have it, and no others of Hyper-V. */
const azureTag = '7783-7084-3265-9085-8269-3286-77'

export async function inspect(remote: Remote): Promise<Machine> {
  const commands = Object.values(questions).map(command => `(${command}) 2>/dev/null; printf '\\0'`)
  const result = await remote.run(['sh', '-c', commands.join('\n')])
  if (result.code !== 0) throw failure`cannot run commands on ${remote.name}: ${failureOf(result)}`
  const texts = result.stdout.split('\0')
  const told = (key: keyof typeof questions): string => texts[Object.keys(questions).indexOf(key)] ?? ''
  const words = (text: string): string[] => text.toLowerCase().match(/\S+/g) ?? []
  const system = parse(told('osRelease'))
  // Each of the two families has a package with the installer of the other.
  const isRhel = words(`${system['ID']} ${system['ID_LIKE']}`).some(id => id === 'rhel' || id === 'fedora')
  const installer = told('dnf') !== '' && (isRhel || told('apt') === '') ? 'dnf' : 'apt'
  if (told('interfaces') === '')
    throw failure`${remote.name} lacks the program ip; type there: ${installCommand(installer, 'iproute2')}`
  const release = `${system['ID'] ?? 'linux'} ${system['VERSION_ID'] || system['VERSION_CODENAME'] || ''}`.trim()
  const name = told('name').trim().toLowerCase()
  const nodeLines = [...told('haCf').matchAll(/^[ \t]*node[ \t]([^#\n]*)/gim)]
  return {
    remote: { ...remote, name },
    name,
    release: isRhel ? release.replace(/\.\d+$/, '') : release,
    installer,
    architecture: told(`${installer}Architecture`).trim(),
    isSupported: told('hasSystemd') !== '' && told(installer) !== '',
    version: told(`${installer}Version`).trim(),
    managers: words(told('managers')),
    nodes: told('haCf') === '' ? undefined : nodeLines.flatMap(([, names = '']) => words(names)),
    configuration: told('haCf') + told('haResources'),
    hosts: told('hosts'),
    interfaces: readInterfaces(told('interfaces')),
    gateways: gatewaysIn(told('routes')),
    platform:
      told('assetTag').trim() === azureTag ? 'azure' : told('virtualization').trim() === 'none' ? 'real' : 'guest',
  }
}

/** Why the machine cannot join any cluster. */
export function whyNotFree({ name, isSupported, managers, nodes }: Machine): WhyNot {
  if (!isSupported)
    return `${name} is not a Debian with systemd, nor of the RHEL family; install Tandem there by hand, as docs/tasks/install.md describes`
  const other = managers.find(unit => unit !== 'tandemd')
  if (other === 'heartbeat') return `Heartbeat runs on ${name}; to replace it by Tandem, type there: tandem migrate`
  if (other !== undefined)
    return `${name} is already in a cluster: ${other} runs there\nTo take it out, type on ${name}: systemctl disable --now pacemaker corosync`
  if (nodes === undefined && managers.length === 0) return undefined
  const stop = managers.length > 0 ? 'systemctl disable --now tandemd && ' : ''
  return [
    `${name} is already in a cluster: ${nodes?.length ? `its ha.cf lists ${nodes.join(', ')}` : `it has ${configDir}/ha.cf, or runs tandemd`}`,
    `To take it out of that cluster${stop && ' and stop its services'}, type on ${name}:`,
    `  ${stop}mv ${configDir}/ha.cf ${configDir}/ha.cf.old`,
  ].join('\n')
}

/** Why `there` is no partner for `here`. */
export function whyUnlike(here: Machine, there: Machine, allowOtherRelease: boolean): WhyNot {
  if (there.name === here.name)
    return `the other machine is called ${here.name} too\nName a machine that is not this one, or type there: hostnamectl set-hostname NAME`
  if (there.release === here.release || allowOtherRelease) return undefined
  return [
    `${there.name} runs ${there.release}, but ${here.name} runs ${here.release}`,
    'After a fail-over, another version of a service would have to read the same settings and data.',
    'Install the same release on both, or add the option: --allow-other-release',
  ].join('\n')
}
