/** Configurations from practice with the expected output of `tandem check`. RETELL=1 writes the output to the files again. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { agentFacts } from '../../src/agents/builtins.ts'
import { describeSettings } from '../../src/cli/check/check.ts'
import type { ConfigFiles, HostFacts, SourceFile } from '../../src/config/inputs.ts'
import { readSettings } from '../../src/config/readSettings.ts'
import { exitCodeOf, renderProblems } from '../../src/config/render.ts'

const corpus = join(dirname(fileURLToPath(import.meta.url)), 'corpus')

interface HostFile {
  readonly nodeName?: string
  readonly interfaces?: readonly string[]
  readonly scripts?: readonly string[]
  readonly mode?: string
  readonly uid?: number
  readonly isSymlink?: boolean
  readonly programs?: readonly string[]
  /** Other files on the host with their permissions. */
  readonly files?: Readonly<Record<string, string>>
}

const ownedByRoot = (path: string, mode: string) => [{ path, uid: 0, gid: 0, mode: Number.parseInt(mode, 8) }]

function readIfThere(path: string): string | undefined {
  return existsSync(path) ? readFileSync(path, 'utf8') : undefined
}

function source(folder: string, name: string): SourceFile {
  return { name, text: readIfThere(join(corpus, folder, name)) }
}

function tell(folder: string): string {
  const about = JSON.parse(readIfThere(join(corpus, folder, 'host.json')) ?? '{}') as HostFile
  const { mode = '0600', uid = 0, isSymlink = false } = about
  const authKeys = { ...source(folder, 'authkeys'), mode: Number.parseInt(mode, 8), uid, isSymlink }
  const files: ConfigFiles = {
    haCf: source(folder, 'ha.cf'),
    haResources: source(folder, 'haresources'),
    authKeys,
    agentsIni: source(folder, 'agents.ini'),
  }
  const firstNode = /^\s*node[\s,]+([^\s,]+)/m.exec(files.haCf.text ?? '')?.[1]
  const host: HostFacts = {
    nodeName: about.nodeName ?? firstNode ?? 'localhost',
    hasScript: name => about.scripts?.includes(name),
    factsOf: agentFacts.factsOf,
    interfaces: about.interfaces,
    ...(about.programs && {
      programAt: path => (about.programs!.includes(path) ? ownedByRoot(path, '0755') : []),
    }),
    ...(about.files && {
      fileAt: path => (about.files![path] === undefined ? [] : ownedByRoot(path, about.files![path])),
    }),
  }
  const { settings, problems, notes } = readSettings(files, host)
  const said = renderProblems(problems, files, { format: 'text', color: false, notes })
  return [said, settings ? describeSettings(settings) : '', `exit code ${exitCodeOf(problems)}\n`]
    .filter(Boolean)
    .join('\n')
}

describe('corpus', () => {
  const folders = readdirSync(corpus).sort()

  test('has at least 20 configurations', () => expect(folders.length).toBeGreaterThanOrEqual(20))

  test.each(folders)('%s', folder => {
    const path = join(corpus, folder, 'expected.txt')
    const told = tell(folder)
    if (process.env['RETELL']) writeFileSync(path, told)
    expect(told).toBe(readIfThere(path))
  })
})
