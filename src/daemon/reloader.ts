/**
 * Applies changed configuration files, or refuses them and keeps the old settings. On success a new `Node` replaces the old one. It
 * first checks which resources are running, so that it does not start them again. If a group that ran does not run with its new line,
 * the old settings come back.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { GroupName } from '../common/types.ts'
import { listed } from '../common/words.ts'
import type { ConfigProblem } from '../config/problem.ts'
import type { Settings } from '../config/settings.ts'
import { type LinePlan, planOf, serviceOnOtherStorage } from '../core/newLines.ts'
import { changedFilesProblem, oldFilesProblem, problemLine, type ReadFiles } from '../files/configuration.ts'
import type { Outcome } from '../protocol/requests.ts'
import type { Node } from './node.ts'
import type { Present } from './present.ts'
import { judgeable, type LineFailure, notRunningAgain, planText, tryLines } from './reload/newLines.ts'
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

/** Ends the node with the new settings, and starts one with the former ones. */
export type TakeBack = (why: string) => void

/** @param replace ends the present node, and starts one with the settings that have passed all checks. */
export function newReloader(
  { journal, stateFile, read }: Startup,
  present: Present,
  replace: (next: Settings, found: ReadFiles, onTrial: readonly GroupName[]) => TakeBack,
): Reloader {
  let reloading = false
  /** The reloads read the files one after the other, so that the last one has the newest files. */
  let reading: Promise<unknown> = Promise.resolve()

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
      const why = whyTooLarge(was, next) ?? (await whyNotNow(old, stateFile, was, next, tell))
      if (why !== undefined) return refuse(4, why)
      const invalid = isStrict ? await whyInvalid(old, next) : undefined
      if (invalid !== undefined) return refuse(1, invalid)
      const late = await whyRefusedWhenIdle(old, next)
      if (late !== undefined) return refuse(4, late)
      const plans = planOf(old.state(), next.groups)
      for (const one of plans) tell(planText(one, was.self))
      const ran = was.groups.filter(({ name, resources }) => old.state().groups.get(name)!.run.up === resources.length)
      const trouble = await old.stopRemoved({ ...next, assumesStopped })
      if (trouble !== undefined) return refuse(1, trouble)
      if (present.isEnding) return ending()
      const onTrial = plans.flatMap(({ group, isOnTrial }) => (isOnTrial ? group : []))
      const change = { was, plans, ran: ran.map(({ name }) => name), takeBack: replace(next, found, onTrial) }
      return { ...(await judge(change, tell)), problems }
    } finally {
      reloading = false
    }
  }

  /** If a start has to wait, the reload ends, and the trial goes on without it. */
  function judge(change: Change, tell: (text: string) => void): Promise<Omit<Reloaded, 'problems'>> {
    const node = present.node!
    const isOver = (): boolean => present.node !== node || present.isEnding === true
    return new Promise(resolve => {
      let isAlone = false
      function onWaiting(why: string): void {
        isAlone = true
        resolve({ code: 0, text: `reloaded, but ${why}` })
      }
      void tryLines(node, change.plans, isOver, onWaiting).then(async failure => {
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
    { was, plans, ran, takeBack }: Change,
    { group, why }: LineFailure,
    tell: (text: string) => void,
  ): Promise<Omit<Reloaded, 'problems'>> {
    const cause = `${group} does not run with its new line: ${why}`
    await untilSettled(node)
    const former = { ...was, isWayBack: true }
    const service = serviceOnOtherStorage(node.state(), plans, was.groups)
    const against =
      service === undefined
        ? ((await whyNotNow(node, stateFile, present.settings, former, tell)) ?? (await node.stopRemoved(former)))
        : `${service} has already run on other storage, and may have written there; correct the line, or save what it has written and write the former line again, then type: tandem reload`
    if (against !== undefined || present.isEnding) {
      await untilSettled(node) // a status check follows a failed stop
      for (const one of plans) if (one.isOnTrial) node.endLineTrial(one.group)
      const text = `${cause}; the new line stays in force, because ${against ?? 'tandemd is ending'}`
      journal.say('ERROR', text)
      return { code: 1, text }
    }
    journal.say('ERROR', `${cause}; Tandem takes the change back`)
    takeBack(`${cause}; so the former lines of haresources are in force again`)
    const back = present.node!
    const down = await notRunningAgain(back, ran, () => present.node !== back)
    const result =
      down.length === 0
        ? `${ran.includes(group) ? group : listed(ran)} runs with the former line`
        : `${listed(down)} does not run here again yet; to see why, type: tandem status`
    return { code: 1, text: `${cause}; the change was taken back, and ${result}`, isTakenBack: true }
  }

  async function plan(folder?: string): ReturnType<Reloader['plan']> {
    const found = await read(true, undefined, folder)
    if ('failure' in found) return { code: 1, text: found.failure, problems: [], plan: [] }
    const { settings: next, problems } = found
    if (next === undefined) return { code: 1, text: 'the files have errors', problems, plan: [] }
    const [node, was] = [present.node!, present.settings]
    const why = whyTooLarge(was, next) ?? (await whyRefusedWhenIdle(node, next))
    const invalid = why === undefined ? await whyInvalid(node, next) : undefined
    const lines = planOf(node.state(), next.groups).map(one => planText(one, was.self))
    return {
      code: why !== undefined ? 4 : invalid !== undefined ? 1 : 0,
      text: why ?? invalid ?? '',
      problems,
      plan: lines,
    }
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
  readonly plans: readonly LinePlan[]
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
