/** Reads the command of a line `script` or `notify`, and who runs it. */
import { isPrintable } from '../../common/untrustedText.ts'
import { readUser } from '../../config/check.ts'
import type { Entry } from './blocks.ts'
import { type Findings, shown } from './findings.ts'
import type { Command, Notify, Place } from './model.ts'
import type { Scope } from './scope.ts'
import { quotedWords } from './words.ts'

/** keepalived divides the line into words, and then its second word once more. Undefined after a refusal. */
export function commandIn(
  { at, text }: Entry,
  findings: Findings,
): { readonly words: readonly string[]; readonly rest: readonly string[] } | undefined {
  const [, command = '', ...rest] = quotedWords(text) ?? []
  const words = quotedWords(command) ?? []
  if (!words[0] || !words.every(isPrintable)) {
    const why = words[0] ? 'the command has a control character' : 'the command is empty, or a quote is not closed'
    findings.refusal('command', at, why, `write ${at.keyword} "PROGRAM ARGUMENTS"`)
    return undefined
  }
  const today = quotedWords(quotedWords(text, 'keep')?.[1] ?? '')
  if (today?.join('\n') !== words.join('\n')) {
    const says = 'releases of keepalived read its backslashes differently. The import reads them as 2.2.7 does'
    findings.task('backslash', at, says, 'compare the command in agents.ini with what you mean')
  }
  return { words, rest }
}

/** keepalived runs scripts as this user if it exists, and as root otherwise. */
export const defaultUser = 'keepalived_script'

/** For a command whose user no line names. */
export function reportDefaultUser(at: Place, { isSecure, isOnNode, findings }: Scope): void {
  const secure = `with enable_script_security, keepalived runs the command as ${defaultUser}, or not at all`
  const fix = `write script_user root or script_user ${defaultUser} in global_defs, and import again`
  if (isSecure && isOnNode) findings.refusal('default-user', at, `${secure}, and the node has no such user`, fix)
  else if (isSecure) findings.task('default-user', at, `${secure}. Tandem runs it as root`, fix)
  else if (!isOnNode) {
    const text = `Tandem runs the command as root. So does keepalived, unless the node has a user ${defaultUser}`
    findings.difference(
      'default-user',
      at,
      text,
      `if it has, write script_user ${defaultUser} in global_defs, and import again`,
      `commands run as root, also if the nodes have a user ${defaultUser}`,
    )
  }
}

export function reportPathSearch({ at, words: [program = ''], user }: Command, findings: Findings): void {
  if (user === undefined || program.includes('/')) return
  const text = `keepalived 2.2.7 does not find ${shown(program)} in the PATH for another user than root, and ignores the line. Tandem runs it`
  findings.fault('path', at, text, 'write the whole path of the program, and see that keepalived works with that')
}

/** Undefined for root. */
export function userIn([user = 'root', group]: readonly string[], at: Place, findings: Findings): string | undefined {
  if ('bad' in readUser(user)) findings.refusal('user', at, `"${shown(user)}" is not the name of a user`, 'correct it')
  else if (group !== undefined && group !== user)
    findings.difference(
      'user',
      at,
      `Tandem runs a command with the groups of ${user}, not with the group ${shown(group)}`,
    )
  return user === 'root' ? undefined : user
}

/** Debian has a user `backup`, but after a notify script that word is nearly always meant as an argument. */
const state = /^(master|backup|slave|fault|stop|start|up|down|primary|active|standby)$/i

export function notifyIn(entry: Entry, scope: Scope): Notify | undefined {
  const { findings } = scope
  const { at } = entry
  const command = commandIn(entry, findings)
  if (command === undefined) return undefined
  const { words, rest } = command
  if (rest.length > 2 || rest.some(word => state.test(word) || !/^[a-z_][\w.-]*$/i.test(word))) {
    const text =
      'keepalived takes the word after the script for a user. It is no argument, and without that user the script never runs'
    findings.refusal('notify-user', at, text, `write ${at.keyword} "SCRIPT ARGUMENTS", with the quotes`)
    return undefined
  }
  if (rest.length === 0 && !scope.isUserKnown) reportDefaultUser(at, scope)
  const on = (at.keyword.split('_')[1] ?? 'any') as Notify['on']
  const notify = { at, on, words, user: rest.length > 0 ? userIn(rest, at, findings) : scope.user }
  reportPathSearch(notify, findings)
  return notify
}

export const balancerCommandsIn = ({ at, text, block }: Entry): readonly Command[] =>
  /^((notify|quorum)_(up|down)|misc_path)$/.test(at.keyword)
    ? [{ at, words: quotedWords(quotedWords(text)?.[1] ?? '') ?? [] }]
    : (block ?? []).flatMap(balancerCommandsIn)
