/** Nests statements into blocks, and reads a block by a table of its keywords. No statement passes without a handler or a finding. */
import { oddCharacterIn } from '../../config/characters.ts'
import { closestWord } from '../../config/problem.ts'
import { type Findings, shown } from './findings.ts'
import type { Setting } from './model.ts'
import type { Statement } from './statements.ts'

export interface Entry extends Statement {
  /** What stands between the braces after it. */
  readonly block?: readonly Entry[]
}

const mostDepth = 16

export function nest(statements: readonly Statement[], findings: Findings): readonly Entry[] {
  type Open = Statement & { block?: Open[] }
  const top: Open[] = []
  const open: Open[] = []
  for (const statement of statements) {
    const siblings = open.at(-1)?.block ?? top
    const last = siblings.at(-1)
    if (statement.text === '}') {
      if (open.pop() === undefined)
        findings.fault(
          'syntax',
          statement.at,
          'it closes no block',
          'remove it, or the "}" that ends a block too early',
        )
    } else if (statement.text !== '{') siblings.push({ ...statement })
    else if (last === undefined || last.block !== undefined || open.length >= mostDepth) {
      findings.refusal('syntax', statement.at, 'no block can begin here', 'remove it, or write the keyword before it')
      return []
    } else {
      last.block = []
      open.push(last)
    }
  }
  for (const { at } of open) findings.refusal('syntax', at, 'its block is not closed', 'write the missing "}"')
  return open.length > 0 ? [] : top
}

export interface Rule {
  /** Whether braces follow the keyword. */
  readonly hasBlock?: boolean
  /** The least and the most words after the keyword. Without it, the words do not matter. */
  readonly takes?: readonly [number, number] | undefined
  read(entry: Entry): void
}

export type Rules = Readonly<Record<string, Rule>>

export const flag = (read: Rule['read']): Rule => ({ takes: [0, 0], read })
export const value = (read: (word: string, entry: Entry) => void, most = 1): Rule => ({
  takes: [1, most],
  read: entry => read(entry.words[1]!, entry),
})
export const namedBlock = (read: Rule['read']): Rule => ({ hasBlock: true, takes: [1, 1], read })
export const block = (read: Rule['read']): Rule => ({ hasBlock: true, takes: [0, 0], read })

/** A block whose lines are values. Each gets the keyword of the block. */
export const list = (findings: Findings, read: (item: Entry, list: Entry) => void): Rule =>
  block(entry => {
    for (const one of entry.block!) {
      const item = { ...one, at: { ...one.at, keyword: entry.at.keyword } }
      if (one.block !== undefined || (one.isSecret && /^auth/i.test(one.text)) || one.words.length === 0)
        findings.refusal('syntax', item.at, 'this is no entry of the list', 'close the list with "}" before this line')
      else if (isPlain(item, findings)) read(item, entry)
    }
  })

function isPlain({ at, text, isSecret }: Statement, findings: Findings): boolean {
  const odd = oddCharacterIn(text.replace(/[\r\f\v]/g, ' '))
  if (odd) findings.refusal('syntax', at, `the line has ${isSecret ? 'an odd character' : odd.name}`, odd.fix)
  return odd === undefined
}

export const outside = 'outside a block'

/** @param where completes "keepalived does not know this keyword". */
export function readBlock(entries: readonly Entry[], rules: Rules, where: string, findings: Findings): void {
  for (const written of entries) {
    if (findings.isFull()) return
    const keyword = written.words[0] ?? ''
    const rule = Object.hasOwn(rules, keyword) ? rules[keyword] : undefined
    // A keyword of this block is no secret, even on the line of a password.
    const entry = rule ? { ...written, at: { ...written.at, keyword } } : written
    const { at, block } = entry
    if (rule === undefined) {
      if (isPlain(entry, findings)) reportUnknown(entry, rules, where, findings)
    } else if (rule.hasBlock && block === undefined)
      findings.refusal('syntax', at, 'no block follows', 'write "{" after it, each entry on its own line, and then "}"')
    else if (!rule.hasBlock && block !== undefined)
      findings.refusal('syntax', at, 'it takes no block', 'remove the braces, or write the keyword that they belong to')
    else if (rule.takes === undefined || (isPlain(entry, findings) && hasItsWords(entry, rule, findings)))
      rule.read(entry)
  }
}

function hasItsWords({ at, words, text: line }: Entry, { takes, hasBlock }: Rule, findings: Findings): boolean {
  const [least, most] = takes!
  if (words.length - 1 < least) {
    const lack = line.includes('"') ? 'its closing quote' : `its ${hasBlock ? 'name' : 'value'}`
    findings.refusal('syntax', at, `${lack} is missing`, 'write it on the same line')
    return false
  }
  if (words.length - 1 <= most) return true
  if (at.keyword === 'vrrp_instance' || at.keyword === 'vrrp_sync_group') {
    findings.refusal('syntax', at, 'its name has several words, so keepalived skips the block', 'write one word')
    return false
  }
  const text = `keepalived reads only the first ${most === 0 ? 'word' : `${most + 1} words`} here, and so does the import`
  findings.fault('extra-words', at, text, 'write each setting on its own line, and begin a comment with #')
  return true
}

function reportUnknown({ at, words, block, isSecret }: Entry, rules: Rules, where: string, findings: Findings): void {
  const meant = isSecret ? undefined : closestWord(words[0] ?? '', Object.keys(rules))
  const fix = meant === undefined ? 'move it to its block, or remove it' : `if you mean ${meant}, write that`
  const text = `keepalived does not know this keyword ${where}`
  // It reads the lines of the block as those of the outer one, and ends that at the first "}".
  const hasKeyword = (entries: readonly Entry[] = []): boolean =>
    entries.some(one => Object.hasOwn(rules, one.words[0] ?? '') || hasKeyword(one.block))
  if (block !== undefined && (where !== outside || meant !== undefined || hasKeyword(block)))
    findings.refusal('unknown', at, `${text}, and misreads its block`, fix)
  else findings.fault('unknown', at, `${text}, and ignores the ${block ? 'block' : 'line'}, as the import does`, fix)
}

/**
 * A number as keepalived reads it: for most keywords it takes the digits before other characters. Undefined if it takes none.
 * @param how `exact` for the keywords that allow nothing after the digits.
 */
export function numberIn(
  { at, words }: Statement,
  [least, most]: readonly [number, number],
  findings: Findings,
  how: 'whole' | 'exact' | 'decimal' = 'whole',
  nth = 1,
): Required<Setting<number>> | undefined {
  const word = (words[nth] ?? '').replace(/^[ \t]+/, '')
  const [digits = ''] = (how === 'decimal' ? /^\+?(\d+\.?\d*|\.\d+)/ : /^[+-]?\d+/).exec(word) ?? []
  // Before other characters, keepalived takes seconds for microseconds.
  const number = how === 'decimal' && digits !== word ? Math.floor(Number(digits) / 1e6) : Number(digits)
  const isTaken = digits !== '' && least <= number && number <= most && (digits === word || how !== 'exact')
  if (!isTaken || digits !== word) {
    const text = `"${shown(word)}" is not a number from ${least} to ${most}, so keepalived takes ${isTaken ? number : 'the default'}`
    findings.fault('number', at, `${text}, as the import does`, 'write only the number')
  }
  return isTaken ? { value: number, at } : undefined
}

export const inMs = (seconds: Setting<number> | undefined): Setting<number> | undefined =>
  seconds && { ...seconds, value: Math.round(seconds.value * 1_000) }

/** A keyword that is on or off. Alone it means on. */
export const onOrOff = (findings: Findings, take: (setting: Setting<boolean>) => void): Rules[string] => ({
  takes: [0, 1],
  read({ at, words: [, word = 'on'] }) {
    if (/^(on|true|yes|off|false|no)$/.test(word)) return take({ value: /^(on|true|yes)$/.test(word), at })
    findings.fault(
      'number',
      at,
      `"${shown(word)}" is neither on nor off, so keepalived ignores the line`,
      'write on or off',
    )
  },
})
