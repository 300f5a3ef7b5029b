/** Sends one message, by mail or with the programs that the `alert` lines of ha.cf name. */
import { printable } from '../../common/untrustedText.ts'
import { programOf, sayAlert } from '../../config/alerts.ts'
import { withoutArguments } from '../../config/hider.ts'
import type { AlertWay } from '../../config/settings.ts'
import type { Clock } from '../../system/clock.ts'
import { pathOf } from '../../system/program.ts'
import { explain } from '../../system/ran.ts'
import { type RunProgram, type RunRequest, runner } from '../../system/runner.ts'
import type { Message } from './message.ts'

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
        const ran = await run({
          resource: `alert-${at + 1}`,
          action: 'send',
          ...program,
          file: pathOf(program.file),
          timeoutMs: wayLimitMs,
          isParsed: true, // its own arguments are hidden first, and whole
        })
        if (ran.ok) return undefined
        const output = withoutArguments(ran.output, way.kind === 'mail' ? [] : way.args)
        return explain({ ...ran, command: `alert ${sayAlert(way)}`, output })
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
