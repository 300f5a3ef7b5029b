/** How a program has ended, and that as a sentence. */

import { exactSpan } from '../common/duration.ts'
import type { Package } from '../common/packages.ts'
import { withoutSecrets } from '../common/secretText.ts'
import { cutBetweenWords, printable } from '../common/untrustedText.ts'
import { beforeQuote } from '../common/words.ts'
import { notInstalled } from './installAdvice.ts'

/** A program that has ended. */
export type Ran = {
  readonly command: string
  readonly ok: boolean
  readonly end: End
  /** The last 64 KiB of standard output and standard error, in the order in which the program wrote them. */
  readonly output: string
  /** For a script that has failed: a fault of its file that may be the cause, and how to correct it. */
  readonly fault?: string
}

export type End =
  | { readonly by: 'exit'; readonly code: number }
  | { readonly by: 'signal'; readonly signal: string }
  | { readonly by: 'timeout'; readonly afterMs: number }
  | { readonly by: 'missing'; readonly file: string; readonly from?: Package }
  /** The program was not started: the kernel refused it, or Tandem did, for example because other users can change its file. */
  | { readonly by: 'refused'; readonly why: string }

export function explain({ command, end, output, fault }: Ran): string {
  const said = lastLine(output)
  const saying = said ? beforeQuote + said : ''
  switch (end.by) {
    case 'exit':
      return `${command}: ${fault === undefined ? '' : `${fault}; it ended with `}exit code ${end.code}${saying}`
    case 'signal':
      return `${command}: killed by ${end.signal}${saying}`
    case 'timeout':
      return `${command}: still running after ${exactSpan(end.afterMs)}, killed${saying}`
    case 'missing':
      return `${command}: ${notInstalled(end.file, end.from)}`
    case 'refused':
      return `${command}: could not be started, ${end.why}`
  }
}

/** The last non-empty line of an output, without secrets, and cut to 200 characters. */
export function lastLine(output: string): string {
  const lines = withoutSecrets(output)
    .split('\n')
    .map(line => printable(line.replaceAll('\t', ' '), ' ').trim())
  return cutBetweenWords(lines.findLast(line => line !== '') ?? '', 200)
}
