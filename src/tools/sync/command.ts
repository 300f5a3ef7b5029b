/** The command `sync`, and the hidden command `survey`, with which tandemd asks for the parts of a group. */
import type { Command } from 'commander'
import type { Terminal } from '../../system/terminal.ts'
import { addChange, runChange } from '../change/commands.ts'
import type { SyncFlags } from './sync.ts'

const about = `
Type this command after you have changed an application on the node that has its group: a package,
a setting, a site, a job or an account. It asks that node what the group needs, shows what the
other nodes lack, and brings it there. It restarts no service, downgrades no package, and removes
none. What it replaces stays, with an ending such as .before-tandem-20270110T120000.

What was changed only on another node stays as it is, unless you add --overwrite. If a difference
is meant, write its path, package or account with a ! into the key compare of agents.ini.

  tandem sync --dry-run
  tandem sync web --yes

With --dry-run, the exit code is 6 if there is something to bring.
`

export function addSync(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  addChange(program, 'sync', 'Give the other nodes the packages, settings and files that a group has here', about)
    .argument('[group...]', 'default: all groups')
    .option('--overwrite', 'also replace what was changed only on another node')
    .option('--json', 'print the result as JSON')
    .action(async (groups: string[], flags: SyncFlags) => {
      const { sync } = await import('./sync.ts')
      let code = 0
      const failed = await runChange(program, [], flags, terminal, async session => {
        code = await sync(groups, flags, session)
      })
      finish(failed || code)
    })
  program
    .command('survey', { hidden: true })
    .argument('<scope>', 'as JSON')
    .action(async (scope: string) => {
      const parts = await (await import('./parts.ts')).surveyParts(JSON.parse(scope))
      // Output to a pipe may be delayed, and the program exits when this function returns.
      await new Promise(resolve => process.stdout.write(`${JSON.stringify(parts)}\n`, resolve))
    })
}
