/** The shell scripts in bin/setup. They travel as text, because the other machine may lack Tandem. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ownProgram } from './program.ts'

let files: ReadonlyMap<string, string> | undefined

/** All at once, because a step may replace the package. */
function readAll(): ReadonlyMap<string, string> {
  const folder = ownProgram('setup')
  return new Map(readdirSync(folder).map(file => [file, readFileSync(join(folder, file), 'utf8')]))
}

/** The text of bin/setup/NAME.sh, for `sh -e`. Each line `. ./FILE` is replaced by that file, the first time. */
export function shell(name: string, included: Set<string> = new Set()): string {
  files ??= readAll()
  const text = files.get(`${name}.sh`)
  if (text === undefined) throw new Error(`bin/setup has no ${name}.sh`)
  if (included.has(name)) return ''
  included.add(name)
  return text.replace(/^\. \.\/(\S+)\.sh\n/gm, (_, other: string) => shell(other, included))
}
