/** The answer to the request `timing`, as `tandem timing --json` prints it. */

/** One lower limit for deadtime. `measuredS` is the measurement that it comes from. */
export interface Need {
  readonly code: 'gap' | 'beat-delay' | 'lease' | 'stop' | 'ping'
  readonly measuredS: number
  readonly deadtimeS: number
  /** With `stop`: the group that stops most slowly. */
  readonly group?: string
  /** With `lease`: the limit is that of the exact lease. */
  readonly isExact?: boolean
}

export interface PeerTiming {
  readonly node: string
  readonly measuredS: number
  readonly heartbeats: number
  /** The longest gap between two heartbeats over any link, and its day. Missing: no gap was measured. */
  readonly longest?: { readonly gapS: number; readonly day: string }
  /** 99.99 % of the gaps were not longer. Missing below 10 000 heartbeats. */
  readonly p9999S?: number
  /** Silences of at least deadtime. The advice takes them for real failures. */
  readonly outages: number
  readonly longestOutageS: number
  /** `deadtimeS`: what the gaps of this link would need if it were the only one. */
  readonly links: readonly { readonly name: string; readonly longestGapS: number; readonly deadtimeS: number }[]
}

/** `tandem timing --json`. Durations are seconds. Later releases may only add fields. */
export interface TimingReport {
  readonly schema: 'tandem/timing/v1'
  readonly node: string
  /** The time for the peer that was measured least. */
  readonly measuredS: number
  readonly present: { readonly keepaliveS: number; readonly warntimeS: number; readonly deadtimeS: number }
  readonly peers: readonly PeerTiming[]
  readonly needs: readonly Need[]
  readonly manager: {
    /** How long tandemd may be away before this node gives up its groups. Missing: there is no limit. */
    readonly graceS?: number
    /** The longest time in which tandemd did not run, and its day. */
    readonly longestDelay?: { readonly seconds: number; readonly day: string }
  }
  /** The advice needs the stop time of these groups, but this node has never stopped them. */
  readonly unmeasuredGroups: readonly string[]
  /** `unknown`: nothing speaks against the present times, but there are too few measurements to call them safe. */
  readonly verdict: 'safe' | 'too-short' | 'unknown'
  /** The shortest safe times. Missing while the verdict is `unknown`. */
  readonly advice?: { readonly warntimeS: number; readonly deadtimeS: number }
}

export const keptDays = 30
