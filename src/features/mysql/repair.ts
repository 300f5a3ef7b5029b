/** `tandem mysql promote` and `tandem mysql reseed`: repair a pair of databases after a failure. */
import { once } from 'node:events'
import { writeSync } from 'node:fs'
import type { Pair } from '../../agents/mysql/pair/pair.ts'
import { type BackupHost, backupHostOf } from '../../agents/mysql/reseed/backupHost.ts'
import { lockOf } from '../../agents/mysql/reseed/newFiles.ts'
import { type Rebuilt, reseed } from '../../agents/mysql/reseed/reseed.ts'
import { sayGivenUp } from '../../agents/mysql/roles/givenUp.ts'
import { DatabaseError } from '../../agents/mysql/sql/session.ts'
import { orderCommand } from '../../cli/orders/sendOrder.ts'
import { readStatus } from '../../cli/status/statusCommand.ts'
import { tenths } from '../../common/duration.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { attempt, Failure } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { NodeId } from '../../common/types.ts'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { connect, UnknownName } from '../../remote/connect.ts'
import type { RemoteFlags } from '../../remote/options.ts'
import { type Remote, thisHost } from '../../remote/remote.ts'
import { megabytes, progressBar } from '../../system/progress.ts'
import { streamProgram } from '../../system/streaming.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import { relayedHost } from './relay.ts'
import { findPair, type SwitchoverFolders } from './switchover.ts'

/**
 * Makes the database of this node the primary, even if the agent mysqlrole would refuse because transactions might be lost. Exit
 * code 2: no such resource; 4: refused, nothing has changed. Otherwise returns the result of starting the group on this node.
 * @param reason undefined: only say what would be given up.
 */
export async function promoteCommand(
  resource: string | undefined,
  folders: SwitchoverFolders,
  reason: string | undefined,
  terminal: Terminal,
): Promise<number> {
  const fail = failOn(terminal)
  const read = await readStatus(folders.runDir)
  if (!read.ok) return fail(read.code, read.why)
  const found = findPair(resource, { ...folders, node: read.status.node }, terminal)
  if (typeof found === 'string') return fail(exit.usage, found)
  const { pair, group } = found
  const status = read.status.groups.find(({ name }) => name === group.name)
  if (status === undefined)
    return fail(exit.refused, `the daemon has not read group ${group.name} from haresources yet; type: tandem reload`)
  // The start waits a minute for the other database, and is stopped when it has failed.
  const isTrying = status.state === 'starting' || (status.state === 'stopping' && status.failedOn.includes(pair.node))
  if (status.on.some(node => node !== pair.node || !isTrying))
    return fail(
      exit.refused,
      `${group.name} runs on ${status.on.join(' and ')}; to move it, type: tandem switchover ${shellWord(group.name)}`,
    )
  terminal.out(`${await sayGivenUp(pair, status.allDataOn?.includes(pair.node) === false)}\n`)
  if (reason === undefined) return exit.done
  await pair.memory.accept({ reason, at: new Date().toISOString() })
  terminal.out(
    `for the next 10 minutes, ${pair.resource} is allowed to become the primary on ${pair.node} even if transactions are lost; your reason: ${reason}\n`,
  )
  const options = { runDir: folders.runDir, wait: true, timeoutS: 180, quiet: false }
  if (status.failedOn.includes(pair.node)) {
    const code = await orderCommand({ verb: 'clear', group: group.name }, options, terminal)
    if (code !== exit.done) return code
  }
  const accept = status.invalidOn && ({ accept: 'stale-disk' } as const)
  // Clearing the failure above might already have started the group on this node. If not, move the group here.
  const code = (await runsHere(folders.runDir, group.name))
    ? exit.done
    : await orderCommand(
        { verb: 'move', group: group.name, to: read.status.node as NodeId, reason, ...accept },
        options,
        terminal,
      )
  if (code === exit.done)
    terminal.out(
      `${pair.resource} accepts writes on ${pair.node}; as long as ${pair.node} is the primary, "tandem status" shows your reason\n`,
    )
  return code
}

async function runsHere(runDir: string, name: string): Promise<boolean> {
  const read = await readStatus(runDir)
  if (!read.ok) return false
  const group = read.status.groups.find(one => one.name === name)
  return group?.on.includes(read.status.node) === true && ['running', 'alone'].includes(group.state)
}

export interface ReseedFlags extends RemoteFlags {
  readonly dump?: boolean
  /** The login to the host of the primary is that of another command: see relay.ts. */
  readonly relay?: boolean
  readonly acceptDataLoss: boolean
  readonly dropDatabase?: readonly string[]
  readonly roundFloats?: boolean
  readonly skipHistory?: boolean
  readonly dryRun: boolean
}

/**
 * Deletes the database of this node and copies it again from the primary. Exit code 0: done, or with `dryRun`: possible; 1: failed
 * after data were deleted; 2: no such resource; 4: refused, nothing has changed.
 */
export async function reseedCommand(
  resource: string | undefined,
  folders: SwitchoverFolders,
  flags: ReseedFlags,
  terminal: Terminal,
): Promise<ExitCode> {
  const read = await readStatus(folders.runDir)
  const found = findPair(resource, { ...folders, node: read.ok ? read.status.node : undefined }, terminal)
  const fail = failOn(terminal)
  if (typeof found === 'string') return fail(exit.usage, found)
  const { pair, group } = found
  const status = read.ok ? read.status.groups.find(({ name }) => name === group.name) : undefined
  const isInvalid = status?.invalidOn?.includes(pair.node)
  const bar = progressBar({ isTty: terminal.isTty, out: terminal.out, nowMs: pair.host.clock.nowMs })
  const unlock = await lockCopy(pair)
  if (unlock === undefined)
    return fail(exit.refused, `another command is making a copy of ${pair.resource} on ${pair.node}; wait for its end`)
  let remote: Remote | undefined
  async function reach(node: string): Promise<BackupHost | { readonly why: string }> {
    if (flags.relay) return relayedHost(process.stdin, line => void unlessThrows(() => writeSync(3, line)))
    bar.end()
    // A pair that was made by hand may know its nodes only by their addresses.
    const viaName = await attempt(connect(node, { ...flags, terminal }))
    const { host } = pair.settings.addresses.get(node)!
    const found = viaName instanceof UnknownName ? await attempt(connect(node, { ...flags, terminal, host })) : viaName
    if (found instanceof Failure) return { why: `there is no login to ${node}: ${found.message}` }
    remote = found
    return backupHostOf(found)!
  }
  const note = (text: string): void => {
    bar.end()
    pair.host.note(text)
  }
  try {
    const options = { ...flags, isInvalid, files: { here: thisHost(), reach }, tell: bar.show }
    const result = await reseed({ ...pair, host: { ...pair.host, note } }, options)
    bar.end()
    return report(pair.resource, result, terminal)
  } catch (error) {
    bar.end()
    if (error instanceof DatabaseError) return fail(exit.failed, error.message)
    throw error
  } finally {
    remote?.close()
    unlock()
  }
}

/** Returns the function that ends the lock; undefined if another command has it. The lock also ends with this process. */
async function lockCopy(pair: Pair): Promise<(() => void) | undefined> {
  const hold = 'mkdir -p -m 700 "$(dirname "$1")"; exec flock -w 7 -E 75 "$1" cat'
  const holder = streamProgram(['sh', '-c', hold, 'sh', lockOf(pair)])
  holder.stdin.write('\n')
  const first = await Promise.race([once(holder.stdout, 'data'), holder.ended])
  return 'code' in first && first.code === 75 ? undefined : holder.stop
}

/** Prints the result of `tandem mysql reseed`, and returns its exit code. */
export function report(resource: string, result: Rebuilt, terminal: Terminal): ExitCode {
  if ('why' in result) return failOn(terminal)(result.isBegun ? exit.failed : exit.refused, result.why)
  if ('plan' in result) terminal.out(`${result.plan}\n`)
  else {
    const { from, bytes, tookMs } = result
    terminal.out(
      `${resource} copied from ${from}: ${megabytes(bytes)} in ${tenths(tookMs / 1_000)}; replication runs\n`,
    )
  }
  return exit.done
}
