/** Reports incidents to the recipients in the `alert` lines of ha.cf, and answers `tandem alert test`. */

import { join } from 'node:path'
import { adviseIn, typed } from '../../common/advice.ts'
import type { NodeId } from '../../common/types.ts'
import { sayAlert } from '../../config/alerts.ts'
import { hiddenIn } from '../../config/hider.ts'
import type { Cluster } from '../../core/state.ts'
import type { Notices } from '../../daemon/control/notices.ts'
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { rowOf, testEveryMs } from '../../protocol/findings.ts'
import type { Ending } from '../../protocol/requests.ts'
import type { Finding } from '../../protocol/status.ts'
import { monotonicClock as clock } from '../../system/clock.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import { canSend, firstSender, newWatch } from './incidents.ts'
import { errorCodes, type Message } from './message.ts'
import { openAlertFile, openOutbox } from './outbox.ts'
import { firstAccepted, openSend } from './send.ts'

const lookEveryMs = 2_000
/** For so long after a message, the other nodes hear that they need not send it after the death of this node. */
const tellSentMs = 60_000

const needsTest = (code: string): boolean => rowOf(code).needsTest === true

export function alertsFeature(daemon: Daemon, history: HistoryFeature): Feature {
  const { dirs, hide, settings, node } = daemon
  const say = (text: string): void => daemon.say('WARN', text)
  const file = openAlertFile(join(dirs.stateDir, 'alerts.json'), say)
  const send = openSend(join(dirs.runDir, 'alerts'), clock)
  const watch = newWatch()
  let hasBegun = false
  let cancel = (): void => undefined
  let closed = false
  let messages = 0
  let sentUntilMs = 0
  let fault: string | undefined
  let notices: Notices | undefined
  let testAtMs = clock.nowMs() + testEveryMs
  /** The errors that only the last test has shown. */
  let tested: readonly Finding[] = []

  const save = (): void => file.save({ queued: outbox.all(), told: watch.told() })
  const sendNow = (message: Message): readonly Promise<string | undefined>[] => {
    const { self, clusterName, nodes, alerts } = settings()
    sentUntilMs = clock.nowMs() + tellSentMs
    return send(message, { ways: alerts, sender: { node: self, clusterName, nodes } })
  }
  const outbox = openOutbox({
    clock,
    // If all `alert` lines were removed meanwhile, the message counts as sent.
    send: async message => (settings().alerts.length === 0 ? undefined : firstAccepted(sendNow(message))),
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
    const { self, alerts } = settings()
    const c = node().state()
    if (alerts.length === 0 || c.leaving !== undefined) return notices?.post('errors', [])
    if (clock.nowMs() >= testAtMs) void lookCloser()
    const quick = node().quickStatus()
    const problems = hiddenIn([...quick.problems.filter(one => !needsTest(one.code)), ...tested], hide())
    const status = { ...quick, problems }
    notices?.post('errors', errorCodes(status))
    const errorsOn = (other: NodeId): readonly string[] => (canSend(c, other) && notices?.of(other, 'errors')) || []
    for (const { by, ...news } of watch.look(c, status, clock.nowMs(), localTime(), errorsOn))
      outbox.add({ message: newMessage(hiddenIn(news, hide())), ...(by !== self && { by }) })
    const isSending = outbox.all().some(({ by }) => by === undefined)
    notices?.post('sent', !isSending && clock.nowMs() < sentUntilMs ? ['all'] : [])
    outbox.release(other => canSend(c, other as NodeId) && !!notices?.of(other as NodeId, 'sent')?.length)
    if (firstSender(c) === self) outbox.takeOver(other => isDead(c, other))
  }

  async function lookCloser(): Promise<void> {
    testAtMs = clock.nowMs() + testEveryMs
    try {
      tested = (await daemon.status()).problems.filter(({ code }) => needsTest(code))
    } catch {
      // `look` builds the status too, and logs the fault.
    }
  }

  async function begin(): Promise<void> {
    hasBegun = true
    const { queued, told } = await file.load()
    if (closed) return
    watch.restore(told, clock.nowMs())
    queued.forEach(outbox.add)
    lookAgain()
  }

  function problems(): readonly Finding[] {
    const waiting = outbox.waiting()
    if (waiting === undefined) return []
    const text = `${waiting.count} alert ${waiting.count === 1 ? 'message' : 'messages'} could not be sent, because all alert lines in ha.cf failed: ${waiting.why}`
    const advice = adviseIn`correct the alert lines in ha.cf, then type: ${typed('tandem reload')}, and after that: ${typed('tandem alert test')}`
    return [{ level: 'error', code: 'ALERT', text, ...advice }]
  }

  /** Sends a test message by each `alert` line. The code is 1 if none has succeeded. */
  async function test(): Promise<Ending> {
    const { alerts: ways, self } = settings()
    if (ways.length === 0)
      return {
        code: 1,
        text: 'ha.cf has no alert line; write one, such as "alert mail ops@example.com", then type: tandem reload',
      }
    const body = 'This is a test, ordered with "tandem alert test". Nothing has happened.\n'
    const message = newMessage({ type: 'test', subject: `test message from ${self}`, body, about: [] })
    const reasons = await Promise.all(sendNow(message))
    const lines = ways.map((way, at) => reasons[at] ?? `alert ${sayAlert(way)}: accepted`)
    return { code: reasons.includes(undefined) ? 0 : 1, text: lines.join('\n') }
  }

  history.giveNew({
    add(record) {
      // Ignore records while ha.cf has no `alert` line. Otherwise adding a line later would send messages about old incidents.
      if (hasBegun && settings().alerts.length > 0) watch.add(record)
    },
  })
  return {
    answers: { 'alert-test': test },
    problems,
    join(tools) {
      notices = tools.notices
      return {}
    },
    started() {
      if (!hasBegun) void begin()
    },
    close() {
      closed = true
      cancel()
      outbox.close()
    },
  }
}

/** The local time for an alert message. It includes the time zone, because the recipient might be in another one. */
const localTime = (): string => new Date().toString().replace(/ \(.*\)$/, '')

function isDead({ members }: Cluster, node: string): boolean {
  const peer = members.peers.get(node as NodeId)
  return peer?.health === 'dead' && !peer.left
}
