/**
 * Applies changed configuration files, or refuses them and keeps the old settings. On success a new `Node` replaces the old one. It
 * first checks which resources are running, so that it does not start them again.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ConfigProblem } from '../config/problem.ts'
import type { Settings } from '../config/settings.ts'
import { changedFilesProblem, oldFilesProblem, problemLine, type ReadFiles } from '../files/configuration.ts'
import type { Outcome } from '../protocol/requests.ts'
import type { Present } from './present.ts'
import { untilSettled, whyNotNow, whyTooLarge } from './reload/reload.ts'
import type { Startup } from './startup.ts'

export interface Reloader {
  /** @param isStrict refuse doubtful lines. Only an operator's reload does: files that start tandemd must also take effect. */
  reload(tell: (text: string) => void, isStrict?: boolean): Promise<Reloaded>
  /**
   * Applies files that were changed while tandemd was not running. tandemd has started with its copy of the old files, and now
   * reloads. So an operator cannot bypass the safety checks of a reload by restarting tandemd.
   */
  applyChanged(): Promise<void>
  isReloading(): boolean
}

interface Reloaded extends Outcome {
  readonly problems: readonly ConfigProblem[]
}

/** @param replace ends the present node, and starts one with the settings that have passed all checks. */
export function newReloader(
  { journal, stateFile, read }: Startup,
  present: Present,
  replace: (next: Settings, found: ReadFiles) => void,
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

  async function reload(tell: (text: string) => void, isStrict = false): Promise<Reloaded> {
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
      const trouble = await old.stopRemoved(next)
      if (trouble !== undefined) return refuse(1, trouble)
      if (present.isEnding) return ending()
    } finally {
      reloading = false
    }
    replace(next, found)
    return { code: 0, text: 'reloaded', problems }
  }

  async function applyChanged(): Promise<void> {
    const started = present.node!
    await untilSettled(started)
    while (reloading) await sleep(100)
    if (present.node !== started) return // `tandem reload` has applied the files already
    const { code, text } = await reload(note => journal.say('info', note))
    if (code !== 0) present.notInForce = changedFilesProblem(text)
  }

  return { reload, applyChanged, isReloading: () => reloading }
}
