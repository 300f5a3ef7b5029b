/** What `tandem migrate` must know about a node before it changes anything. Each node gathers this about itself. */
import { createHash } from 'node:crypto'
import about from '../../../package.json' with { type: 'json' }
import { runsSystemd } from '../../agents/systemd/lookup.ts'
import { runCheck } from '../../cli/check/check.ts'
import { usualFolders } from '../../common/folders.ts'
import { hiderFor } from '../../config/hider.ts'
import { wordsByLine } from '../../config/lines.ts'
import { unprotectedNames } from '../../config/protection.ts'
import type { Settings } from '../../config/settings.ts'
import { parseDuration } from '../../config/values.ts'
import { readFiles, watchdogFacts } from '../../files/readFiles.ts'
import { thisHost } from '../../remote/remote.ts'
import { heartbeatPid } from '../../system/otherManagers.ts'
import { filesHere } from '../../system/program.ts'
import { ownDirectivesIn, unreadableLines } from './foreignLines.ts'
import { processTree, watchdogOf } from './heartbeatProcesses.ts'
import { succeeds } from './initSystem.ts'
import { checkGroups, type GroupReport } from './localGroups.ts'
import { type Manager, managerHere } from './tandemService.ts'
import { within } from './within.ts'

export interface NodeReport {
  readonly version: string
  readonly manager: Manager
  readonly hasSystemd: boolean
  readonly usesPacemaker: boolean
  /** What `tandem check` prints about errors and warnings in the files; empty if there are none. */
  readonly checked: string
  /** Undefined if the files have errors. */
  readonly files?: FilesReport
  /** Undefined unless Heartbeat runs and the files have no errors. */
  readonly running?: RunningReport
}

export interface FilesReport {
  readonly self: string
  readonly nodes: readonly string[]
  /** A digest of each file. It is the same on two nodes if Tandem reads the same from the file. */
  readonly digests: Readonly<Record<string, string | number>>
  readonly autoFailback: boolean
  readonly respawn: readonly string[]
  readonly watchdog?: string | undefined
  /** The groups that Tandem would not take over by itself. */
  readonly unprotected: readonly string[]
  readonly ownDirectives: readonly string[]
  readonly unreadableLines: readonly string[]
}

export interface RunningReport {
  /** What `cl_status nodestatus` says about the other node: `active` if Heartbeat hears it. */
  readonly peerStatus: string
  readonly isMoving: boolean
  /** ha.cf has ping nodes, and none of them answers this node. */
  readonly lacksPingNode: boolean
  /** If this node falls silent, the other one does not take over before this time. */
  readonly graceMs: number
  readonly watchdog?: { readonly device: string; readonly cannotStop: boolean }
  readonly groups: readonly GroupReport[]
}

/** After its start or a fail-over, Heartbeat needs some seconds until it calls its resources stable. */
const settleMs = 15_000

export async function reportNode(): Promise<NodeReport> {
  const { configDir } = usualFolders
  const manager = await managerHere()
  const { settings, output, exitCode } = await runCheck({
    configDir,
    format: 'text',
    color: false,
    isNew: manager !== 'Tandem',
  })
  const files = readFiles(configDir)
  const haCf = files.haCf.text ?? ''
  const master = heartbeatPid()
  const hasCrmLine = wordsByLine(haCf, 'comma').some(
    ([name, value]) =>
      /^(crm|pacemaker)$/i.test(name?.text ?? '') && /^(y|on|true|1|enable|respawn|manual)/i.test(value?.text ?? ''),
  )
  const report = {
    version: about.version,
    manager,
    hasSystemd: runsSystemd(filesHere),
    usesPacemaker: hasCrmLine || (master !== undefined && processTree(master).some(({ name }) => name === 'crmd')),
    checked: exitCode === 0 ? '' : output.slice(0, output.lastIndexOf(`\n${configDir}: `)),
  }
  if (settings === undefined || report.usesPacemaker) return report
  const { self, nodes, keys, autoFailback, watchdog } = settings
  const key = createHash('sha256').update(`digest of key ${keys.send} `).update(keys.secrets.get(keys.send)!)
  return {
    ...report,
    files: {
      self,
      nodes,
      digests: { 'ha.cf': settings.configDigest, haresources: settings.groupsDigest, authkeys: key.digest('hex') },
      autoFailback,
      respawn: settings.respawn.map(({ program }) => program),
      watchdog,
      unprotected: unprotectedNames(settings.groups).map(hiderFor(settings)),
      ownDirectives: ownDirectivesIn(haCf),
      unreadableLines: unreadableLines(files),
    },
    ...(master !== undefined && { running: await reportRunning(master, settings) }),
  }
}

const clStatus = async (...words: string[]): Promise<string> =>
  (await thisHost().run(['cl_status', ...words], { timeoutMs: 10_000 })).stdout.trim()

async function reportRunning(master: number, settings: Settings): Promise<RunningReport> {
  const { self, nodes, timing } = settings
  const isStable = await within(settleMs, async () => (await clStatus('rscstatus')) !== 'transition', 300)
  /** Heartbeat may run with other times than ha.cf has now. */
  const timeOf = async (name: string, inFileMs: number): Promise<readonly number[]> => {
    const parsed = parseDuration(await clStatus('hbparameter', '-p', name))
    return 'value' in parsed ? [inFileMs, parsed.value] : [inFileMs]
  }
  const [peerStatus, deadtimes, keepalives, groups] = await Promise.all([
    clStatus('nodestatus', nodes.find(node => node !== self) ?? self),
    timeOf('deadtime', timing.deadtimeMs),
    timeOf('keepalive', timing.keepaliveMs),
    checkGroups(settings),
  ])
  const answers = await Promise.all(
    settings.pings.flatMap(({ addresses }) => addresses.map(one => succeeds('ping', '-n', '-c', '1', '-w', '3', one))),
  )
  const device = watchdogOf(master)
  return {
    peerStatus,
    isMoving: !isStable,
    lacksPingNode: answers.length > 0 && !answers.includes(true),
    graceMs: Math.min(...deadtimes) - Math.max(...keepalives),
    ...(device !== undefined && { watchdog: { device, cannotStop: watchdogFacts(device)?.cannotStop === true } }),
    groups,
  }
}
