/**
 * Programs on this host: where they are, which package has them, who can change them, what they inherit when started, and
 * whether they still run.
 */
import { ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  lstatSync,
  openSync,
  readFileSync,
  readlinkSync,
  readSync,
  realpathSync,
  statSync,
} from 'node:fs'
import { getPriority, setPriority } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { type Installer, installCommand, installerOf, serviceAdvice } from '../common/packages.ts'
import type { Owned } from '../config/inputs.ts'

export const fixedPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/**
 * The whole environment of a started program. Variables of the manager (NODE_*, NOTIFY_SOCKET, LISTEN_*, ...) are not passed on.
 */
export function fixedEnvironment(more: Readonly<Record<string, string>> = {}): Record<string, string> {
  return { PATH: fixedPath, LC_ALL: 'C', ...more }
}

/**
 * Like `spawn`, but never throws: each failure arrives as the event `error`. After a failure the child may have no streams,
 * whatever `stdio` says.
 */
export function startProcess(file: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  try {
    return spawn(file, args, options)
  } catch (error) {
    // Too little memory, for example.
    const notStarted = new ChildProcess()
    notStarted.kill = () => false // the child has no pid, so the real `kill` could signal an unrelated process
    process.nextTick(() => notStarted.emit('error', error))
    return notStarted
  }
}

/** Searches `fixedPath` as execvp(3) would. */
export function findProgram(file: string): string | undefined {
  const candidates = file.startsWith('/') ? [file] : fixedPath.split(':').map(folder => join(folder, file))
  return candidates.find(isExecutable)
}

export function isExecutable(path: string): boolean {
  try {
    // Most paths do not exist, and an exception is slow.
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

const beginningBytes = 65_536

/** The first 64 KiB of a file as text; empty if it cannot be read. */
export const beginningOf = (path: string): string => beginningBytesOf(path).toString()

export function beginningBytesOf(path: string): Buffer {
  try {
    const fd = openSync(path, 'r')
    try {
      const buffer = Buffer.alloc(beginningBytes)
      return buffer.subarray(0, readSync(fd, buffer, 0, beginningBytes, 0))
    } finally {
      closeSync(fd)
    }
  } catch {
    return Buffer.alloc(0)
  }
}

/** The file checks with which resolve.ts looks for scripts and systemd units on this host. */
export const filesHere = { isExecutable, exists: existsSync }

/**
 * The command that starts a program with the default umask, priority and limits. The manager runs with different ones, which its
 * children would otherwise inherit.
 *
 * @param keepsNice the caller uses `resetNice` instead, which saves a process.
 */
export function withDefaultLimits(
  file: string,
  args: readonly string[],
  keepsNice = false,
): readonly [string, readonly string[]] {
  const reset = [...resets(keepsNice)]
  if (reset.length === 0) return [file, args]
  return ['/bin/sh', ['-c', `${reset.join('; ')}; exec "$@"`, 'sh', file, ...args]]
}

/** Gives a child the default priority. What it has started by now keeps that of the manager, so this suits only short checks. */
export function resetNice(pid: number): void {
  try {
    setPriority(pid, 0)
  } catch {
    // The child has ended, or the manager has a lower priority and no right to raise it.
  }
}

function* resets(keepsNice: boolean): Generator<string> {
  if (!/^Umask:\s*0022$/m.test(readSelf('status'))) yield 'umask 022'
  // bin/tandemd turns core dumps off for the manager, and saves the original limit (blocks, or `unlimited`) in this variable.
  const core = process.env['TANDEM_CORE_LIMIT'] ?? '0'
  if (/^(unlimited|[1-9]\d*)$/.test(core)) yield `ulimit -S -c ${core}`
  // Node.js raises its limit of open files, but a program that uses select(2) breaks above 1024. The launchers in bin/ save the limit
  // that they were given.
  const files = /^[1-9]\d*$/.exec(process.env['TANDEM_FILE_LIMIT'] ?? '')?.[0] ?? '1024'
  const raised = /^Max open files +(\d+)/m.exec(readSelf('limits'))?.[1]
  if (Number(raised) > Number(files)) yield `ulimit -S -n ${files}`
  if (readSelf('oom_score_adj') !== '0') yield 'echo 0 2>/dev/null >/proc/self/oom_score_adj'
  if (processStat(readSelf('stat')).policy !== '0') yield 'chrt -o -p 0 $$ >/dev/null 2>&1'
  if (!keepsNice && getPriority() !== 0) yield 'renice -n 0 -p $$ >/dev/null 2>&1'
}

function readSelf(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'utf8').trim()
  } catch {
    return '0'
  }
}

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

const mostLinks = 40

/**
 * Returns owner and mode of a file and of all its parent folders, following symbolic links. The owner of any of these folders could
 * replace the file. Empty if it does not exist or cannot be read.
 */
export function ownedOf(path: string): readonly Owned[] {
  const folders = new Set<string>()
  let file = path
  try {
    for (let links = 0; links < mostLinks; links++) {
      for (const folder of foldersAbove(realpathSync(dirname(file)))) folders.add(folder)
      if (!lstatSync(file).isSymbolicLink()) return [file, ...folders].map(readOwner)
      file = resolve(realpathSync(dirname(file)), readlinkSync(file))
    }
  } catch {
    // The file is missing or cannot be read, so there are no owners to check.
  }
  return []
}

const foldersAbove = (folder: string): readonly string[] =>
  folder === '/' ? ['/'] : [folder, ...foldersAbove(dirname(folder))]

function readOwner(path: string): Owned {
  const { uid, gid, mode } = lstatSync(path)
  return { path, uid, gid, mode: mode & 0o7777 }
}

// The Debian packages of programs and OCF agents, so that messages can say what to install.

export const ownInstaller = (): Installer => installerOf(existsSync)

/** The command that installs a package on this host. The package is given by its name in Debian. */
export const toInstall = (name: string): string => installCommand(ownInstaller(), name)

/** The package of a program, by its name without the folder. */
const programs: Readonly<Record<string, string>> = {
  arping: 'iputils-arping',
  drbdadm: 'drbd-utils',
  drbdsetup: 'drbd-utils',
  'fsck.ext2': 'e2fsprogs',
  'fsck.ext3': 'e2fsprogs',
  'fsck.ext4': 'e2fsprogs',
  ip: 'iproute2',
  mariadb: 'mariadb-client',
  'mariadb-binlog': 'mariadb-client',
  'mariadb-dump': 'mariadb-client',
  modprobe: 'kmod',
  mount: 'mount',
  'mount.ceph': 'ceph-common',
  'mount.cifs': 'cifs-utils',
  'mount.glusterfs': 'glusterfs-client',
  'mount.nfs': 'nfs-common',
  mysql: 'default-mysql-client',
  mysqlbinlog: 'default-mysql-client',
  mysqldump: 'default-mysql-client',
  perl: 'perl',
  rsync: 'rsync',
  ss: 'iproute2',
  ssh: 'openssh-client',
  'ssh-keygen': 'openssh-client',
  systemctl: 'systemd',
  umount: 'mount',
}

/** The Debian package that contains the OCF agents of each provider. */
const ocfAgents: Readonly<Record<string, string>> = {
  heartbeat: 'resource-agents',
  linbit: 'drbd-utils',
  pacemaker: 'pacemaker-resource-agents',
}

const lookUp = <T>(table: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined

/**
 * Returns, for example, `arping is not installed; apt-get install iputils-arping`.
 * @param program its name or path.
 */
export function notInstalled(program: string): string {
  const from = lookUp(programs, program.slice(program.lastIndexOf('/') + 1))
  return `${program} is not installed${from === undefined ? '' : `; ${toInstall(from)}`}`
}

/** Tells the operator how to install a missing service. The name of the unit may end in `.service`. */
export const installService = (unit: string): string =>
  serviceAdvice(ownInstaller(), unit.replace(/\.service$/, '')) ?? 'install the package that provides it'

export const knowsService = (name: string): boolean => serviceAdvice(ownInstaller(), name) !== undefined

/** Tells the operator how to install the OCF agents of a provider. */
export function installOcf(provider: string): string {
  const found = lookUp(ocfAgents, provider)
  return found === undefined ? 'install the package that provides it' : toInstall(found)
}
