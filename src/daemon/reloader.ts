/**
 * Applies changed configuration files, or refuses them and keeps the old settings. On success a new `Node` replaces the old one. It
 * first checks which resources are running, so that it does not start them again. If a group that ran does not run with its new line,
 * the old settings come back.
 */
import type { GroupName } from '../common/types.ts'
import { listed } from '../common/words.ts'
import type { ConfigProblem } from '../config/problem.ts'
import type { Settings } from '../config/settings.ts'
import type { Trials } from '../core/events.ts'
import { whyNotBesideTrial } from '../core/newFiles.ts'
import { type LinePlan, planOf, runningGroups, serviceOnOtherStorage, trialsOf } from '../core/newLines.ts'
import { stopsToSave } from '../core/operatorStops.ts'
import { restoreScripts } from '../files/change.ts'
import { changedFilesProblem, oldFilesProblem, problemLine, type ReadFiles } from '../files/configuration.ts'
import type { ControlRequest, Outcome, TrialResult } from '../protocol/requests.ts'
import { pause } from '../system/clock.ts'
import type { Node } from './node.ts'
import type { Present } from './present.ts'
import { judgeable, planLines, tryLines, whenWaiting } from './reload/newLines.ts'
import {
  connectionChanges,
  type NextSettings,
  untilSettled,
  whyNotNow,
  whyRefusedWhenIdle,
  whyTooLarge,
} from './reload/reload.ts'
import type { Startup } from './startup.ts'

export interface Reloader {
  /** @param isStrict refuse doubtful lines. Only an operator's reload does: files that start tandemd must also take effect. */
  reload(
    tell: (text: string) => void,
    isStrict?: boolean,
    more?: Pick<ReloadRequest, 'assumesStopped' | 'id'>,
  ): Promise<Reloaded>
  /** The result of the reload with that id, after the other nodes have reloaded too. */
  resultOf(id: string): Promise<Judged>
  /** Returns to the settings before the reload with that id, because the change has failed on another node. */
  undo(id: string, why: string): Promise<Outcome>
  /** What a reload would do, with the files in that folder or in the usual one. Changes nothing. */
  plan(folder?: string): Promise<Reloaded & { readonly plan: readonly string[] }>
  /**
   * Applies files that were changed while tandemd was not running. tandemd has started with its copy of the old files, and now
   * reloads. So an operator cannot bypass the safety checks of a reload by restarting tandemd.
   */
  applyChanged(): Promise<void>
  isReloading(): boolean
}

type ReloadRequest = ControlRequest<'reload'>
type Judged = Outcome & TrialResult
type Reloaded = Judged & { readonly problems: readonly ConfigProblem[] }

/** Ends the node with the new settings, and starts one with the former ones. */
export type TakeBack = (why: string, former: NextSettings, onTrial: Trials) => void

/** @param replace ends the present node, and starts one with the settings that have passed all checks. */
export function newReloader(
  { dirs, journal, stateFile, read }: Startup,
  present: Present,
  replace: (next: Settings, found: ReadFiles, onTrial: Trials) => TakeBack,
): Reloader {
  let reloading = false
  /** The reloads read the files one after the other, so that the last one has the newest files. */
  let reading: Promise<unknown> = Promise.resolve()
  let last: Applied | undefined

  const sleep = (ms: number): Promise<void> => pause(present.node!.clock, ms)

  function refusal(code: number, text: string, problems: readonly ConfigProblem[] = []): Reloaded {
    journal.say('ERROR', `reload refused: ${text}`)
    for (const problem of problems.filter(({ level }) => level === 'error')) journal.say('ERROR', problemLine(problem))
    return { code, text, problems }
  }
  const underWay = () => refusal(4, 'another reload is under way; when it is over, type "tandem reload" again')
  const ending = () => refusal(4, 'tandemd is ending; its next start reads the files')

  /** Undefined: the previous reload is still under way. Most reloads end at once after their reading. */
  async function readForReload(isStrict: boolean) {
    for (let waits = 0; reloading && waits < 20; waits++) await sleep(50)
    if (reloading) return undefined
    return read(isStrict)
  }

  /** What speaks against settings that have no errors, as far as this node can tell without touching anything. */
  async function whyNotEvenTried(node: Node, next: Settings, isStrict: boolean): Promise<Outcome | undefined> {
    const was = present.settings
    const hasOtherChanges = was.configDigest !== next.configDigest || connectionChanges(was, next).length > 0
    const why =
      whyTooLarge(was, next) ??
      whyNotBesideTrial(node.state(), next.groups, hasOtherChanges) ??
      node.fencingUnderWay?.() ??
      (await whyRefusedWhenIdle(node, next))
    if (why !== undefined) return { code: 4, text: why }
    const invalid = isStrict ? await whyInvalid(node, next) : undefined
    return invalid === undefined ? undefined : { code: 1, text: invalid }
  }

  async function reload(
    tell: (text: string) => void,
    isStrict = false,
    { assumesStopped, id }: Pick<ReloadRequest, 'assumesStopped' | 'id'> = {},
  ): Promise<Reloaded> {
    if (reloading) return underWay()
    const mine = reading.then(() => readForReload(isStrict))
    reading = mine
    const found = await mine
    if (found === undefined || reloading) return underWay()
    const [old, was] = [present.node!, present.settings]
    const problems = 'failure' in found ? [] : found.problems
    const refuse = (code: number, why: string) => refusal(code, `${why}; the old settings stay`, problems)
    if (present.isEnding) return ending()
    if ('failure' in found) return refuse(1, found.failure)
    const next = found.settings
    if (next === undefined) {
      if (old.state().config.oldFiles) present.notInForce = oldFilesProblem(problems)
      return refuse(1, 'the files have errors')
    }
    reloading = true
    try {
      const against = await whyNotEvenTried(old, next, isStrict)
      if (against !== undefined) return refuse(against.code, against.text)
      const why = await whyNotNow(old, stateFile, was, next, tell)
      if (why !== undefined) return refuse(4, why)
      const plans = planOf(old.state(), next.groups)
      for (const line of planLines(old.state(), next, plans)) tell(line)
      const ran = runningGroups(old.state()).map(({ name }) => name)
      // Lines that have not run yet are nothing to return to.
      const untried = last?.node === old && last.result === undefined ? last.wayBack : undefined
      const trouble = await old.stopRemoved({ ...next, assumesStopped: assumesStopped === true })
      if (trouble !== undefined) return refuse(1, trouble)
      if (present.isEnding) return ending()
      const tried = plans.filter(({ isOnTrial }) => isOnTrial)
      const names = tried.map(({ group }) => group)
      const takeBack = replace(next, found, trialsOf(old.state(), next.groups, names))
      last = {
        id,
        node: present.node!,
        tried,
        wayBack: untried ?? { was: { ...was, formerHalts: stopsToSave(old.state()) }, ran, takeBack },
        tell,
        isAwaited: true,
      }
      void judge(last)
      const result = await untilJudged(last, false)
      last.isAwaited = false
      return { ...result, ...(was.groupsDigest !== next.groupsDigest && { hasNewLines: true }), problems }
    } finally {
      reloading = false
    }
  }

  const isReplaced = (node: Node): boolean => present.node !== node || present.isEnding === true

  async function judge(applied: Applied): Promise<void> {
    const failure = await tryLines(applied.node, applied.tried, () => isReplaced(applied.node))
    if (failure === undefined) applied.result ??= { code: 0, text: 'reloaded' }
    else await goBackOnce(applied, `${failure.group} does not run with its new line: ${failure.why}`)
  }

  /** If a start has to wait, the command ends, and the trial goes on without it. */
  async function untilJudged(applied: Applied, awaitsPeers: boolean): Promise<Judged> {
    const isOver = (): boolean => applied.result !== undefined || applied.isGoingBack === true
    const waiting = await whenWaiting(applied.node, awaitsPeers, isOver)
    if (waiting !== undefined) return { code: 0, text: `reloaded, but ${waiting}`, isWaiting: true }
    while (applied.result === undefined || applied.isGoingBack) await sleep(20)
    return applied.result
  }

  async function goBackOnce(applied: Applied, cause: string): Promise<void> {
    while (reloading && !applied.isAwaited) await sleep(50)
    if (isReplaced(applied.node)) {
      applied.result ??= { code: 1, text: cause }
      return
    }
    const { isAwaited } = applied
    reloading = applied.isGoingBack = true
    try {
      applied.result = await goBack(applied, cause)
    } finally {
      applied.isGoingBack = false
      if (!isAwaited) reloading = false
    }
  }

  async function goBack({ node, tried, wayBack, ...applied }: Applied, cause: string): Promise<Judged> {
    const { was, ran, takeBack } = wayBack
    await untilSettled(node)
    const former = { ...was, isWayBack: true }
    const service = serviceOnOtherStorage(node.state(), tried, was.groups)
    const tell = applied.isAwaited ? applied.tell : () => {}
    const against =
      service === undefined
        ? ((await whyNotNow(node, stateFile, present.settings, former, tell)) ?? (await node.stopRemoved(former)))
        : `${service} has already run on other storage, and may have written there; correct the line, or save what it has written and write the former line again, then type: tandem reload`
    if (against !== undefined || present.isEnding) {
      await untilSettled(node) // a status check follows a failed stop
      for (const one of tried)
        node.endLineTrial(one.group, serviceOnOtherStorage(node.state(), [one], was.groups) !== undefined)
      const text = `${cause}; the new line stays in force, because ${against ?? 'tandemd is ending'}`
      journal.say('ERROR', text)
      return { code: 1, text }
    }
    journal.say('ERROR', `${cause}; Tandem takes the change back`)
    if (applied.id !== undefined)
      await restoreScripts(dirs, applied.id).catch((error: Error) =>
        journal.say('ERROR', `the former scripts cannot be written: ${error.message}`),
      )
    takeBack(
      `${cause}; so the former lines of haresources are in force again`,
      former,
      trialsOf(node.state(), was.groups, ran),
    )
    const down = await notRunningAgain(present.node!, ran)
    const result =
      down.length === 0
        ? `${listed(ran)} ${ran.length === 1 ? 'runs with the former line' : 'run with the former lines'}`
        : `${listed(down)} does not run here again yet; to see why, type: tandem status`
    return { code: 1, text: `${cause}; the change was taken back, and ${result}`, isTakenBack: true }
  }

  /** The former lines get a trial too, so that their groups stay on this node. There is no way back from it. */
  async function notRunningAgain(node: Node, ran: readonly GroupName[]): Promise<readonly GroupName[]> {
    let open = ran.length
    for (const group of ran)
      void tryLines(node, [{ group, starts: [] }], () => isReplaced(node)).then(failure => {
        if (failure !== undefined) node.endLineTrial(group)
        open--
      })
    await whenWaiting(node, false, () => open === 0)
    const running = runningGroups(node.state())
    return ran.filter(group => !running.some(({ name }) => name === group))
  }

  const resultOf = async (id: string): Promise<Judged> =>
    last?.id === id ? untilJudged(last, true) : { code: 0, text: 'reloaded' }

  async function undo(id: string, why: string): Promise<Outcome> {
    const applied = last
    if (applied?.id !== id) return { code: 0, text: '' }
    await goBackOnce(applied, why)
    return isReplaced(applied.node) ? { code: 0, text: '' } : applied.result!
  }

  async function plan(folder?: string): ReturnType<Reloader['plan']> {
    const found = await read(true, undefined, folder)
    if ('failure' in found) return { code: 1, text: found.failure, problems: [], plan: [] }
    const { settings: next, problems } = found
    if (next === undefined) return { code: 1, text: 'the files have errors', problems, plan: [] }
    const node = present.node!
    const { code = 0, text = '' } = (await whyNotEvenTried(node, next, true)) ?? {}
    // With a folder, `tandem push` or `tandem node` asks, and has compared the keys and links itself.
    const connection = (folder === undefined ? connectionChanges(present.settings, next) : []).map(
      ({ what }) => `${next.self} first tries ${what}, and refuses the reload if a running node is not heard then`,
    )
    const lines = planLines(node.state(), next, planOf(node.state(), next.groups))
    return { code, text, problems, plan: [...connection, ...lines] }
  }

  async function applyChanged(): Promise<void> {
    const started = present.node!
    await untilSettled(started)
    while (reloading) await sleep(100)
    if (present.node !== started) return // `tandem reload` has applied the files already
    const { code, text } = await reload(note => journal.say('info', note))
    if (code !== 0) present.notInForce = changedFilesProblem(text)
  }

  return { reload, resultOf, undo, plan, applyChanged, isReloading: () => reloading }
}

/** A reload that has replaced the node. */
interface Applied {
  /** That of the `tandem push` to which it belongs. */
  readonly id: string | undefined
  readonly node: Node
  /** The plans of the groups on trial. */
  readonly tried: readonly LinePlan[]
  /** `ran`: the groups that ran here with the settings `was`. */
  readonly wayBack: { readonly was: NextSettings; readonly ran: readonly GroupName[]; readonly takeBack: TakeBack }
  readonly tell: (text: string) => void
  /** The reload has not answered yet. */
  isAwaited: boolean
  isGoingBack?: boolean
  result?: Judged
}

async function whyInvalid(node: Node, next: Settings): Promise<string | undefined> {
  for (const [group, resource] of judgeable(node.state(), next.groups, planOf(node.state(), next.groups))) {
    const why = await node.validate(resource, group, next)
    if (why !== undefined) return `the agent of ${resource.name} refuses it on ${next.self}: ${why}`
  }
  return undefined
}
