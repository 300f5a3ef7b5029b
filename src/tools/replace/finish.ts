/** The end of `tandem node replace` for a pair with data: whether the node can take over, and the offer to try that. */
import { attempt, caught, Failure, orElse } from '../../common/failure.ts'
import type { Group } from '../../common/types.ts'
import type { Status } from '../../protocol/status.ts'
import { wrap } from '../../system/terminal.ts'
import { goOn, prove } from '../setup/dialogue.ts'
import type { Pair } from '../setup/networks.ts'
import { readRecord } from '../setup/record.ts'
import type { SetupSession } from '../setup/session.ts'
import { checkStep, fenceTestStep, forAWhile } from '../setup/start.ts'
import type { Step } from '../setup/steps.ts'
import { outlineOf } from '../setup/trial.ts'
import { advisesReseed } from './database.ts'
import { groupIn } from './proof.ts'

export const canTakeOver = (status: Status, node: string, groups: readonly Group[]): boolean =>
  groups.every(({ name }) => {
    const { couldStartOn = [], on = [] } = groupIn(status, name) ?? {}
    return [...couldStartOn, ...on].includes(node)
  })

/** Whether the cluster has found out what the copies on that node are worth. */
export const hasVerdict = (status: Status, node: string, groups: readonly Group[]): boolean =>
  canTakeOver(status, node, groups) ||
  advisesReseed(status) ||
  status.groups.some(({ invalidOn }) => invalidOn?.includes(node)) ||
  status.drbd?.some(({ resync, splitBrain }) => resync || splitBrain) === true

export function lastSteps(
  pair: Pair,
  groups: readonly Group[],
  hasSwitches: boolean,
  warn: (text: string) => void,
): Step[] {
  const [here, there] = pair
  const fenceTest = fenceTestStep(here.remote)
  const toCorrect = `If ${there.name} has another board now, correct its fence line in ha.cf, and type: tandem push`
  const askSwitches: Step = {
    ...fenceTest,
    run: async () => {
      const failed = await caught(fenceTest.run())
      if (failed) warn(`${failed.message}. ${toCorrect}`)
    },
  }
  return [
    {
      node: here.name,
      says: `wait until ${there.name} can take over`,
      run: () => forAWhile(pair, status => canTakeOver(status, there.name, groups)),
    },
    checkStep(there.remote, () => undefined),
    ...(hasSwitches ? [askSwitches] : []),
  ]
}

/** Whether a test move was broken off, and has left its test data. */
export const hasLeftovers = async ([here]: Pair): Promise<boolean> =>
  (await readRecord(here.remote).catch(orElse(undefined)))?.isOnTrial === true

/** Only on the node that serves, because the trial reads the files of this host. */
export async function offerTrial(pair: Pair, session: SetupSession): Promise<void> {
  const [here, there] = pair
  if (await hasLeftovers(pair)) await goOn(here, (await readRecord(here.remote))!, session)
  const outline = await attempt(outlineOf(here, undefined))
  if (outline instanceof Failure)
    return session.terminal.out(
      `${wrap(`The service is not tried on ${there.name}: ${outline.message.replace('\n', '. ')}`, 96).join('\n')}\n`,
    )
  await prove(pair, { hosts: [{ name: there.name, target: session.target }], outline }, session)
}
