/** What the board says in each cell. Nodes are its columns; groups, resources and checks are its rows. */
import { span } from '../../../common/duration.ts'
import type { GroupStatus, NodeStatus, Status } from '../../../protocol/status.ts'
import { successorOf } from '../../../views/answers.ts'
import { isFailed, isHeard, isServing } from '../../../views/groupStates.ts'
import type { Sign } from '../shared/Icon.tsx'

export interface Cell {
  readonly text: string
  /** run: a solid block. next: a dashed outline. fail: a red block. gone: hatched. */
  readonly look?: 'run' | 'next' | 'fail' | 'gone' | undefined
  readonly sign?: Sign | undefined
}

const risk = (text: string): Cell => ({ text, sign: 'soon' })
const outage = (text: string): Cell => ({ text, sign: 'now' })

export function nodeCell({ state, death, silentS, standby, leaving, here, witness, sickFor }: NodeStatus): Cell {
  const since = silentS === undefined ? '' : ` for ${span(Math.floor(silentS))}`
  if (death === 'left') return risk('shut down')
  if (death === 'fenced') return risk('switched off')
  if (state === 'dead' || state === 'late') return risk(`${state}${witness ? ' witness' : ''}, silent${since}`)
  if (state !== 'up') return risk(state === 'unseen' ? 'not heard yet' : 'sick')
  if (standby || leaving) return risk(leaving ? 'shutting down' : 'in standby')
  if (sickFor) return risk(`sick${here ? ', this node' : ''}`)
  return { text: `up${witness ? ', witness' : ''}${here ? ', this node' : ''}` }
}

const holderCells: Partial<Record<GroupStatus['state'], Cell>> = {
  running: { text: 'runs here', look: 'run' },
  alone: { text: 'runs here', look: 'run' },
  starting: { text: 'starts here', look: 'next' },
  stopping: { text: 'stops here', look: 'next' },
  stuck: { ...outage('stuck here'), look: 'fail' },
  blocked: { ...outage('stop failed here'), look: 'fail' },
}

export function groupCell(group: GroupStatus, node: NodeStatus): Cell {
  const cell = placeCell(group, node)
  if (!group.sickOn?.includes(node.name) || cell.sign !== undefined) return cell
  if (cell.look === 'run') return { ...outage('runs here, but is sick'), look: 'fail' }
  return group.on.includes(node.name) || group.owner === node.name ? cell : risk('sick here')
}

function placeCell(group: GroupStatus, node: NodeStatus): Cell {
  const { name } = node
  if (group.on.includes(name)) return holderCells[group.state] ?? { text: 'might run here', look: 'next' }
  if (node.witness) return { text: '' }
  if (!isHeard(node)) {
    const text = group.state === 'unknown' && group.owner === name ? 'might still run here' : 'cannot start here'
    return { text, look: 'gone' }
  }
  if (group.failedOn.includes(name)) return (isServing(group) ? risk : outage)('failed here')
  if (group.outdatedOn.includes(name)) return risk('data are outdated')
  if (group.state === 'halted') return { text: group.owner === name ? 'stopped by order' : '' }
  if (group.owner === name && !node.standby) return { text: 'should run here', look: 'next' }
  if (group.state === 'unknown' && group.on.length === 0 && node.here) return { text: `waits for ${group.owner}` }
  const next = successorOf(group)
  if (next?.node === name) return { text: `next, after ${next.afterS} s`, look: 'next' }
  if (group.couldStartOn.includes(name)) return { text: 'can start here' }
  if (group.healthyOn?.includes(name) === false && !node.standby) return { text: 'not checked yet' }
  return { text: group.state === 'alone' ? 'will not start here' : '' }
}

/** A `healthy::` check runs on all nodes. Of another node, this node knows only whether all checks of the group pass there. */
function healthCell(group: GroupStatus, resource: string, node: NodeStatus, look: Cell['look']): Cell {
  const isSick = group.sickOn?.includes(node.name)
  const own = node.here ? group.checks?.find(one => one.resource === resource)?.passes : undefined
  if (own ?? group.healthyOn?.includes(node.name)) return { text: 'passes', look }
  if (own === undefined && !isSick) return { text: '', look }
  const text = own === false || group.line.filter(isHealthCheck).length === 1 ? 'fails' : 'might fail'
  return look === 'run' ? { ...outage(text), look: 'fail' } : { ...risk(text), look }
}

const isHealthCheck = (resource: string): boolean => resource.startsWith('healthy::')

/** A node knows the single resources only of its own groups. Of others it knows whether all of them run. */
export function resourceCell(group: GroupStatus, at: number, node: NodeStatus): Cell {
  const { look } = placeCell(group, node)
  if (isHealthCheck(group.line[at]!)) return healthCell(group, group.line[at]!, node, look)
  const own = node.here ? group.resources[at] : undefined
  // A node is the successor only if its own check has found all resources ready.
  if (look === 'next' && isServing(group) && successorOf(group)?.node === node.name) return { text: 'ready', look }
  if (own === undefined) return { text: look === 'run' ? 'running' : '', look: look === 'fail' ? 'next' : look }
  if (own.state === 'running') return { text: own.note ?? 'running', look: 'run' }
  const isFirst = group.resources.findIndex(({ state }) => state !== 'running') === at
  if (!isFailed(group) || !isFirst) return { text: own.state, look: 'next' }
  return { ...outage(group.state === 'blocked' ? 'might still run' : 'keeps failing'), look: 'fail' }
}

export interface CheckRow {
  readonly name: string
  readonly cellOf: (node: NodeStatus) => Cell
}

/** The rows below the groups: DRBD, ping nodes, power switches, an exact lease and files. */
export function checksOf(status: Status): readonly CheckRow[] {
  const { drbd = [], pings = [], nodes, problems, lease } = status
  const others = nodes.filter(({ here, witness }) => !here && !witness)
  const copies = drbd.map(({ resource, role, disk, peers, resync, splitBrain, quorum }): CheckRow => {
    const copy = (role: string, disk: string): Cell => {
      if (splitBrain) return outage('split brain')
      return disk === 'UpToDate'
        ? { text: `${role}, ${disk}` }
        : risk(`${role}, ${disk}${resync ? `, ${resync.percent} %` : ''}`)
    }
    const cellOf = (node: NodeStatus): Cell => {
      if (node.here) return quorum === false ? outage(`${role}, no quorum`) : copy(role, disk)
      // DRBD 8.4 does not name its peer.
      const only = others.length === 1 && !node.witness ? peers.find(({ diskless }) => !diskless) : undefined
      const peer = peers.find(({ name }) => name === node.name) ?? only
      if (peer === undefined) return { text: '' }
      if (peer.connection !== 'Connected') return risk(`not connected (${peer.connection})`)
      return peer.diskless ? { text: `${peer.role}, disk none` } : copy(peer.role, peer.disk)
    }
    return { name: `DRBD ${resource}`, cellOf }
  })
  const routers = pings.map(
    ({ name, state }): CheckRow => ({
      name: `ping ${name}`,
      cellOf: ({ here }) => (!here ? { text: '' } : state === 'up' ? { text: 'reached' } : risk('no answer')),
    }),
  )
  const differences = problems
    .filter(({ code }) => code === 'DIFFERS')
    .flatMap(({ about, subject }) => [about, subject])
  const filesCell = (node: NodeStatus): Cell => {
    if (node.here) return { text: 'compared here' }
    if (!isHeard(node)) return { text: 'unknown' }
    return differences.includes(node.name) ? risk('different') : { text: 'the same' }
  }
  const leaseCell = ({ here }: NodeStatus): Cell => ({ text: here ? `exact, ${lease.exactMs} ms` : '' })
  return [
    ...copies,
    ...routers,
    ...(nodes.some(({ fence }) => fence) ? [{ name: 'power switch', cellOf: fenceCell }] : []),
    ...(lease.kind === 'exact' ? [{ name: 'address lease', cellOf: leaseCell }] : []),
    ...(nodes.length > 1 ? [{ name: 'files', cellOf: filesCell }] : []),
  ]
}

function fenceCell({ fence, fenceTestedS, death, here }: NodeStatus): Cell {
  if (fence === undefined) return { text: '' }
  if (fence.problems.length > 0) return risk('does not work')
  if (death === 'fenced') return { text: 'confirmed off' }
  if (fenceTestedS === undefined) return { text: here ? '' : 'not tested yet' }
  return { text: `tested ${span(fenceTestedS)} ago` }
}
