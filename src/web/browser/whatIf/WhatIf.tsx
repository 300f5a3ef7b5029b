/** The view "What if?". */
import { useEffect, useState } from 'preact/hooks'
import { startWorker } from '../startWorker.ts'

interface Props {
  /** What follows `#what-if/` in the address, still percent-encoded, such as `off-alpha`. */
  readonly route: string
  /** Whether a server has sent the page. Then `model.json` describes its cluster. */
  readonly isLive: boolean
}

export function WhatIf({ route }: Props) {
  const [answer, setAnswer] = useState('')
  useEffect(() => {
    const worker = startWorker()
    worker.onmessage = ({ data }) => setAnswer(data)
    worker.postMessage(route)
    return () => worker.terminate()
  }, [route])
  return (
    <main class="wide">
      <h1>What if?</h1>
      <p>{answer}</p>
    </main>
  )
}
