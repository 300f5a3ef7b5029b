/**
 * Receives the updates of the server. A browser opens only six connections to one server, so a seventh tab would hang. Therefore
 * only the newest tab keeps its event stream, and passes each update on to the other tabs.
 */
import type { Overview } from '../../../protocol/overview.ts'
import { answerLimitMs, type NoDaemonAnswer, type Update } from '../../../protocol/update.ts'

export interface PageConnection {
  /** The last overview that has arrived. It is old if `lost` is set. */
  readonly overview?: Overview | undefined
  /** Why no new overview arrives. `cut-off`: the server of the page does not answer. */
  readonly lost?: NoDaemonAnswer | 'cut-off' | undefined
  /** Not the server of Tandem has sent this page, but for example a site with documentation. */
  readonly hasNoServer?: true
}

/** After this time without an update, a tab opens a stream of its own. */
const relayLimitMs = 2_000
/** The server sends an event within `answerLimitMs` and a pause, even if tandemd hangs. */
const silenceLimitMs = answerLimitMs + 1_500
const lookEveryMs = 500

export function connect(onChange: (connection: PageConnection) => void): void {
  const tabs = new BroadcastChannel(location.pathname)
  const rank = Date.now() + Math.random()
  let state: PageConnection = {}
  let stream: EventSource | undefined
  let heardAtMs = Number.NEGATIVE_INFINITY

  function set(next: PageConnection): void {
    state = next
    onChange(next)
  }

  function take(update: Update): void {
    heardAtMs = performance.now()
    set('overview' in update ? update : { overview: state.overview, lost: update.noAnswer })
  }

  function close(): void {
    stream?.close()
    stream = undefined
  }

  async function lose(): Promise<void> {
    const wasRefused = stream?.readyState === EventSource.CLOSED
    close()
    if (wasRefused && state.overview === undefined && state.lost === undefined) {
      const answer = await fetch('events', { method: 'HEAD' }).catch(() => undefined)
      if (answer?.status === 404) return set({ hasNoServer: true })
    }
    set({ overview: state.overview, lost: 'cut-off' })
  }

  function open(): void {
    heardAtMs = performance.now()
    stream = new EventSource('events')
    stream.onerror = lose
    stream.onmessage = ({ data }) => {
      const update: Update = JSON.parse(data)
      take(update)
      tabs.postMessage({ rank, update })
    }
  }

  tabs.onmessage = ({ data }: MessageEvent<{ readonly rank: number; readonly update?: Update }>) => {
    if (data.update === undefined) return stream ?? open() // the tab with the stream has closed
    if (data.rank > rank) close()
    if (stream === undefined) take(data.update)
  }
  addEventListener('pagehide', () => {
    if (stream !== undefined) tabs.postMessage({ rank })
    close()
  })
  setInterval(() => {
    const silentMs = performance.now() - heardAtMs
    if (stream !== undefined && silentMs > silenceLimitMs) void lose()
    else if (stream === undefined && silentMs > relayLimitMs && !state.hasNoServer) open()
  }, lookEveryMs)
  open()
}
