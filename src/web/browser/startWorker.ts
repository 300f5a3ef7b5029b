/** Starts whatIf/worker.ts. The build puts its code into the page as text, so the browser compiles it only when it is needed. */
export function startWorker(): Worker {
  const source = document.getElementById('worker')!.textContent
  return new Worker(URL.createObjectURL(new Blob([source], { type: 'text/javascript' })))
}
