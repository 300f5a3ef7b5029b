/** A breadth-first search over all events. So a violation is found with the fewest faults, and with those in the fewest steps. */

import { choiceOf, choices, happen, wordsOf } from './choices.ts'
import { Violation } from './law.ts'
import { checkRecovery, quantaToSettle, runWithoutFaults } from './recovery.ts'
import { hostsOf, nodes, pair, rests, type Setting } from './setting.ts'
import { StateHash } from './stateHash.ts'
import { Table } from './table.ts'
import { allOff, type World } from './world.ts'

/** An initial state of the search. */
export interface Root {
  readonly name: string
  readonly world: World
}

export interface FoundViolation {
  readonly text: string
  /** The events that lead there from the root. */
  readonly root: Root
  readonly choices: readonly number[]
  /** Set if the violation appeared in the check of the recovery: whether that switched nodes on. */
  readonly recovery: 'on' | 'off' | undefined
}

export interface Progress {
  readonly states: number
  readonly transitions: number
  /** All states with up to so many faults have been visited; -1: not even all states without faults. With a witness, repairs count too. */
  readonly faults: number
  /** The distance of the current states from a root in steps, and the greatest one so far. */
  readonly depth: number
  readonly deepest: number
  readonly frontier: number
  /** States for which the recovery was checked. */
  readonly recovered: number
  /** States in which both nodes hold a part of the group. */
  readonly splits: number
}

export interface Found extends Progress {
  /** All states have been visited. */
  readonly whole: boolean
  readonly violation: FoundViolation | undefined
}

export interface Search {
  readonly setting: Setting
  readonly mostStates: number
  /** The recovery is checked for one of so many states. */
  readonly recoveryEvery: number
  readonly onProgress?: (progress: Progress) => void
}

/**
 * Cold start: both nodes were just switched on. Otherwise: alpha runs the group, or beta took it over while alpha was off. With a
 * witness, alpha runs the group, which has a record.
 */
export function rootsOf(setting: Setting): readonly Root[] {
  const run = (before: World, ...words: readonly string[]): World => {
    let world = before
    for (const word of words) world = { ...happen(setting, world, choiceOf(setting, word)), faultsLeft: setting.bounds }
    return world
  }
  const settled = (world: World, on: boolean): World => ({
    ...runWithoutFaults(setting, world, quantaToSettle(setting), on),
    faultsLeft: setting.bounds,
  })
  const cold = run(allOff(setting), ...hostsOf(setting).map(at => `${nodes[at]}: power on`))
  if (setting.begins === 'cold') return [{ name: 'both nodes were just switched on', world: cold }]
  const home = settled(cold, true)
  if (setting.witness) {
    const { opening = [] } = setting
    const world = opening.reduce((before, word) => (word === rests ? atRest(setting, before) : run(before, word)), home)
    return [{ name: ['alpha runs the group, the copies are in sync', ...opening].join('; '), world }]
  }
  const away = settled(settled(run(home, 'alpha: power off'), false), true)
  return [
    { name: 'alpha runs the group, beta is ready', world: home },
    { name: 'beta took over the group, alpha is back', world: away },
  ]
}

function atRest(setting: Setting, before: World): World {
  const endMs = before.nowMs + quantaToSettle(setting) * setting.timing.keepaliveMs
  let world = before
  while (world.nowMs < endMs) world = happen(setting, world, choices(setting, world, false)[0]!)
  return world
}

/** A state to visit, with its number. */
interface Entry {
  readonly state: number
  readonly world: World
}

export function search(options: Search): Found {
  const { setting } = options
  try {
    rootsOf(setting)
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    const root = { name: 'before the first state of the search', world: allOff(setting) }
    const none = {
      states: 0,
      transitions: 0,
      faults: -1,
      depth: 0,
      deepest: 0,
      frontier: 0,
      recovered: 0,
      splits: 0,
    }
    return { ...none, whole: false, violation: { text: error.message, root, choices: [], recovery: undefined } }
  }
  return new SearchRun(options).run()
}

class SearchRun {
  private readonly options: Search
  private readonly stateHash: StateHash
  private readonly seen: Table
  /** The state from which each state was reached, and the event. Below zero: the complement of the index of a root. */
  private readonly parents: Int32Array
  private readonly causes: Uint8Array
  private readonly roots: readonly Root[]
  private readonly counts = { transitions: 0, depth: 0, deepest: 0, faults: -1, recovered: 0, splits: 0 }
  private violation: FoundViolation | undefined

  constructor(options: Search) {
    const { setting, mostStates } = options
    this.options = options
    this.stateHash = new StateHash(setting)
    this.seen = new Table(mostStates)
    this.parents = new Int32Array(mostStates + 1)
    this.causes = new Uint8Array(mostStates + 1)
    this.roots = rootsOf(setting)
  }

  /** Visits the states in the order of their faults, and with the same number of faults in the order of their steps. */
  run(): Found {
    const none: Entry[] = []
    for (const [index, { world }] of this.roots.entries())
      if (this.isNew(world, ~index, 0)) none.push({ state: index, world })
    let seeds: Entry[][] = [none]
    for (let first = true; seeds.length > 0 && this.isUnfinished; first = false) {
      const level = this.level(seeds, first)
      if (!this.isUnfinished) break
      this.counts.faults++
      seeds = level.some(entries => entries.length > 0) ? level : []
    }
    return { ...this.progress(0), whole: seeds.length === 0, violation: this.violation }
  }

  private get isUnfinished(): boolean {
    return this.violation === undefined && this.seen.size < this.options.mostStates
  }

  /**
   * Visits all states with one more fault than those in `before`, which are sorted by number of steps. The first call visits all
   * states without faults.
   */
  private level(before: readonly Entry[][], first: boolean): Entry[][] {
    const found: Entry[][] = []
    let frontier: readonly Entry[] = first ? before[0]! : []
    for (let depth = 0; depth < before.length || frontier.length > 0; depth++) {
      const next: Entry[] = []
      found.push([...frontier])
      this.counts.depth = depth
      this.counts.deepest = Math.max(this.counts.deepest, depth)
      for (const entry of frontier) {
        this.checkRecoveryOf(entry)
        this.expand(entry, false, next)
        if (!this.isUnfinished) return found
        this.reportProgress(frontier.length + next.length)
      }
      if (!first) {
        for (const entry of before[depth] ?? []) {
          this.expand(entry, true, next)
          if (!this.isUnfinished) return found
          this.reportProgress(frontier.length + next.length)
        }
      }
      frontier = next
    }
    return found
  }

  private expand({ state, world }: Entry, faults: boolean, next: Entry[]): void {
    const { setting } = this.options
    for (const choice of choices(setting, world, faults)) {
      let after: World
      try {
        after = happen(setting, world, choice)
      } catch (error) {
        this.violation ??= this.violationBy(error, state, [choice])
        return
      }
      this.counts.transitions++
      if (this.isNew(after, state, choice)) next.push({ state: this.seen.size - 1, world: after })
      if (!this.isUnfinished) return
    }
  }

  private isNew(world: World, parent: number, cause: number): boolean {
    this.stateHash.hash(world)
    if (!this.seen.add(this.stateHash.high, this.stateHash.low)) return false
    this.parents[this.seen.size - 1] = parent
    this.causes[this.seen.size - 1] = cause
    if (isSplit(world)) this.counts.splits++
    return true
  }

  /** Checks for some of the states that the nodes recover. */
  private checkRecoveryOf({ state, world }: Entry): void {
    const { setting, recoveryEvery } = this.options
    if (state % recoveryEvery !== 0) return
    const on = setting.witness || state % (2 * recoveryEvery) === 0 // the only complete copy may be off
    try {
      checkRecovery(setting, world, on)
      this.counts.recovered++
    } catch (error) {
      this.violation ??= this.violationBy(error, state, [], on ? 'on' : 'off')
    }
  }

  private violationBy(error: unknown, state: number, last: readonly number[], recovery?: 'on' | 'off'): FoundViolation {
    const path: number[] = []
    let at = state
    for (; this.parents[at]! >= 0; at = this.parents[at]!) path.unshift(this.causes[at]!)
    const text = error instanceof Violation ? error.message : `crash: ${(error as Error).stack ?? String(error)}`
    return { text, root: this.roots[~this.parents[at]!]!, choices: [...path, ...last], recovery }
  }

  private progress(frontier: number): Progress {
    return { states: this.seen.size, frontier, ...this.counts }
  }

  private reportProgress(frontier: number): void {
    if (this.counts.transitions % 1024 < 8) this.options.onProgress?.(this.progress(frontier))
  }
}

/** True if both nodes hold a part of the group. The policy `take` allows that after a silence. */
const isSplit = ({ sides, nowMs }: World): boolean =>
  pair.every(at => sides[at].instances.some(({ untilMs }) => untilMs > nowMs))

/** Describes the way to a violation: each event, and the log of the nodes. */
export function describeViolation(setting: Setting, { text, root, choices, recovery }: FoundViolation): string {
  const lines = [`${root.name}; one quantum is ${setting.timing.keepaliveMs} ms`]
  let { world } = root
  const stamp = (): string => ((world.nowMs - root.world.nowMs) / 1000).toFixed(1).padStart(6)
  const log = (line: string): void => void lines.push(`${' '.repeat(8)} ${line}`)
  try {
    for (const choice of choices) {
      lines.push(`${stamp()} * ${wordsOf(setting, choice)}`)
      world = happen(setting, world, choice, log)
    }
    if (recovery !== undefined) {
      lines.push(`${stamp()} * no more faults${recovery === 'on' ? ', and all hosts are switched on' : ''}`)
      checkRecovery(setting, world, recovery === 'on', log)
    }
  } catch (error) {
    if (!(error instanceof Violation)) throw error
  }
  return [...lines, `VIOLATION ${text}`].join('\n')
}
