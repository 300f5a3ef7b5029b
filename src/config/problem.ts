/** Errors, warnings and notes about the configuration files. They are collected, so that one run reports all of them. */
import { withoutKeys } from '../common/untrustedText.ts'

/** Lines and columns count from 1. `endColumn` is the first column after the range. Line 0 means the whole file. */
export interface TextRange {
  readonly line: number
  readonly column: number
  readonly endColumn: number
}

export interface ProblemText {
  /** What is wrong. The headline. */
  readonly text: string
  /** Why it is wrong. Printed below the quoted line of the file, next to the carets that mark the place. */
  readonly why: string
  /** What to write or to do instead. */
  readonly fix: string
}

export interface ConfigProblem extends TextRange, ProblemText {
  readonly file: string
  readonly level: 'error' | 'warning'
  readonly code: Code
  /** See `Diagnostics.doubt`. */
  readonly isDoubt?: true
}

/** A remark that requires no action from the operator, for example that a directive has no effect. */
export interface ConfigNote extends TextRange {
  readonly file: string
  readonly code: Code
  readonly text: string
}

/** Collects the problems of one file. */
export interface Diagnostics {
  readonly file: string
  /** Whether doubts are errors. */
  readonly isStrict: boolean
  readonly problems: ConfigProblem[]
  readonly notes: ConfigNote[]
  error(code: Code, at: TextRange, message: ProblemText): void
  warning(code: Code, at: TextRange, message: ProblemText): void
  /**
   * The text can be used, but probably does not mean what its author meant. `check`, `reload` and `push` refuse it. For all else
   * it is a warning, so that files with which a node has run still start it: the caller must go on, and keep the meaning.
   *
   * A doubt names a cause, so it replaces the other problems that begin inside `at`. If one is an error, the doubt becomes one.
   */
  doubt(code: Code, at: TextRange, message: ProblemText): void
  note(code: Code, at: TextRange, text: string): void
  hasUnlistedWarnings(): boolean
  /** The check of the file was ended, because of too many errors. */
  isCutShort?: true
}

/** A file with more errors is probably no configuration file, but a log, for example. */
const mostErrors = 50
/** Warnings never end the check, because the file may be usable. Those beyond this number are not listed. */
const mostWarnings = 200
/** A message can quote a word of any length. */
const longestMessage = 1_000

/** Ends the check of a file; see `untilTooManyErrors`. */
class EndOfCheck extends Error {}
class TooManyErrors extends EndOfCheck {}

/** @param hide takes the secrets of the files out of a message. */
export function newDiagnostics(file: string, isStrict = false, hide = (text: string): string => text): Diagnostics {
  const problems: ConfigProblem[] = []
  const notes: ConfigNote[] = []
  const counts = { error: 0, warning: 0, doubt: 0 }
  const add = (
    level: ConfigProblem['level'],
    code: Code,
    at: TextRange,
    { text, why, fix }: ProblemText,
    isDoubt?: true,
  ): void => {
    const message = { text: shown(hide(text)), why: shown(hide(why)), fix: shown(hide(fix)) }
    problems.push({ file, ...placeOf(at), level, code, ...message, ...(isDoubt && { isDoubt }) })
  }
  return {
    file,
    isStrict,
    problems,
    notes,
    error(code, at, message) {
      if (++counts.error > mostErrors) throw new TooManyErrors()
      add('error', code, at, message)
    },
    warning(code, at, message) {
      // A file with an error is refused anyway, so its warnings count towards the end of the check.
      if (counts.error > 0 && counts.warning >= mostErrors) throw new TooManyErrors()
      if (++counts.warning <= mostWarnings) add('warning', code, at, message)
    },
    doubt(code, at, message) {
      if (isStrict && ++counts.error > mostErrors) throw new TooManyErrors()
      if (++counts.doubt <= mostWarnings) add(isStrict ? 'error' : 'warning', code, at, message, true)
    },
    note(code, at, text) {
      if (notes.length < mostWarnings) notes.push({ file, ...placeOf(at), code, text: hide(text) })
    },
    hasUnlistedWarnings: () => Math.max(counts.warning, counts.doubt) > mostWarnings,
  }
}

function shown(message: string): string {
  // What follows a hidden secret, such as a comma, is no part of it.
  const text = message.replace(/\S+/g, word => (/=\*{3}(#\d+)?\W?$/.test(word) ? word : withoutKeys(word)))
  const half = longestMessage / 2
  return text.length > longestMessage ? `${text.slice(0, half)}…${text.slice(-half)}` : text
}

/** Ends the check of a file after an error that makes the rest pointless, such as input beyond a limit. */
export function endCheck(): never {
  throw new EndOfCheck()
}

/** Runs a check of the file of `diagnostics`. Returns undefined if the check was ended because of too many errors. */
export function untilTooManyErrors<T>(diagnostics: Diagnostics, check: () => T): T | undefined {
  if (diagnostics.isCutShort) return undefined
  try {
    return check()
  } catch (error) {
    if (!(error instanceof EndOfCheck)) throw error
    if (error instanceof TooManyErrors) diagnostics.isCutShort = true
    return undefined
  }
}

/** The problems of one file in the order of its lines. If some are left out, the last one says so. */
export function listOf({ file, problems, isCutShort, hasUnlistedWarnings }: Diagnostics): readonly ConfigProblem[] {
  const listed = withoutSymptoms(problems).toSorted(byPlace)
  const last = { file, ...wholeFile, fix: 'correct the problems above, then type: tandem check' }
  if (isCutShort) {
    const text = 'too many problems, so the rest of the file is not checked'
    return [
      ...listed,
      { ...last, level: 'error', code: 'HA004', text, why: 'it may contain other text, such as a log' },
    ]
  }
  if (!hasUnlistedWarnings()) return listed
  const text = 'there are more warnings, which are not listed'
  return [...listed, { ...last, level: 'warning', code: 'HA005', text, why: `the limit is ${mostWarnings} for a file` }]
}

function withoutSymptoms(problems: readonly ConfigProblem[]): ConfigProblem[] {
  const doubts = problems.filter(({ isDoubt, line }) => isDoubt && line > 0)
  const causeOf = ({ isDoubt, line, column }: ConfigProblem): ConfigProblem | undefined =>
    isDoubt
      ? undefined
      : doubts.find(doubt => doubt.line === line && doubt.column <= column && column < doubt.endColumn)
  const fatal = new Set(problems.filter(({ level }) => level === 'error').map(causeOf))
  return problems.filter(one => !causeOf(one)).map(one => (fatal.has(one) ? { ...one, level: 'error' } : one))
}

export const byPlace = (a: TextRange, b: TextRange): number => a.line - b.line || a.column - b.column

export const wholeFile: TextRange = { line: 0, column: 0, endColumn: 0 }

/** The range from the first to the last of several words. */
export function rangeOf(first: TextRange, last: TextRange): TextRange {
  return {
    line: first.line,
    column: first.column,
    endColumn: last.line === first.line ? last.endColumn : first.endColumn,
  }
}

function placeOf({ line, column, endColumn }: TextRange): TextRange {
  return { line, column, endColumn }
}

/**
 * All codes of `tandem check`: HA0 for any file, HA1 for ha.cf, HA2 for haresources, HA3 for authkeys, HA4 for agents.ini. Scripts may
 * search for them, so a code keeps its meaning, and a new problem gets a new code.
 */
export const codes = {
  HA001: 'a file is missing',
  HA002: 'a file cannot be read',
  HA003: 'users other than root can change a file',
  HA004: 'so many problems that the rest of the file is not checked',
  HA005: 'more warnings than are listed',
  HA006: 'a line is too long',
  HA007: 'typographic or invisible character, or a byte that is not UTF-8',
  HA008: 'line ends that leave the meaning in doubt',
  HA009: 'a file is a symbolic link whose target does not exist',
  HA010: '"#" inside a word starts a comment',
  HA011: 'users other than root can change what root runs',
  HA012: 'users other than root can change the programs of the system or of Tandem',
  HA101: 'unknown directive',
  HA102: 'directive without a value',
  HA103: 'not a time',
  HA104: 'value that the directive does not allow',
  HA105: 'number or port out of range',
  HA106: 'directive written several times, but only the last value counts',
  HA107: 'equals sign in place of a blank',
  HA108: 'old name of a directive',
  HA109: 'too few or too many values on a line',
  HA110: 'directive that Tandem does not support',
  HA111: 'directive that Tandem ignores, although you may need its effect',
  HA112: 'directive that is not needed',
  HA113: 'path that cannot be used',
  HA114: 'comma or blank inside a number',
  HA115: 'quotes or backslash that have no effect',
  HA120: 'deadtime not longer than two keepalives, or below 100 ms',
  HA121: 'warntime not between keepalive and deadtime',
  HA122: 'initdead shorter than deadtime',
  HA125: 'short deadtime',
  HA126: 'initdead below ten seconds',
  HA127: 'isolated node would stop its groups after others have taken them over',
  HA128: 'keepalive of a few milliseconds',
  HA130: 'no nodes',
  HA131: 'this node is not in ha.cf',
  HA132: 'node written twice',
  HA133: 'not a node name',
  HA134: 'node name differs from the host name or from ha.cf',
  HA135: 'too many nodes',
  HA136: 'only one node',
  HA137: 'spare that is not a node',
  HA138: 'spare written twice',
  HA139: 'witness without exactly two other nodes',
  HA140: 'no heartbeat links',
  HA141: 'interface of a link',
  HA142: 'address of a link',
  HA143: 'link written twice',
  HA144: 'all links on one interface',
  HA145: 'port that any user can open',
  HA146: 'udpport after a link',
  HA147: 'link in a VRF',
  HA150: 'auto_failback missing',
  HA151: 'auto_failback legacy',
  HA152: 'nice_failback',
  HA160: 'network failure between two nodes would start the groups on both',
  HA161: 'split_policy ask without ping nodes',
  HA162: 'split_policy with three or more nodes',
  HA163: 'data that no fencing protects',
  HA164: 'deadtime too short for a group with data',
  HA170: 'respawn line',
  HA171: 'ipfail without ping nodes',
  HA172: 'fence line for an unknown node',
  HA173: 'fence program that Tandem cannot or must not run',
  HA174: 'fence program that does not switch off a node',
  HA175: 'fence program that reports "off" also for machines that are not off',
  HA176: 'parameter of a fence program',
  HA177: 'password of a power switch that other users can see',
  HA178: 'file with the password of a power switch',
  HA179: 'node without a power switch of its own',
  HA180: 'address of a ping node',
  HA181: 'ping node that belongs to the cluster',
  HA182: 'ping node written twice',
  HA183: 'ping node with a host name',
  HA184: 'name of a ping group',
  HA185: 'deadping below two keepalives',
  HA186: 'fence_turn too short or too long',
  HA187: 'fence_turn without two nodes that fence each other',
  HA190: 'alert line without mail, program or mon',
  HA191: 'wrong mail address or relay in an alert line',
  HA192: 'alert line with a program that Tandem cannot or must not run',
  HA193: 'deadtime too short for a watchdog',
  HA194: 'no such watchdog',
  HA195: 'watchdog that does not protect in all cases',
  HA201: 'unknown node',
  HA202: 'node without resources',
  HA203: 'two groups with the same name',
  HA204: 'empty argument',
  HA205: 'variable',
  HA206: 'quotes',
  HA207: 'IPv6 address with an open bracket',
  HA208: 'service address',
  HA209: 'service address that is written twice, or belongs to a node',
  HA210: 'no script for a resource',
  HA211: 'not the name of a resource script',
  HA212: 'too many groups',
  HA213: 'resource that is written twice',
  HA214: 'file name pattern',
  HA215: 'too many arguments for an address',
  HA216: 'no groups',
  HA217: 'two group names with the same checksum',
  HA218: 'interface of a service address',
  HA219: 'service address that is a ping node',
  HA220: 'no spare is chosen',
  HA221: 'database role with auto_failback',
  HA222: 'users other than root can change a resource script',
  HA223: 'service address that belongs to a node itself',
  HA224: 'note about the script or the systemd unit of a resource',
  HA225: 'line that begins with a resource',
  HA226: 'OCF agent that needs promotion or the programs of Pacemaker',
  HA227: 'script that cannot be started',
  HA228: 'backslash that joins two groups',
  HA229: 'wrong name of a group',
  HA230: 'wrong use of data=none',
  HA231: 'healthy:: without a name or a check',
  HA232: 'notify:: without a name or a command',
  HA233: 'unknown or missing parameter of an OCF agent',
  HA301: 'invalid line',
  HA302: 'no auth line',
  HA303: 'undefined key',
  HA304: 'not a key number',
  HA305: 'unknown method',
  HA306: 'missing method or key',
  HA307: 'not 64 hexadecimal digits',
  HA308: 'key too short',
  HA309: 'crc in place of a key',
  HA310: 'md5 or sha1',
  HA311: 'permissions of authkeys',
  HA312: 'owner of authkeys',
  HA313: 'authkeys is a symbolic link',
  HA314: 'line written twice',
  HA315: 'text after the key',
  HA316: 'key copied from the example file, so it is not secret',
  HA317: 'weak key that does not sign heartbeats',
  HA401: 'invalid line',
  HA402: 'key before the first section',
  HA403: 'name of a section',
  HA404: 'unknown key',
  HA405: 'key without a value',
  HA406: 'key written twice',
  HA407: 'section written twice',
  HA408: 'section without a resource',
  HA409: 'invalid value of a key',
  HA410: 'monitor_interval below a second',
  HA411: 'permissions of a file with passwords',
  HA412: 'owner of a file with passwords',
  HA413: 'key without an effect',
  HA414: 'setting that an agent needs is missing or wrong',
  HA415: 'short name of a resource',
  HA416: 'value whose end or quotes are in doubt',
  HA417: 'character that looks like another one, or is invisible',
  HA418: 'option file that may be misread',
  HA419: 'check that is written wrongly, or cannot take effect',
  HA420: 'program of a check that cannot be started',
  HA421: 'healthy:: check that measures another node',
  HA422: 'check that may be misread',
  HA423: 'hook that cannot be called',
} as const

export type Code = keyof typeof codes

const comparedLength = 40
const mostEdits = 3
/** `closestWord` returns no longer word. */
export const longestSuggestion = comparedLength + mostEdits

/**
 * Returns the known word that is closest to a misspelt one. Undefined if it needs more than 3 edits, or more than 2 per 5 letters.
 */
export function closestWord(word: string, known: Iterable<string>): string | undefined {
  const wanted = word.toLowerCase().slice(0, comparedLength)
  let best: string | undefined
  let bestDistance = mostEdits + 1
  for (const candidate of known) {
    if (Math.abs(candidate.length - wanted.length) >= bestDistance) continue
    const distance = edits(wanted, candidate.toLowerCase())
    const tolerated = Math.max(1, Math.floor(Math.max(wanted.length, candidate.length) / 2.5))
    if (distance <= tolerated && distance < bestDistance) [best, bestDistance] = [candidate, distance]
  }
  return best
}

/**
 * How many edits turn `a` into `b`. An edit inserts, deletes or replaces a letter, or swaps two (optimal string alignment
 * distance).
 */
function edits(a: string, b: string): number {
  let before: number[] = []
  let above = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1]
      let least = Math.min(above[j]! + 1, row[j - 1]! + 1, above[j - 1]! + (same ? 0 : 1))
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) least = Math.min(least, before[j - 2]! + 1)
      row.push(least)
    }
    ;[before, above] = [above, row]
  }
  return above[b.length]!
}
