/**
 * Types the commands of a page of the manual, and compares what they print with the page. In an indented block,
 * `alpha# COMMAND` is a command for the host alpha, and the lines up to the next command are its sample. Times, dates and ids may
 * differ, and so may the width of a gap between words. A line `...` stands for any lines. No sample means no output.
 */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

export interface Shown {
  /** The title of the `##` section, or '' before the first one. */
  readonly section: string
  readonly line: number
  readonly host: string
  /** With the lines that a `\` continues. */
  readonly command: string
  readonly sample: string
}

export interface Printed {
  readonly code: number | null
  /** Both stdout and stderr. */
  readonly output: string
}

export type TypeOn = (host: string, command: string) => Promise<Printed>

export function commandsIn(text: string): Shown[] {
  const lines = text.split('\n')
  const prompt = /^( {4,})([a-z][\w-]*)# (.+)$/
  return lines.flatMap((line, at) => {
    const [, indent, host, first] = prompt.exec(line) ?? []
    if (indent === undefined) return []
    const after = lines.slice(at + 1)
    const end = after.findIndex(next => prompt.test(next) || (next !== '' && !next.startsWith(indent)))
    const rest = after.slice(0, end < 0 ? undefined : end).map(next => next.slice(indent.length))
    let command = first!
    while (command.endsWith('\\')) command += `\n${rest.shift() ?? ''}`
    const heading = lines.slice(0, at).findLast(before => before.startsWith('## ')) ?? ''
    return [{ section: heading.slice(3), line: at + 1, host: host!, command, sample: rest.join('\n').trimEnd() }]
  })
}

const varying: readonly (readonly [RegExp, string])[] = [
  [/\b\d{4}-\d\d-\d\d/g, '<date>'],
  [/\b\d\d? (?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)\b/g, '<day>'],
  [/(?<![\d:])\d\d:\d\d:\d\d(?:\.\d+)?(?!:?\d)/g, '<time>'],
  [/(?<![\w.])\d+(?:\.\d+)? (?:ms|s|min|h|d)\b(?: \d+ (?:s|min|h)\b)*/g, '<duration>'],
  [/\b[0-9a-f]{8,}\b/g, '<id>'],
  [/(?<=\S)[ \t]+/g, ' '],
]

function comparable(text: string, varies: readonly RegExp[]): string[] {
  const rules = [...varies.map(pattern => [pattern, '<varies>'] as const), ...varying]
  const plain = rules.reduce((soFar, [pattern, name]) => soFar.replaceAll(pattern, name), text).trimEnd()
  return plain === '' ? [] : plain.split('\n').map(line => line.trimEnd())
}

export function matches(sample: string, output: string, varies: readonly RegExp[] = []): boolean {
  const shown = comparable(sample, varies)
  const real = comparable(output, varies)
  const from = (s: number, r: number): boolean => {
    if (s === shown.length) return r === real.length
    if (shown[s]!.trim() === '...') return from(s + 1, r) || (r < real.length && from(s, r + 1))
    return shown[s] === real[r] && from(s + 1, r + 1)
  }
  return from(0, 0)
}

export interface PageOptions {
  /** The sections that this test plays, if other tests play the others. */
  readonly sections?: readonly string[]
  /** Replaces names and addresses in the text of the page with those of the test. */
  readonly adapt?: (text: string) => string
  /** Further ids and figures that differ from run to run, as global patterns. */
  readonly varies?: readonly RegExp[]
}

/** `start` is how a command begins on the page, such as `beta# tandem status`. It means the first such one that is not played yet. */
export interface Page {
  /** Types the command once, and returns its output. It must end with this exit code (0), and print its sample. */
  play(start: string, code?: number): Promise<string>
  /** For a command that only reads: waits until the hosts are in the state that the sample shows. */
  until(start: string, code?: number): Promise<string>
  /** Types all commands that are left, in their order. Each must end with 0. Throws if there is none. */
  playAll(): Promise<void>
  /** Call it at the end of the test. */
  expectAllPlayed(): void
}

/** Only ends a test whose state never comes. */
const patienceMs = 90_000

export function openPage(path: string, typeOn: TypeOn, { sections, adapt, varies }: PageOptions = {}): Page {
  const text = readFileSync(path, 'utf8')
  const left = commandsIn(adapt?.(text) ?? text).filter(({ section }) => sections?.includes(section) ?? true)
  const named = ({ line, host, command }: Shown): string => `${path}:${line}: ${host}# ${command}`

  async function play(start: string, code: number, waitMs: number): Promise<string> {
    const at = left.findIndex(({ host, command }) => `${host}# ${command}`.startsWith(adapt?.(start) ?? start))
    if (at < 0) throw new Error(`${path} has no further command that begins with "${start}"`)
    return typeAndCompare(left.splice(at, 1)[0]!, code, waitMs)
  }

  async function typeAndCompare(shown: Shown, code: number, waitMs: number): Promise<string> {
    const endMs = performance.now() + waitMs
    for (;;) {
      const real = await typeOn(shown.host, shown.command)
      if (real.code === code && matches(shown.sample, real.output, varies)) return real.output
      if (performance.now() >= endMs)
        throw new Error(
          `${named(shown)}\nshould end with ${code} and print:\n${shown.sample}\n\nbut ended with ${real.code} and printed:\n${real.output}`,
        )
      await sleep(500)
    }
  }

  return {
    play: (start, code = 0) => play(start, code, 0),
    until: (start, code = 0) => play(start, code, patienceMs),
    async playAll() {
      if (left.length === 0) throw new Error(`${path} has no command left to play`)
      for (const shown of left.splice(0)) await typeAndCompare(shown, 0, 0)
    },
    expectAllPlayed() {
      if (left.length > 0) throw new Error(`no test plays:\n${left.map(named).join('\n')}`)
    },
  }
}
