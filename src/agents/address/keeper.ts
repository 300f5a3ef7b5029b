/**
 * Manages the service addresses of this node. An address is "held" from its start to its stop. It has a "lease" (lease.ts): it
 * stops answering before another node may take it, whichever process of this node dies or hangs.
 */
import { type Interface, interfaceNamed, scoped } from '../../common/hostNetwork.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Outcome } from '../../common/types.ts'
import { pause } from '../../system/clock.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import type { AddressKeeper, LongerHold, ServiceAddress } from '../base/addresses.ts'
import { failed, isProblem, type ResourceProblem, type Seen } from '../base/results.ts'
import { addTogether, noTimeLeft, planFor, removeTogether } from './addRemove.ts'
import { footingOf, type Surroundings } from './footing.ts'
import { changeAndShow, replaceLine, showWithRoutes } from './ipBatch.ts'
import {
  hasLeaseLifetime,
  isHere,
  type KeeperOptions,
  type KeeperState,
  keepSecondaries,
  newKeeperState,
} from './keeperState.ts'
import type { Lease } from './lease.ts'
import { needsRepair, repairNow, reportSilent } from './repair.ts'
import { find, findAnywhere, otherInterfaceText, ownAddressText, place } from './serviceAddress.ts'
import { watchAddresses } from './watch.ts'

/** `createKeeper` in host.ts passes the output of `ip monitor` to these functions. */
export interface MonitorListener {
  monitorLine(line: string): void
  monitorEnded(why: string): void
}

export function addressKeeper(options: KeeperOptions): AddressKeeper & MonitorListener {
  const state = newKeeperState(options)
  const { held } = state
  const { timeouts, lease } = options
  const { queued } = state.ip
  const watching = watchAddresses(state)
  const addQueued = addTogether(state, queued)
  const removeQueued = removeTogether(state, queued)
  const adoptQueued = adoptTogether(state)
  lease?.serve({
    ended: () => void repairQueued(),
    silent: (addresses, sinceMs, untilMs) => reportSilent(state, addresses, sinceMs, untilMs),
    inKernel(key) {
      const [address, device] = key.split('%') as [string, string?]
      return scoped({
        address,
        device: device && (interfaceNamed(device, state.interfaces.values())?.device ?? device),
      })
    },
  })
  let repairWaits = false
  let isClosed = false
  /** The addresses that the latest renewal allows on this node. */
  let lastRenewal: { readonly allows: KeeperState['mayRestore']; readonly longer: LongerHold | undefined } | undefined
  let recent: { readonly shown: ReturnType<typeof lookAround>; atMs: number } | undefined

  const persist = <T extends object>(limitMs: number, attempt: () => Promise<T | NoAnswer>): Promise<T | NoAnswer> =>
    state.ip.persist(limitMs, attempt, why => {
      state.unconfirmed = true
      state.note(`${why}; trying again`)
    })
  const lookAround = (wanted: readonly ServiceAddress[]): Promise<Around | NoAnswer> =>
    persist(timeouts.monitorMs, () => queued(() => aroundNow(state, wanted)))

  /** A slow host can use up the time that a start was given. That is no failure of the address, if a renewal gives more. */
  async function addInTime(wanted: readonly ServiceAddress[], leased: boolean): Promise<Outcome | NoAnswer> {
    const untilMs = state.clock.nowMs() + waitForRenewalMs
    for (;;) {
      const before = lastRenewal
      const outcome = await persist(timeouts.startMs, () => addQueued(wanted, leased))
      if (outcome !== noTimeLeft) return outcome
      while (lastRenewal === before && !isClosed && state.clock.nowMs() < untilMs) await pause(state.clock, 20)
      const isAllowed = lastRenewal !== before && wanted.every(one => lastRenewal?.allows(scoped(one)))
      if (!isAllowed || isClosed || state.clock.nowMs() >= untilMs) return outcome
    }
  }

  async function repairQueued(): Promise<void> {
    if (repairWaits) return
    repairWaits = true
    await queued(async () => {
      repairWaits = false
      await repairNow(state)
    })
  }

  /** Readiness checks ask for a thousand addresses in a row. If no route matters, they share one answer. */
  function lookRecently(wanted: ServiceAddress): Promise<Around | NoAnswer> {
    if (wanted.device === undefined || wanted.prefix === undefined) return lookAround([wanted])
    if (recent !== undefined && state.clock.nowMs() - recent.atMs < reuseForMs) return recent.shown
    const asked = { shown: lookAround([]), atMs: Number.POSITIVE_INFINITY }
    recent = asked
    void asked.shown.then(() => {
      asked.atMs = state.clock.nowMs()
    })
    return asked.shown
  }

  function remaining(address: string): number | undefined {
    if (!held.get(address)?.hasLifetime || lease === undefined) return undefined
    return Math.max(0, Math.round((lease.answersUntilMs(address) - state.clock.nowMs()) / 100) / 10)
  }
  return {
    async add(wanted, holdUntilMs) {
      options.monitor.wake()
      if (holdUntilMs !== undefined) state.allowUntil(holdUntilMs, lastRenewal?.longer)
      const leased = state.leaseSeconds > 0 && holdUntilMs !== undefined
      const outcome = await addInTime(wanted, leased)
      watching.upkeepSoon()
      return outcomeOf(outcome)
    },
    expect: async wanted => lease?.prepare(wanted.filter(one => !one.lasts).map(scoped)),
    remove: async (wanted, isLeaving = false) =>
      outcomeOf(await persist(timeouts.stopMs, () => removeQueued(wanted, isLeaving))),
    async adopt(wanted) {
      options.monitor.wake()
      const around = await persist(timeouts.monitorMs, () => adoptQueued(wanted))
      watching.upkeepSoon()
      return judgeAll(wanted, around)
    },
    async resume(wanted) {
      if (lease) await persist(Number.POSITIVE_INFINITY, () => queued(() => resumeNow(state, lease, wanted)))
    },
    async destination(wanted) {
      const around = await lookRecently(wanted)
      if ('noAnswer' in around) return around
      const own = findAnywhere(wanted, around.interfaces).find(one => one.own && one.device !== 'lo')
      if (own) return { problem: ownAddressText(own) }
      const plan = planFor(state, wanted, around.of(wanted))
      if (isProblem(plan)) return plan
      const { family, device } = plan.placed
      return (family === 6 ? lackOfIpv6(state, device) : undefined) ?? interfaceNamed(device, around.interfaces)!
    },
    answersAnyArp: device =>
      ['all', device].every(name => state.sysctl.read(`ipv4/conf/${name}/arp_ignore`)?.trim() === '0'),
    follow(address, changed) {
      options.monitor.wake()
      return watching.follow(address, changed)
    },
    handicap: address => held.get(address)?.lost ?? state.handicaps.get(address)?.why,
    async renew(holdUntilMs, mayRestore = () => true, longer) {
      state.allowUntil(holdUntilMs, longer)
      state.mayRestore = mayRestore
      lastRenewal = { allows: mayRestore, longer }
      // A slow `nft` must not keep a missing address waiting.
      await Promise.all([lease?.renew(), needsRepair(state) && repairQueued()])
    },
    usePingNodes: addresses => lease?.usePingNodes(addresses),
    refresh: async () => held.size > 0 && lease?.look(),
    lockedMemory: () => lease?.memory(),
    whyLeaseFails: () => lease?.whyBroken(),
    look: async wanted => judgeAll(wanted, await lookAround([])),
    announce(addresses = [...held.keys()]) {
      state.announcer.announce(addresses.filter(address => isHere(held.get(address))))
    },
    remaining,
    held: () =>
      [...held.values()].map(({ placed: { key, address, device, prefix, writtenPrefix } }) => {
        return { address, device, prefix, writtenPrefix, remainingSeconds: remaining(key) }
      }),
    isMissing: address => held.get(address)?.gone !== undefined,
    troubles: () =>
      [...held.values()].flatMap(({ placed, gone, lost }) => {
        if (gone !== undefined) return [gone, lost].filter(text => text !== undefined).join('; ')
        const handicap = state.handicaps.get(placed.key)
        return handicap?.isUnreachable ? `clients cannot reach ${placed.key}: ${handicap.why}` : []
      }),
    isOwn: wanted => findAnywhere(wanted, state.interfaces.values()).some(({ own, device }) => own && device !== 'lo'),
    async show() {
      const around = await lookAround([])
      return 'noAnswer' in around ? { problem: around.noAnswer } : around.interfaces.flatMap(one => one.addresses)
    },
    close() {
      isClosed = true
      held.clear()
      watching.close()
      state.ip.close()
      lease?.close()
      options.monitor.close()
      state.announcer.close()
    },
    monitorLine: watching.line,
    monitorEnded(why) {
      state.note(`ip monitor ${why}; Tandem starts it again`)
      watching.interrupted()
    },
  }
}

/** How long a start waits for a renewal that allows a lease. */
const waitForRenewalMs = 10_000

/** How long the output of `ip` is reused for the next address. */
const reuseForMs = 5

const outcomeOf = (answer: Outcome | NoAnswer): Outcome => ('noAnswer' in answer ? failed(answer.noAnswer) : answer)

/** Why the kernel would refuse an IPv6 address on the interface. Without IPv6 it has only the settings of IPv4. */
function lackOfIpv6({ sysctl }: KeeperState, device: string): ResourceProblem | undefined {
  const setting = `ipv6/conf/${device}/disable_ipv6`
  const value = sysctl.read(setting)?.trim()
  if (value === '0' || sysctl.read(`ipv4/conf/${device}/forwarding`) === undefined) return undefined
  return {
    problem:
      value === undefined
        ? `${device} has no IPv6; it needs an MTU of at least 1280, and a kernel that was started without ipv6.disable=1`
        : `IPv6 is switched off on ${device}; type: sysctl -w ${shellWord(`net/${setting}=0`)}, and correct /etc/sysctl.d or the profile of the interface`,
  }
}

interface Around {
  readonly interfaces: readonly Interface[]
  of(wanted: ServiceAddress): Surroundings
}

async function aroundNow(state: KeeperState, wanted: readonly ServiceAddress[]): Promise<Around | NoAnswer> {
  const shown = await showWithRoutes(state.ip, wanted)
  if ('noAnswer' in shown) return shown
  const interfaces = state.remember(shown.interfaces)
  const isService = state.isService(interfaces, new Set(wanted.map(({ address }) => address)))
  return { interfaces, of: ({ address }) => ({ interfaces, routes: shown.routesTo.get(address) ?? [], isService }) }
}

/**
 * Returns a function that adopts addresses, with one question to `ip` for all calls that wait. A new manager checks all groups at
 * once. If the results came one by one, each would cost a decision here, a heartbeat, and a decision on every other node.
 */
function adoptTogether(state: KeeperState): (wanted: readonly ServiceAddress[]) => Promise<Around | NoAnswer> {
  const waiting: (readonly ServiceAddress[])[] = []
  let next: Promise<Around | NoAnswer> | undefined
  async function adoptAll(): Promise<Around | NoAnswer> {
    const wanted = waiting.splice(0).flat()
    next = undefined
    const now = await aroundNow(state, wanted)
    if (!('noAnswer' in now)) for (const one of wanted) adoptOne(state, one, now.of(one))
    return now
  }
  return wanted => {
    waiting.push(wanted)
    next ??= state.ip.queued(adoptAll)
    return next
  }
}

function adoptOne(state: KeeperState, wanted: ServiceAddress, around: Surroundings): void {
  const shown = find(wanted, around.interfaces)[0]
  if (!shown || shown.own || state.held.has(scoped(wanted))) return
  const placed = place(wanted, around)
  if (isProblem(placed)) return
  keepSecondaries(state, placed)
  state.hold(wanted, placed, shown, footingOf(placed, around))
  state.announcer.repeat([placed.key])
}

async function resumeNow(state: KeeperState, lease: Lease, wanted: readonly ServiceAddress[]): Promise<object> {
  const around = await aroundNow(state, [])
  if ('noAnswer' in around) return around
  const present = wanted.flatMap(one =>
    findAnywhere(one, around.interfaces)
      .filter(hasLeaseLifetime)
      .map(({ tagged: _, ...shown }) => ({ ...shown, key: scoped(one), lasts: one.lasts === true })),
  )
  for (const one of present) keepSecondaries(state, one)
  const failure = await lease.resume(present)
  // Without a renewer, an address that needs no lease still gets rid of its lifetime.
  const free = present.filter(({ key, lasts }) => (state.leaseSeconds === 0 || lasts) && (failure || lease.knows(key)))
  if (free.length === 0) return failure ?? around
  const keys = free.map(({ key }) => key)
  const lines = free.map(shown => replaceLine({ ...shown, writtenPrefix: shown.prefix }, undefined))
  const after = (await lease.release(keys)) ?? (await changeAndShow(state.ip, lines.join('')))
  if (!('noAnswer' in after)) lease.forget(keys)
  return failure ?? after
}

const judgeAll = (wanted: readonly ServiceAddress[], around: Around | NoAnswer): readonly Seen[] =>
  wanted.map(one =>
    'noAnswer' in around ? { status: 'unknown', why: around.noAnswer } : judge(one, around.interfaces),
  )

/**
 * Returns the status of an address. It is `running` if it is on the interface that haresources names, and that interface is up and
 * has a carrier. If the address exists on this host in any other way, the status is `unknown`. `stopped` would be wrong: another
 * node would then add the address while it still exists here.
 */
function judge(wanted: ServiceAddress, interfaces: readonly Interface[]): Seen {
  const shown = find(wanted, interfaces)[0]
  const elsewhere = shown === undefined ? findAnywhere(wanted, interfaces)[0] : undefined
  if (elsewhere) return { status: 'unknown', why: otherInterfaceText(wanted.address, elsewhere.device, wanted.device) }
  if (!shown) return { status: 'stopped' }
  if (shown.own) return { status: 'unknown', why: ownAddressText(shown) }
  if (!shown.up)
    return {
      status: 'unknown',
      why: `${wanted.address} is on ${shown.device}, which is down; type: ip link set ${shellWord(shown.device)} up`,
    }
  if (!shown.carrier)
    return {
      status: 'unknown',
      why: `${wanted.address} is on ${shown.device}, which has no carrier; check its cable and the port of the switch`,
    }
  return { status: 'running' }
}
