/** A running program whose input or output is too large for memory. */
import { PassThrough, type Readable, type Writable } from 'node:stream'
import { startProcess } from './program.ts'

export interface Streaming {
  readonly stdin: Writable
  readonly stdout: Readable
  /** Never rejects. `stderr` is only the end of what the program has said. */
  readonly ended: Promise<{ readonly code: number; readonly stderr: string }>
  /** Closes its input and its output. */
  stop(): void
}

export const mostErrorLength = 8_000

/** The program has a session of its own, so that it ends by its pipes, as one on another node does. */
export function streamProgram([file = '', ...args]: readonly string[]): Streaming {
  const child = startProcess(file, args, { stdio: 'pipe', detached: true })
  const stdin = (child.stdin ?? new PassThrough()).on('error', () => {}) // a program need not read its input
  const stdout = child.stdout ?? new PassThrough().end()
  let stderr = ''
  child.stderr?.on('data', (data: Buffer) => {
    stderr = (stderr + data).slice(-mostErrorLength)
  })
  return {
    stdin,
    stdout,
    ended: new Promise(resolve => {
      child.on('error', error => resolve({ code: 127, stderr: error.message }))
      child.on('close', code => resolve({ code: code ?? 1, stderr }))
    }),
    stop() {
      stdin.destroy()
      stdout.destroy()
    },
  }
}
