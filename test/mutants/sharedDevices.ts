import type { Mutant } from './list.ts'

export const sharedDeviceMutants: readonly Mutant[] = [
  {
    name: 'a group does not follow the one whose device it shares',
    rule: 'sharer-follows-leader',
    becomes: 'return undefined',
  },
  {
    name: 'a group starts while its shared device is mounted elsewhere',
    rule: 'sharers-start-together',
    becomes: '[]',
  },
  {
    name: 'an order moves a group away from its shared device',
    rule: 'follower-moves-not-alone',
    becomes: 'if (true) return undefined',
  },
]
