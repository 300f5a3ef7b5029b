/** Generates the manual pages, the bash completion and debian/copyright for `scripts/deb.mjs`. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import about from '../../package.json' with { type: 'json' }
import { commands } from '../../src/programs/commands.ts'
import { clStatusPage, movePage, tandemdPage, tandemPage } from './commandPages.ts'
import { bashCompletion } from './completion.ts'
import { agentsIniPage, authKeysPage, haCfPage, haResourcesPage } from './filePages.ts'
import { gearmanPage } from './gearmanPage.ts'
import { writeInstalledManual } from './installed.ts'

/** A dummy terminal for `commands()`. Nothing is printed to it: this file only reads the help texts, and runs no command. */
const unusedTerminal = {
  out: () => true,
  err: () => true,
  isTty: false,
  columns: () => 80,
  rows: () => 24,
  env: {},
  whenInterrupted: () => undefined,
}

/** Writes all files into `folder`, and the installed manual beside it. `root` is the source tree, in which the programs have been built. */
export function writePages(root: string, folder: string, version?: string): void {
  const read = (file: string): string => readFileSync(join(root, file), 'utf8')
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text)
  mkdirSync(folder, { recursive: true })
  for (const [name, text] of pages(read, version)) write(name, text)
  write('copyright', copyright(JSON.parse(read('dist/meta.json')), root))
  writeInstalledManual(root, join(folder, '../manual'))
}

/**
 * The manual pages and the completion, by the name of their file.
 *
 * @param read returns the text of a file in the source tree.
 */
export function pages(read: (file: string) => string, version: string = about.version): ReadonlyMap<string, string> {
  const program = commands(unusedTerminal, () => undefined)
  const example = (name: string): string => read(`etc-examples/${name}`)
  return new Map([
    ['tandem.8', tandemPage(program, version)],
    ['tandemd.8', tandemdPage(version)],
    ['tandem-gearman.8', gearmanPage(version)],
    ['ha.cf.5tandem', haCfPage(version, example('ha.cf'))],
    ['haresources.5tandem', haResourcesPage(version, example('haresources'))],
    ['authkeys.5tandem', authKeysPage(version, example('authkeys'))],
    ['agents.ini.5tandem', agentsIniPage(version, example('agents.ini'))],
    ['cl_status.1', clStatusPage(version)],
    ['hb_takeover.1', movePage('hb_takeover', version)],
    ['hb_standby.1', movePage('hb_standby', version)],
    ['tandem', bashCompletion(program)],
  ])
}

const folderIn = /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/

/** The part of esbuild's metafile that is used here. */
export interface Metafile {
  readonly inputs: Readonly<Record<string, unknown>>
}

/** The sorted folders of the bundled packages. */
export function bundledFolders(metafile: Metafile): readonly string[] {
  const folders = Object.keys(metafile.inputs).map(path => folderIn.exec(path)?.[0])
  return [...new Set(folders.filter(folder => folder !== undefined))].sort()
}

/** Licences that allow distribution in our packages. Check the text of any other licence before you add it here. */
const allowed = new Set(['MIT', 'ISC', 'Apache-2.0', 'BSD-2-Clause', 'BSD-3-Clause', 'Unlicense'])
/** These name their authors and the MIT licence in package.json, but have no file with its text. */
const lackFile = new Set(['shell-escape', '@nodable/entities'])
const holderIn = /^\s*(?:copyright\s*)?(?:\(c\)|©|copyright)\s*(.*\S)/i

interface Licence {
  readonly name: string
  readonly version: string
  readonly license: string
  readonly text: string
  readonly holders: readonly string[]
}

/** The licence of a package. Throws if the package must not be distributed like this. */
export function licenceOf(folder: string): Licence {
  const about = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  const { name, version, license = about.licenses?.[0]?.type } = about
  if (lackFile.has(name) && license === 'MIT') {
    const mit = licenceOf(join(folder, name.startsWith('@') ? '../..' : '..', 'node-ssh')).text
    return { name, version, license, text: mit.slice(mit.indexOf('Permission')), holders: [about.author].flat() }
  }
  const file = readdirSync(folder).find(entry => /^licen[cs]e(\.(md|txt))?$/i.test(entry))
  if (!allowed.has(license))
    throw new Error(
      `${folder}: the licence "${license}" is not in the list of allowed licences in scripts/manual/pages.ts`,
    )
  if (file === undefined) throw new Error(`${folder}: no LICENSE file, which must be distributed with the package`)
  const text = readFileSync(join(folder, file), 'utf8').replaceAll('\r', '').trim()
  if (license === 'Unlicense') return { name, version, license, text, holders: ['none, public domain'] }
  const holders = text.split('\n').flatMap(line => holderIn.exec(line)?.[1] ?? [])
  if (holders.length === 0) throw new Error(`${folder}/${file}: no copyright holder found`)
  if (license === 'Apache-2.0' && readdirSync(folder).some(entry => /^notice/i.test(entry)))
    throw new Error(`${folder}: has a NOTICE file, which must be distributed too and is not supported here`)
  return { name, version, license, text, holders }
}

/**
 * Formats a text for a field of debian/copyright (DEP-5 format): each line begins with a space, and an empty line becomes a dot.
 */
const indented = (text: string): string =>
  text
    .split('\n')
    .map(line => (line.trim() === '' ? ' .' : ` ${line.trimEnd()}`))
    .join('\n')

/**
 * Turns a package name into a suffix for its licence name in debian/copyright. Each package needs its own licence name there, even
 * if two use the same licence, because the texts name different copyright holders.
 */
const suffixOf = (name: string): string => name.replace(/[^a-z0-9.]+/gi, '-').replace(/^-/, '')

/** The text of debian/copyright, in DEP-5 format. The paths in the metafile are relative to `root`. */
export function copyright(metafile: Metafile, root: string): string {
  const packages = bundledFolders(metafile).map(folder => ({ folder, ...licenceOf(join(root, folder)) }))
  const stanzas = packages.map(
    ({ folder, name, version, license, text, holders }) => `Files: ${folder}/*
Copyright: ${holders.join('\n           ')}
${license === 'Apache-2.0' ? 'License: Apache-2.0' : `License: ${license}-${suffixOf(name)}\n${indented(text)}`}
Comment: ${name} ${version}, bundled into the programs in /usr/lib/tandem/dist`,
  )
  return `Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/
Upstream-Name: Tandem

Files: *
Copyright: the Tandem developers
License: Apache-2.0

${stanzas.join('\n\n')}

License: Apache-2.0
 Licensed under the Apache License, Version 2.0. On Debian systems its text
 is in /usr/share/common-licenses/Apache-2.0.
`
}
