/** Pacemaker on corosync, with a group of an address and a service, or of the address alone. All times are their defaults. */
import { type Host, runIn } from '../../test/hosts/host.ts'
import { run, until } from '../../test/hosts/shell.ts'
import { putFile, seal, spawnConfined } from './confinement.ts'
import { address, type Contender, startWebServer, toInstall, webServer } from './contender.ts'

const log = 'pacemaker.log'

export const packages = {
  corosync: 'corosync',
  pacemakerd: 'pacemaker',
  crm_mon: 'pacemaker-cli-utils',
  '/usr/lib/ocf/resource.d/heartbeat/IPaddr2': 'resource-agents',
}

/** Without `two_node` or a third vote, the survivor of a pair has no quorum and starts nothing. */
export const corosyncConf = (
  all: readonly Pick<Host, 'name' | 'address'>[],
  votes = 'two_node: 1',
  tokenMs?: number,
): string => `totem {
  version: 2
  cluster_name: bench
  ${tokenMs === undefined ? '' : `token: ${tokenMs}`}
}
quorum {
  provider: corosync_votequorum
  ${votes}
}
nodelist {
${all.map((host, at) => `  node {\n    name: ${host.name}\n    nodeid: ${at + 1}\n    ring0_addr: ${host.address}\n  }\n`).join('')}}
`

type Values = Readonly<Record<string, string | number>>

export function keys(tag: string, owner: string, values: Values): string {
  const pairs = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${owner}-${name}" name="${name}" value="${value}"/>`,
  )
  return `<${tag} id="${owner}-keys">${pairs.join('')}</${tag}>`
}

/** @param monitorS the interval that pcs writes. It plays no part after a crash. */
export function primitive(id: string, agent: string, values: Values, monitorS: number): string {
  const words = agent.split(':')
  return `<primitive id="${id}" class="${words[0]}" ${words.length > 2 ? `provider="${words[1]}"` : ''} type="${words.at(-1)}">
    ${keys('instance_attributes', id, values)}
    <operations><op id="${id}-monitor" name="monitor" interval="${monitorS}s"/></operations>
  </primitive>`
}

const group = (hasService: boolean): string => `<group id="web">
  ${primitive('address', 'ocf:heartbeat:IPaddr2', { ip: address, cidr_netmask: 24, nic: 'eth0' }, 10)}
  ${hasService ? primitive('server', 'lsb:demo-web', {}, 15) : ''}
</group>`

const ownFolders = ['/etc/corosync', '/etc/init.d', '/var/lib/corosync', '/var/lib/pacemaker', '/var/log']

/** What the packages and systemd-tmpfiles would have made. */
const makeFolders = `
  install -d -o hacluster -g haclient /var/log/pacemaker /var/lib/pacemaker
  cd /var/lib/pacemaker
  install -d -o hacluster -g haclient blackbox cib cores pengine
  install -d -m 1755 /run/resource-agents`

export async function prepareHost(host: Host, shared?: string): Promise<void> {
  await seal(host, ownFolders, shared)
  await runIn(host, ['sh', '-ec', makeFolders])
}

/** As their units do: the other daemons start when corosync is ready. */
export async function startDaemons(host: Host, conf: string, commands: readonly string[]): Promise<void> {
  const wait = 'until corosync-cmapctl -g totem.version >/dev/null 2>&1; do sleep 0.1; done'
  await putFile(host, '/etc/corosync/corosync.conf', conf)
  spawnConfined(host, ['corosync', '-f'], log)
  for (const command of commands) spawnConfined(host, ['sh', '-c', `${wait}; ${command}`], log)
}

/** Reads the XML of crm_mon. `coordinator`: the node that decides, which Pacemaker calls DC. */
export function readCrmMon(xml: string): { coordinator: string | undefined; online: number; started: number } {
  return {
    coordinator: /<current_dc [^>]*\bname="([^"]+)"[^>]*\bwith_quorum="true"/.exec(xml)?.[1],
    online: xml.match(/<node [^>]*\bonline="true"[^>]*\bpending="false"/g)?.length ?? 0,
    started: xml.match(/<resource [^>]*\brole="Started"[^>]*\bfailed="false"/g)?.length ?? 0,
  }
}

/** The output of a tool of Pacemaker. They all fail while the daemons start. */
const ask = (host: Host, argv: readonly string[]): Promise<string> => runIn(host, argv).catch(() => '')

export async function pending(all: readonly Host[], resources: number): Promise<string | undefined> {
  for (const host of all) {
    const { coordinator, online, started } = readCrmMon(await ask(host, ['crm_mon', '--output-as=xml']))
    if (coordinator === undefined) return `${host.name} knows no coordinator with quorum`
    if (online < all.length || started < resources) return `${online} nodes are online, ${started} resources run`
    if (!(await ask(host, ['crmadmin', '--status', coordinator])).includes('S_IDLE')) return `${coordinator} is busy`
  }
  return undefined
}

export const pacemaker = (root: string, hasService = true): Contender => ({
  name: 'Pacemaker',
  log,
  obstacle: () => toInstall(packages),
  async settings() {
    const version = async (argv: string[]): Promise<string | undefined> => /\d+(\.\d+)+/.exec(await run(argv))?.[0]
    const versions = `${await version(['pacemakerd', '--version'])}, corosync ${await version(['corosync', '-v'])}`
    return `${versions}; two_node: 1 and stonith-enabled=false, without which a pair without power switches takes nothing over`
  },
  async start(host, all) {
    await prepareHost(host)
    await runIn(host, ['install', webServer(root), '/etc/init.d/demo-web'])
    if (!hasService) await startWebServer(root, host)
    await startDaemons(host, corosyncConf(all), ['exec pacemakerd'])
  },
  async configure(all) {
    await until('a cluster of Pacemaker', 120_000, async () => (await pending(all, 0)) === undefined, 1000)
    await runIn(all[0]!, ['crm_attribute', '--name', 'stonith-enabled', '--update', 'false'])
    await runIn(all[0]!, ['cibadmin', '--create', '--scope', 'resources', '--xml-text', group(hasService)])
  },
  moveTo: host => runIn(host, ['crm_resource', '--move', '--resource', 'web', '--node', host.name]),
  pending: all => pending(all, hasService ? 2 : 1),
})
