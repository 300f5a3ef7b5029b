/** Mutants of the rules for addresses that do not answer; see `list.ts`. */
import type { Mutant } from './list.ts'

export const silentAddressMutants: readonly Mutant[] = [
  {
    name: 'a silent address moves without evidence of its owner',
    rule: 'owner-needs-own-evidence',
    part: "found === 'ignored'",
    becomes: 'true',
  },
  {
    name: 'a silent address moves because requests are lost somewhere',
    rule: 'lost-requests-need-second-sign',
    part: '> c.connectivity.pings',
    becomes: '>= 0',
  },
  { name: 'a silent address stays on a node that knows its fault', rule: 'group-leaves-unable-node', becomes: '' },
  {
    name: 'a silent address goes to a node with the same fault',
    rule: 'no-move-to-unable-node',
    part: '],',
    becomes: "].filter(one => !['silent-address'].includes(one)),",
  },
  {
    name: 'a group returns to a home where its address was silent',
    rule: 'no-move-to-unable-node',
    part: '],',
    becomes: "].filter(one => !['failback'].includes(one)),",
  },
  { name: 'the ban after a silent address never ends', rule: 'ban-ends', part: 'nowMs >= untilMs', becomes: 'false' },
  { name: 'a reload ends a ban', rule: 'ban-survives-reload', becomes: 'inability: undefined,' },
  {
    name: 'a new manager of the home ends its ban',
    rule: 'ban-outlasts-first-assignment',
    becomes: 'const isBack = isOwner',
  },
  {
    name: 'an address that is silent in maintenance bans its node',
    rule: 'silence-in-maintenance-is-no-fault',
    becomes: '',
  },
  { name: 'a silent address moves after it answers again', rule: 'evidence-ends', part: 'lasts && ', becomes: '' },
  {
    name: 'a silent address is held against a later owner',
    rule: 'silence-is-of-one-owner',
    part: ' && sameEpoch(answers.silentIn, assignment.epoch)',
    becomes: '',
  },
  { name: 'one stall counts as many lapses of a silent address', rule: 'one-stall-is-one-lapse', becomes: '' },
  { name: 'lapses of a silent address move nothing', rule: 'lapses-are-evidence', becomes: 'return [next, []]' },
  {
    name: 'old lapses of a silent address count for ever',
    rule: 'old-lapses-are-forgotten',
    part: 'nowMs - atMs < lapsesWithinMs',
    becomes: 'true',
  },
]
