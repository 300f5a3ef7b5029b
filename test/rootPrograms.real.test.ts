/** Finds the shell and Perl programs, most of which run as root, and has `shellcheck` and `perl -c` check each one. */
import { spawnSync } from 'node:child_process'
import { lstatSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { shell as setupScript } from '../src/tools/setup/shell.ts'
import { needs } from './needs.ts'

interface Program {
  readonly name: string
  readonly text: string
}

/** Without links, which would repeat a program. */
const filesIn = (folder: string): Program[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map(name => join(folder, name))
    .filter(name => lstatSync(name).isFile())
    .map(name => ({ name, text: readFileSync(name, 'utf8') }))

/** The sections of a spec that rpm gives to /bin/sh. What they include from debian/ is checked there. */
function scriptlets({ name, text }: Program): Program[] {
  return text.split(/^(?=%(?!include\b)[a-z])/m).flatMap(section => {
    const [, kind, body] =
      /^(%(?:prep|build|install|check|pre|post|\w*trigger)(?:un|trans|in|postun)?\b.*)\n([\s\S]*)/.exec(section) ?? []
    if (body === undefined) return []
    return {
      name: `${name} ${kind}`,
      text: `#!/bin/sh\n${body.replace(/^%include .*/gm, ':').replace(/%\{(\w+)\}/g, '/$1')}`,
    }
  })
}

const files = ['bin', 'debian', 'rpm', 'etc-examples', '.ci'].flatMap(filesIn)
const sources = filesIn('src')
const shell = [
  ...files.filter(({ text }) => /^#!.*\b(ba|da)?sh\b|^# shellcheck shell=/.test(text)),
  ...files.filter(({ name }) => name.endsWith('.spec')).flatMap(scriptlets),
  // As they are sent: a library is a part of each script that includes it.
  ...files
    .filter(({ name }) => /^bin\/setup\/(?!lib-)/.test(name))
    .map(({ name }) => ({ name, text: `#!/bin/sh -e\n${setupScript(basename(name, '.sh'))}` })),
]
const perl = [
  ...files.filter(({ name, text }) => /^#!.*\bperl\b/.test(text) || name.endsWith('.pm')),
  ...sources.filter(({ name }) => name.endsWith('.pl')),
]
const names = (programs: readonly Program[]): string[] => programs.map(({ name }) => name)

/** The settings of the user, such as SHELLCHECK_OPTS and PERL5OPT, must not change the verdict. */
function check(file: string, words: readonly string[], input: string) {
  const env = { PATH: process.env['PATH'], LC_ALL: 'C.UTF-8', TANDEM_MODULES: 'bin/modules' }
  const { status, stdout, stderr } = spawnSync(file, words, { input, env, encoding: 'utf8' })
  return { passed: status === 0, said: stdout + stderr }
}
const shellcheck = (text: string) => check('shellcheck', ['--norc', '--external-sources', '--format=gcc', '-'], text)
const perlCheck = (text: string) => check('perl', ['-I', 'bin/modules', '-wc', '-'], text)

describe('the search', () => {
  test('finds the known programs', () => {
    const scripts = ['preinst', 'postinst', 'prerm', 'postrm'].map(name => `debian/tandem.${name}`)
    const sections = ['install', 'pre', 'post', 'preun', 'postun'].map(name => `rpm/tandem.spec %${name}`)
    expect(names(shell)).toEqual(
      expect.arrayContaining([
        'bin/tandemd',
        '.ci/run',
        'etc-examples/two-mons/push.alert',
        'bin/setup/erase-disk.sh',
        ...scripts,
        ...sections,
      ]),
    )
    expect(names(perl)).toEqual(
      expect.arrayContaining([
        'bin/last-resort',
        'bin/watchdog',
        'etc-examples/nagios-workers/check-job',
        'bin/probe',
        'bin/modules/Lease/Gate.pm',
        'src/remote/askpass.pl',
        'src/tools/migrate/exchange.pl',
        'src/tools/setup/exchange.pl',
      ]),
    )
  })

  test('leaves out no file in bin/, and no program but the makefile of Debian', () => {
    const programs = files.filter(({ name, text }) => name.startsWith('bin/') || text.startsWith('#!'))
    const isChecked = ({ name, text }: Program) =>
      names([...shell, ...perl]).includes(name) ||
      shell.some(one => one.text.includes(text.split('\n').at(-2)!) && /\/lib-/.test(name))
    expect(names(programs.filter(one => !isChecked(one)))).toEqual(['debian/rules'])
  })

  test('finds no Perl inside TypeScript', () => {
    const hasPerl = ({ name, text }: Program) => /\.tsx?$/.test(name) && /\bmy [$@%(]|<STDIN>|[@$]ARGV/.test(text)
    expect(names(sources.filter(hasPerl))).toEqual([])
  })
})

describe('shellcheck', needs('shellcheck'), () => {
  for (const { name, text } of shell)
    test(`finds nothing in ${name}`, () => {
      expect(shellcheck(text)).toEqual({ passed: true, said: '' })
    })

  test('finds a variable without quotes that was planted in a launcher', () => {
    const planted = readFileSync('bin/tandemd', 'utf8').replace('"$bundle"', '$bundle')
    expect(shellcheck(planted)).toEqual({ passed: false, said: expect.stringContaining('[SC2086]') })
  })
})

describe('perl -c', needs('perl-base'), () => {
  // It loads the modules that a program uses.
  for (const { name, text } of perl)
    test(`finds nothing in ${name}`, text.includes('Crypt::Rijndael') ? needs('libcrypt-rijndael-perl') : {}, () => {
      expect(perlCheck(text)).toEqual({ passed: true, said: '- syntax OK\n' })
    })

  test('finds an undeclared variable that was planted in bin/last-resort', () => {
    const planted = readFileSync('bin/last-resort', 'utf8').replace(/^exit\b/m, 'print $planted; $&')
    expect(perlCheck(planted)).toEqual({ passed: false, said: expect.stringContaining('Global symbol "$planted"') })
  })
})
