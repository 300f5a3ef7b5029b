/** Mutants for the record of who has the data, and for the pledges of the witness that stand in while there is none. */
import type { Mutant } from './list.ts'

export const recordMutants: readonly Mutant[] = [
  {
    name: 'an order that cannot start the group gives up the data of the partner',
    rule: 'futile-order-leaves-record',
    becomes: 'const changesRecord = false',
  },
  {
    name: 'a primary that wakes after its replacement keeps its groups',
    rule: 'replaced-node-stops',
    becomes: '',
  },
  {
    name: 'the witness pledges to a replaced primary that it may go on',
    rule: 'no-pledge-to-replaced-node',
    part: 'return none',
    becomes: 'return given',
  },
  {
    name: 'the witness gives its pledge to a node that has old data and runs nothing',
    rule: 'no-pledge-to-left-out-node',
    part: 'return none',
    becomes: 'return given',
  },
  {
    name: 'status promises a take-over while the pledge of the witness may return',
    rule: 'no-promise-while-pledge-may-return',
    part: ' || voters.some(voter => flagsOf(c, voter).hiddenPledge)',
    becomes: '',
  },
  {
    name: 'a shutdown does not tell that the node has written alone',
    rule: 'shutdown-tells-of-lone-writes',
    part: ' || leavesUnreplicated(c)',
    becomes: '',
  },
  {
    name: 'the witness forgets a lone writer at its shutdown',
    rule: 'pledge-outlives-shutdown-of-lone-writer',
    part: 'return given',
    becomes: 'return none',
  },
  {
    name: 'without a record, old data start after the shutdown of a lone writer',
    rule: 'no-start-after-lone-writer-left',
    part: 'leftUnreplicated(peer)',
    becomes: 'false',
  },
  {
    name: 'without a record, a primary writes alone after its partner has',
    rule: 'no-writes-after-lone-partner',
    part: 'mayBeAhead &&',
    becomes: 'false &&',
  },
  {
    name: 'a node writes alone although the record has its partner',
    rule: 'alone-needs-record',
    part: 'record?.only !== c.config.self',
    becomes: 'record === undefined',
  },
  {
    name: 'a node writes alone before a second host has the record',
    rule: 'record-is-safe-on-two-hosts',
    part: 'record.isSafe && ',
    becomes: '',
  },
  {
    name: 'a record is safe as soon as this host has saved it',
    rule: 'second-host-confirms-record',
    part: ' && keepers(c).some(({ report }) => has(report!.records))',
    becomes: '',
  },
  {
    name: 'a host reports a record that it has not saved',
    rule: 'record-is-saved-first',
    part: 'saved.records.list',
    becomes: 'records.list',
  },
  {
    name: 'a restart loses the records',
    rule: 'records-survive-restart',
    part: '? records :',
    becomes: '? { ...records, list: [] } :',
  },
  {
    name: 'a host does not copy a newer record',
    rule: 'newest-record-is-copied',
    part: '> 0',
    becomes: '> 0 && record.ballot.counter === 0',
  },
  {
    name: 'a change does not wait until a second host has its ballot',
    rule: 'change-waits-for-second-host',
    becomes: '',
  },
  {
    name: 'a ballot is used for a second change',
    rule: 'ballot-is-used-once',
    becomes: '',
  },
  {
    name: 'a node that is left out changes the record',
    rule: 'only-complete-copy-changes-record',
    part: ' || isLeftOut(c, group, self)',
    becomes: '',
  },
  {
    name: 'a late handler takes the record from the node that serves',
    rule: 'replaced-node-takes-no-record',
    becomes: '',
  },
  {
    name: 'a take-over waits for a node that is frozen for good',
    rule: 'take-over-passes-frozen-node',
    becomes: 'return false',
  },
  { name: 'a take-over does not wait for a node that can stop', rule: 'take-over-passes-frozen-node', becomes: '' },
  {
    name: 'the partner returns into the record without an in-sync check',
    rule: 'return-needs-in-sync-check',
    part: ': undefined',
    becomes: ': { only: undefined }',
  },
  {
    name: 'a dead partner returns into the record, which undoes the order of an operator',
    rule: 'silent-partner-does-not-return',
    part: ' && isHeard(partner)',
    becomes: '',
  },
  {
    name: 'an in-sync check from before the request to write alone counts',
    rule: 'request-voids-in-sync-check',
    becomes: '',
  },
  {
    name: 'a host without records counts after it has heard one other host',
    rule: 'records-are-learned-from-both',
    part: 'return c',
    becomes: 'return peers.some(isFresh) ? { ...c, records: { ...c.records!, isWhole: true } } : c',
  },
  {
    name: 'records stay while a host without them moves the groups',
    rule: 'host-without-records-voids-them',
    part: 'forgotten(before, false)',
    becomes: 'before',
  },
  {
    name: 'the old copy is not barred when the records are gone',
    rule: 'record-is-saved-as-dirty-flag',
    part: 'leftOutGroups(c)',
    becomes: '[]',
  },
  {
    name: 'an accepted loss also covers the next one',
    rule: 'accepted-loss-counts-once',
    becomes: 'return next',
  },
  {
    name: 'the last node has no record when the second host goes too',
    rule: 'last-node-gets-record-beforehand',
    becomes: '',
  },
  {
    name: 'a node that leaves without the witness takes the record with it',
    rule: 'leaving-node-hands-record-over',
    becomes: '',
  },
  {
    name: 'a node exits before its partner has heard of the record that it hands over',
    rule: 'last-record-is-heard-before-exit',
    becomes: 'const hasNews = false',
  },
  {
    name: 'a group goes on running on a copy that the record leaves out',
    rule: 'old-copy-stops',
    becomes: '',
  },
  {
    name: 'a group starts on a copy that the record leaves out',
    rule: 'no-start-on-old-copy',
    part: 'isBehind(c, group, c.config.self)',
    becomes: 'false',
  },
  {
    name: 'a group is given to a copy that the record leaves out',
    rule: 'no-move-to-old-copy',
    becomes: '() => false,',
  },
  {
    name: 'a group stays with a copy that the record leaves out',
    rule: 'group-goes-to-complete-copy',
    part: 'isBehind(c, group, node)',
    becomes: 'false',
  },
  {
    name: 'a start without the partner begins although no record could be saved',
    rule: 'start-alone-needs-second-host',
    part: '!!whyNoRecordFor(c, group, c.config.self)',
    becomes: 'false',
  },
  {
    name: 'status promises a take-over by a node that the record leaves out',
    rule: 'no-promise-against-record',
    becomes: 'when: () => false,',
  },
  {
    name: 'status promises a take-over although no record could be saved',
    rule: 'no-promise-without-second-host',
    part: 'whyNoRecordFor(c, group, to) !== undefined',
    becomes: 'false',
  },
]
