/**
 * Checks service addresses: the argument of IPaddr and IPaddr2. As in Heartbeat it is
 * ADDRESS[/MASK][/INTERFACE[:LABEL]][/BROADCAST], and empty parts, as in `//`, are skipped. An IPv6 address may have brackets, such
 * as `[2001:db8::10]`.
 */
import { comparable, edgesOf, isInterfaceName, isIpv4, isIpv6, isMulticast, prefixLength } from '../common/addresses.ts'
import { part, splitWord, type Word } from './lines.ts'
import type { Diagnostics } from './problem.ts'

export interface AddressArgument {
  /** Normalized by `comparable`. */
  readonly address: string
  readonly device: Word | undefined
  /**
   * The argument that the agent gets, with each part in its fixed place: `10.0.0.9/24/eth0`, or `10.0.0.9//eth0` without a mask.
   */
  readonly argument: string
}

/** Returns undefined if the address has an error, which has been reported. */
export function readServiceAddress(word: Word, diagnostics: Diagnostics): AddressArgument | undefined {
  const [address, ...slashed] = splitAddress(word)
  const parts = slashed.filter(({ text }) => text !== '')
  const family = address.text.includes(':') || address.text.startsWith('[') ? 6 : 4
  const bare = address.text.replace(/^\[(.*)\]$/, '$1')
  if (!checkAddress(address, bare, family, diagnostics)) return undefined
  // `10.0.0.9/eth0` has no mask. Then the agent takes the mask of the subnet that contains the address.
  const mask = /^[a-z]/i.test(parts[0]?.text ?? '') ? undefined : parts.shift()
  const prefix = mask && prefixLength(mask.text, family)
  if (mask && prefix === undefined) {
    reportBadMask(mask, family, diagnostics)
    return undefined
  }
  if (family === 4 && prefix !== undefined && !checkEdges(address, bare, prefix, diagnostics)) return undefined
  const found = readInterface(parts, family, diagnostics)
  const argument = [address, mask, ...parts.slice(0, 2)].map(part => part?.text ?? '').join('/')
  return found && { address: comparable(bare), device: found.device, argument: argument.replace(/\/$/, '') }
}

/** Splits at the slashes, but not inside brackets. */
function splitAddress(word: Word): [Word, ...Word[]] {
  const closing = word.text.startsWith('[') ? word.text.indexOf(']') : -1
  const slash = word.text.indexOf('/', Math.max(closing, 0))
  if (slash < 0) return [word]
  return [part(word, 0, slash), ...splitWord(part(word, slash + 1), '/')]
}

function checkAddress(at: Word, bare: string, family: 4 | 6, diagnostics: Diagnostics): boolean {
  const refuse = (text: string, why: string, fix: string): false => {
    diagnostics.error('HA208', at, { text, why, fix })
    return false
  }
  if (at.text === '')
    return refuse(
      'no address before the slash',
      'the address is missing',
      'write an address such as 10.0.0.100/24/eth0',
    )
  if (family === 6 && !isIpv6(bare))
    return refuse(
      `"${at.text}" is not an IPv6 address`,
      'the notation is wrong',
      'write an address such as [2001:db8::10]/64/eth0',
    )
  if (family === 4 && !isIpv4(at.text))
    return refuse(
      `"${at.text}" is not an IPv4 address`,
      badIpv4(at.text),
      'write an address such as 10.0.0.100/24/eth0',
    )
  if (isMulticast(bare) || /^0\./.test(bare) || bare === '255.255.255.255' || comparable(bare) === '0:0:0:0:0:0:0:0')
    return refuse(
      `"${at.text}" cannot be a service address`,
      'it is not the address of a single host',
      'write an address of your own network',
    )
  return true
}

function badIpv4(text: string): string {
  const parts = text.split('.')
  if (!/^[\d.]+$/.test(text)) return 'it contains characters other than digits and dots'
  if (parts.length !== 4) return 'it must have four numbers'
  return parts.some(number => /^0\d/.test(number))
    ? 'some programs read a number with a leading zero as octal'
    : 'the largest number is 255'
}

function checkEdges(at: Word, address: string, prefix: number, diagnostics: Diagnostics): boolean {
  const edges = edgesOf(address, prefix)
  if (!edges || (address !== edges.network && address !== edges.broadcast)) return true
  const why =
    address === edges.network ? 'it is the address of the network itself' : 'it is the broadcast address of the network'
  const fix = `write an address between ${edges.network} and ${edges.broadcast}, or another mask`
  diagnostics.error('HA208', at, { text: `${address}/${prefix} is not the address of a host`, why, fix })
  return false
}

function reportBadMask(mask: Word, family: 4 | 6, diagnostics: Diagnostics): void {
  const range = family === 4 ? '1 to 32, or a netmask such as 255.255.255.0' : '1 to 128'
  diagnostics.error('HA208', mask, {
    text: `"${mask.text}" is not a mask`,
    why: family === 4 ? 'neither 1 to 32 nor a netmask' : 'not a number from 1 to 128',
    fix: `write ${range}`,
  })
}

/** Reads what follows the mask: an interface such as `eth0` or `eth0:1`, a broadcast address, or both. */
function readInterface(
  words: readonly Word[],
  family: 4 | 6,
  diagnostics: Diagnostics,
): { device: Word | undefined } | undefined {
  const [first, second, surplus] = words
  const refuse = (at: Word, text: string, why: string, fix: string): undefined => {
    diagnostics.error('HA208', at, { text, why, fix })
  }
  if (surplus) {
    const why = 'nothing may follow the broadcast address'
    diagnostics.warning('HA208', surplus, { text: `"${surplus.text}" has no effect`, why, fix: 'remove this part' })
  }
  if (!first) return { device: undefined }
  const onlyBroadcast = second === undefined && isIpv4(first.text)
  const broadcast = onlyBroadcast ? first : second
  if (broadcast && (family === 6 || !isIpv4(broadcast.text))) {
    const why = family === 6 ? 'IPv6 has no broadcast addresses' : 'not an IPv4 address'
    return refuse(
      broadcast,
      `"${broadcast.text}" is not a broadcast address`,
      why,
      'remove it, as Tandem computes it from the mask',
    )
  }
  if (onlyBroadcast) return { device: undefined }
  const device = splitWord(first, ':')[0]!
  // An alternative name of an interface can have 127 characters.
  if (
    !(isInterfaceName(device.text) || /^[^\s:/]{16,127}$/.test(device.text)) ||
    !/^[^\s:]+(:[^\s:]+)?$/.test(first.text)
  )
    return refuse(
      first,
      `"${first.text}" is not an interface`,
      'not a valid name of an interface',
      'write an interface such as eth0, or one with a label such as eth0:1',
    )
  if (first.text.includes(':') && first.text.length > 15)
    return refuse(
      first,
      `"${first.text}" is too long for a label`,
      'the limit of the kernel is 15 characters',
      'write a shorter label after the colon',
    )
  return { device }
}

/**
 * What this host knows about a service address, to find out whether a node has it as its own address. Such an address must not be
 * in a group: the node would lose it when the group moves.
 */
export interface AddressFacts {
  /** The interface of this host that has the address, if no cluster manager has added it there. */
  readonly device?: string
  /** Whether `device` has no other address of the same family (IPv4 or IPv6). */
  readonly alone?: boolean
  /** The node with this address in /etc/hosts. */
  readonly node?: string
  /** The file that configures the address on this host at boot. */
  readonly bootFile?: string
}

/**
 * Reports a service address that is the permanent address of a node. Finding the address on an interface of this host gives only a
 * warning, because another program might have left it there. It is an error if a second fact, such as an entry in /etc/hosts,
 * confirms that the address is permanent.
 *
 * @param heartbeats the interfaces of this host that carry heartbeats.
 */
export function checkOwner(
  word: Word,
  facts: AddressFacts,
  heartbeats: ReadonlySet<string>,
  diagnostics: Diagnostics,
): void {
  const { device, alone, node, bootFile } = facts
  const address = splitWord(word, '/')[0]!.text
  const fix = 'write an address that no host has'
  if (device === undefined) {
    if (node !== undefined)
      diagnostics.warning('HA223', word, {
        text: `${address} is the address of ${node}`,
        why: 'according to /etc/hosts',
        fix: `${fix}, or correct /etc/hosts`,
      })
    else if (bootFile !== undefined)
      diagnostics.warning('HA223', word, {
        text: `this host gets ${address} at boot`,
        why: `${bootFile} adds the address even if another node has it at that time`,
        fix: `remove it from ${bootFile}`,
      })
    return
  }
  const proofs = [
    ...(node === undefined ? [] : [`/etc/hosts lists it for ${node}`]),
    ...(bootFile === undefined ? [] : [`${bootFile} configures it`]),
    ...(alone && heartbeats.has(device) ? ['heartbeats use this interface'] : []),
  ]
  const [proof] = proofs
  if (proof !== undefined)
    return diagnostics.error('HA223', word, {
      text: `${address} is the address of this host`,
      why: `${device} has it, and ${proof}; the host would lose the address when the group moves`,
      fix,
    })
  diagnostics.warning('HA223', word, {
    text: `${address} seems to be the address of this host`,
    why: `${device} has it already, and no cluster manager has added it there, so the group cannot start`,
    fix: `${fix}, or remove ${address} from ${device} if another program has left it there`,
  })
}
