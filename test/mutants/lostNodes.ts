import type { Mutant } from './list.ts'

export const lostNodeMutants: readonly Mutant[] = [
  {
    name: 'lost nodes: one that is heard is declared lost',
    rule: 'only-silent-nodes-are-lost',
    part: '(peer.left || isQuiet(peer))',
    becomes: 'true',
  },
  {
    name: 'lost nodes: one that sends and does not hear is declared lost',
    rule: 'only-silent-nodes-are-lost',
    part: ' && !isUnproven(c, peer)',
    becomes: '',
  },
  { name: 'lost nodes: one stays lost when it is heard', rule: 'heard-node-is-not-lost', becomes: 'next = c' },
  { name: 'lost nodes: a deaf one stays lost', rule: 'deaf-node-is-not-lost', becomes: 'return hasSent' },
  { name: 'lost nodes: they vote for ever', rule: 'real-quorum-ends-lost-votes', part: 'false', becomes: 'true' },
  {
    name: 'lost nodes: an old heartbeat ends the order',
    rule: 'old-heartbeat-ends-no-order',
    becomes: 'const hasSent = isNews',
  },
  { name: 'lost nodes: they must still be fenced', rule: 'lost-node-counts-as-off', becomes: 'members = c.members' },
  { name: 'lost nodes: they are no votes', rule: 'lost-node-stands-in-for-vote', part: 'votes', becomes: 'false' },
  {
    name: 'lost nodes: the order outlasts a shutdown',
    rule: 'shutdown-ends-lost-nodes',
    part: ' || leaving !== undefined',
    becomes: '',
  },
  { name: 'lost nodes: a restart forgets them', rule: 'lost-nodes-survive-restart', becomes: 'lost: new Map(),' },
  {
    name: 'lost nodes: only the manager renews the lease',
    rule: 'renewal-counts-lost-nodes',
    part: '=== true',
    becomes: '=== 0',
  },
]
