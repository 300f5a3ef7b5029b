/** `npm run bench -- --cases harm`: what clients lose when no server is broken. Builds the pairs, and plays the chosen troubles. */

import { closeOnSignal, endSignals } from '../../test/hosts/setup.ts'
import { nowMs, run } from '../../test/hosts/shell.ts'
import { openTestbed } from '../../test/hosts/testbed.ts'
import { builtCommit } from '../olderCommit.ts'
import { endsOfLogs } from '../products/crashes.ts'
import type { Study } from '../study.ts'
import { openMachine } from './machine.ts'
import { type Pair, startPair } from './pair.ts'
import { type Player, playerNamed, usualPairs } from './players.ts'
import { harmReport, type Result } from './report.ts'
import { playRounds } from './rounds.ts'
import { openSystemd } from './systemd.ts'
import { type Trouble, troubles, watch } from './troubles.ts'

/** What is undefined has its default. */
export interface HarmPlan {
  readonly root: string
  readonly troubles?: readonly string[] | undefined
  readonly pairs?: readonly string[] | undefined
  /** A commit. */
  readonly older?: string | undefined
  readonly isSystemd?: boolean
  readonly rounds?: number | undefined
  readonly minutes?: number | undefined
  readonly seconds?: number | undefined
  say(text: string): void
}

type Named = readonly [name: string, trouble: Trouble]

const isLoad = ([, trouble]: Named): boolean => 'load' in trouble

export function chosenTroubles(plan: Omit<HarmPlan, 'root' | 'say'>): Named[] {
  const all = Object.entries(troubles)
  const usual = plan.minutes === undefined ? all.filter(one => !(plan.isSystemd && isLoad(one))) : []
  const names = plan.troubles ?? usual.map(([name]) => name)
  // The limit of a take-over is a multiple of the outage of a crash.
  const needsCrash = names.some(name => troubles[name]!.limit === 'takeover')
  const chosen = all.filter(([name]) => names.includes(name) || (needsCrash && name === 'crash'))
  const loads = chosen.filter(isLoad).map(([name]) => name)
  if (plan.isSystemd && loads.length > 0)
    throw new Error(`--troubles ${loads}: the containers have no disk of their own; leave out --systemd`)
  const sized = chosen.map(([name, one]): Named => {
    const seconds = one.seconds && (plan.seconds ?? one.seconds)
    return [name, { ...one, rounds: plan.rounds ?? one.rounds, ...(seconds && { seconds }) }]
  })
  return plan.minutes === undefined ? sized : [...sized, ['watch', watch(plan.minutes)]]
}

/** Busy loops must not lengthen a pause that this process times. What it starts has the usual priority. */
const setPriority = (policy: '--fifo' | '--other', priority: number): Promise<unknown> =>
  run(['chrt', '--reset-on-fork', policy, '--pid', String(priority), String(process.pid)]).catch(() => undefined)

/** Builds a pair for each player, plays these troubles, and removes everything again. */
async function playStage(plan: HarmPlan, players: readonly Player[], chosen: readonly Named[]): Promise<Result[]> {
  const { root, say } = plan
  const closers: (() => Promise<unknown>)[] = []
  let closing: Promise<void> | undefined
  const closeAll = async (): Promise<void> => {
    while (closers.length > 0) await closers.pop()!().catch(error => say(String(error)))
  }
  const close = (): Promise<void> => (closing ??= closeAll())
  closeOnSignal(close)
  // npm passes on a signal that this process has got already. The second one must not cut the clean-up short.
  const ignore = (): void => {}
  for (const name of endSignals) process.on(name, ignore)
  closers.push(async () => endSignals.map(name => process.off(name, ignore)))
  try {
    const fromMs = nowMs()
    const machine = chosen.some(isLoad) ? await openMachine(root) : undefined
    const site = machine ?? (plan.isSystemd ? await openSystemd(root, say) : undefined)
    if (site) closers.push(site.close)
    const pairs: Pair[] = []
    for (const player of players) {
      const contender = (await site?.place(player)) ?? player.contender
      const observerScript = `${root}/test/hosts/observer.pl`
      const testbed = await openTestbed({ names: ['alpha', 'beta'], heartbeatLink: true, observerScript })
      closers.push(testbed.close)
      pairs.push({ ...player, contender, testbed })
    }
    closers.push(() => setPriority('--other', 0))
    await setPriority('--fifo', 5)
    // All must have ended before an error closes their testbeds.
    const starts = await Promise.allSettled(pairs.map(startPair))
    for (const [at, { name, contender, testbed }] of pairs.entries()) {
      const start = starts[at]!
      if (start.status === 'rejected')
        throw new Error(`${name} does not start: ${start.reason.message}\n${endsOfLogs(contender, testbed)}`)
    }
    say(`${pairs.length} pairs are ready after ${Math.round((nowMs() - fromMs) / 1000)} s`)
    const results: Result[] = []
    const stage = { root, pairs, machine, failures: new Map(), say: (text: string) => void (closing ?? say(text)) }
    for (const [name, trouble] of chosen) {
      const { what, limit, seconds } = trouble
      results.push({ name, what, limit, seconds, pairs: await playRounds(stage, trouble) })
    }
    return results
  } finally {
    await close()
  }
}

export async function measureHarm(plan: HarmPlan): Promise<Study> {
  const { root } = plan
  const chosen = chosenTroubles(plan)
  const older = plan.older === undefined ? undefined : await builtCommit(root, plan.older)
  const players = (plan.pairs ?? usualPairs(older !== undefined)).map(name => playerNamed(name, root, older))
  for (const { name, contender } of plan.isSystemd ? [] : players) {
    const obstacle = await contender.obstacle()
    if (obstacle !== undefined) throw new Error(`${name}: ${obstacle}`)
  }
  const results: Result[] = []
  // The other troubles meet hosts on the disk of this machine, whichever loads are chosen too.
  for (const stage of [chosen.filter(one => !isLoad(one)), chosen.filter(isLoad)])
    if (stage.length > 0) results.push(...(await playStage(plan, players, stage)))
  const judged = players.filter(({ isJudged }) => isJudged).map(({ name }) => name)
  return { figures: results, ...harmReport(results, judged) }
}
