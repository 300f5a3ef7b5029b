/** Reads a line of virtual_ipaddress as keepalived does. */
import { canonicalIpv6, isInterfaceName, isIpv4 } from '../../common/addresses.ts'
import { type Entry, numberIn } from './blocks.ts'
import { type Findings, shown } from './findings.ts'
import type { Address, Place } from './model.ts'

/** Without `dev`, the device is known only at the end of the instance. */
export type WrittenAddress = Omit<Address, 'device' | 'isExcluded' | 'listAt'> & { readonly device?: string }

export const familyOf = (address: string): 4 | 6 => (address.includes(':') ? 6 : 4)

/** As the kernel prints it. Undefined after a refusal. */
function addressIn(word: string, at: Place, findings: Findings): string | undefined {
  const address = isIpv4(word) ? word : canonicalIpv6(word)
  if (address === undefined)
    findings.refusal('address', at, `"${shown(word)}" is not an IP address`, 'write the address')
  return address
}

/** The address of a node: keepalived ignores a mask or a range behind it. */
export const hostIn = (word: string, at: Place, findings: Findings): string | undefined =>
  addressIn(word.replace(/^([\da-f.:]{2,})[/-]\d.*/is, '$1'), at, findings)

export function deviceIn(word: string, at: Place, findings: Findings): string {
  if (!isInterfaceName(word) || !/^\w[\w.@+-]*$/.test(word))
    findings.refusal('interface', at, `"${shown(word)}" is not the name of an interface`, 'write a name such as eth0')
  return word
}

const withValue = /^(dev|label|scope|brd|broadcast|peer|preferred_lft)$/
const flags = /^(home|-nodad|mngtmpaddr|noprefixroute|autojoin|no_track)$/

export function readAddress(entry: Entry, findings: Findings): WrittenAddress | undefined {
  const { at } = entry
  const [first = '', ...options] = entry.words
  const [, written = '', bits] = /^([^/]*)(?:\/(.*))?$/s.exec(first)!
  const address = addressIn(written, at, findings)
  if (address === undefined) return undefined
  const family = familyOf(address)
  const most = family === 4 ? 32 : 128
  const mask = bits === undefined ? undefined : numberIn({ ...entry, words: [bits] }, [0, most], findings, 'whole', 0)
  const found: { device?: string; label?: string } = {}
  const refuse = (text: string, fix: string): undefined =>
    void findings.refusal('address', at, `${address} ${text}`, fix)
  for (let option = options.shift(); option !== undefined; option = options.shift()) {
    const word = withValue.test(option) ? options.shift() : ''
    if (word === undefined) return refuse(`has no value after ${option}, so keepalived skips it`, 'write the value')
    if (option === 'dev' && found.device) return refuse('has dev twice, so keepalived skips it', 'remove one')
    if (option === 'peer') return refuse('has a peer, which Tandem cannot set', 'remove that option')
    if (option === 'use_vmac')
      return refuse('has use_vmac, and Tandem has no virtual MAC address', 'remove that option')
    if (option === 'dev') found.device = deviceIn(word, at, findings)
    else if (option === 'label' && word.length > 15)
      return refuse('has a label of more than 15 characters, so keepalived skips it', 'write a shorter one')
    else if (option === 'label' && family === 4) found.label = word
    else if (option === 'label') findings.fault('label', at, 'an IPv6 address can have no label', 'remove it')
    else if (option === 'scope' && word === 'global') continue
    else if (withValue.test(option) || flags.test(option))
      findings.difference('address-option', at, `Tandem adds the address without the option ${option}`)
    else {
      const text =
        'keepalived knows only options such as dev and label after an address. It ignores other words, as the import does'
      findings.fault('extra-words', at, text, 'write each address on its own line, and dev before an interface')
    }
  }
  return { at, address, family, mask: mask?.value ?? most, ...found }
}
