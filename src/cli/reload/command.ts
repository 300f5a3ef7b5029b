/** `tandem reload`. */
import type { Command } from 'commander'
import { exit } from '../../common/exitCodes.ts'
import { clean } from '../../common/untrustedText.ts'
import type { FileProblem } from '../../protocol/requests.ts'
import type { Terminal } from '../../system/terminal.ts'
import { askAndShow, type DaemonAnswer } from '../frame/client.ts'
import type { GlobalFlags } from '../frame/program.ts'

const aboutReload = `
If the daemon cannot use the new files, it keeps its old settings, and the command prints the
reason. Possible reasons are that a file has an error, or that with the new settings this node
would lose contact with another running node.

The command first says what it stops and starts on this node. If a group that ran does not run
with its new line for 5 s, all nodes return to the old settings, and the command fails.`

export function addReload(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('reload')
    .description('Make the daemon read its configuration files again')
    .option('-q, --quiet', 'print only failures', false)
    .option('--dry-run', 'only say what would stop and start', false)
    .option('--assume-stopped', 'drop removed resources even if their stop fails; check that by hand first', false)
    .addHelpText('after', aboutReload)
    .action(async (flags: Flags) => finish(await reloadCommand(program.opts<GlobalFlags>().runDir, flags, terminal)))
}

interface Flags {
  readonly quiet: boolean
  readonly dryRun: boolean
  readonly assumeStopped: boolean
}

/** Prints the problems of the files. With an error in a file the old settings stay in force. */
function reloadCommand(runDir: string, { quiet, dryRun, assumeStopped }: Flags, terminal: Terminal): Promise<number> {
  const onNote = (note: string): void => {
    if (!quiet) terminal.out(`${clean(note)}\n`)
  }
  function show({ code = exit.done, text = '', problems = [] }: DaemonAnswer<'reload'>): number {
    for (const problem of problems) terminal.err(`${problemLine(problem)}\n`)
    if (code !== exit.done) terminal.err(`tandem: ${clean(text) || 'reload failed; the old settings stay in force'}\n`)
    else if (!quiet) terminal.out(`${clean(text) || 'reloaded'}\n`)
    return code
  }
  function showPlan({ code = exit.done, text = '', problems = [], plan = [] }: DaemonAnswer<'reload-plan'>): number {
    if (code !== exit.done) return show({ code, text: `a reload would be refused: ${text}`, problems })
    for (const line of plan) onNote(line)
    return show({
      code,
      text: plan.length > 0 ? 'nothing was changed' : 'a reload would stop and start nothing on this node',
      problems,
    })
  }
  if (dryRun) return askAndShow(runDir, { verb: 'reload-plan' }, terminal, showPlan)
  return askAndShow(runDir, { verb: 'reload', ...(assumeStopped && { assumesStopped: true }) }, terminal, show, {
    onNote,
  })
}

function problemLine({ file, line, column, level, code, text, fix }: FileProblem): string {
  const place = [file, line, column].filter(Boolean).join(':')
  return `${place === '' ? '' : `${place}: `}${level}[${code}]: ${clean(text)}${fix ? `\n    fix: ${clean(fix)}` : ''}`
}
