/** The options of tandemd, for the command line, `--help` and the manual page. */
import { parseArgs } from 'node:util'
import packageJson from '../../../package.json' with { type: 'json' }
import { usualFolders } from '../../common/folders.ts'
import { wrap } from '../../system/terminal.ts'

interface DaemonOption {
  readonly name: string
  readonly value?: string
  readonly default?: string
  readonly text: string
}

/** In the form of `parseArgs`, which ignores `value` and `text`. */
const options = {
  'config-dir': {
    type: 'string',
    value: 'DIR',
    default: usualFolders.configDir,
    text: 'the folder with ha.cf, haresources, authkeys, agents.ini and resource.d',
  },
  'state-dir': {
    type: 'string',
    value: 'DIR',
    default: usualFolders.stateDir,
    text: 'the folder for the saved state of this node and its history; the files in it must survive a reboot',
  },
  'run-dir': {
    type: 'string',
    value: 'DIR',
    default: usualFolders.runDir,
    text: 'the folder for sockets, PID files and the output of resource scripts',
  },
  'beat-dir': {
    type: 'string',
    value: 'DIR',
    text: 'connect to a heartbeat process (tandem-beat) that systemd has started and that has its socket in DIR; without this option, tandemd starts tandem-beat itself',
  },
  node: {
    type: 'string',
    value: 'NAME',
    text: 'the name of this node (default: the first line of the file nodeinfo in the configuration folder; if that file does not exist, the output of "uname -n")',
  },
  foreground: { type: 'boolean', text: 'has no effect: tandemd always stays in the foreground' },
  help: { type: 'boolean', short: 'h', text: 'print this help and exit' },
  version: { type: 'boolean', short: 'V', text: 'print the version and exit' },
} as const

export const daemonOptions: readonly DaemonOption[] = Object.entries(options).map(([name, one]) => ({ name, ...one }))

/** The description of an option, for `--help` and the manual page. */
export const optionText = ({ text, default: usual }: DaemonOption): string =>
  usual === undefined ? text : `${text} (default ${usual})`

const written = ({ name, value }: DaemonOption): string => `--${name}${value === undefined ? '' : ` ${value}`}`

const width = Math.max(...daemonOptions.map(option => written(option).length)) + 3

/** Wraps the description of an option, so that the lines of `--help` have at most 80 characters. */
const wrapped = (text: string): string => wrap(text, 78 - width).join(`\n${' '.repeat(2 + width)}`)

const daemonUsage = `Usage: tandemd [option ...]

The cluster daemon. Start it from a service manager: systemctl enable --now tandemd

Options:
${daemonOptions.map(option => `  ${written(option).padEnd(width)}${wrapped(optionText(option))}\n`).join('')}`

/** Reads the command line. Ends the process for --help, --version and wrong options. */
export function readOptions() {
  try {
    const { values } = parseArgs({ options })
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
