/** The orders between keepalived and Tandem after a failure or a lost connection. What the nodes make of them: test/changes/migrate. */
import { expect, test } from 'vitest'
import type { Helper } from '../../../src/tools/migrate/helperClient.ts'
import { toKeepalived, toTandem } from '../../../src/tools/migrate/keepalivedOrder.ts'
import type { Manager } from '../../../src/tools/migrate/tandemService.ts'

/** @param faults by `NODE STEP`. @param manager what each answer reports. */
async function play(
  way: typeof toTandem,
  faults: Record<string, 'fails' | 'lost'>,
  manager: Manager,
  interruptedAt = '',
) {
  const orders: string[] = []
  const helper = (name: string): Helper => ({
    name,
    async send({ step }) {
      orders.push(`${name} ${step}`)
      const fault = faults[orders.at(-1)!]
      return fault === 'lost' ? undefined : { manager, notes: [], ...(fault && { failure: 'no luck' }) }
    },
  })
  const { failure } = await way(helper('1'), helper('2'), {
    isInterrupted: () => orders.includes(interruptedAt),
    say: () => {},
  })
  return { failure, orders }
}

test('keepalived ends on the second node only if it is known to have ended on the first', async () => {
  for (const how of ['fails', 'lost'] as const)
    expect((await play(toTandem, { '1 end-keepalived': how }, 'keepalived')).orders).not.toContain('2 end-keepalived')
})

test('a failed change takes the way back', async () =>
  expect((await play(toTandem, { '2 verify': 'fails' }, 'none')).orders.slice(-6)).toEqual(
    ['stand-in', 'resume-keepalived', 'finish'].flatMap(step => [`1 ${step}`, `2 ${step}`]),
  ))

test('with a lost node, the change is done only if the other one stays with Tandem', async () => {
  const lost = { '2 end-keepalived': 'lost' } as const
  expect((await play(toTandem, lost, 'Tandem')).failure).toBeUndefined()
  expect((await play(toTandem, lost, 'keepalived')).failure).toBeDefined()
  expect((await play(toTandem, { ...lost, '1 finish': 'fails' }, 'Tandem')).failure).toBeDefined()
})

test('on the way back, the second node follows unless the first is known to have kept its tandemd', async () => {
  const follows = async (how: 'fails' | 'lost', manager: Manager) =>
    (await play(toKeepalived, { '1 resume-keepalived': how }, manager)).orders.includes('2 resume-keepalived')
  expect([await follows('lost', 'Tandem'), await follows('fails', 'none'), await follows('fails', 'Tandem')]).toEqual([
    true,
    true,
    false,
  ])
})

test('the way back is done if only the answer to its last order is lost', async () => {
  const failure = async (faults: Record<string, 'fails' | 'lost'>) =>
    (await play(toKeepalived, faults, 'keepalived')).failure
  expect(await failure({ '1 finish': 'lost' })).toBeUndefined()
  expect(await failure({ '1 finish': 'lost', '2 finish': 'fails' })).toBeDefined()
  expect(await failure({ '1 resume-keepalived': 'lost' })).toBeDefined()
})

test('Ctrl-C ends the way back only while both tandemd run', async () => {
  expect((await play(toKeepalived, {}, 'Tandem', '2 stand-in')).orders).not.toContain('1 resume-keepalived')
  expect((await play(toKeepalived, {}, 'keepalived', '1 resume-keepalived')).failure).toBeUndefined()
})
