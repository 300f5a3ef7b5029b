/** The keys of the player, and the lanes with a slider over them. What is still to come is dashed; playing fills it in. */
import { useMemo } from 'preact/hooks'
import { Lanes, type LanesProps, shortName } from './Lanes.tsx'
import { seconds } from './time.ts'
import type { Player } from './usePlayer.ts'

interface Props extends LanesProps {
  readonly player: Player
  readonly onStartOver: () => void
}

const speeds = [
  [0.25, '¼ speed'],
  [1, 'real time'],
  [4, '4 times'],
  [16, '16 times'],
] as const

export function TimeLine({ model, forecast, span, player, onStartOver }: Props) {
  const { nowMs, seek } = player
  // Preact skips an element that it has drawn before, so the lanes cost nothing while the time line plays.
  const [coming, past] = useMemo(
    () => [0, 1].map(key => <Lanes key={key} model={model} forecast={forecast} span={span} />),
    [model, forecast, span],
  )
  const times = forecast.decisions.map(({ atMs }) => atMs)
  const clock = nowMs < 0 ? 'before' : seconds(nowMs)
  const onKeyDown = (event: KeyboardEvent): void => {
    const by = { ArrowRight: 1, ArrowLeft: -1 }[event.key]
    if (by === undefined || event.altKey || event.metaKey) return
    event.preventDefault()
    seek(Math.round(nowMs / 100) * 100 + by * (event.shiftKey ? 100 : 1000))
  }
  return (
    <section class="player" aria-label="Time line">
      <div class="keys">
        <button type="button" class="play" onClick={player.toggle}>
          {player.isPlaying ? 'Pause' : 'Play'}
        </button>
        <button
          type="button"
          aria-label="Step back"
          onClick={() => seek(times.findLast(ms => ms < nowMs) ?? span.fromMs)}
        >
          ‹<span class="roomy"> Step</span>
        </button>
        <button type="button" aria-label="Step forward" onClick={() => seek(times.find(ms => ms > nowMs) ?? span.toMs)}>
          <span class="roomy">Step </span>›
        </button>
        <select
          aria-label="Speed"
          value={player.speed}
          onChange={event => player.setSpeed(Number(event.currentTarget.value))}
        >
          {speeds.map(([speed, name]) => (
            <option key={speed} value={speed}>
              {name}
            </option>
          ))}
        </select>
        <button type="button" onClick={onStartOver}>
          Start over
        </button>
        <b role="timer">{clock}</b>
      </div>
      <div
        class="lanes"
        style={{
          '--letters': Math.max(8, ...model.nodes.map(node => shortName(model, node).length)),
          '--played': (nowMs - span.fromMs) / (span.toMs - span.fromMs),
        }}
      >
        {/* The list of decisions tells screen readers the same. */}
        <div class="coming" aria-hidden="true">
          {coming}
        </div>
        <div class="past" aria-hidden="true">
          {past}
        </div>
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={clock}
          min={span.fromMs}
          max={span.toMs}
          step={100}
          value={nowMs}
          onInput={event => seek(event.currentTarget.valueAsNumber)}
          onKeyDown={onKeyDown}
        />
      </div>
    </section>
  )
}
