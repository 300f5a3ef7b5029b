/** Whether a process still runs, and signals to its group. */

import { unlessThrows } from '../common/unlessThrows.ts'
import { readIfThere, readText } from './optionalFiles.ts'

/** Fields of /proc/PID/stat, see proc(5). */
export interface ProcessStat {
  /** The state of the process as one letter. Z (zombie) means that it has ended. */
  readonly state: string
  /** When the process started, in clock ticks since boot. This tells it from a later process that gets the same pid. */
  readonly startTime: string
  /** The scheduling policy; 0 = the default one. */
  readonly policy: string
}

/** Parses /proc/PID/stat. The name of the program, in brackets, may itself contain blanks and brackets. */
export function processStat(text: string): ProcessStat {
  const fields = (text.split(') ').at(-1) ?? '').split(' ')
  return { state: fields[0] ?? '', startTime: fields[19] ?? '', policy: fields[38] ?? '' }
}

/** Reads /proc/PID/stat; undefined if there is no such process. */
export function readProcessStat(pid: number): ProcessStat | undefined {
  const text = readIfThere(`/proc/${pid}/stat`)
  return text === undefined ? undefined : processStat(text)
}

export const isAlive = (pid: number): boolean => !['Z', undefined].includes(readProcessStat(pid)?.state)

/** Any account can give a process any name. The real user counts, because a setuid program has root only as the effective one. */
export const isOfRoot = (pid: number): boolean => /^Uid:\s0\s/m.test(readText(`/proc/${pid}/status`))

/** The start time of a process; empty if there is no such process. */
export const startTimeOf = (pid: number): string => readProcessStat(pid)?.startTime ?? ''

/** The children of the main thread of a process, their children, and so on. */
export function descendantsOf(pid: number): readonly number[] {
  const children = readIfThere(`/proc/${pid}/task/${pid}/children`)?.match(/\d+/g) ?? []
  return children.map(Number).flatMap(child => [child, ...descendantsOf(child)])
}

/** Sends the signal to the process group `pid`. Returns false if no process is left in that process group. */
export const signalGroup = (pid: number, signal: NodeJS.Signals | 0): boolean =>
  unlessThrows(() => process.kill(-pid, signal)) ?? false
