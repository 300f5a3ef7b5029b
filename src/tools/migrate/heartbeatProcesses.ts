/** Finds the processes of Heartbeat on this host, and ends them so that they stop no resource. */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { readText } from '../../system/optionalFiles.ts'
import { heartbeatPidFile } from '../../system/otherManagers.ts'
import { allPids, isAlive, openedBy, parentOf, signal } from '../../system/processes.ts'
import { within } from './within.ts'

/** The scripts with which Heartbeat starts and stops resources. If one were killed, its resource would be left half started. */
const resourceWork = /\/(harc|ResourceManager|mach_down|req_resource|ha\.d\/+rc\.d\/\S+)\b/
const resourceWorkMs = 15_000

interface Process {
  readonly pid: number
  readonly name: string
  readonly command: string
}

/** The process and all its descendants. Services are not among them: the scripts that started them have ended. */
export function processTree(master: number): readonly Process[] {
  const parents = allPids().map(pid => ({ pid, parent: parentOf(pid) }))
  const from = (pid: number): Process[] => [
    {
      pid,
      name: readText(`/proc/${pid}/comm`).trim(),
      command: readText(`/proc/${pid}/cmdline`).replaceAll('\0', ' '),
    },
    ...parents.filter(({ parent }) => parent === pid).flatMap(child => from(child.pid)),
  ]
  return from(master)
}

/** The watchdog device that the process has opened. ha.cf is no source for this: it may have changed since Heartbeat read it. */
export const watchdogOf = (pid: number): string | undefined =>
  openedBy(pid).find(path => path.startsWith('/dev/watchdog'))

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
  for (const file of [heartbeatPidFile, '/run/lock/subsys/heartbeat']) rmSync(file, { force: true })
  return others
}

/** Waits for the programs of `respawn` lines, and kills those that ignore SIGTERM. tandemd starts them again. */
export async function awaitRespawned(pids: readonly number[]): Promise<void> {
  await within(2_000, () => !pids.some(isAlive))
  for (const pid of pids.filter(isAlive)) signal(pid, 'SIGKILL')
}
