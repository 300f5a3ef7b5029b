/** The cluster at one moment: the network of the clients above the nodes, the other networks below them. */
import type { ModelNetwork } from '../../../common/model.ts'
import { Cables, DirectCable } from './Cables.tsx'
import { classes, columnsOf, isBroken, type Moment, partOf } from './moment.ts'
import { NodeCard } from './NodeCard.tsx'
import { PartButton } from './PartButton.tsx'
import { seconds } from './time.ts'

export function Scene({ moment }: { readonly moment: Moment }) {
  const { model } = moment
  const columns = columnsOf(model)
  const [first, ...others] = model.networks
  const between =
    columns.length === 2 ? others.find(({ name }) => partOf(moment, 'direct-cable', { network: name })) : undefined
  const heartbeats = partOf(moment, 'heartbeats')
  const isBlocked = isBroken(moment, heartbeats)
  return (
    <figure class="scene" aria-label="The cluster" onKeyDown={moveFocus}>
      <div class="scrolls">
        <div class={classes('rack', columns.length === 2 && 'pair')} style={{ '--columns': columns.length }}>
          <div class="outside">
            <Clients moment={moment} />
            {first && <Switch moment={moment} network={first} />}
            <div class="pings">
              {model.pings.map(ping => (
                <Ping key={ping} moment={moment} ping={ping} />
              ))}
            </div>
          </div>
          {first && <Cables moment={moment} network={first} side="above" />}
          <div class="hosts">
            {columns.map((node, index) => (
              <div key={node}>
                <NodeCard moment={moment} name={node} />
                {between && index === 0 && <DirectCable moment={moment} network={between} />}
              </div>
            ))}
          </div>
          {others
            .filter(network => network !== between)
            .map(network => (
              <div key={network.name} class="below">
                <Cables moment={moment} network={network} side="below" />
                <Switch moment={moment} network={network} />
              </div>
            ))}
        </div>
      </div>
      <figcaption>
        <span class="soft">Choose any part to break it or to repair it.</span>
        {heartbeats && (
          <PartButton moment={moment} part={heartbeats} class={classes('box', isBlocked && 'gone')}>
            firewall <small class={classes(isBlocked && 'alarm')}>{isBlocked ? 'drops' : 'passes'} heartbeats</small>
          </PartButton>
        )}
      </figcaption>
    </figure>
  )
}

/** The arrow keys go from part to part, in the same order as Tab. */
function moveFocus(event: KeyboardEvent): void {
  const by = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key]
  if (by === undefined || event.altKey || event.metaKey) return
  const buttons = [...(event.currentTarget as HTMLElement).querySelectorAll('button')]
  buttons.at((buttons.indexOf(event.target as HTMLButtonElement) + by) % buttons.length)?.focus()
  event.preventDefault()
}

function Clients({ moment: { forecast, frame, nowMs } }: { readonly moment: Moment }) {
  const out = frame.groups.filter(({ servedBy }) => servedBy.length === 0)
  const twice = frame.groups.filter(({ servedBy }) => servedBy.length > 1)
  const lastServed = forecast.frames.findLastIndex(
    ({ atMs, groups }) => atMs <= nowMs && groups.every(({ servedBy }) => servedBy.length > 0),
  )
  const some = (groups: typeof out): string => (groups.length === 1 ? groups[0]!.name : `${groups.length} groups`)
  const since = lastServed < 0 ? '' : ` ${seconds(nowMs - (forecast.frames[lastServed + 1]?.atMs ?? nowMs))}`
  return (
    <div class={classes('box clients', out.length < frame.groups.length && 'busy')}>
      clients
      {out.length > 0 ? (
        <small class="alarm">{frame.groups.length === 1 ? `out${since}` : `${some(out)} out`}</small>
      ) : twice.length > 0 ? (
        <small class="alarm">{some(twice)} twice</small>
      ) : (
        <small>served</small>
      )}
    </div>
  )
}

function Switch({ moment, network: { name } }: { readonly moment: Moment; readonly network: ModelNetwork }) {
  const direct = partOf(moment, 'direct-cable', { network: name })
  const part = direct ?? partOf(moment, 'switch', { network: name })
  const broken = isBroken(moment, part)
  return (
    <PartButton moment={moment} part={part} class={classes('box switch', broken && 'gone')}>
      {direct ? 'cable' : 'switch'} {name}{' '}
      <small class={classes(broken && 'alarm')}>{broken ? (direct ? 'cut' : 'failed') : 'works'}</small>
    </PartButton>
  )
}

function Ping({ moment, ping }: { readonly moment: Moment; readonly ping: string }) {
  const part = partOf(moment, 'ping', { ping })
  const broken = isBroken(moment, part)
  return (
    <PartButton moment={moment} part={part} class={classes('box', broken && 'gone')}>
      {ping} <small class={classes(broken && 'alarm')}>{broken ? 'no answer' : 'ping node'}</small>
    </PartButton>
  )
}
