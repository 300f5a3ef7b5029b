/** The JSON Schema of `/status.json` and `tandem status --json`. docs/status.schema.json is a copy, which a test compares. */
import type { GroupStatus, NodeStatus, Status, StatusProblem } from '../../protocol/status.ts'
import { flag, list, number, object, oneOf, optional, record, type Schema, text, time } from './jsonSchema.ts'

const names = (about?: string) => list<readonly string[]>(text(), about)

const problem = object<StatusProblem>({
  level: oneOf(['error', 'warning'], 'An error makes the cluster degraded; a warning does not.'),
  code: text('The kind of the problem, such as LINK. Programs should use this, because the texts can change.'),
  text: text(),
  fix: optional(text('What to do, often with a command.')),
})

const node = object<NodeStatus>({
  name: text(),
  state: oneOf(
    ['up', 'late', 'dead', 'unseen', 'sick'],
    'late, dead: silent for warntime, for deadtime. unseen: not heard yet. sick: heard, but it cannot take over groups.',
  ),
  here: flag('This node has written the status.'),
  witness: optional(oneOf([true], 'The node only votes, and runs no groups.')),
  why: optional(text('Why the node is in this state. Absent if it is fine.')),
  death: optional(
    oneOf(
      ['left', 'fenced', 'believed', 'doubted', 'barred'],
      'left: shut down. fenced: switched off. believed: its groups can be taken over. doubted: it might be alive. barred: it might be alive, but cannot take over the groups of this node.',
    ),
  ),
  standby: flag('The node starts no groups.'),
  leaving: flag('The node hands over its groups and shuts down.'),
  generation: optional(number('How often its heartbeat process has been started.')),
  silentS: optional(number('The age of its last heartbeat.')),
  managerAgeS: optional(number('The age of the last sign of life of its tandemd.')),
  realtime: optional(flag('Its heartbeat process has real-time priority.')),
  fenceTestedS: optional(number('The time since its power switches last passed a test.')),
  fence: optional(
    object(
      {
        switches: list(object({ line: text('Without passwords.'), says: optional(oneOf(['on', 'off', 'unknown'])) })),
        askedS: optional(number('The time since the power switches were last asked.')),
        proven: optional(object({ time: time(), tookS: number() }, 'When this node last switched that node off.')),
        problems: list(problem),
      },
      'Absent if ha.cf has no fence line for the node.',
    ),
  ),
  links: list(
    object({
      name: text(),
      state: oneOf(['up', 'dead', 'unseen']),
      received: number(),
      lost: number(),
      lastS: optional(number('The age of the last heartbeat over this link.')),
      longestGapS: number('The longest time between two heartbeats in the last hour.'),
      recentGapS: optional(number('The same for the last ten seconds or so.')),
    }),
    'The links over which its heartbeats arrive at this node.',
  ),
})

const group = object<GroupStatus>({
  name: text(),
  home: text('The first node of its line in haresources.'),
  owner: text('The node that should run it.'),
  state: oneOf(
    ['running', 'starting', 'stopping', 'stopped', 'failed', 'halted', 'blocked', 'stuck', 'unknown', 'alone'],
    'alone: it runs, but no other node could take it. halted: an operator has stopped it. failed: a start failed. blocked: a stop failed. stuck: a resource keeps failing, and it cannot move.',
  ),
  on: names('The nodes where it runs or might run.'),
  epoch: object({ counter: number(), minter: text() }, 'The number of its last move, and the node that decided it.'),
  by: oneOf(['policy', 'operator'], 'Who chose the owner.'),
  because: text('Why the owner has it.'),
  why: optional(text('Why it is in this state.')),
  fix: optional(text('What to do, often with a command.')),
  sinceS: optional(number('The time in this state. Absent: since before the start of this tandemd.')),
  failedOn: names(),
  outdatedOn: names('The nodes with an outdated copy of its data.'),
  couldStartOn: names('The other nodes that could start it.'),
  line: names('Its resources, in the order of haresources.'),
  shortLine: optional(names('The same, with the short names from agents.ini. Absent if it has none.')),
  resources: list(
    object({
      name: text(),
      state: oneOf(['running', 'stopped', 'starting', 'stopping', 'unknown', 'failed']),
      leaseS: optional(number('The time until the kernel removes this address, unless tandemd renews it.')),
      note: optional(text()),
    }),
    'Empty unless the group runs on this node.',
  ),
  nextAttempt: optional(
    object(
      { node: text(), action: oneOf(['start', 'stop']), inS: number() },
      'What this node will try by itself for a group that is down, and in how many seconds.',
    ),
  ),
  takeovers: optional(
    object({ count: number(), totalS: number() }, 'The take-overs by this tandemd after faults, and their downtime.'),
  ),
  ifDies: text('What happens if its node dies now.'),
  takeover: optional(
    object(
      {
        promised: flag(),
        node: optional(text('The node that would start it.')),
        afterS: optional(number('The time from the death until that start begins, fencing included.')),
        why: optional(text('Why the take-over is not promised.')),
      },
      'Whether another node starts it when its node dies. Absent: it runs nowhere.',
    ),
  ),
  cutWarning: optional(text('Present if it could run on two nodes when only the heartbeats fail.')),
  data: optional(names('Sentences about its replicated databases.')),
})

const suspension = { until: time(), remainingS: number(), by: text('The node.'), reason: optional(text()) }

const drbd: Schema<NonNullable<Status['drbd']>> = list(
  object({
    group: text(),
    resource: text(),
    role: text(),
    disk: text(),
    splitBrain: flag(),
    quorum: optional(flag('Whether this node has the quorum. Only with DRBD 9.')),
    suspended: optional(text('Why I/O is frozen.')),
    resync: optional(object({ percent: number(), left: optional(text()) })),
    peers: list(
      object({
        name: text(),
        connection: text(),
        role: text(),
        disk: text(),
        diskless: optional(flag('The peer has "disk none".')),
      }),
    ),
  }),
  'The DRBD resources, in the words of DRBD.',
)

const hearing = object<NonNullable<Status['hearing']>>(
  {
    rows: list(
      object({
        listener: text(),
        known: flag('False: the listener is not heard here, so this node cannot tell what it hears.'),
        hears: list(
          object({ node: text(), state: oneOf(['hears', 'late', 'deaf', 'silent']), lastS: optional(number()) }),
        ),
      }),
    ),
    cuts: list(
      object({
        kind: oneOf(['one-way', 'both-ways', 'untold']),
        deaf: names(),
        unheard: names(),
        text: text(),
        fix: text(),
      }),
      'Live nodes that do not hear each other.',
    ),
  },
  'Which node receives the heartbeats of which.',
)

const drills = object<NonNullable<Status['drills']>>(
  {
    last: object({
      time: time(),
      kind: oneOf(['network', 'node', 'move']),
      node: text(),
      result: oneOf(['passed', 'failed', 'interrupted']),
      why: optional(text('Why it did not pass.')),
      left: optional(text('What it could not undo.')),
      deadtimeS: number(),
      groups: list(
        object({
          group: text(),
          from: text(),
          to: optional(text()),
          phases: list(
            object({
              name: oneOf(['stop', 'fence', 'detect', 'decide', 'start', 'answer']),
              what: text(),
              tookS: number(),
            }),
          ),
          tookS: optional(number()),
          probe: optional(text()),
          outageS: optional(number()),
          outageBackS: optional(number()),
        }),
      ),
    }),
    measured: list(object({ group: text(), from: text(), time: time(), tookS: number() })),
  },
  'The last "tandem drill" of this node, and the measured fail-over of each group.',
)

const status = object<Status>({
  schema: oneOf(['tandem/status/v1']),
  version: text('The version of Tandem.'),
  cluster: text(),
  node: text('The node that has written this status.'),
  time: time(),
  state: oneOf(
    ['ok', 'degraded', 'down'],
    'down: clients of a group have no service. degraded: something else is wrong.',
  ),
  headline: text('The first line of "tandem status".'),
  problems: list(problem),
  timing: object({ keepaliveS: number(), warntimeS: number(), deadtimeS: number(), initdeadS: number() }),
  autoFailback: flag(),
  nodes: list(node),
  groups: list(group),
  suspended: optional(
    object(
      {
        disarmed: optional(object(suspension)),
        maintenance: optional(object({ ...suspension, groups: names() })),
        unconfirmed: names('The nodes that have not confirmed the last of these orders.'),
      },
      'Present during "tandem disarm" and "tandem maintenance".',
    ),
  ),
  pings: optional(list(object({ name: text(), state: oneOf(['up', 'dead', 'unseen']), lastS: optional(number()) }))),
  drbd: optional(drbd),
  hearing: optional(hearing),
  drills: optional(drills),
  lastFailover: optional(
    object(
      {
        time: time('When the move was decided.'),
        earlier: optional(oneOf([true], 'This node was away then. The time is when it learnt of the move.')),
        from: text(),
        because: text(),
        groups: names(),
        tookS: optional(
          number('From the last heartbeat of a dead node, or else from the decision, until all groups ran.'),
        ),
      },
      'The last time that groups moved because of a failure.',
    ),
  ),
  beat: object(
    {
      pid: optional(number()),
      state: oneOf(['up', 'down']),
      realtime: flag(),
      lateMaxMs: number('Its longest delay in the last hour.'),
      pauses: number(),
      refused: record(number(), 'The number of refused datagrams, by reason.'),
      watchdog: optional(flag('Whether the watchdog device is open. Absent without a watchdog line in ha.cf.')),
    },
    'The heartbeat process of this node.',
  ),
  lease: object(
    { seconds: number('0: addresses do not expire.'), remainingS: optional(number()) },
    'The kernel removes a service address unless tandemd renews it within this time.',
  ),
})

export const statusSchema = {
  $schema: 'https://json-schema.org/draft/2020-12/schema',
  $id: 'urn:tandem:status:v1',
  title: 'The status of a Tandem cluster, as one node sees it',
  description:
    'A name that ends in S is a duration in seconds, and one that ends in Ms in milliseconds. Later releases can add fields.',
  ...status.json,
}
