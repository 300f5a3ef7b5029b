/**
 * `tandem status --json`. This schema gives the status its types and its check, and docs/status.schema.json is made from it (see
 * test/protocol/status.test.ts). Later releases may only add fields.
 */

import * as v from 'valibot'
import { DrillStatusSchema } from './drill.ts'
import { flag, list, number, object, oneOf, onlyTrue, optional, record, type TypeOf, text, time } from './fields.ts'
import type { FindingCode } from './findings.ts'

const names = (about?: string) => list(text(), about)

const step = object({
  text: text('What to do, or the words before the command. Empty: the command of the step before, on another node.'),
  command: optional(text('A line for a shell.')),
  on: optional(
    text(
      'The node on which to type it, or words for it if its name is not known; missing: the node that has written the status.',
    ),
  ),
})

const commands = list(
  step,
  'The steps of fix, or of the advice in text, in order. May be absent if there is no command.',
)

const finding = {
  code: text(
    'Its kind, such as LINK. Programs should use this, because the texts can change.',
  ) as v.GenericSchema<FindingCode>,
  group: optional(text()),
  about: optional(text('The node that it is about.')),
  subject: optional(text('The resource, link, address or the like that it is about.')),
  summary: optional(text('Its words for a headline. If the text is no more, another cause explains it.')),
  text: text(),
  fix: optional(text('What to do, often with a command.')),
  commands: optional(commands),
}

const problem = object({
  level: oneOf(['error', 'warning'], 'An error makes the cluster degraded; a warning does not.'),
  ...finding,
  isPlanned: optional(onlyTrue('Planned work has probably caused it.')),
})

export const CauseSchema = object({
  ...finding,
  node: text('The node that has told it.'),
  severity: optional(oneOf(['critical', 'warning'])),
  since: optional(time('When that node has first seen it.')),
})

const node = object({
  name: text(),
  state: oneOf(
    ['up', 'late', 'dead', 'unseen', 'sick'],
    'late, dead: silent for warntime, for deadtime. unseen: not heard yet. sick: heard, but it cannot take over groups.',
  ),
  here: flag('This node has written the status.'),
  witness: optional(onlyTrue('The node only votes, and runs no groups.')),
  why: optional(text('Why the node is in this state. Absent if it is fine.')),
  fault: optional(oneOf(['unresponsive', 'unwritable', 'old-files'], 'Why it is sick.')),
  sickFor: optional(names('The groups with a healthy:: check that fails on it. That does not change its state.')),
  death: optional(
    oneOf(
      ['left', 'fenced', 'believed', 'doubted', 'barred'],
      'left: shut down. fenced: switched off. believed: its groups can be taken over. doubted: it might be alive. barred: it might be alive, but cannot take over the groups of this node.',
    ),
  ),
  lost: optional(onlyTrue('An operator has declared it gone, with --accept-lost-nodes.')),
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
        // Only with the present `fence` lines.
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

const group = object({
  name: text(),
  home: text('The first node of its line in haresources.'),
  owner: text('The node that should run it.'),
  state: oneOf(
    ['running', 'starting', 'stopping', 'stopped', 'failed', 'halted', 'blocked', 'stuck', 'unknown', 'alone'],
    'alone: it runs, but no other node could take it, or only a sick one. halted: an operator has stopped it. failed: a start failed. blocked: a stop failed. stuck: a resource keeps failing, and it cannot move.',
  ),
  on: names('The nodes where it runs or might run.'),
  runsHere: optional(
    flag('All of it runs on this node, and no other node can have taken it over. Absent unless this node is in "on".'),
  ),
  frozen: optional(flag('Present if it runs, but its disk is frozen. It then counts as down.')),
  epoch: object({ counter: number(), minter: text() }, 'The number of its last move, and the node that decided it.'),
  by: oneOf(['policy', 'operator'], 'Who chose the owner.'),
  because: text('Why the owner has it.'),
  why: optional(text('Why it is in this state.')),
  fix: optional(text('What to do, often with a command.')),
  commands: optional(list(step, 'The steps that an agent advises in why, and then those of fix.')),
  sinceS: optional(number('The time in this state. Absent: since before the start of this tandemd.')),
  failedOn: names(),
  outdatedOn: names('The nodes with an outdated copy of its data.'),
  invalidOn: optional(
    names('The nodes whose copy of its data is invalid, as after a restore from a backup. Absent: none.'),
  ),
  uncheckedOn: optional(
    names('The group runs, and these other nodes are still checking whether it runs there too. Absent: none.'),
  ),
  surplusOn: optional(names('Those of invalidOn whose copy may have writes that the other one lacks. Absent: none.')),
  newestOn: optional(names('The nodes that have gone on without their partner, if there is no record. Absent: none.')),
  allDataOn: optional(
    names('The nodes that have every confirmed write, by the record of a pair with a witness. Absent: no record.'),
  ),
  couldStartOn: names('The other nodes that could start it, and where its healthy:: checks pass.'),
  refusedMoves: optional(
    list(
      object({
        to: text('The node.'),
        why: text('The first reason against that node, as words that follow its name.'),
      }),
      'The nodes to which "tandem move" would not bring it now. Absent if there is none, or if it runs nowhere.',
    ),
  ),
  healthyOn: optional(names('The nodes where all its healthy:: checks pass. Absent if it has none.')),
  sickOn: optional(names('The nodes where one of them fails. A node in neither list has no present result.')),
  answers: optional(flag('Whether its addresses answer the waiting node. Absent if no node can ask them now.')),
  addresses: optional(
    list(
      object({
        address: text(),
        answer: oneOf(
          ['confirmed', 'wrong', 'unconfirmed'],
          'confirmed: it answers another node, as it would a client. wrong: there is evidence against it. unconfirmed: neither.',
        ),
        by: optional(names('The nodes that have confirmed it.')),
        why: optional(text('Present unless it is confirmed.')),
      }),
      'Its service addresses. Absent if it has none, or does not run on a node that is heard.',
    ),
  ),
  checks: optional(
    list(
      object({
        resource: text(),
        check: text('What it tests, without passwords and arguments.'),
        passes: optional(flag('Absent until the first result.')),
        why: optional(text('Its last failure.')),
      }),
      'Its checks from agents.ini that run on this node.',
    ),
  ),
  line: names('Its resources, in the order of haresources.'),
  shortLine: optional(names('The same, with the short names from agents.ini. Absent if it has none.')),
  resources: list(
    object({
      name: text(),
      state: oneOf(['running', 'stopped', 'starting', 'stopping', 'unknown', 'failed']),
      leaseS: optional(number('The time until this address stops answering, unless its lease is renewed.')),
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
  failback: optional(
    object(
      {
        why: text(),
        inS: optional(number('The rest of the wait. Only the node of the group knows it.')),
        shortStays: optional(number('How often in a row it has left its home soon after a return.')),
      },
      'Present if it waits to return to its home, which could run it.',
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
        outlook: optional(
          oneOf(
            ['starts', 'unproven', 'unsure', 'barred', 'one-home', 'last-resort'],
            'Absent while an operator has stopped it.',
          ),
        ),
        detail: optional(text('The time or the reason, as it ends the sentence of `ifDies`.')),
        unproven: optional(text('A node that would start it, although it might not work there.')),
        node: optional(text('The node that would start it.')),
        afterS: optional(number('The time from the death until that start begins, fencing included.')),
        why: optional(text('Why the take-over is not promised.')),
        lastResort: optional(text('A node that would try it, although the group has failed there.')),
        untried: optional(flag('The group has data, and has never run on that node.')),
      },
      'Whether another node starts it when its node dies. Absent: it runs nowhere.',
    ),
  ),
  cutWarning: optional(text('Present if it could run on two nodes when only the heartbeats fail.')),
  dataNone: optional(
    oneOf(
      ['counts', 'unconfirmed'],
      'Present if its line has data=none. unconfirmed: not all other nodes have reported the word, so it does not count.',
    ),
  ),
  data: optional(names('Sentences about its replicated databases.')),
  waits: optional(
    list(
      object({
        node: text('The node of the database.'),
        who: oneOf(['commits', 'replication']),
        cause: text(
          'What they wait for: disk-space, disk, replica, global-lock, table-lock, row-lock, pause or delay.',
        ),
        seconds: number('For how long this node has seen that; with delay, its length.'),
      }),
      'What holds up its databases.',
    ),
  ),
})

// Only the node `by`, where the order was typed, knows `reason`.
const suspension = { until: time(), remainingS: number(), by: text('The node.'), reason: optional(text()) }

const drbd = list(
  object({
    group: text(),
    resource: text(),
    role: text(),
    disk: text(),
    splitBrain: flag(),
    quorum: optional(flag('Whether this node has the quorum. Only with DRBD 9.')),
    suspended: optional(text('Why I/O is frozen.')),
    resync: optional(object({ percent: number(), left: optional(text()) })), // `left` is a time such as 0:00:26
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

const hearing = object(
  {
    rows: list(
      object({
        listener: text(),
        known: flag('False: the listener is not heard here, so this node cannot tell what it hears.'),
        // late, deaf: no heartbeat for warntime, for deadtime, although `node` is alive. silent: no node receives any.
        hears: list(
          object({ node: text(), state: oneOf(['hears', 'late', 'deaf', 'silent']), lastS: optional(number()) }),
        ),
      }),
    ),
    cuts: list(
      object({
        // The `deaf` nodes do not hear the `unheard` ones. one-way: the reverse works. untold: this node cannot tell.
        kind: oneOf(['one-way', 'both-ways', 'untold']),
        deaf: names(),
        unheard: names(),
        text: text(),
        fix: text(),
        commands: optional(commands),
      }),
      'Live nodes that do not hear each other.',
    ),
  },
  'Which node receives the heartbeats of which.',
)

export const StatusSchema = v.object({
  schema: oneOf(['tandem/status/v1']),
  version: text('The version of Tandem.'),
  cluster: text(),
  node: text('The node that has written this status.'),
  time: time(),
  state: oneOf(
    ['ok', 'degraded', 'down'],
    'down: clients of a group have no service, or it runs on a sick node. degraded: something else is wrong.',
  ),
  severity: optional(oneOf(['ok', 'warning', 'critical'], 'critical: service or data are at risk now.')),
  ready: optional(
    flag('Work can go on: all is well, but for causes that last until a person acts, and keep no group from moving.'),
  ),
  headline: text('The first line of "tandem status".'),
  problems: list(problem),
  causes: optional(
    list(
      CauseSchema,
      'What is wrong on this node and on those that it hears: each cause once, the worst first. The verdict follows from them.',
    ),
  ),
  timing: object({ keepaliveS: number(), warntimeS: number(), deadtimeS: number(), initdeadS: number() }),
  autoFailback: flag(),
  fenceTurn: optional(
    object(
      {
        seconds: number('The turn in force.'),
        statedS: optional(number('The value of fence_turn in ha.cf.')),
        why: optional(text('Why that value is not in force.')),
      },
      'How long one node of a pair may switch the other one off, before it is the turn of that one. Absent without turns.',
    ),
  ),
  nodes: list(node),
  groups: list(group),
  suspended: optional(
    object(
      {
        disarmed: optional(object(suspension)),
        maintenance: optional(
          object(
            {
              ...suspension,
              groups: names(),
              orders: optional(list(object({ ...suspension, groups: names() }), 'Each order, with its own end.')),
            },
            'All groups in maintenance, with the order that ends last.',
          ),
        ),
        unconfirmed: names('The nodes that have not confirmed the last of these orders.'),
      },
      'Present during "tandem disarm" and "tandem maintenance".',
    ),
  ),
  pings: optional(list(object({ name: text(), state: oneOf(['up', 'dead', 'unseen']), lastS: optional(number()) }))),
  drbd: optional(drbd),
  hearing: optional(hearing), // absent if the heartbeat process gave no answer
  drills: optional(DrillStatusSchema),
  lastPatch: optional(
    object({
      time: time('When "tandem patch" last finished this node.'),
      hosts: names('This node; on the node where the command was typed, all hosts of that round.'),
    }),
  ),
  lastFailover: optional(
    object(
      {
        time: time('When the move was decided.'),
        earlier: optional(onlyTrue('This node was away then. The time is when it learnt of the move.')),
        from: text(),
        because: text(),
        groups: names(),
        tookS: optional(
          number('From the last heartbeat of a dead node, or else from the decision, until all groups ran.'),
        ),
        fromDecision: optional(onlyTrue('tookS begins at the decision. Clients may have had no service before that.')),
      },
      'The last time that groups moved because of a failure.',
    ),
  ),
  beat: object(
    {
      pid: optional(number()),
      state: oneOf(['up', 'down']),
      earlier: optional(onlyTrue('Only from tandemd 0.5.0: it is of an earlier release, and needs a restart.')),
      realtime: flag(),
      lateMaxMs: number('Its longest delay in the last hour.'),
      pauses: number(),
      refused: record(number(), 'The number of refused datagrams, by reason.'),
      watchdog: optional(flag('Whether the watchdog device is open. Absent without a watchdog line in ha.cf.')),
    },
    'The heartbeat process of this node.',
  ),
  manager: optional(
    object(
      {
        graceS: optional(
          number('How long it may be away before this node gives up its groups. Absent: there is no limit.'),
        ),
        delays: object(
          { count: number(), totalS: number() },
          'The times since its start in which it did not run for at least 0.25 s and half a keepalive.',
        ),
        longestDelay: optional(
          object({ seconds: number(), time: time('When it began.') }, 'The longest of them in the last hour.'),
        ),
      },
      'The tandemd of this node.',
    ),
  ),
  lease: object(
    {
      seconds: number('0: addresses do not expire.'),
      kind: optional(
        oneOf(
          ['lifetime', 'exact', 'none'],
          'lifetime: the kernel removes the address. exact: before that, nftables silences it.',
        ),
      ),
      exactMs: optional(number('The length of an exact lease.')),
      remainingS: optional(number('What is left of the shortest lease on this node.')),
      lockedMiB: optional(number('The memory that is locked for the heartbeats and the lease. Absent if none is.')),
    },
    'A service address falls silent unless Tandem renews its lease within this time.',
  ),
})

export type Status = TypeOf<typeof StatusSchema>
export type Finding = TypeOf<typeof problem>
/** What is wrong and what helps: a finding that gets its code from the one who has asked. */
export type Wording = Pick<Finding, 'text' | 'fix' | 'commands'>
export type Cause = TypeOf<typeof CauseSchema>
export type ManagerStatus = NonNullable<Status['manager']>
export type NodeStatus = TypeOf<typeof node>
export type NodeState = NodeStatus['state']
export type LinkStatus = NodeStatus['links'][number]
export type FenceStatus = NonNullable<NodeStatus['fence']>
export type GroupStatus = TypeOf<typeof group>
export type GroupStateWord = GroupStatus['state']
export type CheckStatus = NonNullable<GroupStatus['checks']>[number]
export type ResourceStatus = GroupStatus['resources'][number]
export type SuspendedStatus = NonNullable<Status['suspended']>
export type SuspensionStatus = NonNullable<SuspendedStatus['disarmed']>
export type PingStatus = NonNullable<Status['pings']>[number]
export type FailoverStatus = NonNullable<Status['lastFailover']>
export type DrbdReport = Omit<TypeOf<typeof drbd>[number], 'group'>
export type ResyncProgress = NonNullable<DrbdReport['resync']>
export type HearingStatus = TypeOf<typeof hearing>
export type HearingRow = HearingStatus['rows'][number]
export type HearState = HearingRow['hears'][number]['state']
export type CutStatus = HearingStatus['cuts'][number]

const Outline = v.object({
  schema: StatusSchema.entries.schema,
  nodes: list(v.unknown()),
  groups: list(v.unknown()),
})

/**
 * Whether a command can use the answer of a daemon. It checks only the outline: during an upgrade the daemon has another version,
 * whose status may lack fields or have new words.
 */
export const isStatus = (value: unknown): value is Status => v.is(Outline, value)
