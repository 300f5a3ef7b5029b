/** The signs of the page. Each has its own shape, so that it says the same without its colour. */

/** `ok`: a tick. `soon`: a triangle, for a risk. `now`: an octagon, for an outage. `moving`: an arrow. `pause`: two bars. */
export type Sign = 'ok' | 'soon' | 'now' | 'moving' | 'pause'

/** The outline and the lines on it, as SVG paths in a square of 24 units. */
export const shapes: Readonly<Record<Sign, readonly [outline: string, lines: string]>> = {
  ok: ['M12 1a11 11 0 1 0 0 22 11 11 0 0 0 0-22', 'm6.5 12.5 3.8 3.8 7.4-8'],
  soon: ['M12 1.5 23.5 22H.5z', 'M12 8.5v7m0 1.8v2.6'],
  now: ['M7.4 1h9.2L23 7.4v9.2L16.6 23H7.4L1 16.6V7.4z', 'm7.8 7.8 8.4 8.4m0-8.4-8.4 8.4'],
  moving: ['M1 4h13l9 8-9 8H1z', 'M5 12h11m-4-4 4 4-4 4'],
  pause: ['M1.5 1.5h21v21h-21z', 'M8.5 7v10m7-10v10'],
}

/** Screen readers skip an icon, so the words beside it must say the same. */
export function Icon({ sign }: { readonly sign: Sign }) {
  const [outline, lines] = shapes[sign]
  return (
    <svg class={`icon ${sign}`} viewBox="0 0 24 24" aria-hidden="true">
      <path d={outline} fill="currentColor" />
      <path d={lines} fill="none" stroke="var(--paper)" stroke-width="2.6" />
    </svg>
  )
}
