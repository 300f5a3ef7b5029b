/** The commands of pcs for one line of haresources: its resources, their order, and the nodes that may run them. */

import { timeoutsFor } from '../../agents/base/agent.ts'
import type { Group, Resource } from '../../common/types.ts'
import { briefName } from '../../config/groupNames.ts'
import type { Named } from '../../config/hider.ts'
import { agentIntervalMs, type Operations, usualOperations } from '../../config/operations.ts'
import { secretParts, shownName, withParts } from '../../config/secretParts.ts'
import type { Settings } from '../../config/settings.ts'
import { type Primitive, type Surroundings, type Translation, translateResource } from './agents.ts'
import { heading, note, pairs, pcs, placeholder, time } from './shell.ts'

export interface Export extends Pick<Surroundings, 'configDir' | 'files'> {
  readonly settings: Settings
  readonly idOf: (text: string) => string
}

/**
 * Pacemaker adds these scores up for each node. The order of the homes counts least. Staying where the group runs counts more
 * (`auto_failback off`), and each ping node that a node reaches counts most.
 */
export const scores = { home: 10, stickiness: 1_000, ping: 100_000 } as const

/** A group of Pacemaker cannot contain a clone. So a line of haresources becomes a chain of groups and promotable clones. */
interface Part {
  readonly id: string
  readonly isClone: boolean
}

export function groupCommands(group: Group, around: Export): readonly string[] {
  const { settings, idOf } = around
  const lines = [heading(`Group ${shownName(group.name)}`)]
  const parts: Part[] = []
  const name =
    group.name === group.resources[0]?.name
      ? `group-${briefName(shownGroup(group), settings.groups.map(shownGroup))}`
      : group.name
  const groupId = idOf(name)
  for (const written of group.resources) {
    const operations = settings.operations.get(written.name) ?? usualOperations
    const resource = withPlaceholders(written)
    const found = translateResource(resource, { ...around, group, operations })
    if (found.note !== undefined) lines.push(note(found.note))
    if (operations.check && found.primitives.length > 0) {
      const { shown } = operations.check.target
      lines.push(note(`The check of ${resource.name} (${shown}) is not carried over: Pacemaker asks only the agent.`))
    }
    for (const primitive of found.primitives) {
      const id = idOf(primitive.name === groupId ? `${primitive.name}-service` : primitive.name)
      if (primitive.isPromotable) parts.push({ id: idOf(`${id}-clone`), isClone: true })
      else if (parts.at(-1)?.isClone !== false)
        parts.push({ id: parts.some(part => !part.isClone) ? idOf(groupId) : groupId, isClone: false })
      const clone = pairs({ 'promoted-max': 1, 'clone-max': group.homes.length, notify: 'true' })
      const place = primitive.isPromotable ? ['promotable', parts.at(-1)!.id, ...clone] : ['--group', parts.at(-1)!.id]
      lines.push(
        pcs(
          ['resource', 'create', id, primitive.agent, ...primitive.parameters],
          ...operationWords(primitive, found, operations, settings),
          [
            'meta',
            ...pairs({
              'migration-threshold': operations.retries + 1,
              'failure-timeout': time(operations.forgetAfterMs),
            }),
          ],
          [...place, '--no-default-ops', ...(primitive.isMissing ? ['--force'] : [])],
        ),
      )
    }
  }
  return [...lines, ...chainCommands(parts), ...placeCommands(group, parts, settings)]
}

const shownGroup = ({ name, resources }: Group): Named => ({
  name: shownName(name),
  line: resources.map(one => shownName(one.name)),
})

function withPlaceholders(resource: Resource): Resource {
  const { name, agent, args } = resource
  if (secretParts(name).length === 0) return resource
  const without = (word: string): string => withParts(word, secretParts(word), () => placeholder)
  const argumentsOf = (word: string): readonly string[] => without(word).split(/(?:::)+/)
  // Unlike in a message, the parameters after a password stay, because the agent needs them.
  const words =
    agent === 'ocf'
      ? args.map((arg, at) => (at === 0 ? arg : argumentsOf(`ocf::TYPE::${arg}`)[2]!))
      : argumentsOf(name).slice(1)
  return { ...resource, name: without(name), args: words }
}

function operationWords(
  { isPromotable }: Primitive,
  found: Translation,
  operations: Operations,
  { fences, fencesFailedStop }: Settings,
): readonly (readonly string[])[] {
  const { startMs, stopMs, monitorMs } = timeoutsFor(found.timeouts, { operations })
  const op = (name: string, limitMs: number, more: Parameters<typeof pairs>[0] = {}): readonly string[] => [
    'op',
    name,
    ...pairs({ ...more, timeout: time(limitMs) }),
  ]
  // Pacemaker switches off a node that cannot stop a resource. Tandem does so only with "failed_stop fence".
  const stop = { 'on-fail': fences.size > 0 && !fencesFailedStop ? 'block' : undefined }
  const every = agentIntervalMs(operations)
  if (!isPromotable) {
    const monitor = every === 'off' ? { interval: '10s', enabled: 'false' } : { interval: time(every) }
    return [[...op('start', startMs), ...op('stop', stopMs, stop)], op('monitor', monitorMs, monitor)]
  }
  // The checks of a clone also say which node may be promoted, so they are never off. Their intervals must differ.
  const everyMs = every === 'off' ? 10_000 : every
  return [
    [...op('start', startMs), ...op('promote', startMs)],
    [...op('stop', stopMs, stop), ...op('demote', stopMs), ...op('notify', startMs)],
    op('monitor', monitorMs, { role: 'Promoted', interval: time(everyMs) }),
    op('monitor', monitorMs, { role: 'Unpromoted', interval: time(everyMs + 1_000) }),
  ]
}

/** Each part starts after the one before it, and on the same node. */
function chainCommands(parts: readonly Part[]): readonly string[] {
  const action = ({ id, isClone }: Part) => [isClone ? 'promote' : 'start', id]
  const role = ({ id, isClone }: Part) => (isClone ? ['Promoted', id] : [id])
  return parts
    .slice(1)
    .flatMap((part, at) => [
      pcs(['constraint', 'order', ...action(parts[at]!), 'then', ...action(part)]),
      pcs(['constraint', 'colocation', 'add', ...role(part), 'with', ...role(parts[at]!)]),
    ])
}

/** The preferences are set for the last part. Through the colocations they count for the parts before it too. */
function placeCommands({ homes }: Group, parts: readonly Part[], { nodes, pings }: Settings): readonly string[] {
  const last = parts.at(-1)
  if (last === undefined) return []
  const location = ({ id }: Part, ...words: readonly string[]) => pcs(['constraint', 'location', id, ...words])
  const rule = (...words: readonly string[]) =>
    location(last, 'rule', ...(last.isClone ? ['role=Promoted'] : []), ...words)
  const scoreOf = (at: number): number => (homes.length - at) * scores.home
  const others = nodes.filter(node => !homes.includes(node))
  return [
    ...(last.isClone
      ? homes.map((node, at) => rule(`score=${scoreOf(at)}`, '#uname', 'eq', node))
      : [location(last, 'prefers', ...homes.map((node, at) => `${node}=${scoreOf(at)}`))]),
    ...(others.length > 0 ? parts.map(part => location(part, 'avoids', ...others)) : []),
    ...(pings.length > 0 ? [rule('score-attribute=pingd', 'defined', 'pingd')] : []),
  ]
}
