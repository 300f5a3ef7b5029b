/** Shows how two versions of a file differ, without keys and passwords. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isScript, type SharedFile, textOf } from '../../daemon/files/sharedFiles.ts'
import { runProgram } from '../remote/remote.ts'

const mostLines = 40

/** Replaces the values of settings whose names suggest a secret. A value `@FILE` only names a file, and stays. */
export const withoutSecrets = (text: string): string =>
  text.replace(/((?:pass|secret|token|key|community)[\w-]*[ \t]*=[ \t]*)(?![@\s])("[^\n]*"|'[^\n]*'|\S+)/gi, '$1***')

/** In agents.ini a value goes on to the end of its line, and may contain blanks. */
const withoutValues = (text: string): string => text.replace(/^(.*(?:pass|secret|token|key).*?=).*$/gim, '$1 ***')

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
  const hide = name === 'agents.ini' ? withoutValues : withoutSecrets
  const lines = await differingLines(hide(textOf(from)), hide(textOf(to)))
  if (lines.length === 0) return note('the difference is not shown, because it is in a password or in binary data')
  const shown = lines.slice(0, mostLines).map(line => `    ${line}\n`)
  return shown.join('') + (lines.length > mostLines ? note(`and ${lines.length - mostLines} more lines`) : '')
}

async function differingLines(from: string, to: string): Promise<readonly string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-'))
  try {
    writeFileSync(join(folder, 'from'), from)
    const { stdout } = await runProgram(['diff', '-U0', join(folder, 'from'), '-'], to)
    const lines = stdout.split('\n').slice(2)
    return lines.filter(line => /^[-+]/.test(line)).map(line => `${line[0]} ${line.slice(1)}`)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
