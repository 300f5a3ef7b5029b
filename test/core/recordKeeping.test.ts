/** Orders of single heartbeats and writes to disk, which a story cannot choose. */
import { expect, test } from 'vitest'
import { alpha, beta } from './config.ts'
import { rivals, threeHosts } from './threeHosts.ts'

test('a node goes on alone only after it and a second host have saved first the ballot, and then the record', () => {
  const { primary, witness, talk } = threeHosts()
  expect([primary.record(), witness.record()]).toEqual(['both', 'both'])
  primary.disk = witness.disk = 'hangs'
  for (const host of [primary, witness, primary, witness]) {
    primary.goAlone()
    talk(primary, witness)
    expect(primary.goAlone()).toBe('pending')
    host.save()
  }
  primary.hear(witness)
  expect(primary.goAlone()).toBe('allowed')
  for (const { onDisk } of [primary, witness]) expect(onDisk.records?.list).toMatchObject([{ only: alpha }])
})

test.each([alpha, beta])('%s has missed that its partner went on alone, and is refused', home => {
  const { primary, secondary, witness, talk } = rivals(home)
  secondary.goAlone()
  talk(secondary, witness)
  expect(secondary.goAlone()).toBe('allowed')
  expect(primary.goAlone()).toBe('pending')
  witness.hear(primary)
  talk(primary, witness)
  expect([primary.goAlone(), witness.record()]).toEqual(['refused', secondary.self])
})

test('in each order of four exchanges with the witness, at most one of two nodes that ask at once is allowed', () => {
  const winners = new Set<string>()
  for (let order = 0; order < 2 ** 4; order++) {
    const { primary, secondary, witness, talk } = rivals()
    const nodes = [primary, secondary]
    const allowed = new Set<string>()
    const ask = () => nodes.filter(node => node.goAlone() === 'allowed').map(({ self }) => allowed.add(self))
    for (let turn = 0; turn < 4; turn++) {
      const node = nodes[(order >> turn) % 2]!
      ask()
      witness.hear(node)
      node.hear(witness)
    }
    for (const node of nodes) {
      ask()
      talk(node, witness)
    }
    ask()
    winners.add([...allowed].join(' and '))
  }
  expect([...winners].toSorted()).toEqual([alpha, beta])
})

test('a node that has let its partner back needs a second host again', () => {
  const { primary, secondary, witness, talk } = threeHosts()
  primary.goAlone()
  talk(primary, witness)
  primary.foundInSync()
  talk(primary, secondary, witness)
  expect([primary, secondary, witness].map(host => host.record())).toEqual(['both', 'both', 'both'])
  expect(primary.goAlone()).toBe('pending')
})

test('an in-sync check that began before the request to write alone does not let the partner back', () => {
  const { primary, secondary, witness, clock, talk } = threeHosts()
  const checkedAtMs = clock.nowMs
  primary.goAlone()
  talk(primary, witness)
  primary.foundInSync(checkedAtMs)
  talk(primary, secondary, witness)
  expect(secondary.record()).toBe(alpha)
})

test('a new manager that was saving the return of the partner does not rely on the record before it', () => {
  const { primary, witness, talk, restarted } = threeHosts()
  primary.goAlone()
  talk(primary, witness)
  primary.foundInSync()
  const next = restarted(primary)
  expect([next.record(), next.goAlone()]).toEqual([alpha, 'pending'])
  talk(next, witness)
  expect(next.goAlone()).toBe('allowed')
})

test('a rebuilt witness is no second host for a node that has missed the last change', () => {
  const { primary, secondary, witness, talk, rebuilt } = rivals()
  secondary.goAlone()
  talk(secondary, witness)
  const blank = rebuilt(witness)
  primary.goAlone()
  talk(primary, blank)
  expect(primary.goAlone()).toBe('pending')
  blank.hear(secondary)
  talk(primary, blank)
  expect(primary.goAlone()).toBe('refused')
})
