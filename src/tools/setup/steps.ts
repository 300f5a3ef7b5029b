/** Changes on nodes that can be shown before they are made, and that are undone if a later one fails. */

import { basename, dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { caught, Failure, failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { withoutSecrets } from '../../common/secretText.ts'
import { shellWord } from '../../common/shellWord.ts'
import { printable, withoutKeys } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { withoutCheckSecrets } from '../../config/checkSecrets.ts'
import { filesWithSettings, hasSecrets, modeFor } from '../../config/secretFiles.ts'
import { shownName } from '../../config/secretParts.ts'
import { failureOf, notFinished, type Remote, type Result, type RunOptions } from '../../remote/remote.ts'
import { type Terminal, wrap } from '../../system/terminal.ts'
import { shell, withTrust } from './shell.ts'

/** What a function `why…` has found against something, and what to type. Undefined: nothing. An error is thrown instead. */
export type WhyNot = string | undefined

/**
 * An undo is a shell script, so that a later call of the command can run it after a power cut. It must work whether the step has run
 * wholly, partly or not at all, and also a second time.
 */
export interface Undo {
  (): Promise<void>
  /** It may know more after the step than before. */
  readonly script: () => string
}

export interface Step {
  readonly node: string
  /** What the step does, as in `install the package nginx`. */
  readonly says: string
  /** More about it, which only the plan shows. */
  readonly details?: string | undefined
  /** A step that can take long ends early after `interrupt`. */
  readonly run: (interrupt?: AbortSignal) => Promise<void>
  /** Missing if the step changes nothing. */
  readonly undo?: Undo | undefined
  /** It destroys data that the user has given up. No undo brings them back. */
  readonly erases?: boolean
  /** A short plan names it too, because it changes more than the administrator would expect. */
  readonly isNotable?: boolean
}

/** For a step that starts or stops a service. */
export const patient: RunOptions = { timeoutMs: 900_000 }

/** For a step whose time grows with the data. */
export const endless: RunOptions = { timeoutMs: 14 * 24 * 3_600_000 }

/** A script that has `args` as $1, $2 and so on. */
export const withArgs = (text: string, args: readonly string[]): string =>
  `set -- ${args.map(shellWord).join(' ')}\n${text}`

/** The field `undo` of a step. A function gives a script that depends on what the step has found. */
export function undoneBy(
  remote: Remote,
  text: string | (() => string),
  args: readonly string[] = [],
): { readonly undo: Undo } {
  const now = (): string => withArgs(typeof text === 'function' ? text() : text, args)
  return { undo: Object.assign(() => secretScript(remote, now()), { script: now }) }
}

/** Runs a shell script on the node, with `args` as $1, $2 and so on. */
type Script<T> = (remote: Remote, text: string, args?: readonly string[], options?: RunOptions) => Promise<T>

const resultOf: Script<Result> = (remote, text, args = [], options = {}) =>
  remote.run(['sh', '-ec', text, 'sh', ...args], options)

/**
 * Returns the lines that the script prints, without empty ones. Unless it ends with 0, throws a `Failure` with its last words. Neither has
 * control characters, because a service may have chosen the text.
 */
export const printedLines: Script<string[]> = async (...call) => {
  const result = await resultOf(...call)
  const linesOf = (said: string): string[] => said.split('\n').map(line => printable(line.replace(/\r$/, '')))
  if (result.code === 0) return linesOf(result.stdout).filter(line => line !== '')
  const isComplete = result.code !== notFinished.timedOut && result.stderr.trim() !== ''
  throw new Failure(
    isComplete ? linesOf(withoutSecrets(result.stderr.trim())).slice(-5).join('\n') : printable(failureOf(result)),
  )
}

/** The same, where the lines do not matter. */
export const script: Script<void> = async (...call) => void (await printedLines(...call))

/** For a script that may have a password, as an undo with the former text of a file. Each user of the node can read a command line. */
export const secretScript = (remote: Remote, text: string): Promise<void> =>
  script(remote, 'text=$(cat); eval "$text"', [], { ...patient, input: text })

/** Runs a program whose failure is an answer. A lost connection is none, so that throws. */
export async function resultIfReached(remote: Remote, argv: readonly string[], options?: RunOptions): Promise<Result> {
  const result = await remote.run(argv, options)
  if (result.code === notFinished.lost) throw new Failure(failureOf(result))
  return result
}

/** Whether a script that tests something ends with 0. One that is cut off has not said no, so that throws. */
export const isTrue: Script<boolean> = async (...call) => {
  const result = await resultOf(...call)
  if (result.code === notFinished.lost || result.code === notFinished.timedOut) throw new Failure(failureOf(result))
  return result.code === 0
}

/** The values of the lines `KEY VALUE` with this key. */
export const valuesOf = (lines: readonly string[], key: string): string[] =>
  lines.flatMap(line => (line.startsWith(`${key} `) ? line.slice(key.length + 1) : []))

/** The further fields of the lines that begin with this key. Tabs separate them. */
export const rowsOf = (lines: readonly string[], key: string): string[][] =>
  lines.flatMap(line => (line.startsWith(`${key}\t`) ? [line.split('\t').slice(1)] : []))

/** Calls `tick` each second, until the work has ended or `tick` returns false. The failure of the work is left to the caller. */
export async function whileWorking(work: Promise<void>, tick: () => Promise<boolean>): Promise<void> {
  const ended = Promise.allSettled([work])
  while (!(await Promise.race([ended, sleep(1_000, false, { ref: false })])) && (await tick()));
}

/** The steps as a list for each node. */
export function renderSteps(steps: readonly Step[]): string {
  const linesOf = (node: string): string[] =>
    steps
      .filter(step => step.node === node)
      .map(({ says, details }) => [...wrap(says, 90), ...wrap(details ?? '', 90)])
      .flatMap(lines => lines.map((line, at) => `  ${at === 0 ? '-' : ' '} ${line}\n`))
  return [...new Set(steps.map(({ node }) => node))].map(node => `On ${node}:\n${linesOf(node).join('')}`).join('')
}

/**
 * For commands that keep no record. Runs the steps in order, and prints each. After a failure or Ctrl-C it undoes them in reverse order, and throws the failure
 * together with what could not be undone.
 */
export async function runOrUndo(steps: readonly Step[], terminal: Terminal): Promise<void> {
  const interrupt = new AbortController()
  terminal.whenInterrupted(() => {
    interrupt.abort()
    terminal.err('\ntandem: please wait until this step has ended; then all steps are undone\n')
  })
  const begun: Step[] = []
  const failed = await caught(runSteps(steps, terminal, interrupt.signal, begun))
  if (failed) throw failure`${failed.message}\n${await undo(begun, terminal)}`
}

/** Runs the steps in order, until one fails or is interrupted. Adds each to `begun` before it runs. */
export async function runSteps(
  steps: readonly Step[],
  terminal: Terminal,
  interrupt?: AbortSignal,
  begun: Step[] = [],
): Promise<void> {
  for (const step of steps) {
    terminal.out(`${step.node}: ${step.says}\n`)
    begun.push(step)
    const failed = await caught(step.run(interrupt))
    if (interrupt?.aborted) throw failure`interrupted`
    if (failed) throw failure`this step has failed on ${step.node}: ${step.says}\n${failed.message}`
  }
}

async function undo(steps: readonly Step[], terminal: Terminal): Promise<string> {
  const left: string[] = []
  for (const { node, says, undo } of steps.toReversed()) {
    if (undo === undefined) continue
    terminal.out(`${node}: undo: ${says}\n`)
    const failed = await caught(undo())
    if (failed) left.push(`  on ${node}: ${says} (${failed.message.split('\n').at(-1)})`)
  }
  return left.length === 0 ? 'All changes were undone.' : `Undo these steps by hand:\n${left.join('\n')}`
}

/** The content of each text file on the node, undefined for a missing one. */
export async function readTexts(remote: Remote, paths: readonly string[]): Promise<(string | undefined)[]> {
  const each = `for path; do if [ -e "$path" ]; then printf +; read_file "$path"; fi; printf '\\0'; done`
  const result = await resultOf(remote, withTrust(each), paths)
  if (result.code !== 0) throw failure`cannot read files on ${remote.name}: ${failureOf(result)}`
  return result.stdout.split('\0', paths.length).map(text => (text === '' ? undefined : text.slice(1)))
}

export interface NewFile {
  readonly path: string
  readonly text: string
  /** Octal, as in `600`. */
  readonly mode: string
  /** Default: root. */
  readonly owner?: string
}

/** A file of /etc/ha.d, which only root can read if it has a secret. */
export const configFile = (name: string, text: string, mode = 0o644): NewFile => ({
  path: `${usualFolders.configDir}/${name}`,
  text,
  mode: modeFor(name, text, mode).toString(8),
})

/** The files for a plan: those with settings, and those that all may read. */
export const renderFiles = (files: readonly NewFile[]): string =>
  files
    .filter(
      ({ path, mode, text }) => text.trim() !== '' && (mode === '644' || filesWithSettings.includes(basename(path))),
    )
    .map(({ path, text }) => {
      const hide = (line: string): string => withoutCheckSecrets(line).replace(/[^\s[\]]+/g, shownName)
      const shown = hasSecrets(basename(path), text)
        ? text.replace(/.+/g, line => withoutSecrets(hide(line)))
        : withoutKeys(text)
      return `${path}\n${shown.replace(/^(?=.)/gm, '    ')}`
    })
    .join('')

export function writeFiles(remote: Remote, files: readonly NewFile[]): Promise<void> {
  const args = files.flatMap(({ path, mode, text, owner = '' }) => [path, mode, `${Buffer.byteLength(text)}`, owner])
  return script(remote, shell('write-files'), args, { input: files.map(({ text }) => text).join('') })
}

/** For `withTrust`: gives a file its former text, or removes it if it had none. */
export const restoreLine = (path: string, text: string | undefined): string =>
  text === undefined ? `remove ${shellWord(path)}` : `filter_file ${shellWord(path)} '' printf %s ${shellWord(text)}`

/**
 * Writes files to disk. The undo brings back the files that were there.
 * @param before their texts now, by path.
 */
export function writeStep(
  remote: Remote,
  says: string,
  filesNow: () => readonly NewFile[],
  before: ReadonlyMap<string, string | undefined>,
): Step {
  const restore = ({ path }: NewFile): string => restoreLine(path, before.get(path))
  return {
    node: remote.name,
    says,
    run: () => writeFiles(remote, filesNow()),
    ...undoneBy(remote, withTrust(filesNow().toReversed().map(restore).join('\n'))),
  }
}

/** A file that is replaced, such as a haresources without ha.cf, is kept beside the new one. */
export async function filesStep(
  { remote }: { readonly remote: Remote },
  filesNow: () => readonly NewFile[],
): Promise<Step> {
  const files = filesNow()
  const texts = await readTexts(
    remote,
    files.map(({ path }) => path),
  )
  const kept = files.flatMap(({ path, text }, at): NewFile[] =>
    texts[at] === undefined || texts[at] === text ? [] : [{ path: `${path}.old`, text: texts[at], mode: '600' }],
  )
  const names = (some: readonly NewFile[]): string => listed(some.map(({ path }) => basename(path)))
  const places = [...new Set(files.map(({ path }) => dirname(path)))].map(
    folder => `${names(files.filter(({ path }) => dirname(path) === folder))} in ${folder}`,
  )
  const keeps = kept.length === 0 ? '' : `; keep what is there as ${names(kept)}`
  const before = new Map(files.map(({ path }, at) => [path, texts[at]]))
  return writeStep(remote, `write ${places.join(', and ')}${keeps}`, () => [...kept, ...filesNow()], before)
}
