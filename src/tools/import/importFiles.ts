/** Runs `tandem import keepalived`: reads the arguments, prints the findings, and writes all files or none. */

import { lstatSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isIpv4, isIpv6 } from '../../common/addresses.ts'
import { exit } from '../../common/exitCodes.ts'
import { listed } from '../../common/words.ts'
import { modeFor } from '../../config/secretFiles.ts'
import { failOn, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { localReader } from './localReader.ts'
import type { Both, ImportedTexts } from './model.ts'
import { renderFindings } from './report.ts'
import { importKeepalived } from './translate.ts'
import { both } from './units.ts'

interface Options {
  readonly to: string
  readonly ping?: string
  readonly force?: boolean
  readonly verbose?: boolean
}

const names = ['ha.cf', 'haresources', 'agents.ini'] as const

export async function importFiles(
  args: Both<string>,
  { to, ping, force, verbose }: Options,
  terminal: Terminal,
): Promise<number> {
  const fail = failOn(terminal)
  const reader = localReader(false, to)
  const inputs = both(args, arg => {
    const [, name = '', path = ''] = /^([a-z\d][\w.-]*)=(.+)$/is.exec(arg) ?? []
    return { name: name.toLowerCase(), path, reader }
  })
  const wrong = args.find((_, nth) => inputs[nth]!.name === '')
  if (wrong !== undefined)
    return fail(exit.usage, `"${wrong}" is not NODE=FILE; write for example alpha=keepalived.conf`)
  if (inputs[0].name === inputs[1].name)
    return fail(exit.usage, `both nodes are called ${inputs[0].name}; name each by its "uname -n"`)
  if (ping !== undefined && !isIpv4(ping) && !isIpv6(ping))
    return fail(exit.usage, `--ping needs an IP address, not "${ping}"`)
  if (to === '') return fail(exit.usage, '--to needs a folder')

  const { findings, texts, autoFailback } = await importKeepalived(inputs, { ping })
  const { width } = layoutOf(terminal, false)
  if (texts === undefined) {
    terminal.err(renderFindings(findings, width, verbose))
    return fail(exit.failed, 'nothing was written; correct what is refused, and type the command again')
  }
  terminal.out(renderFindings(findings, width, verbose))
  const problem = write(to, texts, force === true)
  if (problem !== undefined) return fail(exit.failed, `nothing was written: ${problem}`)
  const next = [
    `Add an authkeys (man authkeys) for tandem check.${verbose ? '' : ' --verbose explains each line.'}`,
    'Do not start tandemd beside keepalived. To change over, type: tandem migrate',
  ]
  const groups = texts.haResources.replace(/^(?=.)/gm, '  ')
  terminal.out(`\nWrote ${listed(names)} into ${to}, with auto_failback ${autoFailback ? 'on' : 'off'}:\n${groups}`)
  terminal.out(`${next.flatMap(line => wrap(line, width)).join('\n')}\n`)
  return exit.done
}

/** Writes the files to a temporary folder first, so that a full disk leaves none. Returns what went wrong. */
function write(folder: string, texts: ImportedTexts, mayReplace: boolean): string | undefined {
  const contents = { 'ha.cf': texts.haCf, haresources: texts.haResources, 'agents.ini': texts.agentsIni }
  const undo: (() => void)[] = []
  try {
    const found = (name: string) => lstatSync(join(folder, name), { throwIfNoEntry: false })
    const old = names.filter(found)
    const odd = old.find(name => found(name)?.isDirectory())
    if (odd !== undefined) return `${join(folder, odd)} is a folder`
    if (old.length > 0 && !mayReplace)
      return `${folder} has ${listed(old)} already; name another folder, or add --force`
    const made = mkdirSync(folder, { recursive: true, mode: 0o755 })
    if (made !== undefined) undo.push(() => rmSync(made, { recursive: true }))
    const temporary = mkdtempSync(join(folder, '.import-'))
    undo.push(() => rmSync(temporary, { recursive: true }))
    for (const name of names)
      writeFileSync(join(temporary, name), contents[name], {
        mode: modeFor(name, contents[name], name === 'agents.ini' && texts.hasSecrets ? 0o600 : 0o644),
      })
    const move = (from: string, to: string): void => {
      renameSync(from, to)
      undo.push(() => renameSync(to, from))
    }
    for (const name of old) move(join(folder, name), join(temporary, `${name}.old`))
    for (const name of names) move(join(temporary, name), join(folder, name))
    rmSync(temporary, { recursive: true })
    return undefined
  } catch (error) {
    for (const step of undo.reverse()) step()
    return `${folder} cannot be written (${(error as NodeJS.ErrnoException).code ?? error}); name another folder`
  }
}
