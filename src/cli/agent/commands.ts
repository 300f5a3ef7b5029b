/** The commands `agent list`, `agent describe` and `agent test`, with their options. */
import type { Command } from 'commander'
import { usualFolders } from '../../common/folders.ts'
import type { Terminal } from '../../system/terminal.ts'
import type { GlobalFlags } from '../frame/program.ts'
import type { AgentOptions } from './list.ts'
import type { AgentTestOptions } from './testResource.ts'

const aboutTest = `
An agent is a program that starts, stops and monitors a resource. This command really starts
and stops the resource on this host, in these steps: monitor, start, start, monitor, stop,
stop, monitor. The second start and the second stop must succeed too, although there is nothing
left to do. Monitor must report correctly whether the resource runs. If agents.ini has a check
for the resource, that must pass after the start. Of healthy::NAME only the check is run, once;
you can do that at any time.

A resource that is in haresources might be running on another node. To test it, first stop
the daemon on all nodes with "systemctl stop tandemd", which stops all groups. Make sure that
the resource runs on no node, and add --accept-two-holders.

If the resource already runs on this host, add --accept-outage, because the test stops it. If
you press Ctrl-C during the test, the command still stops the resource before it ends.

  tandem agent test IPaddr2::10.0.0.9/24/eth0 --dry-run
  tandem agent test 'Filesystem::/dev/vg0/scratch::/mnt::ext4'

Exit codes: 0 the agent follows the rules, 1 it breaks a rule, 2 no such resource, 4 not
tested (the reason is printed).`

type Flags = Omit<AgentOptions, keyof GlobalFlags>

export function addAgents(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const globals = () => program.opts<GlobalFlags>()
  const agent = program
    .command('agent')
    .description('List, describe and test agents: the programs that start and stop resources')
  const add = (name: string, description: string): Command =>
    agent
      .command(name)
      .description(description)
      .option('--config-dir <dir>', 'folder of haresources, agents.ini and resource.d', usualFolders.configDir)
      .option('--json', 'print JSON', false)
  add('list', 'List the agents on this host: the programs that can start and stop the resources in haresources')
    .argument('[text]', 'list only agents with this text in their name')
    .action(async (filter: string | undefined, { configDir, json }: Flags) => {
      const { agentList } = await import('./list.ts')
      finish(agentList({ configDir, json, filter, color: globals().color }, terminal))
    })
  add('describe', 'Show what an agent does, how to write it in haresources, and its settings in agents.ini')
    .argument('<name>', 'an agent, or a resource as written in haresources')
    .action(async (name: string, { configDir, json }: Flags) => {
      const { agentDescribe } = await import('./describe.ts')
      finish(await agentDescribe(name, { configDir, json, color: globals().color }, terminal))
    })
  add('test', 'Test an agent: start and stop a resource for real, and report what goes wrong')
    .argument('<resource>', 'the resource with its arguments, as written in haresources')
    .option('--dry-run', 'print the plan, and do nothing', false)
    .option(
      '--accept-two-holders',
      'test the resource although it is in haresources, and so might be running on another node. Before you use this option, stop the daemon on all nodes, and make sure that the resource runs on none of them',
      false,
    )
    .option('--accept-outage', 'test the resource even if it is running on this host; the test stops it', false)
    .addHelpText('after', aboutTest)
    .action(async (resource: string, flags: Omit<AgentTestOptions, keyof GlobalFlags>) => {
      const { agentTest } = await import('./testResource.ts')
      finish(await agentTest(resource, { ...globals(), ...flags }, terminal))
    })
}
