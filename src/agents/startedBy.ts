/**
 * A resource is monitored and stopped by the agent that has started it on this node, even if haresources or the installed scripts
 * now lead to another agent. The run folder has a record of that agent, which survives a restart of the manager, but no reboot.
 *
 * If the agent was a script and the script is gone, a built-in agent of the same name replaces it. If there is none, the resource
 * may still run: its status is unknown, and it cannot be stopped.
 *
 * On a node that is not allowed to run the group, a service of the same name does not belong to the cluster, and counts as stopped.
 * Exception: the manager started it there before haresources was changed.
 */
import { advise, adviseIn, typed, withFix } from '../common/advice.ts'
import { shellWord } from '../common/shellWord.ts'
import { holdsNothing, type Outcome, type Resource } from '../common/types.ts'
import { fileName } from '../system/logs.ts'
import { type BindContext, type Bound, defaultTimeouts, type NoAgent, neverStops } from './base/agent.ts'
import type { Host } from './base/host.ts'
import { cannot, done, failed, failedWith, isProblem, type Seen } from './base/results.ts'
import { recordOf } from './base/startRecord.ts'
import { checkedStop } from './checkedStop.ts'
import { leftProcesses } from './leftProcesses.ts'
import { agentsFor, builtinFor, mayYield, resolve } from './resolve.ts'
import { isScript, scriptStatus } from './scripts/scriptStatus.ts'
import { mayHoldStorage } from './scripts/scripts.ts'
import { systemd } from './systemd/systemd.ts'

/**
 * Returns the operations of a resource for this node. Each operation determines the agent again, because scripts may be installed
 * or removed at any time.
 * @param isHome whether this node may run the group of the resource.
 */
export function bindHere(resource: Resource, context: BindContext, host: Host, isHome = true): Bound {
  const first = resolve(resource, context, host)
  if (!isProblem(first) && (first.kind === 'address' || holdsNothing(resource))) return first
  const ours = builtinFor(resource)
  const always = !isProblem(first) && ours !== undefined && !mayYield(resource, ours) ? first : undefined
  const record = recordOf(resource.name, host)
  const ofScript = scriptStatus(resource.name, host, record.state)
  const ofStop = checkedStop(resource.name, host)
  const left = leftProcesses(context, host)
  /** The last answer was an error of the agent. */
  let isUnwell = false
  /** A supervisor may have started the daemon again that such a stop has killed. */
  let hasFailedStop = false
  /** Why the resource could not be stopped, although it was never started here. */
  let brokenWhy: string | undefined

  /** The agents that were found for this resource so far. Their objects are reused, because they keep state between operations. */
  const known = new Map<string, Bound>(isProblem(first) ? [] : [[nameOf(first), first]])
  function same(agent: Bound): Bound {
    const before = known.get(nameOf(agent))
    if (before === undefined) known.set(nameOf(agent), agent)
    return before ?? agent
  }

  const forget = typed(`rm ${shellWord(record.path)}`)

  function find(): Bound | NoAgent {
    if (always !== undefined) return always
    const agents = [...agentsFor(resource, context, host)].flatMap(agent => (isProblem(agent) ? [] : agent))
    const by = record.read() ?? ''
    if (by === '') {
      const agent = resolve(resource, context, host)
      return isProblem(agent) ? { text: agent.problem, mayRun: false } : same(agent)
    }
    const agent = agents.find(one => nameOf(one) === by) ?? agents.find(({ from }) => from === undefined)
    if (agent !== undefined) return same(agent)
    // Systemd can stop a running unit even if its file is gone.
    if (/^[^/].*\.\w+$/.test(by)) return same(systemd(by, context))
    const here = resolve(resource, context, host)
    if (by.startsWith(builtInPrefix) && isProblem(here)) return { text: here.problem, mayRun: true }
    const [what, remedy] = host.exists(by)
      ? ['not executable', advise({ text: 'type', command: `chmod +x ${shellWord(by)}` })]
      : ['gone', 'put it back']
    const advice = adviseIn`${remedy}, or stop ${resource.name} by hand and remove the record of its start: ${forget}`
    const text = `${by}, which started ${resource.name} on this node, is ${what}`
    return { text, ...advice, mayRun: true }
  }

  const hasNoRecord = (): boolean => (record.read() ?? (record.startedEarlier() ? 'started' : '')) === ''
  const isForeign = (): boolean => !isHome && hasNoRecord()
  /** A status "stopped" ends the record too, but it may be wrong. Only a stop that succeeds empties this file. `yes`: the start had succeeded. */
  const unstopped = `${fileName(resource.name)}.unstopped`
  const isUnstarted = (): boolean => hasNoRecord() && !host.sinceBoot.read(unstopped)
  /** A script that has never given a clear answer may ignore its argument, and start its service. */
  const mayAsk = (agent: Bound): boolean => !isScript(agent) || ofScript.isProven()

  let working = false
  /** Counts starts and stops. If it changes during a status check, the result of that check may be outdated. */
  let changes = 0
  async function change(work: () => Promise<Outcome>): Promise<Outcome> {
    working = true
    changes += 1
    try {
      return await work()
    } finally {
      working = false
    }
  }

  async function monitor(_?: Host, purpose?: 'probe'): Promise<Seen> {
    if (isForeign()) return { status: 'stopped' }
    const agent = find()
    if (isMissing(agent)) return { status: agent.mayRun ? 'unknown' : 'stopped', why: withFix(agent), blind: true }
    const [wasWorking, before] = [working, changes]
    const seen = isScript(agent) ? await ofScript.ask(agent) : await agent.monitor(host, purpose)
    // If the script was removed or another agent took its place during the check, the answer is not reliable: check again.
    if (seen.status !== 'running' && find() !== agent) return monitor()
    // While Tandem is turned away, its record counts. Otherwise a new manager would restart what the last one had running.
    const isTrusted = (agent.kind === 'systemd' || agent.kind === 'ocf') && record.state() === 'started'
    if (seen.advice && isTrusted) return { ...seen, status: 'running' }
    isUnwell = seen.status === 'unknown' && !seen.blind && !seen.advice
    if (!wasWorking && changes === before && seen.status !== 'unknown') {
      if (seen.status === 'stopped' && !hasNoRecord())
        await host.sinceBoot.write(unstopped, record.state() === 'unsure' ? 'unsure\n' : 'yes\n')
      await record.write(seen.status === 'running' ? nameOf(agent) : '')
      brokenWhy = undefined
      if (mayAsk(agent)) await ofStop.saw(seen)
    }
    return seen
  }

  async function stopBy(agent: Bound): Promise<Outcome> {
    const foundStopped = hasNoRecord() ? host.sinceBoot.read(unstopped)?.trim() : undefined
    const hadEnded = foundStopped === 'yes'
    const isUnfinished = hasFailedStop || record.state() === 'unsure' || foundStopped === 'unsure'
    const hadFailed = hadEnded || isUnwell || isUnfinished
    const told = await agent.stop(host)
    hasFailedStop = !told.ok
    if (!mayAsk(agent)) return told.ok && isUnfinished ? left.end() : told
    const ask = (): Promise<Seen> => agent.monitor(host, 'probe')
    const isDead = !told.ok && told.hasExited && hadEnded && (await isDeadDaemon(agent, told.why, ask))
    if (!told.ok && !isDead) return told
    const outcome = told.ok ? await ofStop.check(told, ask) : done
    if (!outcome.ok || !hadFailed) return outcome
    const ended = await left.end()
    return ended.ok ? outcome : ended
  }

  /** Many scripts cannot stop a daemon that is dead already. Heartbeat believed their status then. */
  async function isDeadDaemon(agent: Bound, why: string, ask: () => Promise<Seen>): Promise<boolean> {
    if (!isScript(agent) || mayHoldStorage(agent.from!)) return false
    const { status, blind } = await ask()
    if (status !== 'stopped' || blind) return false
    host.note(
      `the stop of ${resource.name} has failed (${why}), but the service had ended before, and counts as stopped`,
    )
    return true
  }

  return {
    ...(isProblem(first) ? { resource: resource.name, kind: 'missing', timeouts: defaultTimeouts } : first),
    noAgent() {
      const agent = find()
      return isMissing(agent) && (isHome || agent.mayRun) ? agent : undefined
    },
    lastStop() {
      const agent = find()
      if (!isMissing(agent)) return agent.lastStop?.(host)
      return agent.mayRun ? neverStops(agent.text) : undefined
    },
    async start(_, options) {
      // If an earlier start is on record, the resource might still run under the agent that started it. `monitor` checks that, and
      // clears the record if the resource has stopped.
      const wasStarted = record.state() === 'started'
      const seen = always === undefined && (record.read() ?? '') !== '' ? await monitor() : undefined
      if (wasStarted && seen?.status === 'running') return done // an address before it in the line is new
      const wasUnstarted = isUnstarted()
      const agent = find()
      // Without an agent nothing can be started. Report success only if the resource might still be running from an earlier start.
      if (isMissing(agent)) return agent.mayRun ? done : failed(withFix(agent))
      await record.write(nameOf(agent), 'unsure')
      return change(async () => {
        const run = (): Promise<Outcome> => agent.start(host, options)
        const outcome = await (isScript(agent) || agent.kind === 'ocf' ? left.watch(run) : run())
        if (!outcome.ok && outcome.isUnstarted && wasUnstarted) await record.write('')
        if (!outcome.ok) return outcome
        await record.write(nameOf(agent))
        if (isScript(agent)) await ofScript.started(agent)
        return outcome
      })
    },
    async stop() {
      if (isForeign()) return done
      const agent = find()
      if (isMissing(agent))
        return agent.mayRun
          ? { ok: false, why: withFix(agent), ...(agent.commands && { commands: agent.commands }) }
          : done
      // Another resource of its line was found here. This one has nothing to stop, and its stop could only fail.
      const isIdle = agent.from !== undefined && isUnstarted() && ofStop.isBelieved() && mayAsk(agent)
      if (isIdle && (await monitor(host, 'probe')).status === 'stopped') return done
      const outcome = await change(() => stopBy(agent))
      if (outcome.ok && host.sinceBoot.read(unstopped)) await host.sinceBoot.write(unstopped, '')
      if (outcome.ok) await record.write('')
      else if (isUnstarted() && agent.from !== undefined) {
        brokenWhy = outcome.why
        return { ...outcome, isUnstarted: true }
      }
      if (outcome.ok || !isScript(agent) || ofScript.isProven()) return outcome
      await record.write(nameOf(agent), 'unsure')
      const remedy = adviseIn`the script cannot tell whether the service still runs: check that by hand. To tell Tandem that it is stopped, type: ${forget}`
      return failedWith(outcome.why, remedy)
    },
    monitor,
    troubles: () => [
      ...((!isProblem(first) && first.troubles?.()) || []),
      ...ofStop.troubles(),
      ...(working || isProblem(first) || !(isScript(first) || first.kind === 'ocf')
        ? []
        : left.troubles().filter(isUnstarted)),
      ...(context.operations?.check ? [] : ofScript.troubles()), // a check monitors what the script cannot
    ],
    tellsStopped: ofStop.isBelieved,
    async ready() {
      const agent = find()
      if (brokenWhy !== undefined) await monitor()
      if (brokenWhy !== undefined) return [cannot(`its agent can neither check nor stop it: ${brokenWhy}`)]
      return isMissing(agent) ? [cannot(withFix(agent))] : ((await agent.ready?.(host)) ?? [])
    },
  }
}

/** The name under which an agent is recorded: the path of its script, the name of its unit, or `built-in KIND`. */
const nameOf = ({ from, kind }: Bound): string => from ?? `${builtInPrefix}${kind}`
const builtInPrefix = 'built-in '

const isMissing = (found: Bound | NoAgent): found is NoAgent => 'mayRun' in found
