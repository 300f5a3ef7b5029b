/** The manual pages of the commands: tandem(8), tandemd(8), cl_status(1), hb_takeover(1) and hb_standby(1). */
import type { EventEmitter } from 'node:events'
import type { Command, Option } from 'commander'
import { clStatusUsage } from '../../src/cli/clStatus.ts'
import { exitCodes } from '../../src/cli/frame/help.ts'
import { usualFolders } from '../../src/common/folders.ts'
import { scopes } from '../../src/core/events.ts'
import { daemonOptions, optionText } from '../../src/daemon/host/options.ts'
import { subcommands } from './completion.ts'
import { bold, page, paragraph, prose, roff, section, seeAlso, subsection, tagged, verbatim } from './roff.ts'

const files = [
  ['/etc/ha.d/ha.cf', 'the nodes of the cluster, the links for heartbeats, and the timeouts'],
  ['/etc/ha.d/haresources', 'the resources, and the node on which each group normally runs'],
  ['/etc/ha.d/authkeys', 'the keys that authenticate heartbeats; owner root, mode 0600'],
  ['/etc/ha.d/agents.ini', 'settings of resources; optional'],
  ['/etc/ha.d/resource.d', 'your own resource scripts'],
  [usualFolders.stateDir, 'the saved state of this node, and the history that "tandem history" shows'],
  [usualFolders.runDir, 'sockets, PID files and the output of resource scripts'],
  ['/usr/share/doc/tandem/examples', 'example files with comments'],
] as const
const fileList = section('FILES', ...files.map(([path, text]) => tagged(bold(path), text)))

/** The terms that the manual page tandem(8) defines once and then uses. */
const terms = [
  ['resource', 'something that Tandem starts and stops, such as an IP address, a file system or a service'],
  ['service address', 'an IP address that moves with its group; clients connect to it'],
  ['heartbeat', 'a small network message that each node sends regularly, to show that it is alive'],
  ['hear, silent', 'a node hears another one if it receives its heartbeats; otherwise the other node is silent'],
  ['dead', 'a node counts as dead when it has been silent for deadtime, which is set in ha.cf(5)'],
  ['fail-over', 'another node takes over the groups of a dead node'],
  ['fencing', 'switching off a dead node before a fail-over, so that it cannot write to shared data any more'],
  ['power switch', 'a device that can switch a node off: a management board, a hypervisor or a switched socket'],
  ['order', 'a command that changes something in the cluster, such as "tandem move"'],
] as const

/** Lists all commands that have no sub-commands, each with its full name as words, such as `agent`, `list`. */
export function leaves(
  command: Command,
  words: readonly string[] = [],
): readonly { words: readonly string[]; command: Command }[] {
  const below = subcommands(command)
  if (below.length === 0) return [{ words, command }]
  return below.flatMap(one => leaves(one, [...words, one.name()]))
}

/** The text " (default: ...)" for an option or argument. Empty for booleans and lists, whose defaults are obvious. */
const defaultText = (usual: unknown): string =>
  usual === undefined || typeof usual === 'boolean' || Array.isArray(usual) ? '' : ` (default: ${usual})`

export const optionItem = (option: Option): string => {
  const choices = option.argChoices === undefined ? '' : `: ${option.argChoices.join(', ')}`
  return tagged(bold(option.flags), `${option.description}${choices}${defaultText(option.defaultValue)}`)
}

/** The text that `--help` prints after the options. The examples of a command that has them first come last. */
function after(command: Command): string {
  let text = ''
  const write = (part: string): void => {
    text += part
  }
  const emitter = command as unknown as EventEmitter // a Command is an EventEmitter, but commander's types omit that
  emitter.emit('afterHelp', { error: false, command, write })
  emitter.emit('beforeHelp', { error: false, command, write: (part: string) => write(`\n${part}`) })
  return text
}

/**
 * Writes a required argument as `<name>`, and an optional one as `[name]`. `tandem stop` and `tandem start` declare their required
 * argument as optional, to print their own error message if it is missing. Its description then begins with "required:".
 */
const argumentText = (argument: Command['registeredArguments'][number]): string =>
  argument.required || argument.description.startsWith('required:') ? `<${argument.name()}>` : `[${argument.name()}]`

function commandPart({ words, command }: { words: readonly string[]; command: Command }): string {
  const args = command.registeredArguments
  const usage = `.PP\n${bold(['tandem', ...words].join(' '))} ${roff(['[options]', ...args.map(argumentText)].join(' '))}\n`
  return subsection(
    roff(words.join(' ')),
    usage,
    paragraph(`${command.description()}.`),
    ...args.map(one => tagged(`\\fI${roff(one.name())}\\fR`, `${one.description}${defaultText(one.defaultValue)}`)),
    ...command.options.filter(({ hidden }) => !hidden).map(optionItem),
    prose(after(command)),
  )
}

/** The part of the manual page that describes a command, or each of its sub-commands if it has any. */
function commandParts(command: Command): readonly string[] {
  const parts = leaves(command, [command.name()]).map(commandPart)
  const shared = command.commands.length === 0 ? '' : prose(after(command))
  return shared === '' ? parts : [subsection(roff(command.name()), shared), ...parts]
}

export function tandemPage(program: Command, version: string): string {
  return page(
    { name: 'tandem', section: '8', about: 'shows and controls the cluster', version },
    section('SYNOPSIS', `${bold('tandem')} ${roff('[options] command [options] [arguments]')}\n`),
    section(
      'DESCRIPTION',
      paragraph(
        'Tandem runs each service on one of 2 to 16 servers, which are called nodes. If that node dies, Tandem starts the service on another node. A service and what it needs, such as an IP address and a file system, form a group, which is one line of the file haresources.',
      ),
      paragraph(
        'The command tandem shows what runs where and why, and moves, stops and starts groups. For this it talks to the daemon of this node, tandemd(8). A command that changes something waits until the change is done, and returns the result as its exit status.',
      ),
    ),
    section('TERMS', ...terms.map(([term, text]) => tagged(bold(term), text))),
    section(
      'OPTIONS',
      ...program.options.map(optionItem),
      tagged(
        bold('-h, --help'),
        'print help: "tandem --help" lists the daily commands, "tandem help --all" all of them, and "tandem move --help" explains the command move',
      ),
    ),
    section('COMMANDS', ...subcommands(program).flatMap(commandParts)),
    section('EXIT STATUS', ...exitCodes.map((text, code) => tagged(bold(String(code)), text))),
    section('ENVIRONMENT', tagged(bold('NO_COLOR'), 'any value turns colours off')),
    fileList,
    section('EXAMPLES', verbatim('tandem check\ntandem status --watch\ntandem takeover --dry-run\ntandem explain')),
    seeAlso('tandemd(8)', 'ha.cf(5)', 'haresources(5)', 'authkeys(5)', 'agents.ini(5)'),
  )
}

export function tandemdPage(version: string): string {
  return page(
    { name: 'tandemd', section: '8', about: 'the daemon of the Tandem cluster manager', version },
    section('SYNOPSIS', `${bold('tandemd')} ${roff('[option ...]')}\n\n${bold('systemctl enable --now tandemd')}\n`),
    section(
      'DESCRIPTION',
      paragraph(
        'tandemd runs on each node of the cluster. It reads the files in /etc/ha.d, starts and stops resources, and carries out the orders of the command tandem(8). A second process, tandem-beat, sends and receives heartbeats, even while tandemd is busy or restarts. A third, tandem-lease, keeps the service addresses answering meanwhile.',
      ),
      paragraph(
        'tandemd and tandem-beat start only if /etc/ha.d has the files ha.cf, haresources and authkeys. To start them now and at each boot, type: systemctl enable --now tandemd',
      ),
    ),
    section(
      'OPTIONS',
      ...daemonOptions.map(option => {
        const { name, value } = option
        return tagged(bold(`--${name}${value ? ` ${value}` : ''}`), optionText(option))
      }),
    ),
    section(
      'EXIT STATUS',
      tagged(bold('0'), 'stopped on request'),
      tagged(bold('1'), 'could not start'),
      tagged(bold('2'), 'wrong usage'),
      tagged(
        bold('6'),
        'could not start: the files in /etc/ha.d have errors, and tandemd has no copy of an earlier, correct version. To see the errors, type: tandem check',
      ),
    ),
    section(
      'SIGNALS',
      tagged(
        bold('SIGHUP'),
        'read the files in /etc/ha.d again, like "tandem reload"; if a file has an error, the old settings stay in force',
      ),
      tagged(bold('SIGUSR2'), 'exit and leave all resources running; tandemd controls them again after its next start'),
      tagged(bold('SIGTERM, SIGINT'), 'stop all resources of this node, let other nodes start them, and exit'),
    ),
    section(
      'SYSTEMD SERVICES',
      tagged(
        bold('systemctl stop tandemd'),
        'stops all resources of this node, and other nodes start them. The same happens when the host shuts down: systemd first waits until tandemd has stopped all resources, and only then stops the rest, such as DRBD and file systems.',
      ),
      tagged(
        bold('systemctl restart tandemd'),
        'restarts only the daemon: all resources keep running. If a file in /etc/ha.d has an error, the daemon uses its copy of the last correct files, in /var/lib/tandem/files, until you have corrected the error and typed "tandem reload".',
      ),
      tagged(
        bold('systemctl restart tandemd && systemctl restart tandem-beat'),
        'restarts both processes, and tandem-lease if its program has changed, while all resources keep running. Type this after an upgrade of Tandem, on one node after the other, because the upgrade itself does not restart them.',
      ),
      tagged(
        bold('tandem-lease.service'),
        'keeps the service addresses answering while tandemd is away, and removes them before another node may take them. It starts and stops with tandemd, and runs on during a restart.',
      ),
      tagged(
        bold('tandem-watchdog.service'),
        'feeds the watchdog device of this host. tandemd starts this service if ha.cf has a watchdog line.',
      ),
      tagged(
        bold('tandem-page.socket'),
        'serves the read-only web page at http://127.0.0.1:8694/, with /metrics and /status.json. Its server runs only while a client is connected. To switch the page on, type: systemctl enable --now tandem-page.socket',
      ),
      tagged(
        bold('tandem-witness@NAME.service'),
        'lets this host be the witness of several clusters, with one service for each. It reads ha.cf and authkeys from /etc/ha.d/witness/NAME.',
      ),
      tagged(
        bold('tandem-last-resort.service'),
        'stops all resources of this node if tandemd has ended and does not come back in time, so that another node can start them safely. systemd starts this service when it is needed. To see what it did, type: journalctl -u tandem-last-resort',
      ),
      paragraph(
        'If tandemd crashes, systemd starts it again, and all resources keep running. The same happens if tandemd hangs for 3 s less than its grace: usually 11 s, and longer if deadtime (see ha.cf(5)) is above 14 s.',
      ),
      paragraph(
        'When tandemd starts again, systemd may log "Found left-over process". Ignore this warning: these processes belong to the running resources.',
      ),
    ),
    fileList,
    seeAlso('tandem(8)', 'ha.cf(5)', 'haresources(5)', 'authkeys(5)', 'agents.ini(5)', 'systemctl(1)'),
  )
}

export function clStatusPage(version: string): string {
  return page(
    { name: 'cl_status', section: '1', about: 'shows the status of the cluster, like cl_status of Heartbeat', version },
    section('SYNOPSIS', `${bold('cl_status')} ${roff('SUB-COMMAND [OPTION ...] [ARGUMENT ...]')}\n`),
    section(
      'DESCRIPTION',
      paragraph(
        'This command is for existing scripts: it has the same sub-commands, output and exit codes as cl_status of Heartbeat 3.0.6. If you want to see the state of the cluster yourself, type "tandem status", which shows more.',
      ),
    ),
    section('SUB-COMMANDS', prose(clStatusUsage.replace(/^usage: .*/, ''))),
    seeAlso('tandem(8)'),
  )
}

export function movePage(name: 'hb_takeover' | 'hb_standby', version: string): string {
  const about =
    name === 'hb_takeover' ? 'moves groups from other nodes to this node' : 'moves groups from this node to other nodes'
  const failback = name === 'hb_takeover' ? 'local' : 'foreign'
  return page(
    { name, section: '1', about, version },
    section('SYNOPSIS', `${bold(name)} ${roff(`[${scopes.join('|')}] [--wait]`)}\n`),
    section(
      'DESCRIPTION',
      paragraph(
        'As in Heartbeat 3.0.6, this command does not wait until the groups have moved. It exits with 0 when the daemon has received the order, even if the daemon refuses it. To wait for the result, add --wait.',
      ),
      paragraph(
        'The argument selects the groups that move. The node on which a group normally runs is the first node of its line in haresources.',
      ),
      tagged(bold('all'), 'all groups; this is the default'),
      tagged(bold('local'), 'the groups that normally run on this node'),
      tagged(bold('foreign'), 'the groups that normally run on another node'),
      tagged(bold('failback'), `the same as "${failback}"`),
      tagged(
        bold('--wait'),
        'wait until the groups have moved, and return the same exit codes as tandem(8): 0 if they have moved, 1 after a failure, 4 if the daemon has refused the order',
      ),
    ),
    seeAlso('tandem(8)', 'cl_status(1)'),
  )
}
