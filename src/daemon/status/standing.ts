/** For `tandem status`: network problems of this node (such as silent ping nodes), and whether each group is up or down. Pure. */

import { advise, toType } from '../../common/advice.ts'
import { confirmAdvice, type Isolation, isolations } from '../../common/reasons.ts'
import { lacksCarrier, pingsReachedBy } from '../../core/connectivity.ts'
import { isolationAdvice, isolationText } from '../../core/lostNodes.ts'
import { isUnproven, mustAsk, silenceFor, silenceText } from '../../core/silence.ts'
import { type Cluster, groupsWith } from '../../core/state.ts'
import { hasOtherVersion } from '../../membership/membership.ts'
import type { Finding, PingStatus } from '../../protocol/status.ts'

/** A ping node is up if it has answered within warntime: the core uses the same limit. */
export function pingStatus(c: Cluster, nowMs: number): readonly PingStatus[] {
  const { warntimeMs } = c.config.timing
  // A manager that skips read marks has not read the answers since the core last judged them.
  const judgedAtMs = nowMs - c.members.readMarkAtMs < warntimeMs ? c.members.readMarkAtMs : nowMs
  return c.config.pings.map(name => {
    const atMs = c.outside.pings.get(name)
    if (atMs === undefined) return { name, state: 'unseen' }
    const silentMs = nowMs - atMs
    return {
      name,
      state: judgedAtMs - atMs < warntimeMs ? 'up' : 'dead',
      lastS: Math.round(silentMs / 100) / 10,
    }
  })
}

const duplicateText = (group: string): string =>
  `another host also uses an address of ${group}, which runs here: stop ${group} on one of the two hosts, then repair the heartbeat links between them`

function isolationProblem(c: Cluster, why: Isolation): Finding {
  const found = isolationAdvice(c) ?? isolations[why]
  return {
    level: 'error',
    code: 'ISOLATED',
    text: isolationText(c)!,
    ...('commands' in found && { commands: found.commands }),
  }
}

export function standingProblems(c: Cluster, nowMs: number): readonly Finding[] {
  const problem = (code: Finding['code'], text: string): Finding => ({ level: 'error', code, text })
  const isolated = c.standing.isolated ? [isolationProblem(c, c.standing.isolated)] : []
  const unreadable = [...c.members.peers.values()].filter(peer => hasOtherVersion(c.members, peer))
  const versions = unreadable.map(({ node }) => ({
    ...problem(
      'VERSION',
      `${node} is alive, but runs another version of Tandem, whose heartbeats this node cannot read`,
    ),
    about: node,
    ...advise(toType('to see what runs there', 'tandem status', node)),
  }))
  const silences = [...c.standing.silences].flatMap(([node, silence]) => {
    if (unreadable.some(peer => peer.node === node)) return []
    // Without a quorum, `tandem fence confirm` starts nothing.
    if (silence === 'not-fenced' && isolationAdvice(c) !== undefined) return []
    // Show no problem if the groups of the silent peer may be taken over (`free`), or if no group waits for the check whether that
    // peer is alive. In the second case the state is `asking`, but no check runs.
    const peer = c.members.peers.get(node)!
    const idle = silence === 'free' || (silence === 'asking' && !mustAsk(c, peer))
    // While a group waits for a person, the pledge to start nothing does not end with deadtime.
    const waits =
      silence === 'pledged-no-start' && c.config.groups.some(group => silenceFor(c, group, peer) === 'waits')
    const text = idle ? undefined : silenceText(c, node, waits ? 'waits' : silence)
    if (text === undefined) return []
    return [
      {
        ...problem('SILENT', text),
        about: node,
        ...(silence === 'not-fenced' && !isUnproven(c, peer) && { commands: confirmAdvice(node).commands }),
      },
    ]
  })
  const pings = pingStatus(c, nowMs)
    .filter(({ state }) => state !== 'up')
    .map(({ name, lastS }) => {
      const since = lastS === undefined ? 'has not answered yet' : `has not answered for ${lastS} s`
      return {
        ...problem('PING', `ping node ${name} ${since}`),
        subject: name,
        fix: `check whether ${name} is switched on and can be reached`,
      }
    })
  const duplicates = groupsWith(c, 'hasDuplicate').map(name => problem('DUPLICATE', duplicateText(name)))
  return [...isolated, ...versions, ...silences, ...duplicates, ...pings, ...differences(c)]
}

/** Warns of nodes that reach fewer ping nodes than others, or have no carrier. Tandem might move groups away from such nodes. */
function differences(c: Cluster): readonly Finding[] {
  const problem = (code: Finding['code'], text: string): Finding => ({ level: 'warning', code, text })
  const { self, pings, nodes, witness, configDigest } = c.config
  const comparable = nodes.filter(node => {
    if (node === witness) return false
    const peer = c.members.peers.get(node)
    return node === self || (peer?.health === 'up' && peer.report?.configDigest === configDigest)
  })
  const counts = comparable.map(node => pingsReachedBy(c, node))
  const reached = comparable.map(
    (node, at) => `${node} reaches ${at === 0 ? `${counts[0]} of ${pings.length} ping nodes` : counts[at]}`,
  )
  const differ = pings.length > 0 && counts.some(count => count !== counts[0])
  const withoutCarrier = comparable.flatMap(node => {
    const groups = c.config.groups
      .filter(group => node !== self && lacksCarrier(c, group, node))
      .map(({ name }) => name)
    return groups.length === 0 ? [] : [`${node} has no carrier on an interface with addresses of ${groups.join(', ')}`]
  })
  return [
    ...(differ
      ? [{ ...problem('PINGS', reached.join(', ')), fix: 'check the network of a node that reaches fewer ping nodes' }]
      : []),
    ...withoutCarrier.map(text => ({
      ...problem('CARRIER', text),
      fix: 'check the cable and the switch port of that interface, and its addresses and routes',
    })),
  ]
}
