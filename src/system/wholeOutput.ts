/**
 * Node.js queues what a full pipe does not take, and drops that queue at process.exit(). So each program lets this file do its
 * writes to pipes and files. While the program runs, they never wait for a slow reader. At its exit, they do.
 */
import { writeSync } from 'node:fs'
import type { Writable } from 'node:stream'

const retryMs = 10
/** One queue for both streams, so that they stay in order after `2>&1`. */
const waiting: { readonly fd: number; bytes: Buffer }[] = []
let isRetryDue = false
let limitMs = Number.POSITIVE_INFINITY
let exitAtMs: number | undefined
let onLost: (error: NodeJS.ErrnoException) => void = () => undefined

/** Call this first. Text that cannot be written, for example because its reader has gone, is dropped; for stdout, `tell` is called. */
export function keepOutputWhole(tell = onLost): void {
  onLost = tell
  for (const stream of [process.stdout, process.stderr]) if (!stream.isTTY) takeOver(stream, stream.fd)
  process.on('exit', () => {
    // Their handlers can no longer run. Without handlers, these signals end the wait.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.removeAllListeners(signal)
    exitAtMs = performance.now()
    flush()
  })
}

/** For a daemon that has begun its work: a reader that hangs must not keep its successor from starting. */
export function limitWaitForReader(ms = 1_000): void {
  limitMs = ms
}

function takeOver(stream: Writable, fd: number): void {
  stream._write = (chunk: Buffer | string, encoding, done) => {
    waiting.push({ fd, bytes: typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk })
    flush()
    done()
  }
}

function flush(): void {
  while (!writeWaiting()) {
    if (exitAtMs === undefined) return void retryLater()
    if (performance.now() - exitAtMs > limitMs) return
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs)
  }
}

function retryLater(): void {
  if (isRetryDue) return
  isRetryDue = true
  setTimeout(() => {
    isRetryDue = false
    flush()
  }, retryMs).unref()
}

/** Returns false if a pipe is full. */
function writeWaiting(): boolean {
  for (let next = waiting[0]; next !== undefined; next = waiting[0]) {
    try {
      next.bytes = next.bytes.subarray(writeSync(next.fd, next.bytes))
      if (next.bytes.length === 0) waiting.shift()
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return false
      waiting.shift()
      if (next.fd === process.stdout.fd) onLost(error as NodeJS.ErrnoException)
    }
  }
  return true
}
