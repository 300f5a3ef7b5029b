/** The command `simulate`, with its options. */
import { type Command, Option } from 'commander'
import { usualFolders } from '../../common/folders.ts'
import { layoutOf, type Terminal } from '../../system/terminal.ts'
import type { SimulateFlags } from './simulate.ts'

const about = `
The command changes nothing. It runs the decision code of Tandem on simulated nodes, with the
settings in your files, and prints what each node would do, and when. If the daemon runs, the
simulation begins in the present state of the cluster, with the times that this node has
measured. The output says which times are only assumed.

  tandem simulate --kill alpha              alpha loses power
  tandem simulate --cut                     no heartbeats pass, but all other traffic does
  tandem simulate --cut alpha               alpha loses all its cables
  tandem simulate --cut alpha:eth0          alpha loses one cable
  tandem simulate --cut eth1 --kill alpha   both happen at the same time
  tandem simulate --fail nginx              nginx fails once, for good, or also fails to stop
  tandem simulate --sick alpha              the healthy:: checks fail on alpha
  tandem simulate --matrix --degraded       every failure, and every second failure after it

Exit codes: 0 the answer was printed, whatever it says; 1 the files have errors; 2 wrong usage.`

/** Collects the values of an option that may be given several times. */
const each = (value: string, before: readonly string[] = []): readonly string[] => [...before, value]

export function addSimulate(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('simulate')
    .description('Show what the cluster would do after a failure, and how long clients would have no service')
    .option('--kill <node>', 'the node loses power', each)
    .option('--freeze <node>', 'the node stands still, but keeps its power', each)
    .addOption(
      new Option(
        '--cut [part]',
        'a node, an interface, NODE:INTERFACE or a ping node is cut off; without a part: no heartbeats pass',
      )
        .preset('')
        .argParser(each),
    )
    .option('--fail <resource>', 'the resource fails on the node where it runs', each)
    .addOption(
      new Option('--how <how>', 'with --fail: show only this way to fail').choices(['once', 'for-good', 'hangs']),
    )
    .option('--sick <node>', 'the healthy:: checks fail on the node', each)
    .option('--break-fence <node>', 'the power switch of the node does not answer', each)
    .addOption(
      new Option('--matrix', 'list every single failure with its result').conflicts([
        'kill',
        'freeze',
        'cut',
        'fail',
        'sick',
        'breakFence',
      ]),
    )
    .option('--degraded', 'with --matrix: also list every further failure in each degraded state')
    .option('--json', 'print JSON (schema tandem/simulate/v1)')
    .option('--config-dir <dir>', 'folder with the configuration files', usualFolders.configDir)
    .option('--node <name>', 'read the files as if this host were the node with this name')
    .option('--no-state', 'begin with a cluster in which all is well, and not in the present state')
    .addHelpText('after', about)
    .action(async (flags: SimulateFlags, command: Command) => {
      const { kill, freeze, cut, fail, sick, breakFence, matrix, degraded, how } = flags
      if (degraded && !matrix)
        command.error('error: --degraded requires --matrix; type: tandem simulate --matrix --degraded')
      if (how && !fail) command.error('error: --how requires --fail, as in: --fail nginx --how for-good')
      if (!(kill ?? freeze ?? cut ?? fail ?? sick ?? breakFence ?? matrix))
        command.error(
          'error: name a failure, such as --kill NODE, --cut or --fail RESOURCE; to list all, type: tandem simulate --matrix',
        )
      const { runDir, color } = program.opts<{ runDir: string; color: boolean }>()
      const typed = {
        configDir: command.getOptionValueSource('configDir') === 'cli',
        runDir: program.getOptionValueSource('runDir') === 'cli',
      }
      // Loaded only when needed, because the simulator is a large part of the program.
      const { simulate } = await import('./simulate.ts')
      finish(await simulate({ ...flags, runDir, typed }, layoutOf(terminal, color), terminal))
    })
}
