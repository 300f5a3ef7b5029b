/** What can be done to a part. The menu of a group also leads to its resources. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Choice, Part } from '../../../forecast/types.ts'

export interface Opened {
  readonly part: Part
  /** The button that opened the menu. It gets the focus back. */
  readonly button: HTMLElement
  /** All that is possible at this moment, for any part. */
  readonly choices: readonly Choice[]
  readonly atMs: number
}

interface Props extends Opened {
  readonly parts: readonly Part[]
  readonly onClose: (chosen?: Choice) => void
}

export function Menu({ part: first, button, choices, parts, onClose }: Props) {
  const [part, setPart] = useState(first)
  const menu = useRef<HTMLDivElement>(null)
  const of = ({ id }: Part): readonly Choice[] => choices.filter(choice => choice.part === id)
  const resources = parts.filter(
    one => part.kind === 'group' && one.kind === 'resource' && one.group === part.group && of(one).length > 0,
  )

  useLayoutEffect(() => {
    const box = menu.current!
    if (!box.matches(':popover-open')) box.showPopover()
    const { left, bottom } = button.getBoundingClientRect()
    const { clientWidth, clientHeight } = document.documentElement
    box.style.left = `${Math.max(8, Math.min(left, clientWidth - box.offsetWidth - 8)) + scrollX}px`
    box.style.top = `${Math.max(8, Math.min(bottom + 4, clientHeight - box.offsetHeight - 8)) + scrollY}px`
    box.querySelector('button')!.focus()
  }, [part, button])

  const close = (chosen?: Choice): void => {
    button.focus()
    onClose(chosen)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const items = [...menu.current!.querySelectorAll('button')]
    const at = items.indexOf(event.target as HTMLButtonElement)
    const to = { ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: -1 }[event.key]
    if (to !== undefined) items.at(to % items.length)!.focus()
    else if (event.key === 'Escape' || event.key === 'Tab') close()
    else if (event.key === 'ArrowLeft') setPart(first)
    else if (event.key === 'ArrowRight' && items[at]?.ariaHasPopup) items[at].click()
    else return
    event.preventDefault()
  }
  return (
    <div
      ref={menu}
      class="menu"
      popover="auto"
      role="menu"
      aria-label={part.label}
      onKeyDown={onKeyDown}
      onToggle={event => event.newState === 'closed' && onClose()}
    >
      <b aria-hidden="true">{part.label}</b>
      {of(part).map((choice, at, all) => (
        <button
          key={choice.id}
          type="button"
          role="menuitem"
          data-choice={choice.id}
          class={choice.kind === 'order' && all[at - 1]?.kind !== 'order' && at > 0 ? 'apart' : ''}
          onClick={() => close(choice)}
        >
          {choice.label.startsWith('tandem ') ? <code>{choice.label}</code> : choice.label}
        </button>
      ))}
      {resources.map((resource, at) => (
        <button
          key={resource.id}
          type="button"
          role="menuitem"
          aria-haspopup="menu"
          data-part={resource.id}
          class={at === 0 ? 'apart' : ''}
          onClick={() => setPart(resource)}
        >
          {resource.label} <span aria-hidden="true">›</span>
        </button>
      ))}
      {part !== first && (
        <button type="button" role="menuitem" class="apart" onClick={() => setPart(first)}>
          Back to {first.label}
        </button>
      )}
    </div>
  )
}
