/** Chooses the times for the answers, and tries the exact lease, which the shortest ones need. */
import { errorIn } from '../../agents/address/gateRules.ts'
import { exactLeaseTrial } from '../../agents/address/gateTrial.ts'
import { sayDuration, tenths } from '../../common/duration.ts'
import { suitsPingGap } from '../../common/pingRule.ts'
import { failureOf } from '../../remote/remote.ts'
import type { SetupAnswers } from './answers.ts'
import { installSteps } from './install.ts'
import type { Machine } from './machine.ts'
import { hasProgram } from './programs.ts'
import { isService } from './services.ts'
import type { Problem, Step } from './steps.ts'
import { type Pace, timesOf, timingOf } from './times.ts'

export interface Choice {
  readonly pace: Pace
  /** A sentence about the times and their reason. */
  readonly says: string
}

type Known = Pick<SetupAnswers, 'services' | 'ping' | 'pingGapMs' | 'hasNoData' | 'data'>

const suits = ({ pingGapMs = 0 }: Known, pace: Pace): boolean => suitsPingGap(timingOf(pace), pingGapMs)

const hasOnlyAddresses = ({ services, data }: Known): boolean => data === undefined && !services.words.some(isService)

export const wantsExactLease = (answers: Known): boolean =>
  hasOnlyAddresses(answers) && answers.ping !== undefined && suits(answers, 'addresses')

/** @param whyNoLease why the exact lease has failed its trial on a machine. */
export function choosePace(answers: Known, whyNoLease: Problem): Choice {
  const choice = (pace: Pace, why: string): Choice => ({
    pace,
    says: `Times: the other node takes over after ${sayDuration(timesOf[pace].deadtimeMs)} of silence, because ${why}.`,
  })
  if (answers.data) return choice('usual', 'the group has data')
  const [fastest, faster] = [timesOf.addresses, timesOf.withoutData].map(({ deadtimeMs }) => sayDuration(deadtimeMs))
  const wanted = hasOnlyAddresses(answers) ? 'addresses' : answers.hasNoData ? 'withoutData' : 'usual'
  if (!suits(answers, wanted)) {
    const isEnough = wanted === 'addresses' && suits(answers, 'withoutData')
    const gaps = `the answers of the ping node ${answers.ping} have gaps of ${tenths(answers.pingGapMs! / 1_000)}`
    return choice(
      isEnough ? 'withoutData' : 'usual',
      `${gaps}. A better one gives ${sayDuration(timesOf[wanted].deadtimeMs)}`,
    )
  }
  if (!hasOnlyAddresses(answers))
    return answers.hasNoData
      ? choice('withoutData', 'you have declared that the services have no data')
      : choice('usual', `the services may have data. If they have none, --data none gives ${faster}`)
  if (wantsExactLease(answers) && whyNoLease === undefined)
    return choice('addresses', 'the group has only addresses and checks, and there is a ping node')
  const lack = `${fastest} would need ${answers.ping === undefined ? 'a ping node' : `the exact lease, but ${whyNoLease}`}`
  return answers.hasNoData ? choice('withoutData', lack) : choice('usual', `${lack}. --data none gives ${faster}`)
}

async function tryLease({ remote }: Machine): Promise<Problem> {
  const { args, input } = exactLeaseTrial()
  const result = await remote.run(['nft', ...args], { input })
  if (result.code !== 0)
    return `nftables does not work on ${remote.name} (${errorIn(result.stderr) ?? failureOf(result).split('\n')[0]})`
  // The renewals are frames on lo.
  const { stdout } = await remote.run(['ip', '-o', 'link', 'show', 'lo'])
  return stdout.includes('NOARP') ? `lo has the flag NOARP on ${remote.name}` : undefined
}

/**
 * Tries the exact lease, and calls `failed` if it does not work. A machine that lacks nftables gets a step instead, which installs it
 * and makes the trial. That step does not fail: the pair can do with longer times.
 */
export async function planLease(machine: Machine, isDryRun: boolean, failed: (why: string) => void): Promise<Step[]> {
  const { installer, name } = machine
  const report = (why: Problem): undefined => void (why !== undefined && failed(why))
  const hasNft = await hasProgram(machine, 'nft')
  const steps = hasNft ? [] : await installSteps(machine, { own: undefined, others: ['nftables'] }, isDryRun)
  const cannotInstall = `${installer} cannot install nftables on ${name}`
  if (hasNft || typeof steps === 'string') {
    report(hasNft ? await tryLease(machine) : cannotInstall)
    return []
  }
  return steps.map(step => ({
    ...step,
    says: `${step.says}, and try the exact lease; if that fails, write longer times`,
    run: async () => report((await step.run()) === undefined ? await tryLease(machine) : cannotInstall),
  }))
}
