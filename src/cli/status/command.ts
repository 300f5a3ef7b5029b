/** The options of `tandem status`, and the hidden command `names`. */
import { type Command, Option } from 'commander'
import type { Terminal } from '../../system/terminal.ts'
import type { GlobalFlags } from '../frame/program.ts'
import { pluginCommand } from './plugin.ts'
import { namesCommand, type StatusOptions, statusCommand } from './statusCommand.ts'

const aboutStatus = `
Exit codes of "tandem status":
  0  all is well
  3  the daemon is not running
  6  the cluster is degraded or down

Exit codes of "tandem status GROUP":
  0  the group runs, and a healthy node can take it over
  3  the daemon is not running
  6  the group has a problem, or no healthy node can take it over

Exit codes of "tandem status GROUP --here":
  0  this node runs the whole group, and no other node can have taken it over
  7  it does not, or cannot be sure
  1  the daemon does not answer
  2  there is no such group
  3  the daemon is not running
  4  this user has no permission to read the status

Exit codes of "tandem status --plugin":
  0  OK
  1  WARNING: the cluster is degraded
  2  CRITICAL: a group is down or runs on a sick node, or the daemon does not answer
  3  UNKNOWN: there is no such group, or this user has no permission to read the status

The service addresses of this node stop answering if its heartbeats no longer count, for
example because it is cut off. The "address lease" of --verbose is the time that is
left until then. An "exact address lease" ends within milliseconds of its time, because
nftables silences the address.

A node is "sick" if a healthy:: check fails there.`

type StatusFlags = Omit<StatusOptions, keyof GlobalFlags | 'group'> & { readonly plugin?: boolean }

export function addStatus(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('status')
    .description('Show what runs where, what is wrong, and what happens if a node dies now')
    .argument('[group]', 'show only this group')
    .option(
      '-l, --links',
      'show which nodes receive heartbeats from each other. For each heartbeat link of this node, also show how many heartbeats were lost, and the longest gap between two heartbeats in the last hour',
      false,
    )
    .option('-v, --verbose', 'also show fencing, the last fail-over, links, leases and each resource', false)
    .option('-w, --watch', 'refresh every second, until Ctrl-C', false)
    .option('--json', 'print JSON (schema tandem/status/v1)', false)
    .addOption(
      new Option(
        '--plugin',
        'print the status in the format of a Nagios or Icinga plugin, and return the exit code of such a plugin (0 to 3)',
      ).conflicts(['json', 'links', 'watch']),
    )
    .addOption(
      new Option(
        '--here',
        'print nothing, and return the exit code 0 only if this node runs the group; for cron jobs',
      ).conflicts(['json', 'links', 'watch', 'plugin']),
    )
    .addHelpText('after', aboutStatus)
    .action(async (group: string | undefined, options: StatusFlags) => {
      const command = options.plugin === true ? pluginCommand : statusCommand
      finish(await command({ ...program.opts<GlobalFlags>(), ...options, group }, terminal))
    })
  program
    .command('names', { hidden: true })
    .argument('<what>', 'groups or nodes')
    .action(async (what: string) => finish(await namesCommand(what, program.opts<GlobalFlags>().runDir, terminal)))
}
