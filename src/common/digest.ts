import type { Group, Resource } from './types.ts'

/**
 * The 32-bit FNV-1a hash of a text in UTF-8. Nodes compare their settings by it, and heartbeats contain it in place of the names of
 * groups and nodes. It finds differences, but gives no protection against forged texts.
 */
export function fnv1a(text: string): number {
  let hash = 0x811c9dc5
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193)
  return hash >>> 0
}

/**
 * A text that identifies the resource. For a service address it contains only the IP address, not agent, mask, interface or label.
 */
export const identityOf = ({ name, address, args: [first = name] }: Resource): string =>
  address ? `address ${first.replace(/^\[([^\]]*)\].*$/, '$1').split('/')[0]}` : name

/** A hash of the resources. Two nodes get the same hash if the group has the same resources there, in the same order. */
export const contentsOf = ({ resources }: Group): number => fnv1a(resources.map(identityOf).join('\n'))
