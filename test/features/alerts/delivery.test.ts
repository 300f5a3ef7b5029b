/** Which messages of a dead node the others send. */
import { expect, test } from 'vitest'
import type { Message } from '../../../src/features/alerts/message.ts'
import { openOutbox } from '../../../src/features/alerts/outbox.ts'

const message = (subject: string): Message => ({
  id: subject,
  type: 'failure',
  subject,
  body: 'x\n',
  atMs: 0,
  about: [],
})

test('a node that dies later has sent its old messages: the others do not repeat them', async () => {
  let nowMs = 0
  const timers = new Map<() => void, number>()
  function pass(ms: number): void {
    nowMs += ms
    for (const [call, atMs] of [...timers]) if (atMs <= nowMs && timers.delete(call)) call()
  }
  const sent: string[] = []
  const outbox = openOutbox({
    clock: {
      nowMs: () => nowMs,
      after(delayMs, call) {
        timers.set(call, nowMs + delayMs)
        return () => void timers.delete(call)
      },
    },
    send: async ({ subject }) => void sent.push(subject),
    onChange: () => undefined,
    say: () => undefined,
  })
  outbox.add({ message: message('web is DOWN'), by: 'alpha' })
  pass(9 * 60_000)
  outbox.add({ message: message('db is DOWN'), by: 'alpha' })
  pass(2 * 60_000)
  outbox.takeOver(node => node === 'alpha')
  pass(1_000)
  pass(1_000)
  expect(sent).toEqual(['db is DOWN'])
})
