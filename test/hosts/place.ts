/**
 * A network namespace without a name. A keeper process holds it open and waits for the end of its standard input.
 * When this program ends for any reason, its pipes close, the keepers end, and the kernel removes the namespaces.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface, type Interface } from 'node:readline'

export interface Place {
  /** The path of the network namespace, for setns and nsenter. */
  readonly netns: string
  /** The keeper process. `ip link ... netns PID` moves an interface to this namespace. */
  readonly pid: number
  close(): Promise<void>
}

export async function newPlace(): Promise<Place> {
  const keeper = await startReady(['unshare', '--net', 'sh', '-c', 'ip link set lo up; echo ready; exec cat'])
  const pid = keeper.process.pid ?? 0
  return { netns: `/proc/${pid}/ns/net`, pid, close: () => endInput(keeper.process) }
}

/** The command line that runs `argv` in this network namespace. */
export function inNetwork(place: Place, argv: readonly string[]): string[] {
  return ['nsenter', `--net=${place.netns}`, ...argv]
}

export interface Started {
  readonly process: ChildProcess
  readonly lines: Interface
}

/** Starts a program and waits until it prints "ready". Any other first line, or its end, is an error. */
export async function startReady(argv: readonly string[]): Promise<Started> {
  const [file = '', ...args] = argv
  const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'pipe'] })
  child.stdin.on('error', () => {}) // the program has ended
  let errorText = ''
  child.stderr.on('data', (chunk: Buffer) => {
    errorText = (errorText + chunk.toString()).slice(-2000)
  })
  const lines = createInterface({ input: child.stdout })
  const first = await Promise.race([
    once(lines, 'line').then(([line]) => String(line)),
    once(child, 'close').then(() => `ended: ${errorText.trim()}`),
  ])
  if (first !== 'ready') {
    child.kill('SIGKILL')
    throw new Error(`${argv.slice(0, 6).join(' ')} ...: ${first}`)
  }
  return { process: child, lines }
}

/** Ends a program by closing its standard input. Kills it if it still runs after 2 s. */
export async function endInput(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const ended = once(child, 'exit')
  child.stdin?.end()
  const killTimer = setTimeout(() => child.kill('SIGKILL'), 2000)
  await ended
  clearTimeout(killTimer)
}
