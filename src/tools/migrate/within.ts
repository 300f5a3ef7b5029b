/** Waiting for a condition, with a time limit. */
import { setTimeout as sleep } from 'node:timers/promises'
import { nowMs } from '../../system/clock.ts'

/** Calls `find` until it returns a value other than false and undefined. Returns that value, or undefined after `limitMs`. */
export async function within<T>(
  limitMs: number,
  find: () => T | false | undefined | Promise<T | false | undefined>,
  everyMs = 10,
): Promise<T | undefined> {
  const endMs = nowMs() + limitMs
  for (;;) {
    const found = await find()
    if (found !== false && found !== undefined) return found
    if (nowMs() >= endMs) return undefined
    await sleep(everyMs)
  }
}
