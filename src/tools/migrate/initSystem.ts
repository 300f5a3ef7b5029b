/** Runs the programs of systemd or sysvinit on this host. */
import { runsSystemd } from '../../agents/systemd/lookup.ts'
import { failureOf, thisHost } from '../../remote/remote.ts'
import { filesHere } from '../../system/program.ts'

export const hasSystemd = (): boolean => runsSystemd(filesHere)

/** Runs a program, and returns its output. Throws if it fails. */
export async function must(...argv: string[]): Promise<string> {
  const result = await thisHost().run(argv)
  if (result.code !== 0) throw new Error(`${argv.join(' ')}: ${failureOf(result)}`)
  return result.stdout.trim()
}

export const systemctl = (...words: string[]): Promise<string> => must('systemctl', '-q', ...words)

export const succeeds = async (...argv: string[]): Promise<boolean> => (await thisHost().run(argv)).code === 0
