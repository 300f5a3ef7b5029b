/** Shows how two versions of a file differ, without keys and passwords. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isPasswordName, printable } from '../../common/untrustedText.ts'
import { withoutCheckSecrets } from '../../config/checkSecrets.ts'
import { coverResources, coverSection, coverSettings, withoutLengths } from '../../config/coveredLines.ts'
import { shownValue } from '../../config/secretParts.ts'
import { isScript, type SharedFile, textOf } from '../../files/sharedFiles.ts'
import { runProgram } from '../../remote/remote.ts'

const mostLines = 40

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

function withoutSecrets(name: string, text: string): string {
  const cover = (line: string): string => {
    const covered = covers.get(name)?.(line) ?? line
    return covered === line ? line : withoutLengths(covered)
  }
  return text
    .split('\n')
    .map(line => hideInLine(cover(line)))
    .join('\n')
}

/** The lines that differ, indented: `-` marks those of `from`, `+` those of `to`. */
export async function differenceOf(
  name: string,
  from: SharedFile | null | undefined,
  to: SharedFile | null | undefined,
): Promise<string> {
  const note = (text: string): string => `    (${text})\n`
  if (!from || !to) return note(from ? 'the file is removed' : 'the file is missing there')
  if (from.base64 === to.base64) return note('only one of the two is executable')
  const isShown = isScript(name) || ['ha.cf', 'haresources', 'agents.ini'].includes(name)
  if (!isShown) return note('the contents are not shown, because they may be secret')
  if (textOf(from) === textOf(to)) return note('only the line ends or the encoding differ')
  const lines = await differingLines(withoutSecrets(name, textOf(from)), withoutSecrets(name, textOf(to)))
  if (lines.length === 0)
    return note('the difference is not shown, because it is in or after a password, or in binary data')
  const shown = lines.slice(0, mostLines).map(line => `    ${line}\n`)
  return shown.join('') + (lines.length > mostLines ? note(`and ${lines.length - mostLines} more lines`) : '')
}

async function differingLines(from: string, to: string): Promise<readonly string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-'))
  try {
    writeFileSync(join(folder, 'from'), from)
    const { stdout } = await runProgram(['diff', '-U0', join(folder, 'from'), '-'], to)
    const lines = stdout.split('\n').slice(2)
    return lines.filter(line => /^[-+]/.test(line)).map(line => `${line[0]} ${printable(line.slice(1))}`)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
