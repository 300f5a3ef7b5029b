/** Mutants of the ranks in the table of fitness, and of what an outdated copy forbids. */
import type { Mutant } from './list.ts'

export const fitnessMutants: readonly Mutant[] = [
  { name: 'an outdated copy is as good a choice as any', rule: 'outdated-copy-is-last-choice', becomes: '' },
  {
    name: 'an order moves a running group to an outdated copy',
    rule: 'no-move-to-outdated-data',
    part: "'order', ",
    becomes: '',
  },
  { name: 'a node without the data takes over', rule: 'no-move-away-from-local-data', becomes: '() => false,' },
  {
    name: 'a node without the data starts its group',
    rule: 'no-start-without-local-data',
    becomes: 'when: () => false,',
  },
  { name: 'a node without the data keeps its group', rule: 'group-returns-to-local-data', becomes: '' },
  {
    name: 'a node without the data claims the newest data',
    rule: 'node-without-data-is-not-newest',
    part: '!lacksData(c, group)',
    becomes: 'true',
  },
]
