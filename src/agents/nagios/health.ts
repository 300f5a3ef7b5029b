/** Checks whether a running daemon works: its status file, its command file and its query socket. */

import { advise, toType } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import { explain, type Ran } from '../../system/ran.ts'
import type { Host } from '../base/host.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import { isDenied, type Seen, turnedAway } from '../base/results.ts'
import program from './health.pl' with { type: 'text' }
import type { MainConfig } from './mainConfig.ts'

/** Time limit for an answer on the query socket, in seconds. A daemon that works answers at once. */
const echoWithinS = 2
/** The daemon counts as hanging if its status file is older than this many of its own update intervals. */
const mostIntervals = 3

export async function checkHealth(host: Host, request: PerlRequest, config: MainConfig): Promise<Seen> {
  const { statusFile, commandFile = '', querySockets } = config
  const args = [statusFile, commandFile, String(echoWithinS), ...querySockets]
  return judgeHealth(await runPerl(host, { ...request, ...config.account }, program, args), config)
}

/**
 * Turns the output of the Perl health check into a status. A daemon that runs but does not work gets `unknown`, not `stopped`. The
 * manager treats the second `unknown` in a row as a failure of the resource.
 */
export function judgeHealth(ran: Ran, { statusFile, statusEveryMs, commandFile = '' }: MainConfig): Seen {
  const value = (name: string): string | undefined => new RegExp(`^${name} (.*)$`, 'm').exec(ran.output)?.[1]
  const bad = (why: string): Seen => ({ status: 'unknown', why })
  const [age, echo, command, socket] = ['status', 'echo', 'command', 'socket'].map(value)
  if (!ran.ok || age === undefined) return bad(explain(ran))
  if (echo === 'silent') return bad(`the daemon does not answer on ${socket} within ${echoWithinS} s: it hangs`)
  if (echo === 'cut')
    return bad(`the daemon closes connections to ${socket} without an answer: its main process has ended`)
  if (echo !== undefined && echo !== 'heard' && echo !== 'full' && !isDenied(echo))
    return bad(`the daemon does not accept connections to ${socket}: ${echo}`)
  if (statusEveryMs !== undefined && !isDenied(age)) {
    if (!/^-?\d+$/.test(age)) return bad(`the status file ${statusFile} cannot be read: ${age}`)
    if (Number(age) > (mostIntervals * statusEveryMs) / 1_000)
      return bad(`the daemon has not written ${statusFile} for ${age} s: it hangs`)
  }
  const problem = commandProblem(command, commandFile)
  if (problem !== undefined) return bad(problem)
  if (echo === 'full') {
    const advice = advise(toType('to see who holds them', `ss -xp src ${shellWord(socket!)}`))
    return turnedAway(`the daemon has too many connections on ${socket}`, advice, 'running')
  }
  if (isDenied(echo ?? '')) return denied(socket!)
  if (statusEveryMs !== undefined && isDenied(age)) return denied(statusFile)
  return command === 'denied' ? denied(commandFile) : { status: 'running' }
}

function denied(path: string): Seen {
  const advice = advise(
    'give the main configuration file and its folders to root, or to the user of the daemon; SELinux, AppArmor or root_squash may also forbid the access',
    toType('to see its rights', `namei -l ${shellWord(path)}`),
  )
  return turnedAway(`${path}: Permission denied`, advice, 'running')
}

function commandProblem(found: string | undefined, file: string): string | undefined {
  const effect = 'the daemon receives no commands until it is restarted'
  switch (found) {
    case 'file':
      return `${file} is not a pipe, so ${effect}`
    case 'missing':
      return `${file} is missing, so ${effect}`
    case 'unread':
      return `nothing reads ${file}, so ${effect}`
    default:
      return undefined
  }
}
