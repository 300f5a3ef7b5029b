/** A running pair whose client never stops asking: which host serves, when the pair is ready, and what the client has lost. */
import { type Host, processesOf } from '../../test/hosts/host.ts'
import { answeredByTwo, steady } from '../../test/hosts/observer.ts'
import { inNetwork } from '../../test/hosts/place.ts'
import { nowMs, run, until } from '../../test/hosts/shell.ts'
import { forget, healHeartbeatLink, hostNamed, reboot, type Testbed } from '../../test/hosts/testbed.ts'
import { address, type Order } from '../products/contender.ts'
import { crashWithCable } from '../products/faults.ts'
import { everyMs, type Loss, lossIn, ofService } from './gaps.ts'
import type { Player } from './players.ts'

export interface Pair extends Player {
  readonly testbed: Testbed
}

export interface Scene {
  /** Does this with all pairs at the same time. */
  each(work: (pair: Pair) => Promise<unknown>): Promise<void>
  /** The length of a load. */
  readonly seconds: number
}

/** The time between two ARP requests of the observer. */
const arpEveryMs = 20
const steadyMs = 200
/** Longer than the `initdead` of `tandem setup`. */
const limitMs = 90_000
/** After a trouble. All other pairs wait meanwhile. */
const recoveryMs = 15_000

/** Writes into the ARP cache of the client that the host has this address. */
export async function setArpEntry(
  testbed: Testbed,
  ip: string,
  host: Host,
  state: 'permanent' | 'reachable',
): Promise<void> {
  await run(inNetwork(testbed.client, ['ip', 'neigh', 'replace', ip, 'lladdr', host.mac, 'dev', 'eth0', 'nud', state]))
}

export async function startPair(pair: Pair): Promise<void> {
  const { testbed, contender } = pair
  // Otherwise the probes to a host that is off wait in the socket of the client, and fill it.
  for (const host of testbed.hosts) await setArpEntry(testbed, host.address, host, 'permanent')
  testbed.observer.probe(everyMs, [address, ...testbed.hosts.map(host => host.address)].join())
  for (const host of testbed.hosts) await contender.start(host, testbed.hosts)
  await untilReady(pair)
}

const lastAnswer = ({ testbed }: Pair) => testbed.observer.answers.findLast(({ index }) => index === 0)

/** The host that has given the last answer. */
export const activeOf = (pair: Pair): Host => hostNamed(pair.testbed, lastAnswer(pair)?.host)

export const daemonsOn = ({ contender }: Pair, host: Host) => contender.daemons!(processesOf(host))

/** Waits until one host answers steadily, and the managers on all hosts that have power have nothing left to do. */
async function untilReady(pair: Pair, withinMs = limitMs): Promise<void> {
  const { testbed, contender } = pair
  let pending: string | undefined
  const isReady = async (): Promise<boolean> => {
    const answers = ofService(testbed.observer.answers.slice(-1000))
    const hosts = testbed.hosts.filter(host => host.power)
    pending = steady(answers, steadyMs, answers.at(-1)?.host) ? await contender.pending(hosts) : 'no steady answers'
    return pending === undefined
  }
  await until('a steady pair', withinMs, isReady, 100).catch((error: Error) => {
    throw new Error(`${error.message} (${pending})`)
  })
}

export const untilRecovered = (pair: Pair): Promise<void> => untilReady(pair, recoveryMs)

/** Gives an order for the manager on this host, and waits for its effect: an order without one would look harmless. */
export async function order(pair: Pair, host: Host, what: Order): Promise<void> {
  const { contender } = pair
  const before = daemonsOn(pair, host).main
  const reloadBefore = what === 'reload' ? await contender.lastReload?.(host) : undefined
  await contender.order!(host, what)
  const isDone = async (): Promise<boolean> => {
    if (what === 'reload')
      return !contender.lastReload || ![undefined, reloadBefore].includes(await contender.lastReload(host))
    const { main } = daemonsOn(pair, host)
    return what === 'stop' ? main === undefined : main !== undefined && main !== before
  }
  await until(`the ${what} of the manager on ${host.name}`, limitMs, isDone, 100)
}

/** Boots these hosts, after a power loss if they are on, and waits until the pair is ready. */
export async function bootAgain(pair: Pair, hosts: readonly Host[]): Promise<void> {
  const { testbed, contender } = pair
  for (const host of hosts.filter(({ power }) => power)) {
    // Otherwise its manager would be started twice after a quick boot. A broken host may refuse that.
    await Promise.allSettled([contender.release?.(host)])
    await crashWithCable(testbed, host)
  }
  for (const host of hosts) {
    await reboot(testbed, host)
    await healHeartbeatLink(testbed, host)
    await contender.start(host, testbed.hosts)
  }
  await untilReady(pair)
}

export interface Harm extends Loss {
  readonly twoHoldersMs: number
}

/** What has happened since the last call. The last answer stays in the records, so no moment is left out. */
export function takeHarm(pair: Pair): Harm {
  const { answers, whoHas } = pair.testbed.observer
  const harm = { ...lossIn(answers, answers.at(-1)?.atMs ?? nowMs()), twoHoldersMs: answeredByTwo(whoHas) * arpEveryMs }
  const rest = answers.slice(answers.findLastIndex(({ index }) => index === 0))
  forget(pair.testbed)
  for (const answer of rest) answers.push(answer)
  return harm
}
