/** Mutants for what the nodes take from a witness. */
import type { Mutant } from './list.ts'

export const witnessMutants: readonly Mutant[] = [
  { name: 'a witness can stop a group', rule: 'witness-claims-nothing', part: 'noClaims', becomes: 'told.claims' },
  { name: 'a witness can disarm', rule: 'witness-suspends-nothing', part: 'undefined', becomes: 'told.suspension' },
  { name: 'a witness can hold back each start', rule: 'witness-holds-back-no-start', part: 'true', becomes: 'false' },
  { name: 'a witness can make a ballot', rule: 'witness-makes-no-record', becomes: '' },
  {
    name: 'a witness can use up the ballots',
    rule: 'witness-leaves-room-to-count',
    part: 'highestNews',
    becomes: 'told',
  },
  {
    name: 'a witness that acknowledges nothing prevents each start',
    rule: 'deaf-witness-delays-start-once',
    becomes: 'return false',
  },
  {
    name: 'a false count stops a pair at once',
    rule: 'false-count-waits-for-a-break',
    part: ' && !c.isUnbroken',
    becomes: '',
  },
  { name: 'a false record stops a pair at once', rule: 'false-record-waits-for-a-break', becomes: 'return false' },
  { name: 'a silent partner outweighs the witness', rule: 'witness-counts-after-a-break', becomes: '' },
  {
    name: 'two restored nodes outweigh the witness',
    rule: 'witness-is-heard-out-once',
    becomes: 'const hasAgreed = true',
  },
  {
    name: 'the new manager of a node takes a false count after a reload',
    rule: 'reload-is-no-break',
    part: 'config.wasUnbroken === true',
    becomes: 'false',
  },
  {
    name: 'the new manager of a node waits for its partner without end',
    rule: 'partner-is-awaited-for-a-warntime',
    becomes: '',
  },
]
