/** Small Perl programs for system calls that might block. */
import { ownProgram } from '../../system/program.ts'
import type { Ran } from '../../system/ran.ts'
import type { RunRequest } from '../../system/runner.ts'
import type { Host } from './host.ts'

/** The start, stop or check for which `runPerl` runs a program. */
export interface PerlRequest extends Pick<RunRequest, 'cancel' | 'keeps' | 'ownerOf' | 'user'> {
  /** The resource as written in haresources. */
  readonly resource: string
  readonly action: 'start' | 'stop' | 'monitor' | 'ready'
  /** The time that is left for the whole operation. */
  readonly withinMs?: number
}

/**
 * Runs a small Perl program, for system calls that might block: a separate process can hang without blocking the manager.
 * The output is read from a log file, which is emptied whenever it gets too long. So if the output is empty, it might have been
 * lost, and the program is run once more.
 */
export async function runPerl(
  host: Host,
  { withinMs = Number.POSITIVE_INFINITY, ...about }: PerlRequest,
  program: string,
  args: readonly string[],
  atMostMs = 10_000,
): Promise<Ran> {
  const timeoutMs = Math.min(atMostMs, withinMs)
  const env = { TANDEM_MODULES: ownProgram('modules') }
  const request = { ...about, file: 'perl', args: ['-e', program, '--', ...args], env, timeoutMs, graceMs: 500 }
  const ran = await host.run(request)
  return ran.ok && ran.output === '' ? host.run(request) : ran
}
