/** The lessons of the playground. test/page/lessons.test.ts checks what their texts say against the core. */

export interface Lesson {
  /** In the address: `#what-if/lesson/ID`. */
  readonly id: string
  /** Lessons on the same topic follow each other, and share one entry in the list. */
  readonly topic: string
  readonly name: string
  readonly question: string
  readonly haCf: string
  readonly haResources: string
  /** The directives of ha.cf that the lesson is about. */
  readonly highlighted: readonly string[]
  /** The actions, as in an address; see route.ts. */
  readonly steps: string
  /** What to watch in the scene. */
  readonly watch: string
  /** Paragraphs. Words between backticks can be typed. */
  readonly learn: readonly string[]
}

const times = 'keepalive 1\nwarntime 3\ndeadtime 10\ninitdead 60\nauto_failback off'
const oneLink = `node alpha beta\n${times}\nbcast eth0`
const twoLinks = `${oneLink} eth1\nping 10.0.0.254`
const fences = ['alpha', 'beta']
  .map((node, at) => `fence ${node} fence_apc_snmp ip=10.0.0.20 community=@/etc/ha.d/fence.key plug=${at + 1}`)
  .join('\n')
const haResources = 'alpha name=web 10.0.0.100/24/eth0 nginx'

export const lessons: readonly Lesson[] = [
  {
    id: 'crash',
    topic: 'Crash',
    name: 'A crash',
    question: 'What if alpha crashes?',
    haCf: twoLinks,
    haResources,
    highlighted: ['warntime', 'deadtime'],
    steps: 'off-alpha',
    watch: 'Watch the bar on beta: it grows while alpha is silent. When it is full, beta starts web.',
    learn: [
      'A dead node and a slow node look the same: both are silent. So beta waits. After `warntime` it only reports that alpha is late. After `deadtime` it declares alpha dead and starts web.',
      'The outage is about `deadtime` plus the time that your services need to start. A shorter `deadtime` shortens it, but then a node that only pauses may lose its groups. `tandem timing` says which value is safe on your servers.',
      'Try it: switch alpha on again. web stays on beta, because `auto_failback off` avoids a second outage.',
    ],
  },
  {
    id: 'cut-cable',
    topic: 'Cut cable',
    name: 'A cut cable without a ping node',
    question: 'What if a cable is cut, and there is no ping node?',
    haCf: oneLink,
    haResources,
    highlighted: ['bcast'],
    steps: 'cut-eth0-alpha',
    watch: 'Watch both nodes: each declares the other one dead, although both are up.',
    learn: [
      'The nodes have one heartbeat link. When it is cut, neither node can tell whether its peer has died or its own cable has failed. So alpha keeps web, and beta starts it too. This is called split brain. If both nodes write to the same disk, they destroy the data.',
      'Write a second link that does not fail with the first, as in `bcast eth0 eth1`. And write a `ping` line, as in the next lesson.',
    ],
  },
  {
    id: 'ping-node',
    topic: 'Cut cable',
    name: 'A cut cable with a ping node',
    question: 'What if a cable is cut, and there is a ping node?',
    haCf: `${oneLink}\nping 10.0.0.254`,
    haResources,
    highlighted: ['ping'],
    steps: 'cut-eth0-alpha',
    watch: 'Watch alpha: it finds that it is cut off, and stops web before beta starts it.',
    learn: [
      'The same cable is cut, but ha.cf now has a `ping` line with the address of the router. alpha reaches neither beta nor the router, so it stops web. beta still reaches the router, and starts web after `deadtime`. web never runs on both nodes.',
      'A ping node does not help against a node that hangs. Try it: start over, freeze alpha, and let it continue when beta runs web. For a moment web runs on both nodes. Only `fence` lines prevent that.',
    ],
  },
  {
    id: 'three-nodes',
    topic: 'Three nodes',
    name: 'Three nodes',
    question: 'What if one of three nodes is cut off?',
    haCf: `node alpha beta gamma\n${times}\nbcast eth0\nspare gamma`,
    haResources: 'alpha name=web 10.0.0.100/24/eth0 nginx\nbeta name=mail 10.0.0.101/24/eth0 postfix',
    highlighted: ['node', 'spare'],
    steps: 'cut-eth0-alpha',
    watch: 'Watch alpha stop web, because it is alone. beta and gamma have the quorum, and go on.',
    learn: [
      'Three nodes need no ping node, because they can count. A node goes on only while it is in touch with more than half of all nodes, itself included. web moves to gamma, because `spare gamma` makes it the first choice for every group. mail stays on beta.',
      'Try it: now cut the power of beta too. gamma is then alone, and stops web although nothing is wrong with it. Three nodes survive one failure, not two.',
    ],
  },
  {
    id: 'failed-stop',
    topic: 'Failed stop',
    name: 'A failed stop without fencing',
    question: 'What if nginx hangs, and does not stop?',
    haCf: twoLinks,
    haResources,
    highlighted: [],
    steps: 'hang-nginx',
    watch: 'Watch beta: it is up and could run web, but it does not start it.',
    learn: [
      'A stop that has failed is not a stop: nginx may still run on alpha, and still write. So web is blocked, and starts on no other node. Tandem prefers an outage to damaged data.',
      'alpha repeats the stop, with growing pauses. If nginx never stops, an operator must end its processes by hand, and then type `tandem clear web` there. Try it: choose web, and repair nginx. The next stop succeeds, and alpha starts web again.',
    ],
  },
  {
    id: 'failed-stop-fenced',
    topic: 'Failed stop',
    name: 'A failed stop with fencing',
    question: 'What if nginx does not stop, and there is fencing?',
    haCf: `${twoLinks}\n${fences}\nfailed_stop fence`,
    haResources,
    highlighted: ['fence', 'failed_stop'],
    steps: 'hang-nginx',
    watch: 'Watch the power switch of alpha: beta starts web only after alpha is off.',
    learn: [
      'With `fence` lines and `failed_stop fence`, beta switches alpha off. A node without power runs nothing, so beta can start web, and no operator is needed.',
      'This also ends everything else that runs on alpha. And it depends on the power switch: test yours with `tandem fence prove`.',
    ],
  },
  {
    id: 'maintenance',
    topic: 'Planned maintenance',
    name: 'Planned maintenance',
    question: 'What if you reboot alpha for an update?',
    haCf: twoLinks,
    haResources,
    highlighted: ['auto_failback'],
    steps: 'standby-alpha+shutdown-alpha@5+on-alpha@9+unstandby-alpha@35',
    watch: 'Watch the clients: their only outage is the stop and the start of web. No node waits for deadtime.',
    learn: [
      '`tandem standby` on alpha hands web over in order: alpha stops it, and then beta starts it. You can now update and reboot alpha. It takes no group until you type `tandem unstandby`. With `auto_failback off` web stays on beta even then.',
      'To work on a service by hand, type `tandem maintenance on web` instead. Tandem then leaves web alone. Try it: start over, put web in maintenance, and let nginx fail once. Tandem does not start it again.',
    ],
  },
]
