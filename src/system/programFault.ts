/**
 * Why a script cannot run although it seems to be there. For most of these causes the kernel says only "no such file", and a shell
 * reports a syntax error.
 */
import { existsSync, lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { shellWord } from '../common/shellWord.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import { printable } from '../common/untrustedText.ts'
import { oddCharacterIn } from '../config/characters.ts'
import type { ScriptFault } from '../config/inputs.ts'
import { beginningBytesOf, findProgram, isExecutable } from './program.ts'

export const sayFault = ({ text, fix }: ScriptFault): string => `${text}; ${fix}`

/** Undefined if the program has no fault, or does not exist. */
export function programFault(path: string): ScriptFault | undefined {
  if (!isExecutable(path)) return linkFault(path)
  const bytes = beginningBytesOf(path)
  if (/^(fffe|feff|23002100|00230021)/.test(bytes.toString('hex', 0, 4)))
    return { text: `${path} is saved as UTF-16`, fix: 'save it as UTF-8, with Unix line ends (LF)', isFatal: true }
  const whole = bytes.toString()
  const hasBom = whole.startsWith('\ufeff')
  const text = hasBom ? whole.slice(1) : whole
  const isBinary = text.includes('\0')
  if (isBinary && !text.startsWith('#!')) return undefined
  const { interpreter, name, options } = firstLineOf(text.trimStart())
  const isShell = name === '' || /(^|[/ ])(ba|da|a|m?k|z)?sh(\s|$)/.test(`${name} ${options}`)
  const edit = (script: string): string => `type: sed -i '${script}' ${shellWord(targetOf(path))}`

  // If `#!` is not at the very beginning, /bin/sh runs the file, whatever its language is.
  if (hasBom) {
    const hasCrlf = text.includes('\r\n')
    return {
      text: `${path} begins with a byte order mark${hasCrlf ? ', and has Windows line ends (CRLF)' : ''}`,
      fix: edit(`1s/^\\xEF\\xBB\\xBF//${hasCrlf ? '; s/\\r$//' : ''}`),
      isFatal: !isShell,
    }
  }
  const isObeyed = text.startsWith('#!')
  if (!text.trimEnd().includes('\n') && text.trimEnd().includes('\r'))
    return { text: `${path} has CR alone as its line end`, fix: edit('s/\\r/\\n/g'), isFatal: true }
  // Perl accepts a carriage return after its options, and in its code. A shell does not.
  const isInFirstLine = isObeyed && (name.endsWith('\r') || (isShell && options.endsWith('\r')))
  if (isInFirstLine || (isShell && !isBinary && text.split('\n').some(isCodeWithCrlf)))
    return { text: `${path} has Windows line ends (CRLF)`, fix: edit('s/\\r$//'), isFatal: isInFirstLine }
  if (isObeyed) return interpreterFault(path, interpreter, name)
  if (/^(sh)?$/.test(basename(name))) return undefined
  return {
    text: `${path} has blanks or empty lines before #!, so /bin/sh runs it, not ${printable(name)}`,
    fix: 'remove all that is before #!',
    isFatal: !isShell,
  }
}

const isCodeWithCrlf = (line: string): boolean => line.endsWith('\r') && !line.trimStart().startsWith('#')

/** Splits the line `#!...` as the kernel does. `name` is the interpreter, or the program that `env` looks for. */
function firstLineOf(text: string): Record<'interpreter' | 'name' | 'options', string> {
  const [, interpreter = '', rest = ''] = /^#![ \t]*([^ \t\n]*)[ \t]*([^\n]*)/.exec(text) ?? []
  const options = rest.slice(0, 255).replace(/[ \t]+$/, '')
  const isLookedUp = basename(interpreter) === 'env' && /^[^-]/.test(options) && !options.includes('=')
  return { interpreter, name: isLookedUp ? options : interpreter, options }
}

function interpreterFault(path: string, interpreter: string, name: string): ScriptFault | undefined {
  if (interpreter === '') return undefined
  const isThere = isExecutable(resolve('/', interpreter)) // scripts run in the root folder
  if (isThere && (name === interpreter || findProgram(name) !== undefined)) return undefined
  const missing = (isThere ? name : interpreter).slice(0, 255)
  const odd = oddCharacterIn(missing)
  if (odd) return { text: `${path} has ${odd.name} in its first line`, fix: odd.fix, isFatal: true }
  if (missing.includes(' '))
    return {
      text: `${path} asks env for a program with the name "${missing}"`,
      fix: `write as its first line: #!${interpreter} -S ${missing}`,
      isFatal: true,
    }
  return {
    text: `${path} needs the interpreter "${missing}", which is not installed`,
    fix: 'install the interpreter, or correct the first line of the script',
    isFatal: true,
  }
}

function linkFault(path: string): ScriptFault | undefined {
  try {
    if (!lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() || existsSync(path)) return undefined
    statSync(path, { throwIfNoEntry: false })
    const text = `${path} is a link to ${printable(readlinkSync(path))}, which does not exist`
    return { text, fix: 'put that file back, or correct or remove the link', isFatal: true }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ELOOP') return undefined
    return { text: `${path} is a link that leads in a circle`, fix: 'correct or remove the link', isFatal: true }
  }
}

/** `sed -i` would replace a link by a file. */
const targetOf = (path: string): string => unlessThrows(() => realpathSync(path)) ?? path
