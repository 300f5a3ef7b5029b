/** The order of the steps of `tandem migrate`, with a failure or a lost connection at each of them. */
import { describe, expect, test } from 'vitest'
import { changeOver } from '../../../src/tools/migrate/changeOver.ts'
import type { Helper } from '../../../src/tools/migrate/helperClient.ts'
import type { HelperOrder } from '../../../src/tools/migrate/orders.ts'
import type { Manager } from '../../../src/tools/migrate/tandemService.ts'

type Name = 'first' | 'second'
interface Fault {
  readonly on: Name
  readonly step: HelperOrder['step']
  readonly how: 'fails' | 'order is lost' | 'answer is lost'
}

/** Plays the change on two model nodes. Throws if Heartbeat and Tandem ever run at the same time. */
async function play(faults: readonly Fault[], isInterrupted = false) {
  const managers: Record<Name, Manager> = { first: 'Heartbeat', second: 'Heartbeat' }
  const orders: string[] = []
  const faultAt = (on: Name, step: string) => faults.find(fault => fault.on === on && fault.step === step)?.how

  function perform(name: Name, step: HelperOrder['step']): void {
    if (faultAt(name, step) === 'fails') return
    if (step === 'end-heartbeat' || (step === 'end-tandem' && managers[name] === 'Tandem')) managers[name] = 'none'
    if (step === 'start-tandem') managers[name] = 'Tandem'
    if (step === 'start-heartbeat') managers[name] = 'Heartbeat'
    if (step === 'end-heartbeat' && name === 'second') perform(name, 'start-tandem')
    expect(Object.values(managers).toSorted()).not.toEqual(['Heartbeat', 'Tandem'])
  }

  const helper = (name: Name): Helper => ({
    name,
    async send(order) {
      const how = faultAt(name, order.step)
      orders.push([name, ...Object.values(order)].join(' '))
      if (how !== 'order is lost') perform(name, order.step)
      if (how === 'order is lost' || how === 'answer is lost') return undefined
      return { manager: managers[name], notes: [], ...(how === 'fails' && { failure: 'no luck' }) }
    },
  })
  const options = { isInterrupted: () => isInterrupted, say: () => {} }
  return { outcome: await changeOver(helper('first'), helper('second'), options), managers, orders }
}

const faultsAt = (steps: readonly HelperOrder['step'][], hows: readonly Fault['how'][]): readonly Fault[] =>
  (['first', 'second'] as const).flatMap(on => steps.flatMap(step => hows.map(how => ({ on, step, how }))))
const forward = ['prepare', 'end-heartbeat', 'start-tandem', 'verify'] as const
const losses = ['order is lost', 'answer is lost'] as const

describe('the change', () => {
  test('without a fault, both nodes run Tandem', async () => {
    const { outcome, managers } = await play([])
    expect([outcome.failure, managers]).toEqual([undefined, { first: 'Tandem', second: 'Tandem' }])
  })

  test('after any failed step, both nodes run Heartbeat', async () => {
    for (const fault of faultsAt(forward, ['fails'])) {
      const { outcome, managers } = await play([fault])
      expect(outcome.failure).toBe(`a step has failed on ${fault.on}`)
      expect(managers, JSON.stringify(fault)).toEqual({ first: 'Heartbeat', second: 'Heartbeat' })
    }
  })

  test('after any lost connection, the second node has a manager, and the lost node is reported as unknown', async () => {
    for (const fault of faultsAt(forward, losses)) {
      const { outcome, managers } = await play([fault])
      expect(managers.second, JSON.stringify(fault)).not.toBe('none')
      expect([outcome.failure !== undefined, outcome.managers.has(fault.on)]).toEqual([true, false])
    }
  })

  test('a further fault on the way back never mixes the two managers, and the result tells the truth', async () => {
    for (const one of faultsAt(forward, ['fails']))
      for (const two of faultsAt(['end-tandem', 'release', 'start-heartbeat'], ['fails', ...losses])) {
        const { outcome, managers } = await play([one, two])
        expect(managers).toMatchObject(Object.fromEntries(outcome.managers))
      }
  })
})

test('the first node stops all its groups only if Heartbeat has kept running on the second one', async () => {
  const ordersAfter = async (step: HelperOrder['step']) => (await play([{ on: 'second', step, how: 'fails' }])).orders
  expect(await ordersAfter('end-heartbeat')).toContain('first release all')
  expect(await ordersAfter('start-tandem')).toContain('first release foreign')
})

test('Ctrl-C before the end of Heartbeat leaves it running', async () => {
  const { outcome, orders } = await play([], true)
  expect(outcome.failure).toBe('the command was interrupted')
  expect(orders.map(order => order.split(' ')[1])).toEqual(['prepare', 'prepare', 'finish', 'finish'])
})
