/** Where the control groups of the case `harm` are, and how their limits are written, with version 1 or 2. It creates nothing. */
import { existsSync, readFileSync } from 'node:fs'

export type Setting = readonly [file: string, text: string]

export interface ControlGroups {
  /** The folders of the group that has the hosts and their loads: one for each hierarchy. */
  readonly ofHosts: readonly string[]
  /** The group of the services with a processor quota. No host is in it: a quota may forbid real-time priority. */
  readonly ofOthers: string
  /** To be written before the folders are made. */
  readonly controllers: readonly Setting[]
  /** Undefined lifts the limit. */
  memoryLimit(bytes: number | undefined): Setting[]
  /** What the group uses of memory, without the file pages that the kernel can drop. */
  fixedBytes(): number
  /** Drops the file pages that are not locked. Version 2 reports an error, because it finds less than is asked for. */
  readonly dropPages: readonly Setting[]
  /** @param device major:minor */
  diskSpeed(device: string, bytesInSecond: number): Setting[]
  quota(percentOfCore: number): Setting[]
}

const top = '/sys/fs/cgroup'
const read = (file: string): string => readFileSync(file, 'utf8')

function fixedBytes(folder: string, usage: string): number {
  const filePages = [...read(`${folder}/memory.stat`).matchAll(/^(?:in)?active_file (\d+)/gm)]
  return filePages.reduce((rest, [, bytes]) => rest - Number(bytes), Number(read(`${folder}/${usage}`)))
}

/** At the top, because a group that has processes, such as that of this one, cannot give controllers to its children. */
function version2(name: string): ControlGroups {
  const [hosts, others] = [`${top}/${name}`, `${top}/${name}-others`]
  return {
    ofHosts: [hosts],
    ofOthers: others,
    controllers: [[`${top}/cgroup.subtree_control`, '+memory +io +cpu']],
    memoryLimit: bytes => [[`${hosts}/memory.max`, String(bytes ?? 'max')]],
    fixedBytes: () => fixedBytes(hosts, 'memory.current'),
    dropPages: [[`${hosts}/memory.reclaim`, '4G']],
    diskSpeed: (device, speed) => [[`${hosts}/io.max`, `${device} rbps=${speed} wbps=${speed}`]],
    quota: percent => [[`${others}/cpu.max`, `${percent * 1000} 100000`]],
  }
}

/** Below the groups of this process, so that their limits still apply. */
function version1(name: string): ControlGroups {
  const below = (controller: string): string => {
    const [, own] = RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)`, 'm').exec(read('/proc/self/cgroup')) ?? []
    if (own === undefined) throw new Error(`this machine has no control groups for ${controller}`)
    // A container sees only its own part of the hierarchy.
    return `${top}/${controller}${existsSync(`${top}/${controller}${own}`) ? own : ''}/${name}`
  }
  const [memory, disk, others] = [below('memory'), below('blkio'), below('cpu')]
  return {
    ofHosts: [memory, disk],
    ofOthers: others,
    controllers: [],
    memoryLimit: bytes => [[`${memory}/memory.limit_in_bytes`, String(bytes ?? -1)]],
    fixedBytes: () => fixedBytes(memory, 'memory.usage_in_bytes'),
    dropPages: [[`${memory}/memory.force_empty`, '0']],
    diskSpeed: (device, speed) =>
      ['read', 'write'].map(way => [`${disk}/blkio.throttle.${way}_bps_device`, `${device} ${speed}`]),
    quota: percent => [[`${others}/cpu.cfs_quota_us`, String(percent * 1000)]],
  }
}

export const controlGroups = (name: string): ControlGroups =>
  existsSync(`${top}/cgroup.controllers`) ? version2(name) : version1(name)

/** The settings as commands of a shell. */
export const asScript = (settings: readonly Setting[]): string =>
  settings.map(([file, text]) => `echo '${text}' >'${file}'\n`).join('')

/** A command that runs the words after it in these groups. */
export const inGroups = (folders: readonly string[]): string[] => [
  ...['sh', '-ec', `${asScript(folders.map(folder => [`${folder}/cgroup.procs`, '0']))}exec "$@"`],
  'sh',
]
