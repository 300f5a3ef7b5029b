/** The options of tandemd, for the command line, `--help` and the manual page. */
import { parseArgs } from 'node:util'
import packageJson from '../../../package.json' with { type: 'json' }
import { usualFolders } from '../../common/folders.ts'

export interface DaemonOption {
  readonly name: string
  readonly value?: string
  readonly default?: string
  readonly text: string
}

export const daemonOptions: readonly DaemonOption[] = [
  {
    name: 'config-dir',
    value: 'DIR',
    default: usualFolders.configDir,
    text: 'the folder with ha.cf, haresources, authkeys, agents.ini and resource.d',
  },
  {
    name: 'state-dir',
    value: 'DIR',
    default: usualFolders.stateDir,
    text: 'the folder for the saved state of this node and its history; the files in it must survive a reboot',
  },
  {
    name: 'run-dir',
    value: 'DIR',
    default: usualFolders.runDir,
    text: 'the folder for sockets, PID files and the output of resource scripts',
  },
  {
    name: 'beat-dir',
    value: 'DIR',
    text: 'connect to a heartbeat process (tandem-beat) that systemd has started and that has its socket in DIR; without this option, tandemd starts tandem-beat itself',
  },
  {
    name: 'node',
    value: 'NAME',
    text: 'the name of this node (default: the first line of the file nodeinfo in the configuration folder; if that file does not exist, the output of "uname -n")',
  },
  { name: 'foreground', text: 'has no effect: tandemd always stays in the foreground' },
  { name: 'help', text: 'print this help and exit' },
  { name: 'version', text: 'print the version and exit' },
]

/** The description of an option, for `--help` and the manual page. */
export const optionText = ({ text, default: usual }: DaemonOption): string =>
  usual === undefined ? text : `${text} (default ${usual})`

const written = ({ name, value }: DaemonOption): string => `--${name}${value === undefined ? '' : ` ${value}`}`

const width = Math.max(...daemonOptions.map(option => written(option).length)) + 3

/** Wraps the description of an option, so that the lines of `--help` have at most 80 characters. */
function wrapped(text: string): string {
  const lines: string[] = ['']
  for (const word of text.split(' ')) {
    const last = lines.at(-1)!
    if (last !== '' && last.length + 1 + word.length > 78 - width) lines.push(word)
    else lines[lines.length - 1] = last === '' ? word : `${last} ${word}`
  }
  return lines.join(`\n${' '.repeat(2 + width)}`)
}

const daemonUsage = `Usage: tandemd [option ...]

The cluster daemon. Start it from a service manager: systemctl enable --now tandemd

Options:
${daemonOptions.map(option => `  ${written(option).padEnd(width)}${wrapped(optionText(option))}\n`).join('')}`

/** Reads the command line. Ends the process for --help, --version and wrong options. */
export function readOptions() {
  try {
    const { values } = parseArgs({
      options: {
        foreground: { type: 'boolean', default: true },
        'config-dir': { type: 'string', default: usualFolders.configDir },
        'state-dir': { type: 'string', default: usualFolders.stateDir },
        'run-dir': { type: 'string', default: usualFolders.runDir },
        'beat-dir': { type: 'string' },
        node: { type: 'string' },
        help: { type: 'boolean', short: 'h', default: false },
        version: { type: 'boolean', short: 'V', default: false },
      },
    })
    if (values.help) {
      process.stdout.write(daemonUsage)
      process.exit(0)
    }
    if (values.version) {
      process.stdout.write(`tandemd ${version}\n`)
      process.exit(0)
    }
    return values
  } catch (error) {
    process.stderr.write(`tandemd: ${(error as Error).message}\n\n${daemonUsage}`)
    process.exit(2)
  }
}

export const version: string = packageJson.version
