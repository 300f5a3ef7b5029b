/** Creates the `Host` through which agents work on this machine. The manager and commands such as `tandem agent test` use it. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { leaseMs } from '../common/lease.ts'
import { type Clock, monotonicClock } from '../system/clock.ts'
import { keepUnsaved, textFiles } from '../system/durableFiles.ts'
import { keepLogsShort } from '../system/logs.ts'
import { type LongLived, longLived, realChild, type SpawnChild } from '../system/longLived.ts'
import { oneAtATime } from '../system/oneAtATime.ts'
import { readIfThere } from '../system/optionalFiles.ts'
import { filesHere, ownProgram } from '../system/program.ts'
import { runner } from '../system/runner.ts'
import { announcer } from './address/announcer.ts'
import { openGate } from './address/gate.ts'
import { withPresentNames } from './address/ipBatch.ts'
import { isAboutInterface, isLocalRoute } from './address/ipOutput.ts'
import { addressKeeper } from './address/keeper.ts'
import type { AddressReport, Sysctl } from './address/keeperState.ts'
import { type Lease, type LeaseOptions, openLease } from './address/lease.ts'
import { isManaged } from './address/networkManager.ts'
import { openRenewer, type RenewerOptions } from './address/renewer.ts'
import { resetClients } from './address/resetClients.ts'
import { defaultTimeouts } from './base/agent.ts'
import type { Host, Tool } from './base/host.ts'

export interface HostOptions {
  /** The output of agents goes to the subfolder `agents` of this folder. */
  readonly runDir: string
  /** The folder for files that must survive a reboot. Default: runDir, which is lost at a reboot. */
  readonly stateDir?: string
  /** The kernel removes a service address that is not renewed within this time; 0: it never does. See src/common/lease.ts. */
  readonly leaseSeconds: number
  /** Only the manager has its addresses renewed. */
  readonly lease?: (Pick<LeaseOptions, 'timing' | 'realtime'> & Pick<RenewerOptions, 'beatDir' | 'isUnit'>) | undefined
  readonly report: (report: AddressReport) => void
  /** Called with each line of `ip -o monitor address link`, and with undefined when that program has ended. */
  readonly onMonitor?: (line: string | undefined) => void
  /** Called when this node may have become unable to serve the address, or able again: see `handicap` in keeper.ts. */
  readonly onHandicap?: (address: string) => void
  /** Returns the latest time at which a node might still have been alive: see `Host`. Default: unknown for every node. */
  readonly livedUntilMs?: (node: string) => number | undefined
  /** Says whether this node is cut off: see `Host`. Default: it never is. */
  readonly cutOff?: () => AbortSignal
  readonly cluster?: Host['cluster']
  readonly clock?: Clock
  /** Replaces the function that starts child processes, so that tests can run them in a network namespace. */
  readonly spawnChild?: SpawnChild
  readonly sysctl?: Sysctl
}

const hostSysctl: Sysctl = {
  read: path => readIfThere(`/proc/sys/net/${path}`),
  write: (path, value) => writeFileSync(`/proc/sys/net/${path}`, value),
}

export function createHost(options: HostOptions): Host & { close(): void } {
  const clock = options.clock ?? monotonicClock
  const logDir = join(options.runDir, 'agents')
  const run = runner(logDir, clock)
  const addresses = createKeeper(options, clock)
  const stopTruncating = keepLogsShort(logDir, clock)
  const note = (text: string): void => options.report({ type: 'note', text })
  const tools = toolBox()
  const host: Host & { close(): void } = {
    clock,
    addresses,
    run,
    spawnChild: options.spawnChild ?? realChild,
    use: tool => tools.take(tool, host),
    livedUntilMs: options.livedUntilMs ?? (() => undefined),
    cutOff: options.cutOff ?? (() => new AbortController().signal),
    cluster: options.cluster,
    lasting: textFiles(join(options.stateDir ?? options.runDir, 'agents')),
    sinceBoot: keepUnsaved(textFiles(logDir), note),
    ...filesHere,
    read: readIfThere,
    note,
    alone: oneAtATime(),
    close() {
      stopTruncating()
      addresses.close()
      tools.close()
    },
  }
  return host
}

function toolBox(): { take<T extends object>(tool: Tool<T>, host: Host): T; close(): void } {
  const made = new Map<Tool<object>, { close?(): void }>()
  let isClosed = false
  return {
    take<T extends object>(tool: Tool<T>, host: Host): T {
      if (!made.has(tool)) {
        made.set(tool, tool(host))
        // An operation may still run after a reload has closed its host. What it asks for must not outlive it.
        if (isClosed) made.get(tool)!.close?.()
      }
      return made.get(tool) as T
    },
    close() {
      isClosed = true
      for (const tool of made.values()) tool.close?.()
    },
  }
}

function createLease(options: HostOptions, clock: Clock): Lease | undefined {
  if (options.lease === undefined) return undefined
  const { runDir, report, spawnChild = realChild } = options
  const { timing, realtime, beatDir, isUnit } = options.lease
  const note = (text: string): void => report({ type: 'note', text })
  // A complaint must arrive before the end of its answer, so both use one pipe. Without HOME, nft would save its history in `/`.
  const args = ['-c', 'HOME=/nonexistent exec nft --interactive 2>&1']
  const inShell: SpawnChild = (_file, _args, events) => spawnChild('sh', args, events)
  const nft = longLived({ file: 'nft', args: [], clock, replaceAfter: 200, spawnChild: inShell })
  if (timing.exactLease) nft.wake() // a take-over should not wait for its start
  return openLease({
    clock,
    timing,
    realtime,
    note,
    gate: openGate({ clock, timing, nft, note }),
    openRenewer: onLost =>
      openRenewer({ runDir, beatDir, isUnit, leaseMs: leaseMs(timing), realtime, clock, spawnChild, onLost }),
  })
}

function createKeeper(options: HostOptions, clock: Clock) {
  const {
    leaseSeconds,
    report,
    onMonitor,
    onHandicap = () => {},
    sysctl = hostSysctl,
    spawnChild = realChild,
  } = options
  const ip = longLived({ file: 'ip', args: ['-force', '-j', '-batch', '-'], clock, replaceAfter: 900, spawnChild })
  const lease = createLease(options, clock)
  const sender = longLived({ file: 'perl', args: [ownProgram('probe'), 'announce'], clock, spawnChild })
  // Start `ip` and the Perl program now, so that a take-over does not have to wait for their start.
  ip.wake()
  sender.wake()
  const monitor: LongLived = longLived({
    file: 'ip',
    args: ['-o', 'monitor', 'address', 'link', 'route'],
    clock,
    spawnChild,
    always: true,
    onLine(line) {
      if (isLocalRoute(line)) return
      keeper.monitorLine(line)
      if (isAboutInterface(line)) onMonitor?.(line)
    },
    onEnd(why) {
      keeper.monitorEnded(why)
      onMonitor?.(undefined)
    },
  })
  const keeper = addressKeeper({
    clock,
    leaseSeconds,
    lease,
    report,
    sysctl,
    timeouts: defaultTimeouts,
    isManaged: link => isManaged(readIfThere, link),
    onHandicap,
    resetClients: resetClients(clock, spawnChild),
    ip: withPresentNames(ip, monitor.replace),
    monitor,
    announcer: locate =>
      announcer({
        clock,
        sender,
        refresh: keys => lease?.lookIfOverdue(keys),
        note: text => report({ type: 'note', text }),
        locate(key) {
          const shown = locate(key)
          if (shown?.mac === undefined) return undefined
          const { family, address, device, index, mac } = shown
          const isRouter = family === 6 && sysctl.read(`ipv6/conf/${device}/forwarding`)?.trim() === '1'
          return { family, address, device, index, mac, isRouter }
        },
      }),
  })
  return keeper
}
