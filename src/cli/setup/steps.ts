/** Changes on nodes that can be shown before they are made, and that are undone if a later one fails. */
import { failureOf, notFinished, type Remote, type RunOptions } from '../remote/remote.ts'
import { type Terminal, wrap } from '../terminal.ts'

/** What has gone wrong, and what to type. Undefined: nothing. */
export type Problem = string | undefined

export interface Step {
  readonly node: string
  /** What the step does, as in `install the package nginx`. */
  readonly says: string
  readonly run: () => Promise<Problem>
  /** Also called if `run` itself has failed halfway. Missing if the step changes nothing. */
  readonly undo?: () => Promise<Problem>
}

/** Runs a shell script on the node, with `args` as $1, $2 and so on. */
export async function script(
  remote: Remote,
  text: string,
  args: readonly string[] = [],
  options: RunOptions = {},
): Promise<Problem> {
  const result = await remote.run(['sh', '-ec', text, 'sh', ...args], options)
  if (result.code === 0) return undefined
  const isComplete = result.code !== notFinished.timedOut && result.stderr.trim() !== ''
  return isComplete ? result.stderr.trim().split('\n').slice(-5).join('\n') : failureOf(result)
}

/** The steps as a list for each node. */
export function renderSteps(steps: readonly Step[]): string {
  const linesOf = (node: string): string[] =>
    steps
      .filter(step => step.node === node)
      .flatMap(({ says }) => wrap(says, 90).map((line, at) => `  ${at === 0 ? '-' : ' '} ${line}\n`))
  return [...new Set(steps.map(({ node }) => node))].map(node => `On ${node}:\n${linesOf(node).join('')}`).join('')
}

/**
 * Runs the steps in order, and prints each. After a failure or Ctrl-C it undoes them in reverse order, and returns the problem
 * together with what could not be undone.
 */
export async function carryOut(steps: readonly Step[], terminal: Terminal): Promise<Problem> {
  let isInterrupted = false
  terminal.whenInterrupted(() => {
    isInterrupted = true
    terminal.err('\ntandem: please wait until this step has ended; then all steps are undone\n')
  })
  for (const [at, step] of steps.entries()) {
    terminal.out(`${step.node}: ${step.says}\n`)
    const problem = await step.run()
    if (problem === undefined && !isInterrupted) continue
    const why = problem === undefined ? 'interrupted' : `this step has failed on ${step.node}: ${step.says}\n${problem}`
    return `${why}\n${await undo(steps.slice(0, at + 1), terminal)}`
  }
  return undefined
}

async function undo(steps: readonly Step[], terminal: Terminal): Promise<string> {
  const left: string[] = []
  for (const { node, says, undo } of steps.toReversed()) {
    if (undo === undefined) continue
    terminal.out(`${node}: undo: ${says}\n`)
    const problem = await undo()
    if (problem !== undefined) left.push(`  on ${node}: ${says} (${problem.split('\n').at(-1)})`)
  }
  return left.length === 0 ? 'All changes were undone.' : `Undo these steps by hand:\n${left.join('\n')}`
}

/** The content of a file on the node; undefined if it cannot be read. */
export async function readFile(remote: Remote, path: string): Promise<string | undefined> {
  const { code, stdout } = await remote.run(['cat', '--', path])
  return code === 0 ? stdout : undefined
}

export interface NewFile {
  readonly path: string
  readonly text: string
  /** Octal, as in `600`. */
  readonly mode: string
}

/** Writes files to disk. The undo brings back the files that were there. */
export function writeStep(remote: Remote, says: string, files: readonly NewFile[]): Step {
  const before = new Map<NewFile, string | undefined>()
  const write = ({ path, mode }: NewFile, input: string): Promise<Problem> =>
    script(remote, 'umask 077; cat >"$1"; chmod "$2" "$1"; sync "$1" "$(dirname "$1")"', [path, mode], { input })
  return {
    node: remote.name,
    says,
    async run() {
      for (const file of files) {
        const old = await remote.run(['sh', '-c', 'test -e "$1" || exit 3; cat "$1"', 'sh', file.path])
        if (old.code !== 0 && old.code !== 3) return failureOf(old)
        before.set(file, old.code === 0 ? old.stdout : undefined)
        const problem = await write(file, file.text)
        if (problem !== undefined) return problem
      }
      return undefined
    },
    async undo() {
      const restore = ([file, text]: [NewFile, string | undefined]): Promise<Problem> =>
        text === undefined ? script(remote, 'rm -f "$1"', [file.path]) : write(file, text)
      return (await Promise.all([...before].map(restore))).find(Boolean)
    },
  }
}
