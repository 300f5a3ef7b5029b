/** The command `close`, with its options. */
import type { Command } from 'commander'
import { repeatable } from '../../remote/options.ts'
import type { Terminal } from '../../system/terminal.ts'
import { addChange, runChange } from '../change/commands.ts'
import type { ChangeFlags } from '../change/session.ts'
import type { CloseFlags } from './close.ts'

const about = `
Afterwards MariaDB, MySQL and PostgreSQL listen where their own settings say, and on the service
addresses. In a replicating pair, the servers also listen for each other, use TLS, and let the
accounts of Tandem in only from the two nodes. The plan names the clients that this shuts out.
The nodes change one after the other, with one move. A failure or Ctrl-C undoes all steps.

  tandem close --dry-run
  tandem close --listen 10.1.0.1 --listen 10.1.0.2
`

export function addClose(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  addChange(program, 'close', 'Let the databases of a pair accept only what the pair and its clients need', about)
    .option('--listen <address>', 'listen on this address too; can be repeated', repeatable, [])
    .option('--undo', 'take back the last change that this command has made from this node')
    .action(async (flags: ChangeFlags & CloseFlags) =>
      finish(
        await runChange(program, [], flags, terminal, async session =>
          (await import('./close.ts')).close(flags, session),
        ),
      ),
    )
}
