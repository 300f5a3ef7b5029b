/** The command `add`. */
import type { Command } from 'commander'
import { addRemoteOptions } from '../../remote/options.ts'
import type { Terminal } from '../../system/terminal.ts'
import { addRunOptions, addServiceOptions } from '../setup/command.ts'
import { addPrepareOptions } from '../setup/prepare.ts'
import type { SetupFlags } from '../setup/session.ts'

const about = `
Type this command as root on the node where the new service runs. That node must also have the
group which is to get it. The options are those of "tandem setup".

  tandem add --service redis-server
  tandem add --address 10.0.0.101 --service smbd
  tandem add --disk /dev/vdc --mount /srv/more
  tandem add --database --witness gamma
  tandem add --name files --address 10.0.0.102 --service nfs-server --disk /dev/vdd

The other node gets the whole application. Its data move to the disk that the group has, unless an
option names another place. The first data of a pair need --fence, --witness or --person-decides,
and get longer times if the present ones do not suit them. Other groups are not interrupted.

If a step fails, the service runs as before, on its original data. If the command is broken off,
type it again. At the end the group moves to the other node and back, also with --yes.

Exit codes: 0 done, 1 a step has failed, 4 refused before anything was changed.`

export function addAdd(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const command = program
    .command('add')
    .description('Give a running pair a further service, address, disk or database')
    .optionsGroup('The group:')
    .option('--name <name>', 'the group to extend, or the name of a new one; default: the only group')
  addServiceOptions(command)
    .optionsGroup('The run:')
    .option('--prove', 'try the group on the other node, even if it gets no service and no data')
    .option('--no-prove', 'leave that move out')
  addRemoteOptions(addPrepareOptions(addRunOptions(command)))
    .addHelpText('after', about)
    .action(async () => {
      const { add } = await import('./add.ts')
      finish(await add({ ...command.optsWithGlobals<SetupFlags>(), interface: [] }, terminal))
    })
}
