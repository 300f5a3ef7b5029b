/** Processor time and memory of the processes on a host. */
import { readdirSync } from 'node:fs'
import { type Host, processesOf } from '../test/hosts/host.ts'
import { peek } from '../test/hosts/shell.ts'

/** The processes of the host, without those that keep the namespaces open. */
function measuredPids(host: Host): number[] {
  const helpers = /^(sh -c |cat$|nsenter |unshare )/
  return processesOf(host)
    .filter(one => !helpers.test(one.command) && one.pid !== host.power?.init)
    .map(one => one.pid)
}

/** Processor time of all processes since their start, with their ended children. Process 1 is included for the ended orphans. */
export function processorSeconds(host: Host): number {
  return [...measuredPids(host), host.power?.init ?? 0].reduce((sum, pid) => sum + secondsOf(pid), 0)
}

/** Processor time of one process, exact to the nanosecond, plus that of its ended children in steps of 10 ms. */
export function secondsOf(pid: number): number {
  const stat = peek(`/proc/${pid}/stat`)?.split(') ')[1]?.split(' ') ?? []
  const own = threadStats(pid).reduce((sum, stats) => sum + Number(stats.split(' ')[0]) / 1e9, 0)
  return own + (Number(stat[13] ?? 0) + Number(stat[14] ?? 0)) / 100 // cutime and cstime, in 1/100 s
}

/** The file schedstat of each thread. */
function threadStats(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap(task => peek(`/proc/${pid}/task/${task}/schedstat`) ?? [])
  } catch {
    return []
  }
}

export interface Memory {
  readonly pssKib: number
  readonly dirtyKib: number
  readonly processes: number
}

export function memoryOf(host: Host): Memory {
  const sum = { pssKib: 0, dirtyKib: 0, processes: 0 }
  for (const pid of measuredPids(host)) {
    const text = peek(`/proc/${pid}/smaps_rollup`)
    if (text === undefined) continue
    sum.pssKib += Number(/^Pss:\s+(\d+)/m.exec(text)?.[1] ?? 0)
    sum.dirtyKib += Number(/^Private_Dirty:\s+(\d+)/m.exec(text)?.[1] ?? 0)
    sum.processes++
  }
  return sum
}
