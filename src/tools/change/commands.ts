/** The commands that change a running cluster from one node: `push`, `node add`, `node remove`, `node replace`, `key rotate`. */
import { randomBytes } from 'node:crypto'
import { text } from 'node:stream/consumers'
import { type Command, Option } from 'commander'
import { exit } from '../../common/exitCodes.ts'
import { Failure } from '../../common/failure.ts'
import { type Folders, usualFolders } from '../../common/folders.ts'
import { addRemoteOptions, repeatable } from '../../remote/options.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import { addPrepareOptions } from '../setup/prepare.ts'
import { instanceFolders } from '../setup/witnessHost.ts'
import type { JoinFlags } from './joinNode.ts'
import type { NodeVerb } from './nodeSide.ts'
import type { ChangeFlags, ChangeSession } from './session.ts'

const aboutAll = `
The command logs in to the other nodes with your own ssh settings, shows its steps, and asks
before the first one. If it is interrupted, "tandem status" says which state the cluster is in.
Type the command again to finish it.

Exit codes: 0 done, 1 failed, 2 wrong usage, 4 refused.`

const aboutPush = `
The command copies ha.cf, haresources, authkeys and the scripts in resource.d. It checks them on
each node before it changes any. If a node refuses the reload, all nodes get their old files
back. It refuses to replace a file that was changed on the other node since it was last equal.
A witness gets only its key and the lines of ha.cf that it needs.

  tandem push --dry-run
  tandem push
  tandem push agents.ini
`

const aboutAdd = `
The command installs Tandem on the new node if it is missing, copies the files there, starts it,
and edits ha.cf on all nodes. The new node becomes a spare: it takes over groups if their node
dies. The groups stay where they are.

  tandem node add gamma
  tandem node add gamma --witness
  tandem node add gamma --fence 'fence_redfish ip=10.1.0.13 username=ha password=@/etc/ha.d/fence.key'
`

const aboutRemove = `
The node first hands its groups over. Then the other nodes drop it from their files, and tandemd
is stopped and disabled on it. A dead node is removed from the other nodes only. At least two
nodes must remain.

  tandem node remove gamma
`

const aboutReplace = `
Type the command on another node. NAME is a new machine with the name of the old one, which must
be off; or it is the living node, if that runs no group. The command gives it what it lacks:
packages, accounts, settings, the files of the cluster, and a copy of each disk and database. New
addresses and disks are written into the files of all nodes. At the end it offers a test move.

The copy comes from the node that serves, and the command refuses unless that one has every
confirmed write. It changes no data there, and of the accounts only those of Tandem. A copy that
is whole stays. One that may have writes of its own is overwritten only with --accept-data-loss.

  tandem node replace beta
  tandem node replace beta --disk /dev/vdb
  tandem node replace beta --accept-data-loss --reason "split brain; alpha has the right data"
`

const aboutRotate = `
First all nodes accept the new key, then all sign with it, and then all remove the old one. The
key is never printed. If all hosts run release 0.5 or later, a witness gets a key of its own,
which does not sign for a node.
`

type Work = (session: ChangeSession) => Promise<void>

const foldersOf = (program: Command): Folders => ({
  ...usualFolders,
  runDir: program.opts<{ runDir: string }>().runDir,
})

/** Runs the work of such a command, and returns its exit code. */
export async function runChange(
  program: Command,
  files: readonly string[],
  flags: ChangeFlags,
  terminal: Terminal,
  work: Work,
): Promise<number> {
  const { openSession } = await import('./session.ts')
  try {
    const session = await openSession(foldersOf(program), files, flags, terminal)
    await work(session).finally(session.close)
    return exit.done
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    return failOn(terminal)(error.code, error.message)
  }
}

export const addChange = (parent: Command, name: string, description: string, about: string): Command =>
  addRemoteOptions(parent.command(name).description(description))
    .option('-n, --dry-run', 'only show what would be done', false)
    .addHelpText('after', `${about}${aboutAll}`)

export function addChanges(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const run = async (files: readonly string[], flags: ChangeFlags, work: Work): Promise<void> =>
    finish(await runChange(program, files, flags, terminal, work))
  const overwrite = ['--overwrite', 'also replace files that were changed on another node'] as const
  const files = ['[file...]', 'more files of /etc/ha.d to copy, such as agents.ini'] as const
  const host = ['--host <address>', 'where ssh finds the new machine, if its name does not lead there'] as const

  addChange(
    program,
    'push',
    'Copy changed configuration files to all nodes, check them there, and reload them',
    aboutPush,
  )
    .argument(...files)
    .option(...overwrite)
    .action(async (named: string[], flags: ChangeFlags) =>
      run(named, flags, async session => (await import('./push.ts')).push(session)),
    )

  const node = program.command('node').description('Add, remove or replace a node of the running cluster')
  addPrepareOptions(addChange(node, 'add', 'Add a machine to the cluster', aboutAdd))
    .argument('<name>', 'the host name of the new node')
    .argument(...files)
    .option('--witness', 'the node only votes, and runs no groups; for a pair')
    .option('--fence <device>', 'its power switch: the words of a "fence" line after the name of the node')
    .option(...host)
    .option(...overwrite)
    .action((name: string, named: string[], flags: ChangeFlags & JoinFlags) =>
      run(named, flags, async session => (await import('./joinNode.ts')).addNode(name, flags, session)),
    )
  addChange(node, 'remove', 'Take a node out of the cluster', aboutRemove)
    .argument('<name>', 'a node of the cluster')
    .option(...overwrite)
    .action((name: string, flags: ChangeFlags) =>
      run([], flags, async session => (await import('./removeNode.ts')).removeNode(name, session)),
    )
  addPrepareOptions(
    addChange(
      node,
      'replace',
      'Make a node anew: on a new machine, with a new disk, or with a new copy of the data',
      aboutReplace,
    ),
  )
    .argument('<name>', 'a node that is dead or runs no group; a new machine has the same name')
    .argument(...files)
    .option(...host)
    .option(...overwrite)
    .option(
      '--disk <device>',
      'the new disk for DRBD; with several resources write RESOURCE=DEVICE for each',
      repeatable,
      [],
    )
    .addOption(
      new Option(
        '--erase [node=what]',
        'allow erasing that disk if it is not empty, or the databases of the machine; without --disk, give up a whole copy too',
      )
        .preset('')
        .argParser(repeatable)
        .default([], 'nothing'),
    )
    .option('--accept-data-loss', 'overwrite a copy even if it may have writes that the other node lacks')
    .option('--reason <text>', 'reason for the order; required with --accept-data-loss')
    .option('--copy-config <yes|no>', 'copy differing settings of the services to the machine; default: yes')
    .option('--round-floats', 'copy a database even if that rounds numbers in FLOAT columns to six digits')
    .option('--prove', 'try the service on the machine, prove the fencing and run a drill, without asking')
    .action((name: string, named: string[], flags: ChangeFlags & JoinFlags) =>
      run(named, flags, async session => (await import('./replaceNode.ts')).replaceNode(name, flags, session)),
    )

  const key = program.command('key').description('Create or replace the key in authkeys')
  key
    .command('new')
    .description('Print an authkeys file with a new random key')
    .action(() => terminal.out(`auth 1\n1 sha256 ${randomBytes(32).toString('hex')}\n`))
  key
    .command('witness')
    .description('Print the authkeys file for a witness: a key of its own, which does not sign for a node')
    .argument('<name>', 'the witness, as ha.cf names it')
    .action(async (name: string) =>
      finish((await import('./witnessKey.ts')).printWitnessKey(name, foldersOf(program), terminal)),
    )
  addChange(key, 'rotate', 'Replace the key on all nodes while the cluster runs', aboutRotate).action(
    async (flags: ChangeFlags) => run([], flags, (await import('./rotateKey.ts')).rotateKey),
  )

  program
    .command('change-step', { hidden: true })
    .argument('<verb>', 'a request of nodeSide.ts; its arguments are read as JSON from standard input')
    .option('--instance <name>', 'use the folders of tandem-witness@NAME')
    .action(async (verb: NodeVerb, { instance }: { instance?: string }) => {
      if (process.getuid?.() !== 0) return finish(failOn(terminal)(exit.refused, 'only root can change the cluster'))
      const { perform } = await import('./nodeSide.ts')
      const place = instance === undefined ? foldersOf(program) : { ...instanceFolders(instance), instance }
      const outcome = await perform(place, verb, JSON.parse(await text(process.stdin)))
      // Output to a pipe may be delayed, and the program exits when this function returns.
      await new Promise(resolve => process.stdout.write(`${JSON.stringify(outcome)}\n`, resolve))
    })
}
