/** Chooses the settings of this node: from the files in /etc/ha.d, or at a start perhaps from a stored copy of older files. */

import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { mkdir, rename, rm } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { adviseIn, typed } from '../common/advice.ts'
import { type Hide, hideNothing } from '../config/hider.ts'
import type { ConfigFiles, HostFacts, SourceFile } from '../config/inputs.ts'
import type { ConfigProblem } from '../config/problem.ts'
import { checkSettings, type Reading, readSettings } from '../config/readSettings.ts'
import { type Keys, keysAsBefore, type Settings } from '../config/settings.ts'
import { hiderOfFiles } from '../config/writtenSecrets.ts'
import type { Saved } from '../core/events.ts'
import { carriedStops, stopsInForce, wouldStart } from '../core/newFiles.ts'
import { carriedFailures } from '../core/newLines.ts'
import type { Level } from '../core/noteText.ts'
import type { Finding } from '../protocol/status.ts'
import { nowMs } from '../system/clock.ts'
import { syncFolder, writeAndSync } from '../system/durableFiles.ts'
import { readText } from '../system/optionalFiles.ts'
import { type OpenTrial, readOpenTrial } from './openTrial.ts'
import { factsIn, hostFacts, readFiles, scriptFinder } from './readFiles.ts'

export interface ReadFiles extends Reading {
  readonly files: ConfigFiles
}

export interface StartSettings {
  /** With `from` 'changed': why these very files were taken back. */
  readonly takenBack?: string | undefined
  /** The trial of these very files, if it had not ended. */
  readonly trial?: OpenTrial | undefined
  readonly settings: Settings
  /** The groups of the stored copy, if the saved state knows one by a name that `settings` has changed. */
  readonly formerGroups?: Settings['groups']
  /** For `tandem status`: the problems of the files that these settings come from. */
  readonly problems: readonly ConfigProblem[]
  /**
   * Where the settings come from. `new`: the present files. `old`: the stored copy of the last valid files, because the present
   * files have errors. `changed`: the stored copy too, because the present files have changed and must first pass the checks of a
   * reload. These checks are needed if this node runs resources, or if it remembers groups that must stay stopped.
   */
  readonly from: 'new' | 'old' | 'changed'
  /** The keys in the present authkeys file. A heartbeat process that has just started gets them if `settings` has none. */
  readonly presentKeys: Keys
}

/**
 * Reads the configuration files as they are now. `node` is the value of `--node`.
 *
 * @param texts are checked in place of the present texts.
 * @param isStrict doubtful lines are errors.
 */
export function readPresent(
  configDir: string,
  node: string | undefined,
  texts?: ConfigFiles,
  isStrict = false,
  more: Pick<HostFacts, 'parameterFaults'> = {},
): ReadFiles {
  const found = readFiles(configDir)
  const withText = (key: keyof ConfigFiles): SourceFile => ({ ...found[key]!, text: (texts ?? found)[key]?.text })
  const files = {
    haCf: withText('haCf'),
    haResources: withText('haResources'),
    authKeys: withText('authKeys'),
    agentsIni: withText('agentsIni'),
  }
  const read = isStrict ? checkSettings : readSettings
  return { files, ...read(files, { ...hostFacts(configDir, scriptFinder(configDir), node), ...more }) }
}

/**
 * Chooses the settings for a start; undefined: the node cannot start.
 *
 * An error in a file must not end running services. So if the files have errors, the stored copy of the last valid files is used. A
 * restart must not do what a reload would refuse. So the copy is also used if the files have changed, and this node runs resources
 * or would start a group that must stay stopped. If there is no copy, this node has never run, and errors in the files prevent the
 * start.
 *
 * The copy does not include authkeys. So if the copy is used and authkeys has changed or has errors, the settings have no keys. A
 * heartbeat process that is still running then keeps its current keys.
 */
export function settingsAtStart(
  { files, settings, problems }: ReadFiles,
  copy: FilesCopy,
  node: string | undefined,
  holdsResources: boolean,
  saved: Saved,
): StartSettings | undefined {
  const present = settings && ({ settings, problems, from: 'new', presentKeys: settings.keys } as const)
  const kept = copy.read()
  if (kept === undefined) return present
  if (present !== undefined && kept.keys === keysHash(present.presentKeys) && sameFiles(files, kept.files))
    return { ...present, trial: kept.trial }
  const hasBadKeys = problems.some(({ file, level }) => file === files.authKeys.name && level === 'error')
  // The stored files were valid when they took effect. Do not check again that their interfaces, scripts and password files exist:
  // some might be gone by now, and tandemd must start nevertheless.
  const { interfaces: _, settingsProblem: __, fileAt: ___, ...facts } = hostFacts(kept.folder, () => undefined, node)
  const host = { ...facts, factsOf: factsIn(dirname(files.haCf.name)) } // the copy has no resource.d
  const older = readSettings({ ...kept.files, authKeys: files.authKeys }, host, hasBadKeys ? keysAsBefore : undefined)
  if (older.settings === undefined) return present
  const was = older.settings.groups
  // A stop that still holds must be on disk under its new name before the files are used. A reload sees to that.
  const stops = stopsInForce(saved.operatorStops)
  const hasNewDoubt = problems.some(
    one => one.isDoubt && !older.problems.some(({ code, text }) => code === one.code && text === one.text),
  )
  const isHarmless = ({ groups }: Settings): boolean =>
    !holdsResources &&
    !hasNewDoubt &&
    wouldStart(saved, was, groups, nowMs()) === undefined &&
    carriedStops(stops, was, groups) === stops
  const takenBack = kept.takenBack?.files === filesHash(files) ? kept.takenBack.why : undefined
  if (present !== undefined && takenBack === undefined && isHarmless(present.settings))
    return carriedStops(saved.operatorStops, was, present.settings.groups) === saved.operatorStops &&
      carriedFailures(saved.failures, was, present.settings.groups) === saved.failures
      ? present
      : { ...present, formerGroups: was }
  const { keys } = older.settings
  const hasSameKeys = !hasBadKeys && kept.keys === keysHash(keys)
  const isSame = hasSameKeys && sameFiles(files, kept.files)
  return {
    settings: hasSameKeys ? older.settings : { ...older.settings, keys: keysAsBefore },
    // If the files are unchanged since they were valid, their errors come from a change of this host, such as a missing interface.
    // Report these errors.
    problems: isSame ? problems : older.problems,
    from: isSame ? 'new' : present === undefined ? 'old' : 'changed',
    presentKeys: keys,
    takenBack,
  }
}

const filesHash = ({ haCf, haResources, agentsIni }: ConfigFiles): string =>
  createHash('sha256')
    .update(JSON.stringify([haCf.text, haResources.text, agentsIni?.text]))
    .digest('hex')

/** The problem that `tandem status` shows after a change has been taken back. */
export const takenBackProblem = (why: string): Finding => ({
  level: 'error',
  code: 'FILES',
  text: `the changed configuration files are not in force on this node: ${why}`,
  ...adviseIn`correct haresources or write the former line again, then type "${typed('tandem push')}", or on each node "${typed('tandem reload')}"`,
})

export const heldBackProblem = (why: string): Finding => ({
  level: 'error',
  code: 'FILES',
  text: `the changed configuration files take effect by themselves, but not yet, because ${why}`,
  ...adviseIn`remove that cause; or write the former lines again, then type "${typed('tandem reload')}"`,
})

const sameFiles = (a: ConfigFiles, b: ConfigFiles): boolean =>
  a.haCf.text === b.haCf.text && a.haResources.text === b.haResources.text && a.agentsIni?.text === b.agentsIni?.text

/**
 * The problem that `tandem status` shows when the configuration files have errors, and an older copy of them is in use.
 *
 * @param problems the problems of the present files; at least one is an error.
 */
export function oldFilesProblem(problems: readonly ConfigProblem[]): Finding {
  const [first, ...more] = problems.filter(({ level }) => level === 'error')
  const rest = more.length === 0 ? '' : ` (and ${more.length} more)`
  return {
    level: 'error',
    code: 'FILES',
    text: `${problemPlace(first!)}: ${first!.text}${rest}: this node uses an older copy of its configuration files, and starts only groups that no other node can run`,
    ...adviseIn`type "${typed('tandem check')}", correct what it shows, then type "${typed('tandem reload')}"`,
  }
}

/**
 * The problem that `tandem status` shows when the files were changed while tandemd did not run.
 *
 * @param why the reason why the new files were refused; undefined: they have not been checked yet.
 */
export function changedFilesProblem(why?: string): Finding {
  if (why === undefined)
    return {
      level: 'warning',
      code: 'FILES',
      text: 'the configuration files were changed before tandemd started; the changes take effect as soon as this node has checked its resources and heard its peers',
    }
  const text = `the configuration files were changed before tandemd started, and the changes are not in force: ${why}`
  return {
    level: 'error',
    code: 'FILES',
    text,
    ...adviseIn`correct the files or remove the cause, then type "${typed('tandem reload')}"`,
  }
}

export const notCopiedText = (folder: string, error: Error): string =>
  `the configuration files could not be copied to ${folder} (${error.message}): if they have errors at the next start, tandemd uses an older copy or does not start; check that disk, then type: tandem reload`

/** The place of a problem, such as `/etc/ha.d/ha.cf:3:1`. A problem of a whole file has no line. */
export const problemPlace = ({ file, line, column }: Pick<ConfigProblem, 'file' | 'line' | 'column'>): string =>
  [file, ...(line > 0 ? [line, column] : [])].join(':')

/** Converts a problem that `tandem status` shows into the level and text of a log line. */
export const lineOf = ({ level, text, fix }: Finding): [Level, string] => [
  level === 'error' ? 'ERROR' : 'WARN',
  fix === undefined ? text : `${text}; ${fix}`,
]

/** Formats a problem of a configuration file for the log. After a reload by SIGHUP, the log is the only place that shows it. */
export const problemLine = (problem: ConfigProblem): string =>
  `${problemPlace(problem)}: [${problem.code}] ${problem.text}; ${problem.why}; fix: ${problem.fix}`

/**
 * The copy of the last valid configuration files, in the state folder. authkeys is not copied: a key that the administrator has
 * removed must not come back. Only a hash of the keys is stored.
 */
interface FilesCopy {
  /** The path of the copy, for messages. */
  readonly folder: string
  /** Reads the copy; undefined if there is none. */
  read(): StoredFiles | undefined
  /** Rejects with the reason when the copy cannot be written; the previous copy is then still there. */
  save(files: ConfigFiles, settings: Pick<Settings, 'self' | 'keys'>, beside?: BesideFiles): Promise<void>
}

export interface BesideFiles {
  readonly takenBack?: TakenBack | undefined
  readonly trial?: OpenTrial | undefined
}

/** Files with which a group did not run. A restart does not try them again. */
export interface TakenBack {
  readonly files: ConfigFiles
  readonly why: string
}

export interface StoredFiles {
  readonly folder: string
  readonly files: ConfigFiles
  /** `keysHash` of the keys that were in force. */
  readonly keys: string | undefined
  /** The hash of such files, and the reason. */
  readonly takenBack?: { readonly files: string; readonly why: string }
  readonly trial?: OpenTrial | undefined
}

/** A hash of the keys, with which a change can be detected without storing the keys themselves. */
export const keysHash = (keys: Keys): string => createHash('sha256').update(keysText(keys)).digest('hex')

const keysText = ({ send, secrets }: Keys): string =>
  JSON.stringify([send, ...[...secrets].sort(([a], [b]) => a - b).map(([id, secret]) => [id, ...secret])])

const keysFile = 'authkeys.sha256'
/** A line with the hash of the files, then the reason. */
const takenBackFile = 'taken-back'
const trialFile = 'trial.json'

export function filesCopy(stateDir: string): FilesCopy {
  const folder = join(stateDir, 'files')
  const [next, former] = [`${folder}.new`, `${folder}.old`]
  let last: Promise<void> = Promise.resolve()

  /** Replaces the whole folder, because the files belong together. After a crash the old or the new folder is there. */
  async function replace(texts: ReadonlyMap<string, string>): Promise<void> {
    await rm(next, { recursive: true, force: true })
    await mkdir(next, { mode: 0o700 })
    for (const [name, text] of texts) await writeAndSync(join(next, name), text)
    await syncFolder(next)
    if (existsSync(folder)) {
      await rm(former, { recursive: true, force: true })
      await rename(folder, former)
    }
    await rename(next, folder)
    await syncFolder(stateDir)
    await rm(former, { recursive: true, force: true })
  }

  return {
    folder,
    read() {
      const found = [folder, former].find(one => existsSync(join(one, 'ha.cf')))
      if (found === undefined) return undefined
      const keys = join(found, keysFile)
      const [hash, ...why] = readText(join(found, takenBackFile)).split('\n')
      return {
        folder: found,
        files: readFiles(found),
        keys: existsSync(keys) ? readFileSync(keys, 'utf8') : undefined,
        ...(hash && { takenBack: { files: hash, why: why.join(' ') } }),
        trial: readOpenTrial(join(found, trialFile)),
      }
    },
    save({ haCf, haResources, agentsIni }, { self, keys }, { takenBack, trial } = {}) {
      const texts = new Map([
        ['ha.cf', haCf.text ?? ''],
        ['haresources', haResources.text ?? ''],
        ['nodeinfo', `${self}\n`],
        [keysFile, keysHash(keys)],
        ...(takenBack ? [[takenBackFile, `${filesHash(takenBack.files)}\n${takenBack.why}`] as const] : []),
        ...(trial ? [[trialFile, JSON.stringify(trial)] as const] : []),
        ...(agentsIni?.text === undefined ? [] : [['agents.ini', agentsIni.text] as const]),
      ])
      const work = last.then(() => replace(texts))
      last = work.catch(() => undefined)
      return work
    },
  }
}

/** Hides the secrets of the files with which this node ran last. */
export function storedHider(stateDir: string): Hide {
  const stored = filesCopy(stateDir).read()
  return stored === undefined ? hideNothing : hiderOfFiles(stored.files)
}
