/** The files of the configuration folder that all nodes share, in a form that can be compared and sent to another node. */

import { createHash, type Hash } from 'node:crypto'
import { createReadStream, existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { filesWithSettings, modeFor } from '../config/secretFiles.ts'
import { ownRound } from '../system/clock.ts'
import { writeDurably } from '../system/durableFiles.ts'
import { editableText, savedLike } from './editing.ts'

export interface SharedFile {
  readonly base64: string
  /** Permission bits, such as 0o644. */
  readonly mode: number
}

/** Files by their path in the configuration folder, such as `resource.d/web`. Null: the file does not exist. */
export type FileSet = Readonly<Record<string, SharedFile | null>>
/** The result of `versionOf` for each file. */
export type Versions = Readonly<Record<string, string>>

/** The files that tandemd reads at a start or reload. */
export const settingsFiles = ['ha.cf', 'haresources', 'authkeys', 'agents.ini']

export const isScript = (name: string): boolean => name.startsWith('resource.d/')
/** The text with LF as line end, to be read or edited. */
export const textOf = (file: SharedFile | null | undefined): string =>
  editableText(Buffer.from(file?.base64 ?? '', 'base64'))
/** The file with a new text, in its own encoding and with its own line ends. */
export const withText = (file: SharedFile, text: string): SharedFile => ({
  ...file,
  base64: savedLike(Buffer.from(file.base64, 'base64'), text).toString('base64'),
})

/** Two files have the same version if their contents are equal, and both or neither are executable. */
export const versionOf = (file: SharedFile | null | undefined): string =>
  file ? hashFor(file.mode).update(file.base64).digest('hex') : 'missing'

const hashFor = (mode: number): Hash => createHash('sha256').update(`${mode & 0o100} `)

export const versionsOf = (files: FileSet): Versions =>
  Object.fromEntries(Object.entries(files).map(([name, file]) => [name, versionOf(file)]))

/** Reads those of the settings files, the scripts and the files in `more` that exist. Skips the backups of editors, dpkg and rpm. */
export const readShared = (configDir: string, more: readonly string[] = []): FileSet =>
  readNamed(configDir, [...sharedNames(configDir), ...more])

function sharedNames(configDir: string): readonly string[] {
  const folder = join(configDir, 'resource.d')
  const scripts = (existsSync(folder) ? readdirSync(folder).sort() : []).filter(
    name => !/^[.#]|~$|\.dpkg-|\.rpm(new|save|orig)$/.test(name),
  )
  return [...settingsFiles, ...scripts.map(name => `resource.d/${name}`)]
}

/** A larger file is read in pieces, between which tandemd does its other work. */
const atOnceBytes = 256 * 1024

/** Like `versionsOf(readShared(...))`, for tandemd: a large file neither holds it up nor fills its memory. */
export async function presentVersions(configDir: string): Promise<Versions> {
  const versions: Record<string, string> = {}
  for (const name of sharedNames(configDir)) {
    const path = join(configDir, name)
    const facts = statSync(path, { throwIfNoEntry: false })
    if (!facts?.isFile()) continue
    const pieces = facts.size > atOnceBytes ? createReadStream(path, 'base64') : [readFileSync(path, 'base64')]
    const hash = hashFor(facts.mode)
    for await (const piece of pieces) hash.update(piece)
    versions[name] = hash.digest('hex')
    await ownRound()
  }
  return versions
}

/** Reads those of the files that exist. */
export function readNamed(configDir: string, names: readonly string[]): FileSet {
  return Object.fromEntries(
    names.flatMap(name => {
      const path = join(configDir, name)
      const facts = statSync(path, { throwIfNoEntry: false })
      return facts?.isFile() ? [[name, { base64: readFileSync(path, 'base64'), mode: facts.mode & 0o777 }]] : []
    }),
  )
}

/**
 * Writes or removes the files, each so that it survives a power loss. Scripts come first and ha.cf last, so that no file is there
 * before what it refers to. A symbolic link stays, and its target is replaced.
 */
export async function writeShared(configDir: string, files: FileSet): Promise<void> {
  const rank = (name: string): number => ['haresources', 'ha.cf'].indexOf(name)
  for (const [name, file] of Object.entries(files).sort(([a], [b]) => rank(a) - rank(b))) {
    const path = join(configDir, name)
    if (file === null) {
      await rm(path, { force: true })
      continue
    }
    await mkdir(dirname(path), { recursive: true, mode: 0o755 })
    const target = existsSync(path) ? realpathSync(path) : path
    const next = join(dirname(target), `.${basename(target)}.${process.pid}.new`)
    await writeDurably(
      target,
      Buffer.from(file.base64, 'base64'),
      next,
      undefined,
      modeFor(name, filesWithSettings.includes(name) ? textOf(file) : '', file.mode),
    )
  }
}

/** The name of a file that has neither the version in `from` nor that in `to`, because it was edited in the meantime. */
export function editedSince(configDir: string, from: Versions, to: FileSet): string | undefined {
  const present = readShared(configDir, Object.keys(from))
  return Object.keys(from).find(name => {
    const version = versionOf(present[name])
    return version !== from[name] && !(name in to && version === versionOf(to[name]))
  })
}
