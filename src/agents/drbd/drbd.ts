import { advise, toType } from '../../common/advice.ts'
import type { Outcome } from '../../common/types.ts'
import { parseDuration } from '../../config/values.ts'
import type { Finding } from '../../protocol/status.ts'
import { ownMs } from '../../system/clock.ts'
import { type Agent, type Timeouts, timeoutsFor } from '../base/agent.ts'
import { isInRecord } from '../base/clusterView.ts'
import type { Host } from '../base/host.ts'
import {
  type Advice,
  cannot,
  done,
  failed,
  isDenied,
  isProblem,
  mightWith,
  type ResourceProblem,
  type Seen,
  turnedAway,
} from '../base/results.ts'
import { hasInvalidCopy, type InPair } from './apart.ts'
import {
  type DrbdOperation,
  drbdPackage,
  explainFailure,
  namesHere,
  readState,
  resourceNames,
  runCommand,
} from './commands.ts'
import { readResources } from './config.ts'
import { type DrbdBound, drbdCopies } from './copies.ts'
import { drbdFacts } from './devices.ts'
import { currentState, drbdEvents, everything } from './events.ts'
import { noteMissedWrites } from './missed.ts'
import { adviceFor, drbdReadiness } from './readiness.ts'
import { bringAllUp, checkCopy, outdate, startOne } from './start.ts'
import {
  type DrbdNames,
  type DrbdState,
  diskOf,
  hasGoodPeer,
  isClient,
  isLost,
  isUp,
  lacksDiskQuorum,
} from './state.ts'
import { stopOne } from './stop.ts'

const usage = 'drbddisk[::RESOURCE[::RESOURCE...]]'

/**
 * A start gets more time, because DRBD might call its fence-peer handler to learn whether the other node is dead. That can take as
 * long as `deadtime` in ha.cf, the time after which a silent node counts as dead.
 */
const timeouts: Timeouts = { startMs: 90_000, stopMs: 60_000, monitorMs: 20_000 }

/** The successor of Heartbeat's script drbddisk: start makes a DRBD resource primary, stop makes it secondary. */
export const drbd: Agent = {
  meta: {
    name: 'drbddisk',
    summary:
      'A DRBD resource (version 8.4 or 9): Tandem brings it up on all nodes, and makes it primary on one of them',
    usage,
    timeouts,
    holdsData: true,
    noticesAtOnce: true,
    aliases: ['drbd'],
    keys: [
      {
        name: 'connect_wait',
        kind: 'time',
        default: '5s',
        summary:
          'if the DRBD resource was down or the other node is alive, a start waits at most this long for the connection to that node, because it may have newer data; with DRBD 9 it waits as long for the quorum; without this key, a start that needs the fence-peer handler waits 30s for a living node',
      },
      {
        name: 'sync_wait',
        kind: 'time',
        default: '10s',
        summary:
          'if a resync of DRBD is running, a start waits at most this long for its end; if the resync takes longer, the start fails',
      },
    ],
  },
  factsAbout: drbdFacts,
  copies: drbdCopies,
  compared: { packages: [drbdPackage] },
  inPacemaker({ args }) {
    if (args.length === 0 || args[0] === 'all')
      return {
        problem: 'Pacemaker needs the name of each DRBD resource; write them in haresources, as in drbddisk::r0',
      }
    const agent = { provider: 'linbit', type: 'drbd', isPromotable: true } as const
    return {
      parts: args.map(name => ({ ...agent, name: `drbd-${name}`, parameters: { drbd_resource: name } })),
      note: 'Pacemaker starts DRBD itself, so disable drbd.service. In the files of DRBD, replace the handler tandem-drbd-fence by crm-fence-peer.9.sh.',
    }
  },
  bind(args, context): DrbdBound | ResourceProblem {
    const wanted = parseNames(args)
    if (isProblem(wanted)) return wanted
    const { resource } = context
    const limits = timeoutsFor(timeouts, context)
    const time = (key: string, usualMs: number): number => {
      const value = context.operations?.own.get(key)
      return typeof value === 'number' ? value : usualMs
    }
    const monitor = newMonitor()
    const peers = (context.homes ?? []).filter(node => node !== context.node)
    const waits = {
      connectWaitMs: time('connect_wait', 5_000),
      handlerWaitMs: time('connect_wait', 30_000),
      syncWaitMs: time('sync_wait', 10_000),
    }
    const begin = (host: Host, action: DrbdOperation['action'], limitMs: number): DrbdOperation => ({
      host,
      resource,
      action,
      untilMs: ownMs(host.clock) + limitMs,
    })
    function pairOn(host: Host): InPair | undefined {
      const copy = host.cluster?.copyOf?.(resource)
      return copy && { copy, homes: peers }
    }
    return {
      resource,
      kind: 'drbd',
      pairOn,
      timeouts: limits,
      drbd: wanted,
      lastStop: () => ({
        by: 'program',
        file: 'drbdadm',
        args: ['secondary', ...(wanted === 'all' ? [wanted] : wanted)],
        env: {},
        limitMs: limits.stopMs,
      }),
      async prepare(host) {
        const operation = begin(host, 'start', limits.startMs)
        const names = await resourceNames(operation, wanted)
        if ('unknown' in names) return failed(names.unknown)
        return bringAllUp(operation, names, pairOn(host))
      },
      outdate: (host, name) => outdate(begin(host, 'monitor', limits.monitorMs), name),
      checkCopy: (host, name) => checkCopy(begin(host, 'monitor', limits.monitorMs), name),
      async start(host) {
        const operation = begin(host, 'start', limits.startMs)
        const names = await namesHere(operation, wanted)
        if ('unknown' in names) return failed(names.unknown)
        const arePeersAlive = (): boolean => peers.length > 0 && peers.every(node => host.cluster?.isAlive(node))
        const arePeersLost = (): boolean => peers.length > 0 && peers.every(node => host.cluster?.isLost(node))
        const isPeerStopping = (): boolean =>
          peers.some(node => host.cluster?.isAlive(node) && host.cluster.mayRun(node, context.group))
        return inOrder(names, name =>
          startOne(operation, name, {
            ...waits,
            arePeersAlive,
            arePeersLost,
            isPeerStopping,
            isInRecord: () => isInRecord(host.cluster, resource),
            mayGoAlone: () => host.cluster?.recordOf?.(resource)?.goAlone().is === 'allowed',
            noteMissedWrites: state => noteMissedWrites(host, context.group, peers, name, state),
            pair: pairOn(host),
          }),
        )
      },
      async stop(host) {
        const operation = begin(host, 'stop', limits.stopMs)
        monitor.forget()
        if (!host.exists('/proc/drbd')) return done
        const names = await namesHere(operation, wanted)
        if ('unknown' in names) return failed(names.unknown)
        return inOrder([...names].reverse(), name => stopOne(operation, name))
      },
      async monitor(host) {
        const operation = begin(host, 'monitor', limits.monitorMs)
        if (!host.exists('/proc/drbd')) return { status: 'stopped' }
        const names = await namesHere(operation, wanted)
        if ('unknown' in names) return { status: 'unknown', why: names.unknown }
        if (names.length === 0) return { status: 'stopped' }
        const seen: Seen[] = []
        for (const name of names) seen.push(await monitor.look(operation, name)) // one by one: their output goes to the same file
        return worstOf(seen)
      },
      troubles: monitor.problems,
      async advice(host) {
        const operation = begin(host, 'monitor', limits.monitorMs)
        const ran = await runCommand(operation, 'drbdadm', ['dump', 'all'])
        if (!ran.ok) return [cannot(explainFailure(ran, wanted === 'all' ? wanted : wanted.join(' ')))]
        const deadtime = parseDuration(context.directives.get('deadtime') ?? '30')
        const all = [...readResources(ran.output, path => host.read(path))]
        const module = host.read('/proc/drbd')
        const around = {
          deadtimeMs: 'value' in deadtime ? deadtime.value : undefined,
          // drbdadm prints node ids only if the installed module is version 9.
          isNine: module ? /^version: 9/m.test(module) : /^\s*node-id\s/m.test(ran.output),
          homes: context.homes,
          isUnfenced: context.isUnfenced === true,
          hasClusterQuorum: context.hasClusterQuorum === true,
          personDecides: context.personDecides === true,
          hasSwitches: context.servesUnheardMs !== undefined,
        }
        return all
          .filter(([name]) => wanted === 'all' || wanted.includes(name))
          .flatMap(([name, { options, ...layout }]) => adviceFor(name, options, around, layout))
          .concat(peers.length === 1 ? earlyConnects(host) : [])
      },
      // Beside an invalid copy the status names the one way out. Any advice of DRBD would lead elsewhere.
      ready: async host =>
        hasInvalidCopy(pairOn(host)) ? [] : drbdReadiness(begin(host, 'monitor', limits.monitorMs), wanted),
      follow(host, mayHaveFailed) {
        const events = host.use(drbdEvents)
        const ends = (wanted === 'all' ? [everything] : wanted).map(name =>
          events.follow(name, changed => {
            const state = events.states().get(changed)
            const seen = judgeState(changed, isUp(state) ? state : undefined)
            if (!events.following || seen.status !== 'running') mayHaveFailed()
          }),
        )
        return () => {
          for (const end of ends) end()
        }
      },
    }
  },
}

/** Only Tandem can tell whether a copy is from a backup, so nothing else should connect DRBD at a boot. */
const earlyConnects = (host: Host): Advice[] =>
  host.exists('/etc/systemd/system/multi-user.target.wants/drbd.service')
    ? [
        mightWith(
          'drbd.service connects DRBD at a boot, before Tandem can tell whether a node was restored from a backup; a restored copy could then overwrite the other one',
          advise(toType('to leave that to Tandem', 'systemctl disable drbd', 'both nodes')),
        ),
      ]
    : []

async function inOrder(names: readonly string[], work: (name: string) => Promise<Outcome>): Promise<Outcome> {
  for (const name of names) {
    const outcome = await work(name)
    if (!outcome.ok) return outcome
  }
  return done
}

/** No argument means `all`, as with Heartbeat's script. */
function parseNames(args: readonly string[]): DrbdNames | ResourceProblem {
  const names = args.filter(word => word !== '')
  if (names.length === 0 || (names.length === 1 && names[0] === 'all')) return 'all'
  // Names are passed to drbdadm, which must not take them for options, volumes or minor numbers.
  const wrong = names.find(name => !/^[A-Za-z0-9_][A-Za-z0-9_.-]*$/.test(name) || name === 'all')
  if (wrong !== undefined)
    return { problem: `"${wrong}" is not the name of a DRBD resource; write ${usage}, as in drbddisk::r0` }
  const twice = names.find((name, nth) => names.indexOf(name) !== nth)
  return twice === undefined ? names : { problem: `${twice} is named twice; write it once` }
}

/**
 * Turns the DRBD state into the status of the resource: `running` if it is primary on this node.
 *
 * If the primary has lost its disk and a peer has all data, the status is `unknown`, so that the group moves to that peer. (Not
 * `stopped`: the resource is still primary here.) Without such a peer it stays `running`, because a move would lose data.
 *
 * Without the disk quorum, each write fails, so the status is `unknown` too. But if DRBD freezes the writes instead, the resource stays
 * `running`: it could not be stopped, and it goes on without an error when the disk quorum is back. If another node has the
 * quorum, care.ts makes it secondary.
 */
export function judgeState(name: string, state: DrbdState | undefined): Seen {
  if (state === undefined) return { status: 'stopped', why: `${name} is down` }
  if (state.role !== 'Primary') return { status: 'stopped', why: `${name} is ${state.role} on this node` }
  if (lacksDiskQuorum(state))
    return state.suspended === undefined
      ? { status: 'unknown', why: `${name} has no quorum on this node, so DRBD refuses to read and write` }
      : { status: 'running', why: `${name} has no quorum on this node, and DRBD has frozen its I/O` }
  const disk = diskOf(state)
  if (!isLost(disk)) return { status: 'running' }
  const failure = isClient(state)
    ? `${name} has "disk none" on this node`
    : `the disk of ${name} has failed on this node (${disk})`
  if (hasGoodPeer(state)) return { status: 'unknown', why: `${failure}, and the other node has an UpToDate disk` }
  return { status: 'running', why: `${failure}; the group stays, because no other node has an UpToDate disk` }
}

/** Returns the worst status of several resources. If two are equally bad, prefers the one that has an explanation. */
export function worstOf(seen: readonly Seen[]): Seen {
  const rank = ({ status, why }: Seen): number => ['running', 'stopped', 'unknown'].indexOf(status) * 2 + (why ? 1 : 0)
  // A refusal must not hide that another resource has failed.
  const told = seen.filter(({ blind }) => !blind)
  const counted = told.some(({ status }) => status !== 'running') ? told : seen
  const worst = counted.reduce((a, b) => (rank(b) > rank(a) ? b : a), { status: 'running' })
  // If some of the resources still run, do not report `stopped`: another node would then start them too.
  const some = worst.status === 'stopped' && seen.some(({ status }) => status !== 'stopped')
  return some ? { ...worst, status: 'unknown' } : worst
}

/** Checks the status of DRBD resources on this node, and remembers those whose state could not be read. */
export interface DrbdMonitor {
  look(operation: DrbdOperation, name: string): Promise<Seen>
  /** A problem for each resource whose state the last check could not read. */
  problems(): readonly Finding[]
  /** Removes all problems from `problems`, because the resources are being stopped. */
  forget(): void
}

/**
 * After `drbdsetup` has failed or hung, wait this long before it is started again. Processes that hang in the kernel cannot be
 * killed, so they would pile up.
 */
const retryAfterMs = 30_000

/**
 * Creates the status check for DRBD resources. If `drbdsetup` hangs or fails, the check uses the last state that DRBD reported as
 * an event. A hanging tool does not mean that the disk has failed, so the group keeps running and `tandem status` shows the
 * problem.
 */
export function newMonitor(): DrbdMonitor {
  const unreadable = new Map<string, { readonly why: string; readonly retryAtMs: number }>()

  return {
    async look(operation, name) {
      const { clock } = operation.host
      const known = unreadable.get(name)
      const before = known && clock.nowMs() < known.retryAtMs ? lastHeard(operation, name) : undefined
      if (before !== undefined) return before
      const seen = await readState(operation, name)
      if (!('unknown' in seen)) {
        unreadable.delete(name)
        return judgeState(name, seen.state)
      }
      const heard = lastHeard(operation, name)
      if (heard === undefined && isDenied(seen.unknown))
        return turnedAway(
          seen.unknown,
          advise('let tandemd run drbdsetup', toType('to try it', `drbdsetup status ${name}`)),
        )
      if (heard === undefined) return { status: 'unknown', why: seen.unknown }
      unreadable.set(name, { why: seen.unknown, retryAtMs: clock.nowMs() + retryAfterMs })
      return heard
    },
    problems: () => [...unreadable.values()].map(({ why }) => problem(why)),
    forget: () => unreadable.clear(),
  }
}

/**
 * Returns the status of a resource according to the last events from `drbdsetup events2`. Undefined if that program is not running,
 * or if the resource is not primary on this node.
 */
function lastHeard({ host }: DrbdOperation, name: string): Seen | undefined {
  const state = currentState(host.use(drbdEvents), name)
  const seen = judgeState(name, isUp(state) ? state : undefined)
  return seen.status === 'stopped' ? undefined : seen
}

const problem = (why: string): Finding => ({
  level: 'error',
  code: 'DRBD',
  text: `${why}; the group keeps running, and its last known DRBD state is shown`,
  ...advise(toType('to find what hangs', 'ps -eo pid,stat,wchan:30,args | grep drbd; dmesg | grep drbd')),
})
