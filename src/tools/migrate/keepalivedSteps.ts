/**
 * The steps between keepalived and Tandem on one node. orders.ts describes them. If the orders stop, two rules bring both nodes to the
 * same manager: tandemd stays if it hears the other node; and keepalived gets its real file only when it agrees with the other
 * node's keepalived on who holds each address.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ask } from '../../cli/frame/client.ts'
import { exit } from '../../common/exitCodes.ts'
import { usualFolders } from '../../common/folders.ts'
import { editableText, savedLike } from '../../files/editing.ts'
import type { Status } from '../../protocol/status.ts'
import { thisHost } from '../../remote/remote.ts'
import { nowMs } from '../../system/clock.ts'
import { signal } from '../../system/processes.ts'
import { type Batches, type Form, forKeepalived, forTandem, masksOf } from './addressForms.ts'
import { handOverDeadtimeS, withHandOverTimes, withoutHandOverTimes } from './handOverTimes.ts'
import { addDropIns, hasSystemd, removeDropIns, setAtBoot, startsAtBoot, succeeds, systemctl } from './initSystem.ts'
import type { Dumped } from './keepalivedDump.ts'
import { statementsHere } from './keepalivedNode.ts'
import type { InstancePart, KeepalivedPart } from './keepalivedPlan.ts'
import { allKeepalived, dumpOf, killKeepalived, vrrpHere } from './keepalivedProcesses.ts'
import {
  forgetService,
  isBalancerOnly,
  removeRules,
  saveService,
  setBalancerOnly,
  startKeepalived,
  withText,
} from './keepalivedService.ts'
import type { HelperOrder } from './orders.ts'
import { type StandInClaim, standInText } from './standIn.ts'
import { runsOnOneNode, type Steps } from './steps.ts'
import { daemons, interfacesHere, type Manager, setTandemAtBoot, statusHere, tandemService } from './tandemService.ts'
import { within } from './within.ts'

const stepMs = 30_000
const patienceMs = 10_000
/** After `end-keepalived`, the nodes have this long to hear each other. It is less than `initdead`. */
const hearingMs = 40_000
/** A later `end-keepalived` is refused: by the time that it is done, the first node may have started keepalived again. */
const preparedForMs = 25_000
/** Without an order for this long, a node whose keepalived has ended goes on by itself. */
const quietMs = 10_000
/** On the way back, a tandemd that is silent for this long has been killed. */
const silentS = handOverDeadtimeS / 2.5

/** A tandemd that is only slow must not count as gone. */
const statusNow = (): Promise<Status | undefined> => statusHere(patienceMs)
const peerIn = (status: Status | undefined) => status?.nodes.find(({ here }) => !here)
const hearsPeer = (status: Status | undefined): boolean => peerIn(status)?.state === 'up'
function hasLostPeer(status: Status | undefined): boolean {
  const peer = peerIn(status)
  return peer === undefined || ['dead', 'unseen'].includes(peer.state) || (peer.silentS ?? 0) >= silentS
}
const dumpHere = async (): Promise<readonly Dumped[] | undefined> => {
  const running = vrrpHere()
  return running && dumpOf(running)
}

/** Returns whether ha.cf has changed. */
function editHaCf(edit: (text: string) => string): boolean {
  const path = join(usualFolders.configDir, 'ha.cf')
  if (!existsSync(path)) return false
  const bytes = readFileSync(path)
  const text = editableText(bytes)
  if (edit(text) !== text) writeFileSync(path, savedLike(bytes, edit(text)))
  return edit(text) !== text
}

async function reloadTandem(): Promise<void> {
  const reply = await ask(usualFolders.runDir, { verb: 'reload' }, { timeoutMs: stepMs })
  const why = reply.ok ? (reply.answer.code ?? exit.done) !== exit.done && (reply.answer.text ?? 'refused') : reply.why
  if (why !== false)
    throw new Error(`tandemd has not read ha.cf again (${why}); for the reason, type there: tandem reload`)
}

async function runBatches({ before, change, after }: Batches): Promise<void> {
  // `ip` complains about an address that the kernel has removed with another one. So the callers look at the result.
  for (const input of [before, change, after].filter(lines => lines !== '')) {
    await thisHost().run(['ip', '-force', '-batch', '-'], { input })
    if (before !== '' && input !== after) await sleep(200) // the kernel adds the route to an IPv6 address later
  }
}

const formsOf = (instances: readonly InstancePart[]): readonly Form[] => instances.flatMap(({ addresses }) => addresses)

/** @param note gets what the administrator must know. */
export function keepalivedSteps(part: KeepalivedPart, isFirst: boolean, note: (text: string) => void): Steps {
  const { service, instances, keepsBalancer, isBack } = part
  const tandem = tandemService()
  const begun = new Set<HelperOrder['step']>()
  const at = { order: nowMs(), prepared: nowMs(), ended: Number.NaN }
  /** What must be put back if Tandem stays after all. */
  let disarmed: { readonly startsAtBoot: boolean; readonly hasWatchdog: boolean } | undefined
  let hasHeardPeer = false
  let isVerified = false
  let isResumed = false
  const isOnTheWay = (): boolean => !Number.isNaN(at.ended) && !begun.has('stand-in')

  async function present(): Promise<readonly InstancePart[]> {
    const interfaces = await interfacesHere()
    return instances.filter(({ addresses }) => addresses.some(form => masksOf(form, interfaces).length > 0))
  }

  async function checkHolders(): Promise<void> {
    const here = await present()
    const moved = instances.find(one => here.includes(one) !== one.holds && !one.isUnheld)
    if (moved !== undefined) throw new Error(`the addresses of ${moved.name} have moved since the plan was made`)
  }

  const keepalivedAtBoot = async (verb: 'enable' | 'disable'): Promise<void> =>
    service.startsAtBoot ? setAtBoot(service.name, verb) : undefined

  /** Makes keepalived read a file in which these instances are stand-ins. */
  async function loadStandIn(claims: ReadonlyMap<string, StandInClaim>, load: () => Promise<void>): Promise<void> {
    await withText(service.file, standInText(await statementsHere(service.file), claims), async () => {
      await load()
      const isRead = async () => (await dumpHere())?.filter(({ isStandIn }) => isStandIn).length === claims.size
      if (!(await within(stepMs / 2, isRead, 100)))
        throw new Error('keepalived does not read its file; its log has the reason')
    })
  }

  const reloadKeepalived = async (): Promise<void> => signal(vrrpHere()?.pid ?? 0, 'SIGHUP')

  async function prepare(): Promise<void> {
    if (isBack) return
    await saveService(service)
    await setTandemAtBoot('disable')
    await keepalivedAtBoot('disable')
    await addDropIns(service.name)
    const ofPeer = isFirst ? [] : instances.filter(({ holds }) => !holds)
    if (ofPeer.length === 0) return
    await checkHolders()
    await loadStandIn(new Map(ofPeer.map(({ name }) => [name, 'waits'])), reloadKeepalived)
  }

  async function endKeepalived(): Promise<void> {
    const running = vrrpHere()
    if (running === undefined) throw new Error('keepalived has ended by itself')
    if (nowMs() - at.prepared > preparedForMs) throw new Error('the order has come too late')
    await killKeepalived(running, checkHolders)
    at.ended = nowMs()
  }

  async function startBalancer(): Promise<void> {
    await setBalancerOnly(service, true)
    await startKeepalived(service, '--check')
    if (!(await within(10_000, isBalancerOnly, 50)))
      throw new Error('keepalived does not start with --check; its log has the reason')
    await keepalivedAtBoot('enable')
  }

  async function startTandem(): Promise<void> {
    await removeRules(part.dropTable)
    await runBatches(forTandem(formsOf(instances), await interfacesHere()))
    if (keepsBalancer) await startBalancer()
    editHaCf(withHandOverTimes)
    await tandem.start(stepMs)
  }

  async function verify(): Promise<void> {
    if (isVerified) return
    let status: Status | undefined
    const isWell = async () => {
      status = await statusNow()
      hasHeardPeer ||= hearsPeer(status)
      return hearsPeer(status) && status?.groups.every(runsOnOneNode)
    }
    if (!(await within(at.ended + hearingMs - nowMs(), isWell, 100)))
      throw new Error(
        status && !hearsPeer(status)
          ? 'tandemd does not hear the other node'
          : (status?.headline ?? 'tandemd does not answer'),
      )
    if (vrrpHere() !== undefined) throw new Error('another program has started keepalived again')
    isVerified = true
  }

  async function setTimes(): Promise<void> {
    await setTandemAtBoot('enable')
    if (!editHaCf(withoutHandOverTimes)) return
    await reloadTandem()
    // So that a drill can follow at once.
    const isReady = async () =>
      (await statusNow())?.groups.every(({ takeover, state }) => takeover?.promised || state === 'alone')
    await within(10_000, isReady, 200)
  }

  async function settle(): Promise<void> {
    if (!isOnTheWay()) return
    if (!begun.has('start-tandem')) await perform({ step: 'start-tandem' }).catch(() => undefined)
    const failure = await verify().catch((error: Error) => error)
    if (!hasHeardPeer) {
      await killTandem()
      await perform({ step: 'stand-in' })
      return leaveStandIn()
    }
    await setTimes()
    if (failure !== undefined) throw failure
  }

  /** From now on the kill of tandemd has no effect: no restart, no last-resort stop, no reset of the host, and long leases. */
  async function disarm(): Promise<void> {
    if (editHaCf(withHandOverTimes)) await reloadTandem()
    const hasWatchdog = hasSystemd() && (await succeeds('systemctl', '-q', 'is-active', 'tandem-watchdog.service'))
    disarmed = { startsAtBoot: await startsAtBoot('tandemd'), hasWatchdog }
    if (hasWatchdog) await systemctl('stop', 'tandem-watchdog.service')
    await setTandemAtBoot('disable')
    await addDropIns(...daemons)
    const isLong = async () => ((await statusNow())?.lease.remainingS ?? Number.POSITIVE_INFINITY) >= 4
    if (!(await within(stepMs / 2, isLong, 100))) throw new Error('the addresses do not get a longer lease')
  }

  async function stayWithTandem(): Promise<void> {
    await endStandIn()
    await removeDropIns(...daemons)
    if (disarmed?.startsAtBoot || !isBack) await setTandemAtBoot('enable')
    if (disarmed?.hasWatchdog) await systemctl('start', 'tandem-watchdog.service')
    disarmed = undefined
    if (editHaCf(withoutHandOverTimes)) await reloadTandem()
  }

  async function endStandIn(): Promise<void> {
    const running = vrrpHere()
    if (running !== undefined && (await dumpHere())?.every(({ isStandIn }) => isStandIn)) await killKeepalived(running)
    await removeRules(part.dropTable)
    if (keepsBalancer && allKeepalived().length === 0) await startBalancer()
  }

  async function killTandem(): Promise<void> {
    await tandem.kill(formsOf(instances).map(({ address }) => address))
    disarmed = undefined
    await setTandemAtBoot('disable')
  }

  async function standIn(): Promise<void> {
    if ((await statusNow()) === undefined)
      await killTandem() // it may hang, or be between two starts
    else await disarm()
    const here = await present()
    if (vrrpHere() === undefined) {
      const claimOf = (one: InstancePart): StandInClaim =>
        here.includes(one) ? (one.holds ? 'holds' : 'has') : one.holds ? 'may hold' : 'waits'
      await addDropIns(service.name)
      if (keepsBalancer) await keepalivedAtBoot('disable')
      await setBalancerOnly(service, false)
      await loadStandIn(new Map(instances.map(one => [one.name, claimOf(one)])), async () => {
        for (const balancer of allKeepalived()) await killKeepalived(balancer)
        await startKeepalived(service)
      })
    }
    const isDecided = ({ name, state, master, isStandIn }: Dumped): boolean =>
      !isStandIn || state === 'MASTER' || master !== undefined || here.every(one => one.name !== name)
    if (!(await within(stepMs, async () => (await dumpHere())?.every(isDecided), 200)))
      throw new Error('keepalived does not become MASTER for the addresses of this node; its log has the reason')
  }

  /** The dump, if each stand-in would now leave its addresses where they are with the real file. */
  async function agreed(): Promise<readonly Dumped[] | undefined> {
    const [dump, here] = [await dumpHere(), await present()]
    const fits = ({ name, state, master, isStandIn }: Dumped): boolean => {
      const isHere = here.some(one => one.name === name)
      if (!isStandIn || master !== undefined) return true
      return state === 'MASTER'
        ? isHere || instances.some(one => one.name === name && one.holds)
        : state === 'FAULT' && !isHere
    }
    return dump?.every(fits) ? dump : undefined
  }

  async function resume(): Promise<void> {
    const dump = await within(stepMs, agreed, 200)
    if (dump === undefined) throw new Error('keepalived does not hear the keepalived of the other node')
    if (isBack && isFirst && hearsPeer(await statusNow())) await checkHolders()
    await killTandem()
    const standIns = (isMaster: boolean) =>
      formsOf(
        instances.filter(({ name }) =>
          dump.some(one => one.name === name && one.isStandIn && (one.state === 'MASTER') === isMaster),
        ),
      )
    await runBatches(forKeepalived(standIns(true), standIns(false), await interfacesHere()))
    const interfaces = await interfacesHere()
    const wrong =
      standIns(true).find(form => masksOf(form, interfaces).join() !== `${form.mask}`) ??
      standIns(false).find(form => masksOf(form, interfaces).length > 0)
    if (wrong !== undefined) throw new Error(`ip has not given ${wrong.address} the form that keepalived needs`)
    if (dump.some(({ isStandIn }) => isStandIn)) await reloadKeepalived()
    if (!(await within(stepMs / 2, async () => (await dumpHere())?.every(({ isStandIn }) => !isStandIn), 100)))
      throw new Error('keepalived does not read its file again; its log has the reason')
    isResumed = true
  }

  /** Waits until it is clear which way the other node has gone, and follows it. */
  async function leaveStandIn(): Promise<void> {
    const way = async () => {
      const status = await statusNow()
      if (hearsPeer(status)) return stayWithTandem
      if (vrrpHere() === undefined) return status === undefined ? endStandIn : stayWithTandem
      return hasLostPeer(status) && (await agreed()) && resume
    }
    const follow = await within(2 * stepMs, way, 200)
    if (follow !== undefined) return follow()
    // While it advertises the addresses of this node, the other node does not add them.
    if ((await present()).length === 0 && (await dumpHere())?.every(({ isStandIn }) => isStandIn)) await endStandIn()
    throw new Error('this node hears neither tandemd nor keepalived of the other one')
  }

  async function finish(): Promise<void> {
    try {
      if (isOnTheWay()) await settle()
      else if (begun.has('stand-in') || (await dumpHere())?.some(({ isStandIn }) => isStandIn)) {
        if (!begun.has('settle')) await leaveStandIn()
      }
    } finally {
      await removeDropIns(service.name, ...daemons)
      const now = await manager()
      if (now !== 'Tandem' && (isBack || !Number.isNaN(at.ended))) editHaCf(withoutHandOverTimes)
      if (now === 'keepalived') {
        await keepalivedAtBoot('enable')
        forgetService()
      } else if (vrrpHere() !== undefined)
        note(
          `keepalived on ${hostname()} runs with a stand-in for its file, and moves no address; do not stop or reload it`,
        )
    }
  }

  async function manager(): Promise<Manager> {
    if ((await statusNow()) !== undefined) return 'Tandem'
    if (isResumed && vrrpHere() !== undefined) return 'keepalived'
    return (await dumpHere())?.some(({ isStandIn }) => !isStandIn) ? 'keepalived' : 'none'
  }

  const work: Partial<Record<HelperOrder['step'], () => Promise<void>>> = {
    prepare: () =>
      prepare().finally(() => {
        at.prepared = nowMs()
      }),
    'end-keepalived': endKeepalived,
    'start-tandem': startTandem,
    verify,
    'set-times': setTimes,
    settle,
    'stand-in': standIn,
    'resume-keepalived': resume,
    finish,
  }

  async function perform({ step }: HelperOrder): Promise<void> {
    begun.add(step)
    try {
      await work[step]?.()
    } finally {
      at.order = nowMs()
    }
  }

  async function unasked(): Promise<HelperOrder | undefined> {
    if (isOnTheWay()) {
      if (!begun.has('start-tandem')) return { step: 'start-tandem' }
      return !begun.has('set-times') && nowMs() - at.order > quietMs ? { step: 'settle' } : undefined
    }
    const mustFollow = disarmed !== undefined && !begun.has('resume-keepalived') && hasLostPeer(await statusNow())
    return mustFollow && (await agreed()) ? { step: 'resume-keepalived' } : undefined
  }

  return { perform, manager, unasked }
}
