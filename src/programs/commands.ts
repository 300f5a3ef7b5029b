/** The command `tandem`: its tree of commands and options. */
import { Command, CommanderError, Help, Option } from 'commander'
import about from '../../package.json' with { type: 'json' }
import { addAgents } from '../cli/agent/commands.ts'
import { addCheck } from '../cli/check/commands.ts'
import { ask, defaultRunDir, reloadCommand } from '../cli/frame/client.ts'
import { runOn, takeNode } from '../cli/onNode.ts'
import { addFence } from '../cli/orders/fenceCommands.ts'
import { addOrders } from '../cli/orders/orderCommands.ts'
import { addSuspensions } from '../cli/orders/suspensionCommands.ts'
import { failureCode, pluginCommand } from '../cli/status/plugin.ts'
import { namesCommand, statusCommand } from '../cli/status/statusCommand.ts'
import { exit } from '../common/exitCodes.ts'
import { clean } from '../common/untrustedText.ts'
import { addDrill } from '../features/drill/command.ts'
import { addHistory } from '../features/history/commands.ts'
import { addKeep } from '../features/keep/commands.ts'
import { addMysql } from '../features/mysql/commands.ts'
import { addPage } from '../features/page/command.ts'
import { addSimulate } from '../features/simulate/command.ts'
import { addTiming } from '../features/timing/command.ts'
import type { Terminal } from '../system/terminal.ts'
import { addChanges } from '../tools/change/commands.ts'
import { addExport } from '../tools/export/command.ts'
import { addMigrate } from '../tools/migrate/commands.ts'
import { addSetup } from '../tools/setup/command.ts'

/** Command names of other cluster managers, each with the Tandem command that is suggested to an operator who types it. */
const otherNames: Readonly<Record<string, string>> = {
  failover: 'tandem takeover (on the node that gets the groups)',
  relocate: 'tandem move GROUP --to NODE',
  acquire: 'tandem takeover',
  release: 'tandem standby',
  evict: 'tandem standby',
  drain: 'tandem standby',
  freeze: 'tandem maintenance on',
  unmanage: 'tandem maintenance on',
  manage: 'tandem maintenance off',
  pause: 'tandem disarm --for 30m --reason TEXT, or tandem maintenance on',
  online: 'tandem unstandby',
  resume: 'tandem arm, tandem maintenance off, or tandem unstandby',
  cleanup: 'tandem clear',
  disable: 'tandem stop GROUP',
  enable: 'tandem start GROUP',
  restart: 'systemctl restart tandemd',
  stonith: 'tandem fence off NODE --reason WHY',
  test: 'tandem check --live, or tandem agent test RESOURCE',
  lint: 'tandem check',
  preflight: 'tandem check --live',
  doctor: 'tandem check --live',
  configtest: 'tandem check',
  show: 'tandem status',
  list: 'tandem status, or tandem agent list',
  monitor: 'tandem status --watch',
  web: 'tandem page',
  gui: 'tandem page',
  notify: 'tandem alert test',
  describe: 'tandem agent describe NAME',
  agents: 'tandem agent list',
  why: 'tandem explain',
  'what-if': 'tandem simulate --matrix',
  log: 'tandem history',
  events: 'tandem history',
}

const exitCodes = `
Exit codes:
  0  done
  1  failed
  2  wrong usage
  3  the daemon is not running
  4  refused; the reason is printed
  5  not done within --timeout; the order is still in progress
  6  "tandem status": the cluster is degraded or down; "tandem check": warnings, but no errors`

const aboutStatus = `
Exit codes of "tandem status":
  0  all is well
  3  the daemon is not running
  6  the cluster is degraded or down

Exit codes of "tandem status GROUP":
  0  the group runs, and another node can take it over
  3  the daemon is not running
  6  the group has a problem, or no other node can take it over

Exit codes of "tandem status --plugin":
  0  OK
  1  WARNING: the cluster is degraded
  2  CRITICAL: a group is down, or the daemon does not answer
  3  UNKNOWN: there is no such group, or this user has no permission to read the status

The kernel removes the service addresses of this node if the daemon does not renew them in
time, for example because it hangs. The "address lease" in the output is the time that is
left until then.`

const aboutReload = `
If the daemon cannot use the new files, it keeps its old settings, and the command prints the
reason. Possible reasons are that a file has an error, or that with the new settings this node
would lose contact with another running node.`

interface GlobalFlags {
  readonly runDir: string
  readonly color: boolean
}

interface StatusFlags {
  readonly json: boolean
  readonly links: boolean
  readonly watch: boolean
  readonly plugin?: boolean
}

/** Runs `tandem` with these arguments and returns its exit code. */
export async function tandem(args: readonly string[], terminal: Terminal): Promise<number> {
  const there = takeNode(args)
  return there ? runOn(there.node, there.rest, terminal, () => runHere(there.rest, terminal)) : runHere(args, terminal)
}

async function runHere(args: readonly string[], terminal: Terminal): Promise<number> {
  let result: number = exit.done
  const program = commands(terminal, code => {
    result = code
  })
  try {
    await program.parseAsync([...args], { from: 'user' })
    return result
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    if (error.code === 'commander.unknownCommand') suggest(program.args[0], terminal)
    if (error.exitCode === 0) return exit.done
    return failureCode(args, exit.usage)
  }
}

function suggest(name: string | undefined, terminal: Terminal): void {
  const ours = name !== undefined && Object.hasOwn(otherNames, name) ? otherNames[name] : undefined
  if (ours !== undefined) terminal.err(`For "${name}" use: ${ours}\n`)
}

/** The help text of an option, without `(default: false)`, `(default: [])` and `(preset: "")`: these are obvious. */
const optionDescription = (option: Option): string =>
  new Help().optionDescription(option).replace(/ \((?:default: (?:false|\[\])|preset: "")\)$/, '')

/** The whole tree of commands. `finish` is called with the exit code of the command that runs. */
export function commands(terminal: Terminal, finish: (code: number) => void): Command {
  const width = terminal.isTty ? Math.min(100, terminal.columns()) : 100
  const program = new Command('tandem')
    .description('Shows what runs on which node and why, and moves, stops and starts groups of services.')
    .version(`tandem ${about.version}`, '-V, --version', 'print the version')
    .option('--on <node>', 'run the command on the given node, using ssh')
    .option('--run-dir <dir>', 'folder with the sockets of the daemon', defaultRunDir)
    .option('--no-color', 'do not use colours; the same as setting NO_COLOR')
    .helpOption('-h, --help', 'print this help')
    .helpCommand('help [command]', 'Print the help of a command')
    .configureHelp({ showGlobalOptions: true, optionDescription })
    .addHelpText('after', exitCodes)
    .exitOverride()
    .showHelpAfterError('All commands: tandem --help')
    .configureOutput({
      writeOut: terminal.out,
      writeErr: terminal.err,
      getOutHelpWidth: () => width,
      getErrHelpWidth: () => width,
    })
  program.commandsGroup('Status:')
  program
    .command('status')
    .description('Show what runs where, what is wrong, and what happens if a node dies now')
    .argument('[group]', 'show only this group')
    .option(
      '-l, --links',
      'show which nodes receive heartbeats from each other. For each heartbeat link of this node, also show how many heartbeats were lost, and the longest gap between two heartbeats in the last hour',
      false,
    )
    .option('-w, --watch', 'refresh every second, until Ctrl-C', false)
    .option('--json', 'print JSON (schema tandem/status/v1)', false)
    .addOption(
      new Option(
        '--plugin',
        'print the status in the format of a Nagios or Icinga plugin, and return the exit code of such a plugin (0 to 3)',
      ).conflicts(['json', 'links', 'watch']),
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
  addHistory(program, terminal, finish)
  addPage(program, terminal, finish)
  program.commandsGroup('Groups:')
  addOrders(program, terminal, finish)
  program.commandsGroup('Planned work:')
  addSuspensions(program, terminal, finish)
  addSimulate(program, terminal, finish)
  addDrill(program, terminal, finish)
  program.commandsGroup('Configuration:')
  addSetup(program, terminal, finish)
  addCheck(program, terminal, finish)
  addTiming(program, terminal, finish)
  addFiles(program, terminal, finish)
  addChanges(program, terminal, finish)
  addAlerts(program, terminal, finish)
  addFence(program, terminal, finish)
  addAgents(program, terminal, finish)
  addMigrate(program, terminal, finish)
  addExport(program, terminal, finish)
  program.commandsGroup('Kept folders:')
  addKeep(program, terminal, finish)
  program.commandsGroup('Replicated databases:')
  addMysql(program, terminal, finish)
  program.commandsGroup('Help:')
  for (const command of program.commands) nameOwnHelp(command, 'tandem')
  return program
}

/** Makes the command and its sub-commands name their own help, such as `tandem move --help`, after a usage error. */
function nameOwnHelp(command: Command, parent: string): void {
  const path = `${parent} ${command.name()}`
  command.showHelpAfterError(`Options and examples: ${path} --help`)
  for (const child of command.commands) nameOwnHelp(child, path)
}

function addFiles(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('reload')
    .description('Make the daemon read its configuration files again')
    .option('-q, --quiet', 'print only failures', false)
    .addHelpText('after', aboutReload)
    .action(async ({ quiet }: { quiet: boolean }) =>
      finish(await reloadCommand(program.opts<GlobalFlags>().runDir, quiet, terminal)),
    )
}

const aboutAlertTest = `
Each "alert" line in ha.cf names a recipient of messages about the cluster. The command sends
a test message to each recipient, and prints whether the mail server or the program accepted
it. An accepted mail can still get lost, so check that it has arrived. Type the command on each
node, because it tests only the node on which you type it.

Exit codes: 0 the message was accepted for at least one alert line, 1 it was accepted for none.`

function addAlerts(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('alert')
    .description('Test whether messages about the cluster reach the recipients in ha.cf')
    .command('test')
    .description('Send a test message to the recipient of each "alert" line in ha.cf')
    .addHelpText('after', aboutAlertTest)
    .action(async () => {
      const { runDir } = program.opts<{ runDir: string }>()
      const reply = await ask(runDir, { verb: 'alert-test' })
      if (!reply.ok) {
        terminal.err(`tandem: ${reply.why}\n`)
        return finish(reply.code)
      }
      const { code = exit.failed, text = '' } = reply.answer
      for (const line of text.split('\n')) terminal.out(`${clean(line)}\n`)
      finish(code)
    })
}
