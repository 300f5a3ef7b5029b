/** Mutants of the rules for long leases and for the exact lease. */
import type { Mutant } from './list.ts'

export const leaseMutants: readonly Mutant[] = [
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
  { name: 'a peer gets only a short grace', rule: 'peer-gets-its-grace', part: 'graceMs(timing)', becomes: '5_000' },
  { name: 'a peer that was shut down must acknowledge', rule: 'lease-outlasts-shutdown-of-peer', becomes: '' },
  {
    name: 'a silent peer counts as away although no manager has seen that',
    rule: 'silence-needs-the-manager',
    becomes: 'return state.nextSendMs - signMs >= 0.3 * config.timing.deadtimeMs',
  },
  {
    name: 'the heartbeat process renews without a quorum',
    rule: 'renewal-needs-quorum',
    part: 'supportOf(counted)',
    becomes: 'nowMs',
  },
  {
    name: 'the heartbeat process renews without an acknowledgement',
    rule: 'renewal-needs-acknowledgement',
    part: 'countedAtMs(peer)',
    becomes: 'nowMs',
  },
  {
    name: 'an old answer of a ping node extends the lease',
    rule: 'renewal-needs-fresh-ping',
    part: 'state.renewal.pingedAtMs',
    becomes: 'nowMs',
  },
  { name: 'renewals go on after the grace', rule: 'renewal-ends-with-grace', becomes: '' },
  { name: 'the heartbeat process renews beside a second holder', rule: 'rival-needs-the-manager', becomes: '' },
  {
    name: 'the heartbeat process renews by times that no peer knows',
    rule: 'renewal-uses-known-times',
    part: 'shorterTimes(config.timing, terms)',
    becomes: 'config.timing',
  },
  {
    name: 'the last lease outlasts the first probe of the peer',
    rule: 'lease-ends-before-probes',
    part: 'silentAfterMs(timing)',
    becomes: 'timing.deadtimeMs',
  },
  {
    name: 'a short deadtime is announced beside a long lease',
    rule: 'deadtime-covers-long-lease',
    part: 'seconds === 0',
    becomes: 'true',
  },
  {
    name: 'no peer waits for the lifetime of an address that nobody can remove',
    rule: 'silent-renewer-prolongs-deadtime',
    part: 'nowMs < goneMs',
    becomes: 'true',
  },
  {
    name: 'the deadtime for such an address shrinks after the last heartbeat that counts',
    rule: 'lifetime-counts-from-end-of-grace',
    becomes: 'const lastCountedMs = nowMs',
  },
  {
    name: 'the lease of the former times is not announced',
    rule: 'old-lease-is-announced',
    part: 'before.isKept ?',
    becomes: 'false ?',
  },
  {
    name: 'a bridge begins before its acknowledgement',
    rule: 'bridge-needs-acknowledgement',
    part: '>= bridge.firstSeq',
    becomes: '>= 0',
  },
  {
    name: 'a node without a lease gets no bridge',
    rule: 'bridge-without-lease',
    part: 'isAtWork(step)',
    becomes: 'false',
  },
  {
    name: 'a bridge outlasts the initdead of a peer that is away',
    rule: 'bridge-ends-before-initdead',
    part: 'config.timing.initdeadMs',
    becomes: 'Number.POSITIVE_INFINITY',
  },
  {
    name: 'a bridge leaves no time to stop services',
    rule: 'bridge-leaves-time-to-stop',
    part: 'terms?.hasServices',
    becomes: 'false',
  },
  {
    name: 'a new heartbeat process cannot bridge while the peer is off',
    rule: 'new-process-learns-who-is-away',
    part: 'isUnheard && hasListened',
    becomes: 'false',
  },
  {
    name: 'the terms outlast a duplicate address',
    rule: 'isolation-ends-the-terms',
    part: ' || hasDuplicate',
    becomes: '',
  },
  {
    name: 'a node that has stood still waits for its acknowledgement',
    rule: 'pause-is-acknowledged-at-once',
    becomes: '',
  },
  { name: 'a bridge waits for the next keepalive', rule: 'bridge-is-acknowledged-at-once', becomes: '' },
]
