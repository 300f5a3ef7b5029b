/** `tandem fence`: commands that show, test and use the power switches with which one node can switch off another. */

import type { Command } from 'commander'
import { span } from '../../common/duration.ts'
import { exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { NodeId } from '../../common/types.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import type { FenceRequest } from '../../protocol/requests.ts'
import type { Status } from '../../protocol/status.ts'
import { confirm } from '../../remote/questions.ts'
import { table } from '../../system/table.ts'
import { failOn, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { dayOf } from '../../views/localTime.ts'
import { askAndShow, type DaemonAnswer } from '../frame/client.ts'
import { readStatus } from '../status/statusCommand.ts'
import { type OrderFlags, senderOf, withOrderOptions } from './orderCommands.ts'

const aboutStatus = `
For each other node, the command shows when this node last asked its power switches ("tested"),
and what they answered ("says"). It also shows when this node last really switched the other node
off ("proven"), with "tandem fence prove" or after a failure. An answer from a power switch does
not prove that fencing works; only switching the node off does.

Exit codes: 0 no problem is known, 6 fencing of a node does not work.`

const aboutTest = `
This node asks each power switch in ha.cf whether the node that it powers is on. Nothing is
switched on or off. Type the command on each node, because each node must reach the power
switches of the others.

The test does not find every mistake. For example, it does not notice if the power switches of
two running nodes are swapped. To find that too, type: tandem fence prove

Exit codes: 0 each power switch answered as it should, 1 at least one did not.`

const aboutOff = `
Use this command if a node hangs or could not stop a group, because its groups cannot start
elsewhere while it runs. The node loses its power at once. When its power switch confirms that,
other nodes start its groups.

A healthy node is switched off only with --accept-outage.

  tandem fence off beta --reason "hangs since the update"`

const aboutProve = `
The node on which you type the command tests each other node, one after the other. It
  1. checks that the cluster is healthy, and moves the groups of the tested node away
  2. switches the tested node off with its power switches, as if it were dead
  3. checks that the right node has lost its power: its heartbeats must stop, and no others
  4. switches the tested node on again, waits until it is back, and moves its groups back

Each move interrupts a group for a moment, and automatic fail-over is suspended until the tested
node is back. If you press Ctrl-C, tandemd still completes the test that has begun. If tandemd
is restarted, it switches the tested node on again. Only one node at a time can run a test.

A node cannot test itself. So afterwards type the command on another node too. With two nodes,
the command also advises a length for "fence_turn" in ha.cf, which shortens the take-over from a
node that hangs.

Exit codes: 0 fencing works, 1 a step has failed, 4 refused.`

const aboutConfirm = `
Before a node takes over the groups of a dead node, the power switch of the dead node must
confirm that it is off. If the power switch does not answer, for example because it has lost its
power too, check yourself that the node is off. Then type this command on the node that is to
take over. With three or more nodes, type it on each running node.

If the node is in fact still on, its groups might run on two nodes, which can destroy their data.

The command is refused unless the node has sent no heartbeats for the "deadtime" set in ha.cf.
The confirmation is valid until the node sends heartbeats again.

  tandem fence confirm beta --reason "pulled both plugs"`

export function addFence(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  const fence = program
    .command('fence')
    .description('Test the power switches of the nodes, switch a node off, or confirm that a node is off')
  const flags = () => program.opts<{ runDir: string; color: boolean }>()
  const fail = failOn(terminal)
  const send = senderOf(program, terminal, finish)
  const print = (text: string): void => terminal.out(`${clean(text)}\n`)
  function show({ code = exit.failed, text = '' }: DaemonAnswer<FenceRequest['verb']>): number {
    if (text !== '' && code === exit.done) print(text)
    else if (text !== '') terminal.err(`tandem: ${clean(text)}\n`)
    return code
  }
  const carryOut = (request: FenceRequest): Promise<number> =>
    askAndShow(flags().runDir, request, terminal, show, { onNote: print })
  fence
    .command('status')
    .description(
      'Show the power switches of the nodes, when they were last tested, and when they last switched a node off',
    )
    .option('--json', 'print JSON (schema tandem/fence/v1)', false)
    .addHelpText('after', aboutStatus)
    .action(async ({ json }: { json: boolean }) => {
      const { runDir, color } = flags()
      const read = await readStatus(runDir)
      if (!read.ok) return finish(fail(read.code, read.why))
      const { status } = read
      if (status.nodes.every(node => node.fence === undefined))
        return finish(fail(exit.failed, 'ha.cf has no fence line'))
      terminal.out(json ? fencesAsJson(status) : renderFences(status, layoutOf(terminal, color).width))
      finish(status.nodes.some(node => node.fence?.problems.length) ? exit.degraded : exit.done)
    })
  fence
    .command('test')
    .description('Ask the power switches whether the nodes are on, without switching anything')
    .argument('[node]', 'ask only the power switches of this node (default: those of all nodes)')
    .addHelpText('after', aboutTest)
    .action(async (node: string | undefined) =>
      finish(await carryOut({ verb: 'fence-test', ...(node !== undefined && { node }) })),
    )
  fence
    .command('trust')
    .description('Show the certificate of the management board of a node, and let this node accept it from now on')
    .argument('<node>', 'the node whose board has a new certificate')
    .option('-y, --yes', 'do not ask for a confirmation', false)
    .action(async (node: string, { yes }: { yes: boolean }) => {
      const code = await (await import('./trustBoards.ts')).trustBoards(node, yes, terminal)
      finish(code === exit.done ? await carryOut({ verb: 'fence-test', node }) : code)
    })
  fence
    .command('certificate', { hidden: true })
    .argument('<host>')
    .argument('<port>')
    .action(async (host: string, port: string) =>
      finish(await (await import('./trustBoards.ts')).printCertificate({ host, port: Number(port) }, terminal)),
    )
  fence
    .command('prove')
    .description('Prove that fencing works: switch other nodes off and on again')
    .argument('[node]', 'the node to test (default: all other nodes, one after the other)')
    .option('-y, --yes', 'do not ask for a confirmation', false)
    .addHelpText('after', aboutProve)
    .action(async (node: string | undefined, { yes }: { yes: boolean }) => {
      const read = await readStatus(flags().runDir)
      if (!read.ok) return finish(fail(read.code, read.why))
      const { nodes, node: here } = read.status
      const names =
        node === undefined
          ? nodes.filter(one => !one.here && !one.witness).map(({ name }) => name)
          : [node.toLowerCase()]
      if (!(await confirm(terminal, `This switches off ${listed(names)}, and then on again. Go on?`, yes)))
        return finish(
          fail(
            exit.refused,
            'nothing was switched off; to run the test without being asked for confirmation, add --yes',
          ),
        )
      let isInterrupted = false
      terminal.whenInterrupted(() => {
        isInterrupted = true
        terminal.err(
          'tandem: please wait until the tested node is back; if you press Ctrl-C again, tandemd still completes the test\n',
        )
      })
      for (const name of names) {
        const code = await carryOut({ verb: 'fence-prove', node: name })
        if (code !== exit.done || isInterrupted) return finish(code)
      }
      if (node === undefined)
        terminal.out(`to test fencing of ${here}, type on another node: tandem fence prove ${here}\n`)
      finish(exit.done)
    })
  const off = fence
    .command('off')
    .description('Switch off another node that hangs, so that its groups can start elsewhere')
    .argument('<node>', 'the node that loses its power')
    .requiredOption('--reason <text>', 'your reason for this order; "tandem history" shows it on this node')
    .option(
      '--accept-outage',
      'switch off the node even if it is healthy; its groups are down until other nodes have started them',
    )
    .addHelpText('after', aboutOff)
    .action(async (node: string, { reason, acceptOutage }: { reason: string; acceptOutage?: true }) => {
      if (reason.trim() === '') off.error('error: --reason must not be empty')
      const accept = acceptOutage && ({ accept: 'outage' } as const)
      finish(await carryOut({ verb: 'fence-off', node, reason: reason.trim(), ...accept }))
    })
  const confirmOff = fence
    .command('confirm')
    .description('Confirm that a dead node is off, so that this node can take over its groups')
    .argument('<node>', 'the dead node')
    .requiredOption('--reason <text>', 'how you know that the node is off; "tandem history" shows this text')
    .addHelpText('after', aboutConfirm)
  withOrderOptions(confirmOff).action((node: string, { reason, ...flags }: OrderFlags & { reason: string }) => {
    if (reason.trim() === '') confirmOff.error('error: --reason must say how you know that the node is off')
    return send({ verb: 'fence-confirm', node: node.toLowerCase() as NodeId, reason: reason.trim() }, flags)
  })
}

function fencesAsJson({ node, time, nodes }: Status): string {
  const fences = nodes.filter(({ witness }) => !witness).map(({ name, here, fence }) => ({ name, here, ...fence }))
  return jsonText({ schema: 'tandem/fence/v1', node, time, nodes: fences })
}

/** The output of `tandem fence status`: a table with a row for each node, followed by the problems and how to fix them. */
function renderFences(status: Status, width: number): string {
  const nodes = status.nodes.filter(({ witness }) => !witness)
  const words = { on: 'on', off: 'off', unknown: 'no answer' }
  const rows = nodes.map(({ name, here, fence }) => {
    const { switches = [], askedS, proven } = fence ?? {}
    const never = here ? '-' : 'never'
    const says = new Set(switches.flatMap(one => (one.says === undefined ? [] : words[one.says])))
    const asked = askedS === undefined ? never : `${span(askedS)} ago`
    const off = proven === undefined ? never : `${dayOf(proven.time)}, off after ${span(proven.tookS)}`
    const lines = switches.map(({ line }) => line).join(', or ')
    return [name, asked, [...says].join(', ') || '-', off, lines]
  })
  const lines = table([['node', 'tested', 'says', 'proven', 'power switch'], ...rows], { width })
  const indented = (text: string, from = 1): readonly string[] =>
    wrap(text, width - 4).map((part, at) => (at < from ? part : `    ${part}`))
  const texts = nodes.flatMap(({ name, here, fence }) => [
    ...(fence?.problems ?? []).flatMap(({ text, fix }) => [
      ...indented(text),
      ...(fix ? indented(`fix: ${fix}`, 0) : []),
    ]),
    ...(here || fence?.proven
      ? []
      : indented(`fencing of ${name} was never proven; to do that, type: tandem fence prove ${name}`)),
    ...(here ? indented(`the other nodes test the power switch of ${name}; type there: tandem fence status`) : []),
  ])
  return `${[...lines, '', ...texts].join('\n')}\n`
}
