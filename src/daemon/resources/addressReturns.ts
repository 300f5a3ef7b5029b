/**
 * Tells when a service address is back, or its interface. The kernel may have deleted the routes through it meanwhile, and reports
 * that for none of IPv4. So the resources that were started after the address are checked at once.
 */
import { readEvent } from '../../agents/address/ipOutput.ts'
import { scoped } from '../../common/hostNetwork.ts'

export interface AddressReturns {
  /** Calls back when one of these addresses (`scoped`) is back. Returns a function that ends this. */
  follow(addresses: readonly string[], isBack: () => void): () => void
  restored(address: string): void
  monitorLine(line: string): void
}

export function addressReturns(
  held: () => readonly { readonly address: string; readonly device: string }[],
): AddressReturns {
  const followers = new Set<{ readonly addresses: ReadonlySet<string>; readonly isBack: () => void }>()
  const withoutCarrier = new Set<string>()
  const heldOn = (device: string): readonly string[] =>
    held().flatMap(one => (one.device === device ? scoped(one) : []))

  function tell(back: readonly string[]): void {
    for (const { addresses, isBack } of followers) if (back.some(one => addresses.has(one))) isBack()
  }

  return {
    follow(addresses, isBack) {
      const follower = { addresses: new Set(addresses), isBack }
      if (addresses.length > 0) followers.add(follower)
      return () => void followers.delete(follower)
    },
    restored: address => tell([address]),
    monitorLine(line) {
      const event = followers.size > 0 ? readEvent(line) : undefined
      if (event?.type !== 'link') return
      const { device, carrier } = event
      if (carrier && withoutCarrier.delete(device)) tell(heldOn(device))
      else if (!carrier && heldOn(device).length > 0) withoutCarrier.add(device)
    },
  }
}
