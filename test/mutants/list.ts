/**
 * Mutants test the simulator. Each mutant removes a safety rule from the code, and then a story or a seed must fail.
 *
 * A mutant changes the line in `src` that ends with the label `// rule: NAME`. Each label occurs once, and several mutants may use
 * it. `becomes` replaces the code of the line, or only `part` of it.
 */

import { dirtyFlagMutants } from './dirtyFlags.ts'
import { fenceTurnMutants } from './fenceTurn.ts'
import { firstCheckMutants } from './firstCheck.ts'
import { fitnessMutants } from './fitness.ts'
import { healthMutants } from './health.ts'
import { leaseMutants } from './leases.ts'
import { lostNodeMutants } from './lostNodes.ts'
import { probeMutants } from './probes.ts'
import { promiseMutants } from './promises.ts'
import { recordMutants } from './records.ts'
import { restoreMutants } from './restores.ts'
import { retryMutants } from './retries.ts'
import { sharedDeviceMutants } from './sharedDevices.ts'
import { silentAddressMutants } from './silentAddresses.ts'
import { unprotectedMutants } from './unprotected.ts'
import { versionMutants } from './versions.ts'
import { witnessMutants } from './witness.ts'

export interface Mutant {
  /** What the changed code does wrong. */
  readonly name: string
  /** The name in the label. */
  readonly rule: string
  /** Occurs once in the line. */
  readonly part?: string
  readonly becomes: string
  /** Only the simulation in test/fencing runs this code. `changingTurns`: only that file of it. */
  readonly isFencer?: true | 'changingTurns'
}

export const ruleLines = /^( *)(\S.*) (?:\/\/|#) rule: (\S+)$/gm

/** Returns the same text if it lacks the label or the part. */
export const mutate = (source: string, { rule, part, becomes }: Mutant): string =>
  source.replaceAll(ruleLines, (line: string, indent: string, code: string, name: string) => {
    if (name !== rule || code.split(part ?? code).length !== 2) return line
    return indent + code.replace(part ?? code, () => becomes)
  })

export const mutants: readonly Mutant[] = [
  ...probeMutants,
  ...unprotectedMutants,
  ...versionMutants,
  ...retryMutants,
  ...leaseMutants,
  ...lostNodeMutants,
  ...fenceTurnMutants,
  ...healthMutants,
  ...firstCheckMutants,
  ...fitnessMutants,
  ...dirtyFlagMutants,
  ...promiseMutants,
  ...recordMutants,
  ...restoreMutants,
  ...sharedDeviceMutants,
  ...silentAddressMutants,
  ...witnessMutants,
  {
    name: 'a node takes over at once when its fence lines are removed',
    rule: 'fence-lines-are-a-pledge',
    part: 'fencing',
    becomes: 'false',
  },
  {
    name: 'a lost ping node moves a group without ipfail',
    rule: 'ping-nodes-move-only-with-ipfail',
    part: '!c.config.ipfail',
    becomes: 'false',
  },
  {
    name: 'the stop of a group ends with its line',
    rule: 'stop-outlives-its-line',
    part: 'haveAllOurGroups(c)',
    becomes: 'true',
  },
  { name: 'a lost address stays away beside a dead peer', rule: 'lost-address-needs-probes', becomes: '' },
  // The fencer of the daemon.
  {
    name: 'fencer: "off" counts without an earlier "on"',
    rule: 'off-needs-earlier-on',
    becomes: "const isProof = power === 'off'",
    isFencer: true,
  },
  {
    name: 'fencer: after a reboot the "on" of an earlier boot counts',
    rule: 'new-boot-ends-trust',
    part: "boot !== ''",
    becomes: 'false',
    isFencer: true,
  },
  {
    name: 'fencer: a device that was found lying is still believed',
    rule: 'wrong-off-ends-trust',
    part: "power === 'off'",
    becomes: 'false',
    isFencer: true,
  },
  {
    name: 'fencer: a line with one lying socket is still believed',
    rule: 'wrong-off-ends-trust',
    part: 'some',
    becomes: 'every',
    isFencer: true,
  },
  {
    name: 'fencer: one socket answers for both',
    rule: 'all-devices-agree',
    becomes: 'const power = first',
    isFencer: true,
  },
  {
    name: 'fencer: a failed question counts as "off"',
    rule: 'only-exit-2-is-off',
    part: 'code === 2',
    becomes: 'code !== undefined',
    isFencer: true,
  },
  {
    name: 'fencer: a question without an answer counts as "off"',
    rule: 'only-exit-2-is-off',
    part: 'code === 2',
    becomes: 'code !== 1',
    isFencer: true,
  },
  {
    name: 'fencer: an accepted order counts as "off"',
    rule: 'order-is-no-proof',
    part: 'answer.isProof',
    becomes: 'answer.isProof || accepted',
    isFencer: true,
  },
  {
    name: 'fencer: orders begin before the turn',
    rule: 'orders-wait-for-turn',
    part: 'holdOffMs',
    becomes: '(holdOffMs === Infinity ? holdOffMs : 0)',
    isFencer: true,
  },
  {
    name: 'fencer: orders go on after the turn',
    rule: 'orders-end-within-turn',
    part: 'ordersMs',
    becomes: '2 * ordersMs',
    isFencer: true,
  },
  {
    name: 'fencer: the first line uses up the turn',
    rule: 'each-line-gets-time',
    part: '(switches.length - nth)',
    becomes: '1',
    isFencer: true,
  },
  {
    name: 'fencer: an attempt goes on when the node is heard again',
    rule: 'attempt-ends-with-its-reason',
    part: '!mayFence(c, peer)',
    becomes: 'false',
    isFencer: true,
  },
  {
    name: 'fencer: the devices are not asked after a boot',
    rule: 'each-boot-is-tested',
    part: 'test.boot !== bootOf(node)',
    becomes: 'false',
    isFencer: true,
  },
  {
    name: 'fencer: a long keepalive lets the turns overlap',
    rule: 'turns-differ-by-a-keepalive',
    becomes: 'const earlierMs = 0',
    isFencer: true,
  },
  // Conditions for a start.
  {
    name: 'a group starts in spite of obstacles',
    rule: 'no-start-without-clearance',
    becomes: "if (against !== undefined) return 'run'",
  },
  {
    name: 'a peer that still runs the group is no obstacle',
    rule: 'peer-has-stopped',
    part: "x.claim !== undefined && x.claim.state !== 'stopped'",
    becomes: "x.claim?.state === 'running'",
  },
  {
    name: 'a peer that reports another assignment is no obstacle',
    rule: 'peer-agrees-on-assignment',
    part: '!isReleased && !isAgreed(c, group, claim)',
    becomes: 'false',
  },
  {
    name: 'a node that hears no other keeps a quorum from starting',
    rule: 'two-node-rules-not-for-quorum',
    part: 'const',
    becomes: "if (x.isUnproven) return 'unproven'; const",
  },
  {
    name: 'changed files cancel a pledge',
    rule: 'pledge-outlives-changed-files',
    part: ' || known.mayPledge',
    becomes: '',
  },
  {
    name: 'an unseen peer is no obstacle',
    rule: 'no-start-before-peer-was-seen',
    part: "kind === 'unseen'",
    becomes: 'false',
  },
  { name: 'a dead peer needs no fencing', rule: 'fence-before-takeover', becomes: '' },
  {
    name: 'silence clears a failed stop',
    rule: 'failed-stop-outlives-silence',
    part: "claim?.state === 'blocked'",
    becomes: 'false',
  },
  {
    name: 'a report from before a pause counts',
    rule: 'no-start-on-old-report',
    part: 'peer.isReportOld && !isReleased',
    becomes: 'false',
  },
  {
    name: 'a report made for the previous manager counts',
    rule: 'report-must-know-this-manager',
    becomes: 'const isReportOld = false',
  },
  {
    name: 'a report that only echoes the previous manager allows a start',
    rule: 'report-must-know-this-manager',
    becomes: "const isReportOld = health !== 'dead' && heard.atMs < bornAtMs",
  },

  // Decisions.
  {
    name: 'the manager decides by an old tick',
    rule: 'no-decision-on-old-tick',
    part: 'isLagging(c, nowMs)',
    becomes: 'false',
  },
  {
    name: 'take over although the peer may still run the group',
    rule: 'no-takeover-from-unclear-silence',
    part: 'isOurs',
    becomes: 'true',
  },
  {
    name: 'take over although the state folder is not writable',
    rule: 'no-takeover-without-state-folder',
    part: '!c.disk.writable',
    becomes: 'false',
  },
  {
    name: 'standby leaves the groups running',
    rule: 'stop-on-standby-isolation-or-order',
    part: 'c.standby || ',
    becomes: '',
  },
  {
    name: 'a restarted manager stops a group before it knows its peers',
    rule: 'keep-running-until-peers-are-known',
    becomes: '',
  },
  {
    name: 'a node is fenced only once',
    rule: 'fence-again-after-a-while',
    part: ' && nowMs < before.againAtMs',
    becomes: '',
  },
  {
    name: "failback undoes an operator's move",
    rule: 'no-failback-against-order',
    becomes: '',
  },
  {
    name: 'the first home gets the group although it cannot run it',
    rule: 'home-must-be-able',
    part: ' && canRun(c, group, node)',
    becomes: '',
  },

  // Epochs.
  {
    name: 'the lower epoch wins',
    rule: 'highest-epoch-wins',
    part: 'a.counter - b.counter',
    becomes: 'b.counter - a.counter',
  },
  {
    name: 'nodes choose different winners for equal epochs',
    rule: 'equal-epochs-have-one-winner',
    part: 'theirs.owner < ours.owner',
    becomes: 'theirs.owner !== ours.owner',
  },
  {
    name: 'an epoch from before a restart is used again',
    rule: 'epochs-only-grow',
    becomes: 'const next = now.epoch.counter + 1',
  },
  {
    name: 'epochs are used before they are reserved on disk',
    rule: 'epoch-is-reserved-on-disk',
    becomes: 'return counter',
  },
  { name: 'a move does not raise the epoch', rule: 'epochs-only-grow', part: ' + 1', becomes: '' },
  {
    name: 'the node name does not decide between equal epoch counters',
    rule: 'minter-breaks-ties',
    becomes: 'return 0',
  },

  // Jobs of a group.
  {
    name: 'a failed stop counts as stopped',
    rule: 'failed-stop-blocks',
    part: 'stopTries: 0, blocked: outcome.why',
    becomes: 'live: job.first, stopTries: 0',
  },
  { name: 'a failed start counts as not running', rule: 'failed-start-may-be-running', becomes: 'live: run.live,' },
  {
    name: 'a leave message to the previous manager counts',
    rule: 'old-shutdown-notice-does-not-count',
    becomes: 'const left = saysLeft',
  },
  {
    name: 'a failing resource is restarted without limit',
    rule: 'restarts-are-limited',
    part: 'times <= retries',
    becomes: 'times <= retries || times > 0',
  },
  {
    name: 'a failed resource is started again without a stop',
    rule: 'stop-failed-resource-before-start',
    part: 'run.toRestart !== undefined',
    becomes: 'run.toRestart !== undefined && run.toRestart < 0',
  },
  {
    name: 'a failed resource stops the resources before it',
    rule: 'stop-from-right-to-left',
    part: 'Math.max(to',
    becomes: 'Math.min(0',
  },
  {
    name: 'a group with a failed resource stops although no other node can run it',
    rule: 'failed-group-stops-only-for-successor',
    becomes: "return 'stop'",
  },
  {
    name: 'a failed resource is not restarted while a node is silent',
    rule: 'restart-beside-silent-peer',
    part: 'run.toRestart !== undefined || ',
    becomes: '',
  },
  {
    name: 'a stuck group is stopped by tandem clear while a node is silent',
    rule: 'stuck-group-stays-claimed',
    part: ' || (givenUp !== undefined && first > 0)',
    becomes: '',
  },
  {
    name: 'a node that starts nothing stops a part that no other node can take',
    rule: 'part-stops-only-for-successor',
    part: ' && mayPassOn(c, group)',
    becomes: '',
  },
  {
    name: 'a node keeps a part of a group that only a node it does not hear could run',
    rule: 'part-stops-for-node-heard-by-others',
    part: " || group.homes.some(node => c.standing.silences.get(node) === 'outvoted')",
    becomes: '',
  },
  {
    name: 'an interrupted stop leaves a part of the group that no other node may complete',
    rule: 'begun-stop-is-completed',
    becomes: '',
  },
  {
    name: 'a node that has pledged to start nothing starts a group again whose stop has failed once',
    rule: 'failed-stop-is-no-restart',
    becomes: '',
  },
  {
    name: 'what still runs of a group stops for a node that cannot start it',
    rule: 'no-move-to-unready-node',
    part: '],',
    becomes: "].filter(one => !['resource-failed'].includes(one)),",
  },
  {
    name: 'a failed restart stops the whole group although no other node can run it',
    rule: 'failed-restart-stops-only-the-rest',
    part: 'had > first',
    becomes: 'had < 0',
  },
  {
    name: 'a node where a group failed once does not take it although the last other node died',
    rule: 'failed-node-is-last-resort',
    part: ', ...lastResorts(c, group)',
    becomes: '',
  },
  {
    name: 'failures count in maintenance',
    rule: 'no-fail-count-in-maintenance',
    part: ' || isInMaintenance(c, name)',
    becomes: '',
  },
  {
    name: 'failures never expire',
    rule: 'failures-expire',
    part: 'nowMs < atMs',
    becomes: 'nowMs < Number.POSITIVE_INFINITY',
  },
  {
    name: 'the node with the newest data hands over before the start',
    rule: 'newest-data-stay-until-started',
    part: ' && !startsHereFirst(c, group)',
    becomes: '',
  },
  {
    name: 'a delayed tick moves receive times back',
    rule: 'receive-times-only-grow',
    part: 'Math.max(ms, ',
    becomes: '(',
  },
  {
    name: 'stop from left to right',
    rule: 'stop-from-right-to-left',
    becomes: "return { op: 'stop', first: 0, last: 0 }",
  },
  {
    name: 'a failed probe counts as stopped',
    rule: 'failed-probe-counts-as-running',
    part: 'live: size',
    becomes: 'live: 0',
  },
  {
    name: 'an unknown resource counts as stopped',
    rule: 'unknown-resource-counts-as-running',
    part: "=== 'stopped'",
    becomes: "!== 'running'",
  },
  { name: 'a group has two jobs at once', rule: 'one-job-at-a-time', becomes: '' },
  {
    name: 'a group is started again after a failed start',
    rule: 'no-start-after-failure',
    part: ' || run.failed !== undefined',
    becomes: '',
  },
  { name: 'a blocked group is tried again without an operator', rule: 'blocked-group-waits-for-operator', becomes: '' },
  { name: 'a group that was never probed is not held', rule: 'unknown-is-held', becomes: '' },

  // Leases.
  {
    name: "leases have no margin for the kernel's delay",
    rule: 'lease-margin-covers-kernel-delay',
    part: '1_250 + (seconds * 1_000) / 8 + 100',
    becomes: 'seconds * 0',
  },
  {
    name: 'the margin does not grow with the lease',
    rule: 'lease-margin-covers-kernel-delay',
    part: '(seconds * 1_000) / 8 + 100',
    becomes: 'seconds * 0',
  },
  {
    name: 'leases are renewed while the heartbeat process hangs',
    rule: 'lease-needs-live-heartbeat-process',
    part: 'beatAtMs + freshMs',
    becomes: 'beatAtMs + 1_000 * deadtimeMs',
  },
  {
    name: 'leases of a node alone ignore the keepalive',
    rule: 'lease-ends-before-deadtime',
    part: 'deadtimeMs - keepaliveMs',
    becomes: 'deadtimeMs + keepaliveMs',
  },
  {
    name: 'a peer that is heard need not echo this node',
    rule: 'silent-peer-requires-ping-node',
    part: 'silent',
    becomes: 'true',
  },
  {
    name: 'an echo counts from its receive time',
    rule: 'lease-counts-from-echoed-send-time',
    part: 'peer.safeUntilMs',
    becomes: 'peer.heardAtMs + deadtimeMs',
  },
  {
    name: 'an expired address is added again during the stop',
    rule: 'no-lease-renewal-while-stopping',
    part: "keeps && run.job?.op !== 'stop'",
    becomes: 'run.live > 0',
  },

  // Which nodes are alive.
  {
    name: 'a pause of this node counts against its peers',
    rule: 'own-pause-excuses-peers',
    becomes: 'const excused = listening',
  },
  {
    name: 'a restart of the heartbeat process counts against the peers',
    rule: 'restart-counts-as-pause',
    becomes: 'const lateMs = wokeLateMs',
  },
  { name: 'a delayed tick declares peers dead', rule: 'no-deaths-by-delayed-tick', becomes: 'false' },
  {
    name: 'a node without a manager stays alive',
    rule: 'alive-only-with-manager',
    part: '< managerGraceMs(m.timing)',
    becomes: '>= 0',
  },
  {
    name: 'a peer is dead after half of deadtime',
    rule: 'dead-after-deadtime',
    part: 'deadtimeOf({ timing }, peer)',
    becomes: 'deadtimeOf({ timing }, peer) / 2',
  },
  {
    name: 'a node that left blocks a take-over',
    rule: 'node-that-left-holds-nothing',
    becomes: 'isGone: peer.fenced !== undefined,',
  },
  {
    name: 'a fenced node counts as alive without a restart',
    rule: 'fenced-start-stays-dead',
    becomes: 'return heard.seq > trace.seq',
  },

  // Sessions.
  {
    name: 'any echo opens a session',
    rule: 'echo-proves-session',
    part: 'candidate.boot === tag',
    becomes: 'candidate.boot.length === tag.length',
  },
  {
    name: 'old sequence numbers count as news',
    rule: 'only-newer-datagrams-count',
    part: 'datagram.seq > session.newest',
    becomes: 'datagram.seq !== session.newest',
  },
  { name: 'an older generation opens a session', rule: 'generations-only-grow', becomes: 'const isOlder = false' },
  {
    name: 'a recording of an older start opens a session',
    rule: 'no-session-by-recording',
    becomes: 'open(step, index, peer, datagram, link, verdict.echo)',
  },
  { name: 'datagrams queued during a pause count', rule: 'drop-datagrams-queued-in-pause', becomes: 'return false' },
  {
    name: 'an echo of a datagram without a manager renews the lease',
    rule: 'lease-needs-echo-of-manager',
    part: 'provedAtMs',
    becomes: 'sentAtMs',
  },
  {
    name: 'reports from before a leave message count',
    rule: 'recall-only-valid-heartbeats',
    part: 'saidGoodbye || ',
    becomes: '',
  },
  {
    name: 'a new manager gets heartbeats from before a pause',
    rule: 'recall-only-valid-heartbeats',
    part: ' || isOld(step.state, last.atMs)',
    becomes: '',
  },
  { name: 'a new manager waits initdead for a node that is dead', rule: 'recall-ends-with-tick', becomes: '' },

  // Reports to other nodes.
  {
    name: 'a death is reported only with other changes',
    rule: 'report-deaths-at-once',
    part: ' && samePeers',
    becomes: '',
  },

  // Orders and leaving.
  { name: 'an order takes over a blocked group', rule: 'no-takeover-of-blocked-group', becomes: '' },
  { name: 'a group moves to a node that cannot run it', rule: 'move-needs-able-node', becomes: '' },
  {
    name: 'a group moves although its silent owner may run it',
    rule: 'move-needs-certain-owner',
    part: 'whyNotTaken(c, group, order.accept, words) ??',
    becomes: '',
  },
  {
    name: 'a move to the current owner is not remembered',
    rule: 'move-to-owner-is-remembered',
    becomes: 'const sticks = assignment.owner === to',
  },
  { name: 'clear does not cover a dead node', rule: 'clear-covers-dead-node', becomes: '' },
  { name: 'a node leaves without stopping its groups', rule: 'stop-before-leaving', becomes: 'false' },
  { name: 'standby ends with a restart', rule: 'standby-survives-restart', becomes: 'standby: false,' },

  // After a cold start of both.
  {
    name: 'a node with older data does not wait for the newest',
    rule: 'newest-data-start-first',
    part: 'startsThereFirst(c, group, peer)',
    becomes: 'false',
  },
  { name: 'a group does not go to the node with the newest data', rule: 'group-goes-to-newest-data', becomes: '' },
  {
    name: 'the second best node does not wait for the report of the best',
    rule: 'second-best-waits-for-best',
    part: '4 * keepaliveMs',
    becomes: '2 * keepaliveMs',
  },

  // Groups that an operator stopped, that failed, or that cannot start.
  {
    name: 'a group that an operator stopped is started',
    rule: 'stop-on-standby-isolation-or-order',
    part: ' || isStoppedByOperator(c, group.name)',
    becomes: '',
  },
  {
    name: 'a group starts before the end of its stop order is on disk',
    rule: 'no-start-without-clearance',
    becomes: "if (against?.length === 0) return 'run'",
  },
  {
    name: 'a restarted manager forgets what an operator stopped',
    rule: 'operator-stops-survive-restart',
    becomes: 'operatorStop: neverStopped,',
  },
  {
    name: 'a stop order of another node is not learned',
    rule: 'learn-operator-stops-from-peers',
    part: 'stopOrders > ours.count',
    becomes: 'stopOrders > ours.count + 1',
  },
  {
    name: 'a restarted manager forgets failures',
    rule: 'fail-counts-survive-restart',
    part: 'saved',
    becomes: '{ ...saved, failures: new Map() }',
  },
  {
    name: 'a restarted manager forgets moves',
    rule: 'moves-survive-restart',
    part: 'c.disk.saved.moves.get(group.name)',
    becomes: 'undefined',
  },
  {
    name: 'failback to a home that is not ready',
    rule: 'no-move-to-unready-node',
    part: '],',
    becomes: "].filter(one => !['failback'].includes(one)),",
  },
  {
    name: 'an order moves a running group to a node that is not ready',
    rule: 'no-move-to-unready-node',
    part: '],',
    becomes: "].filter(one => !['order'].includes(one)),",
  },
  {
    name: 'the newest-data claim is forgotten before the group starts',
    rule: 'newest-data-claim-is-saved-per-group',
    part: 'groupState(c, group.name).newest || ',
    becomes: '',
  },
  {
    name: 'the newest-data claim remains after the start',
    rule: 'newest-data-claim-ends-at-start',
    part: ' && !hasStarted(c, group)',
    becomes: '',
  },
  {
    name: 'an isolated node loses its newest-data claim',
    rule: 'isolated-node-has-met-no-peer',
    part: ' && !isReportOld',
    becomes: '',
  },
  {
    name: 'a newest-data claim for one group covers all',
    rule: 'newest-data-claim-is-saved-per-group',
    part: 'groupState(c, group.name).newest',
    becomes: "groupsWith(c, 'newest').length > 0",
  },
  {
    name: 'a node that runs one group claims the newest data of all',
    rule: 'newest-data-claim-needs-running-group',
    becomes: 'const runs = [...c.groups.values()].some(({ run }) => run.live > 0)',
  },
  {
    name: "of two newest-data claims the peer's wins",
    rule: 'no-wait-between-two-newest-data-claims',
    part: 'groupState(c, group.name).newest || ',
    becomes: '',
  },
  {
    name: 'of two newest-data claims the own one wins',
    rule: 'two-newest-data-claims-cancel-out',
    becomes: 'c.ranLast && groupState(c, group.name).newest',
  },
  {
    name: 'a surviving node does not repeat its newest-data claim',
    rule: 'survivor-keeps-newest-data-claim',
    part: 'saved.newestData.includes(group.name)',
    becomes: '(saved.newestData.includes(group.name) && c.ranLast)',
  },
  {
    name: 'a surviving node insists on its newest-data claim',
    rule: 'newest-data-claim-ends-at-start',
    part: '(c.ranLast || isNewestThere(c, group)) && ',
    becomes: '',
  },
  {
    name: 'newest-data claims cover groups without data',
    rule: 'newest-data-only-for-data-groups',
    part: " && safetyClass(group) === 'at-most-one'",
    becomes: '',
  },
  {
    name: 'a take-over by order gives no newest-data claim',
    rule: 'accepted-takeover-has-newest-data',
    part: 'free',
    becomes: '(free && peer.gen > 0)',
  },
  {
    name: 'the node with the newest data gives up the group after a failed start',
    rule: 'newest-data-stay-until-started',
    part: '!startsHereFirst(c, group)',
    becomes: '(c.groups.get(group.name)!.run.failed !== undefined || !startsHereFirst(c, group))',
  },
  {
    name: 'an order moves a group before its newest data have run',
    rule: 'no-move-before-newest-data-ran',
    becomes: '',
  },
  {
    name: 'standby moves a group before its newest data have run',
    rule: 'no-standby-before-newest-data-ran',
    becomes: '',
  },

  // Take-over from silent nodes.
  {
    name: 'a silent peer never blocks a start',
    rule: 'silent-peer-forbids-start',
    part: 'silence === code',
    becomes: 'false',
  },
  {
    name: 'leased addresses wait for a port that renegotiates',
    rule: 'leased-addresses-wait-for-no-port',
    part: '? pingWaitMs(timing)',
    becomes: '? carrierWaitMs(timing)',
  },
  {
    name: 'the last answer of a node with a service counts only for a lease',
    rule: 'service-keeps-the-grace',
    part: 'groups.every',
    becomes: 'groups.some',
  },
  {
    name: 'leased addresses wait for a deadtime at the second lost carrier',
    rule: 'leased-addresses-leave-again',
    becomes: 'const isCheap = false',
  },
  {
    name: 'the last answer of leased addresses counts for a deadtime',
    rule: 'last-answer-counts-for-a-lease',
    part: 'isLastLease(c, peer)',
    becomes: 'false',
  },
  {
    name: 'the answers of renewed leased addresses count as those of a last lease',
    rule: 'late-answer-shows-a-manager',
    becomes: 'const isRenewed = false',
  },
  {
    name: 'the pledge to start nothing outlasts the answers of leased addresses',
    rule: 'pledge-ends-with-the-answers',
    part: '!hasStoppedAnswering(c, peer)',
    becomes: 'true',
  },
  { name: 'an answer on the service network is no sign of life', rule: 'answer-proves-life', becomes: '' },
  {
    name: 'a node that cannot ask takes over',
    rule: 'unable-to-ask-proves-nothing',
    part: "'unable-to-ask'",
    becomes: "'free'",
  },
  { name: 'no node looks for duplicate addresses', rule: 'look-for-duplicates', becomes: '' },
  {
    name: 'a home releases a duplicate address',
    rule: 'home-keeps-duplicate-address',
    becomes: 'const home = peer?.node',
  },
  { name: 'no node releases a duplicate address', rule: 'duplicate-goes-to-its-home', becomes: '' },
  {
    name: 'groups with data stop because of a duplicate address',
    rule: 'duplicate-moves-no-data',
    part: " || safetyClass(group) === 'at-most-one'",
    becomes: '',
  },
  {
    name: 'a duplicate address counts for ever',
    rule: 'forget-duplicate-that-is-gone',
    part: 'hasDuplicate: held',
    becomes: 'hasDuplicate: true',
  },
  { name: 'take over without a ping node', rule: 'takeover-needs-ping-node', becomes: '' },
  {
    name: 'split_policy wait takes over',
    rule: 'split-policy-decides',
    part: "policy === 'take'",
    becomes: "policy !== 'ask'",
  },
  { name: 'a quorum need not agree on a death', rule: 'quorum-confirms-death', becomes: '' },
  { name: 'half of the nodes are a quorum', rule: 'quorum-is-more-than-half', part: ' + 1', becomes: '' },
  {
    name: 'every live peer votes for a death',
    rule: 'vote-is-recent-and-explicit',
    becomes: 'if (ageMs < mostMs) votes++',
  },
  { name: 'votes never expire', rule: 'vote-is-recent-and-explicit', part: 'ageMs < mostMs && ', becomes: '' },
  {
    name: 'the vote of a hanging manager counts',
    rule: 'vote-needs-live-manager',
    part: 'saidAtMs',
    becomes: 'heartbeatAtMs',
  },
  { name: 'a minority keeps its groups', rule: 'minority-is-isolated', becomes: 'if (byQuorum(c)) return false' },
  {
    name: 'a node that reaches neither peer nor ping node keeps its groups',
    rule: 'no-peer-and-no-ping-is-isolated',
    becomes: 'return false',
  },
  {
    name: 'a node that hears its peer is isolated when the ping nodes are silent',
    rule: 'heard-peer-prevents-isolation',
    becomes: '',
  },
  {
    name: 'a node is isolated right after a pause',
    rule: 'listen-before-isolation',
    becomes: 'const listeningMs = members.bornAtMs',
  },
  {
    name: 'one supporter is enough for a lease',
    rule: 'support-needs-quorum',
    becomes: 'return sorted.at(-1) ?? Number.POSITIVE_INFINITY',
  },
  { name: 'leases need no quorum', rule: 'lease-needs-quorum', becomes: '' },
  { name: 'leases need no ping node', rule: 'silent-peer-requires-ping-node', becomes: 'if (silent) return untilMs' },
  {
    name: 'leases need no ping node if the peer was never heard',
    rule: 'lease-without-peer-needs-ping-node',
    part: 'Number.NEGATIVE_INFINITY',
    becomes: 'Number.POSITIVE_INFINITY',
  },
  {
    name: 'an isolated node keeps its groups',
    rule: 'stop-on-standby-isolation-or-order',
    part: 'c.standing.isolated || ',
    becomes: '',
  },
  {
    name: 'data are taken from a silent node in spite of unfenced_takeover no',
    rule: 'no-data-taken-without-fencing',
    part: "seemsOff(why) && waitsUnfenced(c, group, peer) ? 'waits' : why",
    becomes: 'why',
  },
  {
    name: 'a node claims the newest data of a group that it has not taken from a silent node',
    rule: 'newest-data-stay-with-silent-node',
    becomes: '',
  },

  // A pair with a witness.
  { name: 'a dead witness may run groups', rule: 'witness-holds-nothing', becomes: '' },
  {
    name: 'no vote on a node that left',
    rule: 'vote-on-node-that-left',
    part: 'mayVote(c, peer)',
    becomes: '!peer.left && mayVote(c, peer)',
  },
  { name: 'a node that waits for an operator does not report that', rule: 'waiting-for-data-is-reported', becomes: '' },
  {
    name: 'a peer without fence lines is expected to fence',
    rule: 'only-a-fencing-peer-is-trusted',
    part: ' && peer.report?.fences',
    becomes: '',
  },
  {
    name: 'a steady delay is taken for a drift of the clocks',
    rule: 'steady-delay-stays-a-delay',
    part: 'clockDrift * (nowMs - before.atMs)',
    becomes: 'before.delayMs',
  },
  {
    name: 'a restart makes a node forget that its peer lists a pair',
    rule: 'former-partner-may-list-a-pair',
    becomes: 'if (nodes === undefined) return false',
  },
  { name: 'a group starts while an unlisted node stops it', rule: 'wait-for-stop-on-unlisted-node', becomes: '' },
  {
    name: 'a full disk keeps a group stopped',
    rule: 'full-disk-prevents-no-start',
    part: '!disk.writable || ',
    becomes: '',
  },
  {
    name: 'a copy of a node replaces the original',
    rule: 'running-start-is-not-replaced',
    part: 'isSending(session, keepaliveMs, nowMs)',
    becomes: 'false',
  },
  { name: 'an old report blocks a group for ever', rule: 'removed-node-blocks-nothing', becomes: 'return true' },
  {
    name: 'with a witness, old data may start',
    rule: 'witness-keeps-old-data-from-starting',
    part: ' && witness === undefined',
    becomes: '',
  },
  {
    name: 'storage that a stopped tandemd has left in maintenance is taken over',
    rule: 'storage-left-in-maintenance-waits',
    becomes: '',
  },
  {
    name: 'a node with fence lines and no ping line starts old data after a lone boot',
    rule: 'fencing-keeps-old-data-from-starting',
    part: ' && !(c.config.fencing && needsCopy(group))',
    becomes: '',
  },
  {
    name: 'the last node stops its groups',
    rule: 'node-with-pledge-needs-no-support',
    part: 'witness !== undefined && hasPledged(node)',
    becomes: 'false',
  },
  {
    name: 'a node that went on alone stops its groups when it returns',
    rule: 'end-of-pledge-is-support',
    becomes: 'return echoedSentAtMs',
  },
  {
    name: 'a witness forgets its pledge',
    rule: 'pledge-survives-restart',
    part: 'others.includes(node)',
    becomes: 'false',
  },
  { name: 'a witness breaks its pledge', rule: 'node-with-pledge-is-not-reported-dead', becomes: '' },
  { name: 'the other node breaks its pledge', rule: 'node-with-pledge-keeps-its-groups', becomes: '' },
  {
    name: 'a pledge ends before the other node knows it',
    rule: 'pledge-ends-when-it-is-known',
    becomes: 'sinceMs > 0',
  },
  {
    name: 'a pledge to a node that has died ends, so that no operator can order a take-over',
    rule: 'pledge-outlives-node',
    becomes: '',
  },
  {
    name: 'the witness lets a node with old data take over from a node that has written alone',
    rule: 'witness-pledges-to-sole-writer',
    becomes: '',
  },
  {
    name: 'the pledge to a node that writes alone ends before its data are replicated again',
    rule: 'pledge-lasts-until-replication',
    becomes: '',
  },
  {
    name: 'a node that does not hear the witness starts nothing',
    rule: 'unheard-witness-forbids-nothing',
    part: 'peer.node === config.witness || ',
    becomes: '',
  },
  {
    name: 'a pledge is not saved before it is made',
    rule: 'pledge-is-saved-first',
    part: 'disk.saved.pledgedTo?',
    becomes: '[...pledges.keys()]',
  },
  {
    name: 'the witness leaves without a pledge',
    rule: 'pledge-before-leaving',
    part: 'disk.writable',
    becomes: 'false',
  },

  { name: 'fence without a quorum', rule: 'fence-only-with-quorum', becomes: 'true' },
  { name: 'both nodes fence at once', rule: 'nodes-take-turns-to-fence', part: 'first + 4', becomes: '4' },
  {
    name: 'a repeated fence request need not wait for its turn',
    rule: 'nodes-take-turns-to-fence',
    part: 'first + 4 * Math.max(earliest, Math.ceil((turns - 0.5 - first) / 4))',
    becomes: 'Math.max(first, turns)',
  },
  {
    name: 'a restarted manager counts the turns of fencing from its start',
    rule: 'nodes-count-turns-alike',
    part: 'contactMs(c, peer) + deadtimeOf(c.members, peer)',
    becomes: 'firstAskedAtMs',
  },
  {
    name: 'a node that was shut down is fenced after a restart of the manager',
    rule: 'no-fencing-after-shutdown',
    part: ' || (config.fencing && report?.left === true)',
    becomes: '',
  },
  {
    name: 'groups are taken from a late node that is off, although fail-over is disarmed',
    rule: 'early-off-needs-same-conditions',
    becomes: '',
  },
  {
    name: 'with fencing, a node that alone misses a peer keeps groups that it cannot start',
    rule: 'peer-heard-by-others-forbids-starts',
    part: 'return ',
    becomes: 'return !config.fencing && ',
  },
  { name: 'a node that was fenced fences back', rule: 'no-fencing-before-peer-was-heard', becomes: '' },
  {
    name: 'a node that was cut off relies on an old "off" of a power switch',
    rule: 'off-must-be-confirmed-again',
    becomes: 'const fenced = peer.fenced',
  },
  {
    name: 'both nodes begin to fence after a move that only one knows',
    rule: 'disputed-turns-come-later',
    part: '!isKnownThere || ',
    becomes: '',
  },
  {
    name: 'both nodes begin to fence after a move that a restarted manager has forgotten',
    rule: 'disputed-turns-come-later',
    part: ' || isRestarted',
    becomes: '',
  },
  {
    name: 'both nodes begin to fence after two moves that only one knows',
    rule: 'nodes-agree-who-fences-first',
    part: 'sameEpoch(told.epoch, moves[at]!.epoch)',
    becomes: 'told.owner === moves[at]!.owner',
  },
  { name: 'a node without ping nodes fences', rule: 'fencing-needs-ping-node', becomes: '' },
  { name: 'an operator can declare any node off', rule: 'only-dead-nodes-are-confirmed', becomes: '' },
  { name: 'a node that sends heartbeats can be declared off', rule: 'sender-is-not-off', becomes: 'return undefined' },
  {
    name: 'a node that was declared off stays dead in spite of heartbeats',
    rule: 'fenced-start-stays-dead',
    part: "peer.fenced?.by !== 'switch'",
    becomes: 'peer.fenced === undefined',
  },
  {
    name: 'data that may be old are started after a cold start',
    rule: 'no-start-on-stale-data',
    part: 'mayBeStale(c, group, peer)',
    becomes: 'false',
  },
  {
    name: 'data that may be old are started because the power switch finds the other node off',
    rule: 'off-node-may-have-newer-data',
    part: "x.peer.fenced?.by === 'switch'",
    becomes: 'false',
  },
  {
    name: 'a node in standby claims the newest data',
    rule: 'newest-data-claim-needs-able-node',
    part: 'c.standby || ',
    becomes: '',
  },
  {
    name: 'a node that cannot start a group claims its newest data',
    rule: 'newest-data-claim-needs-able-node',
    part: ' || failed !== undefined',
    becomes: '',
  },
  {
    name: 'a node that never met its peer claims the newest data',
    rule: 'newest-data-claim-needs-met-peer',
    becomes: 'if (free) return true',
  },
  {
    name: "an operator's acceptance outlives the return of the peer",
    rule: 'acceptance-ends-when-peer-returns',
    part: 'keyOnBoot(group, peer)',
    becomes: 'group + peer.node',
  },
  {
    name: 'an accepted risk counts again after the peer was heard',
    rule: 'acceptance-ends-when-peer-is-heard',
    part: 'endAcceptance({ ...merged, members }, after!)',
    becomes: '{ ...merged, members }',
  },
  {
    name: 'data are taken from a live host',
    rule: 'no-data-taken-from-live-host',
    part: " && safetyClass(group) === 'at-least-one'",
    becomes: '',
  },
  {
    name: 'both nodes take addresses that do not answer',
    rule: 'only-home-takes-beside-live-host',
    part: "why === 'alive' && mine",
    becomes: "why === 'alive'",
  },
  {
    name: 'a node adds an address again that another one may have by its other files',
    rule: 'no-address-back-with-other-files',
    part: ' && whyOtherFiles(c, group) === undefined',
    becomes: '',
  },
  {
    name: 'a group is taken from a node that is not listed here',
    rule: 'no-move-from-unlisted-node',
    becomes: '',
  },
  { name: 'an unanswered check of a silent node never expires', rule: 'inquiry-expires', becomes: '' },
  { name: 'a new manager ignores answers to the previous one', rule: 'new-manager-waits-for-answers', becomes: '' },
  {
    name: 'reports from before an isolation count',
    rule: 'distrust-reports-after-isolation',
    becomes: 'const back = false',
  },

  // Suspensions.
  {
    name: 'a suspension that a peer has not confirmed counts',
    rule: 'rely-only-on-confirmed-suspension',
    part: 'Number.NEGATIVE_INFINITY',
    becomes: 'Number.POSITIVE_INFINITY',
  },
  {
    name: 'a suspension is confirmed before it is on disk',
    rule: 'confirm-suspension-after-saving',
    becomes: 'suspension: c.suspension,',
  },
  {
    name: 'a node relies on a suspension that it has ended',
    rule: 'own-end-limits-suspension',
    becomes: 'let untilMs = Number.POSITIVE_INFINITY',
  },
  {
    name: 'a node keeps its addresses until the suspension ends',
    rule: 'release-before-suspension-ends',
    becomes: 'return untilMs',
  },
  { name: 'take over while disarmed', rule: 'no-takeover-while-disarmed', part: 'true', becomes: 'false' },
  {
    name: 'take over after arming from a peer that has not confirmed',
    rule: 'pledge-lasts-until-peer-confirms',
    becomes: 'return false',
  },
  {
    name: 'an end, ordered or learned, forgets earlier pledges',
    rule: 'arming-keeps-earlier-pledge',
    becomes: 'boundEndMs: 0,',
  },
  {
    name: 'a later report extends a suspension',
    rule: 'suspension-only-shortens',
    part: 'Math.min',
    becomes: 'Math.max',
  },
  {
    name: 'a report to the previous manager can start a suspension',
    rule: 'suspension-needs-recent-report',
    becomes: 'if (sentMs === undefined) return c',
  },
  {
    name: 'all groups are kept until the latest end of a maintenance',
    rule: 'each-group-has-its-end',
    part: 'maintainedEndOf(suspension, group)',
    becomes: 'suspension.maintainedEndMs',
  },
  {
    name: 'a group whose maintenance ends keeps the long lease of another one',
    rule: 'long-lease-only-for-lasting-maintenance',
    becomes: 'const groups = all',
  },
  {
    name: 'a short maintenance of all groups shortens that of one',
    rule: 'order-for-all-shortens-no-group',
    becomes: 'subjects.set(subject, given)',
  },
  {
    name: 'a peer without details is not told that one maintenance is over',
    rule: 'earlier-end-is-announced',
    becomes: 'return c',
  },
  {
    name: 'an order without details is lost to one with the same number',
    rule: 'order-without-details-is-merged',
    becomes: '',
  },
  {
    name: 'a peer without details keeps the ends of its wrong clock',
    rule: 'wrong-clock-without-details-is-corrected',
    becomes: 'if (!own.isGuess) return c',
  },
  {
    name: 'a node keeps the ends of its wrong clock',
    rule: 'booted-node-takes-ends-of-peer',
    part: 'corrected',
    becomes: 'sure',
  },
  {
    name: 'merged orders are not passed on',
    rule: 'merged-orders-get-new-epoch',
    part: 'nextEpoch(c, theirs)',
    becomes: 'theirs.epoch',
  },
  {
    name: 'an order that has ended here returns with an order of another node',
    rule: 'ended-order-stays-ended',
    part: '? undefined',
    becomes: '? their',
  },
  {
    name: 'an order is lost to one that was typed at the same time',
    rule: 'unheard-order-survives',
    part: ': our',
    becomes: ': undefined',
  },
  { name: 'of two orders for one group the shorter may win', rule: 'longer-order-wins', becomes: 'return their' },
  {
    name: 'an order without details shortens the maintenance of other groups',
    rule: 'summary-shortens-no-other-group',
    becomes: 'true',
  },
  {
    name: 'status promises a take-over by a node that is still disarmed',
    rule: 'no-promise-while-order-binds-taker',
    becomes: 'when: () => false,',
  },
  { name: 'a suspension is not saved', rule: 'suspension-is-saved', becomes: '' },
  {
    name: 'leases end although the cluster is disarmed',
    rule: 'lease-lasts-while-disarmed',
    becomes: 'return byContact(c)',
  },
  {
    name: 'a group in maintenance is moved',
    rule: 'no-move-in-maintenance',
    part: 'isInMaintenance(c, group.name) || ',
    becomes: '',
  },
  { name: 'a group in maintenance is started and stopped', rule: 'no-jobs-in-maintenance', becomes: '' },
  { name: 'the owner of a group in maintenance is fenced', rule: 'no-fencing-in-maintenance', becomes: '' },
  {
    name: 'an isolated node keeps groups in maintenance that others may take',
    rule: 'isolation-ends-maintenance',
    becomes: '',
  },
  { name: 'two holders keep a group in maintenance', rule: 'second-holder-ends-maintenance', becomes: 'return true' },
  { name: 'orders for a group in maintenance are obeyed', rule: 'no-orders-in-maintenance', becomes: '' },
  {
    name: 'a silent peer is assumed to have stopped its earlier groups',
    rule: 'silent-peer-keeps-earlier-groups',
    becomes: 'return false',
  },
  {
    name: 'pledges of peers are forgotten at a restart',
    rule: 'pledges-survive-restart',
    becomes: 'report?.suspension',
  },

  // Hand-over to a node with better connectivity.
  {
    name: 'hand over at the first difference',
    rule: 'hand-over-only-when-certain',
    becomes: "return { because, is: age === 'old' ? 'old' : again ? 'new' : 'sure' }",
  },
  {
    name: "a difference counts although the peer's report is old",
    rule: 'comparison-needs-recent-report',
    becomes: 'const saidAtMs = c.members.readMarkAtMs',
  },
  {
    name: 'a report of a hanging manager confirms a difference',
    rule: 'comparison-needs-recent-report',
    part: '{ saidAtMs }',
    becomes: '{ heartbeatAtMs: saidAtMs }',
  },
  {
    name: 'a group that moved for ping nodes moves again at once',
    rule: 'hand-over-only-when-certain',
    part: ' && !again',
    becomes: '',
  },
  {
    name: 'an older difference undoes an order',
    rule: 'order-outlives-older-differences',
    part: "assignment.by === 'operator'",
    becomes: 'false',
  },
  {
    name: 'hand over while disarmed',
    rule: 'no-hand-over-while-disarmed',
    part: ' || c.standing.disarmed',
    becomes: '',
  },
  {
    name: 'counts of different ping nodes are compared',
    rule: 'compare-only-equal-ping-nodes',
    becomes: 'const comparable = c.config.ipfail',
  },
  {
    name: 'a new manager counts ping nodes as lost',
    rule: 'new-manager-waits-for-ping-answers',
    part: 'listening ? answering.length : pings.length',
    becomes: 'answering.length',
  },
  {
    name: 'hand over to a node that reaches as many ping nodes',
    rule: 'hand-over-only-to-more-ping-nodes',
    part: 'theirs > mostPings',
    becomes: 'theirs >= mostPings',
  },
  {
    name: 'hand over to a node without carrier',
    rule: 'hand-over-only-to-node-with-carrier',
    becomes: "const is = here ? 'better' : claim.noCarrier ? 'worse' : 'level'",
  },
  {
    name: 'a port that renegotiates moves all groups',
    rule: 'carrier-may-renegotiate',
    part: 'Math.max(3_000',
    becomes: 'Math.min(1_000',
  },
  {
    name: 'failback to a home with worse connectivity',
    rule: 'failback-only-to-fit-home',
    part: ' && isAsGood(c, group, home)',
    becomes: '',
  },
  {
    name: 'failback as soon as the home has connectivity',
    rule: 'failback-needs-lasting-connectivity',
    becomes: "return is !== 'worse'",
  },
  {
    name: 'hand over to the first node instead of the best',
    rule: 'hand-over-to-best-node',
    becomes: 'const [best, ...others] = able',
  },
  {
    name: 'hand over to the second best node before the best is certain',
    rule: 'wait-for-best-but-not-forever',
    part: "=== 'old'",
    becomes: "!== 'new'",
  },
  {
    name: 'hand-over waits forever for a node that does not hear this one',
    rule: 'wait-for-best-but-not-forever',
    becomes: "const to = better(best)!.is !== 'new' ? best : undefined",
  },
  { name: 'a home without carrier is preferred', rule: 'prefer-home-with-carrier', becomes: '' },
  {
    name: 'a node that lists only the old pair is treated like one of three',
    rule: 'unheard-peer-may-have-other-nodes',
    part: 'unprovenAtMs > heardAtMs ? unprovenNodes : ',
    becomes: '',
  },
  {
    name: 'a node calls itself isolated between two heartbeats of slower nodes',
    rule: 'isolation-waits-for-slow-heartbeats',
    becomes: 'return timing.warntimeMs',
  },
  {
    name: 'a group starts although an unlisted node may run it',
    rule: 'group-may-run-on-unlisted-node',
    becomes: 'when: () => false,',
  },
  {
    name: 'with other files the newest data do not come first',
    rule: 'newest-data-first-with-other-files',
    becomes: 'const isFirst = node < config.self',
  },
  {
    name: 'a new split_policy applies to a node that does not know it',
    rule: 'former-policy-towards-unheard-node',
    becomes: 'const { splitPolicy } = now',
  },
  {
    name: 'with other files a group stays although its owner runs it too',
    rule: 'owner-that-runs-it-keeps-it',
    becomes: 'const runsOnBoth = false',
  },
  {
    name: 'a node with a full disk starts a group that its silent peer has kept',
    rule: 'no-start-with-full-disk-beside-silent-peer',
    becomes: 'when: () => false,',
  },
  {
    name: 'while disarmed a node starts a group that it had released',
    rule: 'released-group-may-run-on-silent-peer',
    becomes: '',
  },
  {
    name: 'after a pause an address comes back because of an old report',
    rule: 'no-address-back-by-old-report',
    becomes: 'true',
  },
  {
    name: 'with another line a node takes a group while its holder reloads',
    rule: 'part-is-not-adopted-during-check',
    becomes: 'const waits = false',
  },
  {
    name: 'with another line a group without its address is kept',
    rule: 'group-without-address-is-released',
    becomes: 'const isUseless = false',
  },
  {
    name: 'a group waits for equal files although another node could start it',
    rule: 'group-follows-other-lines',
    becomes: '',
  },
  {
    name: 'a group is given away although another node has another line for it',
    rule: 'no-give-away-with-other-line',
    part: 'whyOtherLine(c, group) ?? ',
    becomes: '',
  },
  {
    name: 'failback goes to a node that lacks a part of the group',
    rule: 'no-optional-move-to-incomplete-node',
    part: ", 'failback'",
    becomes: '',
  },
  {
    name: 'failback goes to a node with another line for the group',
    rule: 'no-optional-move-to-other-line',
    becomes: 'when: () => false,',
  },
  {
    name: 'a service runs on while one before it is started',
    rule: 'later-service-restarts',
    becomes: 'return { ...run, gap: undefined }',
  },
  {
    name: 'failback goes to a node with outdated data',
    rule: 'no-move-to-outdated-data',
    part: '],',
    becomes: "].filter(one => !['failback'].includes(one)),",
  },
  {
    name: 'a takeover stops a group that another line keeps from starting',
    rule: 'no-takeover-with-other-files',
    part: 'whyOtherFiles(c, group)',
    becomes: 'undefined',
  },
]
