/** A pipe between the daemons of a host and their log file, whose reader can stop reading, as a journal can. */
import { spawn } from 'node:child_process'
import { closeSync, constants, openSync, writeSync } from 'node:fs'
import { run, sleep } from '../../test/hosts/shell.ts'

export interface LogPipe {
  /** For `Host.through`. */
  readonly through: readonly string[]
  /** For this time the pipe is full. */
  blockFor(ms: number): Promise<void>
  close(): void
}

const pageBytes = 4096

function fill(pipe: string): void {
  const fd = openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK)
  try {
    for (;;) writeSync(fd, '\r'.repeat(pageBytes))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
  } finally {
    closeSync(fd)
  }
}

export async function openLogPipe(file: string): Promise<LogPipe> {
  const pipe = `${file}.pipe`
  await run(['mkfifo', pipe])
  const copy = ['sh', '-c', 'exec cat <>"$0" >>"$1"', pipe, file]
  const reader = spawn('setpriv', ['--pdeathsig', 'KILL', ...copy], { stdio: 'ignore' })
  return {
    // Only daemons write to a file. The output of other programs goes back to the bench.
    through: ['sh', '-c', '[ ! -f /dev/stdout ] || exec >"$0" 2>&1; exec "$@"', pipe],
    async blockFor(ms) {
      reader.kill('SIGSTOP')
      try {
        fill(pipe)
        await sleep(ms)
      } finally {
        reader.kill('SIGCONT')
      }
    },
    close: () => void reader.kill('SIGKILL'),
  }
}
