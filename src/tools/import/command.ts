/** `tandem import keepalived`: writes Tandem's files for a pair that runs keepalived. */
import type { Command } from 'commander'
import type { Terminal } from '../../system/terminal.ts'

const about = `
The command reads the keepalived.conf of both nodes, with their includes, and writes ha.cf,
haresources and agents.ini into a folder. It needs neither a network nor keepalived, runs no script,
and changes nothing else. NODE is the name that "uname -n" prints on that node.

The report says first what to do, then what is wrong with the pair as it is, and where Tandem behaves
differently. If a line is refused, nothing is written. Scripts and included files are looked for at
their own path, and below the folder of the keepalived.conf; for a path in /etc/keepalived, there first.

  tandem import keepalived alpha=alpha/keepalived.conf beta=beta/keepalived.conf --to ha.d

Exit codes: 0 written, 1 refused or not written, 2 wrong arguments.`

export function addImport(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('import')
    .description('Write the configuration from that of another cluster manager')
    .command('keepalived')
    .description('Write the files of Tandem from those of a keepalived pair')
    .argument('<node1=file1>', 'the name of one node, and its keepalived.conf')
    .argument('<node2=file2>', 'the same for the other node')
    .requiredOption('--to <dir>', 'folder for the new files')
    .option('--ping <address>', 'a host that is always on, such as the router; a node that is cut off then gives way')
    .option('--force', 'replace files that the folder has already')
    .option('--verbose', 'list each line that is not carried over as it is, with its place and the reason')
    .addHelpText('after', about)
    .action(
      async (
        first: string,
        second: string,
        options: { to: string; ping?: string; force?: boolean; verbose?: boolean },
      ) => finish(await (await import('./importFiles.ts')).importFiles([first, second], options, terminal)),
    )
}
