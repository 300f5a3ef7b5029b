/** Runs a program for a command of `tandem`, and returns what it has printed. */
import type { Readable } from 'node:stream'

export interface Result {
  /** The exit code of the program, or one of `notFinished`. 127: the program is not installed. */
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** Exit codes that do not come from the program, as timeout(1) and ssh(1) use them. After `lost`, the program may still run. */
export const notFinished = { timedOut: 124, lost: 255 } as const

/** Never rejects. `as` gives the program another user and environment. */
export async function runProgram(
  [file = '', ...args]: readonly string[],
  input: string | Buffer | Readable = '',
  as: { readonly uid?: number; readonly gid?: number; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<Result> {
  const { execa } = await import('execa')
  const whole = { stripFinalNewline: false, maxBuffer: Number.POSITIVE_INFINITY } as const
  try {
    const ran = await execa(file, args, { ...as, ...whole, extendEnv: !as.env, input, reject: false, cleanup: false })
    if (ran.exitCode === undefined && !ran.isTerminated) throw new Error(ran.originalMessage)
    return { code: ran.exitCode ?? notFinished.timedOut, stdout: ran.stdout, stderr: ran.stderr }
  } catch (error) {
    return { code: 127, stdout: '', stderr: (error as Error).message }
  }
}
