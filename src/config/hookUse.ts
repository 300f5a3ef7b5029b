/** Finds hooks that cannot be called, and `notify::` resources without a command. */
import { type Group, isHook, type NodeId } from '../common/types.ts'
import { type Covered, isPlainName, type ProgramFacts, programProblem, reportResources } from './checkUse.ts'
import { hasCommands, hookKeyOn, hookStates, readCommand, takesCommand } from './hooks.ts'
import type { Operations } from './operations.ts'
import { closestWord, type Diagnostics, type ProblemText } from './problem.ts'

interface Place extends ProgramFacts {
  readonly self: NodeId
  readonly nodes: readonly NodeId[]
}

/** @param here the resources that may run on this node. */
export function reportHookKeys(here: readonly Covered[], place: Place, diagnostics: Diagnostics): void {
  const nodes = place.nodes.map(node => node.toLowerCase())
  const seen = new Set<unknown>()
  const why = 'the call would fail on this node'
  for (const { resource, operations, lines } of here.filter(({ resource }) => resource.agent === 'notify')) {
    const inForce = hookStates.map(state => hookKeyOn(operations, state, place.self))
    for (const line of lines) {
      const { key, value } = line
      if (seen.has(line)) continue
      seen.add(line)
      if (key.text === 'user' && place.hasUser?.(value.text) === false) {
        const text = `there is no user "${value.text}" on this host`
        diagnostics.warning('HA423', value, { text, why, fix: 'correct the name, or create the user' })
      }
      if (key.text === 'check' || !takesCommand(key.text)) continue
      const [, node] = /\.(.*)/.exec(key.text) ?? []
      const command = inForce.includes(key.text) ? readCommand(value.text) : undefined
      const problem = command && programProblem(command, place)
      if (node !== undefined && !nodes.includes(node)) diagnostics.error('HA423', key, noSuchNode(node, nodes))
      else if (!isHook(resource)) diagnostics.warning('HA423', key, scriptWins(key.text))
      else if (problem) diagnostics.warning('HA423', value, { ...problem, why })
    }
  }
}

function noSuchNode(node: string, nodes: readonly string[]): ProblemText {
  const meant = closestWord(node, nodes)
  const fix = meant ? `did you mean "${meant}"?` : `after the dot, write one of ${nodes.join(', ')}`
  return { text: `there is no node "${node}"`, why: 'the command would never be called', fix }
}

const scriptWins = (key: string): ProblemText => ({
  text: `${key} is never called`,
  why: 'a script of the name "notify" in resource.d or /etc/init.d is used in place of the built-in agent',
  fix: 'rename that script, or remove this line',
})

/** Reports each `notify::` resource of these groups that lacks a name, a command or a purpose, at its place in haresources. */
export function reportHooks(
  haResources: string,
  groups: readonly Group[],
  operations: ReadonlyMap<string, Operations>,
  diagnostics: Diagnostics,
): void {
  const wrong = new Map<string, ProblemText>()
  for (const { resources } of groups)
    for (const { name, args } of resources.filter(isHook)) {
      if (!isPlainName(args))
        wrong.set(name, {
          text: `"${name}" is not of the form notify::NAME, and there is no script of the name "notify"`,
          why: 'NAME is one word of letters, digits, dots, dashes and underscores',
          fix: 'write for example notify::lb, and its commands in agents.ini under [notify::lb]',
        })
      else if (!hasCommands(operations.get(name)))
        wrong.set(name, {
          text: `${name} has no command`,
          why: `agents.ini has no line such as "on_active" under [${name}]`,
          fix: `write in agents.ini a section [${name}] with a line such as: on_active = command PROGRAM ARGUMENTS`,
        })
      else if (resources.every(isHook))
        wrong.set(name, {
          text: `the group of ${name} has only hooks`,
          why: 'a hook tells of the other resources on its line',
          fix: 'write it on the line of an address or a service',
        })
    }
  reportResources(haResources, wrong, 'HA232', name => hasCommands(operations.get(name)), diagnostics)
}
