/** The table with a column for each node: groups and their resources, heartbeat links, and further checks. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { span } from '../../../common/duration.ts'
import type { Overview } from '../../../protocol/overview.ts'
import type { GroupStatus, LinkStatus, NodeStatus } from '../../../protocol/status.ts'
import { isServing, stateOfGroup } from '../../../views/groupStates.ts'
import { Curve } from './Curve.tsx'
import { type Cell, checksOf, groupCell, nodeCell, resourceCell } from './cells.ts'
import { bound, Name, Text } from './Text.tsx'

/** A large cluster gets the whole width, and one row for each group that runs. */
export const isLarge = ({ status }: Overview): boolean => status.nodes.length > 2 || status.groups.length > 3

/** With more nodes than this, a phone shows one node at a time. */
const nodesOnPhone = 3

const rankOf = (group: GroupStatus): number =>
  stateOfGroup(group) === 'down' || group.on.length > 1 ? 0 : stateOfGroup(group) === 'ok' ? 2 : 1

/** Each node has `ucast` lines with its own addresses. Those of the same interface share a row, such as `ucast eth0`. */
function rowOf({ name }: LinkStatus, { links }: NodeStatus): string {
  const [start] = /^ucast \S+ /.exec(name) ?? []
  return start && links.filter(one => one.name.startsWith(start)).length === 1 ? start.trim() : name
}

export function Board({ overview }: { readonly overview: Overview }) {
  const { status, gaps } = overview
  const { nodes, timing } = status
  const [picked, pick] = useState(status.node)
  const chosen = nodes.some(({ name }) => name === picked) ? picked : status.node
  const hasPicker = nodes.length > nodesOnPhone
  const hiding = (node: NodeStatus): string => (hasPicker && node.name !== chosen ? 'other' : '')

  const row = (key: string, kind: string, name: ComponentChildren, cellOf: (node: NodeStatus) => Cell & Drawn) => (
    <tr key={key} class={kind}>
      <th scope="row">{name}</th>
      {nodes.map(node => {
        const cell = cellOf(node)
        return (
          <td key={node.name} class={`${cell.look ?? ''} ${hiding(node)}`}>
            {cell.drawing ?? <Text {...cell} />}
          </td>
        )
      })}
    </tr>
  )

  function groupRows(group: GroupStatus) {
    const { name, shortLine: line = group.line } = group
    const isOwnName = line.join() === name
    const isShort = isOwnName || (isLarge(overview) && (isServing(group) || group.resources.length === 0))
    const chain = isShort && !isOwnName && <code class="soft">{line.join(' → ')}</code>
    const title = (
      <>
        <b>
          <Name name={name} />
        </b>{' '}
        {group.dataNone && <code class="soft">data=none{group.dataNone === 'counts' ? ' ' : ' (unconfirmed) '}</code>}
        {chain}
      </>
    )
    const resources = (isShort ? [] : line).map((resource, at) =>
      row(
        `${at}`,
        at === line.length - 1 ? 'last' : '',
        <code title={group.shortLine && group.line[at]}>
          <Name name={resource} />
        </code>,
        node => resourceCell(group, at, node),
      ),
    )
    return (
      <tbody key={name}>
        {row('group', isShort ? 'first last' : 'first', title, node => groupCell(group, node))}
        {resources}
      </tbody>
    )
  }

  const links = [...new Set(nodes.flatMap(node => node.links.map(link => rowOf(link, node))))]
  const points = Math.max(0, ...gaps.links.map(({ gapsS }) => gapsS.length))
  function linkCell(name: string, node: NodeStatus): Cell & Drawn {
    const link = node.links.find(one => rowOf(one, node) === name)
    if (link === undefined) return { text: '', drawing: node.here && <span class="soft">listens</span> }
    if (link.state === 'unseen') return { text: 'never heard', sign: 'soon' }
    const gapsS = gaps.links.find(one => one.node === node.name && one.link === link.name)?.gapsS ?? []
    return { text: '', drawing: <Curve link={link} gapsS={gapsS} points={points} timing={timing} /> }
  }

  return (
    <section class="board" aria-label="Nodes and groups" tabIndex={nodes.length > 5 ? 0 : undefined}>
      {hasPicker && (
        <fieldset aria-label="The node to show">
          {nodes.map(node => (
            <button key={node.name} type="button" aria-pressed={node.name === chosen} onClick={() => pick(node.name)}>
              <Text text={node.name} sign={nodeCell(node).sign} />
            </button>
          ))}
        </fieldset>
      )}
      <table class={hasPicker ? 'picked' : ''} style={{ '--nodes': nodes.length }}>
        <thead>
          <tr>
            <td />
            {nodes.map(node => (
              <th key={node.name} scope="col" class={hiding(node)}>
                <b>{node.name}</b>{' '}
                <span class="soft">
                  <Text {...nodeCell(node)} />
                </span>
              </th>
            ))}
          </tr>
        </thead>
        {status.groups.toSorted((a, b) => rankOf(a) - rankOf(b)).map(groupRows)}
        <tbody class="checks">
          {links.length > 0 && (
            <tr>
              <td class="about" colSpan={nodes.length + 1}>
                <b>Heartbeats</b>{' '}
                <span class="soft">
                  {bound(
                    `longest silences at ${status.node}${points > 1 ? ` in the last ${span(points * gaps.stepS)}` : ''}; dead at the dotted line, ${timing.deadtimeS} s`,
                  )}
                </span>
              </td>
            </tr>
          )}
          {links.map(name => row(name, 'link', <code>{name}</code>, node => linkCell(name, node)))}
          {checksOf(status).map(({ name, cellOf }) => row(name, '', name, cellOf))}
        </tbody>
      </table>
    </section>
  )
}

interface Drawn {
  /** Takes the place of the text. */
  readonly drawing?: ComponentChildren
}
