/** Reports why the program of a command would not run, or not as its author meant. */
import { posix } from 'node:path'
import { writableByOthers } from '../../config/permissions.ts'
import { type Findings, shown } from './findings.ts'
import type { Command, Reader } from './model.ts'

const shellWords = /^(\[\[|\(.*|!|if|for|while|cd|exit|exec|source|\.|\w+=.*)$/s
const shellSign = /^(\d?[<>]|[|&;])|;$|^`|^\$[({]/

/** A program from a package, and no script of the administrator. */
export const isOfSystem = (path: string): boolean => /^(\/usr)?\/s?bin\/[^.]*$|^[^/]*$/.test(path)

/** @param exists whether the file of the program could be read at its own path. */
export async function checkProgram(
  { at, words: [program = '', ...args], user }: Command,
  reader: Reader,
  exists: boolean,
  findings: Findings,
): Promise<void> {
  const withShell = `if you mean a shell, write ${at.keyword} "/bin/sh -c '...'"`
  if (shellWords.test(program)) {
    const text = 'the command begins with a word of the shell. No shell runs it, so keepalived finds no program'
    return findings.refusal('shell', at, text, withShell)
  }
  if (program.includes('/') && !program.startsWith('/'))
    return findings.refusal('relative', at, `${shown(program)} is a relative path`, 'write the whole path')
  const [sign] = args.flatMap(arg => (/\s/.test(arg) ? [] : (shellSign.exec(arg)?.[0] ?? [])))
  if (sign !== undefined) {
    const text = `no shell runs the command, so the program gets "${sign}" as an argument, under Tandem too`
    findings.fault('shell', at, text, withShell)
  }
  if (at.keyword === 'script' && /^(killall|pidof|pgrep|pkill)$/.test(posix.basename(program))) {
    const fix = 'if it has a URL, write check = http://127.0.0.1/... in agents.ini'
    findings.fault('by-name', at, 'a check by the name of a process passes even if that is frozen', fix)
  }
  if (user !== undefined && (await reader.hasUser?.(user)) === false) {
    const text = `${reader.isOnNode ? 'the node' : 'this machine'} has no user ${user}. Without that user keepalived ignores the line`
    findings[reader.isOnNode ? 'refusal' : 'task']('user', at, text, 'see that both nodes have the user')
  }
  const found = await reader.program?.(program)
  if (found === undefined) return
  const [problem] = [...(found.fault?.isFatal ? [found.fault] : []), ...writableByOthers(found.owned)]
  if (problem) findings.refusal('rights', at, `${problem.text}, so Tandem would not run it`, problem.fix)
  else if (found.owned.length > 0) return
  else if (reader.isOnNode || exists) {
    const text = `${shown(program)} is missing or not executable, so keepalived ignores the line`
    findings.refusal('program', at, text, 'install it or type chmod +x; or remove the line')
  } else if (isOfSystem(program))
    findings.task('program', at, `this machine has no program ${shown(program)}`, 'see that both nodes have it')
}
