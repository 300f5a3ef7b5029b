/** Gives a component a worker of its own, so that a long table never delays the answer to an action. */
import { useEffect, useRef } from 'preact/hooks'
import { startWorker } from '../startWorker.ts'
import type { Question, Reply } from './worker.ts'

/** Asks each time that `question` is another object. A worker that is still busy with the question before is ended. */
export function useWorker(question: Question | undefined, onReply: (reply: Reply) => void): void {
  const idle = useRef<Worker | undefined>(undefined)
  useEffect(() => {
    if (question === undefined) return
    const worker = idle.current ?? startWorker()
    let isBusy = true
    idle.current = undefined
    worker.onmessage = ({ data }: MessageEvent<Reply>) => {
      isBusy = !data.isLast
      if (data.isLast) idle.current = worker
      onReply(data)
    }
    worker.onerror = ({ message }) =>
      onReply({ error: message ?? 'the browser refused to start a worker', isLast: true })
    worker.postMessage(question)
    return () => {
      worker.onmessage = null
      if (isBusy) worker.terminate()
    }
  }, [question])
  useEffect(() => () => idle.current?.terminate(), [])
}
