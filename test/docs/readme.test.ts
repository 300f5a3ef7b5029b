/** Checks the documentation: every link has a target, the example files have no mistakes, and every command exists. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Command } from 'commander'
import { describe, expect, test } from 'vitest'
import { agentFacts } from '../../src/agents/builtins.ts'
import { readSettings } from '../../src/config/readSettings.ts'
import { commands } from '../../src/programs/commands.ts'
import { deadLinks } from './links.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const read = (name: string): string => readFileSync(join(root, name), 'utf8')
const notOurs = new Set(['node_modules', 'dist', '.git'])
const documents = readdirSync(root, { withFileTypes: true })
  .filter(entry => !notOurs.has(entry.name))
  .flatMap(entry =>
    entry.isDirectory()
      ? readdirSync(join(root, entry.name), { recursive: true, encoding: 'utf8' }).map(name => join(entry.name, name))
      : [entry.name],
  )
  .filter(name => name.endsWith('.md'))

/** The indented block that begins with this line. */
function block(text: string, first: RegExp): string {
  const lines = text.split('\n')
  const from = lines.findIndex(line => first.test(line))
  expect(from, `no block that begins with ${first}`).toBeGreaterThan(-1)
  const to = lines.findIndex((line, index) => index > from && !line.startsWith('    '))
  return lines
    .slice(from, to)
    .map(line => line.slice(4))
    .join('\n')
}

describe('the example files of docs/tasks/install.md, with agents.ini of docs/reference/configuration.md', () => {
  const page = read('docs/tasks/install.md')
  const { settings, problems } = readSettings(
    {
      haCf: { name: 'ha.cf', text: block(page, /^ {4}node alpha beta/) },
      haResources: { name: 'haresources', text: block(page, /^ {4}alpha name=/) },
      authKeys: { name: 'authkeys', text: `auth 1\n1 sha256 ${'5c'.repeat(32)}\n`, mode: 0o600, uid: 0 },
      agentsIni: { name: 'agents.ini', text: block(read('docs/reference/configuration.md'), /^ {4}\[default\]/) },
    },
    { nodeName: 'alpha', hasScript: () => true, factsOf: agentFacts.factsOf },
  )

  test('have no problem', () => expect(problems).toEqual([]))

  test('have the settings that the page describes', () => {
    expect(settings?.timing).toMatchObject({
      keepaliveMs: 1000,
      warntimeMs: 3000,
      deadtimeMs: 10_000,
      initdeadMs: 60_000,
    })
    expect(settings?.links).toHaveLength(3)
    expect(settings?.splitPolicy).toBe('ask')
    expect(settings?.groups.map(group => group.homes[0])).toEqual(['alpha'])
  })
})

test('the README is short', () => {
  expect(read('README.md').split('\n').length).toBeLessThanOrEqual(150)
})

const program = commands(
  {
    out: () => true,
    err: () => true,
    isTty: false,
    columns: () => 80,
    rows: () => 24,
    env: {},
    whenInterrupted: () => undefined,
  },
  () => undefined,
)

/** Returns the calls of `tandem` in code that have an unknown command or option. With `on|off`, both words must exist. */
function unknownCalls(text: string): readonly string[] {
  const code = [...text.matchAll(/^ {4}.*$|`[^`\n]+`/gm)].map(([part]) => part.replace(/ # .*$/, ''))
  const calls = code.flatMap(part => [...part.matchAll(/(?:^ {4}|`|[$;(&] ?)tandem ([^`;&>)]+)/g)])
  return calls
    .map(([, words = '']) => words.split(' | ')[0]!.trim())
    .filter(words => !isCall(program, words.replace(/[[\]]/g, '')))
}

function isCall(from: Command, text: string): boolean {
  const words = text.split(/\s+/)
  const flags = words.filter(word => word.startsWith('-')).flatMap(word => word.split('|'))
  let at: Command | undefined = from
  while (at !== undefined && at.commands.length > 0) {
    const word = words.shift()
    if (word === undefined) return true // `tandem agent` alone means all its subcommands
    if (word.startsWith('-')) continue
    const below: readonly (Command | undefined)[] = word
      .split('|')
      .map(name => at?.commands.find(one => one.name() === name))
    if (below.includes(undefined)) return false
    at = below[0]
  }
  const options = [...from.options, ...(at?.options ?? [])]
  return flags.every(flag => options.some(({ long, short }) => flag === long || flag === short))
}

test('the checks below detect a dead link and an unknown command', () => {
  const text =
    '# One `x`\n[a](README.md) [b](docs/gone.md) [c](#one-x) [d](#two) [e](README.md#gone) [f](https://x.org/)\n'
  expect(deadLinks(join(root, 'README.md'), text)).toEqual(['docs/gone.md', '#two', 'README.md#gone'])
  const calls =
    '`tandem status`, `tandem statsu`, `tandem move G --too beta`\n\n    tandem check && tandem reload --hard   # now\n'
  expect(unknownCalls(calls)).toEqual(['statsu', 'move G --too beta', 'reload --hard'])
})

describe.each(documents)('%s', name => {
  const text = read(name)

  test('has no dead link', () => expect(deadLinks(join(root, name), text)).toEqual([]))

  test('names only commands that exist', () => {
    const scripts = Object.keys(JSON.parse(read('package.json')).scripts)
    const named = [...text.matchAll(/npm run ([a-z:-]+)/g)].map(([, script = '']) => script)
    expect(named.filter(script => !scripts.includes(script))).toEqual([])
    expect(unknownCalls(text)).toEqual([])
  })

  test('names only files that exist', () => {
    const named = [...text.matchAll(/`((?:src|test|scripts|docs|bench|etc-examples|bin)\/[\w./-]*)`/g)]
    expect(named.map(([, path = '']) => path).filter(path => !existsSync(join(root, path)))).toEqual([])
  })
})
