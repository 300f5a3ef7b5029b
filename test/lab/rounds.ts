/** One round of a fencing scenario: a fault while a client writes, the checks, and the repair. A file can record the rounds. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { nowMs, startWriter, type Writer } from './client.ts'
import { longestGapMs, untilUnderLoad } from './deaths.ts'
import { group, secondGroup } from './files.ts'
import { type GuestName, guests, other } from './lab.ts'
import { checkJournal, ensure, groupIn, type Pair, statusOf, tandem, until, untilWell } from './pair.ts'
import { type Protection, witnessHasPledged } from './protection.ts'
import { ensureOnce, startWatch, type Watch } from './watch.ts'

export interface Scene {
  readonly pair: Pair
  /** The node with DRBD. */
  readonly active: GuestName
}

export interface FencingScenario {
  readonly name: string
  readonly protection: Protection
  /**
   * DRBD runs on n2, and the second group, which has only an address, on n1. So if both nodes are silent, n1 comes first. Default: both
   * groups run on the same node.
   */
  readonly isSpread?: true
  /** It takes so long that it runs only if `--only` has the beginning of its name. */
  readonly isLong?: true
  /** Runs before each round. */
  prepare?(pair: Pair): Promise<void>
  /** The most time from the fault until the other node has the address. */
  movedWithinMs?(): number
  /** Causes the fault. Returns the node that must be switched off or reset; undefined: none may be, and nothing may move. */
  fail(scene: Scene): Promise<GuestName | undefined>
  /** Repairs the fault, after the check that one node runs everything. */
  repair?(scene: Scene): Promise<unknown>
}

/** A round that has passed. All times are in ms after the fault. */
export interface Round {
  readonly scenario: string
  /** The number of acknowledged records in this round. */
  readonly records: number
  /** When a node was switched off or reset. */
  readonly offMs?: number | undefined
  /** When the other node had the service address, which is the first resource. Missing: the group did not move. */
  readonly startMs?: number | undefined
  /** The longest time without an acknowledgement. */
  readonly silentMs: number
  readonly recoveredMs: number
}

type Entry = Round | { readonly scenario: string; readonly failed: string }

export interface Rounds {
  /** For each scenario, the rounds since its last failure. */
  inARow(): readonly Round[]
  add(entry: Entry): void
}

/** @param file has one line of JSON for each round, also those of earlier runs; undefined: nothing is saved */
export function openRounds(file: string | undefined): Rounds {
  let rounds: readonly Round[] = []
  const count = (entry: Entry): void => {
    rounds = 'failed' in entry ? rounds.filter(({ scenario }) => scenario !== entry.scenario) : [...rounds, entry]
  }
  const lines = file !== undefined && existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []
  for (const line of lines) if (line !== '') count(JSON.parse(line))
  return {
    inARow: () => rounds,
    add(entry) {
      count(entry)
      if (file !== undefined) appendFileSync(file, `${JSON.stringify({ time: new Date(), ...entry })}\n`)
    },
  }
}

/**
 * Most time until a node that runs is off. The nodes take turns to fence each other, and a node that was paused itself, as happens on a
 * busy machine, waits for its next turn: up to two minutes more.
 */
export const offLimitMs = 300_000
const answerLimitMs = 90_000

/** Runs the scenarios until each has passed `times` times in a row. Throws after the first failure. */
export async function repeatRounds(
  pair: Pair,
  chosen: readonly FencingScenario[],
  times: number,
  rounds: Rounds,
): Promise<void> {
  const watch = startWatch(pair.lab)
  // The journal may have records of earlier scenarios, so the numbers must be new.
  const writer = startWriter(pair.lab, Date.now(), 150)
  try {
    for (let nth = 1; nth <= times; nth += 1)
      for (const scenario of chosen) {
        const { name } = scenario
        if (rounds.inARow().filter(round => round.scenario === name).length >= nth) continue
        const round = await runRound(pair, writer, watch, scenario).catch(error => {
          rounds.add({ scenario: name, failed: error.message })
          throw new Error(`${name}: ${error.message}\nto repeat it, type: npm run suite -- lab --only '${name}'`)
        })
        rounds.add(round)
        console.log(`${name}: passed (${nth} of ${times}), ${(round.silentMs / 1_000).toFixed(1)} s without an answer`)
      }
    console.log(`never primary or mounted on both nodes, in ${watch.samples()} samples`)
  } finally {
    writer.stop()
    watch.stop()
  }
}

export async function place(pair: Pair, name: string, guest: GuestName): Promise<void> {
  if (groupIn(await statusOf(pair, guest), name)?.on[0] === guest) return
  await tandem(pair, guest, `move ${name} --to ${guest}`)
  await untilWell(pair)
}

/** Waits until the protection works on both nodes. An "off" counts only if the board has said "on" since the node started. */
async function untilProtected(pair: Pair, protection: Protection): Promise<void> {
  for (const guest of guests)
    await until(
      `the ${protection} works on ${guest}`,
      90_000,
      async () => {
        if (protection === 'watchdog')
          return !witnessHasPledged(pair.lab) && (await pair.lab.sh(guest, 'cat /sys/module/softdog/refcnt')) !== '0'
        const upS = Number.parseFloat(await pair.lab.sh(other(guest), 'cat /proc/uptime'))
        const peer = (await statusOf(pair, guest))?.nodes.find(({ name }) => name !== guest)
        return peer?.fenceTestedS !== undefined && peer.fenceTestedS < upS
      },
      1_500,
    )
}

async function runRound(pair: Pair, writer: Writer, watch: Watch, scenario: FencingScenario): Promise<Round> {
  const { lab } = pair
  const recordsBefore = writer.acknowledged.size
  await scenario.prepare?.(pair)
  const before = await untilWell(pair)
  const active = scenario.isSpread ? 'n2' : before
  await place(pair, group, active)
  await place(pair, secondGroup, scenario.isSpread ? 'n1' : active)
  await untilProtected(pair, scenario.protection)
  await untilUnderLoad(writer, 10)

  const scene: Scene = { pair, active }
  const [failedMs, failedAt] = [nowMs(), Date.now()]
  const victim = await scenario.fail(scene)
  const survivor = victim === undefined ? active : other(victim)
  const ensureOthersLive = (): void => {
    for (const guest of guests)
      ensure(guest === victim || watch.endedAt(guest, failedAt) === undefined, `${guest} was switched off or reset`)
  }
  if (victim !== undefined) {
    await until(`${victim} is off or reset`, offLimitMs, async () => {
      ensureOthersLive()
      if (lab.isResetting(victim)) await lab.switchOff(victim)
      return watch.endedAt(victim, failedAt)
    })
    // After a reset, a guest would be back within deadtime. A real server needs minutes.
    if (scenario.protection === 'watchdog') await lab.switchOff(victim)
  }
  const sinceMs = nowMs()
  await until(`an answer of ${survivor}`, answerLimitMs, async () => writer.firstAfter(sinceMs))
  await until(`all groups on ${survivor}`, answerLimitMs, async () => {
    const status = await statusOf(pair, survivor)
    return [group, secondGroup].every(name => {
      const { on = [], state = '' } = groupIn(status, name) ?? {}
      return on.join() === survivor && /^(alone|running)$/.test(state)
    })
  })
  const offAt = victim && watch.endedAt(victim, failedAt)
  const startAt =
    survivor === active
      ? undefined
      : await until('the address in a sample', 30_000, async () => watch.startedAt(survivor))
  if (startAt !== undefined)
    ensure(startAt > offAt!, `${survivor} started the group ${offAt! - startAt} ms before ${victim} was off or reset`)
  const limitMs = scenario.movedWithinMs?.()
  if (limitMs !== undefined)
    ensure(
      startAt! - failedAt <= limitMs,
      `the address moved after ${startAt! - failedAt} ms, not within ${limitMs} ms`,
    )
  await checkJournal(pair, survivor, [...writer.acknowledged.keys()])
  await scenario.repair?.(scene)
  if (victim !== undefined && (await lab.isOff(victim))) await lab.control('start', victim)
  const now = await untilWell(pair)
  ensure(now === survivor, `the group moved to ${now} without an order`)
  ensureOthersLive()
  ensureOnce(watch)
  return {
    scenario: scenario.name,
    records: writer.acknowledged.size - recordsBefore,
    offMs: offAt && offAt - failedAt,
    startMs: startAt && startAt - failedAt,
    silentMs: Math.round(longestGapMs([...writer.acknowledged.values()], failedMs)),
    recoveredMs: Date.now() - failedAt,
  }
}
