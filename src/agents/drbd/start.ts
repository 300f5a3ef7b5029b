/** Starts a DRBD resource: loads the module, connects the resource, and makes it primary if the state of its disk allows that. */

import { type AdviceStep, advise, adviseIn, toType, typed } from '../../common/advice.ts'
import { seconds } from '../../common/duration.ts'
import type { Outcome } from '../../common/types.ts'
import { ownMs } from '../../system/clock.ts'
import type { Ran } from '../../system/ran.ts'
import type { Host } from '../base/host.ts'
import { done, failed, failedBy, failedWith } from '../base/results.ts'
import { emptyActivityLog } from './activityLog.ts'
import { connectThirdHosts, halfUpFile, type InPair, isHalfUp, markApart, upApart, willReconnect } from './apart.ts'
import {
  followsPrimary,
  forgetBehind,
  forgetCause,
  isInSync,
  reconnectedTo,
  rememberBehind,
  whyBehind,
} from './behind.ts'
import {
  type DrbdOperation,
  exitCodeOf,
  explainFailure,
  readState,
  runCommand,
  setRole,
  waitForChange,
} from './commands.ts'
import { checkCounter } from './dataCounter.ts'
import { freezes } from './deadPeer.ts'
import { currentState, drbdEvents } from './events.ts'
import { mayPromote, peerTimeoutMs } from './readiness.ts'
import { conflictIn, refusalsInLog } from './refusals.ts'
import { diskQuorumAdvice, progressOf, sayProgress } from './report.ts'
import {
  connectionsOf,
  type DrbdState,
  diskOf,
  hasLostDisk,
  isApart,
  isClient,
  isConnected,
  isLinked,
  isNine,
  isStandAlone,
  lacksDiskQuorum,
  lostVolumes,
  peerDiskOf,
  primaryPeer,
  reachesAllCopies,
  withRefusals,
} from './state.ts'
import { awaitsVerify, judgeVerify } from './verify.ts'

export interface StartWaits {
  /** How long a start waits for the connection to the peers, and for the disk quorum. */
  readonly connectWaitMs: number
  /** How long it waits for a living peer if the handler would refuse without it. DRBD tries to connect every 10 s. */
  readonly handlerWaitMs: number
  /** How long to wait for a resync that is running. */
  readonly syncWaitMs: number
  /** Whether Tandem hears all other nodes of the group. */
  arePeersAlive(): boolean
  /** Whether an operator has declared all of them gone. */
  arePeersLost(): boolean
  /** Whether a node that is heard again has not finished its stop of the group. */
  isPeerStopping?(): boolean
  /** Whether the record of a witness says that this node has all data. */
  isInRecord?(): boolean
  /** Asks for a record that names this node alone, and returns whether it is safe. */
  mayGoAlone?(): boolean
  /** Bars the copy if a node with newer data has gone away. */
  noteMissedWrites?(state: DrbdState): Promise<void>
  readonly pair?: InPair | undefined
}

/** Read the state again at least this often, because DRBD does not report every change as an event. */
const lookAgainMs = 300
const soonMs = 50

export async function startOne(operation: DrbdOperation, name: string, waits: StartWaits): Promise<Outcome> {
  const up = await bringUp(operation, name, waits.pair)
  if ('failed' in up) return failed(up.failed)
  if (up.state.role === 'Primary') return done
  if (waits.pair?.copy.isInvalid()) return failed(`the copy of ${name} on this node is invalid`)
  const outcome = await makePrimary(operation, name, up, waits)
  if (outcome.ok && isNine(up.state)) await emptyActivityLog(operation, name)
  return outcome
}

/**
 * Makes the resource primary as soon as the peer is no longer primary. DRBD shows a dead peer as primary until it notices the
 * failure, so this function waits that long. It checks the role of the peer itself, because DRBD can be configured to allow two
 * primaries. A peer that wakes from a pause may connect at any moment, so each attempt judges the copy anew.
 */
async function makePrimary(operation: DrbdOperation, name: string, up: Up, waits: StartWaits): Promise<Outcome> {
  const { host } = operation
  const { clock } = host
  let waitingSinceMs: number | undefined
  let patienceMs: number | undefined
  for (let last = up.state, fresh = up.fresh; ; fresh = false) {
    const ready = await waitUntilPromotable(operation, name, last, fresh, waits)
    if ('state' in ready) await waits.noteMissedWrites?.(ready.state)
    const cause = whyForced(operation.host, name, 'state' in ready ? ready.state : undefined, waits)
    const forced = cause === undefined ? undefined : await forceLastCopy(operation, name, cause, 'failed' in ready)
    if (forced !== undefined) return forced
    if ('failed' in ready) return failedBy({ ...ready, text: ready.failed })
    const { state, note } = ready
    const isPeerStopping = primaryPeer(state) !== undefined && waits.isPeerStopping?.() === true
    const needsBlockCount = reconnectedTo(host, name) !== undefined || awaitsVerify(host, name)
    if (needsBlockCount && !primaryPeer(state)) await checkCopy(operation, name)
    const behind = isPeerStopping ? undefined : whyBehind(host, name, state)
    if (behind !== undefined) return failedWith(behind.text, behind)
    if (note && waitingSinceMs === undefined && !willReconnect(host, name)) host.note(`${operation.resource}: ${note}`)
    waitingSinceMs ??= ownMs(clock)
    // No time limit except that of the whole start: `drbdadm primary` waits for DRBD's fence-peer handler, which can be slow.
    const ran = primaryPeer(state)
      ? undefined
      : await setRole(operation, 'primary', name, state, Number.POSITIVE_INFINITY)
    if (ran?.ok) return done
    if (ran !== undefined && !mayPass(host, name, state, ran)) return whyRefused(operation, name, ran)
    const waitedMs = ownMs(clock) - waitingSinceMs
    if (waitedMs >= shortestPeerTimeoutMs) patienceMs ??= await configuredPeerTimeoutMs(operation, name)
    const isOver = !isPeerStopping && patienceMs !== undefined && waitedMs >= patienceMs
    if (isOver || ownMs(clock) >= operation.untilMs) return whyGivenUp(name, ran, waitedMs)
    // The event of a disconnect may have come while the state was being read.
    await waitForChange(operation, name, willReconnect(host, name) ? soonMs : lookAgainMs)
    const seen = await readState(operation, name)
    last = ('state' in seen && seen.state) || state
  }
}

/** The least `ping-int` of DRBD. */
const shortestPeerTimeoutMs = 1_000

/** A refusal for want of the peer is void if the peer has connected meanwhile. */
function mayPass(host: Host, name: string, before: DrbdState, refusal: Ran): boolean {
  const now = currentState(host.use(drbdEvents), name)
  return passing.includes(stateErrorOf(refusal)) || (!isConnected(before) && now !== undefined && isConnected(now))
}

/** @param state undefined: the copy is not fit for a promotion. */
function whyForced(host: Host, name: string, state: DrbdState | undefined, waits: StartWaits): string | undefined {
  if (waits.arePeersLost()) return `an operator has declared the peers of ${name} lost`
  if (waits.pair?.copy.isChosen()) return `an operator has chosen this copy of ${name}`
  const isProven =
    state !== undefined && hasProofForDiskQuorum(state, waits) && whyBehind(host, name, state) === undefined
  return isProven ? `the record shows that this copy of ${name} has all data, and the other one is invalid` : undefined
}

/** Beside an invalid copy the disk quorum never comes, because a host without a disk gives none back. The record takes its place. */
const hasProofForDiskQuorum = (state: DrbdState, { pair, mayGoAlone }: StartWaits): boolean =>
  lacksDiskQuorum(state) && pair?.copy.isPartnersInvalid() === true && mayGoAlone?.() === true

/**
 * Makes the last copy primary, which is refused if a peer may have newer data, or without the disk quorum. DRBD would force even an
 * Inconsistent copy, so this function must not. Undefined: the usual rules apply.
 */
async function forceLastCopy(
  operation: DrbdOperation,
  name: string,
  cause: string,
  isRefused: boolean,
): Promise<Outcome | undefined> {
  const seen = await readState(operation, name)
  const state = 'state' in seen ? seen.state : undefined
  if (state === undefined || isConnected(state)) return undefined
  const disks = [...state.volumes.values()].map(({ disk }) => disk)
  if (!disks.every(disk => /^(UpToDate|Consistent|Outdated)$/.test(disk))) return undefined
  const isBarred = isRefused || lacksDiskQuorum(state) || whyBehind(operation.host, name, state) !== undefined
  if (disks.every(disk => disk === 'UpToDate') && !isBarred) return undefined
  const ran = await runCommand(operation, 'drbdadm', ['primary', '--force', name], Number.POSITIVE_INFINITY)
  if (!ran.ok) return failed(reasonOf(ran, name))
  operation.host.note(`${operation.resource}: ${cause}, and its disk was ${diskOf(state)}; ran drbdadm primary --force`)
  return done
}

/**
 * Waits until a resource that was just brought up (`fresh`) or whose peer lives has connected, and until a running resync has ended; both
 * with a time limit. Returns the state, or why the resource must not be made primary.
 */
async function waitUntilPromotable(
  operation: DrbdOperation,
  name: string,
  first: DrbdState,
  fresh: boolean,
  waits: StartWaits,
): Promise<
  | { readonly state: DrbdState; readonly note?: string | undefined }
  | { readonly failed: string; readonly commands?: readonly AdviceStep[] }
> {
  const { connectWaitMs, handlerWaitMs, syncWaitMs, arePeersAlive } = waits
  const { clock } = operation.host
  const beganMs = ownMs(clock)
  for (let state = first; ;) {
    if (state.role === 'Primary') return { state }
    const waitedMs = ownMs(clock) - beganMs
    const refused = await withKnownRefusals(operation, name, state)
    const progress = sayProgress(progressOf(state, operation.host.read('/proc/drbd')))
    const promotable = mayPromote(name, refused, progress)
    // The peer may have newer data. DRBD learns that only when the two nodes are connected.
    const isHeldApart = waits.pair?.copy.mayConnect() === false && willReconnect(operation.host, name)
    const mayConnect = fresh
      ? !reachesAllCopies(state)
      : seeksPeers(state, willReconnect(operation.host, name) && waits.pair !== undefined) &&
        arePeersAlive() &&
        !(await isPeerFrozen(operation, name, waits))
    const mustPart = waits.pair?.copy.isPartnersInvalid() === true && isConnected(state)
    const awaitsDiskQuorum = lacksDiskQuorum(state) && !hasProofForDiskQuorum(state, waits)
    // Only a resource with fencing is Consistent after a boot.
    const needsPeer = mayConnect && diskOf(state) === 'Consistent' && arePeersAlive() && !waits.isInRecord?.()
    const awaitsPeer =
      ((mayConnect && !isHeldApart) || mustPart || awaitsDiskQuorum) &&
      !conflictIn(name, refused) &&
      waitedMs < (needsPeer ? handlerWaitMs : connectWaitMs)
    const awaitsSync = promotable.is === 'wait' && waitedMs < syncWaitMs
    if ((!awaitsPeer && !awaitsSync) || ownMs(clock) >= operation.untilMs)
      return promotable.is === 'yes' ? { state, note: promotable.note } : { ...promotable, failed: promotable.why }
    await waitForChange(operation, name, lookAgainMs)
    const seen = await readState(operation, name)
    if ('unknown' in seen) return { failed: seen.unknown }
    if (seen.state === undefined) return { failed: `${name} went down while it was being started` }
    state = seen.state
  }
}

/**
 * The resource tries to connect or is about to, and knows nothing of its peers, as after a boot. A promotion would call the fence-peer handler now, and
 * DRBD cannot connect while that runs.
 */
const seeksPeers = (state: DrbdState, willConnect: boolean): boolean =>
  (willConnect || !isStandAlone(state)) &&
  connectionsOf(state).every(one => !isLinked(one) && peerDiskOf(one) !== 'Outdated')

/** A primary that has woken during this take-over confirms nothing without a new record, and DRBD needs seconds to connect to it. */
async function isPeerFrozen(operation: DrbdOperation, name: string, waits: StartWaits): Promise<boolean> {
  if (!waits.isInRecord?.() || !waits.isPeerStopping?.()) return false
  return freezes((await runCommand(operation, 'drbdsetup', ['show', name])).output)
}

/** A state that was read from the kernel has no refusals. The follower of the events may not have read the latest ones yet. */
async function withKnownRefusals(operation: DrbdOperation, name: string, state: DrbdState): Promise<DrbdState> {
  if (reachesAllCopies(state)) return state
  const { host } = operation
  const heard = (host.use(drbdEvents).states().get(name)?.refusals ?? []).filter(({ id }) => isApart(state, id))
  const wasJustConnected = willReconnect(host, name)
  const ran = wasJustConnected ? undefined : await runCommand(operation, 'dmesg', [])
  return withRefusals(state, [...heard, ...(ran?.ok ? refusalsInLog(ran.output, name, state) : [])])
}

/** Reasons for which DRBD refuses a change of state (`enum drbd_state_rv` in its source). Most have the same exit code, 11. */
const stateErrors = {
  twoPrimaries: -1,
  peerNotOutdated: -7,
  refusedByPeer: -10,
  transient: -18,
  concurrent: -19,
  timeout: -23,
  noQuorum: -25,
} as const

/** Refusals that pass. In DRBD 9 each peer must agree, and a third node may notice the death of the primary later than this one. */
const passing: readonly number[] = [
  stateErrors.twoPrimaries,
  stateErrors.refusedByPeer,
  stateErrors.transient,
  stateErrors.concurrent,
  stateErrors.timeout,
]

const stateErrorOf = ({ output }: Ran): number => Number(/State change failed: \((-\d+)\)/.exec(output)?.[1] ?? 0)

/** DRBD's own reason, with the details that DRBD 9 adds. The last line of drbdadm only repeats the command. */
function reasonOf(ran: Ran, name: string): string {
  const [, reason] = /State change failed: (.*)/.exec(ran.output) ?? []
  const [, details] = /additional info from kernel:\n(.+)/.exec(ran.output) ?? []
  if (reason === undefined) return explainFailure(ran, name)
  return `${ran.command}: ${reason.trim()}${details === undefined ? '' : ` (${details.trim()})`}`
}

function whyGivenUp(name: string, refusal: Ran | undefined, waitedMs: number): Outcome {
  const after = `after ${seconds(waitedMs)}`
  if (refusal !== undefined && stateErrorOf(refusal) !== stateErrors.twoPrimaries)
    return failedWith(
      `DRBD still refuses ${after}: ${reasonOf(refusal, name)}`,
      advise(toType('to see why', `drbdadm status ${name}`, 'each node')),
    )
  const said = refusal === undefined ? '' : ` (${reasonOf(refusal, name)})`
  return failedWith(
    `the peer is still primary of ${name} ${after}${said}`,
    advise({ text: 'type on the peer', command: `drbdadm secondary ${name}`, on: 'the peer' }),
  )
}

/** Explains why DRBD refused to make the resource primary, and what to do. */
async function whyRefused(operation: DrbdOperation, name: string, ran: Ran): Promise<Outcome> {
  const why = reasonOf(ran, name)
  const error = stateErrorOf(ran)
  const force = adviseIn`type on this node: ${typed(`drbdadm primary --force ${name}`)}`
  if (error === stateErrors.peerNotOutdated) {
    const { fix, commands } = adviseIn`Only if the peer is powered off, ${force}`
    return failedBy({
      text: `${why}: the fence-peer handler could not rule out that the peer has newer data. ${fix}`,
      commands,
    })
  }
  if (error !== stateErrors.noQuorum && exitCodeOf(ran) !== 17) return failed(why)
  const seen = await readState(operation, name)
  const state = 'state' in seen ? seen.state : undefined
  if (state === undefined) return failed(why)
  if (error === stateErrors.noQuorum)
    return failedWith(why, adviseIn`to get the quorum, ${diskQuorumAdvice(name, state)}`)
  // Exit code 17 means "Need access to UpToDate data".
  const promotable = mayPromote(name, state)
  if (promotable.is !== 'yes') return failedBy({ ...promotable, text: promotable.why })
  if (diskOf(state) !== 'Consistent') return failed(why)
  return failedWith(
    `${why}: ${name} is Consistent on this node, so a peer may have newer data`,
    adviseIn`start the peer, and type there: ${typed(`drbdadm adjust ${name}`, 'the peer')}. Only if the peer is lost for good, and you accept the loss of its newest data, ${force}`,
  )
}

/** How long DRBD may take to notice a dead peer. In DRBD 9 each connection has its own options: the longest times count. */
async function configuredPeerTimeoutMs(operation: DrbdOperation, name: string): Promise<number> {
  const { ok, output } = await runCommand(operation, 'drbdsetup', ['show', '--show-defaults', name], 5_000)
  return peerTimeoutMs(key => {
    const values = [...output.matchAll(new RegExp(`^\\s*${key}\\s+(\\d+);`, 'gm'))].map(([, value]) => Number(value))
    return ok && values.length > 0 ? String(Math.max(...values)) : undefined
  })
}

interface Up {
  readonly state: DrbdState
  /** The resource was down before, so it may not be connected to its peer yet. */
  readonly fresh: boolean
}

type BroughtUp = Up | { readonly failed: string }

/**
 * Brings a resource up if it is down, and returns its state.
 * @param attach whether to attach a detached disk. Only a start does that: an operator may have detached it on purpose.
 */
export async function bringUp(
  operation: DrbdOperation,
  name: string,
  pair?: InPair,
  attach = true,
): Promise<BroughtUp> {
  const { host } = operation
  if (!host.exists('/proc/drbd')) {
    const loaded = await runCommand(operation, 'modprobe', ['drbd'])
    if (!loaded.ok && !host.exists('/proc/drbd'))
      return {
        failed: `cannot load the kernel module drbd: ${explainFailure(loaded, name)}; install it for this kernel (drbd-dkms, or the kernel package that contains it)`,
      }
  }
  const before = await readState(operation, name)
  if ('unknown' in before) return { failed: before.unknown }
  const { state } = before
  if (state === undefined || hasLostDisk(state)) await checkCounter(operation, name, state, pair)
  if (state === undefined) return configure(operation, name, 'up', pair)
  const lacksDisk = state.role !== 'Primary' && diskOf(state) === 'Diskless' && !isClient(state)
  const halfUp = host.sinceBoot.read(halfUpFile(name))
  if (!lacksDisk) return finishUp(operation, name, { state, fresh: false }, pair)
  if (halfUp === undefined && !attach) return { state, fresh: false }
  if (halfUp === undefined && state.connections.size === 0 && pair?.copy.mayConnect() !== false)
    return configure(operation, name, 'adjust', pair)
  if (halfUp === undefined || halfUp === onlyDisk)
    return configure(operation, name, 'attach', pair, lostVolumes(name, state))
  // With fencing, the primary of DRBD 9 refuses to let a node without a disk go.
  if ([...state.connections.values()].some(one => one.state !== 'StandAlone'))
    await runCommand(operation, 'drbdadm', ['disconnect', '--force', name])
  const down = await runCommand(operation, 'drbdadm', ['down', name], 30_000)
  return down.ok ? configure(operation, name, 'up', pair) : { failed: explainFailure(down, name) }
}

const onlyDisk = 'disk\n'

/** Does what a broken-off `up` has left undone, now that the disk is there. `watchDeadPeers` connects the partner. */
async function finishUp(operation: DrbdOperation, name: string, up: Up, pair: InPair | undefined): Promise<BroughtUp> {
  if (!isHalfUp(operation.host, name)) return up
  await connectThirdHosts(operation, name, up.state, pair)
  operation.host.sinceBoot.remove(halfUpFile(name))
  return { ...up, fresh: true }
}

/** With this exit code, drbdadm has stopped waiting for one of its commands. */
const tookTooLong = 20

const isAboutDisk = (failure: Ran): boolean =>
  ![undefined, tookTooLong].includes(exitCodeOf(failure)) &&
  /\b(attach|drbdmeta)\b/.test(`${failure.command} ${failure.output}`)

async function configure(
  operation: DrbdOperation,
  name: string,
  command: 'up' | 'adjust' | 'attach',
  pair: InPair | undefined,
  parts: readonly string[] = [name],
): Promise<BroughtUp> {
  const { host } = operation
  // A full run folder must not keep the resource down.
  const noteHalfUp = (text: string) => host.sinceBoot.write(halfUpFile(name), text).catch(() => undefined)
  const apart = command === 'up' && pair?.copy.mayConnect() === false ? pair : undefined
  if (command === 'up') await noteHalfUp('\n')
  const ran = apart
    ? await upApart(operation, name, apart)
    : await runCommand(operation, 'drbdadm', [command, ...parts], 30_000)
  if (command === 'up' && ran.ok) host.sinceBoot.remove(halfUpFile(name))
  else if (command === 'up') {
    await markApart(host, name) // the connect is the last step of `up`
    if (isAboutDisk(ran)) await noteHalfUp(onlyDisk)
  }
  const after = await readState(operation, name)
  if ('unknown' in after) return { failed: after.unknown }
  const failure = ran.ok ? undefined : explainFailure(ran, name)
  // The command also fails if another program brings the resource up at the same time. So check the state, not the exit code.
  if (after.state === undefined || (failure && diskOf(after.state) === 'Diskless'))
    return { failed: failure ?? `drbdadm ${command} ${name} reported no error, but ${name} is still down` }
  operation.host.note(
    `${operation.resource}: ${name} was not up; ${apart ? 'it is up now, and is connected when the other node is heard with a valid copy' : `ran drbdadm ${command}`}`,
  )
  return finishUp(operation, name, { state: after.state, fresh: command !== 'attach' }, pair)
}

/** Brings up all resources, also on a node that is not primary: only then does its copy receive what the primary writes. */
export async function bringAllUp(operation: DrbdOperation, names: readonly string[], pair?: InPair): Promise<Outcome> {
  const failures: string[] = []
  for (const name of names) {
    const up = await bringUp(operation, name, pair, false)
    if ('failed' in up) failures.push(up.failed)
  }
  return failures.length === 0 ? done : failed(failures.join('; '))
}

/**
 * Marks the copy on this node as outdated in its meta data, so that DRBD refuses to make it primary before a resync. If that fails,
 * Tandem itself refuses from now on.
 */
export async function outdate(operation: DrbdOperation, name: string): Promise<Outcome> {
  const outcome = await markOutdated(operation, name)
  if (outcome.ok) return outcome
  const { host } = operation
  await rememberBehind(host, name, 'behind', outcome.why)
  forgetBehind(host, name, currentState(host.use(drbdEvents), name)) // the copy may have caught up meanwhile
  return outcome
}

/**
 * DRBD 9.3.3 can confirm the writes that were waiting when a frozen primary connects again, without sending them. It then calls both
 * copies UpToDate, and only its count of differing blocks tells. A take-over would find a damaged file system. A forced
 * promotion can leave such a count too. That of a verify, in either version, does not show which copy is the bad one.
 */
export async function checkCopy(operation: DrbdOperation, name: string): Promise<Outcome> {
  const seen = await readState(operation, name, '--statistics')
  const { host } = operation
  if ('unknown' in seen) {
    if (mayMissWrites(host) || awaitsVerify(host, name)) await rememberBehind(host, name, 'uncounted', seen.unknown)
    return failed(seen.unknown)
  }
  const { state } = seen
  if (state === undefined) return done
  const isOfVerify = await judgeVerify(operation, name, state)
  if (state.role === 'Primary' || diskOf(state) !== 'UpToDate') return done
  // The count outlasts the connection, but not the next resync.
  const former = connectionsOf(state).find(({ peer }) => peer === reconnectedTo(host, name))
  const primary = followsPrimary(state) ? primaryPeer(state) : former
  if (primary === undefined || (isLinked(primary) && !isInSync(primary))) return done
  if (!isOfVerify && [...primary.volumes.values()].some(({ differsKib }) => differsKib)) {
    const why = `DRBD has counted blocks that differ from those of ${primary.peer}, and does not copy them`
    if (await rememberBehind(host, name, 'differs', why))
      host.note(
        `${operation.resource}: ${name} on this node lacks data: ${why}; to see what to do, type: tandem status`,
      )
  }
  if (isLinked(primary)) for (const cause of ['uncounted', 'reconnected'] as const) forgetCause(host, name, cause)
  return done
}

const mayMissWrites = (host: Host): boolean => !/^version: 8/m.test(host.read('/proc/drbd') ?? '')

/** The commands exit with 0 even if they change nothing (the resource is connected or primary), so this checks the state afterwards. */
async function markOutdated(operation: DrbdOperation, name: string): Promise<Outcome> {
  const before = await readState(operation, name)
  const volumes = 'state' in before ? [...(before.state?.volumes.values() ?? [])] : []
  const minors = volumes.flatMap(({ minor }) => minor ?? [])
  const runs: Ran[] = []
  // With DRBD 9, `drbdadm outdate` works only while the resource is down. drbdsetup takes a minor number in both versions.
  for (const minor of minors) runs.push(await runCommand(operation, 'drbdsetup', ['outdate', String(minor)]))
  if (runs.length === 0) runs.push(await runCommand(operation, 'drbdadm', ['outdate', name]))
  const after = await readState(operation, name)
  if ('unknown' in after) return failed(after.unknown)
  if (after.state !== undefined && hasLostDisk(after.state)) return failed('its disk is detached')
  const disks =
    after.state === undefined
      ? [await diskFromMetaData(operation, name)]
      : [...after.state.volumes.values()].map(({ disk }) => disk)
  const usable = disks.find(disk => !/^(Outdated|Inconsistent|Diskless|Failed)$/.test(disk))
  if (usable === undefined) return done
  const refusal = runs.find(({ ok }) => !ok)
  const commands = runs.map(({ command }) => command).join(' and ')
  return failed(refusal ? explainFailure(refusal, name) : `${commands} reported no error, but ${name} is ${usable}`)
}

/** For a resource that is down: `drbdadm dstate` prints `Outdated/DUnknown`, or the first word alone. */
async function diskFromMetaData(operation: DrbdOperation, name: string): Promise<string> {
  const ran = await runCommand(operation, 'drbdadm', ['dstate', name])
  return ran.ok ? ran.output.trim().split(/[/\s]/)[0]! : 'down, and has no meta data'
}
