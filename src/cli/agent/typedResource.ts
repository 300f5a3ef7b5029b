/** A resource typed on the command line: its agent and settings on this host, whether or not it is in haresources. */
import type { BindContext, Bound } from '../../agents/base/agent.ts'
import { isProblem } from '../../agents/base/results.ts'
import { resolve } from '../../agents/resolve.ts'
import { sameList } from '../../common/collections.ts'
import type { Group, GroupName, NodeId, Resource } from '../../common/types.ts'
import { readAgentsIni } from '../../config/agentsIni.ts'
import { piecesOf } from '../../config/agentsIniSections.ts'
import { readHaResources } from '../../config/haResources.ts'
import { hiderOf } from '../../config/hider.ts'
import type { ConfigFiles, HostFacts } from '../../config/inputs.ts'
import { type Operations, usualOperations } from '../../config/operations.ts'
import { type ConfigProblem, newDiagnostics, untilTooManyErrors } from '../../config/problem.ts'
import { readSettings } from '../../config/readSettings.ts'
import { shownName } from '../../config/secretParts.ts'
import { hostFacts, readFiles } from '../../files/readFiles.ts'
import { filesHere } from '../../system/program.ts'

export interface TypedResource {
  readonly resource: Resource
  readonly bound: Bound
  readonly operations: Operations
  /** The group of haresources that has the resource, if any. */
  readonly group: Group | undefined
  /** True if agents.ini has errors. The faulty lines were then ignored. */
  readonly faultyIni: boolean
}

const nothingTaken = { peers: new Set<string>(), pings: new Set<string>(), heartbeats: new Set<string>() }
const self = 'node' as NodeId

/** Parses one resource from the command line, such as `IPaddr2::10.0.0.9/24/eth0`, and finds its agent. */
export function readTyped(text: string, configDir: string): TypedResource | { readonly problem: string } {
  const host = { ...hostFacts(configDir, () => undefined), hindrance: () => undefined }
  const hide = hiderOf({ others: text.trim().split(/\s+/) })
  const about = newDiagnostics('', false, hide)
  const context = { nodes: [self], spares: [], host, taken: nothingTaken }
  const [group] = untilTooManyErrors(about, () => readHaResources(`${self} ${text.trim()}`, context, about)) ?? []
  const wrong = about.problems.find(({ level }) => level === 'error')
  if (wrong) return { problem: `${wrong.text}; ${wrong.why}; ${wrong.fix}` }
  const [resource, surplus] = group?.resources ?? []
  if (!resource) return { problem: 'no resource given; write one as in haresources, such as IPaddr2::10.0.0.9/24/eth0' }
  if (surplus)
    return {
      problem: `give one resource only; arguments follow "::", as in ${shownName(`${resource.name}::${surplus.name}`)}`,
    }
  const typed = bindTyped(resource, configDir, host)
  return 'problem' in typed ? { problem: hide(typed.problem) } : typed
}

function bindTyped(
  resource: Resource,
  configDir: string,
  host: HostFacts,
): TypedResource | { readonly problem: string } {
  const files = readFiles(configDir)
  const { operations, faultyIni } = operationsFor(resource, files, host)
  const group = groupsIn(files, host).find(({ resources }) =>
    resources.some(one => controlsSame(one.name, resource.name)),
  )
  const context: BindContext = {
    resource: resource.name,
    group: (group?.name ?? resource.name) as GroupName,
    node: host.nodeName as NodeId,
    configDir,
    directives: readSettings(files, host).settings?.directives ?? new Map(),
    operations,
  }
  const bound = resolve(resource, context, filesHere)
  return isProblem(bound) ? bound : { resource, bound, operations, group, faultyIni }
}

/** The settings of agents.ini for this resource, which need not be in haresources. */
function operationsFor(resource: Resource, { agentsIni }: ConfigFiles, { agentKeys = () => [] }: HostFacts) {
  const about = newDiagnostics('')
  const isError = ({ level }: ConfigProblem): boolean => level === 'error'
  const context = { resources: [resource], complete: false, agentKeys }
  const read = untilTooManyErrors(about, () => readAgentsIni(agentsIni, context, about))
  return { operations: read?.get(resource.name) ?? usualOperations, faultyIni: about.problems.some(isError) }
}

/** Reads the groups from haresources. If the file has errors, returns those groups that can still be read. */
function groupsIn({ haResources }: ConfigFiles, host: HostFacts): readonly Group[] {
  const about = newDiagnostics('')
  const context = { nodes: [], spares: [], host, taken: nothingTaken }
  return untilTooManyErrors(about, () => readHaResources(haResources.text ?? '', context, about)) ?? []
}

/** Whether two resources control the same thing: the same address, systemd unit, or first argument of an agent. */
export const controlsSame = (one: string, other: string): boolean => sameList(controlledBy(one), controlledBy(other))

function controlledBy(word: string): readonly string[] {
  const [agent = '', ...args] = piecesOf(word)
  if (agent === 'ocf') return [agent, ...args]
  if (agent === 'systemd') return [(args[0] ?? '').replace(/\.service$/, '')]
  return [agent, ...args.slice(0, 1)]
}
