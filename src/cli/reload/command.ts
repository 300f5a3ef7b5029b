/** `tandem reload`. */
import type { Command } from 'commander'
import { exit } from '../../common/exitCodes.ts'
import { clean } from '../../common/untrustedText.ts'
import type { FileProblem } from '../../protocol/requests.ts'
import type { Terminal } from '../../system/terminal.ts'
import { type Answer, askAndShow } from '../frame/client.ts'
import type { GlobalFlags } from '../frame/program.ts'

const aboutReload = `
If the daemon cannot use the new files, it keeps its old settings, and the command prints the
reason. Possible reasons are that a file has an error, or that with the new settings this node
would lose contact with another running node.`

export function addReload(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('reload')
    .description('Make the daemon read its configuration files again')
    .option('-q, --quiet', 'print only failures', false)
    .addHelpText('after', aboutReload)
    .action(async ({ quiet }: { quiet: boolean }) =>
      finish(await reloadCommand(program.opts<GlobalFlags>().runDir, quiet, terminal)),
    )
}

/** Prints the problems of the files. With an error in a file the old settings stay in force. */
function reloadCommand(runDir: string, quiet: boolean, terminal: Terminal): Promise<number> {
  const onNote = (note: string): void => {
    if (!quiet) terminal.out(`${clean(note)}\n`)
  }
  function show({ code = exit.done, text = '', problems = [] }: Answer<'reload'>): number {
    for (const problem of problems) terminal.err(`${problemLine(problem)}\n`)
    if (code !== exit.done) terminal.err(`tandem: ${clean(text) || 'reload failed; the old settings stay in force'}\n`)
    else if (!quiet) terminal.out(`${clean(text) || 'reloaded'}\n`)
    return code
  }
  return askAndShow(runDir, { verb: 'reload' }, terminal, show, { onNote })
}

function problemLine({ file, line, column, level, code, text, fix }: FileProblem): string {
  const place = [file, line, column].filter(part => part !== undefined).join(':')
  return `${place === '' ? '' : `${place}: `}${level}[${code}]: ${clean(text)}${fix ? `\n    fix: ${clean(fix)}` : ''}`
}
