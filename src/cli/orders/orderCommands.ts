/** The commands that move, stop and start groups. */

import { type Command, InvalidArgumentError } from 'commander'
import type { GroupName, NodeId } from '../../common/types.ts'
import { damages, type Order, type Risk, type Scope, scopes } from '../../core/events.ts'
import { loginName } from '../../system/login.ts'
import type { Terminal } from '../../system/terminal.ts'
import { clockOf, dayOf } from '../../views/localTime.ts'
import { seconds } from '../frame/optionValues.ts'
import { orderCommand, usualOrder } from './sendOrder.ts'

const aboutTakeover = `
SCOPE selects the groups that move to this node:
  all       all groups
  local     the groups that normally run on this node
  foreign   the groups that normally run on another node
  failback  the same as local

A group normally runs on the first node of its line in haresources.`

const aboutStandby = `
SCOPE selects the groups that this node hands over to other nodes:
  all       all groups; this node then runs none until "tandem unstandby"
  local     the groups that normally run on this node
  foreign   the groups that normally run on another node
  failback  the same as foreign, but each group returns, if possible,
            to the node on which it normally runs

A group normally runs on the first node of its line in haresources.

Only "all" puts a node in standby. With local, foreign or failback, the node that has handed
over its groups can still take over groups when another node fails.`

const aboutClear = `
First repair the cause of the failure. Then type this command on the node where the group
failed. If "tandem status" names a next attempt, the command only skips the pause before it.

If a node could not stop a group and then stopped sending heartbeats, the group might still run
there, so no other node starts it. Make sure that the group is stopped there, or that the node
is switched off. Then type "tandem clear GROUP" on the node that is to start the group.

If "tandem status" warns that an address of the group has never answered, and clients reach
it all the same, this command ends that warning for good.`

const aboutStop = `
The group stops, and no node starts it again until you type "tandem start GROUP", not even
after a fail-over or a reboot. "tandem status" shows the group as "halted" and the cluster as
DEGRADED. If a node is switched off at the moment, it gets the order from the other nodes when
it is back.

  tandem stop web --reason "new schema"
  tandem start web

If the group must keep running while you work on it, use "tandem maintenance on GROUP"
instead. To stop the daemon of this node and move its groups to other nodes, type
"systemctl stop tandemd".`

const aboutStart = `
This command cancels "tandem stop GROUP": Tandem selects a node and starts the group there.
You can type the command on any node.

If a group is down because it has failed, use "tandem clear GROUP" instead, on the node
where it failed. To start the daemon of this node, type "systemctl start tandemd".`

export const groupText =
  'name of the group. You can also give its IP address, or any other word from its line in haresources that no other group has'
const historyText = 'your reason for this order; "tandem history" shows it on this node'
export const reasonText = 'your reason for this order; "tandem status" and "tandem history" show it on this node'
export const overrideReasonText = `${historyText}. Required with each --accept option`

export interface OrderFlags {
  readonly wait: boolean
  readonly timeout: number
  readonly quiet: boolean
  readonly dryRun: boolean
}

/** The `--accept-...` options, each of which turns off a safety check, and `--reason`, which they require. */
export interface OverrideFlags extends OrderFlags {
  readonly acceptTwoHolders?: boolean
  readonly acceptStaleDisk?: boolean
  readonly acceptOutage?: boolean
  readonly acceptLostNodes?: boolean
  readonly reason?: string
}

/** Adds the options that all orders have, and returns the command. */
export const withOrderOptions = (command: Command): Command =>
  command
    .option('--dry-run', 'print what would happen, and change nothing', false)
    .option('--no-wait', 'return as soon as the order is accepted')
    .option('--timeout <seconds>', 'how long to wait for the result', seconds, usualOrder.timeoutS)
    .option('-q, --quiet', 'print only failures', false)

/** Returns a function that sends an order to the daemon, and ends the command with the result as exit code. */
export const senderOf =
  (program: Command, terminal: Terminal, finish: (code: number) => void) =>
  async (order: Order, { wait, timeout, quiet, dryRun }: OrderFlags): Promise<void> => {
    const { runDir } = program.opts<{ runDir: string }>()
    finish(await orderCommand(order, { runDir, wait, timeoutS: timeout, quiet, dryRun }, terminal))
  }

export function addOrders(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const send = senderOf(program, terminal, finish)
  const move = program
    .command('move')
    .description('Move a group to a node, where it stays until that node dies or you move it again')
    .argument('<group>', groupText)
    .requiredOption('--to <node>', 'the node to which the group moves; you can type the command on any node')
  withOrderOptions(withOverrides(move)).action((group: string, flags: OverrideFlags & { to: string }, command) =>
    send(
      { verb: 'move', group: group as GroupName, to: flags.to.toLowerCase() as NodeId, ...overrideIn(flags, command) },
      flags,
    ),
  )
  const takeover = program
    .command('takeover')
    .description('Move groups from other nodes to this node')
    .argument('[scope]', 'which groups to move (see below): all, local, foreign or failback', scope, 'all')
    .addHelpText('after', aboutTakeover)
    .option('--accept-lost-nodes', lostNodesText)
  withOrderOptions(withOverrides(takeover)).action((which: Scope, flags: OverrideFlags, command) =>
    send({ verb: 'takeover', scope: which, ...overrideIn(flags, command), ...lostNodesIn(flags, command) }, flags),
  )
  const standby = program
    .command('standby')
    .description('Move all groups to other nodes, and run none on this node until you type "tandem unstandby"')
    .argument('[scope]', 'which groups: all, local, foreign or failback', scope, 'all')
    .addHelpText('after', aboutStandby)
  withOrderOptions(standby).action((which: Scope, flags: OrderFlags) =>
    send(which === 'all' ? { verb: 'standby' } : { verb: 'give-away', scope: which }, flags),
  )
  const unstandby = program.command('unstandby').description('End standby: allow this node to run groups again')
  withOrderOptions(unstandby).action((flags: OrderFlags) => send({ verb: 'unstandby' }, flags))
  addStopAndStart(program, terminal, send)
  const clear = program
    .command('clear')
    .description('Forget the failures of a group on this node, so that the group can start here again')
    .argument('[group]', 'name of the group (default: all groups)')
    .addHelpText('after', aboutClear)
  withOrderOptions(clear).action((group: string | undefined, flags: OrderFlags) =>
    send({ verb: 'clear', ...named(group) }, flags),
  )
}

function addStopAndStart(program: Command, terminal: Terminal, send: ReturnType<typeof senderOf>): void {
  const add = (verb: 'stop' | 'start', description: string, about: string): void => {
    const command = program
      .command(verb)
      .description(description)
      .argument('[group]', `required: ${groupText}`)
      .option('--reason <text>', verb === 'stop' ? reasonText : historyText)
      .addHelpText('after', about)
    withOrderOptions(command).action((group: string | undefined, { reason, ...flags }: OverrideFlags) => {
      if (group === undefined)
        command.error(
          `error: no group given; type: tandem ${verb} GROUP; to ${verb} the daemon, type: systemctl ${verb} tandemd`,
        )
      return send({ verb, group: group as GroupName, reason: signed(reason, terminal.env) }, flags)
    })
  }
  add('stop', 'Stop a group, and keep it stopped until "tandem start GROUP"', aboutStop)
  add('start', 'Start a group that was stopped with "tandem stop"', aboutStart)
}

/**
 * Puts user and time before the reason, so that other operators see who stopped the group: "anna, 2026-11-21 14:05: new schema".
 */
function signed(reason: string | undefined, env: Terminal['env']): string {
  const now = new Date().toISOString()
  const user = loginName(env)
  const text = reason?.trim() ? `: ${reason.trim()}` : ''
  return `${user}, ${dayOf(now)} ${clockOf(now).slice(0, 5)}${text}`
}

export const twoHoldersText =
  'let Tandem start groups that might still run on a node that has no contact with this one. Tandem cannot check that node: before you use this option, make sure that it is switched off or has stopped these groups'

const lostNodesText =
  'declare that all silent nodes are gone, and start the groups here: without a quorum, without fencing, and without the writes that only those nodes have. Tandem cannot check that: before you use this option, make sure that they are switched off'

function lostNodesIn(flags: OverrideFlags, command: Command): { accept?: 'lost-nodes' } {
  if (!flags.acceptLostNodes) return {}
  if (overrideIn(flags, command).accept !== undefined) command.error(onlyOne)
  if (!flags.reason?.trim()) command.error('error: --accept-lost-nodes requires --reason TEXT')
  return { accept: 'lost-nodes' }
}

const onlyOne = 'error: give only one --accept option at a time'

const withOverrides = (command: Command): Command =>
  command
    .option('--accept-two-holders', twoHoldersText)
    .option(
      '--accept-stale-disk',
      'let Tandem start groups although another node might have newer data for them. Tandem cannot check that: before you use this option, make sure that the other node has no newer data',
    )
    .option(
      '--accept-outage',
      'move groups even if Tandem expects that they cannot start on the new node; they might then be down for a while',
    )
    .option('--reason <text>', overrideReasonText)

/**
 * Returns the risk that the operator accepts with an `--accept-...` option, if any, and the text of `--reason`. Such an option
 * requires `--reason`, so that the history shows why it was used.
 */
export function overrideIn(flags: OverrideFlags, command: Command): { accept?: Risk; reason?: string } {
  const { acceptTwoHolders, acceptStaleDisk, acceptOutage, reason } = flags
  const set = { 'two-holders': acceptTwoHolders, 'stale-disk': acceptStaleDisk, outage: acceptOutage }
  const [accept, ...more] = damages.filter(damage => set[damage])
  if (more.length > 0) command.error(onlyOne)
  if (accept !== undefined && !reason?.trim()) command.error(`error: --accept-${accept} requires --reason TEXT`)
  return { ...(accept === undefined ? {} : { accept }), ...given(reason) }
}

export const given = (reason: string | undefined): { reason?: string } => (reason === undefined ? {} : { reason })
export const named = (group: string | undefined): { group?: GroupName } =>
  group === undefined ? {} : { group: group as GroupName }

function scope(word: string): Scope {
  const found = scopes.find(known => known === word)
  if (found !== undefined) return found
  throw new InvalidArgumentError(
    `It must be one of ${scopes.join(', ')}; to move a single group, type: tandem move GROUP --to NODE.`,
  )
}
