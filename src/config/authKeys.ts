/**
 * Reads authkeys. `NUMBER METHOD KEY` defines a key, and `auth NUMBER` selects the one that signs heartbeats. Heartbeats signed
 * with any of the keys are accepted. Tandem always signs with HMAC-SHA256, and METHOD only says how KEY is written: as 64
 * hexadecimal digits for `sha256`, as plain text for Heartbeat's `md5` and `sha1`. Messages never contain a key.
 * The method `witness` marks a key that signs only for the witness (`beat/keys.ts`).
 */
import { witnessKeyId } from '../common/keyIds.ts'
import { checkCharacters, checkLineSeparators } from './doubts.ts'
import type { SourceFile } from './inputs.ts'
import { type Word, wordsOf } from './lines.ts'
import { checkKeyFile } from './permissions.ts'
import { closestWord, type Diagnostics, type ProblemText, rangeOf, wholeFile } from './problem.ts'
import type { Keys } from './settings.ts'
import { linesOf } from './text.ts'
import { wholeNumber } from './values.ts'

export const methods = ['sha256', 'sha1', 'md5', 'crc', 'witness'] as const
type Method = (typeof methods)[number]
const isHex = (method: Method): boolean => method === 'sha256' || method === 'witness'
export const minKeyBytes = 16
const keyNumber = wholeNumber(0, 15)
const newKey = (number: Word | number): string =>
  `write "${typeof number === 'number' ? number : number.text} sha256 KEY" with a key from "tandem key new"`

/** The key in etc-examples/authkeys. It is public. */
export const exampleKey = '5f1a7e0c2d4b6938a1c3e5f70912b4d68f0e1d2c3b4a59687786950413223140'

interface Line {
  readonly number: number
  readonly at: Word
}

/** @param isNode ha.cf is known, and does not call this host the witness. */
export function readAuthKeys(file: SourceFile, allowInsecure: boolean, diagnostics: Diagnostics, isNode = true): Keys {
  checkKeyFile(file, diagnostics)
  const secrets = new Map<number, Uint8Array>()
  const defined = new Map<number, Word>()
  let send: Line | undefined
  const lines = linesOf(file.text ?? '')
  const signing = Number(wordsOf(lines.findLast(line => /^\s*auth(\s|$)/i.test(line)) ?? '', 0, 'secret')[1]?.text)
  for (const [index, line] of lines.entries()) {
    checkLineSeparators(line, index + 1, diagnostics)
    const words = wordsOf(line, index + 1, 'secret')
    const [first, ...rest] = words
    if (!first) continue
    checkCharacters(
      line,
      words.slice(0, line[(words[2]?.endColumn ?? 0) - 1] === '\ufeff' ? 4 : 3),
      diagnostics,
      (_, at) => at === 2 && /^(md5|sha1)$/i.test(words[1]!.text),
    )
    if (first.text.toLowerCase() === 'auth') {
      const chosen = readAuth(first, rest, diagnostics)
      if (chosen && send) reportDuplicate('auth', send.at, chosen.at, diagnostics)
      send = chosen ?? send
      continue
    }
    const number = readKeyNumber(first, diagnostics)
    if (number === undefined) continue
    const earlier = defined.get(number)
    if (!allowInsecure && number !== signing && isWeak(rest)) {
      const why = 'crc and keys shorter than 16 bytes are too weak; the auth line selects another key'
      diagnostics.warning('HA317', first, { text: `key ${number} is ignored`, why, fix: 'remove the line' })
      defined.set(number, earlier ?? first)
      continue
    }
    if (earlier) reportDuplicate(`key ${number}`, earlier, first, diagnostics)
    defined.set(number, first)
    const secret = readKey(first, rest, line, allowInsecure, diagnostics)
    const isOfWitness = rest[0]?.text.toLowerCase() === 'witness'
    if (isOfWitness && isNode) reportWitnessKey(rest[0]!, diagnostics)
    if (secret === undefined) continue
    secrets.delete(isOfWitness ? number : witnessKeyId(number))
    secrets.set(isOfWitness ? witnessKeyId(number) : number, secret)
  }
  checkAuth(send, defined, diagnostics)
  const number = send?.number ?? 0
  return { send: secrets.has(witnessKeyId(number)) ? witnessKeyId(number) : number, secrets }
}

const reportWitnessKey = (at: Word, diagnostics: Diagnostics): void =>
  diagnostics.error('HA305', at, {
    text: 'a key of the witness on a node',
    why: 'it signs only for the host in the witness line of ha.cf',
    fix: 'copy authkeys from the other node',
  })

/**
 * Whether a key line has the method `crc`, or a key shorter than 16 bytes. Old files often still have such lines from the examples
 * of Heartbeat. Unless the `auth` line selects such a key, it is skipped with a warning.
 */
const isWeak = ([method, key]: readonly Word[]): boolean =>
  method?.text.toLowerCase() === 'crc' ||
  (/^(md5|sha1)$/i.test(method?.text ?? '') && key !== undefined && !isLong(key.text))

const isLong = (key: string): boolean => new TextEncoder().encode(key).length >= minKeyBytes

function readAuth(word: Word, [number, surplus]: readonly Word[], diagnostics: Diagnostics): Line | undefined {
  if (!number) {
    diagnostics.error('HA301', word, {
      text: 'auth without a key number',
      why: 'the number is missing',
      fix: 'write auth 1',
    })
    return undefined
  }
  const parsed = keyNumber(number.text)
  if ('bad' in parsed || surplus) {
    const message = {
      text: 'auth needs one key number',
      why: 'after auth there must be one number from 0 to 15',
      fix: 'write auth 1',
    }
    diagnostics.error('HA304', surplus ?? number, message)
    return undefined
  }
  return { number: parsed.value, at: number }
}

function readKeyNumber(word: Word, diagnostics: Diagnostics): number | undefined {
  const parsed = keyNumber(word.text)
  if ('value' in parsed) return parsed.value
  if (/^\d+$/.test(word.text)) {
    diagnostics.error('HA304', word, {
      text: 'the key number is too high',
      why: 'the highest number is 15',
      fix: 'write a number from 0 to 15',
    })
    return undefined
  }
  const isAuth = closestWord(word.text.replace(/(?<!\d)\d+$/, ''), ['auth']) !== undefined
  const fix = isAuth ? 'write auth and a key number, such as: auth 1' : 'write "auth 1" or "1 sha256 KEY"'
  diagnostics.error('HA301', word, {
    text: 'not a valid line of authkeys',
    why: 'neither "auth" nor a key number',
    fix,
  })
  return undefined
}

function readKey(
  number: Word,
  rest: readonly Word[],
  line: string,
  allowInsecure: boolean,
  diagnostics: Diagnostics,
): Uint8Array | undefined {
  const [methodWord, key, ...more] = rest
  if (!methodWord) {
    diagnostics.error('HA306', number, {
      text: `key ${number.text} has no method`,
      why: 'the method is missing',
      fix: newKey(number),
    })
    return undefined
  }
  const method = methods.find(known => known === methodWord.text.toLowerCase())
  if (!method) {
    const meant = closestWord(methodWord.text, methods)
    const fix = meant ? `did you mean "${meant}"?` : newKey(number)
    diagnostics.error('HA305', methodWord, { text: 'unknown method', why: 'not one of sha256, sha1, md5 and crc', fix })
    return undefined
  }
  if (method === 'crc') return readCrc(number, methodWord, allowInsecure, diagnostics)
  if (!key) {
    const fix = isHex(method) ? newKey(number) : `write ${number.text} ${method} KEY`
    const isComment = /^\s+#\S/.test(line.slice(methodWord.endColumn - 1))
    const why = isComment ? 'a key cannot begin with "#", which starts a comment' : 'the key is missing'
    diagnostics.error('HA306', methodWord, { text: `${method} without a key`, why, fix })
    return undefined
  }
  if (more[0]) {
    const why = 'a key is one word without blanks'
    diagnostics.warning('HA315', rangeOf(more[0], more.at(-1)!), {
      text: 'text after the key is not used',
      why,
      fix: 'remove it',
    })
  }
  return isHex(method)
    ? readHex(number, key, diagnostics)
    : readText(number, methodWord, method, key, allowInsecure, diagnostics)
}

/** A `crc` line has no key, so all nodes use the word `crc` as their key. It gives no protection. */
function readCrc(number: Word, at: Word, allowInsecure: boolean, diagnostics: Diagnostics): Uint8Array {
  const why = 'any host on the network can send forged heartbeats'
  const fix = newKey(number)
  if (allowInsecure)
    diagnostics.warning('HA309', at, {
      text: 'crc does not protect the heartbeats (allow_insecure_auth yes)',
      why,
      fix,
    })
  else
    diagnostics.error('HA309', at, {
      text: 'crc does not protect the heartbeats',
      why,
      fix: `${fix}, or write "allow_insecure_auth yes" in ha.cf`,
    })
  return new TextEncoder().encode('crc')
}

function readHex(number: Word, key: Word, diagnostics: Diagnostics): Uint8Array | undefined {
  if (!/^[0-9a-f]{64}$/i.test(key.text)) {
    const text = 'a sha256 key must have 64 hexadecimal digits'
    diagnostics.error('HA307', key, { text, ...whyNotHex(number, key.text) })
    return undefined
  }
  if (key.text.toLowerCase() === exampleKey) {
    const why = 'it is the key of the example file'
    const fix = `${newKey(number)}; in a cluster that runs, type: tandem key rotate`
    diagnostics.warning('HA316', key, { text: 'the key is public', why, fix })
  }
  return Uint8Array.from(key.text.match(/../g)!, digits => Number.parseInt(digits, 16))
}

function whyNotHex(number: Word, key: string): Omit<ProblemText, 'text'> {
  if (/^[0-9a-f]{64}#/i.test(key))
    return { why: 'a "#" inside a key starts no comment', fix: 'write a blank before the "#"' }
  if (/^(["'])[0-9a-f]{64}\1$/i.test(key))
    return { why: 'the quotes count as a part of the key', fix: 'remove the quotes' }
  const why = key.length === 64 ? 'some characters are not hexadecimal digits' : `the key has ${key.length} characters`
  return { why, fix: newKey(number) }
}

function readText(
  number: Word,
  methodWord: Word,
  method: Method,
  key: Word,
  allowInsecure: boolean,
  diagnostics: Diagnostics,
): Uint8Array {
  const bytes = new TextEncoder().encode(key.text)
  const fix = newKey(number)
  if (bytes.length < minKeyBytes) {
    const text = `the key has only ${bytes.length} bytes`
    const why = 'shorter than 16 bytes, so it can be guessed'
    if (allowInsecure) diagnostics.warning('HA308', key, { text: `${text} (allow_insecure_auth yes)`, why, fix })
    else diagnostics.error('HA308', key, { text, why, fix: `${fix}, or write "allow_insecure_auth yes" in ha.cf` })
  }
  const text = `${method} is replaced by HMAC-SHA256 with the same key`
  diagnostics.warning('HA310', methodWord, { text, why: `Tandem does not use ${method}`, fix })
  return bytes
}

function checkAuth(send: Line | undefined, defined: ReadonlyMap<number, Word>, diagnostics: Diagnostics): void {
  if (!send) {
    if (diagnostics.problems.some(problem => problem.code === 'HA304' || problem.code === 'HA301')) return
    const number = [...defined.keys()][0] ?? 1
    diagnostics.error('HA302', wholeFile, {
      text: 'the auth line is missing',
      why: 'it selects the key that signs heartbeats',
      fix: `write auth ${number}`,
    })
  } else if (!defined.has(send.number)) {
    const known = [...defined.keys()].join(', ')
    const fix = known ? `write auth ${known.split(', ')[0]} (defined: ${known})` : newKey(send.number)
    diagnostics.error('HA303', send.at, {
      text: `key ${send.number} is not defined`,
      why: 'no line begins with this number',
      fix,
    })
  }
}

function reportDuplicate(what: string, earlier: Word, winner: Word, diagnostics: Diagnostics): void {
  const why = `line ${winner.line} takes effect`
  diagnostics.warning('HA314', earlier, { text: `${what} is written twice`, why, fix: 'remove one of the lines' })
}
