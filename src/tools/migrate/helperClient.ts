/** Starts the helper process of `tandem migrate` on a node, and sends it orders. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Remote } from '../../remote/remote.ts'
import exchange from './exchange.pl' with { type: 'text' }
import { type HelperAnswer, type HelperOrder, type HelperRole, helperLog } from './orders.ts'
import { helperSocket } from './tandemService.ts'

export interface Helper {
  readonly name: string
  /** Undefined if the node does not answer. It may have carried out the order all the same. */
  send(order: HelperOrder): Promise<HelperAnswer | undefined>
}

const attempts = 4
/** A step may have to stop a database. */
const stepLimitMs = 300_000

/**
 * @param run identifies this command
 * @param reconnect returns a new connection to the node, or undefined if that fails
 */
export async function startHelper(
  first: Remote,
  role: HelperRole,
  run: string,
  reconnect: () => Promise<Remote | undefined>,
): Promise<Helper> {
  let remote: Remote | undefined = first
  const serve = `exec tandem migrate-node serve "$@" </dev/null >>${helperLog} 2>&1`
  await first.run(['setsid', '-f', 'sh', '-c', serve, 'sh', run, JSON.stringify(role)])

  async function send(order: HelperOrder): Promise<HelperAnswer | undefined> {
    const tries = order.step === 'prepare' ? 200 : 1 // the helper is still starting
    const options = { input: `${JSON.stringify({ run, order })}\n`, timeoutMs: stepLimitMs }
    for (let attempt = 1; attempt <= attempts; attempt++) {
      if (attempt > 2) await sleep(1_000)
      remote ??= await reconnect()
      const result = await remote?.run(['perl', '-e', exchange, helperSocket, String(tries)], options)
      const line = result?.stdout.match(/^\{.*\}$/m)?.[0]
      if (line !== undefined) return JSON.parse(line) as HelperAnswer
      remote?.close()
      remote = undefined
    }
    return undefined
  }

  return { name: first.name, send }
}
