/** A clock that tests advance, and fake child processes. */
import type { Clock } from '../../src/system/clock.ts'
import type { ChildEvents, SpawnChild } from '../../src/system/longLived.ts'

export interface FakeClock extends Clock {
  /** Runs all timers that are due, in order, each with its promises. */
  advance(delayMs: number): Promise<void>
  /** The process stands still: time passes, and no timer runs before the next `advance`. */
  stall(ms: number): void
}

export function fakeClock(startMs = 1_000_000): FakeClock {
  let nowMs = startMs
  let timers: { atMs: number; call: () => void }[] = []
  return {
    nowMs: () => nowMs,
    after(delayMs, call) {
      const timer = { atMs: nowMs + delayMs, call }
      timers.push(timer)
      return () => {
        timers = timers.filter(one => one !== timer)
      }
    },
    stall(ms) {
      nowMs += ms
    },
    async advance(delayMs) {
      const untilMs = nowMs + delayMs
      await settled()
      for (;;) {
        const next = timers.filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs)[0]
        if (!next) break
        timers = timers.filter(one => one !== next)
        nowMs = Math.max(nowMs, next.atMs)
        next.call()
        await settled()
      }
      nowMs = untilMs
      await settled()
    },
  }
}

/** Waits for pending promises. */
export async function settled(): Promise<void> {
  for (let i = 0; i < 5; i += 1) await new Promise<void>(resolve => setImmediate(resolve))
}

export interface FakeChildren {
  readonly spawn: SpawnChild
  starts: number
  kills: number
  /** Sends events as the newest child. */
  events: ChildEvents | undefined
  /** The input of all children, in order. */
  readonly written: string[]
}

/** @param respond answers each input; a child is silent if it does nothing. */
export function fakeChildren(respond: (text: string, events: ChildEvents) => void): FakeChildren {
  const children: FakeChildren = {
    starts: 0,
    kills: 0,
    events: undefined,
    written: [],
    spawn(_file, _args, events) {
      children.starts += 1
      children.events = events
      return {
        write(text) {
          children.written.push(text)
          queueMicrotask(() => respond(text, events))
        },
        kill() {
          children.kills += 1
          queueMicrotask(() => events.ended('was killed by SIGKILL', false))
        },
      }
    },
  }
  return children
}
