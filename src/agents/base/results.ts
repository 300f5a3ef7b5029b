/** What agents and the programs that they run return. */

import { type Advised, advise, endingWith, toType, withFix } from '../../common/advice.ts'
import type { Outcome, ProbeStatus } from '../../common/types.ts'
import type { Finding, Wording } from '../../protocol/status.ts'

export const done: Outcome = { ok: true }
export const failed = (why: string): Outcome => ({ ok: false, why })

/** A failure whose sentence ends with advice. The status of the group has its steps in `commands`. */
export const failedWith = (text: string, { fix, commands }: Advised): Outcome => ({
  ok: false,
  why: withFix({ text, fix }),
  commands,
})

/** The status of a resource. `why` explains an unknown or unexpected status. */
export interface Seen {
  readonly status: ProbeStatus
  readonly why?: string
  /** Set if the status is only assumed: the resource has no agent, its script does not know `status`, or Tandem is turned away. */
  readonly blind?: true
  /** Set if Tandem is turned away: what to do. `tandem status` shows it as an error, with `why`. */
  readonly advice?: Advised
  /** Set if the script said explicitly that the resource is stopped, which proves that it supports the argument `status`. */
  readonly plain?: true
  /** Set with the status `unknown` if the resource has certainly failed, but is not stopped: processes of it still run. */
  readonly isBroken?: true
  /** Set if a restart on this node would not help, so that the group moves at once. */
  readonly isFinal?: true
}

/** With this line, a script or the command of a check says that a server has turned it away. */
export const refusalLine = /^tandem-refused: (.+)$/m

/** @param status `running` if that is known from another source. */
export const turnedAway = (why: string, advice: Advised, status: ProbeStatus = 'unknown'): Seen => ({
  status,
  why,
  blind: true,
  advice,
})

/** The words of the C library for EACCES and EPERM. */
export const isDenied = (text: string): boolean => /Permission denied|Operation not permitted/.test(text)

/** @param cure what to correct. */
export const thenCheck = (cure: string): Advised => advise(cure, toType('to try it', 'tandem check --live'))

/** Why the arguments of a resource cannot be used, and what to write instead. */
export interface ResourceProblem {
  readonly problem: string
}

export const isProblem = (value: unknown): value is ResourceProblem =>
  typeof value === 'object' && value !== null && 'problem' in value

/**
 * A finding of an agent, which gets its code from the one who asks. An error: a start would fail now. A warning: it might fail, or another
 * program might start the resource. The text ends with the advice.
 */
export interface Hindrance extends Wording, Pick<Finding, 'level'> {
  /**
   * Set if the problem is that the host starts the resource at boot, without Tandem. This is reported for running resources too.
   */
  readonly atBoot?: true
  /** Set if the resource would start, but would not do all of its work. */
  readonly startsAnyway?: true
}

/** A program or module that a resource needs on each node that can run it. */
export interface NeededProgram {
  readonly path: string
  /** Its state on this node. */
  readonly state: 'present' | 'missing' | 'not-executable'
  /** What needs it, as a clause: `14 services use it`. */
  readonly use: string
  /** True if the resource cannot start without it. */
  readonly preventsStart: boolean
}

/** A finding of `tandem check --live`. A note is only information, not a problem. */
export type Advice = Hindrance | { readonly level: 'note'; readonly text: string }

export const cannot = (text: string): Hindrance => ({ level: 'error', text })
export const might = (text: string): Hindrance => ({ level: 'warning', text })
export const cannotWith = (text: string, advice: Advised): Hindrance => ({
  level: 'error',
  ...endingWith(text, advice),
})
export const mightWith = (text: string, advice?: Advised): Hindrance => ({
  level: 'warning',
  ...endingWith(text, advice),
})
export const startsAtBoot = (text: string, advice?: Advised): Hindrance => ({
  ...mightWith(text, advice),
  atBoot: true,
})

/** The failure of a start that this has prevented. */
export const failedBy = ({ text, commands }: Wording): Outcome => ({
  ok: false,
  why: text,
  ...(commands && { commands }),
})
