/**
 * Reads and checks the configuration files in a child process. The time that this takes depends on the files and on the disk, and
 * tandemd must go on deciding meanwhile. The child is the program of tandemd under another name.
 */
import { exactSpan } from '../../common/duration.ts'
import type { ConfigFiles } from '../../config/inputs.ts'
import { type ReadFiles, readPresent } from '../../files/configuration.ts'
import { fixedEnvironment, resetNice, startProcess } from '../../system/program.ts'
import { version } from '../host/options.ts'

interface Question {
  readonly configDir: string
  /** The value of `--node`. */
  readonly node: string | undefined
  /** Check these texts in place of those that the files have now. */
  readonly texts?: ConfigFiles
  /** Doubtful lines are errors. */
  readonly isStrict: boolean
}

interface ReaderAnswer extends ReadFiles {
  readonly version: string
}

const readerName = 'tandem-read-files'
/** Shorter than the time for which `tandem reload` waits. */
const limitMs = 45_000

export const isReader = (): boolean => process.argv0 === readerName

/** The main program of the child. */
export function answerAsReader(): void {
  resetNice(process.pid)
  process.once('message', async ({ configDir, node, texts, isStrict }: Question) => {
    // It needs an XML parser, which tandemd itself can do without.
    const { parameterJudge } = await import('../../agents/ocf/parameters.ts')
    const more = { parameterFaults: parameterJudge() }
    const answer: ReaderAnswer = { ...readPresent(configDir, node, texts, isStrict, more), version }
    process.send!(answer, () => process.exit())
  })
}

/** Never rejects: `failure` says why the files could not be checked. */
export function readInChild(question: Question): Promise<ReadFiles | { readonly failure: string }> {
  const child = startProcess(process.execPath, ['--max-old-space-size=256', '--v8-pool-size=1', process.argv[1]!], {
    argv0: readerName,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    serialization: 'advanced',
    env: fixedEnvironment(),
  })
  return new Promise(resolve => {
    const fail = (why: string): void => end({ failure: `the files could not be checked: ${why}` })
    const timer = setTimeout(() => fail(`reading ${question.configDir} took more than ${exactSpan(limitMs)}`), limitMs)
    function end(result: ReadFiles | { readonly failure: string }): void {
      clearTimeout(timer)
      child.kill('SIGKILL')
      resolve(result)
    }
    child.on('error', error => fail(error.message))
    child.on('close', (code, signal) => fail(`the process that reads them ended (${signal ?? `exit ${code}`})`))
    child.on('message', (answer: ReaderAnswer) => {
      if (answer.version === version) end(answer)
      else fail(`Tandem ${answer.version} is installed, but ${version} runs; type: systemctl restart tandemd`)
    })
    child.send?.(question, () => undefined) // a failure also arrives as one of the events above
  })
}
