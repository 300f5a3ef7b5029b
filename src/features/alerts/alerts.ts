/** Reports incidents to people, by mail or with the programs that the `alert` lines of ha.cf name. */
import { join } from 'node:path'
import type { NodeId } from '../../common/types.ts'
import { printable } from '../../common/untrustedText.ts'
import { programOf, sayAlert } from '../../config/alerts.ts'
import type { AlertWay, Settings } from '../../config/settings.ts'
import type { Cluster } from '../../core/step.ts'
import type { HistoryRecord } from '../../protocol/record.ts'
import type { Status, StatusProblem } from '../../protocol/status.ts'
import { type Clock, monotonicClock as clock } from '../../system/clock.ts'
import { explain } from '../../system/ran.ts'
import type { RunRequest } from '../../system/runner.ts'
import { type RunProgram, runner } from '../../system/runner.ts'
import { firstSender, newWatch } from './incidents.ts'
import type { Message } from './message.ts'
import { openAlertFile, openOutbox } from './outbox.ts'

interface Watched {
  state(): Cluster
  quickStatus(): Status
}

export interface Alerts {
  /** From now on uses the `alert` lines of these settings, and watches this node. */
  use(settings: Settings, node: Watched): void
  add(record: HistoryRecord): void
  /** For `tandem status`: messages that could not be delivered by any `alert` line. */
  problems(): readonly StatusProblem[]
  /** Sends a test message by each `alert` line of ha.cf. `text` lists the results; `code` is 1 if none has succeeded. */
  test(): Promise<{ readonly code: number; readonly text: string }>
  close(): void
}

export interface AlertsOptions {
  readonly stateDir: string
  readonly runDir: string
  readonly say: (text: string) => void
}

const lookEveryMs = 2_000

export function openAlerts({ stateDir, runDir, say }: AlertsOptions): Alerts {
  const file = openAlertFile(join(stateDir, 'alerts.json'), say)
  const send = openSend(join(runDir, 'alerts'), clock)
  const watch = newWatch()
  let settings: Settings | undefined
  let node: Watched | undefined
  let cancel = (): void => undefined
  let closed = false
  let messages = 0
  let fault: string | undefined

  const save = (): void => file.save({ queued: outbox.all(), told: watch.told() })
  const sendNow = (message: Message): readonly Promise<string | undefined>[] => {
    const { self, clusterName, nodes, alerts } = settings!
    return send(message, { ways: alerts, sender: { node: self, clusterName, nodes } })
  }
  const outbox = openOutbox({
    clock,
    // If all `alert` lines were removed meanwhile, the message counts as sent.
    send: async message => (waysOf(settings).length === 0 ? undefined : firstAccepted(sendNow(message))),
    onChange: save,
    say,
  })

  function newMessage(news: Omit<Message, 'id' | 'atMs'>): Message {
    const { type, subject, body, about } = news
    const atMs = Date.now()
    messages += 1
    return { id: `${atMs}.${process.pid}.${messages}`, type, subject, body, about, atMs }
  }

  /** Checks regularly for incidents to report. An exception is only logged, because a bug in the alerts must not end tandemd. */
  function lookAgain(): void {
    cancel = clock.after(lookEveryMs, lookAgain)
    try {
      look()
      fault = undefined
    } catch (error) {
      const { stack, message } = error as Error
      if (message !== fault) say(`no alerts are sent, because of an error in tandemd: ${stack}`)
      fault = message
    }
  }

  function look(): void {
    if (node === undefined || settings === undefined || settings.alerts.length === 0) return
    const c = node.state()
    if (c.leaving !== undefined) return
    const { self } = settings
    for (const { by, ...news } of watch.look(c, node.quickStatus(), clock.nowMs(), localTime()))
      outbox.add({ message: newMessage(news), ...(by !== self && { by }) })
    const successor = firstSender(c)
    if (successor === self) outbox.takeOver(other => isDead(c, other))
  }

  async function begin(): Promise<void> {
    const { queued, told } = await file.load()
    if (closed) return
    watch.restore(told, clock.nowMs())
    queued.forEach(outbox.add)
    lookAgain()
  }

  return {
    use(next, watched) {
      const isFirst = settings === undefined
      settings = next
      node = watched
      if (isFirst) void begin()
    },
    add(record) {
      // Ignore records while ha.cf has no `alert` line. Otherwise adding a line later would send messages about old incidents.
      if (waysOf(settings).length > 0) watch.add(record)
    },
    problems() {
      const waiting = outbox.waiting()
      if (waiting === undefined) return []
      const text = `${waiting.count} alert ${waiting.count === 1 ? 'message' : 'messages'} could not be sent, because all alert lines in ha.cf failed: ${waiting.why}`
      return [
        {
          level: 'error',
          code: 'ALERT',
          text,
          fix: 'correct the alert lines in ha.cf, then type: tandem reload, and after that: tandem alert test',
        },
      ]
    },
    async test() {
      const ways = waysOf(settings)
      if (ways.length === 0)
        return {
          code: 1,
          text: 'ha.cf has no alert line; write one, such as "alert mail ops@example.com", then type: tandem reload',
        }
      const subject = `test message from ${settings!.self}`
      const body = 'This is a test, ordered with "tandem alert test". Nothing has happened.\n'
      const message = newMessage({ type: 'test', subject, body, about: [] })
      const reasons = await Promise.all(sendNow(message))
      const lines = ways.map((way, at) => reasons[at] ?? `alert ${sayAlert(way)}: accepted`)
      return { code: reasons.includes(undefined) ? 0 : 1, text: lines.join('\n') }
    },
    close() {
      closed = true
      cancel()
      outbox.close()
    },
  }
}

const waysOf = (settings: Settings | undefined): readonly AlertWay[] => settings?.alerts ?? []

/** The local time for an alert message. It includes the time zone, because the recipient might be in another one. */
const localTime = (): string => new Date().toString().replace(/ \(.*\)$/, '')

function isDead({ members }: Cluster, node: string): boolean {
  const peer = members.peers.get(node as NodeId)
  return peer?.health === 'dead' && !peer.left
}

export interface Sending {
  readonly ways: readonly AlertWay[]
  readonly sender: Sender
}

/** Sends a message with all `alert` lines at once. Each result is the reason of a failure; undefined: success. Never rejects. */
export type Send = (message: Message, sending: Sending) => readonly Promise<string | undefined>[]

export function openSend(logDir: string, clock: Clock): Send {
  let run: RunProgram | undefined
  return (message, { ways, sender }) =>
    ways.map(async (way, at) => {
      try {
        run ??= runner(logDir, clock)
        const program = programFor(way, message, sender)
        const limits = { timeoutMs: wayLimitMs, mustBelongToRoot: true } as const
        const ran = await run({ resource: `alert-${at + 1}`, action: 'send', ...program, ...limits })
        return ran.ok ? undefined : explain({ ...ran, command: `alert ${sayAlert(way)}` })
      } catch (error) {
        return `alert ${sayAlert(way)}: ${(error as Error).message}` // for example, the run folder is full
      }
    })
}

/** Resolves as soon as one `alert` line has delivered the message, or with the reasons if all have failed. */
export async function firstAccepted(results: readonly Promise<string | undefined>[]): Promise<string | undefined> {
  const attempts = results.map(async result => {
    const why = await result
    if (why !== undefined) throw new Error(why)
  })
  return Promise.any(attempts).then(
    () => undefined,
    ({ errors }: AggregateError) => errors.map(({ message }: Error) => message).join('; '),
  )
}

/** The time limit for the program of an `alert` line. It is long, because some mail relays delay their greeting to stop spam. */
const wayLimitMs = 30_000

interface Sender {
  readonly node: string
  readonly clusterName: string
  readonly nodes: readonly string[]
}

type Program = Pick<RunRequest, 'file' | 'args' | 'env' | 'input'>

export function programFor(way: AlertWay, message: Message, sender: Sender): Program {
  const file = programOf(way)
  if (way.kind === 'mail') {
    const mail = mailText(way.to, message, sender)
    if (way.relay === undefined) return { file, args: ['-i', ...way.to], input: mail }
    const input = `From: Tandem on ${sender.node} <root@${sender.node}>\n${mail}`.replaceAll('\n', '\r\n')
    return { file, args: curlArguments(way.to, way.relay, sender), input }
  }
  const input = `${subjectOf(message)}\n\n${message.body}`
  if (way.kind === 'mon') return { file, ...monCall(way.args, message, sender), input }
  return { file, args: way.args, env: { TANDEM_ALERT_TYPE: message.type }, input }
}

const subjectOf = ({ subject }: Message): string => `tandem: ${oneLine(subject)}`

/** Removes line breaks. The text may contain the output of a program, which must not add a header line to the mail. */
const oneLine = (text: string): string => printable(text.replace(/\s+/g, ' ')).slice(0, 200)

/** Returns the mail without a From header: the mail server of this host adds it, with root and the full name of the host. */
function mailText(to: readonly string[], message: Message, { node }: Sender): string {
  const headers = [
    `To: ${to.join(', ')}`,
    `Subject: ${subjectOf(message).replace(/[^ -~]/g, '?')}`,
    `Date: ${new Date(message.atMs).toUTCString().replace('GMT', '+0000')}`,
    `Message-ID: <${message.id}@${node}>`,
    'Auto-Submitted: auto-generated', // RFC 3834: prevents out-of-office replies
    'MIME-Version: 1.0',
    'Content-Type: text/plain; charset=utf-8',
    'Content-Transfer-Encoding: 8bit',
  ]
  return `${headers.join('\n')}\n\n${message.body}`
}

/**
 * The arguments with which curl sends a mail to an SMTP relay. curl exits with 0 if the relay accepts at least one recipient. The
 * envelope sender is empty, because every relay must accept that. A relay might refuse a sender such as root@alpha.
 */
function curlArguments(to: readonly string[], relay: string, { node }: Sender): readonly string[] {
  const recipients = to.flatMap(address => ['--mail-rcpt', address])
  const quiet = ['--disable', '--silent', '--show-error']
  const mail = ['--mail-from', '', '--mail-rcpt-allowfails', ...recipients, '--upload-file', '-']
  return [...quiet, ...mail, `smtp://${relay}/${node}`]
}

/** The arguments and variables that mon(8) gives to its alert scripts. */
function monCall(args: readonly string[], message: Message, sender: Sender): Pick<Program, 'args' | 'env'> {
  const seconds = String(Math.floor(message.atMs / 1000))
  const isUp = message.type === 'up'
  const service = message.about.join(',') || 'cluster'
  const own = ['-s', service, '-g', sender.clusterName, '-h', sender.nodes.join(' '), '-t', seconds, '-l', '0']
  return {
    args: [...own, ...(isUp ? ['-u'] : []), ...args],
    env: {
      MON_ALERTTYPE: isUp ? 'up' : 'failure',
      MON_GROUP: sender.clusterName,
      MON_SERVICE: service,
      MON_OPSTATUS: isUp ? '1' : '0',
      MON_LAST_SUMMARY: subjectOf(message),
      MON_DESCRIPTION: `Tandem on ${sender.node}`,
    },
  }
}
