/** The list of the built-in agents. */
import { ipaddr } from './address/ipaddr.ts'
import type { Agent } from './base/agent.ts'
import { drbd } from './drbd/drbd.ts'
import { filesystem } from './filesystem/filesystem.ts'
import { keep } from './keep/keep.ts'
import { mysqlrole } from './mysql/mysqlrole.ts'
import { mysqlwait } from './mysql/mysqlwait.ts'
import { nagios } from './nagios/nagios.ts'
import { webui } from './webui/webui.ts'

export const builtins: readonly Agent[] = [ipaddr, drbd, filesystem, keep, nagios, webui, mysqlrole, mysqlwait]

/** Finds a built-in agent by its name or an alias. */
export function builtin(name: string): Agent | undefined {
  return builtins.find(({ meta }) => meta.name === name || meta.aliases?.includes(name))
}
