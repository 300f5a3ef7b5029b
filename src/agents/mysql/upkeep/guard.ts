/**
 * Keeps the record of who has the data true: lets commits go on without a missing replica, and reports its return. The regular check
 * is too slow for that, because it waits for a dead server. One step follows another, so no wait ends during an in-sync check of the replica.
 * Without a record, it tells the node of the replica when commits may be missing there.
 */
import { exactSpan } from '../../../common/duration.ts'
import { ownMs, pause } from '../../../system/clock.ts'
import type { GroupPresence, Guard } from '../../base/agent.ts'
import { hasGap } from '../pair/judgeRisks.ts'
import { copyOf } from '../pair/ownCopy.ts'
import { execute, openOwn, type Pair, readOthers, recorded } from '../pair/pair.ts'
import { hasReceivedAll } from '../pair/promotionRule.ts'
import { hasUnacknowledged, sayAlone, saysAlone, settleUnacknowledged } from '../pair/unacknowledged.ts'
import {
  hasRecord,
  letCommitsGo,
  recordOf,
  restoreTimeout,
  semiSyncOfPrimary,
  standingOf,
  whyNotAlone,
} from '../roles/commitWaits.ts'
import { confirmsFor } from '../roles/leaving.ts'
import { type DatabaseState, readState, type SemiSync } from '../server/databaseState.ts'
import type { Watch } from '../server/holdUps.ts'
import { readWaits } from '../server/processList.ts'
import { includesAll } from '../sql/gtids.ts'
import { DatabaseError, type Session } from '../sql/session.ts'

const everyMs = 500
/** While the death of the partner, or the answer of a second host, is near. */
const soonMs = 100
/** The server counts the time of a statement in whole seconds. */
const secondMs = 1_000
const shutdownInProgress = 1053

export function newGuard(pair: Pair, stand: () => GroupPresence, watch: Watch): Guard {
  const { host, resource, settings, node, group, memory } = pair
  const partner = [...settings.addresses.keys()].find(one => one !== node)!
  /** Stays open, because clients whose commits wait may use up all connections. */
  let session: Session | undefined
  let isEnded = false
  /** False once the server is known to end each wait by itself. */
  let mayBeEndless = true
  let wasEndless = false
  let waitingSinceMs: number | undefined
  let isHeldUp = false
  let askedSinceMs: number | undefined
  /** Commits that began before this time have the finite timeout. */
  let raisedAtMs = Number.NEGATIVE_INFINITY
  let hasSaidAlone = false
  let asking: Promise<DatabaseState | undefined> | undefined

  function close(): void {
    session?.close()
    session = undefined
  }

  const open = async (): Promise<Session> => (session ??= await openOwn(pair))

  const isMaintained = (): boolean => group !== undefined && host.cluster?.isMaintainedHere?.(group) === true

  /** Equal GTIDs then do not mean equal data. */
  const mayDiffer = (): boolean => hasGap({ settings, records: memory.risks.records([node, partner]) }, partner)

  /** Whether a notice takes the place of the record. */
  const usesNotice = (): boolean =>
    !hasRecord(pair) && settings.semiSync && settings.addresses.size === 2 && host.cluster?.notices !== undefined

  function tell(isAlone: boolean): void {
    if (isAlone !== hasSaidAlone) sayAlone(pair, isAlone)
    hasSaidAlone = isAlone
  }

  /** The server has confirmed commits that the replica may lack, or may do so without asking. */
  function reportAlone(): void {
    tell(usesNotice())
    whyNotAlone(pair)
  }

  /** Undefined unless it answers soon. While a question is open, no second one is asked. */
  async function readPartner(): Promise<DatabaseState | undefined> {
    if (asking !== undefined) return undefined
    asking = readOthers(pair, readState)
      .then(({ others }) => others.get(partner))
      .finally(() => (asking = undefined))
    return Promise.race([asking, pause(host.clock, everyMs).then(() => undefined)])
  }

  /** Returns why commits may not go on without the replica, if they should. */
  async function look(): Promise<string | undefined> {
    const record = recordOf(pair)
    // Work by hand can end the wait at any moment, also while tandemd is away.
    if (isMaintained()) whyNotAlone(pair)
    if (usesNotice()) await heedPartner()
    else tell(false)
    if (standingOf(pair) === 'none') record?.withdraw()
    else mayBeEndless = true
    if (stand() === 'not-held') watch.wasHeldUp = false
    const tells = usesNotice() && (hasSaidAlone || stand() !== 'not-held')
    if (!mayBeEndless && !tells) return void close()
    if (stand() === 'not-held' && standingOf(pair) !== 'none') return void (await checkWhileStopped())
    const [beganAtMs, wasHeld] = [host.clock.nowMs(), stand() === 'held']
    const waits = (await readWaits(await open(), settings)).filter(({ cause }) => cause === 'replica')
    const own = await readState(await open())
    if (isEnded) return undefined
    const { semiSync } = own
    wasEndless ||= semiSync?.isEndless === true
    const runsMs = waits.length === 0 ? undefined : Math.max(...waits.map(({ seconds }) => seconds)) * secondMs
    waitingSinceMs = runsMs === undefined ? undefined : (waitingSinceMs ?? ownMs(host.clock))
    // A statement may have run for long before its commit.
    const waitedMs = Math.min(runsMs ?? 0, ownMs(host.clock) - (waitingSinceMs ?? 0))
    isHeldUp = waitedMs >= secondMs
    watch.wasHeldUp = isHeldUp
    const isOverdue = waitedMs >= waitMs()
    if (tells) await keepNoticeTrue(own)
    if (standingOf(pair) === 'none') {
      record?.withdraw()
      await restoreTimeout(pair, await open(), own)
      mayBeEndless = wasEndless && (semiSync?.isEndless === true || runsMs !== undefined)
      return mayBeEndless && isOverdue && semiSync ? endWait(semiSync, overdueText()) : undefined
    }
    // In maintenance, only a wait that Tandem has made endless is its business.
    const isOurs = (): boolean => stand() === 'held' || (stand() === 'leave-alone' && semiSync?.isEndless === true)
    if (own.readOnly || !isOurs()) return undefined
    if (!semiSync?.sourceOn) return stand() === 'held' ? whileAlone(own) : whyNotAlone(pair)
    if (isOverdue) return endWait(semiSync, overdueText())
    if (record!.isPartnerGone()) return endWait(semiSync, 'its node is dead or has left')
    if (copyOf(pair)?.isPartnersInvalid()) return endWait(semiSync, 'its copy is invalid')
    const hasSlipped = hasUnacknowledged(pair, own)
    if (hasSlipped && isHeldUp) return endWait(semiSync, 'the server has confirmed some without it, as after a KILL')
    const differs = mayDiffer()
    if ((hasSlipped || differs) && record!.syncReport() !== 'alone') reportAlone()
    if (!semiSync.isEndless) {
      await execute(await open(), ...semiSyncOfPrimary(pair, semiSync.names, true))
      raisedAtMs = host.clock.nowMs()
      return undefined
    }
    if (record!.syncReport() === 'in-sync' && semiSync.clients > 0) return undefined
    const theirs = await readPartner()
    if (theirs === undefined || isEnded) return undefined
    // A former primary that will soon be a replica has semi-sync on as a source.
    if (theirs.semiSync?.replicaEnabled === false && !theirs.semiSync.sourceEnabled)
      return endWait(semiSync, 'it has switched semi-sync off')
    const mayTimeOut = runsMs !== undefined && beganAtMs - runsMs - secondMs < raisedAtMs
    if (differs || mayTimeOut || !confirmsFor(pair, theirs) || !(await hasReceived(theirs, own))) return undefined
    if (!wasHeld || stand() !== 'held') return undefined
    record!.foundInSync(beganAtMs)
    await settleUnacknowledged(pair, own)
    return undefined
  }

  async function keepNoticeTrue(own: DatabaseState): Promise<void> {
    const { readOnly, replica, semiSync } = own
    if (replica !== undefined) return tell(false)
    const confirmsAlone = (!readOnly && !semiSync?.sourceOn) || mayDiffer()
    if (confirmsAlone || hasUnacknowledged(pair, own)) tell(true)
    if (!hasSaidAlone || confirmsAlone || !semiSync?.clients) return
    const theirs = (await readOthers(pair, readState)).others.get(partner)
    if (theirs === undefined || isEnded || !hasReceivedAll(theirs, own)) return
    await settleUnacknowledged(pair, own)
    tell(false)
  }

  /** The notice ends with the life of its node, and the regular check may come too late for it. */
  async function heedPartner(): Promise<void> {
    const sighting = saysAlone(pair, partner) ? memory.sighting() : undefined
    if (sighting?.inSync) await recorded(pair, memory.saveSighting({ ...sighting, inSync: false }))
  }

  const waitMs = (): number => (standingOf(pair) === 'none' ? settings.commitWaitMs : settings.semiSyncTimeoutMs)

  const overdueText = (): string => `it has not answered for semi_sync_timeout (${exactSpan(waitMs())})`

  /** Under load a replica is always a moment behind. */
  async function hasReceived(theirs: DatabaseState, own: DatabaseState): Promise<boolean> {
    if (hasReceivedAll(theirs, own)) return true
    await pause(host.clock, soonMs)
    const later = await readPartner()
    return later !== undefined && !isEnded && hasReceivedAll(later, own)
  }

  async function endWait({ names }: SemiSync, cause: string): Promise<string | undefined> {
    const why = await letCommitsGo(pair, await open(), names)
    if (why === undefined) host.note(`${resource}: commits no longer wait for ${partner}, because ${cause}`)
    return why
  }

  /** Somebody else may have switched semi-sync off, or the server has started writable. */
  async function whileAlone({ semiSync }: DatabaseState): Promise<string | undefined> {
    const why = whyNotAlone(pair)
    if (why === undefined || semiSync === undefined) return why
    // After a timeout, only this makes the server wait again at once.
    const off = `SET GLOBAL ${semiSync.names.sourceEnabled}=OFF`
    await execute(await open(), [off], ...semiSyncOfPrimary(pair, semiSync.names, true))
    host.note(`${resource}: commits did not wait for ${partner}, so Tandem has switched semi-sync on`)
    return undefined
  }

  /** A stopped group confirms nothing. If the partner has all its commits, the group may start there. */
  async function checkWhileStopped(): Promise<void> {
    const record = recordOf(pair)!
    if (record.syncReport() === 'alone' || record.mayRunOnPartner()) record.withdraw()
    if (standingOf(pair) !== 'self' || record.isPartnerGone() || record.syncReport() !== undefined) return close()
    const beganAtMs = host.clock.nowMs()
    const own = await readState(await open())
    const theirs = own.readOnly ? await readPartner() : undefined
    if (theirs === undefined || isEnded || stand() !== 'not-held' || mayDiffer()) return
    if (includesAll(theirs.gtids, own.gtids) || hasReceivedAll(theirs, own)) record.foundInSync(beganAtMs)
  }

  return {
    async step() {
      isHeldUp = false
      const why = await look().catch((error: unknown) => {
        if (!(error instanceof DatabaseError)) throw error
        if (error.kind === 'not-running') mayBeEndless = false
        // A shutdown of the server can confirm waiting commits, and nobody can ask it afterwards.
        const isGone = error.kind === 'not-running' || error.isCutOff || error.errno === shutdownInProgress
        if (isGone && watch.wasHeldUp && !isEnded && (stand() === 'held' || isMaintained())) reportAlone()
        return void close() // the regular check reports that
      })
      if (isEnded) close()
      askedSinceMs = why === undefined ? undefined : (askedSinceMs ?? ownMs(host.clock))
      const isSlow = askedSinceMs !== undefined && ownMs(host.clock) - askedSinceMs >= 2 * secondMs
      watch.notAlone = isSlow && hasRecord(pair) ? `commits may not go on without ${partner}: ${why}` : undefined
      return (why === undefined && !isHeldUp) || isSlow ? everyMs : soonMs
    },
    end() {
      isEnded = true
      tell(false)
      close()
    },
  }
}
