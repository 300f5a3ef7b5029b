/** The command `patch`, and the hidden command `patch-turn`, which a unit runs on each host. */
import type { Command } from 'commander'
import { duration } from '../../cli/orders/suspensionCommands.ts'
import { addRemoteOptions } from '../../remote/options.ts'
import type { Terminal } from '../../system/terminal.ts'
import type { PatchFlags } from './patch.ts'

const about = `
Type this command as root on a node that runs a group. It shows what each host would get, and asks.
Then it updates the witness, the waiting nodes and this node, one at a time, with apt or dnf. A
host reboots if it needs that. When the first node is back, the groups move there, and must answer
as before. They stay there, so clients notice one move.

It stops at the first failure, with the service on a node that works. Correct the cause, and type
it again on the same node. This node finishes its own turn without your terminal; "tandem status"
then has the result. A new release of the distribution, or of a database, is refused.

  tandem patch --dry-run
  tandem patch
  tandem patch --reboot --yes

Exit codes: 0 done, or only the reboot of this node is left; 1 failed; 4 refused.`

export function addPatch(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const command = program
    .command('patch')
    .description('Update the packages of all hosts, one at a time, and reboot those that need it')
    .option('--reboot', 'reboot each host in turn, and update nothing')
    .option('--boot-time <time>', 'how long a host may need for its reboot; default: 15m', duration)
    .option('--abandon', 'only give up a round that has stopped; a node in standby stays there')
    .option('-n, --dry-run', 'fetch the lists of packages, and only show what would be done', false)
    .option('--json', 'print the result as JSON, and all other text on stderr')
  addRemoteOptions(command)
    .addHelpText('after', about)
    .action(async (flags: PatchFlags) => finish(await (await import('./patch.ts')).patch(flags, terminal)))
  program
    .command('patch-turn', { hidden: true })
    .action(async () => finish(await (await import('./turn.ts')).takeTurn(terminal)))
}
