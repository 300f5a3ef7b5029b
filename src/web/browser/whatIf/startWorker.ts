let url: Promise<string> | undefined

/** The build puts the code of whatIf/worker.ts into the page as compressed text, so it costs no time until it is needed. */
async function unpack(): Promise<string> {
  const bytes = Uint8Array.from(atob(document.getElementById('worker')!.textContent), letter => letter.charCodeAt(0))
  const source = await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).text()
  return URL.createObjectURL(new Blob([source], { type: 'text/javascript' }))
}

export async function startWorker(): Promise<Worker> {
  url ??= unpack()
  return new Worker(await url)
}
