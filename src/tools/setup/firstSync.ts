/** The last steps of a pair with data: the other node gets its copy, while the service runs under Tandem. */
import { isSameHost } from '../../agents/drbd/config.ts'
import { backupHostOf, lastWords, rootScript } from '../../agents/mysql/reseed/backupHost.ts'
import { Failure, orElse } from '../../common/failure.ts'
import { serveRelay } from '../../features/mysql/relay.ts'
import type { DrbdReport, Status } from '../../protocol/status.ts'
import type { ProgressBar } from '../../system/progress.ts'
import { isFailed, isServing } from '../../views/groupStates.ts'
import { loginFiles, loginFilesStep } from './database.ts'
import type { Pair } from './networks.ts'
import { type Outline, workDir } from './record.ts'
import { shell } from './shell.ts'
import { untilStatus } from './start.ts'
import { endless, printedLines, type Step, script, whileWorking } from './steps.ts'

export const serveStep = ([{ remote, name }]: Pair, { group }: Outline): Step => ({
  node: name,
  says: `wait until ${group} runs`,
  run: () =>
    untilStatus(remote, ({ groups }) => {
      const found = groups.find(one => one.name === group)
      return found && isServing(found) ? 'done' : found && isFailed(found) ? 'failed' : 'not yet'
    }),
})

export function firstSyncSteps(pair: Pair, outline: Outline, bar: ProgressBar): Step[] {
  const { disk, database } = outline
  const logins = loginFiles(outline.hasDebianPassword, outline.hasRootPassword)
  return [
    ...(database ? [databaseCopyStep(pair, database, bar)] : []),
    ...(logins.length > 0 ? [loginFilesStep(pair, logins)] : []),
    ...(disk?.resource ? [diskSyncStep(pair, disk, bar)] : []),
  ]
}

/** What the node of the report knows of the copy on that node. DRBD 8.4 has no name for its only peer. */
export const peerIn = ({ peers }: DrbdReport, node: string): DrbdReport['peers'][number] | undefined =>
  peers.length === 1 ? peers[0] : peers.find(({ name }) => isSameHost(name, node))

export function diskSyncStep(
  [here, there]: Pair,
  { resource, bytes }: { readonly resource: string; readonly bytes: number },
  bar: ProgressBar,
): Step {
  function judge({ drbd = [] }: Status): 'done' | 'not yet' | 'goes on' {
    const report = drbd.find(one => one.resource === resource)
    if (report?.disk === 'UpToDate' && peerIn(report, there.name)?.disk === 'UpToDate') return 'done'
    const resync = report?.resync
    if (resync === undefined) return 'not yet'
    bar.show({ doing: 'first sync', bytes: { done: (bytes * resync.percent) / 100, about: bytes } })
    return 'goes on'
  }
  return {
    node: there.name,
    says: `wait until DRBD has copied the whole disk to it; before that, ${there.name} cannot take over`,
    run: interrupt => untilStatus(here.remote, judge, interrupt).finally(bar.end),
  }
}

const log = `${workDir}/reseed.log`

export interface CopyOrder {
  readonly roundFloats?: boolean | undefined
  /** The NAME of `mysqlrole::NAME`. */
  readonly name?: string | undefined
  /** Also if no copy of that database has begun. */
  readonly always?: boolean | undefined
  /** The reason for `--accept-data-loss`. */
  readonly lossReason?: string | undefined
}

export function databaseCopyStep([here, there]: Pair, order: CopyOrder, bar: ProgressBar): Step {
  const { roundFloats, name = 'main', always, lossReason } = order
  const args = [
    ...[name, always ? 'always' : ''],
    ...(roundFloats ? ['--round-floats'] : []),
    ...(lossReason === undefined ? [] : ['--accept-data-loss', '--reason', lossReason]),
  ]
  async function copy(interrupt?: AbortSignal): Promise<void> {
    const host = backupHostOf(here.remote)
    const reseed = host && there.remote.stream?.(rootScript(shell('copy-database'), ...args))
    if (reseed === undefined) return script(there.remote, shell('copy-database'), [...args, '--dump'], endless)
    interrupt?.addEventListener('abort', reseed.stop, { once: true })
    const ofSender = await serveRelay(reseed, host!, here.name)
    const ended = await reseed.ended
    if (ended.code !== 0 && !interrupt?.aborted) throw new Failure(ofSender ?? lastWords(ended))
  }
  return {
    node: there.name,
    says: `replace its databases by a copy of those of ${here.name}; before that, ${there.name} cannot take over`,
    async run(interrupt) {
      const copying = copy(interrupt)
      await whileWorking(copying, async () => {
        const [doing] = await printedLines(there.remote, `tail -n 1 ${log}`).catch(orElse([]))
        if (doing !== undefined) bar.show({ doing })
        return !interrupt?.aborted
      })
      bar.end()
      return interrupt?.aborted ? undefined : copying
    },
  }
}
