/** Shows how two versions of a file differ, without keys and passwords. */
import { diff } from 'node:util'
import { isPasswordName, printable } from '../../common/untrustedText.ts'
import { withoutCheckSecrets } from '../../config/checkSecrets.ts'
import { coverResources, coverSection, coverSettings, withoutLengths } from '../../config/coveredLines.ts'
import { shownValue } from '../../config/secretParts.ts'
import { isScript, type SharedFile, textOf } from '../../files/sharedFiles.ts'

const mostLines = 40
/** The memory of `diff` grows with the square of the lines. */
const mostComparedLines = 4_000

/** Scripts often call a secret a key, so such a name counts too. */
const isSecretName = (name: string): boolean => isPasswordName(name) || /key/i.test(name)

/** Replaces each secret by asterisks, up to the end of its line: a secret may contain blanks. `@/FILE` only names a file, and stays. */
function hideInLine(written: string): string {
  const line = withoutCheckSecrets(written).replace(/\S+/g, word => (word.includes('://') ? shownValue(word) : word))
  const setting = [...line.matchAll(/(?<![\w-])([\w-]+)[ \t]*=[ \t]*(?![ \t]|@\/)/g)].find(([, name]) =>
    isSecretName(name!),
  )
  return setting === undefined ? line : `${line.slice(0, setting.index + setting[0].length)}***`
}

const covers = new Map([
  ['ha.cf', coverSettings],
  ['haresources', coverResources],
  ['agents.ini', coverSection],
])

function withoutSecrets(name: string, text: string): readonly string[] {
  const cover = (line: string): string => {
    const covered = covers.get(name)?.(line) ?? line
    return covered === line ? line : withoutLengths(covered)
  }
  return text.split('\n').map(line => hideInLine(cover(line)))
}

/** The lines that differ, indented: `-` marks those of `from`, `+` those of `to`. */
export function differenceOf(
  name: string,
  from: SharedFile | null | undefined,
  to: SharedFile | null | undefined,
): string {
  const note = (text: string): string => `    (${text})\n`
  if (!from || !to) return note(from ? 'the file is removed' : 'the file is missing there')
  if (from.base64 === to.base64) return note('only one of the two is executable')
  const isShown = isScript(name) || ['ha.cf', 'haresources', 'agents.ini'].includes(name)
  if (!isShown) return note('the contents are not shown, because they may be secret')
  if (textOf(from) === textOf(to)) return note('only the line ends or the encoding differ')
  const [before, after] = [withoutSecrets(name, textOf(from)), withoutSecrets(name, textOf(to))]
  if (before.length + after.length > mostComparedLines) return note('the files are too long to show the difference')
  const lines = [...before, ...after].some(line => line.includes('\0')) ? [] : differingLines(before, after)
  if (lines.length === 0)
    return note('the difference is not shown, because it is in or after a password, or in binary data')
  const shown = lines.slice(0, mostLines).map(line => `    ${line}\n`)
  return shown.join('') + (lines.length > mostLines ? note(`and ${lines.length - mostLines} more lines`) : '')
}

function differingLines(from: readonly string[], to: readonly string[]): readonly string[] {
  return diff([...from], [...to]).flatMap(([side, line]) =>
    side === 0 ? [] : `${side > 0 ? '-' : '+'} ${printable(line)}`,
  )
}
