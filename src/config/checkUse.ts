/** Finds checks of agents.ini that cannot take effect, and `healthy::` resources without one. */
import { shellWord } from '../common/shellWord.ts'
import { type Group, isHealthCheck, type Resource } from '../common/types.ts'
import type { IniKey } from './agentsIniSections.ts'
import { checkForms } from './check.ts'
import type { HostFacts } from './inputs.ts'
import { wordsByLine } from './lines.ts'
import { checkKeys, type Operations } from './operations.ts'
import { writableByOthers } from './permissions.ts'
import { type Diagnostics, type ProblemText, wholeFile } from './problem.ts'

/** A resource, its settings, and the lines of all sections that cover it, from [default] to the most specific section. */
export interface Covered {
  readonly resource: Resource
  readonly operations: Operations
  readonly lines: readonly IniKey[]
}

const inForce = ({ lines }: Covered, name: string): IniKey | undefined => lines.findLast(({ key }) => key.text === name)

/** Reports `rise`, `fall` and the like in a section that covers no resource with a check. */
export function reportIdleKeys(all: readonly Covered[], diagnostics: Diagnostics): void {
  const isForCheck = ({ key }: IniKey): boolean => checkKeys.some(({ name }) => name === key.text)
  const idle = new Set(all.flatMap(({ lines }) => lines.filter(isForCheck)))
  for (const { lines } of all.filter(one => inForce(one, 'check'))) for (const line of lines) idle.delete(line)
  for (const { key } of idle)
    diagnostics.error('HA419', key, {
      text: `"${key.text}" without a check`,
      why: 'no resource of this section has the key "check"',
      fix: `remove the line, or add one of these: ${checkForms}`,
    })
}

/** Reports an interval with which a `healthy::` resource is never checked, or programs are started too often. */
export function reportIntervals(all: readonly Covered[], diagnostics: Diagnostics): void {
  const [off, short] = [new Map<IniKey, Resource>(), new Set<IniKey>()]
  for (const one of all) {
    const line = inForce(one, 'monitor_interval')
    if (line === undefined) continue
    const { monitorIntervalMs, check } = one.operations
    const startsPrograms = check ? check.target.by === 'command' : !inForce(one, 'check')
    if (monitorIntervalMs === 'off') {
      if (isHealthCheck(one.resource) && inForce(one, 'check')) off.set(line, one.resource)
    } else if (monitorIntervalMs < 1_000 && startsPrograms && (check || !one.resource.address)) short.add(line)
  }
  for (const [{ value }, { name }] of off)
    diagnostics.error('HA419', value, {
      text: `${name} would never be checked`,
      why: 'its check is all that it does',
      fix: `write monitor_interval = 2s under [${name}]`,
    })
  for (const { value } of short)
    diagnostics.warning('HA410', value, {
      text: `monitor_interval ${value.text} is very short`,
      why: 'each check starts a program',
      fix: 'write monitor_interval = 1s or more',
    })
}

export type ProgramFacts = Pick<HostFacts, 'programAt' | 'programFault'>

/**
 * Reports the programs of checks that cannot run on this host. Such a check would make a working resource count as broken.
 * @param all the resources that may run here.
 */
export function reportPrograms(all: readonly Covered[], host: ProgramFacts, diagnostics: Diagnostics): void {
  const folders = all.flatMap(({ resource }) =>
    resource.args.flatMap(arg => /^(?:\w+=)?(\/.+?)\/*$/.exec(arg)?.[1] ?? []),
  )
  const programs = new Map<IniKey, string>()
  for (const one of all) {
    const target = one.operations.check?.target
    const line = inForce(one, 'check')
    if (target?.by !== 'command' || line === undefined) continue
    // A program on a disk of the group is only where the group runs.
    const mayMove = !isHealthCheck(one.resource) && folders.some(folder => target.program.startsWith(`${folder}/`))
    if (!mayMove) programs.set(line, target.program)
  }
  for (const [{ value }, program] of programs) {
    const problem = programProblem(program, host)
    if (problem) diagnostics.doubt('HA420', value, { ...problem, why: 'the check would always fail on this node' })
  }
}

function programProblem(program: string, host: ProgramFacts): Omit<ProblemText, 'why'> | undefined {
  const owned = host.programAt?.(program)
  if (owned === undefined) return undefined
  const fault = program.startsWith('/') ? host.programFault?.(program) : undefined
  if (fault?.isFatal) return fault
  if (owned.length > 0) return writableByOthers(owned)[0]
  if (!program.startsWith('/'))
    return { text: `there is no program "${program}" on this host`, fix: 'install it, or write its whole path' }
  return {
    text: `${program} is missing or not executable`,
    fix: `correct the path, install the program, or type: chmod +x ${shellWord(program)}`,
  }
}

/** Reports each `healthy::` resource of these groups that lacks a name or a check, at its place in haresources. */
export function reportHealthChecks(
  haResources: string,
  groups: readonly Group[],
  operations: ReadonlyMap<string, Operations>,
  diagnostics: Diagnostics,
): void {
  const wrong = new Map<string, ProblemText>()
  for (const { name, args } of groups.flatMap(({ resources }) => resources.filter(isHealthCheck))) {
    if (args.length !== 1 || !healthName.test(args[0]!))
      wrong.set(name, {
        text: `"${name}" is not of the form healthy::NAME`,
        why: 'NAME is one word of letters, digits, dots, dashes and underscores',
        fix: 'write for example healthy::proxy, and its check in agents.ini under [healthy::proxy]',
      })
    else if (operations.get(name)?.check === undefined)
      wrong.set(name, {
        text: `${name} has no check`,
        why: `agents.ini has no line "check" under [${name}]`,
        fix: `write in agents.ini a section [${name}] with one of these lines: ${checkForms}`,
      })
  }
  const words = wrong.size === 0 ? [] : wordsByLine(haResources).flat()
  for (const [name, problem] of wrong) {
    const at = words.find(({ text }) => text.replace(/\\$/, '') === name) ?? wholeFile
    // For the release d90248b0 it is a script, which only another node may have.
    diagnostics[operations.get(name)?.check === undefined ? 'doubt' : 'error']('HA231', at, problem)
  }
}

/** Without a check, `healthy` is no health check: it means a script, as it does for the release d90248b0. */
export const withoutIdleChecks = (group: Group, operations: ReadonlyMap<string, Operations>): Group => ({
  ...group,
  resources: group.resources.map(resource =>
    isHealthCheck(resource) && operations.get(resource.name)?.check === undefined
      ? { ...resource, facts: { isReplaced: true } }
      : resource,
  ),
})

const healthName = /^\w[\w.@-]*$/
