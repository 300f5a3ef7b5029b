/** The manual pages and the completion list every command, option and directive. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Command } from 'commander'
import { afterAll, describe, expect, test } from 'vitest'
import { leaves } from '../../../scripts/manual/commandPages.ts'
import { subcommands } from '../../../scripts/manual/completion.ts'
import { pages } from '../../../scripts/manual/pages.ts'
import { prose, roff } from '../../../scripts/manual/roff.ts'
import { directives } from '../../../src/config/directives.ts'
import { operationKeys } from '../../../src/config/operations.ts'
import { daemonOptions } from '../../../src/daemon/host/options.ts'
import { commands } from '../../../src/programs/commands.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const all = pages(file => readFileSync(join(root, file), 'utf8'), '1.2.3')
const pageOf = (name: string): string => all.get(name)!
const silent = { out: () => true, err: () => true, isTty: false, columns: () => 80, rows: () => 24, env: {} }
const program = commands({ ...silent, whenInterrupted: () => undefined }, () => undefined)

describe('tandem(8)', () => {
  test.each(leaves(program).map(({ words, command }) => [words.join(' '), command] as const))(
    'has %s',
    (path, command) => {
      const part = pageOf('tandem.8')
        .split(/^\.S[SH] /m)
        .find(one => one.startsWith(`${roff(path)}\n`))
      expect(part).toContain(roff(command.description()))
      for (const { flags, description } of command.options.filter(({ hidden }) => !hidden)) {
        expect(part).toContain(`\\fB${roff(flags)}\\fR\n${roff(description)}`)
      }
      for (const argument of command.registeredArguments) expect(part).toContain(roff(argument.description))
    },
  )

  test('lists the exit codes', () => expect(pageOf('tandem.8')).toContain('.SH EXIT STATUS\n.TP\n\\fB0\\fR\ndone\n'))

  test('has the text that --help prints after the options', () =>
    expect(pageOf('tandem.8')).toContain(roff('restoring the database by hand')))
})

test('tandemd(8) has every option', () => {
  for (const { name } of daemonOptions) expect(pageOf('tandemd.8')).toContain(`\\fB${roff(`--${name}`)}`)
  expect(daemonOptions.map(({ text }) => text).filter(text => !pageOf('tandemd.8').includes(roff(text)))).toEqual([])
})

describe('ha.cf(5)', () => {
  test.each(Object.keys(directives))('has %s once', name => {
    expect(
      pageOf('ha.cf.5tandem').match(new RegExp(`^\\\\fB${roff(name).replace(/\\/g, '\\\\')}\\\\fR`, 'gm')),
    ).toHaveLength(1)
  })

  test('has the text of every supported directive', () => {
    const texts = Object.values(directives).flatMap(({ support }) => (support.is === 'supported' ? support.manual : []))
    expect(texts.length).toBeGreaterThan(30)
    for (const text of texts) expect(pageOf('ha.cf.5tandem')).toContain(roff(text.split('\n')[0]!))
  })
})

test('agents.ini(5) has every key', () => {
  for (const { name, summary } of operationKeys) {
    expect(pageOf('agents.ini.5tandem')).toContain(`\\fB${roff(name)}\\fR`)
    expect(pageOf('agents.ini.5tandem')).toContain(roff(summary))
  }
})

test('no page shows a real key, which readers might copy', () =>
  expect(pageOf('authkeys.5tandem')).not.toMatch(/[0-9a-f]{64}/))

test('roff escapes text that looks like a request', () => {
  expect(roff(".so /etc/passwd\n'quoted'\n\\fBbold -x")).toBe('\\&.so /etc/passwd\n\\(aqquoted\\(aq\n\\efBbold \\-x')
})

test.each([...all].filter(([name]) => name.includes('.')))('%s fits into 80 columns', (_, text) => {
  // man does not wrap these lines, and indents them by 11 columns.
  const unwrapped = [...text.matchAll(/^\.nf\n(.*?)\n\.fi$/gms)].flatMap(([, lines = '']) => lines.split('\n'))
  expect(unwrapped.filter(line => line.replace(/\\(\(..|.)/g, '?').length > 69)).toEqual([])
})

test('lists, tables and commands in a help text become those of man', () => {
  const help = '\nSteps:\n  1. one\n     more\n  - point\n\n  all  every group\n\n  tandem arm  # done'
  expect(prose(help).split('\n')).toEqual([
    ...['.PP', 'Steps:', '.IP 1. 3', 'one more', '.IP \\(bu 3', 'point', '.TP', '\\fBall\\fR', 'every group'],
    ...['.PP', '.in +8', '.ti -4', 'tandem arm  # done', '.in', ''],
  ])
})

describe('completion in bash', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-completion-'))
  afterAll(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'tandem')
  writeFileSync(file, pageOf('tandem'))

  function complete(...words: readonly string[]): readonly string[] {
    const script = `source "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _tandem; printf "%s\\n" "\${COMPREPLY[@]}"`
    const out = execFileSync('bash', ['--norc', '-c', script, 'bash', file, 'tandem', ...words], { encoding: 'utf8' })
    return out.split('\n').filter(word => word !== '')
  }

  /** The options and sub-commands in the help of a command. */
  function helped(command: Command): readonly string[] {
    const lines = command.helpInformation().split('\n')
    const flags = lines.flatMap(line => /^ {2}(-\S.*?)( {2}|$)/.exec(line)?.[1]?.match(/(?<=^|, )--?[a-zA-Z-]+/g) ?? [])
    return [...flags, ...subcommands(command).map(one => one.name())]
  }

  test.each([
    ['', program] as const,
    ...leaves(program).map(({ words, command }) => [words.join(' '), command] as const),
  ])('offers after "tandem %s" the same as its help', (path, command) => {
    const words = path === '' ? [] : path.split(' ')
    const hidden = path === '' ? [] : ['-V', '--version']
    const offered = complete(...words, '').filter(word => !hidden.includes(word))
    expect(new Set(offered)).toEqual(new Set(helped(command).filter(word => !hidden.includes(word))))
  })

  test('completes sub-commands, also after options', () => {
    expect(complete('--no-color', 'agent', 'd')).toEqual(['describe'])
    expect(complete('maintenance', '')).toEqual(expect.arrayContaining(['on', 'off']))
  })

  test('completes groups and nodes of the running cluster', () => {
    const running = 'tandem() { [ "$*" = "names groups" ] && echo web db || echo alpha beta; }; '
    const script = `${running}source "$1"; COMP_WORDS=(tandem move '' ); COMP_CWORD=2; _tandem; echo "\${COMPREPLY[@]}"
      COMP_WORDS=(tandem move web --to ''); COMP_CWORD=4; _tandem; echo "\${COMPREPLY[@]}"
      COMP_WORDS=(tandem timeline w); COMP_CWORD=2; _tandem; echo "\${COMPREPLY[@]}"`
    const out = execFileSync('bash', ['--norc', '-c', script, 'bash', file], { encoding: 'utf8' }).split('\n')
    expect(out[0]).toMatch(/--to .*web db$/)
    expect(out[1]).toBe('alpha beta')
    expect(out[2]).toBe('web')
  })

  test('completes the values of an option, and folders', () => {
    expect(complete('check', '--format', '')).toEqual(['text', 'json', 'gcc'])
    expect(complete('check', '--config-dir', folder)).toEqual([folder])
    expect(complete('takeover', '--reason', '')).toEqual([])
  })
})
