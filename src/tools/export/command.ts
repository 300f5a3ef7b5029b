/** `tandem export pcs`: prints the commands that build the same cluster in Pacemaker. */
import type { Command } from 'commander'
import { usualFolders } from '../../common/folders.ts'
import type { Terminal } from '../../system/terminal.ts'

const about = `
The command prints a shell script, and changes nothing. The script has the nodes, deadtime, the
resources with their parameters and time limits, their order and homes, auto_failback, ping nodes
and fence devices. DRBD and MariaDB become promotable clones. It contains no passwords.

Read the script before you run it: each comment with NOTE names something that Pacemaker does
differently, or not at all. Type the command on a node of the cluster, because it looks there
whether a resource is a systemd unit or a script.

  tandem export pcs > pacemaker.sh

Exit codes: 0 done, 1 the configuration files have errors.`

export function addExport(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('export')
    .description('Print the configuration for another cluster manager')
    .command('pcs')
    .description('Print the commands of pcs that build the same cluster in Pacemaker')
    .option('--config-dir <dir>', 'folder with the configuration files', usualFolders.configDir)
    .addHelpText('after', about)
    .action(async ({ configDir }: { configDir: string }) =>
      finish((await import('./exportPcs.ts')).exportPcs(configDir, terminal)),
    )
}
