/** The command line of tandem-gearman, for the program, `--help` and the manual page. */
import { Command, InvalidArgumentError, Option } from 'commander'
import about from '../../package.json' with { type: 'json' }

export interface BridgeOptions {
  readonly queue: { readonly host: string; readonly port: number }
  readonly keyFile?: string
  readonly nagiosConfig: string
  readonly local?: readonly string[]
}

function address(text: string): BridgeOptions['queue'] {
  const [, ipv6, name, port = '4730'] = /^(?:\[(.+)\]|([\w.-]+))(?::(\d+))?$/.exec(text) ?? []
  const host = ipv6 ?? name
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535)
    throw new InvalidArgumentError('Write HOST:PORT, such as 127.0.0.1:4730.')
  return { host, port: Number(port) }
}

export const gearmanCommand = (): Command =>
  new Command('tandem-gearman')
    .description('Send the checks of Nagios 4 to the workers of Mod-Gearman. Without a worker, run them on this host.')
    .addOption(
      new Option('--queue <HOST:PORT>', 'required: the address of gearmand').argParser(address).makeOptionMandatory(),
    )
    .option('--key-file <FILE>', 'the file with the key of the workers; without it, nothing is encrypted')
    .option('--nagios-config <FILE>', 'the main configuration file of Nagios', '/etc/nagios4/nagios.cfg')
    .option(
      '--local <TEXT>',
      'run a check on this host if its command line contains TEXT; may be repeated',
      (text, before: readonly string[] = []) => [...before, text],
    )
    .version(`tandem-gearman ${about.version}`, '-V, --version', 'print the version and exit')
    .helpOption('-h, --help', 'print this help and exit')
    .showHelpAfterError('For the options, type: tandem-gearman --help')
    .configureOutput({ outputError: (text, write) => write(text.replace(/^error:/, 'tandem-gearman:')) })
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
