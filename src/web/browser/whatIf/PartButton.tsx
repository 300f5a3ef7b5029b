/** A part of the scene that the reader can break or repair. */
import type { ComponentChildren, CSSProperties } from 'preact'
import type { Part } from '../../../forecast/types.ts'
import type { Moment } from './moment.ts'

interface Props {
  readonly moment: Moment
  /** Undefined if the simulator has no action for it. Then it is only drawn. */
  readonly part: Part | undefined
  readonly class: string
  /** For screen readers, if the visible text does not say which part it is. */
  readonly label?: string
  readonly style?: CSSProperties
  readonly children: ComponentChildren
}

export function PartButton({ moment, part, label, children, ...look }: Props) {
  if (part === undefined) return <div {...look}>{children}</div>
  return (
    <button
      type="button"
      {...look}
      data-part={part.id}
      aria-label={label}
      onClick={event => moment.choose(part, event.currentTarget)}
    >
      {children}
    </button>
  )
}
