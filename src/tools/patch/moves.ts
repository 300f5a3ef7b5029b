/** Moves a group in a round of `tandem patch`, and sees that its clients get from the new node what they got from the old one. */
import { setTimeout as sleep } from 'node:timers/promises'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { caught, Failure, failure } from '../../common/failure.ts'
import type { Group } from '../../common/types.ts'
import type { Round } from '../../files/patchRecords.ts'
import type { Terminal } from '../../system/terminal.ts'
import { runsSick } from '../../views/groupStates.ts'
import { findUnits } from '../replace/application.ts'
import { canTakeOver } from '../replace/finish.ts'
import { groupIn } from '../replace/proof.ts'
import { type Answers, answersAt, compare } from '../setup/clients.ts'
import type { Pair } from '../setup/networks.ts'
import { isCopying, statusOn, untilStatus } from '../setup/start.ts'
import { printedLines } from '../setup/steps.ts'
import { bringBack, checkUnits, forgetFailure, holderOf, lastWords, move } from '../setup/trial.ts'

/** A service that an update has broken often ends just after its start. */
const steadyMs = 5_000

export interface Mover {
  readonly terminal: Terminal
  /** Of a command that was broken off between a move and its proof. */
  readonly unproven: Round['unproven']
  readonly save: (unproven: Round['unproven']) => Promise<void>
}

/** After a failure the group runs on the first node of the pair again. */
export async function moveAndProve(pair: Pair, group: Group, { terminal, unproven, save }: Mover): Promise<void> {
  const [from, to] = pair
  const { name } = group
  const [{ address } = { address: undefined }] = serviceAddresses(group)
  const units = (await findUnits(from))([group])
  const isThere = (await holderOf(to.remote, name)) === to.name
  const usual: Answers = isThere
    ? new Map(
        unproven?.answers.map(([question, status]) => [question, { status: status ?? undefined, words: new Set() }]),
      )
    : address === undefined
      ? new Map()
      : await answersAt(from, address, { units })
  await save({
    group: name,
    from: from.name,
    answers: [...usual].map(([question, { status }]) => [question, status ?? null]),
  })
  const [since = '0'] = await printedLines(to.remote, 'date +%s')
  async function tryIt(): Promise<void> {
    await forgetFailure(pair, name)
    await untilStatus(from.remote, status =>
      canTakeOver(status, to.name, [group]) ? 'done' : isCopying(status) ? 'goes on' : 'not yet',
    )
    if (!isThere) await move(from.remote, name, to.name)
    if (address !== undefined) await compare(pair, to.name, address, usual, 'the move')
    await sleep(steadyMs)
    if (!isThere) await checkUnits(to, units)
    const now = groupIn(await statusOn(to.remote), name)!
    if (
      (await holderOf(to.remote, name)) !== to.name ||
      runsSick(now) ||
      now.resources.some(({ state }) => state !== 'running')
    )
      throw failure`${name} does not keep running on ${to.name}: ${now.why ?? now.state}`
  }
  const failed = await caught(tryIt())
  const more = failed
    ? [...(await lastWords(to, [since, units.join(' '), ''])), await bringBack(pair, { group: name }, terminal)]
    : []
  await save(undefined)
  if (failed) throw new Failure([failed.message, ...more].join('\n'))
}
