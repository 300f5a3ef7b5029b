/** How a drill and a proof of fencing move a group back. */
import { expect, test } from 'vitest'
import { openProofs } from '../../../src/daemon/fencing/proofs.ts'

/** The plan always agrees. Only the order checks the other node anew, and gets these codes in turn; the last one stays. */
async function moveBack(...codes: number[]) {
  let [nowMs, orders] = [0, 0]
  const after = (ms: number, call: () => void) => {
    nowMs += ms
    queueMicrotask(call)
    return () => {}
  }
  const node = {
    state: () => ({ groups: new Map([['db', { assignment: { owner: 'beta' } }]]) }),
    plan: () => ({ code: 0, text: '' }),
    order: async () => ({ code: codes[Math.min(orders++, codes.length - 1)], text: 'it is not a replica yet' }),
  }
  const proofs = openProofs({ node: () => node, clock: { nowMs: () => nowMs, after } })
  return { left: await proofs.moveBack('alpha', ['db'], () => {}), orders, nowMs }
}

test('waits for a former primary that is not yet a replica', async () =>
  expect(await moveBack(4, 4, 0)).toMatchObject({ left: [], orders: 3 }))

test('gives up after five minutes of refusals, and names the last one', async () =>
  expect(await moveBack(4)).toMatchObject({ left: [expect.stringContaining('not a replica yet')], nowMs: 300_000 }))

test('does not repeat a move that has failed', async () => expect((await moveBack(1, 0)).orders).toBe(1))
