/** The command `setup`, with its options. */
import type { Command } from 'commander'
import { addRemoteOptions, repeatable } from '../../remote/options.ts'
import type { Terminal } from '../../system/terminal.ts'
import { addPrepareOptions } from './prepare.ts'
import type { SetupFlags } from './session.ts'

const examples = `Examples:
  tandem setup beta
  tandem setup beta --yes --address 10.0.0.100 --check http://127.0.0.1:8080/health
  tandem setup anna@10.0.0.2 --address 10.0.0.100 --service nginx --dry-run
  tandem setup beta --yes --address 10.0.0.100 --service nginx --ping 10.0.0.254 \\
      --fence alpha=10.1.0.11 --fence beta=10.1.0.12 --fence-user ha --fence-password-file pw
  tandem setup beta --address 10.0.0.100 --disk /dev/vdb --service postgresql --witness gamma
  tandem setup beta --address 10.0.0.100 --database
  tandem setup beta --prove
`

const about = `
Type this command as root on the machine that is to run the services. It logs in to the other
machine with your own ssh settings, and asks for a password if it needs one. That login leaves
no ssh key and no entry in known_hosts behind.

The command asks for what the options do not say, checks both machines, and shows what it will
do. Then it installs the missing packages, writes the files, and starts Tandem. If a step fails,
it undoes all steps. If it is broken off, type it again. On a pair that is set up already, it
changes nothing; "tandem add" extends such a pair.

The other machine gets the whole application: the packages of the services with their modules,
their settings, programs, sites, accounts and jobs. The plan names what stays only on this host.
Sites and renewed certificates then follow by themselves; after other changes, type "tandem sync".

With --disk, the data of the services move to a disk that DRBD replicates. With --database, the
MariaDB or MySQL of this host gets a replica. Both need --fence, --witness or --person-decides.
The command never takes a disk that is in use, erases only what --erase names, and keeps the
original data. At the end it tries the service on the other machine; --yes alone leaves that out.
A service that writes data is refused without --disk, --database, --keep or --data none.

The other node takes over after 1 s if the group has only an address and a check, there is a ping
node, and nftables works on both machines; after 3 s with data and a witness on real servers; after
4 s with --data none; otherwise after 6 s. A poor network, or Azure, gets 10 s.

Exit codes: 0 the pair runs, 1 a step has failed, 4 refused before anything was changed.`

/** `tandem add` has them too. */
export const addServiceOptions = (command: Command): Command =>
  command
    .optionsGroup('Address and services:')
    .option('--address <address>', 'the service address: an unused address in the network of the clients')
    .option('--service <name>', 'a service that moves with the address, or none; can be repeated', repeatable, [])
    .option(
      '--check <check>',
      'a health check: tcp://HOST:PORT, a URL, "command PROGRAM ARGUMENTS", or none. Without --service, the address follows a service that runs on both machines; otherwise it checks the last service; default: one for the port of that service, but with data only for a web server',
    )
    .option(
      '--data <none|yes>',
      'none declares that the other machine needs no copy of any data, which allows shorter times; default: yes',
    )
    .option(
      '--copy-config <yes|no>',
      'copy the settings, programs and sites of the services to the other machine; default: yes',
    )
    .optionsGroup('The application:')
    .option(
      '--with <name>',
      'a package, file or folder that the other machine needs too; can be repeated',
      repeatable,
      [],
    )
    .option(
      '--without <name>',
      'a package, file, folder or account that it must not get; can be repeated',
      repeatable,
      [],
    )
    .option(
      '--keep <folder>',
      'copy each change of this folder to the other machine, although clients write to it and a crash can lose the last seconds; can be repeated',
      repeatable,
      [],
    )
    .option('--deploy-to-both', 'only compare sites and certificates, and do not copy each change; no ssh key is made')
    .optionsGroup('Data:')
    .option(
      '--disk <device>',
      'an empty disk on each machine, which DRBD replicates; for different names write NODE=DEVICE twice',
      repeatable,
      [],
    )
    .option(
      '--mount <folder>',
      'a folder whose data move to the disk; can be repeated. The folders to which the services write move there anyway',
      repeatable,
      [],
    )
    .option('--database', 'make a pair of the MariaDB or MySQL of this host and a replica on the other machine')
    .option(
      '--round-floats',
      'with --database: if a dump is needed, let it round numbers in FLOAT columns to six digits',
    )
    .option(
      '--erase <node=what>',
      'allow erasing a disk that is not empty (NODE=DEVICE), or the databases of the other machine (NODE=databases); can be repeated',
      repeatable,
      [],
    )
    .optionsGroup('Fencing, and the protection of data:')
    .option(
      '--fence <node=switch>',
      'the power switch of a node: the address of its Redfish board, or a fence program with its parameters; write it for each node, or write none',
      repeatable,
      [],
    )
    .option('--fence-user <name>', 'the user on the Redfish boards')
    .option('--fence-password-file <file>', 'a file with the password of the power switches')
    .option('--witness <host>', 'protect the data by a third host, which is set up too')
    .option(
      '--watchdog <device>',
      'with data: the watchdog of each node; needed if a witness protects a disk and a database',
    )
    .option('--person-decides', 'protect the data by taking over from a silent node only on your order')

export const addRunOptions = (command: Command): Command =>
  command
    .option('--verbose', 'show all files and steps of a long plan')
    .option('--undo', 'only undo a call that was broken off')
    .option('-n, --dry-run', 'check both machines and show what would be done, but change nothing', false)
    .option('--json', 'print the result as JSON, and all other text on stderr')
    .optionsGroup('Package and login:')

export function addSetup(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const command = program
    .command('setup')
    .description('Make a pair of this host and another machine: install, configure and start both')
    .argument('<node>', 'the name or address of the other machine, as ssh takes it')
    .optionsGroup('The pair:')
    .option('--name <name>', 'the name of the group; default: web for a web server, otherwise main')
    .option('--ping <address>', 'the ping node, or none; default: the router of both machines')
    .option(
      '--interface <name>',
      'send heartbeats only over this interface; can be repeated; default: all that lead to the other machine',
      repeatable,
      [],
    )
  addServiceOptions(command)
    .optionsGroup('The run:')
    .option(
      '--prove',
      'with data: try the service on the other machine, prove the fencing and run a drill while a client writes, without asking; also for a pair that exists',
    )
  addRemoteOptions(addPrepareOptions(addRunOptions(command)))
    .addHelpText('before', examples)
    .addHelpText('after', about)
    .action(async (node: string) => {
      const { setup } = await import('./setup.ts')
      finish(await setup(node, command.optsWithGlobals<SetupFlags>(), terminal))
    })
}
