/** What the play of a change needs of a pair, real or simulated. */
import type { Status } from '../../src/protocol/status.ts'
import type { Fault, Name } from './generate.ts'

export const haCf =
  'keepalive 200ms\nwarntime 1s\ndeadtime 2s\ninitdead 8s\nbcast eth0\nauto_failback off\nnode alpha beta\n'
export const agentsIni =
  '[default]\nmonitor_interval = 1s\nmonitor_timeout = 2s\nstart_timeout = 2s\nstop_timeout = 2s\n'

/** What really runs on a host. */
export interface Running {
  /** In the order of their starts. */
  readonly services: readonly { readonly service: string; readonly size: string }[]
  readonly addresses: readonly string[]
}

export interface Pair {
  /** Writes haresources on both nodes, also on one that is off. */
  write(haresources: string): void
  /** Starts the host if it is off, and its tandemd. */
  boot(node: Name): Promise<void>
  shutDown(node: Name): Promise<void>
  cutPower(node: Name): Promise<void>
  isUp(node: Name): boolean
  /** Undefined mends all agents. */
  setFault(fault: Fault | undefined): void
  /** Runs `tandem` with these words. The text is all that it prints. */
  type(node: Name, words: string): Promise<{ readonly code: number; readonly text: string }>
  status(node: Name): Promise<Status | undefined>
  running(node: Name): Running
  stopByHand(node: Name, service: string): void
  /** The starts and stops that agents were asked for since the last call, such as `stop s1`. */
  takeCalls(node: Name): readonly string[]
  /** What has run on both nodes at the same time. */
  doubles(): readonly string[]
  nowMs(): number
  wait(ms: number): Promise<void>
  log(text: string): void
}
