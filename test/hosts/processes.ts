/** What /proc says about a process. It may end at any moment, so nothing here throws: a number is then NaN, and a list empty. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

function attempt<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

export const procFile = (pid: number, name: string): string | undefined =>
  attempt(() => readFileSync(`/proc/${pid}/${name}`, 'utf8'))

export const procLink = (pid: number, name: string): string | undefined =>
  attempt(() => readlinkSync(`/proc/${pid}/${name}`))

/** The folder through which this machine reaches the files that the process sees. */
export const rootOf = (pid: number | undefined): string => `/proc/${pid}/root`

export const allPids = (): number[] => readdirSync('/proc').map(Number).filter(Number.isInteger)

/** Its words, with blanks between them. A zombie has none. */
export const commandOf = (pid: number): string => (procFile(pid, 'cmdline') ?? '').replaceAll('\0', ' ').trim()

export const processesWith = (text: string): number[] => allPids().filter(pid => commandOf(pid).includes(text))

/** Those of its main thread, also zombies. */
export const childrenOf = (pid: number): number[] =>
  (procFile(pid, `task/${pid}/children`)?.match(/\d+/g) ?? []).map(Number)

export const descendantsOf = (pid: number): number[] =>
  childrenOf(pid).flatMap(child => [child, ...descendantsOf(child)])

/** See proc(5). A tick is 10 ms. */
export function statOf(pid: number) {
  const [, name, rest] = /^\d+ \((.*)\) (.*)/s.exec(procFile(pid, 'stat') ?? '') ?? []
  if (rest === undefined) return undefined
  const field = (number: number): number => Number(rest.split(' ')[number - 3])
  return {
    name,
    state: rest.charAt(0),
    parent: field(4),
    flags: field(9),
    ownTicks: field(14) + field(15),
    endedChildrenTicks: field(16) + field(17),
    startTicks: field(22),
  }
}

/** A zombie counts as dead. */
export const isAlive = (pid: number): boolean => !'ZX'.includes(statOf(pid)?.state ?? 'X')

/** The last number in each of these lines of the file, such as `VmLck`. Sizes are in KiB. */
export function numbersOf(pid: number, file: 'status' | 'smaps_rollup', ...names: string[]): number[] {
  const text = procFile(pid, file) ?? ''
  return names.map(name => Number(RegExp(`^${name}:.*\\b(\\d+)`, 'm').exec(text)?.[1]))
}

/** The processor time of all its threads so far, exact to the nanosecond. */
export function cpuMsOf(pid: number): number {
  const msOf = (task: string): number => Number(procFile(pid, `task/${task}/schedstat`)?.split(' ')[0] ?? 0) / 1e6
  return attempt(() => readdirSync(`/proc/${pid}/task`))?.reduce((sum, task) => sum + msOf(task), 0) ?? Number.NaN
}
