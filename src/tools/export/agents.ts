/** Finds the agent of Pacemaker, with its parameters, that does the work of a resource in haresources. */

import { basename } from 'node:path'
import { parseServiceAddress } from '../../agents/address/serviceAddress.ts'
import { scriptTimeouts, type Timeouts } from '../../agents/base/agent.ts'
import type { Host } from '../../agents/base/host.ts'
import { isProblem, type ResourceProblem } from '../../agents/base/results.ts'
import { builtin } from '../../agents/builtins.ts'
import { parseMountSpec } from '../../agents/filesystem/mountSpec.ts'
import { readAddresses } from '../../agents/mysql/settings.ts'
import { unitOf } from '../../agents/nagios/mainConfig.ts'
import { type OcfAgent, ocfPath, parseOcf, translate } from '../../agents/ocf/ocf.ts'
import { earlyContext, resolve } from '../../agents/resolve.ts'
import { runsSystemd, unitExists, unitTimeouts } from '../../agents/systemd/systemd.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group, Resource } from '../../common/types.ts'
import { isPasswordName } from '../../common/untrustedText.ts'
import type { Operations } from '../../config/operations.ts'
import { pairs, placeholder } from './shell.ts'

export interface Primitive {
  /** A proposal for the identifier. */
  readonly name: string
  /** Such as `ocf:heartbeat:IPaddr2`. */
  readonly agent: string
  /** Each is `name=value`. */
  readonly parameters: readonly string[]
  /** The agent runs on all nodes of the group, and the group needs the one that is promoted. */
  readonly isPromotable?: true
  /** The agent is not installed on this host, so pcs cannot check it and needs `--force`. */
  readonly isMissing?: boolean
}

export interface Translation {
  /** Empty: Pacemaker has no such agent. */
  readonly primitives: readonly Primitive[]
  readonly note?: string | undefined
  /** The time limits of Tandem for this agent, unless agents.ini has others. */
  readonly timeouts: Timeouts
}

export interface Surroundings {
  readonly group: Group
  readonly operations: Operations
  readonly configDir: string
  readonly files: Pick<Host, 'isExecutable' | 'exists'>
}

type Found = Omit<Translation, 'timeouts'> | ResourceProblem

function unit(name: string, files: Surroundings['files']): Primitive {
  // pcs asks the running systemd about a unit.
  const isMissing = !runsSystemd(files) || ![name, `${name}.service`].some(one => unitExists(one, files.exists))
  const short = name.replace(/\.service$/, '')
  return { name: short, agent: `systemd:${short}`, parameters: [], isMissing }
}

/** The built-in agents of Tandem, by their names. */
const builtins: Readonly<Record<string, (resource: Resource, around: Surroundings) => Found>> = {
  IPaddr2({ args }) {
    const found = parseServiceAddress(args.join('::'))
    if (isProblem(found)) return found
    const { address: ip, prefix, device, label, broadcast } = found
    const parameters = pairs({ ip, cidr_netmask: prefix, nic: device, iflabel: label?.split(':')[1], broadcast })
    return { primitives: [{ name: `ip-${ip}`, agent: 'ocf:heartbeat:IPaddr2', parameters }] }
  },
  Filesystem({ args }) {
    const found = parseMountSpec(args)
    if (isProblem(found)) return found
    const { source, directory, fstype, options } = found
    const tags = { LABEL: '-L', UUID: '-U', PARTLABEL: '/dev/disk/by-partlabel/', PARTUUID: '/dev/disk/by-partuuid/' }
    const device = 'tag' in source ? tags[source.tag] + source.value : 'path' in source ? source.path : source.name
    const usual = source.type === 'directory' ? 'none' : 'auto'
    const parameters = pairs({ device, directory, fstype: fstype ?? usual, options: options.join() || undefined })
    return { primitives: [{ name: `fs${directory}`, agent: 'ocf:heartbeat:Filesystem', parameters }] }
  },
  drbddisk({ args }, { files }) {
    if (args.length === 0 || args[0] === 'all')
      return {
        problem: 'Pacemaker needs the name of each DRBD resource; write them in haresources, as in drbddisk::r0',
      }
    const drbd = (name: string) => ocf({ provider: 'linbit', type: 'drbd', parameters: { drbd_resource: name } }, files)
    return {
      primitives: args.map(name => ({ ...drbd(name), name: `drbd-${name}`, isPromotable: true })),
      note: 'Pacemaker starts DRBD itself, so disable drbd.service. In the files of DRBD, replace the handler tandem-drbd-fence by crm-fence-peer.9.sh.',
    }
  },
  mysqlrole({ args: [name = 'database'] }, { group, operations: { own } }) {
    const addresses = readAddresses(String(own.get('databases') ?? ''))
    if (isProblem(addresses)) return addresses
    const parameters = pairs({
      node_list: group.homes.join(' '),
      binary: '/usr/bin/mariadbd-safe',
      config: '/etc/mysql/my.cnf',
      pid: '/run/mysqld/mysqld.pid',
      socket: String(own.get('socket')),
      replication_user: String(own.get('replication_user')),
      replication_passwd: placeholder,
      replication_port: [...addresses.found.values()][0]?.port,
    })
    const account = own.has('credentials') ? `the account in ${own.get('credentials')}` : 'the replication account'
    return {
      primitives: [{ name: `mariadb-${name}`, agent: 'ocf:heartbeat:mariadb', parameters, isPromotable: true }],
      note: `This agent starts MariaDB itself, so disable mariadb.service; for MySQL take ocf:heartbeat:mysql. Write the name and the password of ${account} below. The agent reaches the databases by the names of the nodes, and has nothing like max_lag and semi_sync_timeout.`,
    }
  },
  nagios: ({ agent, args: [name, config] }, { files }) => ({
    primitives: [unit(unitOf({ name: agent, unit: name, config }, files), files)],
    note: 'Pacemaker checks only the unit. It does not notice a hanging core, and does not wait for notifications before a stop.',
  }),
  webui: ({ args: [name = '', ...url] }, { files }) => ({
    primitives: [unit(name, files)],
    note: `Pacemaker checks only the unit, not whether ${url.join('::')} answers.`,
  }),
  keep: ({ args: [folder] }) => ({
    problem: `Pacemaker copies no folders, so the group would find old data in ${folder} after a move; put the folder on DRBD`,
  }),
  mysqlwait: () => ({
    problem:
      'Pacemaker does not wait for a database of another cluster; let the application retry, or join both clusters and add an order constraint',
  }),
}

function ocf(agent: OcfAgent, files: Surroundings['files']): Primitive {
  const { provider, type, parameters } = agent
  const shown = Object.entries(parameters).map(([name, value]) => [name, isPasswordName(name) ? placeholder : value])
  const isMissing = !files.isExecutable(ocfPath(agent))
  return { name: type, agent: `ocf:${provider}:${type}`, parameters: pairs(Object.fromEntries(shown)), isMissing }
}

export function translateResource(resource: Resource, around: Surroundings): Translation {
  const { agent, args } = resource
  const { configDir, files, group } = around
  const ours = builtin(agent)
  const mayBeScript = ours === undefined || ours.meta.yieldsToScript
  const bound = mayBeScript ? resolve(resource, earlyContext(resource, group.homes[0]!, configDir), files) : undefined
  const here = bound === undefined || isProblem(bound) ? undefined : bound
  const result = (found: Found, timeouts: Timeouts): Translation =>
    isProblem(found)
      ? { primitives: [], note: `${resource.name} is left out: ${found.problem}.`, timeouts }
      : { ...found, timeouts }

  if (here?.kind === 'resource.d' || here?.kind === 'lsb') return result(script(here.from!, args), scriptTimeouts)
  if (ours !== undefined) return result(builtins[ours.meta.name]!(resource, around), ours.meta.timeouts)
  const wanted = agent === 'ocf' ? parseOcf(args) : translate(agent, args)
  if (wanted !== undefined)
    return result(isProblem(wanted) ? wanted : { primitives: [ocf(wanted, files)] }, scriptTimeouts)
  if (agent === 'systemd' || here?.kind === 'systemd')
    return result({ primitives: [unit(agent === 'systemd' ? (args[0] ?? '') : agent, files)] }, unitTimeouts)
  const note = `${agent} is not installed on this host. The class "service" takes a systemd unit or an init script of this name${args.length > 0 ? `, but cannot pass the arguments ${args.join(' ')}` : ''}.`
  return {
    primitives: [{ name: agent, agent: `service:${agent}`, parameters: [], isMissing: true }],
    note,
    timeouts: unitTimeouts,
  }
}

/** Pacemaker runs scripts only from /etc/init.d, and passes no arguments but the action. */
function script(path: string, args: readonly string[]): Found {
  const name = [basename(path), ...args].join('-').replace(/[^\w.-]+/g, '_')
  const isMissing = path !== `/etc/init.d/${name}`
  const note = `On each node, write a script /etc/init.d/${name} with the line "exec ${[path, ...args].map(shellWord).join(' ')} $1". Its "status" must exit with 0 if it runs, and with 3 if it is stopped.`
  return { primitives: [{ name, agent: `lsb:${name}`, parameters: [], isMissing }], note: isMissing ? note : undefined }
}
