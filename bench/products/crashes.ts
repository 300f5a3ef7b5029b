/** Gives each contender a testbed, and lets a fault strike their active hosts in turns. The others are idle meanwhile. */
import { watchHolders, withTwoHolders } from '../../test/hosts/holders.ts'
import { powerOff } from '../../test/hosts/host.ts'
import { overlapMs } from '../../test/hosts/observer.ts'
import { closeOnSignal } from '../../test/hosts/setup.ts'
import { nowMs, peek, sleep, until } from '../../test/hosts/shell.ts'
import { forget, healHeartbeatLink, hostNamed, openTestbed, reboot, type Testbed } from '../../test/hosts/testbed.ts'
import { seeded } from '../../test/seed.ts'
import { longestGapMs, outageMs, startClient } from './client.ts'
import { address, type Contender } from './contender.ts'
import { crashWithCable, type Fault, faults } from './faults.ts'

const random = seeded('bench products/crashes')

export interface CrashPlan {
  readonly root: string
  readonly rounds: number
  /** The default is a crash. */
  readonly fault?: Fault
  say(text: string): void
}

export interface Outages {
  readonly ms: number[]
  /** From the fault to the first page of the other host. */
  afterMs?: number[]
  /** How long both hosts answered for the address, from the fault until `watchMs` after that page. */
  twiceMs?: number[]
  /** How often the address left its host while the round waited for the crash. */
  disturbed?: number
  /** Why the contender had no more turns. */
  failure?: string
}

const limitMs = 120_000
const mostTries = 5
const watchMs = 1000
/** By then the address is back, or has moved. */
const restartWatchMs = 3000
/** The time between two rounds of `watchHolders`. */
const askEveryMs = 5
const echoEveryMs = 2
/** A host that has just joined must first hear the active one. */
const settleMs = 1500
/** A multiple of the heartbeat intervals of keepalived and Tandem, so that each phase is equally likely. */
const phaseMs = 1000

async function waitUntilReady(contender: Contender, testbed: Testbed): Promise<void> {
  let pending: string | undefined
  const isReady = async (): Promise<boolean> => {
    const holders = testbed.observer.holders(address).length
    pending =
      (await contender.pending(testbed.hosts)) ?? (holders === 1 ? undefined : `${holders} hosts have the address`)
    return pending === undefined
  }
  await until('a steady cluster', limitMs, isReady, 250).catch((error: Error) => {
    throw new Error(`${error.message} (${pending})`)
  })
}

type Round = Readonly<Record<'ms' | 'afterMs' | 'twiceMs', number>>

/** Strikes the active host, and boots it again. Undefined if the address did not stay until the fault. */
async function strikeOnce(plan: CrashPlan, contender: Contender, testbed: Testbed): Promise<Round | undefined> {
  const { root } = plan
  const fault: Fault = plan.fault ?? faults.crash
  await waitUntilReady(contender, testbed)
  const { holders, holdings } = testbed.observer
  const [holder] = holders(address)
  forget(testbed)
  const client = await startClient(root, testbed, address)
  const macs = Object.fromEntries(testbed.hosts.map(({ name, mac }) => [name, mac]))
  const asked = await watchHolders(testbed.lan, macs, `${root}/test/hosts/holders.pl`)
  const isDisturbed = (): boolean => holder === undefined || holdings.length > 0
  try {
    await until(`a page of ${holder}`, limitMs, () => isDisturbed() || client.pages.at(-1)?.host === holder)
    await sleep(settleMs + random() * phaseMs)
    if (isDisturbed()) return undefined
    const active = hostNamed(testbed, holder)
    if (!fault.isRestarted) await contender.release?.(active)
    const struckMs = nowMs()
    await fault.strike({ root, testbed, active, contender })
    const twiceMs = async (): Promise<number> => withTwoHolders(await asked.since(struckMs)).length * askEveryMs
    if (fault.isRestarted) {
      await sleep(restartWatchMs)
      const ms = longestGapMs(client.pages, struckMs, nowMs())
      return { ms, afterMs: ms, twiceMs: await twiceMs() }
    }
    await until('a page of the other host', limitMs, () => outageMs(client.pages, active.name) !== undefined)
    const ms = outageMs(client.pages, active.name)!
    const afterMs = client.pages.find(({ host }) => host !== active.name)!.atMs - struckMs
    await sleep(watchMs)
    const round = { ms, afterMs, twiceMs: await twiceMs() }
    await Promise.all([client.close(), asked.close()])
    if (active.power) await crashWithCable(testbed, active)
    await reboot(testbed, active)
    await healHeartbeatLink(testbed, active)
    await contender.start(active, testbed.hosts)
    await waitUntilReady(contender, testbed)
    return round
  } finally {
    await Promise.all([client.close(), asked.close()])
  }
}

/**
 * Orders a move. Its outage is about as long as the fetch of a page, so the client is the observer's echo over UDP. Undefined if the
 * address did not stay until the order.
 */
async function moveOnce(
  { root, fault }: CrashPlan,
  contender: Contender,
  testbed: Testbed,
): Promise<Round | undefined> {
  await waitUntilReady(contender, testbed)
  const { answers, holders, holdings, probe } = testbed.observer
  const [holder] = holders(address)
  forget(testbed)
  probe(echoEveryMs, address)
  try {
    await sleep(settleMs + random() * phaseMs)
    if (holder === undefined || holdings.length > 0) return undefined
    const orderedMs = nowMs()
    await fault!.strike({ root, testbed, active: hostNamed(testbed, holder), contender })
    await until('an answer of the other host', limitMs, () => outageMs(answers, holder) !== undefined)
    await sleep(watchMs)
    return {
      ms: outageMs(answers, holder)!,
      afterMs: answers.find(({ host }) => host !== holder)!.atMs - orderedMs,
      twiceMs: Math.ceil(overlapMs([holder], holdings, [], orderedMs, nowMs())),
    }
  } finally {
    probe(0, address)
  }
}

/** On an overloaded machine a product may drop its address without a fault. That is counted, and the round begins again. */
async function playRound(plan: CrashPlan, contender: Contender, testbed: Testbed, outages: Outages): Promise<void> {
  for (let tries = 0; tries < mostTries; tries++) {
    const round = await (plan.fault?.isPlanned ? moveOnce : strikeOnce)(plan, contender, testbed)
    if (round !== undefined) {
      for (const figure of ['ms', 'afterMs', 'twiceMs'] as const)
        Object.assign(outages, { [figure]: [...(outages[figure] ?? []), Math.round(round[figure])] })
      return
    }
    outages.disturbed = (outages.disturbed ?? 0) + 1
  }
  throw new Error(`the address left its host without a crash, ${mostTries} times in a row`)
}

async function startPair(contender: Contender, testbed: Testbed): Promise<void> {
  for (const host of testbed.hosts) await contender.start(host, testbed.hosts)
  await contender.configure?.(testbed.hosts)
  await waitUntilReady(contender, testbed)
}

export const endsOfLogs = ({ log }: Contender, testbed: Testbed): string =>
  testbed.hosts
    .flatMap(({ name, dir }) => [`${name}, ${log}:`, ...(peek(`${dir}/${log}`) ?? '').split('\n').slice(-12)])
    .join('\n')

/** A contender that fails is taken out, and the others go on. */
export async function crashInTurns(
  contenders: readonly Contender[],
  plan: CrashPlan,
): Promise<Map<Contender, Outages>> {
  const { root, rounds, say } = plan
  const options = { names: ['alpha', 'beta'], heartbeatLink: true, observerScript: `${root}/test/hosts/observer.pl` }
  const pairs = contenders.map(contender => ({
    contender,
    opening: openTestbed(options),
    outages: { ms: [] } as Outages,
  }))
  let closing: Promise<unknown> | undefined
  const close = async (): Promise<void> => {
    closing ??= Promise.allSettled(pairs.map(async ({ opening }) => (await opening).close()))
    await closing
  }
  closeOnSignal(close)

  type Pair = (typeof pairs)[number]
  async function attempt(
    { contender, opening, outages }: Pair,
    work: (testbed: Testbed) => Promise<void>,
  ): Promise<void> {
    if (outages.failure !== undefined || closing) return
    const testbed = await opening
    await work(testbed).catch((error: Error) => {
      outages.failure = error.message
      if (!closing) say(`FAILED ${contender.name}: ${error.message}\n${endsOfLogs(contender, testbed)}`)
      for (const host of testbed.hosts) contender.release?.(host)
      for (const host of testbed.hosts) powerOff(host)
    })
  }

  try {
    await Promise.all(pairs.map(pair => attempt(pair, testbed => startPair(pair.contender, testbed))))
    for (let round = 1; round <= rounds; round++)
      for (const pair of pairs)
        await attempt(pair, async testbed => {
          await playRound(plan, pair.contender, testbed, pair.outages)
          say(`round ${round}/${rounds}: ${pair.contender.name}: ${pair.outages.ms.at(-1)} ms`)
        })
    return new Map(pairs.map(({ contender, outages }) => [contender, outages]))
  } finally {
    await close()
  }
}
