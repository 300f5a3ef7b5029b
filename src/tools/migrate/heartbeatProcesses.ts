/** Finds the processes of Heartbeat on this host, and ends them so that they stop no resource. */
import { readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { readProcessStat } from '../../system/processes.ts'
import { within } from './within.ts'

const pidFile = '/run/heartbeat.pid'

/** The scripts with which Heartbeat starts and stops resources. If one were killed, its resource would be left half started. */
const resourceWork = /\/(harc|ResourceManager|mach_down|req_resource|ha\.d\/+rc\.d\/\S+)\b/
const resourceWorkMs = 15_000

interface Process {
  readonly pid: number
  readonly name: string
  readonly command: string
}

/** Files in /proc disappear when their process ends. */
function orEmpty<T>(read: () => T): T | '' {
  try {
    return read()
  } catch {
    return ''
  }
}

const textOf = (path: string): string => orEmpty(() => readFileSync(path, 'utf8'))
const namesIn = (folder: string): readonly string[] => orEmpty(() => readdirSync(folder)) || []

export const isAlive = (pid: number): boolean => !['Z', undefined].includes(readProcessStat(pid)?.state)

/** Does nothing if the process has ended. */
export function signal(pid: number, name: NodeJS.Signals): void {
  if (pid > 1) orEmpty(() => process.kill(pid, name))
}

/** The pid of Heartbeat's master process; undefined if Heartbeat does not run. */
export function heartbeatPid(): number | undefined {
  const pid = Number(textOf(pidFile))
  return textOf(`/proc/${pid}/comm`) === 'heartbeat\n' && isAlive(pid) ? pid : undefined
}

/** The process and all its descendants. Services are not among them: the scripts that started them have ended. */
export function processTree(master: number): readonly Process[] {
  const parents = namesIn('/proc')
    .filter(name => /^\d+$/.test(name))
    .map(name => ({
      pid: Number(name),
      parent: Number(textOf(`/proc/${name}/stat`).split(') ').at(-1)?.split(' ')[1]),
    }))
  const from = (pid: number): Process[] => [
    { pid, name: textOf(`/proc/${pid}/comm`).trim(), command: textOf(`/proc/${pid}/cmdline`).replaceAll('\0', ' ') },
    ...parents.filter(({ parent }) => parent === pid).flatMap(child => from(child.pid)),
  ]
  return from(master)
}

/** The watchdog device that the process has opened. ha.cf is no source for this: it may have changed since Heartbeat read it. */
export const watchdogOf = (pid: number): string | undefined =>
  namesIn(`/proc/${pid}/fd`)
    .map(fd => orEmpty(() => readlinkSync(`/proc/${pid}/fd/${fd}`)))
    .find(path => path.startsWith('/dev/watchdog'))

/**
 * Kills Heartbeat at a moment when it runs no resource script. Throws if there is no such moment; Heartbeat then runs on.
 *
 * @returns the processes of its `respawn` lines. They have got SIGTERM, as at a shutdown of Heartbeat, but may still run.
 */
export async function killHeartbeat(master: number): Promise<readonly number[]> {
  const tree = await within(resourceWorkMs, async () => {
    // A stopped master cannot start a script between the search and the kill.
    signal(master, 'SIGSTOP')
    const found = processTree(master)
    if (!found.some(({ command }) => resourceWork.test(command))) return found
    signal(master, 'SIGCONT')
    await sleep(100)
    return undefined
  })
  if (tree === undefined) throw new Error('Heartbeat is still starting or stopping resources')
  const own = tree.filter(({ name }) => name === 'heartbeat').map(({ pid }) => pid)
  const others = tree.map(({ pid }) => pid).filter(pid => !own.includes(pid))
  // The master is last: its children would notice its end, and begin an emergency shutdown.
  for (const pid of own.toReversed()) signal(pid, 'SIGKILL')
  for (const pid of others) signal(pid, 'SIGTERM')
  if (!(await within(5_000, () => !own.some(isAlive))))
    throw new Error(`process ${own.find(isAlive)} of Heartbeat does not end`)
  for (const file of [pidFile, '/run/lock/subsys/heartbeat']) rmSync(file, { force: true })
  return others
}

/** Waits for the programs of `respawn` lines, and kills those that ignore SIGTERM. tandemd starts them again. */
export async function awaitRespawned(pids: readonly number[]): Promise<void> {
  await within(2_000, () => !pids.some(isAlive))
  for (const pid of pids.filter(isAlive)) signal(pid, 'SIGKILL')
}
