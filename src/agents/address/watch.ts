/** Reacts to `ip monitor`: when another program changes an interface, an address or a route that a service address depends on. */
import { isLinkLocal, scoped, subnetContains, unscoped } from '../../common/hostNetwork.ts'
import { type NetworkEvent, readAdded, readEvent } from './ipOutput.ts'
import { hasLeaseLifetime, isHere, type KeeperState, whereItIs } from './keeperState.ts'
import { checkNow, correctLateOrder } from './repair.ts'
import { find } from './serviceAddress.ts'
import { upkeepNow } from './upkeep.ts'

/** After an event from `ip monitor`, wait this long for more events, so that one check of the addresses covers them all. */
const settleMs = 10
/** A program that reconfigures an interface needs several steps. Repairs wait this long, because the next step may do the same. */
const upkeepSettleMs = 250
/** The kernel drops events if too many come at once, so the network is also checked regularly. */
const upkeepEveryMs = 30_000
/** Time from a failed attempt to the next one. */
const againMs = 1_000

interface AddressWatch {
  /** Handles one line of `ip -o monitor address link route`. */
  line(text: string): void
  /** Call this when `ip monitor` has ended. Checks all service addresses of this node, because events might have been missed. */
  interrupted(): void
  upkeepSoon(): void
  follow(address: string, changed: () => void): () => void
  close(): void
}

export function watchAddresses(state: KeeperState): AddressWatch {
  const { clock, held, handicaps, interfaces, ownRemovals } = state
  const { queued } = state.ip
  const suspects = new Set<string>()
  const followers = new Set<{ readonly address: string; readonly changed: () => void }>()
  let isCheckDue = false
  let cancelAgain = (): void => {}
  let upkeep: { readonly atMs: number; readonly cancel: () => void } | undefined
  let closed = false

  function suspect(addresses: Iterable<string>): void {
    for (const address of addresses) suspects.add(address)
    if (isCheckDue || suspects.size === 0) return
    isCheckDue = true
    clock.after(settleMs, () => void queued(check))
  }

  async function check(): Promise<void> {
    isCheckDue = false
    const addresses = state.unconfirmed ? [...held.keys()] : [...suspects]
    suspects.clear()
    await checkNow(state, addresses)
    upkeepIn(upkeepSettleMs)
    // Renewals try again to add missing addresses, but they can be rare, and addresses that never expire have none.
    const left = [...held.keys()].filter(address => state.unconfirmed || !isHere(held.get(address)))
    cancelAgain()
    if (left.length > 0) cancelAgain = clock.after(againMs, () => suspect(left))
  }

  function upkeepIn(delayMs: number): void {
    const atMs = clock.nowMs() + delayMs
    if (closed || held.size + handicaps.size === 0 || (upkeep !== undefined && upkeep.atMs <= atMs)) return
    upkeep?.cancel()
    const cancel = clock.after(delayMs, async () => {
      upkeep = undefined
      upkeepIn((await queued(() => upkeepNow(state))) ? upkeepEveryMs : againMs)
      suspectChanged()
    })
    upkeep = { atMs, cancel }
  }

  /**
   * `ip monitor` misses a removal while it starts, which takes a while on a busy host, and when the kernel drops events. And the
   * renewer misses an address that another program has made permanent before the renewer first saw it.
   */
  function suspectChanged(): void {
    const unlike = [...held.values()].filter(one => {
      const shown = whereItIs(one, interfaces.values())
      return isHere(one) && (shown === undefined || (one.hasLifetime && !hasLeaseLifetime(shown)))
    })
    suspect(unlike.map(({ placed }) => placed.key))
  }

  // After the length of a lease, the one that a late order gave is over anyway.
  state.afterLateOrder = placed =>
    void state.ip.persist(state.leaseSeconds * 1_000, () => queued(() => correctLateOrder(state, placed)))

  const heldOn = (device: string): readonly string[] =>
    [...held.keys()].filter(address => held.get(address)?.placed.device === device)

  function deleted(address: string, device: string): void {
    const ownUntilMs = ownRemovals.get(scoped({ address, device }))
    ownRemovals.delete(scoped({ address, device }))
    const key = isLinkLocal(address) ? heldOn(device).find(one => unscoped(one) === address) : address
    if (ownUntilMs !== undefined && clock.nowMs() < ownUntilMs) return
    if (key === undefined || held.get(key)?.placed.device !== device) return
    suspect([key])
  }

  function linkChanged({ index, device, carrier, mac }: Extract<NetworkEvent, { type: 'link' }>): void {
    const before = interfaces.get(device)
    if (before?.index !== index) return renamed(index, device)
    if (before.carrier === carrier && before.mac === (mac ?? before.mac)) return
    // `remember` sees that the carrier is back or the hardware address is new, and announces the addresses.
    if (!carrier) interfaces.set(device, { ...before, carrier })
    else suspect(heldOn(device))
  }

  /** Handles a renamed or new interface: forgets its old name, and checks the service addresses under the old and the new name. */
  function renamed(index: number, device: string): void {
    const former = [...interfaces.values()].find(one => one.index === index)?.device
    if (former !== undefined) interfaces.delete(former)
    suspect([...heldOn(device), ...(former === undefined ? [] : heldOn(former))])
  }

  /** Announces an address to the network as soon as `ip monitor` reports it, while the rest of its batch is still being added. */
  function announceEarly(text: string): void {
    const here = readAdded(text)
    if (here && state.beingAdded.get(scoped(here))?.device === here.device) state.announcer.announceOnce([scoped(here)])
  }

  function changed(concerns: (address: string) => boolean): void {
    for (const one of followers) if (concerns(one.address)) one.changed()
    if ([...held.keys(), ...handicaps.keys()].some(concerns)) upkeepIn(upkeepSettleMs)
  }

  function take(event: NetworkEvent): void {
    if (event.type === 'route') {
      const { network, prefix } = event
      return changed(address => network === undefined || subnetContains(network, prefix, unscoped(address)))
    }
    if (event.type === 'link') linkChanged(event)
    else if (event.type === 'deleted') {
      const isOwnRemoval = ownRemovals.has(scoped(event))
      deleted(event.address, event.device)
      // A stop of a thousand addresses says nothing new to the followers. But a route might have left with an address.
      if (isOwnRemoval) return upkeepIn(upkeepSettleMs)
    } else {
      suspect([...held.keys()].filter(address => !isHere(held.get(address))))
      if (held.has(scoped(event))) return upkeepIn(upkeepSettleMs) // a copy: those of Tandem are not reported
      // DHCP and router advertisements renew the addresses of the host again and again.
      if (find(event, interfaces.values()).length > 0) return
    }
    changed(() => true)
  }

  return {
    line(text) {
      if (state.beingAdded.size > 0) announceEarly(text)
      const event = readEvent(text)
      if (event) take(event)
    },
    interrupted() {
      suspect(held.keys())
      changed(() => true)
    },
    upkeepSoon: () => upkeepIn(upkeepSettleMs),
    follow(address, changed) {
      const follower = { address, changed }
      followers.add(follower)
      return () => void followers.delete(follower)
    },
    close() {
      closed = true
      cancelAgain()
      upkeep?.cancel()
    },
  }
}
