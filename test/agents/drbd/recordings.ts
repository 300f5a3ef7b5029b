/**
 * Answers of the real modules in `recorded/`: DRBD 9.3.3, and 8.4.11 in `eight-*`. `##` describes the state. Then come
 * `HOST# COMMAND`, its output, and `[exit N]`. `changes-*` are lines of a running `drbdsetup events2`.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { absorbLine, type DrbdState, type DrbdStates } from '../../../src/agents/drbd/state.ts'

const folder = new URL('recorded/', import.meta.url)

export const recordings = readdirSync(folder).map(file => file.replace('.txt', ''))

export const textOf = (name: string): string => readFileSync(new URL(`${name}.txt`, folder), 'utf8')

export function recorded(name: string, command: string): { code: number; output: string } {
  const answers = [...textOf(name).matchAll(/^\w+# (.*)\n([\s\S]*?)^\[exit (\d+)\]$/gm)]
  const [, , output, code] = answers.find(([, typed]) => command === typed || command === `${typed} r0`)!
  return { code: Number(code), output: output! }
}

export const eventsIn = (name: string): string => recorded(name, 'drbdsetup events2 --now r0').output

export const statesAfter = (text: string): DrbdStates =>
  text.split('\n').reduce<DrbdStates>((states, line) => absorbLine(states, line)[0], new Map())

export const stateIn = (name: string, later = ''): DrbdState => statesAfter(eventsIn(name) + later).get('r0')!
