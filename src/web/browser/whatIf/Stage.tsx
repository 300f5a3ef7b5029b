/** The parts of the view that change with time: the scene, the time line and the decisions. */
import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Model } from '../../../common/model.ts'
import type { Choice, Part } from '../../../forecast/types.ts'
import { Decisions } from './Decisions.tsx'
import { Menu, type Opened } from './Menu.tsx'
import type { PagePlan } from './plan.ts'
import { linkTo } from './route.ts'
import { Scene } from './Scene.tsx'
import { TimeLine } from './TimeLine.tsx'
import { frameAt, spanOf } from './time.ts'
import { usePlayer, wantsLessMotion } from './usePlayer.ts'

interface Props {
  readonly model: Model
  readonly lesson: string | undefined
  readonly plan: PagePlan
  readonly onStartOver: () => void
  /** Shown below the decisions. */
  readonly children: ComponentChildren
}

export function Stage({ model, lesson, plan, onStartOver, children }: Props) {
  const { forecast, steps, since, parts } = plan
  const span = useMemo(() => spanOf(forecast), [forecast])
  const player = usePlayer(span)
  const { nowMs } = player
  const frame = frameAt(forecast, nowMs)
  const [opened, setOpened] = useState<Opened & { readonly wasPlaying: boolean }>()
  /** The time of the action that the reader has just chosen in the scene. Undefined if a link has brought the plan. */
  const actedMs = useRef<number | undefined>(undefined)

  useLayoutEffect(() => {
    setOpened(undefined)
    if (steps.length === 0) player.seek(span.fromMs)
    else player.play(actedMs.current ?? steps[since]!.atMs + Math.max(span.fromMs, -2000))
    // The link may be far below the scene, in the table or in a lesson.
    if (actedMs.current === undefined) scrollTo({ top: 0, behavior: wantsLessMotion() ? 'auto' : 'smooth' })
    actedMs.current = undefined
  }, [plan])
  useSpaceKey(player.toggle)

  /** Adds an action, and drops what was planned after it. The first action is always at time 0. */
  const act = ({ id }: Choice, ms: number): void => {
    const kept = steps.filter(({ atMs }) => atMs <= ms)
    const atMs = kept.length === 0 ? 0 : Math.ceil(ms / 100) * 100
    const link = linkTo({ lesson, steps: [...kept, { id, atMs }] })
    if (link === location.hash) return player.play(atMs)
    actedMs.current = atMs
    location.hash = link
  }
  const choose = (part: Part, button: HTMLElement): void => {
    const choices = plan.choices[forecast.frames.indexOf(frame)]!
    const [only, second] = choices.filter(choice => choice.part === part.id)
    if (only && !second && part.kind !== 'node' && part.kind !== 'group') return act(only, nowMs)
    // The time stands still while the menu is open, so that its entries stay true.
    setOpened({ part, button, choices, atMs: nowMs, wasPlaying: player.isPlaying })
    player.seek(nowMs)
  }
  return (
    <>
      <div class="stage">
        <Scene moment={{ model, parts, forecast, nowMs, frame, choose }} />
        {opened && (
          <Menu
            key={`${opened.part.id} ${opened.atMs}`}
            {...opened}
            parts={parts}
            onClose={chosen => {
              setOpened(now => (now === opened ? undefined : now))
              if (chosen) act(chosen, opened.atMs)
              else if (opened.wasPlaying) player.play(opened.atMs)
            }}
          />
        )}
        <TimeLine model={model} forecast={forecast} span={span} player={player} onStartOver={onStartOver} />
      </div>
      <div class="beside">
        <Decisions forecast={forecast} player={player} />
        {children}
      </div>
    </>
  )
}

/** Space plays and pauses, unless the element with the focus needs that key itself. */
function useSpaceKey(toggle: () => void): void {
  const latest = useRef(toggle)
  latest.current = toggle
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.key !== ' ' || (event.target as Element).closest('button, select, summary')) return
      event.preventDefault()
      latest.current()
    }
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  }, [])
}
