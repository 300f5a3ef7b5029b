import { expect, test } from 'vitest'
import { generationOf, isAncestor, whyUnproven } from '../../../src/tools/replace/proof.ts'

const why = (group: object, disk: object = {}) =>
  whyUnproven(
    {
      node: 'alpha',
      groups: [{ name: 'main', state: 'alone', on: ['alpha'], runsHere: true, ...group }],
      drbd: [{ group: 'main', resource: 'r0', disk: 'UpToDate', ...disk }],
    },
    'main',
  )

const waits = { state: 'stopped', on: [], why: 'beta is silent', fix: 'start beta' }

test.each([
  ['serves', {}],
  ['waits, and is in the record', { ...waits, allDataOn: ['alpha'] }],
  ['waits, and has run last', { ...waits, newestOn: ['alpha'] }],
])('a node that %s may give its data', (_, group) => expect(why(group)).toBeUndefined())

test.each([
  ['waits', waits, {}, /^nothing shows .*\(beta is silent\); start beta$/],
  ['has run alone, like its partner', { ...waits, newestOn: ['alpha', 'beta'] }, {}, /^nothing shows/],
  ['may have been replaced', { runsHere: false }, {}, /^nothing shows/],
  ['serves beside its partner', { on: ['alpha', 'beta'] }, {}, /^nothing shows/],
  ['is left out by the record', { allDataOn: ['beta'] }, {}, /lacks confirmed writes/],
  ['is outdated', { ...waits, newestOn: ['alpha'], outdatedOn: ['alpha'] }, {}, /lacks confirmed writes/],
  ['has an invalid copy', { invalidOn: ['alpha'] }, {}, /is invalid/],
  ['reads from the disk of its partner', {}, { disk: 'Inconsistent' }, /no whole copy/],
  ['is frozen', {}, { suspended: 'fencing' }, /is frozen/],
])('a node that %s may not', (_, group, disk, text) => expect(why(group, disk)).toMatch(text))

test.each([
  ['the same generation, as a secondary', 'A1A1A1A1A1A1A1A0', true],
  ['the one that was left behind', 'B0B0B0B0B0B0B0B1', true],
  ['new meta data', '0000000000000004', true],
  ['one of its own', 'C0C0C0C0C0C0C0C0', false],
  ['none', '0000000000000000', false],
])('a copy with %s', (_, uuid, is) => {
  const line = 'A1A1A1A1A1A1A1A1:B0B0B0B0B0B0B0B0:0000000000000000:0000000000000000:1:1:1:0:0:0:0'
  expect(isAncestor(generationOf(uuid), [line])).toBe(is)
})
