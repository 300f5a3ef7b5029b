/**
 * The jobs and results of Mod-Gearman 5: lines of `key=value`, padded with zero bytes, encrypted with AES-256 in ECB mode, and
 * encoded in Base64. Without a key, they are only encoded.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto'
import { fieldsOf, type QueryJob, type QueryResult } from './querySocket.ts'

const [cipher, keyBytes, blockBytes] = ['aes-256-ecb', 32, 16]

/** The key in a key file: at most 32 bytes of its first line, padded with zero bytes. Undefined if that line is empty. */
export function keyOf(file: Buffer): Buffer | undefined {
  const line = file.toString('latin1', 0, keyBytes).replace(/[ \t\r]*(\n.*)?$/s, '')
  return line === '' ? undefined : Buffer.from(line.padEnd(keyBytes, '\0'), 'latin1')
}

/** Nagios does not tell a worker the host or the service of a check. So `host_name` carries an id, which the result repeats. */
export function encodeJob(job: QueryJob, id: string, resultQueue: string, key: Buffer | undefined): string {
  const text = Buffer.from(`type=service
result_queue=${resultQueue}
host_name=${id}
service_description=${job.command.split(' ')[0]}
core_time=${Date.now() / 1000}
timeout=${job.timeoutMs / 1000}
command_line=${job.command}
\n\n`)
  if (key === undefined) return text.toString('base64')
  const padded = Buffer.concat([text, Buffer.alloc(blockBytes - (text.length % blockBytes))])
  return createCipheriv(cipher, key, null).setAutoPadding(false).update(padded).toString('base64')
}

/** What the workers of Mod-Gearman write if they could not start a program. */
const notStarted = /^\w+: Return code of 12[67] is out of bounds|^\(?Could not start check in time/i

export interface WorkerAnswer {
  readonly id: string
  readonly result: QueryResult
  /** False if the worker lacks the program, or refused the job as too old. */
  readonly hasRun: boolean
}

/** Undefined if the data is no result, for example because the worker has another key. */
export function decodeAnswer(data: string, key: Buffer | undefined): WorkerAnswer | undefined {
  const bytes = Buffer.from(data, 'base64')
  const text = key === undefined ? bytes : createDecipheriv(cipher, key, null).setAutoPadding(false).update(bytes)
  const { host_name: id, return_code: code = '', output = '' } = fieldsOf(text.toString().split(/[\n\0]/))
  if (id === undefined || !/^\d{1,3}$/.test(code)) return undefined
  const stdout = output.replace(/\\([n\\])/g, (_, letter) => (letter === 'n' ? '\n' : '\\'))
  const hasRun = code !== '126' && code !== '127' && !notStarted.test(stdout)
  return { id, hasRun, result: { waitStatus: Math.min(Number(code), 255) << 8, stdout, stderr: '' } }
}
