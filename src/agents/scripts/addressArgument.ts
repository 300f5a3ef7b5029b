/** Judges the argument of a script that says with a comment that it takes one address or network, as `routed-address` does. */
import { isIpv4, isIpv6 } from '../../common/addresses.ts'
import type { Resource } from '../../common/types.ts'
import type { ScriptFault } from '../../config/inputs.ts'

/** @param text the beginning of the script. */
export function argumentFault({ agent, args }: Resource, text: string): ScriptFault | undefined {
  if (!/^# tandem-argument: address\s*$/m.test(text)) return undefined
  // An IPv6 address without brackets is split at its `::`, and the script joins it again.
  const word = args.join('::')
  const [, address = '', prefix = '0'] =
    /^([\da-f.]+|[\da-f:]+)(?:\/([1-9]\d*))?$/i.exec(word.replace(/^\[(.*:.*)\](\/\d+)?$/, '$1$2')) ?? []
  if (isIpv4(address) ? Number(prefix) <= 32 : isIpv6(address) && Number(prefix) <= 128) return undefined
  return {
    text: `${agent} needs one address or network as its argument`,
    fix: `write for example ${agent}::203.0.113.10, ${agent}::[2001:db8::10] or ${agent}::[2001:db8::]/64`,
    isFatal: true,
  }
}
