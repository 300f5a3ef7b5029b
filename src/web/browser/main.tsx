/** Starts the page, and draws it again after each update. */
import './styles.css'
import { render } from 'preact'
import { type Connection, connect } from './connection.ts'
import { Shell } from './Shell.tsx'

const draw = (connection: Connection): void =>
  render(<Shell connection={connection} />, document.getElementById('page')!)

if (location.protocol === 'file:') draw({ hasNoServer: true })
else {
  connect(draw)
  draw({})
}
