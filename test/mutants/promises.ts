import type { Mutant } from './list.ts'

export const promiseMutants: readonly Mutant[] = [
  {
    name: 'the promise names a node that passes the group on',
    rule: 'promise-follows-ipfail',
    becomes: 'return first',
  },
  {
    name: 'a take-over is promised against "split_policy wait"',
    rule: 'no-promise-against-split-policy',
    becomes: 'when: () => false,',
  },
  {
    name: 'a take-over of data is promised against "unfenced_takeover no"',
    rule: 'no-promise-for-unfenced-data',
    becomes: 'when: () => false,',
  },
  {
    name: 'a take-over is promised without a majority',
    rule: 'no-promise-without-majority',
    becomes: 'when: () => false,',
  },
  {
    name: 'a group is said to run on a long silent node',
    rule: 'silence-counts-from-last-heartbeat',
    becomes: 'return false',
  },
]
