/** One node: its state, its groups, how long it has not heard its peers, and its power switch. */
import { isCheck } from '../../../common/model.ts'
import type { FencingFrame, GroupFrame, GroupOnNode, NodeFrame } from '../../../forecast/types.ts'
import { classes, isBroken, type Moment, partOf, percent } from './moment.ts'
import { PartButton } from './PartButton.tsx'
import { seconds } from './time.ts'

/** With more groups than this, a node shows only those that it runs at some time of the forecast. */
const fewGroups = 4

interface Props {
  readonly moment: Moment
  readonly node: NodeFrame
}

export function NodeCard({ moment, name }: { readonly moment: Moment; readonly name: string }) {
  const { frame, forecast, model } = moment
  const node = frame.nodes.find(one => one.name === name)!
  const [state, tone] = stateOf({ moment, node })
  const isMany = frame.groups.length > fewGroups
  const groups = frame.groups.filter(
    (_, index) =>
      !isMany ||
      forecast.frames.some(({ groups }) => groups[index]!.owner === name || groups[index]!.servedBy.includes(name)),
  )
  return (
    <div class={classes('host', node.state !== 'up' && node.state !== 'no-daemon' && 'gone')}>
      <PartButton moment={moment} part={partOf(moment, 'node', { node: name })} class="head">
        <b>{name}</b> <small class={tone}>{state}</small>
      </PartButton>
      <div class={classes('blocks', isMany && 'many')}>
        {name === model.witness && <small>witness: only votes</small>}
        {groups.map(group => (
          <GroupBlock key={group.name} moment={moment} node={node} group={group} />
        ))}
      </div>
      <Silence moment={moment} node={node} />
      <FenceDevice moment={moment} node={node} />
    </div>
  )
}

function stateOf({ moment, node }: Props): readonly [text: string, tone: string] {
  if (node.state === 'off') return ['no power', 'alarm']
  if (node.state === 'frozen') return ['frozen', 'alarm']
  if (node.state === 'no-daemon') return ['no tandemd', 'risk']
  if (node.state === 'booting') return [`boots, ${seconds((node.upAtMs ?? 0) - moment.nowMs)}`, 'risk']
  if (node.isolated) return ['cut off', 'alarm']
  return node.standby ? ['standby', 'risk'] : ['up', '']
}

function GroupBlock({ moment, node, group }: Props & { readonly group: GroupFrame }) {
  const here = group.on.find(one => one.node === node.name)
  if (here === undefined) return null
  const { resources } = moment.model.groups.find(({ name }) => name === group.name)!
  const changing = resources[here.resources.findIndex(state => state !== 'running' && state !== 'stopped')]
  const isNext = group.standby === node.name || willRun(moment, group, node)
  // A failing check says nothing about whether the group runs here.
  const started = here.resources.filter((state, at) => state !== 'failed' || !isCheck(resources[at]!))
  const [text, look] = blockOf(node, group, { ...here, resources: started }, isNext)
  return (
    <PartButton moment={moment} part={partOf(moment, 'group', { group: group.name })} class={`block ${look}`}>
      <b>{group.name}</b> <span class="unseen">on {node.name}: </span>
      <span title={changing?.name}>{text}</span>
      <span class="resources">
        {here.resources.map((state, index) => (
          <i key={index} class={state} title={`${resources[index]!.name}: ${state}`} />
        ))}
      </span>
    </PartButton>
  )
}

/** True if the forecast gives the group to the node later, without another action of the reader. */
function willRun({ forecast, nowMs }: Moment, group: GroupFrame, node: NodeFrame): boolean {
  const untilMs = forecast.decisions.find(({ code, atMs }) => code === 'action' && atMs > nowMs)?.atMs ?? Infinity
  return forecast.frames.some(
    ({ atMs, groups }) =>
      atMs > nowMs && atMs < untilMs && groups.some(one => one.name === group.name && one.servedBy.includes(node.name)),
  )
}

/** `solid`: something of the group runs here. `dashed`: it would or will run here. */
function blockOf(
  node: NodeFrame,
  group: GroupFrame,
  here: GroupOnNode,
  isNext: boolean,
): readonly [text: string, look: string] {
  const has = (state: GroupOnNode['resources'][number]): boolean => here.resources.includes(state)
  const isActive = here.resources.some(state => state !== 'stopped')
  if (node.state === 'off' || node.state === 'booting') return ['', 'dead']
  if (node.state === 'frozen') return isActive ? ['frozen', 'solid'] : ['', 'dead']
  if (here.state === 'blocked' || here.state === 'stuck') return [here.state, 'wrong']
  if (has('failed')) return ['failed', 'wrong']
  if (has('starting') || here.state === 'starting') return ['starting', 'dashed']
  if (has('stopping') || here.state === 'stopping') return ['stopping', 'solid']
  if (isActive && group.maintenance) return ['maintenance', 'solid']
  if (here.sick) return [isActive || here.state === 'running' ? 'runs here, sick' : 'sick', 'wrong']
  if (isActive) return [group.servedBy.includes(node.name) ? 'runs here' : 'no service', 'solid']
  if (here.failed) return ['failed here', 'absent']
  if (group.owner === node.name && !node.isolated) return ['waits', 'dashed']
  return isNext ? ['next', 'dashed'] : ['stopped', 'absent']
}

/** A bar that grows with the silence of a peer, up to deadtime. Of several peers it shows the one that is silent for longest. */
function Silence({ moment: { forecast, model, nowMs }, node }: Props) {
  const { keepaliveMs, warntimeMs, deadtimeMs } = model.timing
  const peers = Object.entries(node.sees).map(([peer, health]) => {
    const last = forecast.heartbeats.findLast(
      ({ atMs, from, heardBy }) => atMs <= nowMs && from === peer && heardBy.includes(node.name),
    )
    const silentMs = Math.min(deadtimeMs, Math.max(0, nowMs) - (last?.atMs ?? -keepaliveMs / 2))
    const isSettled = nowMs > forecast.endMs && health === 'up'
    return { peer, health, silentMs: health === 'dead' ? deadtimeMs : isSettled ? silentMs % keepaliveMs : silentMs }
  })
  // A peer that is about to be declared dead matters more than one that is dead already.
  const rank = { late: 3, dead: 2, unseen: 1, up: 0 }
  const [worst] = peers.toSorted((a, b) => rank[b.health] - rank[a.health] || b.silentMs - a.silentMs)
  if (worst === undefined || node.state !== 'up') return <div class="silence" />
  const { health, silentMs } = worst
  const isUsual = peers.length > 1 && health === 'up' && silentMs <= keepaliveMs * 1.2
  const tone = { up: '', unseen: 'risk', late: 'risk', dead: 'alarm' }[health]
  const text = { up: seconds(silentMs), unseen: 'not heard', late: `late, ${seconds(silentMs)}`, dead: 'dead' }[health]
  return (
    <div class="silence">
      <small>
        <span class="roomy">silence of </span>
        {isUsual ? 'peers' : worst.peer}
      </small>{' '}
      <small class={tone}>{text}</small>
      <i
        class={tone}
        style={{ '--share': percent(silentMs / deadtimeMs), '--late': percent(warntimeMs / deadtimeMs) }}
      />
    </div>
  )
}

const fencingWords: Readonly<Record<FencingFrame['state'], string>> = {
  asking: 'asks it',
  waiting: 'waits',
  switching: 'switches off',
  failing: 'gets no answer',
}

function FenceDevice({ moment, node }: Props) {
  const part = partOf(moment, 'fence', { node: node.name })
  if (part === undefined) return null
  const broken = isBroken(moment, part)
  const fencing = moment.frame.fencing.find(one => one.node === node.name)
  const left = fencing?.untilMs === undefined ? '' : `, ${seconds(fencing.untilMs - moment.nowMs)}`
  return (
    <PartButton moment={moment} part={part} class="fence">
      <small>
        fence<span class={classes(fencing && 'unseen')}> device</span>
        <span class="unseen"> of {node.name}</span>
      </small>{' '}
      <small class={classes(broken ? 'alarm' : fencing && 'risk')}>
        {fencing ? `${fencing.by} ${fencingWords[fencing.state]}${left}` : broken ? 'failed' : 'ready'}
      </small>
    </PartButton>
  )
}
