/**
 * Turns notes (records of events, see `note.ts`) into log lines. Some lines keep the words of Heartbeat, because administrators
 * search for them.
 */
import { longSpan, seconds } from '../common/duration.ts'
import { becauseOf, fencedText, inabilityCauses, isolations, silentAlive } from '../common/reasons.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Assignment, GroupName, Job, NodeId } from '../common/types.ts'
import { invalidityTexts } from './copyAdvice.ts'
import type { Note } from './note.ts'

/** The levels of log lines, written as in Heartbeat. */
export type Level = 'debug' | 'info' | 'WARN' | 'ERROR' | 'CRIT'

export interface Line {
  readonly level: Level
  readonly text: string
}

const reasonText = (reason: string | undefined): string => (reason === undefined ? '' : ` (${reason})`)
const overText = (by: NodeId | undefined): string => (by === undefined ? 'the time has run out' : `ordered on ${by}`)

const verbs: Readonly<Record<Job['op'], string>> = { start: 'start', stop: 'stop', probe: 'status' }

function jobText(job: Job, resources: readonly string[]): string {
  const [first = ''] = resources
  const more = resources.length > 1 ? ` and ${resources.length - 1} more of ${job.group}` : ''
  return `${first}${more} ${verbs[job.op]}`
}

function nextText({ again, of }: { readonly again: number; readonly of: number }): string {
  if (again <= of) return `restarting it here (${again} of ${of})`
  return of === 0
    ? 'this node gives it up without a restart'
    : `this node gives it up after ${of === 1 ? 'one restart' : `${of} restarts`}`
}

function fenceText({ node, groups, holdOffMs }: Extract<Note, { code: 'fence' }>): string {
  const why = groups.length > 0 ? ` before taking ${groups.join(', ')}` : ''
  if (holdOffMs === Number.POSITIVE_INFINITY)
    return `Waiting until node ${node} sends heartbeats or is confirmed off${why}`
  return `Resetting node ${node}${why}${holdOffMs <= 0 ? '' : ` (in ${seconds(holdOffMs)}, unless it is off already)`}`
}

const epochText = ({ epoch }: Assignment): string => `move ${epoch.counter}, decided by ${epoch.minter}`

/** The verb for a new assignment: a group that already runs on its new owner "stays on" that node. */
export const goes = (was: Assignment, now: Assignment): string =>
  now.because === 'adopted' || (now.because === 'moved' && was.owner === now.owner) ? 'stays on' : 'goes to'

/** One line for one note. */
export function textOf(note: Note): Line {
  switch (note.code) {
    case 'node-up':
      if (note.was === 'late') return { level: 'info', text: `node ${note.node}: heard again` }
      if (note.was === 'dead' && !note.restarted) {
        return { level: 'CRIT', text: `Cluster node ${note.node} returning after partition.` }
      }
      return { level: 'info', text: `Status update for node ${note.node}: status active (generation ${note.gen})` }
    case 'node-restarted':
      return { level: 'info', text: `Heartbeat restart on node ${note.node} (generation ${note.gen})` }
    case 'node-late':
      return { level: 'WARN', text: `Late heartbeat: Node ${note.node}: interval ${Math.round(note.silentMs)} ms` }
    case 'node-dead':
      return {
        level: 'WARN',
        text: `node ${note.node}: is dead (${note.neverSeen ? 'never seen, ' : ''}silent for ${seconds(note.silentMs)})`,
      }
    case 'node-left':
      return { level: 'info', text: `Received shutdown notice from '${note.node}'.` }
    case 'paused':
      return {
        level: 'WARN',
        text: `this node was paused for ${seconds(note.lateMs)}; it does not count that time as silence of other nodes`,
      }
    case 'link-up':
    case 'link-dead':
      return {
        level: note.code === 'link-up' ? 'info' : 'WARN',
        text: `Link ${note.node}:${note.link} ${note.code === 'link-up' ? 'up' : 'dead'}.`,
      }
    case 'assigned':
      return {
        level: 'info',
        text: `${note.group} ${goes(note.was, note.now)} ${note.now.owner}: ${becauseOf(note.now.because, note.now.owner, note.was.owner)} (${epochText(note.now)})`,
      }
    case 'job-started':
      return { level: note.job.op === 'probe' ? 'debug' : 'info', text: `Running ${jobText(note.job, note.resources)}` }
    case 'job-done':
      return { level: 'debug', text: `${jobText(note.job, note.resources)}: done` }
    case 'job-failed': {
      const named = `${note.resources[0]}: `
      const why = note.resources.length === 1 && note.why.startsWith(named) ? note.why.slice(named.length) : note.why
      return { level: 'ERROR', text: `${jobText(note.job, note.resources)} failed: ${why}` }
    }
    case 'group-running':
      return { level: 'info', text: `${note.group} is running here` }
    case 'group-stopped':
      return { level: 'info', text: `${note.group} is stopped here` }
    case 'group-unblocked':
      return { level: 'info', text: `${note.group} is no longer blocked: the stop has succeeded` }
    case 'unhealthy':
      return { level: 'ERROR', text: `this node is sick for ${note.group}: ${note.why}` }
    case 'healthy':
      return { level: 'info', text: `this node is healthy again for ${note.group}: its checks pass` }
    case 'retry':
      return { level: 'info', text: `trying again to ${note.action} ${note.group} here (attempt ${note.attempts})` }
    case 'group-failed':
      return {
        level: 'CRIT',
        text: `Giving up resources due to failure of ${note.group}: ${note.why}; after the repair, type here: tandem clear ${shellWord(note.group)}`,
      }
    case 'resource-failed':
      return { level: 'ERROR', text: `${note.resource} of ${note.group} has failed: ${note.why}; ${nextText(note)}` }
    case 'group-stuck':
      return {
        level: 'CRIT',
        text: `${note.group} is stuck: ${note.resource} failed too often, and no other node can take the group; repair the cause, then type here: tandem clear ${shellWord(note.group)}`,
      }
    case 'halted':
      return {
        level: 'WARN',
        text: `${note.group} has been stopped by an operator (reported by ${note.node}); to start it: tandem start ${shellWord(note.group)}`,
      }
    case 'halt-over':
      return { level: 'info', text: `an operator has allowed ${note.group} to start again (reported by ${note.node})` }
    case 'group-blocked':
      return {
        level: 'CRIT',
        text: `Resource STOP failure: ${note.group} is blocked and starts on no node: ${note.why}; make sure that it is stopped here, then type here: tandem clear ${shellWord(note.group)}`,
      }
    case 'both-hold':
      return {
        level: 'ERROR',
        text: `Both ${note.node} and this node run ${note.group} or have its address. Tandem stops it on one of them when the nodes hear each other; if they do not, repair the heartbeat links`,
      }
    case 'both-hold-over':
      return { level: 'info', text: `${note.group} no longer runs on both ${note.node} and this node` }
    case 'yields':
      return {
        level: 'ERROR',
        text: `this node has no carrier for the addresses of ${note.group}, and does not hear ${note.node}; it stops the group, so that ${note.node} can take it`,
      }
    case 'mute':
      return {
        level: 'ERROR',
        text: `this node cannot serve ${note.group}: ${inabilityCauses[note.cause].what}; ${inabilityCauses[note.cause].fix}`,
      }
    case 'not-saved':
      return {
        level: 'CRIT',
        text: `the state folder cannot be written (${note.why}): until that is repaired, this node takes over no groups from a node that may be alive`,
      }
    case 'recorded':
      return {
        level: 'info',
        text: `${note.group}: ${note.only === undefined ? 'both nodes have all data' : `from now on only ${note.only} counts as having all data`}`,
      }
    case 'gone-back':
      return {
        level: 'WARN',
        text: `this host ${invalidityTexts[note.hasState ? 'restored' : 'no-state']}; ${note.node} has heard a later state from it`,
      }
    case 'copy-invalid':
      return {
        level: 'ERROR',
        text: `${note.group}: the copy on this node is invalid, because this node ${invalidityTexts[note.cause]}; to see what to do, type: tandem status`,
      }
    case 'order-void':
      return {
        level: 'WARN',
        text: `${note.group}: the order for the copy on ${note.node} has ended before that copy has served, so it gives nothing up`,
      }
    case 'copy-new':
      return {
        level: 'info',
        text: `${note.group}: ${note.resource} gets a new copy on this node, so it is no longer invalid`,
      }
    case 'saved-again':
      return { level: 'info', text: 'the state folder can be written again' }
    case 'config-differs':
      return { level: 'ERROR', text: differsText(note.node, note.what) }
    case 'config-agrees':
      return { level: 'info', text: `the configuration of ${note.node} agrees with ours again` }
    case 'fence':
      return {
        level: 'WARN',
        text: fenceText(note),
      }
    case 'fenced':
      return { level: 'info', text: `node ${note.node} was ${fencedText(note.how)}` }
    case 'ordered':
      return {
        level: 'info',
        text: `ordered here: ${note.words}${note.groups.length > 0 ? ` (${note.groups.join(', ')})` : ''}${userText(note)}`,
      }
    case 'refused':
      return { level: 'WARN', text: `refused: ${note.words}${userText(note)}: ${note.why}` }
    case 'isolated':
      if (note.isFirst)
        return {
          level: 'WARN',
          text: 'no other node is heard yet, so this node runs no groups; if they run, check the network',
        }
      return {
        level: 'CRIT',
        text: `isolated: ${isolations[note.why].what}; this node stops all its groups; ${isolations[note.why].fix}`,
      }
    case 'isolated-over':
      return { level: 'info', text: 'this node is no longer isolated' }
    case 'split':
      return {
        level: 'CRIT',
        text: `node ${note.node} sends no heartbeats and may be alive (${note.by}): ${silentAlive}`,
      }
    case 'unable-to-ask':
      return {
        level: 'ERROR',
        text: `node ${note.node} is silent, and this node cannot check whether it is alive: ${note.why}; this node takes over no groups from ${note.node}`,
      }
    case 'disarmed':
      return {
        level: 'WARN',
        text: `fail-over is disarmed for ${longSpan(note.forMs)}, ordered on ${note.by}${reasonText(note.reason)}: no node takes over from a silent one`,
      }
    case 'armed':
      return { level: 'info', text: `fail-over is armed again, ${overText(note.by)}` }
    case 'maintenance':
      return {
        level: 'WARN',
        text: `maintenance for ${longSpan(note.forMs)}, ordered on ${note.by}${reasonText(note.reason)}: Tandem does not start, stop or move these groups: ${note.groups.join(', ')}`,
      }
    case 'maintenance-over':
      return { level: 'info', text: `maintenance of ${note.groups.join(', ')} is over, ${overText(note.by)}` }
    case 'suspension-confirmed':
      return { level: 'info', text: 'every node has saved the latest "tandem disarm" or "tandem maintenance" order' }
    case 'left-running':
      return {
        level: 'WARN',
        text: `groups in maintenance keep running here: ${note.groups.join(', ')}; nothing monitors them while Tandem is stopped, and the kernel soon removes their addresses`,
      }
    case 'leaving':
      return { level: 'info', text: 'Heartbeat shutdown in progress: giving up all HA resources.' }
    case 'left':
      return { level: 'info', text: 'All HA resources relinquished.' }
  }
}

/**
 * Says what differs between the configuration files of this node and of `node`, and what to do about it.
 *
 * @param lines the groups that differ, if they are known.
 */
export function differsText(
  node: NodeId,
  what: 'settings' | 'groups' | 'files' | 'nodes',
  lines: readonly GroupName[] = [],
): string {
  switch (what) {
    case 'nodes':
      return `ha.cf on ${node} lists different nodes than ha.cf on this node: make the "node" lines equal, then type on both: tandem reload`
    case 'groups':
      return `${node} and this node use different versions of haresources${lines.length === 0 ? '' : ` (${lines.join(', ')})`}: make the files equal if necessary, then type on both nodes: tandem reload`
    case 'files':
      return `haresources on ${node} differs from the file here, or agents.ini differs in retries, failover_limit or forget_after: make the files equal, then type on both nodes: tandem reload`
    case 'settings':
      return `ha.cf or agents.ini on ${node} differs from this node in keepalive, deadtime, auto_failback, unfenced_takeover, retries or a similar setting: make the files equal if necessary, then type on both nodes: tandem reload`
  }
}

const userText = ({ user }: { readonly user?: string | undefined }): string => (user ? `, by the user ${user}` : '')
