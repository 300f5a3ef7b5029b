/** Calls the agents of ClusterLabs as Pacemaker does. Fake versions of the commands of Pacemaker replace the real ones. */
import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { AgentNode } from './pair.ts'

const folder = '/usr/lib/ocf/resource.d/heartbeat'

export interface OcfAgent {
  readonly label: string
  readonly type: 'mariadb' | 'mysql'
  /** Whether the agent is notified first that the old primary was demoted, as after an ordered move. */
  readonly isNotified: boolean
}

export const ocfAgents: readonly OcfAgent[] = [
  { label: 'ocf:heartbeat:mariadb', type: 'mariadb', isNotified: false },
  { label: 'mariadb after notify post-demote', type: 'mariadb', isNotified: true },
  { label: 'ocf:heartbeat:mysql', type: 'mysql', isNotified: false },
  { label: 'mysql after notify post-demote', type: 'mysql', isNotified: true },
]

export const hasAgents = ocfAgents.every(({ type }) => existsSync(join(folder, type)))

/** The installed version of the package resource-agents. */
export const agentsVersion = (): string =>
  spawnSync('dpkg-query', ['-W', 'resource-agents'], { encoding: 'utf8' }).stdout.trim().split('\t')[1] ?? 'unknown'

/** Returns undefined if the agent reports a successful promotion, otherwise its error. */
export async function promoteByOcf(node: AgentNode, { type, isNotified }: OcfAgent): Promise<string | undefined> {
  const notice = { notify_type: 'post', notify_operation: 'demote', notify_demote_uname: 'alpha' }
  return (isNotified ? call(node, type, 'notify', notice) : undefined) ?? call(node, type, 'promote', {})
}

const commands = ['crm_attribute', 'crm_node', 'crm_master', 'attrd_updater', 'crm_mon', 'crm_resource', 'cibadmin']

function call({ server }: AgentNode, type: string, action: string, meta: Readonly<Record<string, string>>) {
  const stubs = join(server.dir, 'stubs')
  mkdirSync(stubs, { recursive: true })
  for (const name of commands) {
    writeFileSync(join(stubs, name), '#!/bin/sh\necho beta\n')
    chmodSync(join(stubs, name), 0o755)
  }
  const parameters = {
    binary: '/usr/sbin/mariadbd',
    client_binary: 'mariadb',
    config: `${server.dir}/my.cnf`,
    datadir: `${server.dir}/data`,
    pid: `${server.dir}/mysqld.pid`,
    socket: server.socket,
    user: 'mysql',
    group: 'mysql',
    replication_user: 'root',
    replication_passwd: '',
    test_user: 'root',
    test_passwd: '',
    node_list: 'alpha beta',
  }
  const metas = { clone_max: '2', master_max: '1', promoted_max: '1', notify: 'true', ...meta }
  const keys = [
    ...Object.entries(parameters).map(([key, value]) => [`OCF_RESKEY_${key}`, value]),
    ...Object.entries(metas).map(([key, value]) => [`OCF_RESKEY_CRM_meta_${key}`, value]),
  ]
  const ran = spawnSync(join(folder, type), [action], {
    env: {
      PATH: `${stubs}:/usr/sbin:/usr/bin:/sbin:/bin`,
      OCF_ROOT: '/usr/lib/ocf',
      OCF_RA_VERSION_MAJOR: '1',
      OCF_RESOURCE_INSTANCE: 'db',
      OCF_RESOURCE_TYPE: type,
      OCF_RESOURCE_PROVIDER: 'heartbeat',
      HA_RSCTMP: server.dir,
      ...Object.fromEntries(keys),
    },
    encoding: 'utf8',
    timeout: 60_000,
  })
  if (ran.status === 0) return undefined
  const error = (ran.stderr || ran.stdout).trim().split('\n').at(-1)
  return ran.status === null ? `${action} was still running after 60 s` : `${action}: exit code ${ran.status}: ${error}`
}
