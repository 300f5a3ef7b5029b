/** How an administrator edits the files of a simulated cluster. */
import type { Group, NodeId, SplitPolicy } from '../../src/common/types.ts'
import type { Files } from '../../src/forecast/hosts/setting.ts'

/** Returns the files after edits such as `deadtime=4 warntime=1 nodes=alpha,beta move=disk::r0>web policy=ask pings=gateway`. */
export const edited = (files: Files, words: readonly string[]): Files =>
  words.reduce((before, word) => change(before, word.split('=', 1)[0]!, word.slice(word.indexOf('=') + 1)), files)

function change(files: Files, what: string, to: string): Files {
  const { timing } = files
  const ms = Number(to) * 1000
  switch (what) {
    case 'keepalive':
      return { ...files, timing: { ...timing, keepaliveMs: ms } }
    case 'warntime':
      return { ...files, timing: { ...timing, warntimeMs: ms } }
    case 'deadtime':
      return { ...files, timing: { ...timing, deadtimeMs: ms, initdeadMs: 2 * ms } }
    case 'nodes': {
      const nodes = to.split(',') as NodeId[]
      return { ...files, nodes, groups: files.groups.map(group => withHomes(group, nodes)) }
    }
    case 'policy':
      return { ...files, splitPolicy: to as SplitPolicy }
    case 'pings':
      return { ...files, pings: to === 'none' ? [] : to.split(',') }
    case 'fencing':
      return { ...files, fencing: to === 'on' }
    case 'data':
      return {
        ...files,
        groups: files.groups.map(({ noData: _, ...group }) => (to === 'none' ? { ...group, noData: true } : group)),
      }
    case 'drop':
      return { ...files, groups: files.groups.filter(({ name }) => name !== to) }
    case 'move': {
      const [name = '', line = ''] = to.split('>')
      return { ...files, groups: moved(files.groups, name, line) }
    }
    default:
      throw new Error(
        `"${what}=${to}": write keepalive, warntime, deadtime, nodes, policy, pings, fencing, data, drop or move`,
      )
  }
}

function withHomes(group: Group, nodes: readonly NodeId[]): Group {
  const kept = group.homes.filter(node => nodes.includes(node))
  return { ...group, homes: [...kept, ...nodes.filter(node => !kept.includes(node))] }
}

/**
 * Moves a resource to the end of another line of haresources. The first resource of a line cannot move, because the line is named
 * after it.
 */
function moved(groups: readonly Group[], name: string, line: string): readonly Group[] {
  const resource = groups.flatMap(({ resources }) => resources.slice(1)).find(one => one.name === name)
  if (resource === undefined) return groups
  return groups.map(group => {
    const rest = group.resources.filter(one => one !== resource)
    return { ...group, resources: group.name === line ? [...rest, resource] : rest }
  })
}
