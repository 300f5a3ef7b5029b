/** The log of the manager, in the format of Heartbeat: `logfile`, `debugfile`, `logfacility`, and standard output. */
import type { ChildProcess } from 'node:child_process'
import { closeSync, constants, writeFileSync } from 'node:fs'
import { printable } from '../../common/untrustedText.ts'
import { type Hide, hideNothing } from '../../config/hider.ts'
import type { Logging } from '../../config/settings.ts'
import { withShortNames } from '../../config/shortNames.ts'
import type { Level, Line } from '../../core/noteText.ts'
import { nowMs, withTimeLimit } from '../../system/clock.ts'
import { openHeld, openHeldNow } from '../../system/heldFiles.ts'
import { startProcess } from '../../system/program.ts'

const priorities: Readonly<Record<Level, number>> = { debug: 7, info: 6, WARN: 4, ERROR: 3, CRIT: 2 }

export interface Journal {
  write(line: Line): void
  say(level: Level, text: string): void
  /** Writes all pending lines now, because the process ends. */
  flush(): void
  /** Sets where lines go from now on. */
  use(logging: Logging): void
  close(): void
}

/** Without a syslog daemon, logger(1) ends at once. So it is started again only after this time, and not for every line. */
const loggerPauseMs = 10_000

interface Entry extends Line {
  readonly date: Date
}

/**
 * Opens the log. On standard output each line begins with a priority `<N>` if systemd's journal reads it, otherwise with the date.
 * `defer` may postpone the writing, so that a take-over does not wait for it. A line still shows the time at which it was logged.
 */
export function openJournal(
  node: string,
  pid: number,
  now: () => Date,
  out: (text: string) => void,
  defer: (flush: () => void) => void = flush => flush(),
  hide: Hide = hideNothing,
): Journal {
  const waiting: Entry[] = []
  let logging: Logging = { logfile: undefined, debugfile: undefined, facility: undefined }
  let syslog: ChildProcess | undefined
  let syslogAtMs = Number.NEGATIVE_INFINITY
  const toJournal = process.env['JOURNAL_STREAM'] !== undefined
  const complained = new Set<string>()

  const show = (date: Date, level: Level, text: string): void =>
    out(toJournal ? `<${priorities[level]}>${text}\n` : `${lineOf(date, node, pid, level, text, true)}\n`)

  /** Reports on standard output that a log cannot be written. It does not repeat that until the log has worked again. */
  const complain = (about: string, text: string): void => {
    if (complained.has(about)) return
    complained.add(about)
    show(now(), 'ERROR', text)
  }

  const files = openLogFiles({
    failed: (file, why) => complain(file, `${file} cannot be written: ${why}`),
    worked: file => void complained.delete(file),
  })
  const append = (file: string | undefined, line: string): void => {
    if (file !== undefined) files.append(file, line)
  }

  const write = ({ level, text }: Line): void => {
    if (waiting.push({ date: now(), level, text: withShortNames(text, logging.shortNames) }) === 1) defer(pass)
  }

  const pass = (): void => {
    for (const entry of waiting.splice(0)) put(entry)
  }

  const flush = (): void => {
    pass()
    files.flushNow()
  }

  const put = ({ date, level, text: told }: Entry): void => {
    const text = printable(
      hide(told)
        .trim()
        .replace(/(?<!\s)\s*\n\s*/g, ' | '),
    )
    show(date, level, text)
    const line = lineOf(date, node, pid, level, text, false)
    append(logging.debugfile, line)
    if (level === 'debug') return
    append(logging.logfile, line)
    toSyslog(`<${priorities[level]}>[${pid}]: ${level}: ${text}\n`)
  }

  function toSyslog(line: string): void {
    if (logging.facility === undefined) return
    const atMs = now().getTime()
    if (syslog === undefined && atMs - syslogAtMs < loggerPauseMs && atMs >= syslogAtMs) return
    if (syslog === undefined) {
      syslogAtMs = atMs
      syslog = startLogger(logging.facility)
    }
    syslog.stdin?.write(line)
  }

  /** Starts one logger(1) process for all syslog lines. It reads the priority from each line, and uses the tag `heartbeat`. */
  function startLogger(facility: string): ChildProcess {
    const child = startProcess('logger', ['-t', 'heartbeat', '-p', `${facility}.info`, '--prio-prefix'], {
      stdio: ['pipe', 'ignore', 'ignore'],
    })
    const gone = (why: string): void => {
      if (syslog !== child) return
      syslog = undefined
      complain('syslog', `nothing is written to syslog: logger(1) ${why}`)
    }
    child.on('error', error => gone(`cannot be started: ${error.message}`))
    child.stdin?.on('error', () => undefined) // a failed write means that logger is exiting, which the next line reports
    child.on('exit', (code, signal) => gone(`ended (${signal ?? `exit ${code}`})`))
    return child
  }

  const endLogger = (): void => {
    const old = syslog
    syslog = undefined
    old?.stdin?.end()
  }

  return {
    write,
    say: (level, text) => write({ level, text }),
    flush,
    use(next) {
      if (next.facility !== logging.facility) endLogger()
      syslogAtMs = Number.NEGATIVE_INFINITY
      complained.clear()
      logging = next
    },
    close() {
      flush()
      endLogger()
    },
  }
}

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/** As in the log of Heartbeat 3.0.6: `Nov 20 08:46:10 alice heartbeat: [20]: info: Link bob:eth0 up.` */
function lineOf(date: Date, node: string, pid: number, level: Level, text: string, millis: boolean): string {
  const two = (value: number): string => String(value).padStart(2, '0')
  const clock = [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(':')
  const ms = millis ? `.${String(date.getMilliseconds()).padStart(3, '0')}` : ''
  return `${months[date.getMonth()]} ${two(date.getDate())} ${clock}${ms} ${node} heartbeat: [${pid}]: ${level}: ${text}`
}

/** Appends to log files in the background: a slow or hanging disk must not delay the manager. */
export interface LogFiles {
  append(file: string, line: string): void
  /** Writes all pending lines before the process exits. Does nothing if an earlier write has been hanging for a second. */
  flushNow(): void
}

export interface LogFileEvents {
  failed(file: string, why: string): void
  worked(file: string): void
}

const writeLimitMs = 5_000
/** The most text that waits for one log file while the disk hangs. Further lines are lost. */
const waitingMax = 1024 * 1024
const mode = 0o640
const toAppend = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT

async function append(path: string, text: string): Promise<void> {
  const file = await openHeld(path, toAppend, mode)
  await file.writeFile(text).finally(() => file.close())
}

function appendNow(path: string, text: string): void {
  const file = openHeldNow(path, toAppend, mode)
  try {
    writeFileSync(file, text)
  } finally {
    closeSync(file)
  }
}

export function openLogFiles({ failed, worked }: LogFileEvents): LogFiles {
  const waiting = new Map<string, string>()
  let writing = false
  let sinceMs = Number.POSITIVE_INFINITY

  /** Writes to one file at a time, so that a hanging disk blocks only one of the few threads that Node.js has for files. */
  async function write(): Promise<void> {
    for (const [file, text] of waiting) {
      waiting.delete(file)
      sinceMs = nowMs()
      const work = append(file, text)
      withTimeLimit(work, writeLimitMs, 'the disk does not answer').then(
        () => worked(file),
        (error: Error) => failed(file, error.message),
      )
      await work.catch(() => undefined)
    }
    sinceMs = Number.POSITIVE_INFINITY
    writing = false
  }

  return {
    append(file, line) {
      const text = waiting.get(file) ?? ''
      if (text.length > waitingMax) return
      waiting.set(file, `${text}${line}\n`)
      if (!writing) setImmediate(write)
      writing = true
    },
    flushNow() {
      if (nowMs() - sinceMs > 1_000) return
      for (const [file, text] of waiting) {
        waiting.delete(file)
        try {
          appendNow(file, text)
          worked(file)
        } catch (error) {
          failed(file, (error as Error).message)
        }
      }
    },
  }
}
