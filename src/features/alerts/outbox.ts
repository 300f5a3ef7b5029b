/**
 * The queue of alert messages that are not delivered yet. Each is sent again after growing pauses, and no message waits for another
 * one. The queue is also saved in a file, so a restart of tandemd does not lose it.
 */
import * as v from 'valibot'
import type { Clock } from '../../system/clock.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { readStored } from '../../system/storedFile.ts'
import type { Incident } from './incidents.ts'
import type { Message } from './message.ts'

interface Queued {
  readonly message: Message
  /** The other node that has to send the message. This node keeps a copy for a while, in case that node dies. */
  readonly by?: string
}

export interface WaitingAlerts {
  readonly count: number
  /** Why the last attempt failed. */
  readonly why: string
}

export interface Outbox {
  /** Queues a message. If the queue is full, its oldest message is dropped. */
  add(queued: Queued): void
  /** Sends the messages that dead nodes should have sent. */
  takeOver(isDead: (node: string) => boolean): void
  /** Drops the copies of the messages that these nodes have delivered. */
  release(hasSent: (node: string) => boolean): void
  all(): readonly Queued[]
  /** Describes the messages that could not be delivered so far. Undefined: there are none. */
  waiting(): WaitingAlerts | undefined
  close(): void
}

export interface OutboxOptions {
  readonly clock: Clock
  /** Resolves with the reason if the message was not accepted; undefined: it was. Never rejects. */
  readonly send: (message: Message) => Promise<string | undefined>
  /** Called when the list of queued messages (`Outbox.all`) has changed. */
  readonly onChange: () => void
  readonly say: (text: string) => void
  /** The pause before the second attempt. Each further pause is twice as long, up to `longestPauseMs`. */
  readonly pauseMs?: number
}

const longestPauseMs = 10 * 60_000
const messagesMax = 100
/** A message that cannot be delivered within this time is dropped, because it is no longer news. */
const oldestMs = 24 * 60 * 60_000
/** How long to keep the copy of a message that another node has to send. If that node lives so long, we assume that it sent it. */
const takeOverMs = 10 * 60_000
/** By then the other node has written the same message, and has told that it waits. */
const lagMs = 5_000
/** The minimum time between the starts of two alert programs. Starting a hundred at once would block the manager for a moment. */
const paceMs = 50

interface Item extends Queued {
  readonly addedAtMs: number
  /** When to try to send the message. If another node has to send it (`by` is set): when to delete this copy. */
  readonly dueAtMs: number
  readonly pauseMs: number
  readonly why?: string
}

export function openOutbox({ clock, send, onChange, say, pauseMs = 10_000 }: OutboxOptions): Outbox {
  const items = new Map<string, Item>()
  const underWay = new Set<string>()
  let startedAtMs = Number.NEGATIVE_INFINITY
  let cancel = (): void => undefined
  let closed = false

  function drop(id: string, why: string): void {
    const item = items.get(id)
    items.delete(id)
    if (item?.by === undefined) say(`the alert "${item?.message.subject}" is dropped without delivery: ${why}`)
  }

  function schedule(): void {
    cancel()
    const idle = [...items.values()].filter(({ message }) => !underWay.has(message.id))
    const [next] = idle.sort((a, b) => a.dueAtMs - b.dueAtMs)
    if (next === undefined || closed) return
    const atMs = Math.max(next.dueAtMs, startedAtMs + paceMs)
    cancel = clock.after(Math.max(0, atMs - clock.nowMs()), () => {
      if (next.by === undefined) {
        startedAtMs = clock.nowMs()
        void attempt(next)
      } else {
        items.delete(next.message.id)
        onChange()
      }
      schedule()
    })
  }

  async function attempt({ message, addedAtMs, pauseMs, why: before }: Item): Promise<void> {
    underWay.add(message.id)
    const why = await send(message)
    underWay.delete(message.id)
    if (closed || !items.has(message.id)) return
    const nowMs = clock.nowMs()
    if (why === undefined) items.delete(message.id)
    else if (nowMs - addedAtMs > oldestMs) drop(message.id, why)
    else {
      if (before === undefined) say(`the alert "${message.subject}" could not be sent, and will be sent again: ${why}`)
      const longer = Math.min(2 * pauseMs, longestPauseMs)
      items.set(message.id, { message, addedAtMs, dueAtMs: nowMs + pauseMs, pauseMs: longer, why })
    }
    if (why === undefined || !items.has(message.id)) onChange()
    schedule()
  }

  return {
    add(queued) {
      const nowMs = clock.nowMs()
      const [oldest] = items.keys()
      if (oldest !== undefined && items.size >= messagesMax) drop(oldest, `more than ${messagesMax} messages wait`)
      const dueAtMs = queued.by === undefined ? nowMs : nowMs + takeOverMs
      items.set(queued.message.id, { ...queued, addedAtMs: nowMs, dueAtMs, pauseMs })
      onChange()
      schedule()
    },
    takeOver(isDead) {
      for (const [id, { by, ...item }] of items) {
        if (by === undefined || !isDead(by)) continue
        items.set(id, { ...item, dueAtMs: clock.nowMs() })
        onChange()
        schedule()
      }
    },
    release(hasSent) {
      for (const [id, { by, addedAtMs }] of items)
        if (by !== undefined && clock.nowMs() - addedAtMs >= lagMs && hasSent(by) && items.delete(id)) onChange()
    },
    all: () => [...items.values()].map(({ message, by }) => ({ message, ...(by === undefined ? {} : { by }) })),
    waiting() {
      const failed = [...items.values()].filter(({ why }) => why !== undefined)
      const why = failed.at(-1)?.why
      return why === undefined ? undefined : { count: failed.length, why }
    },
    close() {
      closed = true
      cancel()
    },
  }
}

/** alerts.json in the state folder. */
interface Content {
  readonly queued: readonly Queued[]
  /** Incidents that were reported and are not over: their end has to be reported too. */
  readonly told: readonly Incident[]
}

/** The schema of alerts.json. It checks only a few fields: only root can write the file, and a later version may add fields. */
const Stored = v.object({
  version: v.literal(1),
  queued: v.array(v.looseObject({ message: v.looseObject({ id: v.string(), subject: v.string(), body: v.string() }) })),
  told: v.array(v.looseObject({ condition: v.looseObject({ kind: v.string(), about: v.string(), text: v.string() }) })),
})

/** Saves and loads alerts.json. If it cannot be written, alerts are still sent, but a restart loses the undelivered ones. */
export function openAlertFile(path: string, say: (text: string) => void) {
  let next: Content | undefined
  let writing = false
  let hasFailed = false

  /** Runs only one write at a time, so that a hanging disk blocks only one of the threads that Node.js has for files. */
  async function write(): Promise<void> {
    writing = true
    while (next !== undefined) {
      const text = JSON.stringify({ version: 1, ...next })
      next = undefined
      await writeDurably(path, `${text}\n`).then(
        () => {
          hasFailed = false
        },
        (error: Error) => {
          if (!hasFailed)
            say(`${path} cannot be written (${error.message}): a restart of tandemd loses undelivered alerts`)
          hasFailed = true
        },
      )
    }
    writing = false
  }

  return {
    save(content: Content): void {
      next = content
      if (!writing) void write()
    },
    load: async (): Promise<Content> =>
      ((await readStored(path, Stored, 'the alerts in it are lost', say)) as Content | undefined) ?? {
        queued: [],
        told: [],
      },
  }
}
