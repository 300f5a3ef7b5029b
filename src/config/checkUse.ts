/** Finds checks of agents.ini that cannot take effect, may be misread or measure another node, and `healthy::` resources without one. */
import { comparable } from '../common/addresses.ts'
import { shellWord } from '../common/shellWord.ts'
import { type Group, isHealthCheck, isHook, type NodeId, type Resource } from '../common/types.ts'
import type { IniKey } from './agentsIniSections.ts'
import { type CheckCommand, checkForms, readCheck } from './check.ts'
import { aimAtOwnNode, hostsAsked, isBackend, isLoopback, nodeNamed, plainHost, servicePlaces } from './checkAim.ts'
import { forKey, hasCommands } from './hooks.ts'
import type { HostFacts } from './inputs.ts'
import { wordsByLine } from './lines.ts'
import { checkKeys, type Operations } from './operations.ts'
import { writableByOthers } from './permissions.ts'
import { type Code, type Diagnostics, type ProblemText, wholeFile } from './problem.ts'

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

/** Reports a key such as `check_text` in a section whose checks are all of another kind. */
export function reportUnfitKeys(all: readonly Covered[], diagnostics: Diagnostics): void {
  for (const { name, onlyFor } of checkKeys.filter(({ onlyFor }) => onlyFor)) {
    const linesOf = ({ lines }: Covered): readonly IniKey[] => lines.filter(({ key }) => key.text === name)
    const unfit = new Set(all.filter(({ operations }) => operations.check).flatMap(linesOf))
    for (const one of all)
      if (one.operations.check?.target.by === onlyFor) for (const line of linesOf(one)) unfit.delete(line)
    for (const { key } of unfit)
      diagnostics.error('HA419', key, {
        text: `"${name}" has no effect here`,
        why: `it is only for a check that begins with ${onlyFor === 'http' ? 'http:// or https://' : onlyFor}`,
        fix: 'remove the line, or change the check',
      })
  }
}

/** Reports a check or hook that may not mean what it seems to. */
export function reportMisreading({ key, value, written }: IniKey, diagnostics: Diagnostics): void {
  const read = readCheck(value.text)
  const isCut = !/^command/i.test(value.text) && /^[#;](\S.*)?@/.test(written.comment) && /:(?!\/)/.test(value.text)
  // As a doubt, it replaces a message that would take a part of the password for the host.
  if (isCut && ('bad' in read || !/\/\/(127\.|localhost|\[::1)/.test(value.text)))
    diagnostics.doubt('HA422', value, {
      text: 'a comment begins inside the login of the check',
      why: 'after a blank, "#" and ";" start a comment',
      fix: 'write a blank as %20, and # as %23; or write a blank after the sign that begins a comment',
    })
  else if ('value' in read && read.misread)
    diagnostics[read.misread.isSure ? 'doubt' : 'warning']('HA422', value, forKey(key.text, read.misread))
}

/** What shows whose address a host is. */
export interface ClusterFacts extends Pick<HostFacts, 'hostAddresses' | 'addressFacts'> {
  readonly self: NodeId
  readonly nodes: readonly NodeId[]
  readonly groups: readonly Group[]
  /** The addresses in ucast lines that are known not to be those of this node, normalized by `comparable`. */
  readonly peers: ReadonlySet<string>
}

type Aim = ProblemText & { readonly level: 'doubt' | 'warning' | 'note' }

/** Reports the `healthy::` checks of this node that ask a service address or a node of the cluster. */
export function reportAims(all: readonly Covered[], cluster: ClusterFacts, diagnostics: Diagnostics): void {
  const places = servicePlaces(cluster.groups)
  const { self, nodes } = cluster

  function aimOf(check: string, host: string, isSure: boolean): Aim | undefined {
    const addresses = [host, ...(cluster.hostAddresses?.(host) ?? []).map(plainHost)].filter(one => !isLoopback(one))
    const asks = `${check} ${isSure ? 'asks' : 'may ask'}`
    const service = addresses.find(address => places.has(address))
    if (service !== undefined) {
      const { group } = places.get(service)!
      const text = `${asks} the service address ${service}${service === host ? '' : ', by a name in /etc/hosts'}`
      const why = 'on all nodes it would measure the one that has this address'
      const mayBeMeant = isBackend(group, check)
      const fix = mayBeMeant || !isSure ? `unless that is meant, ${aimAtOwnNode}` : aimAtOwnNode
      return { level: isSure && !mayBeMeant ? 'doubt' : 'warning', text, why, fix }
    }
    const facts = addresses
      .filter(one => /^[\d.]+$|:/.test(one))
      .map(one => cluster.addressFacts?.(comparable(one), nodes))
    const node = facts.some(one => one?.device) ? self : (facts.find(one => one?.node)?.node ?? nodeNamed(host, nodes))
    if (node === undefined && !addresses.some(one => cluster.peers.has(comparable(one)))) return undefined
    const sharing = cluster.groups.filter(({ resources }) => resources.some(({ name }) => name === check))
    const others = sharing.flatMap(({ homes }) => homes.filter(home => home !== self))
    // A node that never runs the group is a backend like any other.
    if (others.length === 0 || (node !== undefined && node !== self && !others.includes(node as NodeId)))
      return undefined
    if (node === self) {
      const text = `${asks} ${self} by its own name or address, so the other nodes need another line; 127.0.0.1 would suit all`
      return isSure ? { level: 'note', text, why: '', fix: '' } : undefined
    }
    const text = `${asks} ${node === undefined ? 'another node' : `the node ${node}`}`
    return {
      level: isSure ? 'doubt' : 'warning',
      text,
      why: `it would not show whether ${self} works`,
      fix: aimAtOwnNode,
    }
  }

  const checks = new Map(all.filter(({ resource }) => isHealthCheck(resource)).map(one => [one.resource.name, one]))
  for (const [name, one] of checks) {
    const [line, target] = [inForce(one, 'check'), one.operations.check?.target]
    if (line === undefined || target === undefined) continue
    const aims = hostsAsked(target).flatMap(({ host, isSure }) => aimOf(name, host, isSure) ?? [])
    const [aim] = (['doubt', 'warning', 'note'] as const).flatMap(level => aims.filter(one => one.level === level))
    if (aim?.level === 'note') diagnostics.note('HA421', line.value, aim.text)
    else if (aim) diagnostics[aim.level]('HA421', line.value, aim)
  }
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

export type ProgramFacts = Pick<HostFacts, 'programAt' | 'programFault' | 'hasUser'>

/**
 * Reports the programs of checks that cannot run on this host. Such a check would make a working resource count as broken.
 * @param all the resources that may run here.
 */
export function reportPrograms(all: readonly Covered[], host: ProgramFacts, diagnostics: Diagnostics): void {
  const folders = all.flatMap(({ resource }) =>
    resource.args.flatMap(arg => /^(?:\w+=)?(\/.*[^/])/.exec(arg)?.[1] ?? []),
  )
  const programs = new Map<IniKey, CheckCommand>()
  const users = new Set<IniKey>()
  for (const one of all) {
    const target = one.operations.check?.target
    const line = inForce(one, 'check')
    if (target?.by !== 'command' || line === undefined) continue
    // A program on a disk of the group is only where the group runs.
    const mayMove = !isHealthCheck(one.resource) && folders.some(folder => target.program.startsWith(`${folder}/`))
    if (!mayMove) programs.set(line, target)
    const user = inForce(one, 'check_user')
    if (user !== undefined && one.operations.check?.user === user.value.text) users.add(user)
  }
  const why = 'the check would always fail on this node'
  for (const { value } of users)
    if (host.hasUser?.(value.text) === false)
      diagnostics.doubt('HA420', value, {
        text: `there is no user "${value.text}" on this host`,
        why,
        fix: 'correct the name, or create the user',
      })
  for (const [{ value }, program] of programs) {
    const problem = programProblem(program, host)
    if (problem) diagnostics.doubt('HA420', value, { ...problem, why })
  }
}

export function programProblem(
  { program, shown }: CheckCommand,
  host: ProgramFacts,
): Omit<ProblemText, 'why'> | undefined {
  const owned = host.programAt?.(program)
  if (owned === undefined) return undefined
  const fault = program.startsWith('/') ? host.programFault?.(program) : undefined
  if (fault?.isFatal) return fault
  if (owned.length > 0) return writableByOthers(owned)[0]
  if (!program.startsWith('/'))
    return { text: `there is no program "${shown}" on this host`, fix: 'install it, or write its whole path' }
  return {
    text: `${shown} is missing or not executable`,
    fix: `correct the path, install the program, or type: chmod +x ${shellWord(shown)}`,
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
    if (!isPlainName(args))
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
  reportResources(haResources, wrong, 'HA231', name => operations.get(name)?.check !== undefined, diagnostics)
}

/**
 * Reports these checks or hooks at their places in haresources. One that `isMeant` denies is only a doubt: it may
 * be a script, which only another node may have.
 */
export function reportResources(
  haResources: string,
  wrong: ReadonlyMap<string, ProblemText>,
  code: Code,
  isMeant: (name: string) => boolean,
  diagnostics: Diagnostics,
): void {
  const words = wrong.size === 0 ? [] : wordsByLine(haResources).flat()
  for (const [name, problem] of wrong) {
    const at = words.find(({ text }) => text.replace(/\\$/, '') === name) ?? wholeFile
    diagnostics[isMeant(name) ? 'error' : 'doubt'](code, at, problem)
  }
}

/** `healthy` without a check and `notify` without a command mean a script, as they do for Heartbeat. */
export const withoutIdleChecks = (group: Group, operations: ReadonlyMap<string, Operations>): Group => ({
  ...group,
  resources: group.resources.map(resource =>
    (isHealthCheck(resource) && operations.get(resource.name)?.check === undefined) ||
    (isHook(resource) && !hasCommands(operations.get(resource.name)))
      ? { ...resource, facts: { isReplaced: true } }
      : resource,
  ),
})

export const isPlainName = (args: readonly string[]): boolean => args.length === 1 && /^\w[\w.@-]*$/.test(args[0]!)
