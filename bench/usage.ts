/** Processor time and memory of the processes on a host. */
import { type Host, processesOf } from '../test/hosts/host.ts'
import { cpuMsOf, numbersOf, statOf } from '../test/hosts/processes.ts'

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
  return (cpuMsOf(pid) || 0) / 1000 + (statOf(pid)?.endedChildrenTicks ?? 0) / 100
}

export interface Memory {
  readonly pssKib: number
  readonly dirtyKib: number
  readonly processes: number
}

export function memoryOf(host: Host): Memory {
  const sum = { pssKib: 0, dirtyKib: 0, processes: 0 }
  for (const pid of measuredPids(host)) {
    const [pssKib, dirtyKib] = numbersOf(pid, 'smaps_rollup', 'Pss', 'Private_Dirty')
    if (Number.isNaN(pssKib)) continue
    sum.pssKib += pssKib!
    sum.dirtyKib += dirtyKib!
    sum.processes++
  }
  return sum
}
