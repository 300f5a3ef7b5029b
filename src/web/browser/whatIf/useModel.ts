/** Fetches the model of the running cluster from the server of the page. */
import { useEffect, useState } from 'preact/hooks'
import type { Model } from '../../../common/model.ts'

interface Fetched {
  readonly model?: Model
  /** Why there is no model. */
  readonly problem?: string
}

/** Returns the model, and a function that fetches it again. An unchanged model stays the same object. */
export function useModel(isWanted: boolean): readonly [Fetched, again: () => void] {
  const [fetched, setFetched] = useState<Fetched>({})
  const again = (): void => {
    if (!isWanted) return
    void fetchModel().then(next => setFetched(old => (JSON.stringify(old) === JSON.stringify(next) ? old : next)))
  }
  useEffect(again, [isWanted])
  return [fetched, again]
}

async function fetchModel(): Promise<Fetched> {
  try {
    const response = await fetch('model.json', { cache: 'no-store', signal: AbortSignal.timeout(15_000) })
    if (!response.ok) return { problem: `model.json has the status ${response.status}` }
    const model: Model = await response.json()
    return model.schema === 'tandem/model/v1' ? { model } : { problem: 'model.json is from another version of Tandem' }
  } catch {
    return { problem: 'its server does not answer' }
  }
}
