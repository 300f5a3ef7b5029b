/** Chooses the times for the answers, and tries the exact lease, which the shortest ones need. */
import { errorIn } from '../../agents/address/gateRules.ts'
import { exactLeaseTrial } from '../../agents/address/gateTrial.ts'
import { exactSpan, tenths } from '../../common/duration.ts'
import { onFailure } from '../../common/failure.ts'
import { suitsPingGap } from '../../common/pingRule.ts'
import { deadtimeForDelay } from '../../config/timing.ts'
import { failureOf } from '../../remote/remote.ts'
import type { SetupAnswers } from './answers.ts'
import { installSteps } from './install.ts'
import type { Machine } from './machine.ts'
import { hasProgram } from './programs.ts'
import { isService } from './services.ts'
import { resultIfReached, type Step, type WhyNot } from './steps.ts'
import { type Pace, timesOf, timingOf } from './times.ts'

export interface Choice {
  readonly pace: Pace
  /** A sentence about the times and their reason. */
  readonly says: string
}

export interface Known extends Pick<SetupAnswers, 'services' | 'ping' | 'pingGapMs' | 'hasNoData' | 'data'> {
  readonly nodes?: readonly Pick<Machine, 'name' | 'platform'>[]
  /** The longest gap that was measured between the hosts. */
  readonly hostGapMs?: number | undefined
}

/** With a witness, a quorum takes the place of the ping node. */
const suits = ({ pingGapMs = 0, data }: Known, pace: Pace): boolean =>
  data?.witness !== undefined || suitsPingGap(timingOf(pace), pingGapMs)

const sayPingGaps = ({ ping, pingGapMs = 0 }: Known): string =>
  `the answers of the ping node ${ping} have gaps of ${tenths(pingGapMs / 1_000)}`

const sayDeadtime = (pace: Pace): string => exactSpan(timesOf[pace].deadtimeMs)

const hasOnlyAddresses = ({ services, data }: Known): boolean => data === undefined && !services.words.some(isService)

/** Why a healthy host might count as dead with these times. The measurement is short, so it gets the large reserve of a delay. */
function whyUnsteady(known: Known, pace: Pace): WhyNot {
  const { nodes = [], hostGapMs = 0 } = known
  const onAzure = nodes.find(({ platform }) => platform === 'azure')
  if (onAzure) return `${onAzure.name} runs on Azure, which pauses its guests for several seconds`
  if (deadtimeForDelay(timesOf[pace].keepaliveMs, hostGapMs) > timesOf[pace].deadtimeMs)
    return `the answers of the hosts to each other have gaps of ${tenths(hostGapMs / 1_000)}`
  return suits(known, pace) ? undefined : `${sayPingGaps(known)}. A better one gives ${sayDeadtime(pace)}`
}

/** Apart from the exact lease. */
function whyNotWitnessed(known: Known): WhyNot {
  const { data, nodes = [], hostGapMs } = known
  if (data?.witness === undefined) return 'the group has data'
  if (data.hasSwitches || data.watchdog !== undefined)
    return `a node that only pauses would be ${data.hasSwitches ? 'switched off' : 'reset'}`
  const guest = nodes.find(({ platform }) => platform !== 'real')
  if (guest)
    return `${guest.name} is a virtual machine, which its host may pause. Later, tandem timing says whether ${sayDeadtime('witnessed')} would do`
  return hostGapMs === undefined ? 'the network cannot be measured with ping' : whyUnsteady(known, 'witnessed')
}

export const wantsExactLease = (known: Known): boolean =>
  known.data
    ? whyNotWitnessed(known) === undefined
    : hasOnlyAddresses(known) && known.ping !== undefined && suits(known, 'addresses')

/** @param whyNoLease why the exact lease has failed its trial on a machine. */
export function choosePace(known: Known, whyNoLease: WhyNot): Choice {
  const [wanted, why] = known.data ? paceForData(known, whyNoLease) : paceWithoutData(known, whyNoLease)
  const unsteady = wanted === 'steady' ? whyUnsteady(known, wanted) : undefined
  const pace = unsteady === undefined ? wanted : 'usual'
  return {
    pace,
    says: `Times: the other node takes over after ${sayDeadtime(pace)} of silence, because ${unsteady ?? why}.`,
  }
}

function paceForData(known: Known, whyNoLease: WhyNot): readonly [Pace, why: string] {
  const why =
    whyNotWitnessed(known) ??
    (whyNoLease && `${sayDeadtime('witnessed')} would need the exact lease, but ${whyNoLease}`)
  return why === undefined
    ? ['witnessed', 'the nodes are real servers, and a witness protects the data']
    : ['steady', why]
}

function paceWithoutData(known: Known, whyNoLease: WhyNot): readonly [Pace, why: string] {
  const ifNoData = `--data none gives ${sayDeadtime('withoutData')}`
  const wanted = hasOnlyAddresses(known) ? 'addresses' : known.hasNoData ? 'withoutData' : 'steady'
  if (!suits(known, wanted)) {
    const isEnough = wanted === 'addresses' && suits(known, 'withoutData')
    return [isEnough ? 'withoutData' : 'usual', `${sayPingGaps(known)}. A better one gives ${sayDeadtime(wanted)}`]
  }
  if (wanted === 'withoutData') return [wanted, 'you have declared that the services have no data']
  if (wanted === 'steady') return [wanted, `the services may have data. If they have none, ${ifNoData}`]
  if (wantsExactLease(known) && whyNoLease === undefined)
    return [wanted, 'the group has only addresses and checks, and there is a ping node']
  const lack = `${sayDeadtime(wanted)} would need ${known.ping === undefined ? 'a ping node' : `the exact lease, but ${whyNoLease}`}`
  return known.hasNoData ? ['withoutData', lack] : ['steady', `${lack}. ${ifNoData}`]
}

async function whyNoExactLease({ remote }: Machine): Promise<WhyNot> {
  const { args, input } = exactLeaseTrial()
  const result = await resultIfReached(remote, ['nft', ...args], { input })
  if (result.code !== 0)
    return `nftables does not work on ${remote.name} (${errorIn(result.stderr) ?? failureOf(result).split('\n')[0]})`
  // The renewals are frames on lo.
  const { stdout } = await resultIfReached(remote, ['ip', '-o', 'link', 'show', 'lo'])
  return stdout.includes('NOARP') ? `lo has the flag NOARP on ${remote.name}` : undefined
}

/**
 * Tries the exact lease, and calls `failed` if it does not work. A machine that lacks nftables gets a step instead, which installs it
 * and makes the trial. That step does not fail: the pair can do with longer times.
 */
export async function planLease(machine: Machine, isDryRun: boolean, failed: (why: string) => void): Promise<Step[]> {
  const { installer, name } = machine
  const cannotInstall = onFailure(() => failed(`${installer} cannot install nftables on ${name}`))
  async function tryLease(): Promise<void> {
    const why = await whyNoExactLease(machine)
    if (why !== undefined) failed(why)
  }
  if (await hasProgram(machine, 'nft')) return tryLease().then(() => [])
  const steps = await installSteps(machine, { own: undefined, others: ['nftables'] }, isDryRun).catch(cannotInstall)
  return (steps ?? []).map(step => ({
    ...step,
    says: `${step.says}, and try the exact lease; if that fails, write longer times`,
    run: () => step.run().then(tryLease, cannotInstall),
  }))
}
