import type { Mutant } from './list.ts'

export const firstCheckMutants: readonly Mutant[] = [
  {
    name: 'a new manager counts as checked',
    rule: 'new-manager-needs-first-check',
    becomes: 'lacksReadinessCheck: false,',
  },
  {
    name: 'a group goes home to an unchecked node',
    rule: 'first-check-before-move',
    part: '],',
    becomes: "].filter(one => !['failback'].includes(one)),",
  },
  {
    name: 'a group leaves a sick node for an unchecked one',
    rule: 'first-check-before-move',
    part: '],',
    becomes: "].filter(one => !['unhealthy'].includes(one)),",
  },
  {
    name: 'what still runs of a group stops for an unchecked node',
    rule: 'first-check-before-move',
    part: '],',
    becomes: "].filter(one => !['resource-failed'].includes(one)),",
  },
  {
    name: 'an order moves a running group to an unchecked node',
    rule: 'first-check-before-move',
    part: '],',
    becomes: "].filter(one => !['order'].includes(one)),",
  },
]
