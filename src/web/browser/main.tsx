/** Starts the page. */
import './styles.css'
import { render } from 'preact'
import { Shell } from './Shell.tsx'

render(<Shell />, document.getElementById('page')!)
