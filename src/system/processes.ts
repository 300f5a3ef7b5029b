/** Looks at the processes of this host, any of which may end at any time, and sends them signals. */
import { readlinkSync, realpathSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { unlessThrows } from '../common/unlessThrows.ts'
import { namesIn, readIfThere, readText } from './optionalFiles.ts'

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
export const isOfUser = (pid: number, uid: number): boolean =>
  readText(`/proc/${pid}/status`).includes(`\nUid:\t${uid}\t`)

export const isOfRoot = (pid: number): boolean => isOfUser(pid, 0)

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

/** Files in /proc disappear when their process ends. */
export const linkOf = (path: string): string => unlessThrows(() => readlinkSync(path)) ?? ''

export const allPids = (): readonly number[] =>
  namesIn('/proc')
    .filter(name => /^\d+$/.test(name))
    .map(Number)

export const parentOf = (pid: number): number => Number(readText(`/proc/${pid}/stat`).split(') ').at(-1)?.split(' ')[1])

export const openedBy = (pid: number): readonly string[] =>
  namesIn(`/proc/${pid}/fd`).map(fd => linkOf(`/proc/${pid}/fd/${fd}`))

/** Does nothing if the process has ended. */
export function signal(pid: number, name: NodeJS.Signals): void {
  if (pid > 1) unlessThrows(() => process.kill(pid, name))
}

/**
 * The processes that listen on a Unix socket, also after its file was removed. Judge their owners: any account can add a row to that
 * table, by a line break in the name of a socket.
 */
export function listenersOn(path: string): readonly number[] {
  const folderOf = (one: string): string => unlessThrows(() => realpathSync(dirname(one))) ?? dirname(one)
  const rows = [...readText('/proc/net/unix').matchAll(/^(?:\S+ +){3}00010000 +(?:\S+ +){2}(\d+) (\/.*)$/gm)]
  const sockets = rows.flatMap(([, inode, bound = '']) =>
    basename(bound) === basename(path) && folderOf(bound) === folderOf(path) ? `socket:[${inode}]` : [],
  )
  return sockets.length === 0 ? [] : allPids().filter(pid => openedBy(pid).some(one => sockets.includes(one)))
}
