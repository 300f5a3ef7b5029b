/** The commands for kept folders, with their options: `keep setup`, `key`, `trust`, `list`, `push` and `restore`. */
import { readFileSync } from 'node:fs'
import type { Command } from 'commander'
import type { Folder } from '../../agents/keep/folder.ts'
import { exit } from '../../common/exitCodes.ts'
import { usualFolders } from '../../common/folders.ts'
import type { Settings } from '../../config/settings.ts'
import { readPresent } from '../../files/configuration.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import { findFolders, order, renderCopies, runsHere } from './copies.ts'
import { type KeyPlaces, keyLine, setUp, trust } from './keys.ts'

const aboutSetup = `
Type this command once, on any node. It logs in to the other nodes with your own ssh settings.
Each node gets a key that can only deliver copies of kept folders, and learns the host keys of
the others. Repeat the command after you add or reinstall a node.

If root cannot log in to the other nodes, exchange the keys by hand:

  tandem keep key             on each node; put the lines of all nodes into one file
  tandem keep trust FILE      on each node`

const aboutPush = `
The daemon copies each change by itself, at most once a second. Use this command if you must
know that the other nodes have a change. It compares the content of all files, and returns when
they have it on disk.

Exit codes: 0 all other nodes have the copy, 1 a node lacks it, 4 the group does not run here.`

const aboutRestore = `
The group must be stopped. The files that the command replaces are saved as the copy
"replaced". The copy "current" is the folder as it is now: restore it to make it win over
newer copies on other nodes.

  tandem keep list
  tandem stop leases
  tandem keep restore /srv/leases hourly
  tandem start leases`

interface Flags extends KeyPlaces {
  readonly node?: string
}

export function addKeep(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const fail = failOn(terminal)
  const keep = program.command('keep').description('Set up, list and restore the copies of kept folders (keep::FOLDER)')
  const add = (name: string, description: string): Command =>
    keep
      .command(name)
      .description(description)
      .option('--config-dir <dir>', 'folder of ha.cf and haresources', usualFolders.configDir)
      .option('--node <name>', 'the name of this node, if it is not the host name')
  const addForKeys = (name: string, description: string): Command =>
    add(name, description)
      .option('--authorized-keys <file>', 'the file in which sshd finds the keys of root', '/root/.ssh/authorized_keys')
      .option('--host-key <file>', 'the public host key of this node', '/etc/ssh/ssh_host_ed25519_key.pub')

  async function run(command: Command, work: (settings: Settings, flags: Flags) => Promise<number>): Promise<void> {
    const flags = command.optsWithGlobals<Flags>()
    if (process.getuid?.() !== 0)
      return finish(fail(exit.refused, 'only root can use kept folders: run this with sudo'))
    const { settings } = readPresent(flags.configDir, flags.node)
    if (settings === undefined)
      return finish(fail(exit.failed, `the files in ${flags.configDir} have errors; to see them, type: tandem check`))
    finish(await work(settings, flags).catch((error: Error) => fail(exit.failed, error.message)))
  }
  const runOn = (name: string | undefined, command: Command, work: (all: Folder[], flags: Flags) => Promise<number>) =>
    run(command, async (settings, flags) => {
      const found = findFolders(settings, flags.configDir, name)
      return typeof found === 'string' ? fail(exit.usage, found) : work(found, flags)
    })
  const say = (text: string): number => {
    terminal.out(text)
    return exit.done
  }

  addForKeys('setup', 'Create and exchange the ssh keys with which the nodes deliver copies')
    .addHelpText('after', aboutSetup)
    .action((_, command: Command) =>
      run(command, async (settings, flags) =>
        say(`these nodes can now deliver copies to each other: ${(await setUp(settings, flags)).join(', ')}\n`),
      ),
    )
  addForKeys('key', 'Print the public keys of this node, for "tandem keep trust"').action((_, command: Command) =>
    run(command, async (settings, flags) => say(`${await keyLine(settings, flags)}\n`)),
  )
  addForKeys('trust', 'Accept copies from the nodes that have the given keys')
    .argument('[file]', 'the lines that "tandem keep key" has printed; default: standard input')
    .action((file: string | undefined, _, command: Command) =>
      run(command, async (settings, flags) => {
        const nodes = await trust(readFileSync(file ?? 0, 'utf8'), settings, flags)
        return say(`${settings.self} now has the keys of ${nodes.join(', ')}\n`)
      }),
    )
  add('list', 'List the copies that this node has, with their age')
    .argument('[folder]', 'a kept folder; default: all')
    .action((name: string | undefined, _, command: Command) =>
      runOn(name, command, async all => say((await Promise.all(all.map(renderCopies))).join('\n'))),
    )
  add('push', 'Copy a folder to the other nodes now, and wait for the result')
    .argument('[folder]', 'a kept folder; default: the folders of all groups that run on this node')
    .addHelpText('after', aboutPush)
    .action((name: string | undefined, _, command: Command) =>
      runOn(name, command, async (all, { runDir }) => {
        const running = all.filter(folder => runsHere(folder, runDir))
        const chosen = running.length > 0 ? running : all
        return Math.max(...(await Promise.all(chosen.map(one => order(one, { verb: 'push' }, runDir, terminal)))))
      }),
    )
  add('restore', 'Bring back a saved copy of a folder')
    .argument('<folder>', 'a kept folder')
    .argument('<copy>', 'a name that "tandem keep list" shows, such as hourly or daily')
    .addHelpText('after', aboutRestore)
    .action((name: string, copy: string, _, command: Command) =>
      runOn(name, command, ([folder], { runDir }) => order(folder!, { verb: 'restore', copy }, runDir, terminal)),
    )
}
