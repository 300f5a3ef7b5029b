/** Looks at the processes of this host, any of which may end at any time. */
import { readlinkSync } from 'node:fs'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { namesIn, readText } from '../../system/optionalFiles.ts'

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
