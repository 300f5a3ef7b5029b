/** Systemd units as resources. A unit runs if it and its parts run, and is stopped if none of them has a process: see family.ts. */

import { type Advised, advise, toType } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Outcome } from '../../common/types.ts'
import type { Finding } from '../../protocol/status.ts'
import { ownMs, ownTime, pause } from '../../system/clock.ts'
import { fileName } from '../../system/logs.ts'
import { type BindContext, type Bound, timeoutsFor } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { cannot, done, failedBy, might, type Seen, turnedAway } from '../base/results.ts'
import { containerAdvice, containerProperties } from './containers.ts'
import { watchDeaths } from './deaths.ts'
import { broken, companions, type Family, findFamily, judgeFamily, notGone } from './family.ts'
import { ownLimitMs, unitTimeouts } from './limits.ts'
import { runsSystemd } from './lookup.ts'
import { startsOf, whyBeforeMount } from './mountOrder.ts'
import {
  adviceOn,
  emptyShell,
  isEmptyShell,
  obstacleProperties,
  obstacles,
  refusal,
  timerAdvice,
  timerProperties,
} from './obstacles.ts'
import { udpAdvice } from './openUdp.ts'
import { endlessStopAdvice, hasOnlyRemains } from './remains.ts'
import { type Asker, hasJob, isChanging, isUnknown, listed, systemctl, type Unit, type Unknown } from './show.ts'
import { startUnit } from './start.ts'
import { starterProperties, starters, startsOtherGroups } from './starters.ts'
import { killUnit, stopUnit } from './stop.ts'
import type { Work } from './work.ts'

const lookAgainMs = 250
/** After the end of a main process, systemd usually needs less to end the others. */
const tidiesUpMs = 2_000
const readyMs = 20_000
/** Time limit of `systemctl daemon-reload`. */
const reloadMs = 60_000

export function systemd(unit: string, context: BindContext): Bound {
  const { resource, operations } = context
  const written = { start: operations?.startTimeoutMs, stop: operations?.stopTimeoutMs }
  /** Each look at the unit updates the limits that agents.ini does not set. */
  const timeouts = { ...timeoutsFor(unitTimeouts, context) }
  const deaths = watchDeaths()
  let last: Family | undefined
  /** The unit runs, but not on its file system. It is broken, and must be killed: see `earlyServices.ts`. */
  let early: string | undefined
  /** The starts for which that is known. No probe follows a start by hand during maintenance. */
  let checkedStarts = ''
  const asking = (host: Host): Asker => ({ host, resource, action: 'monitor', timeoutMs: timeouts.monitorMs })
  const checking = (host: Host): Asker => ({ host, resource, action: 'ready', timeoutMs: readyMs })

  async function look(host: Host, asker = asking(host)): Promise<Family | Unknown> {
    const family = await findRunning(asker, unit)
    if (isUnknown(family)) return family
    last = family
    for (const action of ['start', 'stop'] as const)
      timeouts[`${action}Ms`] = written[action] ?? ownLimitMs(family, action) ?? unitTimeouts[`${action}Ms`]
    return family
  }

  const known = async (host: Host): Promise<Family | undefined> => (isUnknown(await look(host)) ? undefined : last)

  function workOf(host: Host, action: 'start' | 'stop'): Work {
    const ms = timeouts[`${action}Ms`]
    const isOwn = written[action] === undefined && last !== undefined && ownLimitMs(last, action) !== undefined
    const doer: Asker = { host, resource, action, timeoutMs: ms, reconnects: true }
    const asker: Asker = { ...asking(host), reconnects: true }
    return {
      unit,
      look: () => look(host, asker),
      asker,
      doer,
      limit: { ms, isOwn },
      beganMs: host.clock.nowMs(),
      ownBeganMs: ownMs(host.clock),
    }
  }

  async function start(host: Host): Promise<Outcome> {
    let before = await known(host)
    if (before !== undefined && isEmptyShell(before, host, context)) {
      // A generator may find the parts only now, in files on a disk of the group.
      await systemctl({ host, resource, action: 'start', timeoutMs: reloadMs }, 'daemon-reload')
      before = await known(host)
    }
    const refused = before && refusal(unit, before, context)
    if (refused !== undefined) return failedBy(refused)
    if (early !== undefined) {
      host.note(`${resource}: ${early}, so it is killed first`)
      const stopped = await stop(host)
      if (!stopped.ok) return stopped
    } else if (before !== undefined && (deaths.hollow(before) ?? deadOf(before)) !== undefined) await stop(host)
    const outcome = await startUnit(workOf(host, 'start'), before)
    deaths.forget()
    if (!outcome.ok || last === undefined) return outcome
    await deaths.since(asking(host), last)
    return isEmptyShell(last, host, context) ? failedBy(emptyShell(last)) : done
  }

  /** Without an answer, what was known stays, and the next look asks again. */
  async function checkOrder(host: Host, family: Family, purpose?: 'probe'): Promise<void> {
    const starts = startsOf(family)
    if (starts === checkedStarts && (purpose !== 'probe' || early !== undefined)) return
    const found = await whyBeforeMount(asking(host), family, context)
    checkedStarts = isUnknown(found) ? '' : starts
    if (!isUnknown(found)) early = found.why
  }

  async function kill(host: Host): Promise<Outcome> {
    const outcome = await killUnit(workOf(host, 'stop'))
    if (!outcome.ok) early ??= outcome.why
    return outcome
  }

  async function stop(host: Host): Promise<Outcome> {
    let before = await known(host)
    if (before !== undefined && early === undefined) await checkOrder(host, before)
    if (early !== undefined) {
      const killed = await kill(host)
      if (!killed.ok) return killed
      before = await known(host)
    }
    const isGone = before?.main.load === 'not-found' && notGone(before, host).length === 0
    const outcome = isGone ? done : await stopUnit(workOf(host, 'stop'), before)
    if (outcome.ok) early = undefined
    return outcome
  }

  async function monitor(host: Host, purpose?: 'probe'): Promise<Seen> {
    const beganMs = ownMs(host.clock)
    const untilMs = beganMs + timeouts.monitorMs
    for (;;) {
      const family = await look(host)
      if (isUnknown(family))
        return family.isRefusal
          ? turnedAway(family.unknown, busAdvice(unit))
          : { status: 'unknown', why: family.unknown }
      const dead = deadOf(family)
      if (dead !== undefined && ownMs(host.clock) >= Math.min(untilMs, beganMs + tidiesUpMs)) {
        const why = `the main process of ${dead.id} has ended (${dead.result}), but other processes of it are left`
        return { status: 'unknown', why, isBroken: true }
      }
      if (!broken(family).some(isChanging) || ownMs(host.clock) >= untilMs) {
        const seen = judgeFamily(family, host)
        if (seen.status !== 'running') return seen
        await checkOrder(host, family, purpose)
        const why = early ?? (await deaths.since(asking(host), family))
        return why === undefined ? seen : { status: 'unknown', why, isBroken: true }
      }
      await pause(ownTime(host.clock), lookAgainMs)
    }
  }

  return {
    resource,
    kind: 'systemd',
    from: unit,
    timeouts,
    lastStop() {
      const others = last === undefined ? [] : companions(last)
      return { by: 'unit', unit: last?.main.id ?? unit, limitMs: timeouts.stopMs, ...(others.length > 0 && { others }) }
    },
    start,
    stop,
    kill,
    monitor,
    troubles: () => (last === undefined ? [] : failedJobs(resource, last)),
    async ready(host) {
      const asker = checking(host)
      const family = await findFamily(asker, unit, [...obstacleProperties, ...starterProperties])
      if (isUnknown(family))
        return [(family.isRefusal ? cannot : might)(`the state of ${unit} is unknown: ${family.unknown}`)]
      if (!('LoadState' in family.main.has) && !runsSystemd(host)) return [cannot('systemd does not run on this host')]
      const found = await obstacles(asker, unit, family, context)
      return family.main.load === 'loaded'
        ? [...found, ...(await starters(asker, unit, family)), ...startsOtherGroups(family, context)]
        : found
    },
    async advice(host) {
      const asker = checking(host)
      const family = await findFamily(asker, unit, [...obstacleProperties, ...timerProperties, ...containerProperties])
      if (isUnknown(family)) return []
      return [
        ...(await adviceOn(asker, family)),
        ...timerAdvice(family),
        ...(written.stop === undefined ? endlessStopAdvice(family, resource) : []),
        ...(await containerAdvice(asker, family)),
        ...(await udpAdvice(asker, family, context)),
      ]
    },
  }
}

/** An alias can vanish or lead to another unit, as by `systemctl disable`. The unit that runs counts until it has stopped. */
async function findRunning(asker: Asker, unit: string): Promise<Family | Unknown> {
  const { host } = asker
  const file = `${fileName(unit)}.alias-of`
  const ranAs = host.sinceBoot?.read(file)
  const family = await findFamily(asker, ranAs ?? unit)
  if (isUnknown(family) || (ranAs === undefined && family.main.id === unit)) return family
  if (notGone(family, host).length > 0) await host.sinceBoot?.write(file, family.main.id)
  else if (ranAs !== undefined) {
    host.sinceBoot.remove(file)
    return findFamily(asker, unit)
  }
  return family
}

/** A member whose main process has ended by itself. A start would wait for the others, perhaps for ever. */
const deadOf = (family: Family): Unit | undefined => broken(family).find(one => hasOnlyRemains(one) && !hasJob(one))

const busAdvice = (unit: string): Advised =>
  advise(
    toType('to see whether systemd answers', `systemctl status ${shellWord(unit)}`),
    toType('to see why it refuses', 'journalctl -b -n 30 _PID=1 + _TRANSPORT=audit + _SYSTEMD_UNIT=dbus.service'),
  )

/** A timer or socket still works if its service has failed, and a move would rarely help. So this is only a warning. */
function failedJobs(resource: string, family: Family): readonly Finding[] {
  if (broken(family).length > 0) return []
  const triggered = family.all.flatMap(unit => listed(unit, 'Triggers'))
  return family.all
    .filter(({ id, active }) => active === 'failed' && triggered.includes(id))
    .map(({ id, result }) => ({
      level: 'warning',
      code: 'UNIT',
      text: `${resource}: the last run of ${id} failed (${result})`,
      ...advise(toType('to see why', `journalctl -u ${shellWord(id)}`)),
    }))
}
