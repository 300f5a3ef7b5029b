/** The top line, and the view that the address names: `#what-if...` or the status. */
import { useEffect, useState } from 'preact/hooks'
import { WhatIf } from './whatIf/WhatIf.tsx'

/** False if the page was opened from a disk. Then there is no cluster to ask, and the page is a playground. */
const isLive = location.protocol !== 'file:'

export function Shell() {
  const hash = useHash()
  const isWhatIf = !isLive || /^#what-if(\/|$)/.test(hash)
  return (
    <>
      <header class="top">
        <div class="wide">
          <b>Tandem</b>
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
        </div>
      </header>
      {isWhatIf ? <WhatIf route={hash.replace(/^#(what-if\/?)?/, '')} isLive={isLive} /> : <main />}
    </>
  )
}

function useHash(): string {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const update = (): void => setHash(location.hash)
    addEventListener('hashchange', update)
    return () => removeEventListener('hashchange', update)
  }, [])
  return hash
}
