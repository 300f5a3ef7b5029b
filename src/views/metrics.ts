/**
 * The figures of `tandem status` in the text format of Prometheus. Each node reports its own view, so most figures exist once for
 * each node, with different `instance` labels.
 * Names and units follow https://prometheus.io/docs/practices/naming
 */
import { rowOf } from '../protocol/findings.ts'
import type { Status } from '../protocol/status.ts'
import { isDown, isHeard, isWell } from './groupStates.ts'

type Labels = Readonly<Record<string, string>>

interface Sample {
  readonly labels: Labels
  readonly value: number | boolean
  /** `_sum` or `_count` of a summary. */
  readonly suffix?: string
}

interface Metric {
  readonly name: string
  readonly type: 'gauge' | 'summary'
  readonly help: string
  readonly samples: (status: Status) => readonly Sample[]
}

export const metrics: readonly Metric[] = [
  {
    name: 'tandem_build_info',
    type: 'gauge',
    help: 'Always 1. The label "version" contains the version of Tandem.',
    samples: ({ node, version }) => [{ labels: { node, version }, value: 1 }],
  },
  {
    name: 'tandem_updated_timestamp_seconds',
    type: 'gauge',
    help: 'When the daemon of this node wrote these figures. It does so every 15 seconds.',
    samples: ({ node, time }) => [{ labels: { node }, value: Date.parse(time) / 1000 }],
  },
  {
    name: 'tandem_state',
    type: 'gauge',
    help: 'The verdict of the cluster, as the plugin gives it: 0 all well, 1 warning, 2 critical.',
    samples: ({ node, severity }) =>
      severity ? [{ labels: { node }, value: ['ok', 'warning', 'critical'].indexOf(severity) }] : [],
  },
  {
    name: 'tandem_finding',
    type: 'gauge',
    help: 'How many findings the cluster has with these labels. Only the node in the label "node" reports a notice.',
    samples({ node, causes = [], problems }) {
      const notices = problems.flatMap(one => (one.level === 'warning' ? { ...one, node, severity: 'notice' } : []))
      const all = [...causes, ...notices].map(({ code, severity = 'warning', group = '', about, node }) => ({
        code,
        severity,
        group,
        node: about ?? node,
        runbook: rowOf(code).runbook ?? 'TandemFinding',
      }))
      return [...Map.groupBy(all, labelsText).values()].map(same => ({ labels: same[0]!, value: same.length }))
    },
  },
  {
    name: 'tandem_node_heard',
    type: 'gauge',
    help: 'Whether heartbeats of the node in the label "node" arrive at the node that reports this.',
    samples: ({ nodes }) =>
      nodes.filter(({ here }) => !here).map(node => ({ labels: { node: node.name }, value: isHeard(node) })),
  },
  {
    name: 'tandem_link_up',
    type: 'gauge',
    help: 'Whether heartbeats of the node in the label "node" arrive over the heartbeat link in the label "link".',
    samples: ({ nodes }) =>
      nodes.flatMap(({ name, links }) =>
        links.map(link => ({ labels: { node: name, link: link.name }, value: link.state === 'up' })),
      ),
  },
  {
    name: 'tandem_power_switch_works',
    type: 'gauge',
    help: 'Whether the power switches of the node in the label "node" work, as far as the node that reports this knows.',
    samples: ({ nodes }) =>
      nodes.flatMap(({ name, here, state, fence }) =>
        here || state !== 'up' || fence === undefined
          ? []
          : [{ labels: { node: name }, value: fence.problems.length === 0 }],
      ),
  },
  {
    name: 'tandem_fencing_proven_timestamp_seconds',
    type: 'gauge',
    help: 'When the node that reports this last switched off the node in the label "node".',
    samples: ({ nodes }) =>
      nodes.flatMap(({ name, fence }) =>
        fence?.proven === undefined ? [] : [{ labels: { node: name }, value: Date.parse(fence.proven.time) / 1000 }],
      ),
  },
  {
    name: 'tandem_fence_turn_seconds',
    type: 'gauge',
    help: 'The length of the fencing turn in force. Only a pair with power switches has one.',
    samples: ({ node, fenceTurn }) => (fenceTurn ? [{ labels: { node }, value: fenceTurn.seconds }] : []),
  },
  {
    name: 'tandem_lease_seconds',
    type: 'gauge',
    help: 'How long a service address answers without renewal; 0: for ever. The label "kind" is lifetime, exact or none.',
    samples: ({ node, lease: { kind, seconds, exactMs } }) =>
      kind ? [{ labels: { node, kind }, value: exactMs === undefined ? seconds : exactMs / 1000 }] : [],
  },
  {
    name: 'tandem_manager_grace_seconds',
    type: 'gauge',
    help: 'How long the daemon may be away before its node gives up its groups. Without a limit there is no value.',
    samples: ({ node, manager }) =>
      manager?.graceS === undefined ? [] : [{ labels: { node }, value: manager.graceS }],
  },
  {
    name: 'tandem_manager_longest_delay_seconds',
    type: 'gauge',
    help: 'The longest time in the last hour in which the daemon did not run.',
    samples: ({ node, manager }) => (manager ? [{ labels: { node }, value: manager.longestDelay?.seconds ?? 0 }] : []),
  },
  {
    name: 'tandem_manager_delay_seconds',
    type: 'summary',
    help: 'The times in which the daemon did not run, since its start.',
    samples: ({ node, manager }) =>
      manager
        ? [
            { suffix: '_sum', labels: { node }, value: manager.delays.totalS },
            { suffix: '_count', labels: { node }, value: manager.delays.count },
          ]
        : [],
  },
  {
    name: 'tandem_group_active',
    type: 'gauge',
    help: 'Whether the node in the label "node" runs the whole group. A group that an operator has stopped has no value.',
    samples: ({ nodes, groups }) =>
      groups
        .filter(({ state }) => state !== 'halted')
        .flatMap(group =>
          nodes.map(({ name }) => ({
            labels: { group: group.name, node: name },
            value: group.on.includes(name) && !isDown(group),
          })),
        ),
  },
  {
    name: 'tandem_group_takeover_possible',
    type: 'gauge',
    help: 'Whether another node can take over the group. Only the node that runs the group reports it.',
    samples: ({ node, nodes, groups }) =>
      groups
        .filter(({ on }) => on.includes(node) && nodes.length > 1)
        .map(group => ({ labels: { group: group.name, node }, value: isWell(group) })),
  },
  {
    name: 'tandem_group_healthy',
    type: 'gauge',
    help: 'Whether all healthy:: checks of the group pass on the node in the label "node". Without a present result there is no value.',
    samples: ({ groups }) =>
      groups.flatMap(({ name, healthyOn = [], sickOn = [] }) =>
        [...healthyOn, ...sickOn]
          .sort()
          .map(node => ({ labels: { group: name, node }, value: healthyOn.includes(node) })),
      ),
  },
  {
    name: 'tandem_group_answers',
    type: 'gauge',
    help: 'Whether the addresses of the group answer the waiting node. If no node can ask them now, there is no value.',
    samples: ({ groups }) =>
      groups.flatMap(({ name, answers }) => (answers === undefined ? [] : { labels: { group: name }, value: answers })),
  },
  {
    name: 'tandem_check_passes',
    type: 'gauge',
    help: 'Whether the check that agents.ini has for the resource passes on the node that reports this.',
    samples: ({ node, groups }) =>
      groups.flatMap(({ name, checks = [] }) =>
        checks.flatMap(({ resource, passes }) =>
          passes === undefined ? [] : { labels: { group: name, node, resource }, value: passes },
        ),
      ),
  },
  {
    name: 'tandem_database_wait_seconds',
    type: 'gauge',
    help: 'For how long commits or replication (label "who") have waited on the node in the label "node". Without a wait there is no value.',
    samples: ({ groups }) =>
      groups.flatMap(({ name, waits = [] }) =>
        waits.map(({ seconds, ...labels }) => ({ labels: { group: name, ...labels }, value: seconds })),
      ),
  },
  {
    name: 'tandem_takeover_seconds',
    type: 'summary',
    help: 'How long groups were down when this node took them over because of a fault, since the start of the daemon.',
    samples: ({ node, groups }) =>
      groups.flatMap(({ name, takeovers }) => [
        { suffix: '_sum', labels: { group: name, node }, value: takeovers?.totalS ?? 0 },
        { suffix: '_count', labels: { group: name, node }, value: takeovers?.count ?? 0 },
      ]),
  },
  {
    name: 'tandem_drill_timestamp_seconds',
    type: 'gauge',
    help: 'When the last "tandem drill" on this node began. The label "result" is passed, failed or interrupted.',
    samples: ({ node, drills }) =>
      (drills ? [drills.last] : []).map(({ kind, result, time }) => ({
        labels: { node, kind, result },
        value: Date.parse(time) / 1000,
      })),
  },
  {
    name: 'tandem_drill_failover_seconds',
    type: 'gauge',
    help: 'How long the fail-over of the group from the node in the label "node" took in the last drill that measured it.',
    samples: ({ drills }) =>
      (drills?.measured ?? []).map(({ group, from, tookS }) => ({ labels: { group, node: from }, value: tookS })),
  },
  {
    name: 'tandem_maintenance',
    type: 'gauge',
    help: 'Whether an operator has suspended take-overs of the group with "tandem maintenance" or "tandem disarm".',
    samples: ({ groups, suspended }) =>
      groups.map(({ name }) => ({
        labels: { group: name },
        value: suspended?.disarmed !== undefined || suspended?.maintenance?.groups.includes(name) === true,
      })),
  },
  {
    name: 'tandem_files_equal',
    type: 'gauge',
    help: 'Whether the nodes that this node hears have the same configuration files.',
    samples: ({ problems }) => [{ labels: {}, value: !problems.some(({ code }) => code === 'DIFFERS') }],
  },
]

export function metricsText(status: Status): string {
  const cluster = clusterLabel(status)
  const blocks = metrics.map(({ name, type, help, samples }) => {
    const lines = samples(status).map(
      ({ suffix = '', labels, value }) => `${name}${suffix}${labelsText({ cluster, ...labels })} ${Number(value)}\n`,
    )
    return lines.length === 0 ? '' : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`
  })
  return blocks.join('')
}

/**
 * The value of the label `cluster`. A cluster with the default name `linux-ha` gets the list of its nodes instead. Otherwise
 * Prometheus could not tell two such clusters apart.
 */
const clusterLabel = ({ cluster, nodes }: Status): string =>
  cluster === 'linux-ha' ? nodes.map(({ name }) => name).join(',') : cluster

const labelsText = (labels: Labels): string =>
  `{${Object.entries(labels)
    .map(([name, value]) => `${name}="${value.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`)
    .join(',')}}`
