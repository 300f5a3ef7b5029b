/** The top line, the title and icon of the tab, and the view that the address names: `#what-if...` or the status. */

import { useLayoutEffect, useMemo, useState } from 'preact/hooks'
import type { Status } from '../../protocol/status.ts'
import { clockOf } from '../../views/localTime.ts'
import type { PageConnection } from './shared/connection.ts'
import { type Sign, shapes } from './shared/Icon.tsx'
import { bandOf } from './status/band.ts'
import { StatusView } from './status/StatusView.tsx'
import { WhatIf } from './whatIf/WhatIf.tsx'

export function Shell({ connection }: { readonly connection: PageConnection }) {
  const hash = useHash()
  const isLive = !connection.hasNoServer
  const isWhatIf = !isLive || /^#what-if(\/|$)/.test(hash)
  const band = bandOf(connection)
  const status = connection.overview?.status
  const name = status?.cluster ?? 'Tandem'
  // People leave the tab open in the background, so trouble shows in its title in both views.
  const state = isWhatIf && (band === undefined || band.sign === 'ok') ? 'What if?' : band?.title
  useTab(state === undefined ? name : `${state} – ${name}`, band?.sign)
  useLayoutEffect(() => void scrollTo(0, 0), [isWhatIf])
  const present = presentOf(status)
  // The same element each time, so that an update of the status does not draw this view again.
  const whatIf = useMemo(
    () => <WhatIf route={hash.replace(/^#(what-if\/?)?/, '')} isLive={isLive} present={present} />,
    [hash, isLive, present],
  )
  return (
    <>
      <header class="top">
        <div class="wide">
          <b>{name}</b>
          {isLive && (
            <nav aria-label="Views">
              <a href="#status" aria-current={isWhatIf ? undefined : 'page'}>
                Status
              </a>
              <a href="#what-if" aria-current={isWhatIf ? 'page' : undefined}>
                What if?
              </a>
            </nav>
          )}
          {status && (
            <span class="soft">
              {connection.lost && 'last '}seen from {status.node} at <time>{clockOf(status.time).slice(0, 8)}</time>
            </span>
          )}
          {/* Only the title, because it changes with the state and not with the time. */}
          <span class="unseen" role="status">
            {band?.title}
          </span>
        </div>
      </header>
      {isWhatIf ? whatIf : <StatusView band={band} connection={connection} />}
    </>
  )
}

/** What a forecast begins with, without the times that run. */
const presentOf = (status: Status | undefined): string =>
  JSON.stringify([
    status?.groups.map(({ name, line, on, state }) => [name, line, on, state]),
    status?.nodes.map(({ name, state, standby }) => [name, state, standby]),
    [status?.timing, status?.autoFailback, status?.causes?.map(({ code }) => code)],
  ])

function useHash(): string {
  const [hash, setHash] = useState(location.hash)
  useLayoutEffect(() => {
    const update = (): void => setHash(location.hash)
    addEventListener('hashchange', update)
    return () => removeEventListener('hashchange', update)
  }, [])
  return hash
}

/** The colour of each sign, and of the lines on it. They are visible on light and on dark tabs. */
const iconColours: Readonly<Record<Sign, readonly [string, string]>> = {
  ok: ['#0a8a63', '#fff'],
  soon: ['#f0ad00', '#000'],
  now: ['#d92d20', '#fff'],
  moving: ['#1570cd', '#fff'],
  pause: ['#1570cd', '#fff'],
}

function useTab(title: string, sign: Sign = 'moving'): void {
  useLayoutEffect(() => {
    const [[outline, lines], [fill, stroke]] = [shapes[sign], iconColours[sign]]
    const paths = `<path d="${outline}" fill="${fill}"/><path d="${lines}" fill="none" stroke="${stroke}" stroke-width="2.6"/>`
    const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24">${paths}</svg>`
    document.querySelector('link')!.href = `data:image/svg+xml,${encodeURIComponent(icon)}`
    document.title = title
  }, [title, sign])
}
