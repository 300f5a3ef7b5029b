/** Each action and each decision with its reason. Choosing one goes to its time. */
import { useEffect, useRef } from 'preact/hooks'
import type { Forecast } from '../../../forecast/types.ts'
import { classes } from './moment.ts'
import { seconds, unbroken } from './time.ts'
import type { Player } from './usePlayer.ts'

export function Decisions({ forecast, player }: { readonly forecast: Forecast; readonly player: Player }) {
  const { decisions } = forecast
  const current = decisions.findLastIndex(({ atMs }) => atMs <= player.nowMs)
  const list = useRef<HTMLOListElement>(null)
  // Only the list scrolls. scrollIntoView would also move the page, and the scene with it.
  useEffect(() => {
    const box = list.current
    const row = box?.children[Math.max(0, current)] as HTMLElement | undefined
    if (!box || !row) return
    // The next decision stays in sight too.
    const lowest = row.offsetTop + row.offsetHeight + 56 - box.clientHeight
    box.scrollTop = Math.min(row.offsetTop, Math.max(lowest, box.scrollTop))
  }, [current])
  return (
    <section class="decisions" aria-labelledby="decisions">
      <h2 id="decisions">What happens, and why</h2>
      {decisions.length === 0 && <p class="soft">Nothing yet. Each decision will be listed here, with its reason.</p>}
      <ol ref={list}>
        {decisions.map(({ atMs, code, title, reason, rule }, index) => (
          <li key={index} data-code={code} aria-current={index === current ? 'step' : undefined}>
            <button
              type="button"
              class={classes(code === 'action' && 'you', index > current && 'later')}
              onClick={() => player.seek(atMs)}
            >
              <time>{seconds(atMs)}</time>{' '}
              <span>
                {unbroken(title)} {reason && <small>{unbroken(reason)}</small>} {rule && <small>Rule: {rule}</small>}
              </span>
            </button>
          </li>
        ))}
      </ol>
    </section>
  )
}
