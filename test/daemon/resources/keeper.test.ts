/** Whose copy the advice keeps if DRBD cannot join the copies. */
import { expect, test } from 'vitest'
import { alpha, beta } from '../../core/config.ts'
import { rivals, threeHosts, web } from '../../core/threeHosts.ts'

test('both nodes keep the copy that serves', () => {
  const { primary, secondary } = threeHosts(beta)
  expect([primary, secondary].map(host => host.view().keeperOf!(web))).toEqual([beta, beta])
})

test('if no node serves, only a record that names one node decides', () => {
  expect(rivals().secondary.view().keeperOf!(web)).toBeUndefined()
  const { primary, secondary, witness, talk } = threeHosts()
  primary.goAlone()
  talk(primary, secondary, witness)
  secondary.hear(primary, { claims: new Map() })
  expect(secondary.view().keeperOf!(web)).toBe(alpha)
})

test('a frozen disk does not count as serving', () => {
  const { primary, secondary } = threeHosts()
  primary.view().report(web, 'frozen', true)
  secondary.hear(primary)
  expect([primary, secondary].map(host => host.view().keeperOf!(web))).toEqual([undefined, undefined])
})

test('a node that does not hear the other one names no copy', () => {
  const { primary, witness, pass } = threeHosts()
  pass(12, primary, witness)
  expect(primary.view().keeperOf!(web)).toBeUndefined()
})
