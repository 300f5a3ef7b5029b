/** Service addresses, and what keeps them on this host. */
import type { Interface, ShownAddress } from '../../common/hostNetwork.ts'
import type { Outcome } from '../../common/types.ts'
import type { NoAnswer } from '../../system/longLived.ts'
import type { ResourceProblem, Seen } from './results.ts'

/** A service address as written in haresources. A start finds the missing parts in the routing table. */
export interface ServiceAddress {
  readonly family: 4 | 6
  /** IPv6 in its canonical form. */
  readonly address: string
  readonly prefix?: number
  readonly device?: string
  /** An alias of the interface, such as `eth0:1`. */
  readonly label?: string
  readonly broadcast?: string
  /**
   * True if the address must never expire, because the agent IPsrcaddr might have made it the source address of routes, even of the
   * default route. When an address expires, the kernel deletes such routes, and they do not come back with the address.
   */
  readonly lasts?: boolean
}

/**
 * A later deadline for the addresses of groups in maintenance. This node may keep them longer, as no other node takes them over.
 */
export interface LongerHold {
  readonly untilMs: number
  readonly covers: (address: string) => boolean
}

/** What the renewer holds in memory for the heartbeat process. */
export interface LockedMemory {
  readonly lockedKiB: number
  readonly whyUnlocked: string | undefined
}

export interface HeldAddress {
  readonly address: string
  readonly device: string
  /** The length of the mask, as configured in the kernel. */
  readonly prefix: number
  /** The mask from haresources or, if none is written, that of the subnet. */
  readonly writtenPrefix: number
  /** Seconds until its lease ends unless it is renewed, rounded to a tenth; undefined if it never expires. */
  readonly remainingSeconds: number | undefined
}

/** Where a text stands for an address, it is `scoped` of the `ServiceAddress`. */
export interface AddressKeeper {
  /** Adds the addresses and announces the new ones to the network. Succeeds only if `ip` then lists all of them. */
  add(wanted: readonly ServiceAddress[], holdUntilMs: number | undefined): Promise<Outcome>
  /** These addresses are about to move here: does the slow part of `add` that need not wait for their stop on the other node. */
  expect(wanted: readonly ServiceAddress[]): Promise<unknown>
  /** Called after a restart of the manager. Resumes renewing the addresses that are still on this node; returns each status. */
  adopt(wanted: readonly ServiceAddress[]): Promise<readonly Seen[]>
  /**
   * Allows this node's service addresses until `holdUntilMs` (monotonic clock). An address that has disappeared is added again if
   * `mayRestore` allows it and that deadline is not too close. `hasExpired`: it is missing because its lease has ended.
   */
  renew(
    holdUntilMs: number,
    mayRestore?: (address: string, hasExpired?: boolean) => boolean,
    longer?: LongerHold,
  ): Promise<void>
  /**
   * Must come first if the addresses have a renewer. Goes on with the lease that an earlier manager gave these addresses, or takes it
   * away if the times allow none. Removes those whose lease has ended, so that they count as stopped.
   */
  resume(wanted: readonly ServiceAddress[]): Promise<void>
  /** See `Lease`. */
  usePingNodes(addresses: readonly string[]): void
  /** Asks the renewer for the lease that `remaining` reports. It goes on renewing while this process pauses. */
  refresh(): Promise<unknown>
  /** Undefined until the renewer has answered. */
  lockedMemory(): LockedMemory | undefined
  /** Why the exact lease has been failing for seconds; undefined if it works, or if there is none. */
  whyLeaseFails(): string | undefined
  /** The interface to which a start would add the address, or why it would fail. Changes nothing. */
  destination(wanted: ServiceAddress): Promise<Interface | ResourceProblem | NoAnswer>
  /** Calls back when the interfaces, the host's addresses or the routes to this address change. Returns a function that ends this. */
  follow(address: string, changed: () => void): () => void
  /** Whether this interface answers ARP for the addresses of other interfaces too, as it does unless `arp_ignore` is set. */
  answersAnyArp(device: string): boolean
  /** Why this node cannot serve the address as it should, and cannot repair that. The reason outlasts a stop, but not its cause. */
  handicap(address: string): string | undefined
  /** @param isLeaving the addresses do not return to this node soon, so their TCP clients get a reset. */
  remove(wanted: readonly ServiceAddress[], isLeaving?: boolean): Promise<Outcome>
  look(wanted: readonly ServiceAddress[]): Promise<readonly Seen[]>
  /** Announces these service addresses to the network again, now and several times later. Default: all that this node has. */
  announce(addresses?: readonly string[]): void
  /** Seconds until the address expires, rounded to a tenth; undefined if it never expires or is not started on this node. */
  remaining(address: string): number | undefined
  held(): readonly HeldAddress[]
  /** True if this node should have the address, but the address is not on its interface. */
  isMissing(address: string): boolean
  /** One message for each service address that this node should have, but that is missing from its interface or unreachable. */
  troubles(): readonly string[]
  /** Whether the last output of `ip` shows the address as the host's own, and not as a service address. */
  isOwn(wanted: ServiceAddress): boolean
  /** Returns all addresses of this host, including its own, as `ip addr` lists them. */
  show(): Promise<readonly ShownAddress[] | { readonly problem: string }>
  /** Ends the child processes. Removes no address. */
  close(): void
}
