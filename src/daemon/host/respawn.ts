/**
 * Runs the programs of the lines `respawn USER PROGRAM ARGS` in ha.cf. Each starts with tandemd, and again one second after it
 * has ended, except after exit code 100.
 */
import type { ChildProcess } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { shownCommand } from '../../config/secretParts.ts'
import type { Respawn } from '../../config/settings.ts'
import { readText } from '../../system/optionalFiles.ts'
import { signalGroup, startTimeOf } from '../../system/processes.ts'
import { findProgram, startProcess, withDefaultLimits } from '../../system/program.ts'
import type { Journal } from './journal.ts'

const pauseMs = 1_000
/** Heartbeat's exit code for "do not start me again". */
const stopCode = 100

export interface Respawned {
  /** Sets the `respawn` lines that are in force. The programs of unchanged lines go on running. */
  use(lines: readonly Respawn[]): void
  stop(): void
}

/** First ends the `respawn` programs left over from a killed tandemd, so that none runs twice. `use` then starts them. */
export function keepRespawning(runDir: string, journal: Pick<Journal, 'say'>): Respawned {
  const pidFile = join(runDir, 'respawn.pids')
  const children = new Map<string, ChildProcess>()
  let wanted: ReadonlyMap<string, Respawn> = new Map()
  endLeftOver(pidFile)

  function start(name: string): void {
    const line = wanted.get(name)
    if (line === undefined || children.has(name)) return
    const { user, program, args } = line
    // runuser(1) sets uid, gid and groups as at a login; for root that is not needed.
    const words = user === 'root' ? [program, ...args] : ['runuser', '-u', user, '--', program, ...args]
    // The program must not inherit the priority and the limits of tandemd. If it is missing, the error of `spawn` says so best.
    const [first = '', ...rest] = words
    const [file, fileArgs] = findProgram(first) ? withDefaultLimits(first, rest) : [first, rest]
    const child = startProcess(file, fileArgs, {
      stdio: 'ignore',
      detached: true,
      cwd: '/',
      env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' },
    })
    children.set(name, child)
    savePids()
    journal.say('info', `Starting "${shownCommand(program, args)}" as ${user}`)
    const end = (what: string, again: boolean): void => {
      if (children.get(name) !== child) return
      children.delete(name)
      savePids()
      journal.say('WARN', `Managed ${program} ${what}.`)
      if (again) setTimeout(() => start(name), pauseMs)
    }
    child.on('error', error => end(`could not be started: ${error.message}`, true))
    child.on('exit', (code, signal) => end(`exited with ${signal ?? `return code ${code}`}`, code !== stopCode))
  }

  function savePids(): void {
    const pids = [...children.values()].flatMap(({ pid }) => (pid === undefined ? [] : `${pid} ${startTimeOf(pid)}\n`))
    // If the run folder is full and tandemd is killed now, the next one cannot end these programs.
    unlessThrows(() => writeFileSync(pidFile, pids.join(''), { mode: 0o600 }))
  }

  function use(lines: readonly Respawn[]): void {
    wanted = new Map(lines.map(line => [JSON.stringify(line), line]))
    for (const [name, { pid }] of [...children].reverse()) {
      if (wanted.has(name)) continue
      children.delete(name)
      if (pid !== undefined) signalGroup(pid, 'SIGTERM')
    }
    savePids()
    for (const name of wanted.keys()) start(name)
  }

  return { use, stop: () => use([]) }
}

function endLeftOver(pidFile: string): void {
  for (const line of readText(pidFile).split('\n')) {
    const [pid = '', time = ''] = line.split(' ')
    if (Number(pid) > 1 && time !== '' && startTimeOf(Number(pid)) === time) signalGroup(Number(pid), 'SIGTERM')
  }
}
