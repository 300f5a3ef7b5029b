/**
 * Forecasts what a cluster does after failures and orders. The real core decides on each simulated node; begin here to read this
 * folder. The same model and actions always give the same forecast.
 */
import type { Model } from '../common/model.ts'
import { awaitsReturn } from '../core/moveHistory.ts'
import { nextAttempt } from '../core/retries.ts'
import { answersOf } from './answers.ts'
import { assumptionsOf } from './assumptions.ts'
import { choiceOf } from './choices.ts'
import type { SimHost } from './hosts/types.ts'
import { perform } from './perform.ts'
import { Recording } from './recording.ts'
import { setUp } from './setUp.ts'
import type { Forecast, TimedAction } from './types.ts'
import type { ForecastWorld } from './world.ts'

/** A forecast ends this long after its last action at the latest. */
const longestMs = 15 * 60_000
/** A time line goes on for this long after the last change, so that the end state can be seen. */
const tailMs = 5_000

/**
 * @param actions in any order. They must name parts of the model; `choicesOf` lists them.
 * @param sinceMs the answers describe the time from here on.
 */
export function forecast(model: Model, actions: readonly TimedAction[], sinceMs = 0): Forecast {
  const world = setUp(model)
  const recording = new Recording(world)
  for (const action of actions) {
    world.after(action.atMs, () => {
      const { title, kind } = choiceOf(model, action)
      recording.add({ code: 'action', level: kind === 'failure' ? 'warning' : 'info', title, reason: '' })
      perform(world, action)
    })
  }
  const lastActionMs = Math.max(0, ...actions.map(({ atMs }) => atMs))
  world.run(world.nowMs + lastActionMs)
  while (
    recording.nowMs < lastActionMs + longestMs &&
    (isBusy(world) || recording.nowMs < recording.lastMs + quietMs(model))
  )
    world.run(world.nowMs + model.timing.keepaliveMs)
  const endMs = Math.ceil((recording.lastMs + tailMs) / 1_000) * 1_000
  world.run(world.nowMs + Math.max(0, endMs - recording.nowMs))
  return {
    endMs,
    frames: recording.frames,
    decisions: recording.decisions,
    heartbeats: recording.heartbeats.filter(({ atMs }) => atMs <= endMs),
    answers: answersOf(world, recording, sinceMs),
    assumptions: assumptionsOf(model, actions, recording.frames[0]!),
  }
}

/** The longest time that the core waits without a visible change: two deadtimes, as for a pledge that ends after a silence. */
const quietMs = ({ timing, deadpingMs }: Model): number =>
  2 * Math.max(timing.deadtimeMs, deadpingMs) + 4 * timing.keepaliveMs

/** Does the host pause before a new attempt that will succeed, because nothing in the group is broken any more? */
const willHeal = ({ files, manager }: SimHost, broken: readonly string[]): boolean =>
  files.groups.some(
    group =>
      nextAttempt(manager!.cluster, group) !== undefined && !group.resources.some(({ name }) => broken.includes(name)),
  )

/** True while something is under way that can take longer than `quietMs`. */
const isBusy = ({ booting, services, powerSwitches, working }: ForecastWorld): boolean =>
  booting.size > 0 ||
  services.unnoticed > 0 ||
  powerSwitches.isBusy ||
  working.some(host => willHeal(host, services.broken) || awaitsReturn(host.manager!.cluster)) ||
  working.some(
    ({ agents, manager }) =>
      agents.jobs.size > 0 || [...manager!.cluster.members.peers.values()].some(({ health }) => health === 'unseen'),
  )
