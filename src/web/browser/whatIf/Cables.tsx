/** The cables of one network, and the heartbeats on them as dots. */
import type { ModelNetwork } from '../../../common/model.ts'
import { classes, columnsOf, isBroken, type Moment, partOf, percent } from './moment.ts'
import { PartButton } from './PartButton.tsx'

interface Props {
  readonly moment: Moment
  readonly network: ModelNetwork
}

/** A place in the box that holds the cables, as shares of its width and height. */
type Point = readonly [x: number, y: number]

/** One cable from each node to the switch, which is above or below the nodes. */
export function Cables({ moment, network, side }: Props & { readonly side: 'above' | 'below' }) {
  const columns = columnsOf(moment.model)
  const isSwitchBroken = isBroken(moment, partOf(moment, 'switch', { network: network.name }))
  const nodeY = side === 'above' ? 1 : 0
  const cables = columns.flatMap((node, index) => {
    if (!network.nodes.includes(node)) return []
    const x = (index + 0.5) / columns.length
    const part = partOf(moment, 'cable', { network: network.name, node })
    const ends: readonly [Point, Point] = [
      [x, nodeY],
      [0.5 + (x - 0.5) * 0.16, 1 - nodeY],
    ]
    return [{ node, part, ends, isCut: isBroken(moment, part) }]
  })
  // A heartbeat goes to the switch in the first half of its way, and to the nodes that hear it in the second half.
  const dots = heartbeatsUnderWay(moment, network).flatMap(({ from, heardBy, way }) => {
    const own = cables.find(({ node }) => node === from)
    if (own === undefined || (own.isCut && way > 0.2)) return []
    if (way < 0.5) return [along(own.ends, way * 2)]
    if (isSwitchBroken) return []
    return cables.filter(one => heardBy.includes(one.node) && !one.isCut).map(one => along(one.ends, 2 - way * 2))
  })
  const serves = (node: string): boolean =>
    side === 'above' && moment.frame.groups.some(({ servedBy }) => servedBy.includes(node))
  return (
    <div class="cables">
      <svg aria-hidden="true">
        {cables.map(({ node, ends, isCut }) => (
          <Wire key={node} ends={ends} class={classes(isCut && 'cut', serves(node) && 'busy')} />
        ))}
        <Dots places={dots} />
      </svg>
      {cables.map(
        ({ node, part, ends, isCut }) =>
          part && (
            <PartButton
              key={node}
              moment={moment}
              part={part}
              class={classes('plug', isCut && 'cut')}
              label={`${network.name}${isCut ? ' cut' : ''}: cable of ${node}`}
              style={{ left: percent(along(ends, 0.5)[0]) }}
            >
              <PlugText name={network.name} isCut={isCut} />
            </PartButton>
          ),
      )}
    </div>
  )
}

/** The cable between the two nodes of a pair. */
export function DirectCable({ moment, network }: Props) {
  const part = partOf(moment, 'direct-cable', { network: network.name })
  const isCut = isBroken(moment, part)
  const [left] = columnsOf(moment.model)
  const ends: readonly [Point, Point] = [
    [0, 0.5],
    [1, 0.5],
  ]
  const dots = heartbeatsUnderWay(moment, network)
    .filter(({ way }) => !isCut || way < 0.4)
    .map(({ from, way }) => along(ends, from === left ? way : 1 - way))
  return (
    <div class="cables direct">
      <svg aria-hidden="true">
        <Wire ends={ends} class={classes(isCut && 'cut')} />
        <Dots places={dots} />
      </svg>
      <PartButton
        moment={moment}
        part={part}
        class={classes('plug', isCut && 'cut')}
        label={`${network.name}${isCut ? ' cut' : ''}: direct cable`}
      >
        <PlugText name={network.name} isCut={isCut} />
      </PartButton>
    </div>
  )
}

const PlugText = ({ name, isCut }: { readonly name: string; readonly isCut: boolean }) => (
  <span>
    {name}
    {isCut && ' cut'}
  </span>
)

const Wire = ({
  ends: [from, to],
  class: look,
}: {
  readonly ends: readonly [Point, Point]
  readonly class: string
}) => <line class={look} x1={percent(from[0])} y1={percent(from[1])} x2={percent(to[0])} y2={percent(to[1])} />

const Dots = ({ places }: { readonly places: readonly Point[] }) => (
  <g>
    {places.map(([x, y], index) => (
      <circle key={index} cx={percent(x)} cy={percent(y)} r="4.5" />
    ))}
  </g>
)

const along = ([from, to]: readonly [Point, Point], way: number): Point => [
  from[0] + (to[0] - from[0]) * way,
  from[1] + (to[1] - from[1]) * way,
]

/** A real heartbeat arrives within a millisecond. Its dot takes half a keepalive, so that the eye can follow it. */
function heartbeatsUnderWay({ forecast, model, nowMs }: Moment, network: ModelNetwork) {
  if (!network.heartbeats) return []
  const wayMs = model.timing.keepaliveMs / 2
  return forecast.heartbeats
    .filter(({ atMs }) => atMs < nowMs && nowMs < atMs + wayMs)
    .map(beat => ({ ...beat, way: (nowMs - beat.atMs) / wayMs }))
}
