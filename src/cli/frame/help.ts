/** What `tandem --help` prints: the commands of daily work, or with `--all` each command and the exit codes. */
import { type Command, Help } from 'commander'

const firstSteps = `To make a pair of this server and another one:  tandem setup NODE
To replace keepalived or Heartbeat:             tandem migrate
To see what runs where, and what is wrong:      tandem status
`

const daily: Readonly<Record<string, string>> = {
  'setup NODE': 'Make a pair of this server and another one',
  status: 'Show what runs where, and what happens if a node dies',
  'explain [GROUP]': 'Say why a group runs on its node, or why it is down',
  'move GROUP --to NODE': 'Move a group, which is one line of haresources',
  standby: 'Move all groups away from this node, as for a reboot',
  unstandby: 'Let this node run groups again',
  'stop GROUP': 'Stop a group, and keep it stopped',
  'start GROUP': 'Start a group that you have stopped',
  'clear [GROUP]': 'Forget the failures of a group on this node',
  'maintenance on|off': 'Make Tandem leave groups alone while you work on them',
  check: 'Find mistakes in the files in /etc/ha.d',
  push: 'Copy changed files to all nodes, and reload them',
}

export const exitCodes: readonly string[] = [
  'done',
  'failed',
  'wrong usage',
  'the daemon is not running',
  'refused; the reason is printed',
  'not done within --timeout; the order is still in progress',
  '"tandem status": the cluster is degraded or down; "tandem check": warnings, but no errors',
  '"tandem status GROUP --here": this node does not run the group',
]

function dailyHelp(program: Command, help: Help): string {
  const width = Math.max(...Object.keys(daily).map(call => call.length))
  const row = (term: string, text: string): string => help.formatItem(term, width, text, help)
  return [
    `Usage: ${help.commandUsage(program)}\n\nDaily commands:`,
    ...Object.entries(daily).map(([call, text]) => row(call, text)),
    '\nOptions:',
    ...help.visibleOptions(program).map(option => row(option.flags, option.description)),
    '\nAll commands, and the exit codes:    tandem help --all',
    'Options and examples of a command:   tandem help COMMAND\n',
  ].join('\n')
}

export function formatHelp(command: Command, help: Help): string {
  const whole = Help.prototype.formatHelp.call(help, command, help)
  if (command.parent) return whole
  if (!command.args.includes('--all')) return `${firstSteps}\n${dailyHelp(command, help)}`
  return `${firstSteps}\n${whole}\nExit codes:\n${exitCodes.map((text, code) => `  ${code}  ${text}\n`).join('')}`
}
