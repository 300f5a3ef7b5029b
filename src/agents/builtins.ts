/** The list of the built-in agents. A new one needs a folder of its own, and an entry here. */
import { type Resource, type ResourceFacts, typeOf } from '../common/types.ts'
import type { HostFacts } from '../config/inputs.ts'
import type { Operations } from '../config/operations.ts'
import { ipaddr } from './address/ipaddr.ts'
import type { Agent } from './base/agent.ts'
import { drbd } from './drbd/drbd.ts'
import { drbdDump, isProtectedByDrbd } from './drbd/protection.ts'
import { filesystem } from './filesystem/filesystem.ts'
import { healthy } from './healthy/healthy.ts'
import { keep } from './keep/keep.ts'
import { mysqlrole } from './mysql/mysqlrole.ts'
import { mysqlwait } from './mysql/mysqlwait.ts'
import { nagios } from './nagios/nagios.ts'
import { notify } from './notify/notify.ts'
import { webui } from './webui/webui.ts'

export const builtins: readonly Agent[] = [
  ipaddr,
  drbd,
  filesystem,
  keep,
  nagios,
  webui,
  mysqlrole,
  mysqlwait,
  healthy,
  notify,
]

/** Finds a built-in agent by its name or an alias. */
export function builtin(name: string): Agent | undefined {
  return builtins.find(({ meta }) => meta.name === name || meta.aliases?.includes(name))
}

/** The accounts of services that often keep files on a shared disk. Nodes compare their numbers. */
export const serviceAccounts: readonly string[] = [
  ...builtins.flatMap(agent => agent.compared?.accounts ?? []),
  ...['postgres', 'redis', 'haclient'],
]

/** What the agents say about a resource. */
function factsOf(resource: Resource, operations?: Operations): ResourceFacts {
  return Object.assign(
    {},
    builtin(typeOf(resource))?.meta.holdsData && { holdsData: true },
    builtin(resource.agent)?.meta.noticesAtOnce && { noticesAtOnce: true },
    ...builtins.map(agent => agent.factsAbout?.(resource, operations)),
  )
}

/** What the parser of the configuration must know of the built-in agents. It is the same on each host. */
export const agentFacts: Required<Pick<HostFacts, 'factsOf' | 'agentKeys'>> = {
  factsOf,
  agentKeys: agent => builtin(agent)?.meta.keys ?? [],
}

/** Asks the `guard` of a group on this host, which only DRBD has. Its configuration is read once, and only if needed. */
export function newGuardCheck(): NonNullable<HostFacts['isGuarded']> {
  let dump: string | undefined
  return (group, hasClusterQuorum) => {
    dump ??= drbdDump()
    return dump === undefined ? undefined : (isProtectedByDrbd(dump, group, hasClusterQuorum) ?? 'unknown')
  }
}
