/**
 * The part of the address after `#what-if/`. It holds the whole question, so a link repeats it, and Back undoes an action.
 *
 *     off-alpha+on-alpha@30        alpha loses power at time 0, and is switched on after 30 s
 *     lesson/crash/freeze-alpha    the cluster of a lesson, with other actions than those of the lesson
 *     lesson/crash/                the cluster of a lesson, without any action
 */
import { unlessThrows } from '../../../common/unlessThrows.ts'

/** An action by the `id` of its choice. Without a time, it follows when the cluster has settled after the step before it. */
export interface RouteStep {
  readonly id: string
  readonly atMs?: number
}

export interface PageRoute {
  readonly lesson?: string | undefined
  /** Undefined in the address of a lesson that names no actions. Then those of the lesson apply. */
  readonly steps?: readonly RouteStep[] | undefined
}

export function readRoute(text: string): PageRoute {
  const [, lesson, steps] = /^lesson\/([^/]+)(?:\/(.*))?$/.exec(text) ?? [text, undefined, text]
  return { lesson, steps: steps?.split('+').filter(Boolean).map(readStep) }
}

function readStep(text: string): RouteStep {
  const [, id = text, time] = /^(.*)@(\d{1,4}(?:\.\d+)?)$/.exec(text) ?? []
  return { id: decoded(id), ...(time !== undefined && { atMs: Math.round(Number(time) * 1000) }) }
}

/** A stray % sign stays; the view then says that it knows no such action. */
const decoded = (text: string): string => unlessThrows(() => decodeURIComponent(text)) ?? text

export function linkTo({ lesson, steps }: PageRoute): string {
  const actions = steps?.map(({ id, atMs }, index) => {
    const needsTime = atMs !== undefined && (index > 0 || atMs > 0)
    return `${encodeURIComponent(id)}${needsTime ? `@${atMs / 1000}` : ''}`
  })
  if (lesson !== undefined) return `#what-if/lesson/${lesson}${actions ? `/${actions.join('+')}` : ''}`
  return actions?.length ? `#what-if/${actions.join('+')}` : '#what-if'
}
