/** The terminal that a command prints to, and functions that wrap text and colour it. */
import { styleText } from 'node:util'
import type { ExitCode } from '../common/exitCodes.ts'
import { clean, printable } from '../common/untrustedText.ts'

export interface Terminal {
  /** Writes to stdout. */
  readonly out: (text: string) => void
  /** Writes to stderr. */
  readonly err: (text: string) => void
  readonly isTty: boolean
  readonly columns: () => number
  readonly rows: () => number
  readonly env: Readonly<Record<string, string | undefined>>
  /** Calls back once, on SIGINT (Ctrl-C) or SIGTERM. */
  readonly whenInterrupted: (then: () => void) => void
  /** Asks the operator, and returns the line that they type. Missing if standard input is no terminal. */
  readonly question?: ((text: string, how?: { readonly hidden: boolean }) => Promise<string>) | undefined
}

/** The control sequences that our commands print: clear the page or the line, colours, and line ends. */
const ownControls = /^(?:\u001b\[H\u001b\[J|\r\u001b\[K)|\u001b\[(?:0|1|2|22|31|32|33|39)m|\n/g

/**
 * Replaces all control characters except those in `ownControls`. All output goes through this function, so that text from another
 * node, a script or a file cannot control the operator's terminal.
 */
export function safeForTerminal(text: string): string {
  const own = text.match(ownControls) ?? []
  return text
    .split(ownControls)
    .map((other, index) => `${printable(other)}${own[index] ?? ''}`)
    .join('')
}

/** How wide a text may be, and whether it has colours. */
export interface Layout {
  /** The maximum number of characters in a line. */
  readonly width: number
  readonly color: boolean
}

/** The width and colours for this terminal. `color` is false with `--no-color`. */
export function layoutOf(terminal: Terminal, color: boolean): Layout {
  return { width: Math.min(100, Math.max(60, terminal.columns())), color: wantsColor(terminal, color) }
}

/** Colours only on a terminal, and never with `--no-color` or NO_COLOR (https://no-color.org). */
export function wantsColor(terminal: Terminal, color: boolean): boolean {
  return color && terminal.isTty && !terminal.env['NO_COLOR'] && terminal.env['TERM'] !== 'dumb'
}

/** Returns a function that prints an error message to stderr and returns the exit code that it was given. */
export const failOn =
  (terminal: Pick<Terminal, 'err'>) =>
  (code: ExitCode, why: string): ExitCode => {
    terminal.err(`tandem: ${why}\n`)
    return code
  }

/** Finds the command in advice such as `type there: tandem clear web`. */
const commands = /\b(?:type|then)\b[^:;]{0,300}: ([^;,()]*[^;,()\s])/g
const joint = '\u00a0'

/**
 * Breaks text into lines of at most `width` characters, the first of at most `first`. A command stays on one line if it fits, so
 * that it can be copied. A word that is longer than a line is split. Empty text gives no lines.
 */
export function wrap(text: string, width: number, first: number = width): string[] {
  const whole = clean(text).replace(commands, (told, command: string) =>
    command.length > width ? told : told.replace(command, command.replaceAll(' ', joint)),
  )
  const lines: string[] = []
  let line = ''
  const room = (): number => (lines.length === 0 ? first : width)
  for (const word of whole.split(' ')) {
    if (line !== '' && line.length + 1 + word.length <= room()) {
      line += ` ${word}`
      continue
    }
    if (line !== '' || (word.length > first && word.length <= width)) lines.push(line)
    line = word
    while (line.length > room()) {
      const most = room()
      lines.push(line.slice(0, most))
      line = line.slice(most)
    }
  }
  return (line === '' ? lines : [...lines, line]).map(one => one.replaceAll(joint, ' '))
}

/** Says whether a text is good news, a warning and so on. `painter` selects the colour of the text from this. */
export type Tone = 'plain' | 'dim' | 'good' | 'warn' | 'bad'

export interface Toned {
  readonly text: string
  readonly tone: Tone
}

const styleNames = ['bold', 'dim', 'red', 'green', 'yellow'] as const
export type Colors = Readonly<Record<(typeof styleNames)[number], (text: string) => string>>

/** @param isOn the caller has judged the terminal and the options. */
export const createColors = (isOn: boolean): Colors =>
  Object.fromEntries(
    styleNames.map(name => [name, (text: string) => (isOn ? styleText(name, text, { validateStream: false }) : text)]),
  ) as Colors

export function painter(color: boolean): (piece: Toned) => string {
  const c = createColors(color)
  const styles: Readonly<Record<Tone, (text: string) => string>> = {
    plain: text => text,
    dim: text => c.dim(text),
    good: text => c.green(text),
    warn: text => c.yellow(text),
    bad: text => c.bold(c.red(text)),
  }
  return ({ text, tone }) => styles[tone](text)
}
