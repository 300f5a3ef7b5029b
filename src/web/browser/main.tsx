/** Starts the page, and draws it again after each update. */
import './styles.css'
import { render } from 'preact'
import { Shell } from './Shell.tsx'
import { connect, type PageConnection } from './shared/connection.ts'

/** The first update usually comes within this time. To draw an empty page before it would only delay it. */
const firstUpdateMs = 100

let latest: PageConnection | undefined

function draw(connection: PageConnection): void {
  latest = connection
  // This script connects while the browser still reads the code of the worker, which "What if?" needs.
  if (document.readyState !== 'loading') render(<Shell connection={connection} />, document.getElementById('page')!)
}

addEventListener('DOMContentLoaded', () => latest && draw(latest))
if (location.protocol === 'file:') draw({ hasNoServer: true })
else {
  connect(draw)
  setTimeout(() => latest ?? draw({}), firstUpdateMs)
}
