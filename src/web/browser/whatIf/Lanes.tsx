/** The forecast as bars over time: the actions, what each node runs, and what the clients get. */
import type { Model } from '../../../common/model.ts'
import type { Forecast, Frame } from '../../../forecast/types.ts'
import { columnsOf, percent } from './moment.ts'
import { type Span, type Stretch, seconds, stretchesOf, ticksOf } from './time.ts'

/** The class of a bar, and its text. */
type Bar = readonly [look: string, text: string]

export interface LanesProps {
  readonly model: Model
  readonly forecast: Forecast
  readonly span: Span
}

export function Lanes({ model, forecast, span }: LanesProps) {
  const actions = forecast.decisions
    .filter(({ code }) => code === 'action')
    .map(({ atMs, title }, index, all) => ({
      fromMs: atMs,
      toMs: all[index + 1]?.atMs ?? span.toMs,
      value: ['you', title] as const,
    }))
  const ticks = ticksOf(span).map(ms => ({ fromMs: ms, toMs: ms, value: ['tick', `${ms / 1000}\u00a0s`] as const }))
  const lanes: readonly (readonly [name: string, bars: readonly Stretch<Bar>[]])[] = [
    ['you', actions],
    ...columnsOf(model).map(
      node => [shortName(model, node), stretchesOf(forecast, span, frame => nodeBar(frame, node))] as const,
    ),
    ...clientLanes({ model, forecast, span }),
    ['', ticks],
  ]
  const share = (ms: number): string => percent(ms / (span.toMs - span.fromMs))
  return (
    <>
      {lanes.map(([name, bars], index) => (
        <div key={index} class="lane">
          <span title={name}>
            <bdi>{name}</bdi>
          </span>
          <div>
            {bars.map(
              ({ fromMs, toMs, value: [look, text] }, at) =>
                look && (
                  <i
                    key={at}
                    class={look}
                    title={text}
                    style={{ left: share(fromMs - span.fromMs), width: share(toMs - fromMs) }}
                  >
                    {text && <span>{text}</span>}
                  </i>
                ),
            )}
          </div>
        </div>
      ))}
    </>
  )
}

/** The name of a node without its domain, unless another node then has the same name. */
export function shortName({ nodes }: Model, node: string): string {
  const hostOf = (name: string): string => name.split('.')[0]!
  return new Set(nodes.map(hostOf)).size === nodes.length ? hostOf(node) : node
}

function nodeBar({ nodes, groups }: Frame, name: string): Bar {
  const { state } = nodes.find(node => node.name === name)!
  if (state !== 'up' && state !== 'no-daemon') return ['gone', state]
  const here = groups.flatMap(group => group.on.filter(({ node }) => node === name).map(on => ({ ...on, group })))
  const running = here.filter(({ resources }) => resources.every(one => one === 'running'))
  const names = running.map(({ group }) => group.name)
  if (names.length > 0) return ['run', names.length > 3 ? `${names.length} groups` : names.join(', ')]
  const isBlocked = here.some(one => one.state === 'blocked')
  if (here.some(({ resources }) => resources.some(one => one !== 'stopped')))
    return ['partly', isBlocked ? 'blocked' : here.some(one => one.sick) ? 'sick' : '']
  return ['', '']
}

/** One lane for each group that is out or runs twice at some time. Groups with the same history share a lane. */
function clientLanes({ model, forecast, span }: LanesProps) {
  const byHistory = new Map<string, { names: string[]; bars: readonly Stretch<Bar>[] }>()
  model.groups.forEach(({ name }, index) => {
    const bars = stretchesOf(forecast, span, ({ groups }) => groups[index]!.servedBy.length).map(one => {
      const long = one.toMs === span.toMs ? '' : seconds(one.toMs - one.fromMs)
      const value: Bar =
        one.value === 1 ? ['well', ''] : one.value === 0 ? ['out', long || 'out'] : ['twice', `on ${one.value} nodes`]
      return { ...one, value }
    })
    const key = JSON.stringify(bars)
    byHistory.set(key, { names: [...(byHistory.get(key)?.names ?? []), name], bars })
  })
  const lanes = [...byHistory.values()]
  if (lanes.length === 1) return [['clients', lanes[0]!.bars] as const]
  return lanes
    .filter(({ bars }) => bars.some(({ value: [look] }) => look !== 'well'))
    .map(({ names, bars }) => [names.length > 1 ? `${names.length} groups` : names[0]!, bars] as const)
}
