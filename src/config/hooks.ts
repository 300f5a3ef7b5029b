/** The keys of `notify::NAME` in agents.ini: which command is called in which state. */
import { type CheckCommand, readCheck, readUser } from './check.ts'
import { commandKey } from './checkSecrets.ts'
import type { AgentKey, Operations } from './operations.ts'
import type { ProblemText } from './problem.ts'

const summaries = {
  active: 'called when the group has started on this node',
  waiting: 'called when the group has stopped on this node, when this node is no longer sick, and when tandemd starts',
  sick: 'called in place of on_waiting while a healthy:: check of the group fails on this node, or its network has no carrier',
  exit: 'called when this node shuts down, after the group has stopped here',
} as const

export type HookState = keyof typeof summaries
export const hookStates = Object.keys(summaries) as readonly HookState[]

/** Whether the value of this key of agents.ini is a command or check, with its own rules for quotes and secrets. */
export const takesCommand = (key: string): boolean => new RegExp(`^(?:${commandKey})$`).test(key)

/** A text about a check, for the same mistake in the key `name`. */
export const forKey = <T extends ProblemText>(name: string, problem: T): T => ({
  ...problem,
  fix: problem.fix.replace(/check = (?=command)/, `${name} = `).replace('pg_isready -q', 'logger hello'),
})

const commandFor = (state: HookState): AgentKey => ({
  name: `on_${state}`,
  kind: 'command',
  default: undefined,
  summary: `${summaries[state]}: command PROGRAM ARGUMENTS. on_${state}.NODE replaces it on that node`,
  isPerNode: true,
  read(text) {
    const read = /^command(\s|$)/i.test(text) ? readCheck(text) : undefined
    if (read !== undefined) return 'bad' in read ? { bad: forKey(`on_${state}`, read.bad) } : { value: text }
    const fix = `write on_${state} = command PROGRAM ARGUMENTS`
    return { bad: { text: 'not a valid hook', why: 'a hook begins with the word command', fix } }
  },
})

export const hookKeys: readonly AgentKey[] = [
  ...hookStates.map(commandFor),
  { name: 'timeout', kind: 'time', default: '60s', summary: 'time limit for one call; then it is killed' },
  {
    name: 'user',
    kind: 'text',
    default: undefined,
    summary: 'the user who runs the commands; default: root',
    read(text) {
      const read = readUser(text)
      return 'bad' in read ? { bad: { ...read.bad, fix: 'write for example user = postgres' } } : read
    },
  },
]

export function readCommand(text: unknown): CheckCommand | undefined {
  const read = typeof text === 'string' ? readCheck(text) : undefined
  return read && 'value' in read && read.value.by === 'command' ? read.value : undefined
}

/** The key that gives the command for this state on this node. Keys are in lower case. */
export const hookKeyOn = ({ own }: Operations, state: HookState, node: string): string | undefined =>
  [`on_${state}.${node.toLowerCase()}`, `on_${state}`].find(key => own.has(key))

export const hasCommands = (operations: Operations | undefined): boolean =>
  [...(operations?.own.keys() ?? [])].some(takesCommand)
