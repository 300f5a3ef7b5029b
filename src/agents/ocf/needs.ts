/**
 * What an OCF agent needs from Pacemaker, and what does not work without it. Tandem runs a resource on one node, never promotes it,
 * and has none of Pacemaker's programs. No agent is run to find this out: some call a cloud even to describe themselves.
 */
import { dirname } from 'node:path'
import type { ProblemText } from '../../config/problem.ts'
import { agentText, canPromote, hasSingleMode, pacemakerPrograms } from './text.ts'

/** An OCF agent with the parameters of one resource. */
export interface OcfAgent {
  readonly provider: string
  readonly type: string
  readonly parameters: Readonly<Record<string, string>>
}

export const sentenceOf = ({ text, why, fix }: ProblemText): string => `${text}, so ${why}; ${fix}`

/** What is known about an agent of ClusterLabs or LINBIT beyond what its text tells. */
interface Known {
  /** The parameter with which the agent needs Pacemaker; '': it always does; undefined: not with these parameters. */
  mode?(parameters: OcfAgent['parameters']): string | undefined
  /** The agent refuses to start unless it is promotable. */
  readonly refuses?: true
  readonly why?: string
  readonly fix?: string
}

const neverNeeds: Known = { mode: () => undefined }
const toMysqlrole = 'write mysqlrole for a replicated MariaDB or MySQL'
const onlyAttributes: Known = {
  why: 'it cannot report what it finds, and its start or its checks may fail',
  fix: 'remove the resource: it only sets node attributes for the rules of Pacemaker',
}
const linkMonitor: Known = { ...onlyAttributes, fix: 'remove the resource, and write a ping line in ha.cf' }
const reservation: Known = { why: 'the disk is never reserved, and other nodes can still write to it' }

const known: Readonly<Record<string, Known>> = {
  'heartbeat:pgsql': {
    mode: ({ rep_mode: mode = 'none' }) => (/^(none|slave)$/.test(mode) ? undefined : `rep_mode=${mode}`),
    refuses: true,
    fix: 'remove rep_mode, and put the data on DRBD or a shared disk',
  },
  'heartbeat:mysql': {
    mode: parameters => (parameters['replication_user'] ? 'replication_user' : undefined),
    why: 'nothing is replicated, and after a take-over the other node serves its own data',
    fix: `${toMysqlrole}, or remove replication_user and put the data on DRBD or a shared disk`,
  },
  'heartbeat:mariadb': { refuses: true, fix: toMysqlrole },
  'heartbeat:galera': { refuses: true, fix: 'run Galera on all nodes outside Tandem, and write mysqlwait' },
  'heartbeat:redis': {
    why: 'Redis runs alone, and after a take-over the other node serves its own data',
    fix: 'write the unit redis-server in its place, and put the data on DRBD or a shared disk',
  },
  'linbit:drbd': { why: 'the device never becomes primary', fix: 'write drbddisk::RESOURCE in its place' },
  'heartbeat:conntrackd': {
    why: 'the connections of the other node are never taken over',
    fix: 'run conntrackd on all nodes, and call its primary-backup.sh from a script in resource.d',
  },
  'heartbeat:sg_persist': reservation,
  'heartbeat:mpathpersist': reservation,
  // These use Pacemaker only if they are promotable, for a live migration, or for figures that only Pacemaker reads.
  'heartbeat:db2': neverNeeds,
  'heartbeat:portblock': neverNeeds,
  'heartbeat:SAPInstance': neverNeeds,
  'heartbeat:VirtualDomain': neverNeeds,
  'heartbeat:Xen': neverNeeds,
  'heartbeat:ethmonitor': linkMonitor,
  'heartbeat:ovsmonitor': linkMonitor,
  'heartbeat:pingd': linkMonitor,
  ...Object.fromEntries(
    ['SysInfo', 'NodeUtilization', 'machine-info', 'lxd-info', 'storage-mon'].map(type => [
      `heartbeat:${type}`,
      onlyAttributes,
    ]),
  ),
}

const knownOf = ({ provider, type }: OcfAgent): Known => known[`${provider}:${type}`] ?? {}

/** What the agent in this file lacks under Tandem with these parameters. At most one need: promotion includes the programs. */
export function needsOf(agent: OcfAgent, file: string): readonly ProblemText[] {
  const { mode: modeOf = () => '', refuses, why, fix } = knownOf(agent)
  const mode = modeOf(agent.parameters)
  if (mode === undefined) return []
  const name = `ocf:${agent.provider}:${agent.type}${mode === '' ? '' : ` with ${mode}`}`
  const text = agentText(file)
  const programs = pacemakerPrograms(text)
  const calls = `calls Pacemaker's ${programs.length === 1 ? 'program' : 'programs'} ${programs.join(', ')}`
  const other = 'use another agent, a systemd unit or a script'
  const isSingle = mode === '' && !refuses && programs.length === 0 && hasSingleMode(text)
  if (canPromote(text) && !isSingle) {
    const usual = 'the resource stays in the role in which it starts, usually that of a replica'
    return [
      {
        text: `${name} needs promotion${programs.length > 0 ? ` and ${calls}` : ''}, but Tandem never promotes a resource`,
        why: refuses ? 'the group cannot start' : (why ?? usual),
        fix: fix ?? `if the service needs the promoted role, ${other}`,
      },
    ]
  }
  if (programs.length === 0) return []
  return [
    {
      text: `${name} ${calls}, but Tandem has no Pacemaker`,
      why: why ?? 'these calls fail, and a start, check or stop that depends on them fails or hangs',
      fix: fix ?? `try the agent with "tandem agent test"; if it fails, ${other}`,
    },
  ]
}

/** The folder into which the agent `mysql` writes its log, and which it does not make. Debian 13 does not have the default one. */
export function logFolderOf({ provider, type, parameters }: OcfAgent, file: string): string | undefined {
  if (provider !== 'heartbeat' || type !== 'mysql') return undefined
  // The last default is the one for Linux.
  const log = parameters['log'] ?? [...agentText(file).matchAll(/\bOCF_RESKEY_log_default="(\/.*)"/g)].at(-1)?.[1]
  return log === undefined ? undefined : dirname(log)
}

/** Why the resource cannot start; undefined if it might. */
export function refusalOf(agent: OcfAgent, file: string): string | undefined {
  const [need] = knownOf(agent).refuses ? needsOf(agent, file) : []
  // An agent of this name that is not promotable is another one.
  return need && canPromote(agentText(file)) ? sentenceOf(need) : undefined
}

/** The package of a service also has a unit, which Debian enables. By the type of the agent, its names there and in the RHEL family. */
const packageUnits: Readonly<Record<string, readonly string[]>> = {
  apache: ['apache2', 'httpd'],
  asterisk: ['asterisk'],
  dhcpd: ['isc-dhcp-server', 'dhcpd'],
  dovecot: ['dovecot'],
  mysql: ['mariadb', 'mysql', 'mysqld'],
  named: ['named'],
  nginx: ['nginx'],
  pgsql: ['postgresql'],
  postfix: ['postfix'],
  proftpd: ['proftpd'],
  redis: ['redis-server', 'redis'],
  slapd: ['slapd'],
  Squid: ['squid'],
  vsftpd: ['vsftpd'],
}

export const packageUnitsOf = ({ provider, type }: OcfAgent): readonly string[] =>
  provider === 'heartbeat' && Object.hasOwn(packageUnits, type) ? packageUnits[type]! : []
