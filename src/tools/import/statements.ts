/** Reads the files of one node into statements, and follows `include`, within limits of size and number. */
import { posix } from 'node:path'
import { mostFileBytes } from '../../config/limits.ts'
import { decode } from '../../system/text.ts'
import { folderOf, placesOf } from './copies.ts'
import { type Findings, shown } from './findings.ts'
import type { FileRead, NodeInput, NodeModel, Place } from './model.ts'
import { alternativesOf, isWild, pathsOf } from './patterns.ts'
import { endsInBackslash, firstStatement, plainWords, trimmed, withoutComment } from './words.ts'

/** A line without its comment, a part of a line between braces, or one brace. */
export interface Statement {
  readonly at: Place
  readonly text: string
  /** With what follows `\#` or `\!`, which only old releases of keepalived read. */
  readonly written: string
  readonly words: readonly string[]
  /** It may be a password, or a part of one. Then `at.keyword` is not its first word. */
  readonly isSecret: boolean
}

/** What keepalived's buffer for a line holds. */
const mostLineBytes = 1_022
const mostStatements = 20_000
const mostIncludeDepth = 16
/** Files and folders together. */
const mostLookUps = 1_000

export const hiddenKeyword = '(hidden)'
const password = /^[^a-z]*(auth.?pa|pass|key\b)/i

class LimitReached extends Error {}

export async function readStatements(
  input: NodeInput,
  findings: Findings,
): Promise<{ readonly statements: readonly Statement[] } & Pick<NodeModel, 'files' | 'privateFiles'>> {
  const { path: main, reader } = input
  const statements: Statement[] = []
  const [files, privateFiles]: [string[], string[]] = [[], []]
  let [bytesRead, lookUps] = [0, 0]

  function giveUp(at: Place, text: string, fix: string): never {
    findings.refusal('limit', at, text, fix)
    throw new LimitReached()
  }

  function countLookUp(at: Place): void {
    if (++lookUps > mostLookUps)
      giveUp(at, `the includes name more than ${mostLookUps} files and folders`, 'write narrower patterns')
  }

  /** @param above the files that include this one. */
  async function readFile(
    file: string,
    { bytes, isPrivate }: FileRead & { is: 'read' },
    from: Place,
    above: readonly string[],
  ): Promise<void> {
    bytesRead += bytes.length
    if (bytesRead > mostFileBytes)
      giveUp(from, `the files have more than ${mostFileBytes} bytes together`, 'include only configuration files')
    files.push(file)
    if (isPrivate) privateFiles.push(file)
    for (const [index, line] of linesIn(file, bytes, findings).entries()) {
      const place = (keyword: string): Place => ({ file, line: index + 1, keyword: shown(keyword) })
      if (Buffer.byteLength(line) > mostLineBytes) {
        const text = `the line has more than ${mostLineBytes} bytes, so keepalived does not read it as one line`
        giveUp(place(''), text, 'make sure that this is a keepalived.conf, and shorten the line')
      }
      let isSecret = false
      for (let rest = codeIn(line); rest !== '';) {
        const [, include, pattern = ''] = /^(include[rmwba]?)[ \t]+(.*)$/s.exec(rest) ?? []
        if (include !== undefined) {
          if (isSecret) findings.refusal('include', place(hiddenKeyword), ...includeAfterPassword)
          else await follow(pattern, place(include), [...above, file])
          break
        }
        const [written, more] = firstStatement(rest)
        // keepalived reads its own copy of the file, from which it removes comments a second time.
        const text = withoutComment(written)
        const words = plainWords(text)
        // A password may stand alone on the line after its keyword.
        const isPassword = password.test(text) || /^auth_pass$/.test(statements.at(-1)?.text ?? '')
        isSecret ||= isPassword
        const at = place(isSecret && !/^[{}]$/.test(text) ? hiddenKeyword : (words[0] ?? '"'))
        if (!isPassword) refuseTemplate(rest, at, findings)
        if (text !== written) findings.fault('backslash', at, ...escapedComment)
        else if (more === '' && endsInBackslash(text)) findings.task('backslash', at, ...lastBackslash)
        if (text !== '' && statements.push({ at, text, written, words, isSecret }) > mostStatements)
          giveUp(
            at,
            `the files have more than ${mostStatements} settings and braces`,
            'make sure that this is a keepalived.conf',
          )
        isSecret ||= text.includes('auth_pass')
        rest = text === written ? more : ''
      }
    }
  }

  async function follow(pattern: string, at: Place, above: readonly string[]): Promise<void> {
    if (refuseTemplate(pattern, at, findings)) return
    if (above.length > mostIncludeDepth)
      giveUp(
        at,
        `the includes are nested more than ${mostIncludeDepth} deep`,
        'remove the include that leads in a circle',
      )
    const list = async (folder: string): Promise<readonly string[]> => {
      countLookUp(at)
      const names = await reader.list(folder)
      if (typeof names !== 'string') return names
      findings.refusal('include', at, `the folder ${folder} cannot be read: ${names}`, 'type the command as root')
      return []
    }
    const patterns =
      alternativesOf(pattern) ?? giveUp(at, 'the pattern has too many alternatives', 'write a simpler one')
    for (const one of patterns) {
      let isFound = false
      for (const [base, rest] of placesOf(one, folderOf(at.file), input)) {
        if (isFound) break
        for (const path of await pathsOf(rest, base, list)) isFound = (await include(path, at, above)) || isFound
      }
      if (isFound) continue
      const text = `no file matches ${shown(one)}`
      const copy = 'copy them beside this file, and write a relative path here'
      if (reader.isOnNode) findings.fault('include', at, `${text}, so keepalived reads none`, 'remove the line')
      else if (isWild(one))
        findings.task('include', at, `${text} on this machine`, `if the node has such files, ${copy}`)
      else
        findings.refusal(
          'include',
          at,
          `${text} on this machine`,
          `if the node has such files, ${copy}; or remove the line`,
        )
    }
  }

  /** Whether the path exists. */
  async function include(path: string, at: Place, above: readonly string[]): Promise<boolean> {
    countLookUp(at)
    if (above.some(one => posix.normalize(one) === posix.normalize(path)))
      giveUp(at, `${path} includes itself`, 'remove the line, or write a pattern that does not match this file')
    const [read, places] = [await reader.file(path), [at, { ...at, file: path, line: 0 }]]
    if (read.is === 'unreadable')
      findings.refusal('include', at, `${path} cannot be read: ${read.why}`, 'include only regular, readable files')
    else if (read.is === 'folder')
      findings.fault(
        'include',
        places,
        'it names a folder, which keepalived skips',
        'for its files, write FOLDER/*.conf',
      )
    else if (read.is === 'read' && read.isExecutable)
      findings.fault(
        'include',
        places,
        'the included file is executable, so keepalived skips it',
        'if it should count, type chmod -x',
      )
    else if (read.is === 'read') await readFile(path, read, at, above)
    return read.is !== 'missing'
  }

  const whole: Place = { file: main, line: 0, keyword: '' }
  const read = await reader.file(main)
  try {
    if (read.is === 'read') await readFile(main, read, whole, [])
    else {
      const why = read.is === 'unreadable' ? read.why : read.is === 'folder' ? 'it is a folder' : 'it does not exist'
      findings.refusal('unreadable', whole, `the file cannot be read: ${why}`, 'name the keepalived.conf of this node')
    }
  } catch (error) {
    if (!(error instanceof LimitReached)) throw error
    return { statements: [], files, privateFiles }
  }
  return { statements, files, privateFiles }
}

/** The pattern may be the rest of the password, and findings would show it. */
const includeAfterPassword = [
  'the import does not follow an include after a password on the same line',
  'write the include on a line of its own',
] as const
const escapedComment = [
  'keepalived begins a comment at # or ! in spite of the backslash, as the import does',
  'write the text in double quotes',
] as const
const lastBackslash = [
  'the line ends in a backslash. keepalived 2.2 and 2.3 join it to the last word before the comment, as the import does',
  'remove the backslash, and see that the line says what you mean',
] as const

/** What keepalived reads of a line. Alone or after a brace, a last backslash is only an unknown keyword. */
function codeIn(line: string): string {
  const code = withoutComment(line)
  if (!endsInBackslash(line) && !endsInBackslash(code)) return code
  const before = endsInBackslash(code) ? trimmed(code.slice(0, -1)) : code
  return /(^|[{}])$/.test(before) ? before : `${before}\\`
}

/** An editor may have saved the copy in a form that keepalived would not read. Then the pair runs with another file. */
function linesIn(file: string, bytes: Uint8Array, findings: Findings): readonly string[] {
  const [decoded, at] = [decode(bytes), { file, line: 1, keyword: '' }]
  if ('unreadable' in decoded) {
    findings.refusal('unreadable', at, `the file cannot be read: ${decoded.unreadable}; ${decoded.fix}`)
    return []
  }
  const { text, encoding } = decoded
  const hasOnlyReturns = !text.trimEnd().includes('\n') && text.trimEnd().includes('\r')
  const lines = text.split(hasOnlyReturns ? '\r' : '\n')
  const spoilsFirstLine = bytes[0] === 0xef && bytes[1] === 0xbb && /^[^#!]/.test(trimmed(lines[0]!.slice(0, 200)))
  const form = [
    [encoding !== 'utf-8', 'is saved as UTF-16'],
    [hasOnlyReturns, 'has CR alone as its line end'],
    [spoilsFirstLine, 'begins with a byte order mark'],
  ].find(([is]) => is)?.[1]
  if (form !== undefined) {
    const says = `the file ${form}, which keepalived does not understand. The import reads it as an editor shows it`
    findings.fault('encoding', at, says, 'make sure that it is the file with which the node runs')
  }
  return lines
}

const templates: readonly (readonly [RegExp, string])[] = [
  [/^\$\w+[ \t]*=|\$\{?_(PWD|INSTANCE|RANDOM|ENV)\b/, 'a parameter'],
  [/^@/, 'a condition'],
  [/^~(SEQ|LST)/, 'a repetition'],
  [/^[^"]*(\{\{|\{%|<%|\$\{\w+\})/, 'a placeholder'],
]

function refuseTemplate(text: string, at: Place, findings: Findings): boolean {
  const [, what] = templates.find(([form]) => form.test(text)) ?? []
  if (what === undefined) return false
  // The value of a parameter may be a password.
  const place = { ...at, keyword: at.keyword.replace(/=.*/s, '=') }
  findings.refusal(
    'template',
    place,
    `the import does not expand ${what}`,
    'write the lines as they apply to this node',
  )
  return true
}
