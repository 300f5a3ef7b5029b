/** Runs one command on a node just as `ssh NODE COMMAND` does: as the user of the login, and with the host key checks of ssh. */
import { shellWord } from '../common/shellWord.ts'
import { printable } from '../common/untrustedText.ts'
import { startProcess } from '../system/program.ts'
import { runProgram } from '../system/runProgram.ts'
import type { Terminal } from '../system/terminal.ts'
import { notFinished, type Result } from './remote.ts'

/** A command line that runs a script of /bin/sh, whatever the login shell is. csh and fish have other rules for quoting. */
export const forAnyShell = (script: string): string =>
  `/bin/sh -c 'eval "$(echo ${Buffer.from(script).toString('base64')} | base64 -d)"'`

function commandLine(words: readonly string[]): string {
  const line = words.map(shellWord).join(' ')
  return words.some(word => /[\\!\n]/.test(word)) ? forAnyShell(line) : line
}

/** The program and its arguments for a caller that cannot answer questions. The words must need no quotes. */
export const unattendedSsh = (node: string, words: readonly string[]): { file: string; args: string[] } => ({
  file: 'ssh',
  args: ['-o', 'BatchMode=yes', '-o', 'ConnectTimeout=5', node, ...words],
})

/** Returns the output of the command. ssh may ask its questions on the terminal. */
export const runBySsh = (node: string, words: readonly string[], input: string): Promise<Result> =>
  runProgram(['ssh', '--', node, commandLine(words)], input)

/**
 * Gives the command our input and our terminal. Returns its exit code, or `notFinished.lost` if ssh has failed.
 *
 * @param isWitness that host gets neither of them, nor the ssh agent, and can print only plain text.
 */
export function showBySsh(
  node: string,
  words: readonly string[],
  terminal: Terminal,
  isWitness = false,
): Promise<number> {
  const hasTty = terminal.isTty && !isWitness
  const shown = (text: string): string =>
    isWitness ? text.replace(/[^\r\n]+|\r/g, line => (line === '\r' ? '' : printable(line))) : text
  return new Promise(resolve => {
    const options = isWitness ? ['-T', '-a', '-x', '-o', 'ClearAllForwardings=yes'] : hasTty ? ['-t'] : []
    const args = [...options, '--', node, commandLine(words)]
    const child = startProcess('ssh', args, {
      stdio: hasTty ? 'inherit' : [isWitness ? 'ignore' : 'inherit', 'pipe', 'pipe'],
    })
    child.stdout?.setEncoding('utf8').on('data', text => terminal.out(shown(text)))
    child.stderr?.setEncoding('utf8').on('data', text => terminal.err(shown(text)))
    child.on('error', () => resolve(notFinished.lost))
    child.on('close', code => resolve(code ?? notFinished.lost))
  })
}
