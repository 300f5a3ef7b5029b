/** Finds advice whose commands are only in its sentence, where the page and programs cannot get at them. */
import type { AdviceStep } from '../src/common/advice.ts'

const programs = 'tandem|systemctl|journalctl|drbdadm|nft|tcpdump|modprobe|apt|apt-get|dnf|ip|ss|sysctl|chmod|rm|mv'

/** A known program after a colon or in brackets, or any word after "type:" or "type on NODE:". */
export const commandIn = new RegExp(`(?:: |\\(|type ")(?:${programs}) |\\btype(?: (?:on|there|as)\\b[^:;]*)?: \\S`, 'g')

/** Each `fix` in a status, or in any part of one, that has more commands than its field `commands`. */
export function untoldCommands(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return []
  const { fix = '', commands = [] } = value as { readonly fix?: string; readonly commands?: readonly AdviceStep[] }
  const rest = commands.reduce((text, { command }) => (command ? text.replaceAll(command, ' ') : text), fix)
  return [...(rest.search(commandIn) >= 0 ? [fix] : []), ...Object.values(value).flatMap(untoldCommands)]
}
