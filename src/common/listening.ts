/** The addresses on which a database server listens, as `bind_address` and `listen_addresses` list them. */
import { isIpv4, isIpv6 } from './addresses.ts'
import { canonical } from './hostNetwork.ts'

export const isWildcard = (word: string): boolean => ['*', '0.0.0.0', '::'].includes(word)

export const isHostName = (word: string): boolean => !isWildcard(word) && !isIpv4(word) && !isIpv6(word)

export const addressesIn = (setting: string): string[] => setting.split(/[\s,]+/).filter(Boolean)

/** `::` means only IPv6 to MariaDB and PostgreSQL. */
export const listensOn = (list: readonly string[], address: string): boolean =>
  list.some(word => ['*', isIpv6(address) ? '::' : '0.0.0.0', canonical(address)].includes(canonical(word)))

/** The shortest list that begins with `former`, and has each of `needed`. */
export function withAddresses(former: readonly string[], needed: readonly string[]): string[] {
  const list = [...former]
  for (const address of needed) if (!listensOn(list, address)) list.push(address)
  return list
}

/** The value of `bind_address` as a list. MariaDB shows none if it listens on all addresses, and MySQL takes `::` for all. */
export const boundAddresses = (value: string, isMysql: boolean): string[] =>
  value === '' || (isMysql && value === '::') ? ['*'] : addressesIn(value)
