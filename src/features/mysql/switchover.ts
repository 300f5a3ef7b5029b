/** `tandem switchover`: moves a group with replicated databases, and checks their data before and after the move. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isProblem } from '../../agents/base/results.ts'
import { readMysqlSettings } from '../../agents/mysql/config/settings.ts'
import { memoryFiles } from '../../agents/mysql/pair/memory.ts'
import { type Pair, type PairHost, readFully, withDatabaseOf } from '../../agents/mysql/pair/pair.ts'
import { hasAllCommits, whyNoMove } from '../../agents/mysql/pair/promotionRule.ts'
import { type DatabaseState, readState } from '../../agents/mysql/server/databaseState.ts'
import { subtract } from '../../agents/mysql/sql/gtids.ts'
import { DatabaseError, ifDatabaseFails } from '../../agents/mysql/sql/session.ts'
import { orderCommand } from '../../cli/orders/sendOrder.ts'
import { readStatus } from '../../cli/status/statusCommand.ts'
import { withFix } from '../../common/advice.ts'
import { exit } from '../../common/exitCodes.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import { groupCalled } from '../../config/groupNames.ts'
import { hiderFor } from '../../config/hider.ts'
import { usualOperations } from '../../config/operations.ts'
import { readSettings } from '../../config/readSettings.ts'
import type { Settings } from '../../config/settings.ts'
import { hostFacts, readFiles } from '../../files/readFiles.ts'
import { monotonicClock } from '../../system/clock.ts'
import { textFiles } from '../../system/durableFiles.ts'
import { readIfThere } from '../../system/optionalFiles.ts'
import { runner } from '../../system/runner.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'

export interface SwitchoverFlags {
  /** The node to move to. If undefined, there must be only one other node that can run the group. */
  readonly to: string | undefined
  readonly timeoutS: number
  readonly dryRun: boolean
}

/** Runs `tandem switchover`. Exit code 0: done; 1: failed; 3: no daemon; 4: refused, nothing has changed; 5: not done in time. */
export async function switchover(
  word: string,
  folders: SwitchoverFolders,
  flags: SwitchoverFlags,
  terminal: Terminal,
): Promise<number> {
  const fail = failOn(terminal)
  const read = await readStatus(folders.runDir)
  if (!read.ok) return fail(read.code, read.why)
  const here = { ...folders, node: read.status.node }
  const settings = readOwnSettings(here)
  if (typeof settings === 'string') return fail(exit.usage, settings)
  const hide = hiderFor(settings)
  const meant = groupCalled(word, settings.groups)
  if (typeof meant === 'string') return fail(exit.usage, hide(meant))
  const group = shownGroup(meant, settings)
  const { name } = group
  const on = read.status.groups.find(one => one.name === name)?.on ?? []
  if (on.length !== 1) {
    const nodes = on.length === 0 ? 'no node' : on.join(' and ')
    return fail(
      exit.refused,
      `${name} must run on one node, but runs on ${nodes}; see: tandem status ${shellWord(name)}`,
    )
  }
  const [from] = on as [string]
  const target = targetOf(group, from, flags.to)
  if ('problem' in target) return fail(exit.refused, target.problem)
  const resources = pairsOf(settings).filter(one => one.group === meant)
  const found = resources.map(({ resource }) => findPair(resource.name, here, terminal))
  const wrong = found.find(one => typeof one === 'string')
  if (typeof wrong === 'string') return fail(exit.usage, wrong)
  const heldUp = read.status.problems.find(
    ({ code, group, about }) => code === 'REPLICA-WAITS' && group === meant.name && about === target.node,
  )
  if (heldUp !== undefined) return fail(exit.refused, `${withFix(heldUp)}; nothing has changed`)
  const pairs = found.flatMap(one => (typeof one === 'string' ? [] : one.pair))
  try {
    for (const pair of pairs) {
      const obstacle = await waitUntilReady(pair, from, target.node, flags, terminal)
      if (obstacle !== undefined) return fail(exit.refused, `${pair.resource}: ${obstacle}; nothing has changed`)
    }
    const options = { runDir: folders.runDir, wait: true, timeoutS: flags.timeoutS, quiet: false, dryRun: flags.dryRun }
    const code = await orderCommand({ verb: 'move', group: group.name, to: target.node }, options, terminal)
    if (code !== exit.done || flags.dryRun) return code
    const couldCommit = !read.status.groups.some(
      one => one.name === name && one.waits?.some(({ cause }) => cause === 'disk-space'),
    )
    for (const pair of pairs) {
      const difference = await compare(pair, from, target.node, couldCommit, terminal)
      if (difference !== undefined) return fail(exit.failed, `${pair.resource}: ${difference}`)
    }
    return exit.done
  } catch (error) {
    if (error instanceof DatabaseError) return fail(exit.failed, error.message)
    throw error
  }
}

function targetOf(
  { name, homes }: Group,
  from: string,
  wanted: string | undefined,
): { readonly node: NodeId } | { readonly problem: string } {
  const others = homes.filter(node => node !== from)
  const [only] = others
  if (only === undefined) return { problem: `according to haresources, only ${from} can run ${name}` }
  if (wanted === undefined) {
    if (others.length === 1) return { node: only }
    return { problem: `several other nodes can run ${name}; choose one: --to ${others.join(' or --to ')}` }
  }
  const node = others.find(one => one === wanted.toLowerCase())
  return node
    ? { node }
    : { problem: `${name} cannot move from ${from} to ${wanted}; it can move to ${others.join(', ')}` }
}

/**
 * Checks that the agent mysqlrole would accept the replica as the new primary. Then waits until the replica has nearly caught up
 * with the primary, so that the move blocks writes only for a moment.
 * @returns the reason why the group cannot move, or undefined if it can.
 */
async function waitUntilReady(
  pair: Pair,
  from: string,
  to: NodeId,
  { timeoutS, dryRun }: SwitchoverFlags,
  terminal: Terminal,
): Promise<string | undefined> {
  const untilMs = pair.host.clock.nowMs() + timeoutS * 1_000
  const goal = await withDatabaseOf(pair, from, readState)
  for (;;) {
    // Read the replica first. If we read the primary first, the replica could receive new transactions between the two reads, and
    // would seem to have transactions that the primary lacks.
    const own = await withDatabaseOf(pair, to, readState)
    const theirs = await withDatabaseOf(pair, from, session => readFully(pair, session, from))
    const refusal = refusalOf(pair, own, from, to, theirs)
    if (refusal !== undefined) return refusal
    if (hasAllCommits(own, goal)) {
      terminal.out(`${to} has all transactions of ${from} up to ${goal.position}\n`)
      return undefined
    }
    if (dryRun) return undefined
    if (pair.host.clock.nowMs() >= untilMs)
      return `${to} has not caught up with ${from} in ${timeoutS} s: it is at ${own.position}, and ${from} was at ${goal.position}`
    await sleep(200)
  }
}

function refusalOf(
  { settings, memory }: Pair,
  own: DatabaseState,
  from: string,
  to: string,
  theirs: DatabaseState,
): string | undefined {
  if (theirs.readOnly) return `the database of ${from} is read-only, so it is not the primary`
  const records = memory.risks.records([...settings.addresses.keys()])
  return whyNoMove({ settings, records }, [from, theirs], [to, own])
}

/**
 * Checks after the move that only the new primary accepts writes, and that it has all transactions of the old one. Returns what is
 * wrong, or undefined.
 */
async function compare(
  pair: Pair,
  from: string,
  to: string,
  couldCommit: boolean,
  terminal: Terminal,
): Promise<string | undefined> {
  const old = await withDatabaseOf(pair, from, readState).catch(ifDatabaseFails(undefined, 'not-running'))
  const now = await withDatabaseOf(pair, to, readState)
  if (now.readOnly) return `the database of ${to} is still read-only after the move`
  if (old === undefined) {
    const why = couldCommit
      ? 'its log says why'
      : 'MySQL does that if the disk of its binary log is full: make room, and start it'
    terminal.out(`${to} accepts writes; the database server of ${from} has ended during the move (${why})\n`)
    return undefined
  }
  if (!old.readOnly) return `the database of ${from} still accepts writes after the move`
  // MariaDB keeps counting a transaction that did not fit into its binary log. The promotion has checked that no client saw it.
  if (subtract(old.gtids, now.gtids).size > 0 && couldCommit)
    return `${from} has transactions that ${to} lacks: ${from} is at ${old.position}, ${to} at ${now.position}`
  terminal.out(
    `${to} accepts writes, ${from} is read-only, and ${to} has all ${couldCommit ? `transactions up to ${old.position}` : 'commits'}\n`,
  )
  return undefined
}

export interface SwitchoverFolders {
  readonly configDir: string
  readonly stateDir: string
  readonly runDir: string
  /** The node name that the daemon uses; undefined: the name of this host. */
  readonly node?: string | undefined
}

/** The databases that a command is about, with their addresses and accounts from agents.ini. */
export interface FoundPair {
  readonly pair: Pair
  readonly group: Group
}

/** Reads the configuration files. Returns the settings, or a text that says what is wrong. */
function readOwnSettings({ configDir, node }: Pick<SwitchoverFolders, 'configDir' | 'node'>): Settings | string {
  const facts = hostFacts(configDir, () => undefined, node)
  const { settings } = readSettings(readFiles(configDir), facts)
  return (
    settings ??
    `the files in ${configDir} have errors; to see them, type: tandem check --config-dir ${shellWord(configDir)}`
  )
}

/**
 * Finds the replicated databases of the named resource or group. The name can be left out if haresources has only one mysqlrole
 * resource. Returns an error message as a string on failure.
 */
export function findPair(name: string | undefined, folders: SwitchoverFolders, terminal: Terminal): FoundPair | string {
  const settings = readOwnSettings(folders)
  if (typeof settings === 'string') return settings
  const all = pairsOf(settings)
  const isMeant = ({ group, resource }: (typeof all)[number]): boolean =>
    name === undefined || [group.name, shownGroup(group, settings).name, resource.name].some(one => one === name)
  const found = all.filter(isMeant)
  const names = all.map(({ resource }) => resource.name).join(', ')
  if (all.length === 0) return 'haresources has no mysqlrole resource'
  if (found.length === 0) return `haresources has no mysqlrole resource "${name}"; it has ${names}`
  if (found.length > 1) return `haresources has several mysqlrole resources; give one of them: ${names}`
  const { group, resource } = found[0]!
  const operations = settings.operations.get(resource.name) ?? usualOperations
  const own = readMysqlSettings(resource.args, resource.name, settings.self, operations)
  if (isProblem(own)) return own.problem
  const host = hostOf(folders, terminal)
  return {
    group: shownGroup(group, settings),
    pair: { host, resource: resource.name, node: settings.self, settings: own, memory: memoryFiles(host, own.name) },
  }
}

/** With the name that the status has. The daemon takes that name in orders too. */
const shownGroup = (group: Group, settings: Settings): Group => ({
  ...group,
  name: hiderFor(settings)(group.name) as GroupName,
})

const pairsOf = ({ groups }: Settings) =>
  groups.flatMap(group =>
    group.resources.filter(({ agent }) => agent === 'mysqlrole').map(resource => ({ group, resource })),
  )

/**
 * The environment in which this command runs code of the agent mysqlrole. It uses the daemon's folders, so that the daemon sees
 * what the command saves, such as the operator's acceptance of data loss.
 */
function hostOf({ runDir, stateDir }: SwitchoverFolders, terminal: Terminal): PairHost {
  const logs = join(runDir, 'agents')
  return {
    clock: monotonicClock,
    run: runner(logs, monotonicClock),
    use: tool => tool(),
    read: readIfThere,
    cutOff: () => new AbortController().signal,
    livedUntilMs: () => undefined,
    lasting: textFiles(join(stateDir, 'agents')),
    sinceBoot: textFiles(logs),
    note: text => terminal.err(`tandem: ${text}\n`),
  }
}
