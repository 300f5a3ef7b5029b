import { vi } from 'vitest'
import { patienceMs } from './hosts/shell.ts'

/** Repeats the check until it throws no error. The default of `vi.waitFor`, one second, is too short for a busy machine. */
export const eventually = <T>(check: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: patienceMs, interval: 10 })
