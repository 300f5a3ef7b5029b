/** Fetches the model of the running cluster from the server of the page. */
import { useEffect, useState } from 'preact/hooks'
import type { Model } from '../../../common/model.ts'

interface Fetched {
  readonly model?: Model
  /** Why there is no model. */
  readonly problem?: string
}

const retryMs = 2_000

/**
 * Returns the model, and a function that fetches it again. An unchanged model stays the same object.
 * @param present changes whenever the cluster does.
 */
export function useModel(isWanted: boolean, present: string): readonly [Fetched, again: () => void] {
  const [fetched, setFetched] = useState<Fetched>({})
  const [tries, setTries] = useState(0)
  const again = (): void => setTries(count => count + 1)
  useEffect(() => {
    let isCurrent = isWanted
    if (isWanted)
      void fetchModel().then(next => {
        if (!isCurrent) return
        setFetched(old => (JSON.stringify(old) === JSON.stringify(next) ? old : next))
        if (next.problem) setTimeout(() => isCurrent && again(), retryMs)
      })
    return () => {
      isCurrent = false
    }
  }, [isWanted, present, tries])
  return [fetched, again]
}

async function fetchModel(): Promise<Fetched> {
  try {
    const response = await fetch('model.json', { cache: 'no-store', signal: AbortSignal.timeout(15_000) })
    if (!response.ok)
      return {
        problem: response.status === 503 ? 'tandemd does not answer' : `model.json has the status ${response.status}`,
      }
    const model: Model = await response.json()
    return model.schema === 'tandem/model/v1' ? { model } : { problem: 'model.json is from another version of Tandem' }
  } catch {
    return { problem: 'its server does not answer' }
  }
}
