/** Looks at the processes of this host, any of which may end at any time. */
import { readlinkSync } from 'node:fs'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { namesIn, readText } from '../../system/optionalFiles.ts'
import { readProcessStat } from '../../system/processes.ts'

/** Files in /proc disappear when their process ends. */
export const linkOf = (path: string): string => unlessThrows(() => readlinkSync(path)) ?? ''

export const allPids = (): readonly number[] =>
  namesIn('/proc')
    .filter(name => /^\d+$/.test(name))
    .map(Number)

export const parentOf = (pid: number): number => Number(readText(`/proc/${pid}/stat`).split(') ').at(-1)?.split(' ')[1])

/** Any account can give a process any name. The real user counts, because a setuid program has root only as the effective one. */
export const isOfRoot = (pid: number): boolean => /^Uid:\s0\s/m.test(readText(`/proc/${pid}/status`))

export const openedBy = (pid: number): readonly string[] =>
  namesIn(`/proc/${pid}/fd`).map(fd => linkOf(`/proc/${pid}/fd/${fd}`))

export const isAlive = (pid: number): boolean => !['Z', undefined].includes(readProcessStat(pid)?.state)

/** Does nothing if the process has ended. */
export function signal(pid: number, name: NodeJS.Signals): void {
  if (pid > 1) unlessThrows(() => process.kill(pid, name))
}
