/** Whether root may run a program: only if root alone can change it, and all that leads to it. */
import { existsSync, statSync } from 'node:fs'
import { basename } from 'node:path'
import type { Owned } from '../config/inputs.ts'
import { writableByOthers } from '../config/permissions.ts'
import { ownedOf, wayTo } from './owners.ts'
import { beginningOf, findProgram, fixedEnvironment, fixedPath, outputNow, ownProgram } from './program.ts'

/** Why root must not run this file; undefined if it may, or if this process is not root. */
export function whyNotAsRoot(file: string): string | undefined {
  if (process.getuid?.() !== 0) return undefined
  const owned = ownedOf(file)
  // An account may have taken the file away for a moment.
  const [open] = writableByOthers(owned.length > 0 ? owned : wayTo(file).passed.toReversed())
  return open && `${open.text}; ${open.fix}`
}

const shells = /^(ba|da|a|m?k|z)?sh$/
/** These run the script that their arguments name. */
const interpreters = /^(perl[\d.]*|python[\d.]*|php[\d.]*|ruby[\d.]*|node(js)?|lua[\d.]*|tclsh[\d.]*|java)$/
/** These run the command that follows their own arguments. */
const wrappers = /^(busybox|env|timeout|nice|ionice|chrt|taskset|nohup|setsid|stdbuf|flock)$/
const mostLevels = 4

/** All that decides what a command does: its program, the interpreter of a script, and a script that the arguments name. */
export function ownedOfCommand(program: string, args: readonly string[], level = 0): readonly Owned[] {
  const file = findProgram(program)
  if (file === undefined && (level === 0 || !program.startsWith('/'))) return []
  const path = file ?? program
  const own = withAccessLists(ownedOf(path))
  if (level === mostLevels) return own
  const [interpreter, ...options] = file ? (/^#![ \t]*(\S.*)/.exec(beginningOf(file))?.[1]?.split(/\s+/) ?? []) : []
  return [
    ...own,
    ...(interpreter === undefined ? [] : ownedOfCommand(interpreter, options, level + 1)),
    ...commandsOf(basename(path), args).flatMap(([first = '', ...rest]) => ownedOfCommand(first, rest, level + 1)),
  ].map(one => (own.includes(one) ? one : { ...one, isIndirect: true }))
}

const isFile = (word: string): boolean => word.startsWith('/') && existsSync(word) && statSync(word).isFile()

/** What a program runs because of its arguments. Other paths among them are only data. */
function commandsOf(name: string, args: readonly string[]): readonly (readonly string[])[] {
  const from = (words: readonly string[], isProgram: (word: string) => boolean): readonly (readonly string[])[] => {
    const at = words.findIndex(isProgram)
    return at < 0 ? [] : [words.slice(at)]
  }
  if (wrappers.test(name)) return from(args, word => findProgram(word) !== undefined)
  const option = shells.test(name) ? args.findIndex(arg => /^-[a-z]*c[a-z]*$/.test(arg)) : -1
  if (option < 0) return shells.test(name) || interpreters.test(name) ? from(args, isFile) : []
  const isCommand = (word: string): boolean => !/^(\w+=|(exec|if|then|else|while|do|source|[.!{])$)/.test(word)
  const lines = (args[option + 1] ?? '').split(/[;&|()`\n]+/)
  return lines
    .flatMap(line => from(line.match(/[^\s'"]+/g) ?? [], isCommand))
    .filter(([first = '']) => isFile(first) || !first.includes('/'))
}

/** With an access control list, the bits of the group show the most that the list allows to anyone. Only ls(1) tells of it. */
function withAccessLists(owned: readonly Owned[]): readonly Owned[] {
  const hasList = ({ path, mode }: Owned): boolean =>
    (mode & 0o022) === 0o020 &&
    /^\S{10}\+/.test(outputNow('ls', ['-ld', '--', path], { env: fixedEnvironment(), timeout: 1_000 }) ?? '')
  return owned.flatMap(one => (hasList(one) ? [one, { ...one, gid: -1, isIndirect: true as const }] : one))
}

/** The programs that people build by hand, or that every node runs. */
const tools = 'sh perl ip nft mount systemctl drbdadm drbdsetup mariadb mysql rsync ssh docker podman'.split(' ')

/** What Tandem runs as root whatever its files say: any program in the search path, and its own, unless it runs from its source. */
export function ownedOfTools(): readonly (readonly Owned[])[] {
  const launcher = ownProgram('tandemd')
  const own = existsSync(`${launcher.replace(/bin\/tandemd$/, '')}src`) ? [] : [launcher, process.execPath]
  const byHand = tools.flatMap(name => [`/usr/local/sbin/${name}`, `/usr/local/bin/${name}`])
  return [...own, ...fixedPath.split(':'), ...byHand].map(path => withAccessLists(ownedOf(path)))
}
