/** Plays the rounds of one trouble with all pairs in the same seconds. */
import { watchHolders, withTwoHolders } from '../../test/hosts/holders.ts'
import { nowMs, sleep, until } from '../../test/hosts/shell.ts'
import { otherThan } from '../../test/hosts/testbed.ts'
import { seeded } from '../../test/seed.ts'
import { besideBusyLoops } from '../busy.ts'
import { outageMs } from '../products/client.ts'
import { endsOfLogs } from '../products/crashes.ts'
import { crashWithCable, faults } from '../products/faults.ts'
import { hasService } from '../products/tandem.ts'
import { ofService } from './gaps.ts'
import type { Machine } from './machine.ts'
import { activeOf, bootAgain, type Harm, order, type Pair, type Scene, takeHarm, untilRecovered } from './pair.ts'
import type { Trouble } from './troubles.ts'

const random = seeded('bench harm')

interface Takeover {
  /** From the fault to the first answer of the other host. */
  readonly afterMs: number
  /** The whole gap before that answer. */
  readonly outageMs: number
  /** Found by asking each host at its hardware address. */
  readonly twoHoldersMs: number
}

export interface Round extends Harm {
  readonly takeover?: Takeover | undefined
  /** Why the trouble could not be played to its end, or the pair did not recover. */
  readonly failure?: string | undefined
}

export interface Stage {
  readonly root: string
  readonly pairs: readonly Pair[]
  readonly machine?: Machine | undefined
  /** The pairs that have failed in the latest round, and why. */
  readonly failures: Map<Pair, string>
  say(text: string): void
}

const busyLoops = 4
/** The longest `keepalive` of the pairs, so that each phase of a heartbeat is equally likely. */
const phaseMs = 250
/** What comes later than this after a round counts for the next one. The last round waits for the longest deadtime. */
const afterRoundMs = 500
/** Beyond the limit, so that the table can say by how much it was missed. */
const takeoverLimitMs = 30_000
const afterTakeoverMs = 1_000
/** A host that has just joined or left must first be heard, or missed. */
const settleMs = 1_500
/** The time between two rounds of `watchHolders`. */
const askEveryMs = 5

/** Leaves the host switched off. */
async function strike(root: string, pair: Pair, fault: keyof typeof faults): Promise<Takeover> {
  const { testbed, contender } = pair
  const active = activeOf(pair)
  const macs = Object.fromEntries(testbed.hosts.map(({ name, mac }) => [name, mac]))
  const asked = await watchHolders(testbed.lan, macs, `${root}/test/hosts/holders.pl`)
  try {
    await contender.release?.(active)
    const struckMs = nowMs()
    await faults[fault].strike({ root, testbed, active, contender })
    const served = () => ofService(testbed.observer.answers)
    const first = () => served().find(({ host, atMs }) => host !== active.name && atMs > struckMs)
    await until('an answer of the other host', takeoverLimitMs, () => first() !== undefined, 100)
    await sleep(afterTakeoverMs)
    const twoHoldersMs = withTwoHolders(await asked.since(struckMs)).length * askEveryMs
    const { atMs } = first()!
    const outage = outageMs(
      served().filter(one => one.atMs <= atMs),
      active.name,
    )!
    if (active.power) await crashWithCable(testbed, active)
    return { afterMs: Math.round(atMs - struckMs), outageMs: Math.round(outage), twoHoldersMs }
  } finally {
    await asked.close()
  }
}

/** Brings the pair into the state in which a round begins. What the client loses meanwhile does not count. */
async function prepare(pair: Pair, isAlone: boolean, hasFailed: boolean): Promise<void> {
  const { testbed } = pair
  const off = testbed.hosts.filter(host => !host.power)
  if (hasFailed) await bootAgain(pair, testbed.hosts)
  else if (off.length === Number(isAlone)) return
  else await bootAgain(pair, off)
  if (isAlone) {
    const peer = otherThan(testbed, activeOf(pair))
    await order(pair, peer, 'stop')
    await crashWithCable(testbed, peer)
    await untilRecovered(pair)
  }
  await sleep(settleMs)
  takeHarm(pair)
}

function summary({ lostMs, moves, takeover, failure }: Round): string {
  if (takeover) return `${takeover.outageMs} ms after ${takeover.afterMs}`
  return `${lostMs} ms${moves > 0 ? ', moved' : ''}${failure === undefined ? '' : ', failed'}`
}

/** A pair that fails in a round is booted again for the next one. Returns the rounds by pair. */
export async function playRounds(stage: Stage, trouble: Trouble): Promise<Record<string, Round[]>> {
  const { root, machine, failures, say } = stage
  // A service moves only after a confirmed stop, which a manager that is gone cannot give.
  const pairs = stage.pairs.filter(({ tandem }) => !('fault' in trouble && tandem && hasService(tandem.choices)))
  const rounds = Object.fromEntries(pairs.map(({ name }): [string, Round[]] => [name, []]))
  const takeovers = new Map<Pair, Takeover>()
  const attempt = (pair: Pair, work: Promise<unknown>) =>
    work.catch((error: Error) => {
      failures.set(pair, error.message)
      say(`FAILED ${pair.name}: ${error.message}\n${endsOfLogs(pair.contender, pair.testbed)}`)
    })
  const each: Scene['each'] = async work => {
    await Promise.all(pairs.filter(pair => !failures.has(pair)).map(pair => attempt(pair, work(pair))))
  }
  const scene = { each, seconds: trouble.seconds ?? 0 }

  async function play(isLast: boolean): Promise<void> {
    await sleep(random() * phaseMs)
    if ('fault' in trouble) return each(async pair => takeovers.set(pair, await strike(root, pair, trouble.fault)))
    await ('load' in trouble ? trouble.load(machine!, scene) : trouble.play(scene))
    await each(untilRecovered)
    await sleep(isLast ? Math.max(...pairs.map(({ deadtimeMs }) => deadtimeMs)) : afterRoundMs)
    await each(untilRecovered)
  }

  function roundOf(pair: Pair): Round {
    const [harm, takeover, failure] = [takeHarm(pair), takeovers.get(pair), failures.get(pair)]
    const twoHoldersMs = Math.max(harm.twoHoldersMs, takeover?.twoHoldersMs ?? 0)
    takeovers.delete(pair)
    return { ...harm, twoHoldersMs, takeover, failure }
  }

  for (let round = 1; round <= trouble.rounds; round++) {
    const fromMs = nowMs()
    await Promise.all(pairs.map(pair => attempt(pair, prepare(pair, trouble.isAlone ?? false, failures.delete(pair)))))
    // This pair may have sat out the trouble before.
    if (round === 1) pairs.forEach(takeHarm)
    const loops = trouble.isBusy && round % 2 === 0 ? busyLoops : 0
    await besideBusyLoops(loops, () => play(round === trouble.rounds))
    for (const pair of pairs) rounds[pair.name]!.push(roundOf(pair))
    const cells = pairs.map(({ name }) => `${name} ${summary(rounds[name]!.at(-1)!)}`)
    const took = `${((nowMs() - fromMs) / 1000).toFixed(1)} s${loops > 0 ? ', busy' : ''}`
    say(`${trouble.what}, ${round}/${trouble.rounds} (${took}): ${cells.join('; ')}`)
  }
  return rounds
}
