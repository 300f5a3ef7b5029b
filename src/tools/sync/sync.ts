/** `tandem sync`: gives the other nodes what a group needs, from the node that has it. */

import { exit } from '../../common/exitCodes.ts'
import { Failure, failure, reworded } from '../../common/failure.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { Group } from '../../common/types.ts'
import { listed, someOf } from '../../common/words.ts'
import { closestWord } from '../../config/problem.ts'
import type { Status } from '../../protocol/status.ts'
import { confirm } from '../../remote/questions.ts'
import { thisHost } from '../../remote/remote.ts'
import { type Terminal, wrap } from '../../system/terminal.ts'
import { isServing } from '../../views/groupStates.ts'
import { isPatching } from '../../views/verdict.ts'
import { notConfirmed } from '../change/member.ts'
import type { ChangeFlags, ChangeSession } from '../change/session.ts'
import { askRecipes, planUpdate, surveyGroup, type Update } from '../replace/application.ts'
import { inspect, type Machine } from '../setup/machine.ts'
import type { Pair } from '../setup/networks.ts'
import { asker } from '../setup/questions.ts'
import { claimHost } from '../setup/record.ts'
import { newEnding } from '../setup/secondNode.ts'
import { alikePath } from '../setup/serviceSettings.ts'
import { askStatus, forAWhile } from '../setup/start.ts'
import { renderSteps, runSteps, writeFiles } from '../setup/steps.ts'

export interface SyncFlags extends ChangeFlags {
  readonly json?: boolean
}

interface Delivery extends Update {
  readonly group: Group
  readonly pair: Pair
}

function groupsNamed(names: readonly string[], { settings: { groups } }: ChangeSession): readonly Group[] {
  const all = groups.map(({ name }) => name as string)
  const unknown = names.find(name => !all.includes(name))
  if (unknown === undefined) return groups.filter(({ name }) => names.length === 0 || names.includes(name))
  const having = groups.find(({ resources }) => resources.some(({ name }) => name === unknown))
  const meant = having?.name ?? closestWord(unknown, all)
  throw new Failure(
    `there is no group "${unknown}"; ${meant ? `did you mean ${meant}?` : `the groups are ${listed(all)}`}`,
    exit.usage,
  )
}

/** Only a running service says all that it needs, and only its node has the disk. */
function holderOf({ name }: Group, { here }: ChangeSession): string {
  if (here.status === undefined)
    throw new Failure('tandemd does not run here; first type: systemctl start tandemd', exit.notRunning)
  const group = here.status.groups.find(one => one.name === name)
  if (group?.on.length !== 1 || !isServing(group))
    throw failure`${name} does not run, so no node can say what it needs. To see why, type: tandem status`
  return group.on[0]!
}

async function plan(groups: readonly Group[], flags: SyncFlags, session: ChangeSession, warn: (text: string) => void) {
  const machines = new Map<string, Machine>()
  async function meet(name: string): Promise<Machine> {
    if (!machines.has(name)) {
      const unreached = reworded(why => `${why}\nNothing was changed, because the command needs ${name}.`, exit.failed)
      const found = await inspect(name === session.here.name ? thisHost() : await session.logIn(name).catch(unreached))
      // The files may know a machine by another spelling than its own.
      machines.set(name, { ...found, name, remote: { ...found.remote, name } })
    }
    return machines.get(name)!
  }
  const tools = { ask: asker(session.terminal, true), warn, copyConfig: 'yes', isDryRun: flags.dryRun }
  const wishes = { ending: newEnding(), update: flags.overwrite ? 'overwrite' : 'careful' } as const
  const deliveries: Delivery[] = []
  for (const [group, holder] of groups.map(group => [group, holderOf(group, session)] as const)) {
    const source = await meet(holder)
    const surveyed = await surveyGroup(source, session.settings, group, await askRecipes(source, group))
    for (const { path } of surveyed.application.folders.filter(one => !one.isDeployed && !group.noData))
      warn(
        `the services of ${group.name} can write to ${path}, which nothing replicates. Type "tandem add" with --mount ${path} for a disk, or with --keep ${path}`,
      )
    for (const node of group.homes.filter(home => home !== holder)) {
      const pair = [source, await meet(node)] as const
      deliveries.push({ group, pair, ...(await planUpdate(pair, surveyed, wishes, tools)) })
    }
  }
  return deliveries
}

function render({ group, pair: [from, to], second, steps }: Delivery): string {
  const { differing, held } = second
  if (steps.length === 0) return held.length === 0 ? `${group.name}: ${to.name} has all that ${from.name} has.\n` : ''
  const shown = [...differing.slice(0, 10), ...(differing.length > 10 ? [`and ${differing.length - 10} more`] : [])]
  const files =
    differing.length === 0 ? '' : `These files are new or differ:\n${shown.map(line => `    ${line}\n`).join('')}`
  return `${group.name}, from ${from.name} to ${to.name}:\n${files}${renderSteps(steps)}`
}

const sayHeld = ({ pair: [from, to], second: { held } }: Delivery): string[] =>
  held.length === 0
    ? []
    : [
        `this was changed on ${to.name}, and stays there with the rest of its folder: ${someOf(held)}\nIf that change is the right one, make it on ${from.name} too. To replace it by what ${from.name} has, add --overwrite.`,
      ]

/** A move in the meantime would turn the copy against the node that serves. */
async function carryOut({ group, pair, steps }: Delivery, terminal: Terminal): Promise<void> {
  const [from] = pair
  const guarded = steps.map(step => ({
    ...step,
    async run() {
      const now = (await askStatus(from.remote))?.groups.find(({ name }) => name === group.name)
      if (now?.on.join() !== from.name) throw failure`${group.name} no longer runs on ${from.name}`
      return step.run()
    },
  }))
  await runSteps(guarded, terminal).catch(
    reworded(why => `${why}\nThe steps before it stay done. To go on, type the command again.`, exit.failed),
  )
}

export async function sync(names: readonly string[], flags: SyncFlags, session: ChangeSession): Promise<number> {
  const terminal = flags.json ? { ...session.terminal, out: () => {} } : session.terminal
  if (flags.json && !flags.yes && !flags.dryRun)
    throw new Failure('--json asks no question; add --yes or --dry-run', exit.usage)
  const groups = groupsNamed(names, session).filter(({ homes }) => homes.length > 1)
  const warnings = new Set<string>()
  function warn(text: string): void {
    if (!warnings.has(text)) terminal.out(`${wrap(`warning: ${text}`, 96).join('\n  ')}\n`)
    warnings.add(text)
  }
  if (isPatching((await askStatus(thisHost()))?.causes))
    throw failure`a round of "tandem patch" is not finished, and a sync would undo its updates; to see what to do, type: tandem status`
  if (!flags.dryRun) await claimHost(thisHost())
  const deliveries = await plan(groups, flags, session, warn)
  terminal.out(deliveries.map(render).join(''))
  const hasWork = deliveries.some(({ steps }) => steps.length > 0)
  if (hasWork && !flags.dryRun) {
    if (!(await confirm(terminal, 'Go on?', flags.yes))) throw notConfirmed(terminal)
    for (const delivery of deliveries) await carryOut(delivery, terminal)
  }
  const held = deliveries.flatMap(sayHeld)
  // The mark of a node covers all its groups.
  if (hasWork && !flags.dryRun && held.length === 0 && names.length === 0)
    for (const { remote } of new Set(deliveries.flatMap(({ pair }) => pair)))
      await writeFiles(remote, [{ path: alikePath, text: '', mode: '644' }])
  const isNoticed = ({ problems }: Status): boolean =>
    !problems.some(({ code, level }) => code === 'UNEQUAL' && level === 'error')
  // Until the daemons have noticed, they would refuse a move.
  if (hasWork && !flags.dryRun && held.length === 0) await forAWhile(deliveries[0]!.pair, isNoticed)
  if (flags.json) session.terminal.out(asJson(deliveries, hasWork && !flags.dryRun, [...warnings]))
  if (flags.dryRun && hasWork) terminal.out('Nothing was changed, because of --dry-run.\n')
  if (held.length > 0) throw new Failure(held.join('\n'))
  if (hasWork && !flags.dryRun)
    terminal.out('The nodes are alike. To try the service on another one, type: tandem drill move\n')
  return hasWork && flags.dryRun ? exit.degraded : exit.done
}

const asJson = (deliveries: readonly Delivery[], changed: boolean, warnings: readonly string[]): string =>
  jsonText({
    schema: 'tandem/sync/v1',
    changed,
    groups: deliveries.map(({ group, pair: [from, to], second, steps }) => ({
      name: group.name,
      from: from.name,
      to: to.name,
      packages: second.packages,
      files: second.differing,
      accounts: second.accounts,
      held: second.held,
      steps: steps.map(({ node, says }) => ({ node, text: says })),
    })),
    warnings,
  })
