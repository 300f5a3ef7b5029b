/** Gives a component a worker of its own, so that a long table never delays the answer to an action. */
import { useEffect, useRef } from 'preact/hooks'
import type { Question, WorkerReply } from './worker.ts'

let url: Promise<string> | undefined

/** The build puts the code of whatIf/worker.ts into the page as compressed text, so it costs no time until it is needed. */
async function unpack(): Promise<string> {
  const bytes = Uint8Array.from(atob(document.getElementById('worker')!.textContent), letter => letter.charCodeAt(0))
  const source = await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).text()
  return URL.createObjectURL(new Blob([source], { type: 'text/javascript' }))
}

async function startWorker(): Promise<Worker> {
  url ??= unpack()
  return new Worker(await url)
}

/** Asks each time that `question` is another object. A worker that is still busy with the question before is ended. */
export function useWorker(question: Question | undefined, onReply: (reply: WorkerReply) => void): void {
  const idle = useRef<Promise<Worker> | undefined>(undefined)
  useEffect(() => {
    if (question === undefined) return
    const starting = idle.current ?? startWorker()
    let isBusy = true
    let isWanted = true
    idle.current = undefined
    const fail = ({ message }: { readonly message?: string }): void =>
      onReply({ error: message ?? 'the browser refused to start a worker', isLast: true })
    starting.then(worker => {
      worker.onmessage = ({ data }: MessageEvent<WorkerReply>) => {
        if (!isWanted) return
        isBusy = !data.isLast
        if (data.isLast) idle.current = starting
        onReply(data)
      }
      worker.onerror = fail
      worker.postMessage(question)
    }, fail)
    return () => {
      isWanted = false
      if (isBusy) end(starting)
    }
  }, [question])
  useEffect(() => () => end(idle.current), [])
}

/** A worker that could not be started has been reported already. */
const end = (starting: Promise<Worker> | undefined): void =>
  void starting?.then(
    worker => worker.terminate(),
    () => undefined,
  )
