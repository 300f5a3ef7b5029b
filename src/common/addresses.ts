/** Parses, compares and writes IP addresses and names of interfaces. */

import ipaddr from 'ipaddr.js'

/** Only four decimal parts: programs read `010.1.1.1`, `0x7f.1.1.1` and `10.1` in different ways. */
export function isIpv4(text: string): boolean {
  const parts = text.split('.')
  return parts.length === 4 && parts.every(part => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) <= 255)
}

/** Returns the IPv4 address as an unsigned 32-bit number. */
export function ipv4Number(address: string): number {
  return address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)
}

export function ipv4Text(bits: number): string {
  return [24, 16, 8, 0].map(shift => (bits >>> shift) & 255).join('.')
}

/** False for an address with a scope, such as `fe80::1%eth0`. The library would also take odd numbers in an IPv4 part. */
export const isIpv6 = (text: string): boolean => /^[\da-f]*:[\da-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]`)

/** The library would read ::10.0.0.1 as ::ffff:10.0.0.1. */
export const parseIpv6 = (text: string): ipaddr.IPv6 | undefined =>
  isIpv6(text) ? ipaddr.IPv6.parse(text.replace(/^::(?=\d+\.)/, '0::')) : undefined

/** The eight 16-bit words of an IPv6 address. */
export const ipv6Words = (text: string): readonly number[] | undefined => parseIpv6(text)?.parts

/** The form that the kernel prints (RFC 5952): lower case, the longest run of zeros as `::`. */
export const canonicalIpv6 = (text: string): string | undefined => parseIpv6(text)?.toRFC5952String()

/** Returns equal texts for equal IPv6 addresses, whatever their notation. Only for comparison, not for messages. */
export const comparable = (address: string): string => parseIpv6(address)?.toNormalizedString() ?? address

export function isMulticast(address: string): boolean {
  const words = ipv6Words(address)
  if (words) return words[0]! >>> 8 === 0xff
  return isIpv4(address) && ipv4Number(address) >>> 28 === 0xe
}

/** Returns 24 for both `24` and `255.255.255.0`, and undefined if the text is neither a length nor a mask. */
export function prefixLength(text: string, family: 4 | 6): number | undefined {
  if (/^\d{1,3}$/.test(text)) {
    const bits = Number(text)
    return bits >= 1 && bits <= (family === 4 ? 32 : 128) ? bits : undefined
  }
  if (family === 6 || !isIpv4(text)) return undefined
  return ipaddr.IPv4.parse(text).prefixLengthFromSubnetMask() || undefined
}

/** The first and the last address of the subnet. Undefined for /31 and /32, where hosts may use every address. */
export function edgesOf(address: string, prefix: number): { network: string; broadcast: string } | undefined {
  if (prefix > 30) return undefined
  const subnet = `${address}/${prefix}`
  return {
    network: `${ipaddr.IPv4.networkAddressFromCIDR(subnet)}`,
    broadcast: `${ipaddr.IPv4.broadcastAddressFromCIDR(subnet)}`,
  }
}

/** Whether the kernel accepts this name for an interface. An alias such as `eth0:1` is not a name. */
export function isInterfaceName(text: string): boolean {
  return /^[^\s:/]{1,15}$/.test(text) && text !== '.' && text !== '..'
}
