/** The commands for planned work: disarm and arm, maintenance on and off. */
import { type Command, InvalidArgumentError } from 'commander'
import { parseDuration } from '../../config/values.ts'
import type { Terminal } from '../../system/terminal.ts'
import {
  given,
  named,
  type OrderFlags,
  type OverrideFlags,
  overrideIn,
  overrideReasonText,
  reasonText,
  senderOf,
  twoHoldersText,
  withOrderOptions,
} from './orderCommands.ts'

const aboutDisarm = `
Use this command before you work on the network between the nodes, for example before you
restart a switch.

While automatic fail-over is suspended:
  - If a node fails, no other node takes over its groups: they stay down.
  - A node that loses contact with the others keeps its groups running.
  - You can still move groups between nodes that have contact with each other.
  - "tandem status" shows the cluster as DEGRADED and the groups as "alone",
    because no other node can take them over. Its exit code is 6.

The command waits until all running nodes have saved the order on disk. Then it prints the
names of the nodes that have not saved it, for example because they are switched off. Such a
node does not know that fail-over is suspended, and could take over groups when it starts. So
until all nodes have saved the order, a node that loses contact stops its groups as usual.

Fail-over works again when the time given with --for is over, even if nodes were restarted in
the meantime. A node that has no contact with the others stops its groups shortly before that
(by about the "deadtime" of ha.cf), so that the others can then start them safely.

  tandem disarm --for 30m --reason "new firmware for the switch"
  tandem arm    # as soon as the work is done`

const aboutArm = `
A node that has no contact with the others does not learn that fail-over works again, and might
keep its groups running. So no other node takes over these groups until the time that you gave
with "tandem disarm --for" is over.

If you have made sure that the node without contact is switched off, you need not wait: type
"tandem arm --accept-two-holders --reason TEXT" on a running node.`

const aboutMaintenance = `
While a group is in maintenance, Tandem does not start, stop or move it, even if the node
that runs it dies. Tandem also refuses orders for the group, such as "tandem move". The
service addresses of the group stay active.

Each group has its own end time. To change it, type the command again for that group.
"tandem maintenance on" without GROUP applies to all groups, but leaves a group alone that
is in a longer maintenance of its own.

  tandem maintenance on web --for 45m --reason "restoring the database by hand"
  tandem maintenance off web`

const defaultMaintenance = '2h'
const durationText = 'duration, such as 90s, 30m or 2h; at most 24h'

interface SuspendFlags extends OrderFlags {
  readonly for: number
  readonly reason?: string
}

export function addSuspensions(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const send = senderOf(program, terminal, finish)
  const disarm = program
    .command('disarm')
    .description('Suspend automatic fail-over for a limited time, while you work on the network')
    .requiredOption('--for <time>', durationText, duration)
    .requiredOption('--reason <text>', reasonText)
    .addHelpText('after', aboutDisarm)
  withOrderOptions(disarm).action(({ for: forMs, reason, ...flags }: SuspendFlags) =>
    send({ verb: 'disarm', forMs, ...given(reason) }, flags),
  )
  const arm = program
    .command('arm')
    .description('End "tandem disarm" early: automatic fail-over works again')
    .option('--accept-two-holders', twoHoldersText)
    .option('--reason <text>', overrideReasonText)
    .addHelpText('after', aboutArm)
  withOrderOptions(arm).action((flags: OverrideFlags, command: Command) => {
    const { reason } = overrideIn(flags, command)
    return send({ verb: 'arm', ...(flags.acceptTwoHolders ? { accept: 'two-holders' } : {}), ...given(reason) }, flags)
  })
  const maintenance = program
    .command('maintenance')
    .description('Put groups in maintenance: Tandem does not start, stop or move them')
    .addHelpText('after', aboutMaintenance)
  const on = maintenance
    .command('on')
    .description('Begin maintenance of a group, or of all groups: Tandem does not start, stop or move them')
    .argument('[group]', 'name of the group (default: all groups)')
    .option('--for <time>', `${durationText} (default: ${defaultMaintenance})`, duration)
    .option('--reason <text>', reasonText)
  withOrderOptions(on).action((group: string | undefined, flags: Partial<SuspendFlags> & OrderFlags) => {
    const { for: forMs = duration(defaultMaintenance), reason } = flags
    return send({ verb: 'maintenance-on', ...named(group), forMs, ...given(reason) }, flags)
  })
  const off = maintenance
    .command('off')
    .description('End maintenance early: Tandem starts, stops and moves the groups again')
    .argument('[group]', 'name of the group (default: all groups)')
  withOrderOptions(off).action((group: string | undefined, flags: OrderFlags) =>
    send({ verb: 'maintenance-off', ...named(group) }, flags),
  )
}

export function duration(word: string): number {
  const read = parseDuration(word)
  if ('value' in read) return read.value
  throw new InvalidArgumentError(`${read.bad.text}; write a number with its unit: 90s, 30m, 2h.`)
}
