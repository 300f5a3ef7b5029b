/**
 * The helper process of `tandem migrate` on one node. It is independent of the terminal and of ssh, so each step that it has begun
 * is completed. If the orders stop, it leaves the node in a safe state, and writes that state to the system log.
 */

import { once } from 'node:events'
import { mkdirSync, rmSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { hostname } from 'node:os'
import { dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readJsonLines } from '../../system/jsonLines.ts'
import { succeeds } from './initSystem.ts'
import type { HelperAnswer, HelperOrder, HelperRole } from './orders.ts'
import type { Steps } from './steps.ts'
import { helperSocket } from './tandemService.ts'

/** Without an order for this long, the helper finishes by itself. The other node may take this long for one step. */
const idleMs = 90_000

/**
 * Answers orders until the order `finish`.
 *
 * @param run identifies the command that has started this helper. Orders of another command are refused.
 * @param stepsWith gets the function that takes what the administrator must know.
 */
export async function serveOrders(
  run: string,
  role: HelperRole,
  stepsWith: (note: (text: string) => void) => Steps,
  log: (line: string) => void,
): Promise<void> {
  if (await isAnotherHelper()) return
  const self = hostname()
  const notes: string[] = []
  const steps = stepsWith(text => {
    notes.push(text)
    void alarm(text)
  })
  /** A repeated order gets the answer of the first one: the command repeats an order after it has lost its connection. */
  const answered = new Map<HelperOrder['step'], Promise<HelperAnswer>>()
  let queue: Promise<unknown> = Promise.resolve()
  let timers: NodeJS.Timeout[] = []
  let finish = (): void => {}

  async function alarm(text: string): Promise<void> {
    log(text)
    await succeeds('logger', '-t', 'tandem-migrate', '-p', 'daemon.crit', text)
  }

  function take(order: HelperOrder): Promise<HelperAnswer> {
    const known = answered.get(order.step)
    if (known !== undefined) return known
    for (const timer of timers) clearTimeout(timer)
    const answer = queue.then(() => perform(order))
    answered.set(order.step, answer)
    queue = answer
    return answer
  }

  async function perform(order: HelperOrder): Promise<HelperAnswer> {
    const failure = await steps.perform(order).catch((error: Error) => error.message)
    const manager = await steps.manager()
    log(`${order.step}: ${failure ?? 'done'}; manager: ${manager}`)
    for (const timer of timers) clearTimeout(timer)
    timers = [setTimeout(() => void take({ step: 'finish' }), idleMs)]
    if (order.step === 'finish') {
      if (manager === 'none') await alarm(`no cluster manager runs on ${self}; type there: tandem migrate`)
      setTimeout(finish, 100) // after the answer has left
    } else if (manager === 'none' && steps.release !== undefined)
      timers.push(setTimeout(releaseAll, steps.release.afterMs(order)))
    if (order.step === 'end-heartbeat' && !role.isFirst && failure === undefined) void take({ step: 'start-tandem' })
    return { ...(failure !== undefined && { failure }), manager, notes }
  }

  function releaseAll(): void {
    queue = queue.then(steps.release?.run).catch((error: Error) => {
      notes.push(`${self}: ${error.message}; stop it by hand, or it may run on both nodes`)
      return alarm(notes.at(-1)!)
    })
  }

  /** Asks only between two steps, and drops the answer if an order has come meanwhile. */
  async function takeUnasked(unasked: () => Promise<HelperOrder | undefined>): Promise<void> {
    while (!answered.has('finish')) {
      const before = queue
      await before
      const order = queue === before ? await unasked().catch(() => undefined) : undefined
      if (order !== undefined && queue === before) void take(order)
      await sleep(250)
    }
  }

  const server = createServer(socket => {
    const reply = async (value: unknown): Promise<void> => {
      const { run: from, order } = value as { run: string; order: HelperOrder }
      const refusal = { failure: 'another "tandem migrate" is at work; try again in two minutes', notes: [] }
      const answer = from === run ? await take(order) : { ...refusal, manager: await steps.manager() }
      socket.end(`${JSON.stringify(answer)}\n`)
    }
    socket.on('error', () => undefined)
    readJsonLines(socket, 4096, value => void reply(value), log)
  })
  mkdirSync(dirname(helperSocket), { recursive: true, mode: 0o755 })
  rmSync(helperSocket, { force: true })
  const umask = process.umask(0o177) // only root may give orders
  server.listen(helperSocket)
  process.umask(umask)
  await once(server, 'listening')
  timers = [setTimeout(() => void take({ step: 'finish' }), idleMs)]
  if (steps.unasked !== undefined) void takeUnasked(steps.unasked)
  await new Promise<void>(resolve => {
    finish = resolve
  })
  server.close()
}

async function isAnotherHelper(): Promise<boolean> {
  const socket = connect(helperSocket)
  const isThere = await once(socket, 'connect').then(Boolean, () => false)
  socket.destroy()
  return isThere
}
