/** What a copy of files needs, for two servers on this machine: real programs, and the test in the place of systemd and ssh. */
import { readFileSync } from 'node:fs'
import type { BackupTools } from '../../src/agents/mysql/reseed/backup.ts'
import { backupHostOf, type RootShell } from '../../src/agents/mysql/reseed/backupHost.ts'
import { fixedPath } from '../../src/system/program.ts'
import { runProgram } from '../../src/system/runProgram.ts'
import { streamProgram } from '../../src/system/streaming.ts'
import { product } from './products.ts'
import type { Server } from './server.ts'

export interface ShellChoices {
  /** Called before each program, and may throw. */
  readonly before?: (argv: readonly string[]) => void
  /** A folder whose programs come first. */
  readonly programs?: string
}

export function shellBeside(server: Server, { before, programs }: ShellChoices = {}): Required<RootShell> {
  const path = [programs, product().home && `${product().home}/bin`, fixedPath].filter(Boolean).join(':')
  const inEnvironment = (argv: readonly string[]): string[] => ['env', `PATH=${path}`, 'LC_ALL=C', ...argv]
  async function systemctl(verb: string | undefined): Promise<string> {
    if (verb === 'show') return `MainPID=${readFileSync(`${server.dir}/mysqld.pid`, 'utf8').trim()}\nId=db.service\n`
    if (verb === 'stop') await server.stop()
    if (verb === 'start') await server.stop().then(() => server.startUnlisted([]))
    return verb === 'is-active' && !server.hasEnded() ? 'active' : ''
  }
  return {
    async run(argv, { input } = {}) {
      before?.(argv)
      if (argv[0] !== 'systemctl') return runProgram(inEnvironment(argv), input)
      return systemctl(argv[1]).then(
        stdout => ({ code: 0, stdout, stderr: '' }),
        (error: Error) => ({ code: 1, stdout: '', stderr: error.message }),
      )
    },
    stream(argv) {
      before?.(argv)
      return streamProgram(inEnvironment(argv))
    },
  }
}

export function copyTools(own: Server, source: Server, choices: ShellChoices = {}): BackupTools {
  return { here: shellBeside(own, choices), reach: async () => backupHostOf(shellBeside(source, choices))! }
}
