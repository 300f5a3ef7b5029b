/**
 * Finds the processes that keep a file system busy, and signals them. Child processes read /proc for this, because reading the
 * entry of a hanging process can block.
 */

import type { Host } from '../base/host.ts'
import { unescapeOctal } from '../base/mountPaths.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import killProgram from './kill.pl' with { type: 'text' }
import type { Mount } from './mountinfo.ts'
import searchProgram from './users.pl' with { type: 'text' }

export interface MountUser {
  readonly pid: number
  /**
   * When the process started, in clock ticks since boot. Pids are reused, so only pid and start time together identify a process.
   */
  readonly startTime: string
  readonly uid: number
  readonly command: string
  /** The pids of the parent, the grandparent and so on, up to process 1. */
  readonly ancestors: readonly number[]
  /** How the process uses the file system: `cwd`, `root`, `exe`, `fd 3` (an open file), `map` (a file mapped into memory) or `socket`. */
  readonly how: string
  readonly path: string
}

export interface MountUsers {
  readonly processes: readonly MountUser[]
  /** Uses by the kernel itself: a swap file, the file behind a loop device, an NFS export. */
  readonly kernel: readonly string[]
  /** One process of each other mount namespace in which the file system is mounted too. */
  readonly namespaces: readonly { readonly pid: number; readonly command: string }[]
  /** The parent, grandparent and so on of the manager. These processes must not be killed. */
  readonly managerAncestors: readonly number[]
  /** True if the search for processes did not finish, usually because a process hangs in the kernel. */
  readonly cut: boolean
}

export async function findUsers(
  host: Host,
  request: PerlRequest,
  directory: string,
  mounts: readonly Pick<Mount, 'device'>[],
): Promise<MountUsers> {
  const devices = [...new Set(mounts.map(({ device }) => device))].join(',')
  const args = [String(process.pid), devices, directory]
  return readUsers((await runPerl(host, request, searchProgram, args, request.withinMs)).output)
}

/** Parses the output of `searchProgram`, even if the search did not finish. */
export function readUsers(output: string): MountUsers {
  const lines = output.split('\n').map(line => line.split(' '))
  // The output line `manager` lists the ancestors of tandemd, which must not be killed. If it is missing, return no process to
  // kill.
  const knowsManager = lines.some(([first]) => first === 'manager')
  const of = (word: string) => lines.filter(([first]) => first === word).map(([, ...rest]) => rest)
  return {
    processes: knowsManager ? of('user').map(readUser) : [],
    kernel: of('kernel').map(([text = '']) => unescapeOctal(text)),
    namespaces: of('namespace').map(([pid, command = '']) => ({ pid: Number(pid), command: unescapeOctal(command) })),
    managerAncestors: readNumbers(of('manager')[0]?.[0]),
    cut: of('end').length === 0,
  }
}

function readUser([
  pid,
  startTime = '',
  uid,
  command = '',
  ancestors,
  how = '',
  path = '',
]: readonly string[]): MountUser {
  return {
    pid: Number(pid),
    startTime,
    uid: Number(uid),
    command: unescapeOctal(command),
    ancestors: readNumbers(ancestors),
    how: how.replace(/^fd(\d)/, 'fd $1'),
    path: unescapeOctal(path),
  }
}

const readNumbers = (text = ''): readonly number[] => text.split(',').filter(Boolean).map(Number)

/** Sends the signal to these processes. Skips a process that has ended meanwhile, even if a new process has the same pid. */
export async function signalUsers(
  host: Host,
  resource: string,
  signal: 'TERM' | 'KILL',
  users: readonly MountUser[],
): Promise<void> {
  const processes = users.map(({ pid, startTime }) => `${pid}:${startTime}`)
  await runPerl(host, { resource, action: 'stop' }, killProgram, [signal, ...processes])
}
