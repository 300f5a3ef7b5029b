/** Starts the built server of the page, and reads its answers and its use of memory and processor. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { type IncomingHttpHeaders, type RequestOptions, request } from 'node:http'
import { type AddressInfo, createServer } from 'node:net'
import { resolve } from 'node:path'
import { numbersOf } from '../hosts/processes.ts'

export const tandem = resolve('bin/tandem')

export interface PageServer {
  /** Ends with a slash. */
  readonly url: string
  readonly port: number
  readonly process: ChildProcess
  close(): Promise<void>
}

function serverOf(process: ChildProcess, port: number): PageServer {
  const ended = once(process, 'exit')
  const close = async (): Promise<void> => {
    process.kill('SIGKILL')
    await ended
  }
  return { url: `http://127.0.0.1:${port}/`, port, process, close }
}

/**
 * Starts bin/tandem-page as systemd does, with a socket that listens on loopback already.
 * @param runDir the run folder of a tandemd, such as `runDir` of a `TestNode`.
 */
export async function startServer(runDir: string, options: readonly string[] = [], port = 0): Promise<PageServer> {
  const socket = createServer().listen(port, '127.0.0.1')
  await once(socket, 'listening')
  const { fd } = (socket as unknown as { _handle: { fd: number } })._handle
  const script = 'LISTEN_PID=$$ LISTEN_FDS=1 exec bin/tandem-page --idle 600 "$@"'
  const child = spawn('sh', ['-c', script, 'sh', '--run-dir', runDir, ...options], {
    stdio: ['ignore', 'inherit', 'inherit', fd],
  })
  const server = serverOf(child, (socket.address() as AddressInfo).port)
  socket.close()
  return server
}

/** Starts `tandem page` on a free port. */
export async function startCommand(runDir: string): Promise<PageServer> {
  const child = spawn(tandem, ['--run-dir', runDir, 'page', '--listen', '127.0.0.1:0'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const [line] = await once(child.stdout, 'data')
  return serverOf(child, Number(/127\.0\.0\.1:(\d+)/.exec(String(line))![1]))
}

export interface Got {
  readonly code: number
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
  readonly text: string
}

/** Unlike `fetch`, this can send any header, and does not unpack the answer. */
export async function get({ port }: PageServer, path: string, options: RequestOptions = {}): Promise<Got> {
  const [response] = await once(request({ host: '127.0.0.1', port, path, agent: false, ...options }).end(), 'response')
  const body = Buffer.concat(await response.toArray())
  return { code: response.statusCode, headers: response.headers, body, text: body.toString() }
}

export interface Stream {
  readonly code: number
  /** All that has arrived so far. */
  text(): string
  close(): void
}

/** Reads `/events`, as an open page does. */
export async function openStream({ port }: PageServer): Promise<Stream> {
  const asked = request({ host: '127.0.0.1', port, path: '/events', agent: false }).end()
  const [response] = await once(asked, 'response')
  let text = ''
  response
    .on('error', () => undefined)
    .on('data', (chunk: Buffer) => {
      text += chunk
    })
  return { code: response.statusCode, text: () => text, close: () => asked.destroy() }
}

/**
 * The memory of a process in MiB. Most of its RSS is the program `node`, which all Node.js processes share. Here many processes
 * share it, so the PSS is lower than on a real node. `onNode` is the PSS if only tandemd and tandem-beat share it.
 */
export function memoryOf(pid: number): {
  readonly rss: number
  readonly pss: number
  readonly own: number
  readonly onNode: number
} {
  const [rss = 0, pss = 0, own = 0] = numbersOf(pid, 'smaps_rollup', 'Rss', 'Pss', 'Anonymous').map(kib => kib / 1024)
  return { rss, pss, own, onNode: own + (rss - own) / 3 }
}
