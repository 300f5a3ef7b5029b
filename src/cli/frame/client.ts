/**
 * Sends requests to the daemon over its unix socket and reads the answers. Each request has a time limit, so a hanging daemon
 * cannot block the command.
 */

import { existsSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { exactSpan } from '../../common/duration.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { setupRecordPath, usualFolders } from '../../common/folders.ts'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { type AnswerTo, type ControlRequest, type Ending, termsOf, type Verb } from '../../protocol/requests.ts'
import { lineSplitter } from '../../system/lines.ts'
import { loginName } from '../../system/login.ts'
import { heartbeatPid, vrrpPid } from '../../system/otherManagers.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'

export const defaultRunDir = usualFolders.runDir

/** The longest line that is accepted from the daemon. For comparison: the status of 100 groups of 100 resources is about 1 MB. */
const longestLine = 8 * 1024 * 1024

/** Any field can be missing: tandemd may have refused the request, or have another version. */
export type DaemonAnswer<V extends Verb> = Partial<AnswerTo<V>> & Partial<Ending>

export type DaemonReply<V extends Verb> =
  | { readonly ok: true; readonly answer: DaemonAnswer<V> }
  | { readonly ok: false; readonly code: ExitCode; readonly why: string }

export interface AskOptions {
  /** Time limit from the request to the last line of the answer. Default: that of the table of requests. */
  readonly timeoutMs?: number
  /** Called with each progress line. */
  readonly onNote?: (note: string) => void
}

/** A request whose verb the compiler can read. */
type Asked<V extends Verb> = ControlRequest & { readonly verb: V }

/**
 * Sends one request to the daemon and waits for its final answer. If this user has no permission for control.sock, a request that
 * only reads is sent to monitor.sock instead. After a failure, `code` in the reply is the exit code: 3 no daemon, 4 no permission,
 * 5 no answer in time, 1 no valid answer.
 */
export async function ask<V extends Verb>(
  runDir: string,
  request: Asked<V>,
  options: AskOptions = {},
): Promise<DaemonReply<V>> {
  const reply = await reach(runDir, request, options)
  if (reply.ok || reply.code !== exit.notRunning || runDir !== defaultRunDir) return reply
  const why = existsSync(setupRecordPath)
    ? unfinishedSetup
    : (otherManagerText() ?? (await fileErrorText(usualFolders.configDir)))
  return why === undefined ? reply : { ...reply, why }
}

/** Runs a command that asks the daemon once. `show` prints the answer and returns the exit code; without an answer, this says why. */
export async function askAndShow<V extends Verb>(
  runDir: string,
  request: Asked<V>,
  terminal: Terminal,
  show: (answer: DaemonAnswer<V>) => number,
  options?: AskOptions,
): Promise<number> {
  const reply = await ask(runDir, request, options)
  return reply.ok ? show(reply.answer) : failOn(terminal)(reply.code, reply.why)
}

async function reach<V extends Verb>(runDir: string, request: Asked<V>, options: AskOptions): Promise<DaemonReply<V>> {
  const first = await talk(join(runDir, 'control.sock'), runDir, request, options)
  if (first.ok || first.code !== exit.refused || termsOf(request).from !== 'reader') return first
  return talk(join(runDir, 'monitor.sock'), runDir, request, options)
}

/** The history names the user of each order. */
function withUser(request: ControlRequest): ControlRequest {
  if (request.verb === 'order') return { ...request, order: { ...request.order, user: loginName() } }
  const { verb } = request
  const isOrder = verb === 'fence-off' || verb === 'fence-prove' || verb === 'drill' || verb === 'reload'
  return isOrder ? { ...request, user: loginName() } : request
}

function talk<V extends Verb>(
  path: string,
  runDir: string,
  request: Asked<V>,
  { timeoutMs = termsOf(request).limitMs, onNote }: AskOptions,
): Promise<DaemonReply<V>> {
  return new Promise(resolve => {
    const end = (reply: DaemonReply<V>): void => {
      clearTimeout(timer)
      socket.destroy()
      resolve(reply)
    }
    const fail = (code: ExitCode, why: string): void => end({ ok: false, code, why })
    const timer = setTimeout(() => fail(exit.timedOut, noAnswer(request, timeoutMs)), timeoutMs)
    const socket = connect(path)
    socket.setEncoding('utf8')
    socket.on('connect', () => socket.write(`${JSON.stringify(withUser(request))}\n`))
    socket.on('error', (error: NodeJS.ErrnoException) => {
      const [code, why] = unreachable(error, path, runDir)
      fail(code, why)
    })
    socket.on('close', () =>
      fail(exit.failed, 'the daemon closed the connection without an answer; to see the state, type: tandem status'),
    )
    const refuse = (text: string): void => fail(exit.failed, nonsense(path, text))
    function take(text: string): void {
      if (socket.destroyed) return
      const line = parse(text)
      if (line === undefined) refuse(text)
      else if (line['done'] === true) end({ ok: true, answer: line as DaemonAnswer<V> })
      else if (typeof line['note'] === 'string') onNote?.(line['note'])
    }
    socket.on('data', lineSplitter(longestLine, take, refuse))
  })
}

function parse(text: string): Record<string, unknown> | undefined {
  const value: unknown = unlessThrows(() => JSON.parse(text))
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined
}

const unfinishedSetup =
  'the daemon is not running on this node, because "tandem setup" is not finished. No data are lost. If that command has ended, type it again, with the same options'

/** A start of tandemd beside it would be refused, or would fight over the addresses. */
function otherManagerText(): string | undefined {
  // Beside a Tandem that starts at boot, keepalived has other addresses.
  const isEnabled = existsSync('/etc/systemd/system/multi-user.target.wants/tandemd.service')
  const other = heartbeatPid() !== undefined ? 'Heartbeat' : !isEnabled && vrrpPid() !== undefined && 'keepalived'
  if (other === false) return undefined
  return `the daemon is not running on this node, but ${other} is. To replace ${other} without an outage, type: tandem migrate`
}

function unreachable(error: NodeJS.ErrnoException, path: string, runDir: string): [ExitCode, string] {
  if (error.code === 'ENOENT' || error.code === 'ECONNREFUSED') {
    const start =
      runDir === defaultRunDir
        ? 'start it with "systemctl start tandemd"; if it does not start, see "journalctl -u tandemd"'
        : `start it with "tandemd --foreground --run-dir ${runDir}", or name another folder with --run-dir`
    return [exit.notRunning, `the daemon is not running on this node (no answer at ${path}): ${start}`]
  }
  if (error.code === 'EACCES' || error.code === 'EPERM')
    return [exit.refused, `no permission for ${path}: run this as root, for instance with sudo`]
  return [exit.failed, `cannot connect to the daemon at ${path}: ${error.message}`]
}

function noAnswer(request: ControlRequest, timeoutMs: number): string {
  const after = `no answer from the daemon within ${exactSpan(timeoutMs)}`
  return request.verb === 'order'
    ? `${after}; the order might still be in progress; to follow it, type: tandem status --watch`
    : `${after}; for the reason, see "journalctl -u tandemd"; to restart the daemon, type: systemctl restart tandemd (resources keep running)`
}

function nonsense(path: string, text: string): string {
  const beginning = JSON.stringify(text.slice(0, 60))
  return `the answer at ${path} is not from tandemd: ${beginning}; to see which program listens there, type: ss -xlp`
}

/**
 * Returns a message about the first error in the configuration files, to explain why the daemon is not running. Returns undefined
 * if the files that this user can read have no errors.
 */
export async function fileErrorText(configDir: string): Promise<string | undefined> {
  // Loaded only when needed, because the code that reads the files is a large part of the program.
  const { problemPlace, readPresent } = await import('../../files/configuration.ts')
  const { problems } = readPresent(configDir, undefined)
  const errors = problems.filter(({ level, why }) => level === 'error' && why !== 'permission denied')
  const [first, ...more] = errors
  if (first === undefined) return undefined
  const rest = more.length === 0 ? '' : ` (and ${more.length} more)`
  return `the daemon is not running on this node, and its configuration files have errors: ${problemPlace(first)}: ${first.text}${rest}; type "tandem check", correct what it shows, then type "systemctl start tandemd"`
}
