/** Mutants of the rules for long leases and for the exact lease. */
import type { Mutant } from './list.ts'

export const leaseMutants: readonly Mutant[] = [
  {
    name: 'a lease for the former deadtime outlasts the new one',
    rule: 'old-lease-is-cut-to-new-deadtime',
    becomes: 'return longestLeaseSeconds',
  },
  {
    name: 'an exact lease ends only at deadtime',
    rule: 'exact-lease-has-margin',
    part: 'exactMarginMs',
    becomes: '-200',
  },
  {
    name: 'a survivor waits for its dead peer until its exact lease is over',
    rule: 'survivor-renews-in-time',
    part: 'Math.min(warntimeMs, (leaseMs(timing) - keepaliveMs) / 2)',
    becomes: 'deadtimeMs',
  },
  {
    name: 'lost heartbeats count as a pause of their sender',
    rule: 'lost-heartbeats-are-no-pause',
    part: '(heard.seq - seq)',
    becomes: '0',
  },
  {
    name: 'a delayed heartbeat counts as a pause of its sender',
    rule: 'delayed-heartbeats-are-no-pause',
    becomes: 'const sentAtMs = heard.atMs',
  },
  { name: 'a node whose exact lease is over still counts as alive', rule: 'silent-without-manager', becomes: '' },
]
