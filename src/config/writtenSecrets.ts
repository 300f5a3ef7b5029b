/** The secrets in the texts of the configuration files. The files may have any mistake, so no parser is asked. */
import { type Hide, hiderOf } from './hider.ts'
import type { ConfigFiles } from './inputs.ts'
import { closestWord } from './problem.ts'
import { linesOf } from './text.ts'

const withPrograms = ['respawn', 'failfast', 'alert']

/** Which word of a line of ha.cf is a program, so that the rest are its arguments; undefined: none. */
export function programAt(words: readonly string[]): number | undefined {
  const first = words[0]?.replace(/^#+|[:=].*/g, '') ?? ''
  if (/^[-/]/.test(first)) return 0 // the rest of a command, after a line break
  if (closestWord(first, withPrograms) === undefined || /^mail$/i.test(words[1] ?? '')) return undefined
  const path = words.findIndex(word => word.includes('/'))
  const usual = /^[:=]+$/.test(words[1] ?? '') ? 3 : 2
  return path >= 0 && path < usual ? path : usual
}

const wordsIn = (line: string): readonly string[] => line.replace(/(?<!\S)#.*/, '').match(/\S+/g) ?? []

/** A backslash does not continue a line of ha.cf, but it may be meant to. */
const linesIn = (text = ''): readonly (readonly string[])[] =>
  linesOf(text.replace(/\\\r?\n/g, ' ')).flatMap(line => (/^\s*(#|$)/.test(line) ? [] : [wordsIn(line)]))

export function hiderOfFiles({ haCf, haResources, agentsIni }: ConfigFiles): Hide {
  const [settings, groups] = [linesIn(haCf.text), linesIn(haResources.text)]
  const sections = linesOf(agentsIni?.text ?? '').flatMap(line => /^\s*\[\s*(\S+)/.exec(line)?.[1] ?? [])
  const commands = settings.map(words => words.slice(programAt(words) ?? words.length))
  return hiderOf({
    resources: groups.flat().map(word => word.replace(/#.*/, '')),
    others: sections.map(name => name.replace(/\]$/, '')),
    commands: commands.filter(words => words.length > 1),
    parameters: settings.flatMap(words => words.slice(1).filter(word => /[=@]/.test(word))),
    known: groups.map(([node = '']) => node),
  })
}
