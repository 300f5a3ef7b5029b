/**
 * The commands for `ip -batch` that turn a service address from keepalived's form into Tandem's, and back. Each program removes only
 * its own form. The address answers all the time. Does no I/O.
 */
import { deleteLine } from '../../agents/address/ipBatch.ts'
import { canonicalIpv6 } from '../../common/addresses.ts'
import { fullPrefix, type Interface, interfaceNamed, subnetOf } from '../../common/hostNetwork.ts'

/** An address as keepalived adds it. */
export interface Form {
  readonly address: string
  readonly mask: number
  readonly device: string
  readonly label?: string | undefined
}

/**
 * IPv6 has an address only once on an interface, so another mask needs a removal. A copy on `lo` answers meanwhile: it is added
 * `before`, and removed `after`.
 */
export interface Batches {
  readonly before: string
  readonly change: string
  readonly after: string
}

/** As the kernel prints it. */
export const asShown = (address: string): string => canonicalIpv6(address) ?? address

export const masksOf = ({ address, device }: Form, interfaces: readonly Interface[]): readonly number[] =>
  interfaceNamed(device, interfaces)?.addresses.flatMap(one => (one.address === address ? one.prefix : [])) ?? []

/** `mask` is undefined if the address must go. */
interface Wanted {
  readonly form: Form
  readonly mask: number | undefined
  readonly isDeprecated: boolean
}

function batchesFor(all: readonly Wanted[], interfaces: readonly Interface[]): Batches {
  const lines = { before: '', adds: '', removals: '', after: '' }
  for (const { form, mask, isDeprecated } of all) {
    const { address, device, label } = form
    const others = masksOf(form, interfaces).filter(prefix => prefix !== mask)
    const removal = others.map(prefix => deleteLine({ address, prefix, device })).join('')
    const isIpv6 = address.includes(':')
    const more = isIpv6 ? ' nodad' : label === undefined ? '' : ` label ${label}`
    const add = `addr replace ${address}/${mask} dev ${device}${more} valid_lft forever preferred_lft ${isDeprecated ? 0 : 'forever'}\n`
    if (mask === undefined) lines.removals += removal
    else if (!isIpv6) {
      lines.adds += add
      lines.removals += removal
    } else {
      lines.adds += removal + add
      if (removal === '' || masksOf({ ...form, device: 'lo' }, interfaces).length > 0) continue
      // With a lifetime, so that it cannot stay.
      lines.before += `addr add ${address}/128 dev lo nodad valid_lft 10 preferred_lft 0\n`
      lines.after += deleteLine({ address, prefix: 128, device: 'lo' })
    }
  }
  // All additions come first, because the removal of one IPv4 address can take others of its subnet with it.
  return { before: lines.before, change: lines.adds + lines.removals, after: lines.after }
}

/** Tandem knows its addresses by the tag `deprecated`. It would itself change a mask that it cannot keep, but with a gap. */
export function forTandem(forms: readonly Form[], interfaces: readonly Interface[]): Batches {
  const isService = (address: string): boolean => forms.some(one => one.address === address)
  const wanted = forms
    .filter(form => masksOf(form, interfaces).length > 0)
    .map(form => {
      const beside = subnetOf(form, { interfaces, routes: [] }, isService)
      const canStay = beside === undefined || (beside.prefix === form.mask && !form.address.includes(':'))
      return { form, mask: canStay ? form.mask : fullPrefix(form.address), isDeprecated: true }
    })
  return batchesFor(wanted, interfaces)
}

/** Afterwards this host has the addresses `held` as keepalived would have added them, and none of `others`. */
export const forKeepalived = (
  held: readonly Form[],
  others: readonly Form[],
  interfaces: readonly Interface[],
): Batches =>
  batchesFor(
    [
      ...held.map(form => ({ form, mask: form.mask, isDeprecated: form.mask === 128 })),
      ...others.map(form => ({ form, mask: undefined, isDeprecated: false })),
    ],
    interfaces,
  )
