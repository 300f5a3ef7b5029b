/** What tandemd does before its node starts: it chooses the settings, and opens the state file and the log. */

import { mkdirSync } from 'node:fs'
import type { Folders } from '../common/folders.ts'
import { listed } from '../common/words.ts'
import type { ConfigFiles } from '../config/inputs.ts'
import { renderProblems } from '../config/render.ts'
import { isUnsafe } from '../config/rootPrograms.ts'
import type { Settings } from '../config/settings.ts'
import { fileCloser } from '../files/closeFiles.ts'
import {
  changedFilesProblem,
  filesCopy,
  lineOf,
  oldFilesProblem,
  readPresent,
  settingsAtStart,
  takenBackProblem,
} from '../files/configuration.ts'
import { clocks } from '../system/clock.ts'
import { limitWaitForReader } from '../system/wholeOutput.ts'
import { heartbeatProgram } from './heartbeat/heartbeatProcess.ts'
import { attempt, fail } from './host/fatal.ts'
import { holdsResources } from './host/held.ts'
import { type Journal, openJournal } from './host/journal.ts'
import { type readOptions, version } from './host/options.ts'
import { keepSecrets, type Secrets } from './host/secrets.ts'
import { readInChild } from './reload/reader.ts'
import { savedOf } from './state/savedState.ts'
import { openStateFile } from './state/stateFile.ts'

export interface Dirs extends Folders {
  /** The folder with the socket of the heartbeat process. */
  readonly heartbeatDir: string
}

const closeEveryMs = 10_000

export type Startup = Awaited<ReturnType<typeof startUp>>

/** Ends the process if this node cannot start. */
export async function startUp(options: ReturnType<typeof readOptions>) {
  const dirs: Dirs = {
    configDir: options['config-dir'],
    stateDir: options['state-dir'],
    runDir: options['run-dir'],
    heartbeatDir: options['beat-dir'] ?? options['run-dir'],
  }
  const closeFiles = fileCloser(dirs.configDir)
  const closed = closeFiles()
  const first = readPresent(dirs.configDir, options.node)
  if (first.problems.length > 0)
    process.stderr.write(renderProblems(first.problems, first.files, { format: 'text', color: false }))
  const copy = filesCopy(dirs.stateDir)
  const stateFile = await openStateFile(dirs.stateDir)
  const holds = holdsResources(dirs.runDir)
  const initial = settingsAtStart(first, copy, options.node, holds, savedOf(stateFile.kept, clocks()))
  if (initial === undefined) return fail('not started: the files above have errors', 6)
  // A node that has run before must come back after a boot. Its status has these problems.
  const isNew = stateFile.kept.generation === 0 && copy.read() === undefined
  const refused = isNew ? first.problems.filter(one => one.isDoubt || isUnsafe(one)) : []
  if (refused.length > 0) {
    const codes = listed([...new Set(refused.map(({ code }) => code))])
    return fail(
      `not started: this node has never run, and its files have doubtful or unsafe lines; correct ${codes}, which "tandem check" shows`,
      6,
    )
  }
  limitWaitForReader()

  const beatProgram = options['beat-dir'] === undefined ? attempt(heartbeatProgram) : undefined
  attempt(() => mkdirSync(dirs.runDir, { recursive: true, mode: 0o755 }))
  const secrets = keepSecrets(initial.settings)
  secrets.add([...(first.settings?.groups ?? []), ...(initial.formerGroups ?? [])])
  const journal = openLog(initial.settings, secrets)
  const sayClosed = (texts: readonly string[]): void => {
    for (const text of texts) journal.say('WARN', text)
  }
  sayClosed(closed)
  setInterval(() => sayClosed(closeFiles()), closeEveryMs).unref()
  const notInForce = {
    new: () => undefined,
    old: () => oldFilesProblem(first.problems),
    changed: () => (initial.takenBack === undefined ? changedFilesProblem() : takenBackProblem(initial.takenBack)),
  }[initial.from]()
  if (initial.from !== 'old') journal.say('info', `Configuration validated. Starting tandem ${version}`)
  if (notInForce !== undefined) journal.say(...lineOf(notInForce))
  if (stateFile.refused !== undefined) return fail(`not started: ${stateFile.refused}`, 6)
  if (stateFile.trouble !== undefined) journal.say('ERROR', stateFile.trouble)

  return {
    dirs,
    journal,
    secrets,
    stateFile,
    /** The path of the heartbeat program; undefined: tandemd is a systemd unit, and systemd starts the heartbeat process. */
    beatProgram,
    /** The configuration files as they were at the start. */
    first,
    initial,
    notInForce,
    copy,
    /** Reads the files again, or checks these texts, or the files in another folder. */
    async read(isStrict: boolean, texts?: ConfigFiles, configDir = dirs.configDir) {
      sayClosed(closeFiles())
      const read = await readInChild({ configDir, node: options.node, isStrict, ...(texts && { texts }) })
      if ('settings' in read && read.settings !== undefined) secrets.add(read.settings.groups)
      return read
    },
  }
}

function openLog({ self, logging }: Settings, secrets: Secrets): Journal {
  const journal = openJournal(
    self,
    process.pid,
    () => new Date(),
    text => process.stdout.write(text),
    flush => setImmediate(flush),
    text => secrets.hide()(text),
  )
  process.on('exit', () => journal.flush()) // also after a crash: the last log lines show its cause
  journal.use(logging)
  return journal
}
