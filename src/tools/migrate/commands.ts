/** The command `migrate`, and the hidden command that it runs on each node. */
import type { Command } from 'commander'
import { exit } from '../../common/exitCodes.ts'
import { usualFolders } from '../../common/folders.ts'
import { addRemoteOptions } from '../../remote/options.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import type { MigrateFlags } from './migrate.ts'

const aboutMigrate = `
Install the package on both nodes, then type this command on one of them while Heartbeat runs.
It logs in to the other node with ssh, checks both nodes, shows its plan, and asks. Then it
kills Heartbeat on both nodes, so that Heartbeat stops nothing, and starts tandemd, which adopts
the running groups. If a step fails, it starts Heartbeat again. Once Heartbeat has ended on a
node, Ctrl-C and the loss of your terminal do not interrupt the command.

  tandem migrate --dry-run
  tandem migrate

To move a group to another node, type: tandem move GROUP --to NODE

Exit codes: 0 done, or Tandem runs already; 1 a step has failed; 4 refused, nothing was changed.`

export function addMigrate(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const command = program
    .command('migrate')
    .description('Replace Heartbeat by Tandem on both nodes of a running pair, without stopping a service')
    .option('--dry-run', 'check both nodes and show the plan, but change nothing', false)
  addRemoteOptions(command)
    // In other cluster managers, `migrate GROUP --to NODE` moves a group. The action answers that with a hint.
    .allowUnknownOption()
    .allowExcessArguments()
    .addHelpText('after', aboutMigrate)
    .action(async (flags: MigrateFlags) => {
      const [extra] = command.args
      if (extra?.startsWith('-')) command.error(`error: unknown option '${extra}'`)
      if (extra !== undefined)
        command.error(
          'error: "tandem migrate" replaces Heartbeat, and takes no argument\nTo move a group, type: tandem move GROUP --to NODE',
        )
      finish(await (await import('./migrate.ts')).migrate(flags, terminal))
    })

  const onNode = program.command('migrate-node', { hidden: true })
  onNode.command('report').action(async () => {
    terminal.out(`${JSON.stringify(await (await import('./nodeReport.ts')).reportNode())}\n`)
  })
  onNode.command('serve <run> <role>').action(async (run: string, role: string) => {
    const { runCheck } = await import('../../cli/check/check.ts')
    const { settings, output } = await runCheck({ configDir: usualFolders.configDir, format: 'gcc', color: false })
    if (settings === undefined) return finish(failOn(terminal)(exit.failed, output))
    const log = (line: string): void => terminal.out(`${new Date().toISOString()} ${line}\n`)
    await (await import('./helper.ts')).serveOrders(run, JSON.parse(role), settings, log)
  })
}
