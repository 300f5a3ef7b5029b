/** A node that is behind decides once for several events. The rules of the simulator must hold then too. */
import { expect, test, vi } from 'vitest'
import type { Event } from '../../src/core/events.ts'
import { mayWait } from '../../src/core/step.ts'
import { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { families } from '../simulator/changes.ts'
import { nothing, playSeed } from '../simulator/main.ts'
import { rounds } from '../size.ts'

/** The simulated manager gets the last event of such a step. */
const allUpTo = vi.hoisted(() => new WeakMap<Event, readonly Event[]>())

vi.mock('../../src/core/step.ts', async original => {
  const real = await original<typeof import('../../src/core/step.ts')>()
  const step: typeof real.step = (c, event, nowMs) => real.stepAll(c, allUpTo.get(event) ?? [event], nowMs)
  return { ...real, step }
})

const behindMs = 10
const { feed } = SimulatedHost.prototype
const waiting = new WeakMap<object, Event[]>()
let gathered = 0

function flush(host: SimulatedHost): void {
  const events = waiting.get(host.manager ?? host)?.splice(0) ?? []
  if (events.length < 2 || host.manager!.paused) {
    for (const event of events) feed.call(host, event)
    return
  }
  gathered++
  const last = { ...events.at(-1)! }
  allUpTo.set(last, events)
  feed.call(host, last)
}

SimulatedHost.prototype.feed = function (this: SimulatedHost, event) {
  const { manager } = this
  if (manager === undefined || !mayWait(event)) {
    flush(this)
    return feed.call(this, event)
  }
  const events = waiting.get(manager) ?? []
  waiting.set(manager, events)
  if (events.push(event) === 1) this.world.after(behindMs, () => flush(this))
}

test.for(Object.entries(families))('no rule is violated by nodes that gather events: %s', ([, first]) => {
  gathered = 0
  const sum = nothing()
  for (let nth = 1; nth <= rounds({ short: 1, long: 100 }); nth++) playSeed(first + nth, sum)
  expect(sum.violations).toEqual([])
  expect(gathered).toBeGreaterThan(0)
})
