/** Gives each contender a laboratory, and crashes their active hosts in turns. The others are idle meanwhile. */
import { powerOff } from '../../test/hosts/host.ts'
import { crash, forget, hostNamed, type Lab, openLab, reboot } from '../../test/hosts/lab.ts'
import { closeOnSignal } from '../../test/hosts/setup.ts'
import { peek, sleep, until } from '../../test/hosts/shell.ts'
import { seeded } from '../../test/seed.ts'
import { outageMs, startClient } from './client.ts'
import { address, type Contender } from './contender.ts'

const random = seeded('bench products/crashes')

export interface CrashPlan {
  readonly root: string
  readonly rounds: number
  say(text: string): void
}

export interface Outages {
  readonly ms: number[]
  /** How often the address left its host while the round waited for the crash. */
  disturbed?: number
  /** Why the contender had no more turns. */
  failure?: string
}

const limitMs = 120_000
const mostTries = 5
/** A host that has just joined must first hear the active one. */
const settleMs = 1500
/** A multiple of the heartbeat intervals of keepalived and Tandem, so that each phase is equally likely. */
const phaseMs = 1000

async function waitUntilReady(contender: Contender, lab: Lab): Promise<void> {
  let pending: string | undefined
  const isReady = async (): Promise<boolean> => {
    const holders = lab.observer.holders(address).length
    pending = (await contender.pending(lab.hosts)) ?? (holders === 1 ? undefined : `${holders} hosts have the address`)
    return pending === undefined
  }
  await until('a steady cluster', limitMs, isReady, 250).catch((error: Error) => {
    throw new Error(`${error.message} (${pending})`)
  })
}

/** Crashes the active host, and boots it again. Returns the outage in ms; undefined if the address did not stay until the crash. */
async function crashOnce(root: string, contender: Contender, lab: Lab): Promise<number | undefined> {
  await waitUntilReady(contender, lab)
  const { holders, holdings } = lab.observer
  const [holder] = holders(address)
  forget(lab)
  const client = await startClient(root, lab, address)
  const isDisturbed = (): boolean => holder === undefined || holdings.length > 0
  try {
    await until(`a page of ${holder}`, limitMs, () => isDisturbed() || client.pages.at(-1)?.host === holder)
    await sleep(settleMs + random() * phaseMs)
    if (isDisturbed()) return undefined
    const active = hostNamed(lab, holder)
    contender.release?.(active)
    await crash(lab, active)
    await until('a page of the other host', limitMs, () => outageMs(client.pages, active.name) !== undefined)
    await client.close()
    await reboot(lab, active)
    await contender.start(active, lab.hosts)
    await waitUntilReady(contender, lab)
    return outageMs(client.pages, active.name)
  } finally {
    await client.close()
  }
}

/** On an overloaded machine a product may drop its address without a fault. That is counted, and the round begins again. */
async function playRound(root: string, contender: Contender, lab: Lab, outages: Outages): Promise<void> {
  for (let tries = 0; tries < mostTries; tries++) {
    const ms = await crashOnce(root, contender, lab)
    if (ms !== undefined) return void outages.ms.push(Math.round(ms))
    outages.disturbed = (outages.disturbed ?? 0) + 1
  }
  throw new Error(`the address left its host without a crash, ${mostTries} times in a row`)
}

async function startPair(contender: Contender, lab: Lab): Promise<void> {
  for (const host of lab.hosts) await contender.start(host, lab.hosts)
  await contender.configure?.(lab.hosts)
  await waitUntilReady(contender, lab)
}

const endsOfLogs = ({ log }: Contender, lab: Lab): string =>
  lab.hosts
    .flatMap(({ name, dir }) => [`${name}, ${log}:`, ...(peek(`${dir}/${log}`) ?? '').split('\n').slice(-12)])
    .join('\n')

/** A contender that fails is taken out, and the others go on. */
export async function crashInTurns(
  contenders: readonly Contender[],
  { root, rounds, say }: CrashPlan,
): Promise<Map<Contender, Outages>> {
  const options = { names: ['alpha', 'beta'], observerScript: `${root}/test/hosts/observer.pl` }
  const pairs = contenders.map(contender => ({ contender, opening: openLab(options), outages: { ms: [] } as Outages }))
  let closing: Promise<unknown> | undefined
  const close = async (): Promise<void> => {
    closing ??= Promise.allSettled(pairs.map(async ({ opening }) => (await opening).close()))
    await closing
  }
  closeOnSignal(close)

  type Pair = (typeof pairs)[number]
  async function attempt({ contender, opening, outages }: Pair, work: (lab: Lab) => Promise<void>): Promise<void> {
    if (outages.failure !== undefined || closing) return
    const lab = await opening
    await work(lab).catch((error: Error) => {
      outages.failure = error.message
      if (!closing) say(`FAILED ${contender.name}: ${error.message}\n${endsOfLogs(contender, lab)}`)
      for (const host of lab.hosts) contender.release?.(host)
      for (const host of lab.hosts) powerOff(host)
    })
  }

  try {
    await Promise.all(pairs.map(pair => attempt(pair, lab => startPair(pair.contender, lab))))
    for (let round = 1; round <= rounds; round++)
      for (const pair of pairs)
        await attempt(pair, async lab => {
          await playRound(root, pair.contender, lab, pair.outages)
          say(`round ${round}/${rounds}: ${pair.contender.name}: ${pair.outages.ms.at(-1)} ms`)
        })
    return new Map(pairs.map(({ contender, outages }) => [contender, outages]))
  } finally {
    await close()
  }
}
