/** `tandem alert test`. */
import type { Command } from 'commander'
import { askAndShow, type DaemonAnswer } from '../../cli/frame/client.ts'
import type { GlobalFlags } from '../../cli/frame/program.ts'
import { exit } from '../../common/exitCodes.ts'
import { clean } from '../../common/untrustedText.ts'
import type { Terminal } from '../../system/terminal.ts'

const aboutAlertTest = `
Each "alert" line in ha.cf names a recipient of messages about the cluster. The command sends
a test message to each recipient, and prints whether the mail server or the program accepted
it. An accepted mail can still get lost, so check that it has arrived. Type the command on each
node, because it tests only the node on which you type it.

Exit codes: 0 the message was accepted for at least one alert line, 1 it was accepted for none.`

export function addAlerts(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  function show({ code = exit.failed, text = '' }: DaemonAnswer<'alert-test'>): number {
    for (const line of text.split('\n')) terminal.out(`${clean(line)}\n`)
    return code
  }
  program
    .command('alert')
    .description('Test whether messages about the cluster reach the recipients in ha.cf')
    .command('test')
    .description('Send a test message to the recipient of each "alert" line in ha.cf')
    .addHelpText('after', aboutAlertTest)
    .action(async () =>
      finish(await askAndShow(program.opts<GlobalFlags>().runDir, { verb: 'alert-test' }, terminal, show)),
    )
}
