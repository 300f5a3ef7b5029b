/** What the measured times of a power switch mean for `fence_turn`: the advice of `tandem fence prove`, and the warnings. */
import { advise } from '../../common/advice.ts'
import { exactSpan, tenths } from '../../common/duration.ts'
import { advisedTurnMs, neededTurnMs, usualTurnMs } from '../../common/fenceTurn.ts'
import type { NodeId } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { sharesTurn, turnInForce } from '../../core/fenceTurn.ts'
import type { Cluster } from '../../core/state.ts'
import type { Finding } from '../../protocol/status.ts'
import { type Proof, proofKey, readProofs } from './powerSwitch.ts'

export interface Measured {
  readonly node: NodeId
  readonly proof: Proof
  /** The number of its fence lines. */
  readonly lines: number
  readonly keepaliveMs: number
  readonly fenceTurnMs: number | undefined
}

export interface AdvisedTurn {
  readonly offMs: number
  readonly turnMs: number
}

/** The slowest "off" of the node, and the turn that suits it. Undefined if the node was never switched off. */
export function advisedTurn({ proof: { off }, lines, keepaliveMs }: Measured): AdvisedTurn | undefined {
  if (off === undefined) return undefined
  const offMs = Math.max(off.tookMs, ...(off.earlierMs ?? []))
  return { offMs, turnMs: advisedTurnMs(offMs, lines, keepaliveMs) }
}

const inFile = (ms: number): string => `"fence_turn ${ms / 1_000}"`

/** Undefined if the node was never switched off. */
export function turnAdvice(measured: Measured): string | undefined {
  const advised = advisedTurn(measured)
  if (advised === undefined) return undefined
  const { node, fenceTurnMs } = measured
  const { offMs, turnMs } = advised
  const slowest = `the slowest "off" of ${node} took ${tenths(offMs / 1_000)}`
  if (turnMs === usualTurnMs)
    return `${slowest}, so it needs the whole turn of ${exactSpan(usualTurnMs)}: ${fenceTurnMs === undefined ? 'write no' : 'remove'} fence_turn`
  const advice = `${slowest}, so ${inFile(turnMs)} is long enough for it`
  if (fenceTurnMs !== undefined && fenceTurnMs >= turnMs) return `${advice}; ha.cf has ${exactSpan(fenceTurnMs)}`
  return `${advice}; prove both nodes, and write the longer advice into ha.cf on both`
}

/** A warning if the turn is too short for the power switch of that node. */
export function turnTooShort(measured: Measured): Finding[] {
  const { node, lines, keepaliveMs, fenceTurnMs } = measured
  const advised = advisedTurn(measured)
  if (advised === undefined || fenceTurnMs === undefined) return []
  const { offMs, turnMs } = advised
  if (fenceTurnMs >= neededTurnMs(offMs, lines, keepaliveMs)) return []
  const text = `a fence_turn of ${exactSpan(fenceTurnMs)} is too short for the power switch of ${node}, which has needed ${tenths(offMs / 1_000)} for an "off": if the links fail, both nodes may be switched off`
  const change = `in ha.cf of both nodes, ${turnMs === usualTurnMs ? 'remove fence_turn' : `write ${inFile(turnMs)}`}`
  return [
    { level: 'warning', code: 'FENCE_TURN', text, ...advise(change, { text: 'then type', command: 'tandem reload' }) },
  ]
}

/** For commands: what tandemd has saved in the state folder about each node with a fence line. */
export async function readMeasured(
  { fences, timing: { keepaliveMs }, fenceTurnMs }: Settings,
  stateDir: string,
): Promise<readonly Measured[]> {
  const proofs = await readProofs(stateDir)
  return [...fences].map(([node, ways]) => ({
    node,
    proof: proofs[proofKey(node, ways)] ?? {},
    lines: ways.length,
    keepaliveMs,
    fenceTurnMs,
  }))
}

/** For `tandem check --live`: the same warnings, for files that need not be in force yet. */
export const shortTurnProblems = async (settings: Settings, stateDir: string): Promise<readonly Finding[]> =>
  (await readMeasured(settings, stateDir)).flatMap(turnTooShort)

/** A warning if the living peer does not state the turn of this node. */
export function turnNotShared(c: Cluster): Finding[] {
  const { ms, why } = turnInForce(c)
  const isUp = [...c.members.peers.values()].every(({ health }) => health === 'up')
  if (why === undefined || !isUp || sharesTurn(c)) return []
  const text = `fence_turn is not in force, so a turn lasts ${exactSpan(ms)}: ${why}`
  const fix = 'run the same version of Tandem on both nodes, with the same fence_turn in ha.cf'
  return [{ level: 'warning', code: 'FENCE_TURN', text, fix }]
}
