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
import { type LinePlan, planOf, runningGroups, serviceOnOtherStorage, trialsOf } from '../core/newLines.ts'
import { changedFilesProblem, oldFilesProblem, problemLine, type ReadFiles } from '../files/configuration.ts'
import type { Outcome } from '../protocol/requests.ts'
import { pause } from '../system/clock.ts'
import type { Node } from './node.ts'
import type { Present } from './present.ts'
import { judgeable, type LineFailure, planText, tryLines } from './reload/newLines.ts'
import { untilSettled, whyNotNow, whyRefusedWhenIdle, whyTooLarge } from './reload/reload.ts'
import type { Startup } from './startup.ts'

export interface Reloader {
  /** @param isStrict refuse doubtful lines. Only an operator's reload does: files that start tandemd must also take effect. */
  reload(tell: (text: string) => void, isStrict?: boolean, assumesStopped?: boolean): Promise<Reloaded>
  /** What a reload would do, with the files in that folder or in the usual one. Changes nothing. */
  plan(folder?: string): Promise<Reloaded & { readonly plan: readonly string[] }>
  /**
   * Applies files that were changed while tandemd was not running. tandemd has started with its copy of the old files, and now
   * reloads. So an operator cannot bypass the safety checks of a reload by restarting tandemd.
   */
  applyChanged(): Promise<void>
  isReloading(): boolean
}

interface Reloaded extends Outcome {
  readonly problems: readonly ConfigProblem[]
  readonly isTakenBack?: boolean
}

type Judged = Omit<Reloaded, 'problems'>

/** Ends the node with the new settings, and starts one with the former ones. */
export type TakeBack = (why: string, onTrial: Trials) => void

/** @param replace ends the present node, and starts one with the settings that have passed all checks. */
export function newReloader(
  { journal, stateFile, read }: Startup,
  present: Present,
  replace: (next: Settings, found: ReadFiles, onTrial: Trials) => TakeBack,
): Reloader {
  let reloading = false
  /** The reloads read the files one after the other, so that the last one has the newest files. */
  let reading: Promise<unknown> = Promise.resolve()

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
    const why =
      whyTooLarge(present.settings, next) ?? node.fencingUnderWay?.() ?? (await whyRefusedWhenIdle(node, next))
    if (why !== undefined) return { code: 4, text: why }
    const invalid = isStrict ? await whyInvalid(node, next) : undefined
    return invalid === undefined ? undefined : { code: 1, text: invalid }
  }

  async function reload(tell: (text: string) => void, isStrict = false, assumesStopped = false): Promise<Reloaded> {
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
      for (const one of plans) tell(planText(one, was.self))
      const ran = runningGroups(old.state()).map(({ name }) => name)
      const trouble = await old.stopRemoved({ ...next, assumesStopped })
      if (trouble !== undefined) return refuse(1, trouble)
      if (present.isEnding) return ending()
      const tried = plans.filter(({ isOnTrial }) => isOnTrial)
      const names = tried.map(({ group }) => group)
      const takeBack = replace(next, found, trialsOf(old.state(), next.groups, names))
      return { ...(await judge({ was, tried, ran, takeBack }, tell)), problems }
    } finally {
      reloading = false
    }
  }

  /** If a start has to wait, the reload ends, and the trial goes on without it. */
  function judge(change: Change, tell: (text: string) => void): Promise<Judged> {
    const node = present.node!
    const isOver = (): boolean => present.node !== node || present.isEnding === true
    return new Promise(resolve => {
      let isAlone = false
      function onWaiting(group: GroupName, cause: string): void {
        isAlone = true
        resolve({ code: 0, text: `reloaded, but ${group} does not run with its new line yet${cause}` })
      }
      void tryLines(node, change.tried, isOver, onWaiting).then(async failure => {
        if (failure === undefined) return resolve({ code: 0, text: 'reloaded' })
        while (isAlone && reloading) await sleep(50)
        if (isOver()) return resolve({ code: 1, text: failure.why })
        reloading = true
        resolve(await goBack(node, change, failure, isAlone ? () => {} : tell))
        if (isAlone) reloading = false
      })
    })
  }

  async function goBack(
    node: Node,
    { was, tried, ran, takeBack }: Change,
    { group, why }: LineFailure,
    tell: (text: string) => void,
  ): Promise<Judged> {
    const cause = `${group} does not run with its new line: ${why}`
    await untilSettled(node)
    const former = { ...was, isWayBack: true }
    const service = serviceOnOtherStorage(node.state(), tried, was.groups)
    const against =
      service === undefined
        ? ((await whyNotNow(node, stateFile, present.settings, former, tell)) ?? (await node.stopRemoved(former)))
        : `${service} has already run on other storage, and may have written there; correct the line, or save what it has written and write the former line again, then type: tandem reload`
    if (against !== undefined || present.isEnding) {
      await untilSettled(node) // a status check follows a failed stop
      for (const one of tried) node.endLineTrial(one.group)
      const text = `${cause}; the new line stays in force, because ${against ?? 'tandemd is ending'}`
      journal.say('ERROR', text)
      return { code: 1, text }
    }
    journal.say('ERROR', `${cause}; Tandem takes the change back`)
    takeBack(`${cause}; so the former lines of haresources are in force again`, trialsOf(node.state(), was.groups, ran))
    const down = await notRunningAgain(present.node!, ran)
    const result =
      down.length === 0
        ? `${ran.includes(group) ? group : listed(ran)} runs with the former line`
        : `${listed(down)} does not run here again yet; to see why, type: tandem status`
    return { code: 1, text: `${cause}; the change was taken back, and ${result}`, isTakenBack: true }
  }

  /** The former lines get a trial too, so that their groups stay on this node. There is no way back from it. */
  async function notRunningAgain(node: Node, ran: readonly GroupName[]): Promise<readonly GroupName[]> {
    const isOver = (): boolean => present.node !== node || present.isEnding === true
    const tryAgain = (group: GroupName): Promise<void> =>
      new Promise(resolve => {
        void tryLines(node, [{ group, starts: [] }], isOver, () => resolve()).then(failure => {
          if (failure !== undefined) node.endLineTrial(group)
          resolve()
        })
      })
    await Promise.all(ran.map(tryAgain))
    const running = runningGroups(node.state())
    return ran.filter(group => !running.some(({ name }) => name === group))
  }

  async function plan(folder?: string): ReturnType<Reloader['plan']> {
    const found = await read(true, undefined, folder)
    if ('failure' in found) return { code: 1, text: found.failure, problems: [], plan: [] }
    const { settings: next, problems } = found
    if (next === undefined) return { code: 1, text: 'the files have errors', problems, plan: [] }
    const node = present.node!
    const { code = 0, text = '' } = (await whyNotEvenTried(node, next, true)) ?? {}
    return { code, text, problems, plan: planOf(node.state(), next.groups).map(one => planText(one, next.self)) }
  }

  async function applyChanged(): Promise<void> {
    const started = present.node!
    await untilSettled(started)
    while (reloading) await sleep(100)
    if (present.node !== started) return // `tandem reload` has applied the files already
    const { code, text } = await reload(note => journal.say('info', note))
    if (code !== 0) present.notInForce = changedFilesProblem(text)
  }

  return { reload, plan, applyChanged, isReloading: () => reloading }
}

/** A reload that has replaced the node. */
interface Change {
  readonly was: Settings
  /** The plans of the groups on trial. */
  readonly tried: readonly LinePlan[]
  /** The groups that ran here before. */
  readonly ran: readonly GroupName[]
  readonly takeBack: TakeBack
}

async function whyInvalid(node: Node, next: Settings): Promise<string | undefined> {
  for (const [group, resource] of judgeable(node.state(), next.groups, planOf(node.state(), next.groups))) {
    const why = await node.validate(resource, group, next)
    if (why !== undefined) return `the agent of ${resource.name} refuses it on ${next.self}: ${why}`
  }
  return undefined
}
