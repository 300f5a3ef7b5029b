/** Settings that a reload has put into force: runs their trial (`core/lineTrial.ts`), and returns to former ones if it fails. */
import { randomUUID } from 'node:crypto'
import type { Group, GroupName } from '../common/types.ts'
import { listed } from '../common/words.ts'
import type { ConfigFiles } from '../config/inputs.ts'
import type { Settings } from '../config/settings.ts'
import type { Saved, Trials } from '../core/events.ts'
import {
  advanceTrial,
  beginTrial,
  isUndecided,
  type LineTrial,
  learnLook,
  type NewLine,
  reachedNow,
  whyWaiting,
} from '../core/lineTrial.ts'
import { continuedLines, runningGroups, serviceOnOtherStorage, trialsOf } from '../core/newLines.ts'
import { restoreScripts } from '../files/change.ts'
import type { OpenTrial } from '../files/openTrial.ts'
import type { Ending, TrialResult } from '../protocol/requests.ts'
import type { Complaint } from '../resources/run.ts'
import { pause } from '../system/clock.ts'
import type { Node } from './node.ts'
import type { Present } from './present.ts'
import type { FileWarnings } from './reload/fileWarnings.ts'
import { untilSettled, whyNotNow } from './reload/reload.ts'
import type { TakenBackNotice } from './reload/takenBack.ts'
import type { Startup } from './startup.ts'

/** Settings with all that belongs to them. */
export interface InForce {
  readonly settings: Settings
  readonly files: ConfigFiles | undefined
  readonly fileWarnings: FileWarnings
  readonly hasOldFiles: boolean
  /** Only on a way back: the stops of operators before the change. Those of the groups that it has removed count again. */
  readonly formerStops?: Saved['operatorStops']
}

/** All that a node gets from the one that it replaces, beside the saved state. */
export interface Handover extends InForce {
  readonly onTrial: Trials
  /** On a way back: its cause. */
  readonly takenBack?: string
  /** What the next tandemd needs to go on with the trial. */
  readonly trial?: OpenTrial | undefined
  /** Who has typed the reload. */
  readonly user?: string | undefined
}

export type Judged = Ending & TrialResult

export interface ChangeTools extends Pick<Startup, 'dirs' | 'journal' | 'stateFile'> {
  readonly present: Present
  /** Ends the present node, and starts the next one. */
  replace(handover: Handover): void
  /** The trial has ended, and the settings stay in force. */
  endTrial(): void
  /** A reload has begun, and has not replaced the node yet. */
  isApplying(): boolean
}

export interface PendingChange {
  /** That of the `tandem push` to which it belongs. */
  readonly id: string | undefined
  readonly node: Node
  /** Earlier settings, the last ones first. A failure here returns to the first. */
  readonly waysBack: readonly InForce[]
  trial(): LineTrial
  /** Set once the change has failed here, and was taken back. */
  notice(): TakenBackNotice | undefined
  /** If a start has to wait, the command gets its answer, and the trial goes on without it. See `whyWaiting`. */
  answer(awaitsPeers: boolean): Promise<Judged>
  /** For a failure on another node. Undefined: other settings are in force by now. */
  takeBack(cause: string, to?: InForce): Promise<Judged | undefined>
}

/** A fencing ends by itself, and a way back would be refused meanwhile. */
const fencingLimitMs = 60_000

async function firstComplaint(node: Node, group: Group, positions: readonly number[]): Promise<Complaint | undefined> {
  for (const at of positions) {
    const { status, isBroken, why = 'it does not run' } = await node.monitor(group, at)
    if (status === 'stopped' || isBroken) return { at, why }
  }
  return undefined
}

/** Advances the trial until it has no open line, or the node is replaced. */
function runTrial(node: Node, lines: readonly NewLine[], isReplaced: () => boolean) {
  const { clock } = node
  const running = { trial: beginTrial(lines, clock.nowMs()), ended: Promise.resolve(), untilDecided }

  async function advance(): Promise<void> {
    const [next, effects] = advanceTrial(running.trial, node.state(), clock.nowMs())
    running.trial = next
    for (const effect of effects) if (effect.type === 'release') node.endLineTrial(effect.group)
    for (const effect of effects) {
      if (effect.type !== 'look') continue
      const [beganMs, before] = [clock.nowMs(), node.state().groups.get(effect.group.name)!.run]
      const complaint = await firstComplaint(node, effect.group, effect.positions)
      const { job, up } = node.state().groups.get(effect.group.name)!.run
      // A resource that the core has stopped meanwhile has not failed.
      if (!isReplaced() && job === undefined && up === before.up)
        running.trial = learnLook(running.trial, effect.group, complaint, beganMs, clock.nowMs())
    }
  }

  async function run(): Promise<void> {
    const slowerAtMs = clock.nowMs() + 10_000 // a trial may wait for hours
    while (!isReplaced() && (await advance().then(() => 'open' in running.trial)))
      await pause(clock, isUndecided(running.trial) && clock.nowMs() < slowerAtMs ? 20 : 250)
  }

  /** Resolves to a sentence if a group of this node has to wait. */
  async function untilDecided(awaitsPeers: boolean): Promise<string | undefined> {
    const asking = { askedAtMs: clock.nowMs(), awaitsPeers }
    for (; isUndecided(running.trial) && !isReplaced(); await pause(clock, 20)) {
      const why = whyWaiting(running.trial, node.state(), asking, clock.nowMs())
      if (why !== undefined) return why
    }
    return undefined
  }

  running.ended = run()
  return running
}

/** Undefined if a way back needs what only this tandemd knows: the stops of removed groups, or which storage was used. */
export function openTrialOf(
  next: Settings,
  { settings, files }: InForce,
  lines: readonly NewLine[],
): OpenTrial | undefined {
  const whole = new Map(next.groups.map(({ name, resources }) => [name, resources.length]))
  const isPlain =
    settings.groups.every(({ name }) => whole.has(name)) &&
    !next.groups.some(group => serviceOnOtherStorage(group, whole, settings.groups))
  if (!isPlain || files === undefined || lines.length === 0) return undefined
  const { haCf, haResources, agentsIni } = files
  const former = { haCf: haCf.text ?? '', haResources: haResources.text ?? '', agentsIni: agentsIni?.text }
  return { version: 1, former, lines: [...lines] }
}

export function startChange(
  { dirs, journal, stateFile, present, replace, endTrial, isApplying }: ChangeTools,
  { id, waysBack, lines }: Pick<PendingChange, 'id' | 'waysBack'> & { readonly lines: readonly NewLine[] },
): PendingChange {
  const node = present.node!
  const isReplaced = (one = node): boolean => present.node !== one || present.isEnding === true
  const running = runTrial(node, lines, isReplaced)
  let wayBack: Promise<Judged | undefined> | undefined
  let notice: TakenBackNotice | undefined
  const ended = running.ended.then(() => {
    if (running.trial.phase === 'going-back') wayBack ??= goBackNow(running.trial.cause, waysBack[0]!, true)
    else if (lines.length > 0 && !isReplaced()) endTrial()
  })

  async function goBackNow(cause: string, to: InForce, hasFailedHere: boolean): Promise<Judged | undefined> {
    const { reached } = running.trial
    running.trial = { phase: 'going-back', cause, reached }
    try {
      while (isApplying()) await pause(node.clock, 50)
      return isReplaced() ? undefined : await goBack(cause, to, hasFailedHere)
    } finally {
      running.trial = { phase: 'done', reached }
    }
  }

  async function goBack(cause: string, to: InForce, hasFailedHere: boolean): Promise<Judged> {
    for (const endMs = node.clock.nowMs() + fencingLimitMs; node.fencingUnderWay?.() && node.clock.nowMs() < endMs;)
      await pause(node.clock, 100)
    await untilSettled(node)
    const former = { ...to.settings, formerStops: to.formerStops, isWayBack: true }
    const reached = reachedNow(node.state(), running.trial.reached, hasFailedHere)
    const onOtherStorage = (group: Group): string | undefined => serviceOnOtherStorage(group, reached, former.groups)
    const service = present.settings.groups.map(onOtherStorage).find(Boolean)
    const against =
      service === undefined
        ? ((await whyNotNow(node, stateFile, present.settings, former, () => {})) ?? (await node.stopRemoved(former)))
        : `${service} has already run on other storage, and may have written there; correct the line, or save what it has written and write the former line again, then type: tandem reload`
    if (against !== undefined || present.isEnding) {
      await untilSettled(node) // a status check follows a failed stop
      for (const group of present.settings.groups)
        if (lines.some(line => line.isOwn && line.group === group.name))
          node.endLineTrial(group.name, onOtherStorage(group) !== undefined)
      if (!present.isEnding) endTrial()
      const text = `${cause}; the new line stays in force, because ${against ?? 'tandemd is ending'}`
      journal.say('ERROR', text)
      return { code: 1, text }
    }
    journal.say('ERROR', `${cause}; Tandem takes the change back`)
    if (id !== undefined)
      await restoreScripts(dirs, id, text => journal.say('ERROR', text)).catch((error: Error) =>
        journal.say('ERROR', `the former scripts cannot be written: ${error.message}`),
      )
    const ran = continuedLines(node.state(), former.groups)
    if (hasFailedHere)
      notice = {
        id: randomUUID().slice(0, 8),
        from: present.settings.groupsDigest,
        to: former.groupsDigest,
        why: cause,
      }
    replace({
      ...to,
      onTrial: trialsOf(node.state(), former.groups, ran),
      takenBack: `${cause}; so the former lines of haresources are in force again`,
    })
    return { code: 1, text: `${cause}; the change was taken back${await outcomeFor(ran)}`, isTakenBack: true }
  }

  /** The former lines get a trial too, so that their groups stay on this node. There is no way back from it. */
  async function outcomeFor(ran: readonly GroupName[]): Promise<string> {
    const next = present.node!
    const trials = ran.map(group => {
      const its = runTrial(next, [{ group, starts: [], isOwn: true }], () => isReplaced(next))
      void its.ended.then(() => its.trial.phase === 'going-back' && next.endLineTrial(group))
      return its
    })
    await Promise.all(trials.map(one => one.untilDecided(false)))
    const down = ran.filter(group => !runningGroups(next.state()).some(({ name }) => name === group))
    if (down.length > 0) return `, and ${listed(down)} does not run here again yet; to see why, type: tandem status`
    if (ran.length === 0) return ''
    return `, and ${listed(ran)} ${ran.length === 1 ? 'runs with the former line' : 'run with the former lines'}`
  }

  return {
    id,
    node,
    waysBack,
    trial: () => running.trial,
    notice: () => notice,
    async answer(awaitsPeers) {
      const waiting = await running.untilDecided(awaitsPeers)
      if (waiting !== undefined) return { code: 0, text: `reloaded, but ${waiting}`, isWaiting: true }
      const { trial } = running
      if (trial.phase === 'going-back') await ended
      return (
        (await wayBack) ??
        (trial.phase === 'going-back' ? { code: 1, text: trial.cause } : { code: 0, text: 'reloaded' })
      )
    },
    async takeBack(cause, to = waysBack[0]!) {
      if (running.trial.phase === 'going-back') await ended
      else if (!isReplaced()) wayBack = goBackNow(cause, to, false)
      return wayBack
    },
  }
}
