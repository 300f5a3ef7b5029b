/** Derives a run from its seed: which scenario runs in which iteration, and on which cluster. */
import { chance, pick, randomFor } from '../../src/forecast/hosts/random.ts'

export type TimingName = 'quick' | 'leased' | 'quickPauses' | 'leasedPauses'

/**
 * How a cluster reacts when a node is silent.
 * - take: two nodes with `split_policy take`. The other node takes over in any case.
 * - ask: two nodes with a ping node and `split_policy ask`. A node that reaches neither its peer nor the ping node stops its groups.
 * - quorum: three nodes. More than half of them must agree that a node is dead.
 */
export const policies = ['take', 'ask', 'quorum'] as const
export type Policy = (typeof policies)[number]

/** The configuration of a cluster. It stays the same for `iterationsPerCluster` iterations. */
export interface ClusterSetup {
  readonly timing: TimingName
  readonly policy: Policy
  readonly failback: boolean
}

export interface PlannedIteration {
  readonly iteration: number
  readonly setup: ClusterSetup
  /** Build a new cluster before this iteration. */
  readonly newCluster: boolean
  readonly scenario: string
}

/** The part of a scenario that the plan needs. */
export interface ScenarioInfo {
  readonly name: string
  /** The scenario runs only on clusters with these policies. Default: all. */
  readonly policies?: readonly Policy[]
}

export const isCompatible = (scenario: ScenarioInfo, policy: Policy): boolean =>
  scenario.policies === undefined || scenario.policies.includes(policy)

/** Command-line options that replace the choices of the seed. */
export interface Overrides {
  readonly timing?: TimingName
  /** Choose only from these policies. */
  readonly policies?: readonly Policy[]
}

export const iterationsPerCluster = 10

/**
 * Iterations `from` to `from + count - 1`. An iteration of a seed is the same for every `from` and `count`.
 * Each scenario runs once before any scenario runs again. A scenario that is not compatible with the current cluster waits for the next
 * compatible one. At least one scenario must be compatible with the policies in `overrides`.
 */
export function plan(
  seed: number,
  from: number,
  count: number,
  scenarios: readonly ScenarioInfo[],
  overrides: Overrides = {},
): readonly PlannedIteration[] {
  const random = randomFor(seed, 'order')
  const planned: PlannedIteration[] = []
  let remaining: readonly ScenarioInfo[] = []
  for (let iteration = 1; iteration < from + count; iteration++) {
    const clusterIndex = Math.floor((iteration - 1) / iterationsPerCluster)
    const setup = randomSetup(seed, clusterIndex, scenarios, overrides)
    const canRun = (scenario: ScenarioInfo): boolean => isCompatible(scenario, setup.policy)
    if (!remaining.some(canRun)) remaining = [...remaining, ...scenarios]
    const chosen = pick(random, remaining.filter(canRun))
    remaining = without(remaining, chosen)
    const newCluster = planned.length === 0 || (iteration - 1) % iterationsPerCluster === 0
    if (iteration >= from) planned.push({ iteration, setup, newCluster, scenario: chosen.name })
  }
  return planned
}

/** The share of each policy: 40 % take, 40 % ask, 20 % quorum. */
const policyShares: readonly Policy[] = ['take', 'take', 'ask', 'ask', 'quorum']

function randomSetup(
  seed: number,
  clusterIndex: number,
  scenarios: readonly ScenarioInfo[],
  overrides: Overrides,
): ClusterSetup {
  const allowed = overrides.policies ?? policies
  // Do not change this text: it selects the random numbers, so each seed would give a different run.
  const random = randomFor(seed, `chapter ${clusterIndex}`)
  const timing = pick(random, ['quick', 'leased'] as const)
  const failback = chance(random, 0.4)
  const possible = policyShares.filter(
    policy => allowed.includes(policy) && scenarios.some(scenario => isCompatible(scenario, policy)),
  )
  return { timing: overrides.timing ?? timing, policy: pick(random, possible), failback }
}

/** The list without the first occurrence of `chosen`. */
function without(list: readonly ScenarioInfo[], chosen: ScenarioInfo): readonly ScenarioInfo[] {
  const index = list.indexOf(chosen)
  return [...list.slice(0, index), ...list.slice(index + 1)]
}
