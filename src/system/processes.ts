/** Whether a process still runs, from /proc. */
import { readFileSync } from 'node:fs'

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
  try {
    return processStat(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return undefined
  }
}

/** The start time of a process; empty if there is no such process. */
export const startTimeOf = (pid: number): string => readProcessStat(pid)?.startTime ?? ''
