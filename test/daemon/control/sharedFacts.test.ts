import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { openFactsExchange } from '../../../src/daemon/control/sharedFacts.ts'
import { runs } from '../../size.ts'

const names = ['alpha', 'beta', 'gamma']
const listOf = (count: number, value: string) =>
  new Map(Array.from({ length: count }, (_, at) => [`file /etc/postgresql/17/main/conf.d/${at}.conf`, value]))

function open() {
  const nodes = new Map(names.map(name => [name, openFactsExchange(() => {})]))
  let longest = 0
  /** A node hears the others, or finds no facts in their heartbeats. */
  function hear(name: string, isLost = false) {
    const notes = names.filter(one => one !== name).map(one => [one, isLost ? undefined : nodes.get(one).note()])
    longest = Math.max(longest, ...notes.map(([, note]) => JSON.stringify(note ?? '').length))
    nodes.get(name).hear(new Map(notes))
  }
  return { nodes, hear, longest: () => longest }
}

test('after any changes and losses, each node knows the lists of the others, and then only their sums travel', () => {
  const name = fc.constantFrom(...names)
  const change = fc.record({ name, count: fc.integer({ min: 1, max: 60 }), value: fc.constantFrom('a', 'b') })
  const events = fc.array(fc.oneof(change, fc.record({ name, isLost: fc.boolean() })), { maxLength: 40 })
  return fc.assert(
    fc.property(events, some => {
      const { nodes, hear, longest } = open()
      const lists = new Map(names.map(one => [one, listOf(30, one)]))
      for (const [one, list] of lists) nodes.get(one).share(list)
      for (const event of some) {
        if ('isLost' in event) hear(event.name, event.isLost)
        else nodes.get(event.name).share(lists.set(event.name, listOf(event.count, event.value)).get(event.name))
      }
      for (let round = 0; round < 60; round++) for (const one of names) hear(one)
      for (const [one, node] of nodes) {
        for (const other of names.filter(peer => peer !== one)) expect(node.of(other)).toEqual(lists.get(other))
        expect(Object.keys(node.note())).toEqual(['sum'])
      }
      expect(longest()).toBeLessThan(700)
    }),
    { numRuns: runs(50, 1_000) },
  )
})

test('a node without facts adds nothing to its heartbeats', () => {
  const { nodes, hear } = open()
  nodes.get('beta').share(listOf(3, 'a'))
  hear('alpha')
  expect(nodes.get('alpha').note()).toBeUndefined()
})
